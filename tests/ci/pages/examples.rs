//! Runs the examples of README.md and docs/ as typed, on a free port instead of 9092.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use tempfile::TempDir;

use harness::checkout;
use harness::ports::free_address;
use harness::process::run;

#[test]
fn readme_examples_work_as_typed() {
    let home = TempDir::new().expect("a temporary folder can be made");
    let address = free_address();
    let readme = read("README.md");
    fs::write(home.path().join("README.md"), &readme).expect("can be written");
    let examples = blocks(&readme, "sh").replace("127.0.0.1:9092", &address);
    assert!(examples.contains("klog serve &"), "README has no examples");

    // `klog` listens on the free port where the examples give none.
    let wrapper = format!(
        "#!/bin/sh\ncase $1 in serve) set -- \"$@\" --listen {address};; esac\nexec {} \"$@\"\n",
        checkout::binary()
    );
    let bin = home.path().join("bin");
    fs::create_dir(&bin).expect("can be made");
    fs::write(bin.join("klog"), wrapper).expect("can be written");
    fs::set_permissions(bin.join("klog"), fs::Permissions::from_mode(0o755)).expect("can be set");

    let path = format!("{}:{}", bin.display(), std::env::var("PATH").expect("there is a PATH"));
    let script = format!("set -eux -o pipefail\ntrap 'kill %1' EXIT\n{examples}");
    let mut command = Command::new("bash");
    command.args(["-c", &script]).current_dir(home.path());
    command.env("XDG_CONFIG_HOME", harness::checkout::no_profiles());
    command.env_remove("LD_LIBRARY_PATH").env("PATH", path).env("KLOG_BOOTSTRAP_SERVERS", &address);
    let printed = run(&mut command, b"", harness::wait::PATIENCE).text();
    assert!(printed.contains("a Kafka-compatible log"), "kcat printed no README\n{printed}");
    assert!(printed.contains(r#""key":"k1""#), "{printed}");
}

#[test]
fn documented_configuration_files_pass_the_check() {
    let home = TempDir::new().expect("a temporary folder can be made");
    let file = home.path().join("klog.yaml");
    let check = |text: &str| {
        fs::write(&file, text).expect("can be written");
        let mut command = checkout::klog();
        command.args(["serve", "--check", "--config"]).arg(&file);
        run(&mut command, b"", Duration::from_secs(10))
    };
    for page in ["docs/configuration.md", "docs/service.md"] {
        let text = read(page);
        let examples: Vec<String> = fenced(&text, "yaml").map(unindented).collect();
        assert!(!examples.is_empty(), "{page} shows no configuration");
        for example in examples {
            check(&example).output();
            let refused = check(&(example + "no.such.key: 1\n"));
            assert!(!refused.ok && refused.stderr.contains("no.such.key"), "{refused:?}");
        }
    }
}

#[test]
fn systemd_accepts_the_unit_file() {
    let home = TempDir::new().expect("a temporary folder can be made");
    let unit = home.path().join("klog.service");
    let text = read("docs/klog.service");
    assert!(text.contains("/usr/local/bin/klog"), "the unit starts another program");
    fs::write(&unit, text.replace("/usr/local/bin/klog", checkout::binary()))
        .expect("can be written");
    let verify = |unit: &Path| {
        let mut command = Command::new("systemd-analyze");
        command.args(["verify", "--man=no"]).arg(unit);
        run(&mut command, b"", harness::wait::PATIENCE)
    };
    let accepted = verify(&unit);
    assert!(accepted.ok && !accepted.stderr.contains("klog.service"), "{accepted:?}");

    fs::write(&unit, "[Service]\nExecStart=/no/such/program\n").expect("can be written");
    assert!(!verify(&unit).ok, "systemd-analyze accepts anything");
}

fn read(path: &str) -> String {
    let path = checkout::root().join(path);
    fs::read_to_string(&path).unwrap_or_else(|e| panic!("{}: {e}", path.display()))
}

/// The contents of all fenced blocks of one language, as one text.
fn blocks(page: &str, language: &str) -> String {
    fenced(page, language).collect()
}

fn fenced<'a>(page: &'a str, language: &str) -> impl Iterator<Item = &'a str> {
    let pieces: Vec<&str> = page.split(&format!("```{language}\n")).skip(1).collect();
    pieces.into_iter().filter_map(|piece| piece.split("```").next())
}

/// A block within a list is indented.
fn unindented(block: &str) -> String {
    let indent = block.len() - block.trim_start().len();
    block.lines().map(|line| format!("{}\n", line.get(indent..).unwrap_or_default())).collect()
}
