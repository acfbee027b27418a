//! Tables and progress on a terminal with 80 columns.

use std::io::{Read as _, Write as _};
use std::process::{Child, Stdio};
use std::time::{Duration, Instant};

use crate::cli::terminal::Terminal;
use harness::server::{Server, fresh};

const LONG: &str = "payments-settlement-reconciliation-daily";

/// A group member that ends with the test.
struct Member(Child);

impl Drop for Member {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

#[test]
fn every_table_fits_80_columns() {
    let (server, data) = fresh();
    let second = format!("{LONG}-2");
    server.output_of(["topics", "create", LONG, &second, "t", "-p", "2", "-c", "flush.ms=5"]);
    server.produce(LONG, "a\nb\nc\n");
    server.klog(["produce", "t", "-p", "0"]).write_stdin("\u{1b}[31mred\n").assert().success();
    for group in ["g", "settlement-of-all-payments-in-the-world"] {
        server.output_of(["groups", "reset", group, "--topic", LONG, "--to", "1"]);
        server.output_of(["groups", "reset", group, "--topic", "t", "--to", "0"]);
    }
    // A live member, with an id of 41 characters.
    let mut member = server.process(["consume", LONG, "t", "-g", "live"]);
    let mut member = Member(member.stdout(Stdio::piped()).spawn().expect("klog runs"));
    let mut record = [0; 2];
    member.0.stdout.as_mut().expect("a pipe").read_exact(&mut record).expect("a record arrives");
    server.klog(["produce", "t", "--transactional-id", LONG]).write_stdin("x\n").assert().success();

    let directory = data.path().to_str().expect("UTF-8");
    let describe = "groups describe g settlement-of-all-payments-in-the-world live";
    for line in [
        "topics list",
        "topics describe",
        &format!("topics configs {LONG} --all"),
        &format!("topics offsets {LONG} --at earliest"),
        "groups list",
        "groups list --lag",
        describe,
        &format!("{describe} --state"),
        "groups describe live --members",
        &format!("groups reset g --topic {LONG} --to latest --dry-run"),
        "cluster",
        "cluster configs --node 1 --all",
        "cluster features",
        "cluster quorum",
        "transactions list",
        &format!("transactions describe {LONG}"),
        &format!("consume {LONG} t -e --format table"),
        &format!("dump-segment {directory}"),
        &format!("dump-segment {directory}/t-0"),
        "serve --print-config",
    ] {
        let mut terminal = Terminal::open();
        let command = server.process(line.split(' ').chain(["--color", "never", "-q"]));
        let child = terminal.spawn(command);
        let printed = terminal.read_to_end(child);
        assert!(printed.lines().count() > 1, "{line}: {printed}");
        let fits = |row: &str| row.trim_end().chars().count() <= 80;
        assert!(printed.lines().all(fits), "{line}:\n{printed}");
        assert!(!printed.contains('\u{1b}'), "{line}:\n{printed}");
    }
}

/// Runs `klog produce` with two records, and returns what it shows on the terminal. If it is `slow`,
/// stdin only ends after the progress has appeared.
fn produce(server: &Server, slow: bool) -> String {
    let mut terminal = Terminal::open();
    let mut command = server.process(["produce", "t"]);
    command.stdin(Stdio::piped()).stderr(terminal.stream());
    let mut child = command.spawn().expect("klog runs");
    let mut stdin = child.stdin.take().expect("a pipe");
    stdin.write_all(b"a\nb\n").expect("klog reads");
    let progress = if slow { terminal.read_until(" records") } else { String::new() };
    drop(stdin);
    progress + &terminal.read_to_end(child)
}

#[test]
fn progress_appears_late_and_leaves_nothing() {
    let (server, _data) = fresh();
    server.output_of(["topics", "create", "t"]);
    let start = Instant::now();
    let quick = produce(&server, false);
    // A busy machine may take longer than half a second.
    if start.elapsed() < Duration::from_millis(500) {
        assert_eq!(quick, "2 records written to t\r\n");
    }
    let slow = produce(&server, true);
    assert!(slow.ends_with("\r\u{1b}[2K2 records written to t\r\n"), "{slow:?}");
}
