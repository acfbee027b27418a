//! Runs docs/tutorial.md in one shell, with nothing changed but the addresses.
//!
//! A command must succeed, or end with the comment `# exits with N`. Each line of a `text` block must
//! be in the output of the commands before it; `…` matches anything.

use std::fs;
use std::net::TcpListener;
use std::process::{self, Command};

use regex::Regex;

use harness::checkout;
use harness::process::run;
use harness::wait::PATIENCE;

/// `exec` makes `$!` the id of the node itself, as it is for a reader.
const PRELUDE: &str = r#"
set -eu -o pipefail
exec 2>&1
trap 'kill -9 $(jobs -p) 2> /dev/null || true; tail -n 20 ./*.log 2> /dev/null || true' EXIT
klog() {
    case "$*" in
    serve) exec "$KLOG" serve --listen "$KLOG_BOOTSTRAP_SERVERS" ;;
    serve*) exec "$KLOG" "$@" ;;
    *) "$KLOG" "$@" ;;
    esac
}
"#;

const END_OF_STEP: &str = "--end-of-step--";

struct Step<'a> {
    commands: &'a str,
    shown: &'a str,
}

fn steps(page: &str) -> Vec<Step<'_>> {
    let mut steps = Vec::new();
    for block in page.split("```").skip(1).step_by(2) {
        match block.split_once('\n').expect("a block has lines") {
            ("sh needs:build", _) => {}
            ("text", shown) => {
                let step: &mut Step<'_> = steps.last_mut().expect("commands precede their output");
                step.shown = shown;
            }
            (_, commands) => steps.push(Step { commands, shown: "" }),
        }
    }
    steps
}

/// A node also listens 1000 ports higher. No other test uses this host.
fn free_peers() -> Vec<String> {
    let host = format!("127.78.{}.{}", process::id() / 250 % 250, process::id() % 250 + 1);
    let is_free =
        |port: &u16| [0, 1000].iter().all(|up| TcpListener::bind((&*host, port + up)).is_ok());
    (7100..7900).filter(is_free).take(3).map(|port| format!("{host}:{port}")).collect()
}

fn has_line(output: &str, shown: &str) -> bool {
    let words: Vec<String> = shown.split_whitespace().map(regex::escape).collect();
    let line = format!("(?m)^ *{} *$", words.join(" +").replace('…', ".*"));
    Regex::new(&line).expect("a pattern").is_match(output)
}

#[test]
fn tutorial_prints_what_it_shows() {
    let peers = free_peers();
    let mut page = fs::read_to_string(checkout::root().join("docs/tutorial.md")).expect("the page");
    for (peer, port) in peers.iter().zip(9092..) {
        page = page.replace(&format!("127.0.0.1:{port}"), peer);
    }
    let steps = steps(&page);
    assert!(steps.len() > 10, "only {} steps were found", steps.len());
    let script: String =
        steps.iter().map(|step| format!("{}echo {END_OF_STEP}\n", step.commands)).collect();
    let failing = Regex::new(r"# exits with (\d+)").expect("a pattern");
    let script = failing.replace_all(&script, "&& exit 1 || [ $$? = $1 ]");

    let home = tempfile::tempdir().expect("a directory");
    let mut bash = Command::new("timeout");
    bash.arg(PATIENCE.as_secs().to_string()).args(["bash", "-c", &format!("{PRELUDE}{script}")]);
    bash.current_dir(home.path()).env_remove("KLOG_PROFILE").env_remove("NOTIFY_SOCKET");
    bash.env("XDG_CONFIG_HOME", checkout::no_profiles());
    bash.env("KLOG", checkout::binary()).env("KLOG_BOOTSTRAP_SERVERS", &peers[0]);
    let finished = run(&mut bash, b"", 2 * PATIENCE);
    let printed = String::from_utf8_lossy(&finished.stdout);
    assert!(finished.ok, "{printed}");

    for (step, output) in steps.iter().zip(printed.split(END_OF_STEP)) {
        for shown in step.shown.lines() {
            assert!(has_line(output, shown), "{}lacks {shown:?} in{output}", step.commands);
        }
    }
}
