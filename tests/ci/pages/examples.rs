//! Checks the configuration files and the systemd unit in docs/.

use std::fs;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use tempfile::TempDir;

use harness::checkout;
use harness::process::run;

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

fn fenced<'a>(page: &'a str, language: &str) -> impl Iterator<Item = &'a str> {
    let pieces: Vec<&str> = page.split(&format!("```{language}\n")).skip(1).collect();
    pieces.into_iter().filter_map(|piece| piece.split("```").next())
}

/// A block within a list is indented.
fn unindented(block: &str) -> String {
    let indent = block.len() - block.trim_start().len();
    block.lines().map(|line| format!("{}\n", line.get(indent..).unwrap_or_default())).collect()
}
