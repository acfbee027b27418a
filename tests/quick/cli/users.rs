//! `klog users`

use std::fs;

use tempfile::TempDir;

use crate::cli::terminal::Terminal;
use harness::server::{fresh, klog, stderr};
use harness::signal::{self, Signal};

/// The password of the tests.
const PASSWORD: &str = "planted-secret";

#[test]
fn password_is_typed_twice_and_never_shown() {
    let (server, _data) = fresh();
    let create = ["users", "create", "alice", "--mechanism", "scram-sha-512"];
    let mut terminal = Terminal::open();
    let child = terminal.spawn(server.process(create));
    terminal.read_until("new password of alice: ");
    terminal.type_text(&format!("{PASSWORD}\n"));
    terminal.read_until("the same password again: ");
    terminal.type_text(&format!("{PASSWORD}\n"));
    let output = terminal.read_to_end(child);
    assert!(output.contains("created user alice for SCRAM-SHA-512"), "{output}");
    assert!(!output.contains(PASSWORD), "{output}");

    let mut child = terminal.spawn(server.process(["users", "create", "bob"]));
    terminal.read_until("new password of bob: ");
    terminal.type_text("one\n");
    terminal.read_until("again: ");
    terminal.type_text("two\n");
    terminal.read_until("the passwords differ");
    assert_eq!(child.wait().expect("it ends").code(), Some(1));
    assert_eq!(
        server.output_of(["users", "list", "--format", "plain"]),
        "alice\tSCRAM-SHA-512\t4096\n"
    );
}

#[test]
fn interrupted_prompt_leaves_the_terminal_as_it_was() {
    let (server, _data) = fresh();
    let mut terminal = Terminal::open();
    let mut child = terminal.spawn(server.process(["users", "create", "alice"]));
    terminal.read_until("new password of alice: ");
    signal::send(&child, Signal::INT);
    assert_eq!(child.wait().expect("it ends").code(), Some(130));
    terminal.type_text("visible\n");
    terminal.read_until("visible");
}

#[test]
fn dry_run_asks_for_no_password_and_changes_nothing() {
    let (server, _data) = fresh();
    let planned = server.output_of(["users", "create", "alice", "--dry-run", "--format", "json"]);
    let first = r#"{"user":"alice","mechanism":"SCRAM-SHA-256","change":"create","dry_run":true}"#;
    assert_eq!(planned.lines().next(), Some(first));
    assert_eq!(server.output_of(["users", "list", "--format", "json"]), "");
}

#[test]
fn password_comes_from_the_first_line_of_a_file() {
    let home = TempDir::new().expect("a temporary folder can be made");
    let (file, data) = (home.path().join("secret"), home.path().join("data"));
    let create = |text: &str| {
        fs::write(&file, text).expect("can be written");
        let mut command = assert_cmd::Command::from_std(klog());
        command.args(["users", "create", "admin", "--offline", "--data-dir"]).arg(&data);
        command.arg("--password-file").arg(&file).assert()
    };
    create("secret\r\nmore\n").success();
    let refused = stderr(&create("\nsecret\n").failure());
    assert!(refused.contains("the password is empty"), "{refused}");
}
