//! `klog consume`

use std::io::{BufRead as _, BufReader};
use std::process::{Command, Stdio};

use harness::checkout;
use harness::server::{Server, fresh, stderr};
use harness::signal::{self, Signal};

/// Creates a topic with two partitions: `pN-0` to `pN-9` with timestamps 1000 to 1009 in each.
fn two_partitions(server: &Server) {
    server.output_of(["topics", "create", "t", "-p", "2"]);
    for partition in ["0", "1"] {
        let line = |n| {
            format!(
                "{{\"value\":\"p{partition}-{n}\",\"key\":\"k{n}\",\"timestamp\":{}}}\n",
                1000 + n
            )
        };
        let lines: String = (0..10).map(line).collect();
        server
            .klog(["produce", "t", "-p", partition, "--input", "json"])
            .write_stdin(lines)
            .assert()
            .success();
    }
}

fn consumed(server: &Server, options: &[&str]) -> Vec<String> {
    let args: Vec<&str> =
        ["consume", "t", "-e"].into_iter().chain(options.iter().copied()).collect();
    let mut lines: Vec<String> = server.output_of(args).lines().map(str::to_owned).collect();
    lines.sort();
    lines
}

#[test]
fn reading_starts_at_the_offset_or_time_in_o() {
    let (server, _data) = fresh();
    two_partitions(&server);
    assert_eq!(consumed(&server, &[]).len(), 20);
    assert_eq!(consumed(&server, &["-o", "earliest"]).len(), 20);
    assert_eq!(consumed(&server, &["-o", "latest"]), Vec::<String>::new());
    assert_eq!(consumed(&server, &["-o", "8"]), ["p0-8", "p0-9", "p1-8", "p1-9"]);
    assert_eq!(consumed(&server, &["-o", "-1"]), ["p0-9", "p1-9"]);
    assert_eq!(consumed(&server, &["-o", "1970-01-01T00:00:01.009Z"]), ["p0-9", "p1-9"]);
    assert_eq!(consumed(&server, &["-o", "1970-01-01T00:00:01.008Z", "-p", "1"]), ["p1-8", "p1-9"]);
    assert_eq!(consumed(&server, &["-o", "-15m"]), Vec::<String>::new());
}

#[test]
fn offset_out_of_range_is_an_error_without_reset() {
    let (server, _data) = fresh();
    two_partitions(&server);
    assert_eq!(consumed(&server, &["-o", "99", "--reset", "earliest"]).len(), 20);
    assert_eq!(consumed(&server, &["-o", "99", "--reset", "latest"]).len(), 0);
    for options in [&["-o", "99"][..], &["-o", "99", "--reset", "error"]] {
        let args = [&["consume", "t", "-e"], options].concat();
        let said = stderr(&server.klog(args).assert().code(1));
        assert!(
            said.contains("offset 99 is out of range: the first is 0, the end is 10"),
            "{said}"
        );
    }
}

#[test]
fn offset_that_some_partitions_lack_causes_a_warning() {
    let (server, _data) = fresh();
    two_partitions(&server);
    server.klog(["produce", "t", "-p", "0"]).write_stdin("p0-10\np0-11\n").assert().success();
    let read = |offset| {
        let assert = server.klog(["consume", "t", "-e", "-o", offset]).assert().success();
        (String::from_utf8_lossy(&assert.get_output().stdout).into_owned(), stderr(&assert))
    };
    let (records, said) = read("11");
    assert_eq!(records, "p0-11\n");
    assert!(said.contains("t[1]: offset 11 is out of range"), "{said}");
    assert!(said.contains("reading from the end"), "{said}");
    server.output_of(["topics", "trim", "t", "--before", "9", "--yes"]);
    let (records, said) = read("3");
    assert_eq!(records.lines().count(), 4, "{records}");
    assert!(said.contains("reading from the first record"), "{said}");
}

#[test]
fn table_escapes_control_characters() {
    let (server, _data) = fresh();
    server
        .klog(["produce", "t", "--input", "raw"])
        .write_stdin("\x1b[31ma\tb\n")
        .assert()
        .success();
    let table = server.output_of(["consume", "t", "-e", "--format", "table"]);
    assert!(table.contains(r"\x1b[31ma\tb\n"), "{table}");
}

#[test]
fn reading_stops_before_the_offset_or_time_in_until() {
    let (server, _data) = fresh();
    two_partitions(&server);
    let until = |until| {
        let mut lines: Vec<String> = server
            .output_of(["consume", "t", "--until", until])
            .lines()
            .map(str::to_owned)
            .collect();
        lines.sort();
        lines
    };
    assert_eq!(until("1"), ["p0-0", "p1-0"]);
    assert_eq!(until("1970-01-01T00:00:01.002Z"), ["p0-0", "p0-1", "p1-0", "p1-1"]);
    assert_eq!(until("end").len(), 20);
    assert_eq!(until("0"), Vec::<String>::new());
}

#[test]
fn partitions_counts_and_filters_select_records() {
    let (server, _data) = fresh();
    two_partitions(&server);
    assert_eq!(consumed(&server, &["-p", "1", "-n", "3"]), ["p1-0", "p1-1", "p1-2"]);
    assert_eq!(consumed(&server, &["--key-regex", "^k3$"]), ["p0-3", "p1-3"]);
    assert_eq!(consumed(&server, &["--value-regex", "-4", "-K", "="]), ["k4=p0-4", "k4=p1-4"]);
    assert_eq!(consumed(&server, &["--header-regex", "a=1"]), Vec::<String>::new());
    let said = stderr(&server.klog(["consume", "t", "-e", "-p", "5"]).assert().code(1));
    assert!(said.contains("has no partition 5"), "{said}");
}

#[test]
fn pattern_reads_every_matching_topic() {
    let (server, _data) = fresh();
    server.produce("logs-a", "a\n");
    server.produce("logs-b", "b\n");
    server.produce("other", "c\n");
    let lines = server.output_of(["consume", "-r", "logs-.*", "-e", "--template", r"%t=%v\n"]);
    let mut lines: Vec<&str> = lines.lines().collect();
    lines.sort_unstable();
    assert_eq!(lines, ["logs-a=a", "logs-b=b"]);
    let said = stderr(&server.klog(["consume", "-r", "nothing.*", "-e"]).assert().code(1));
    assert!(said.contains("no topic matches"), "{said}");
    let said = stderr(&server.klog(["consume", "-r", "(", "-e"]).assert().code(2));
    assert!(said.starts_with("klog: "), "{said}");
}

#[test]
fn empty_topic_ends_at_once() {
    let (server, _data) = fresh();
    server.output_of(["topics", "create", "t", "-p", "3"]);
    assert_eq!(consumed(&server, &[]), Vec::<String>::new());
}

#[test]
fn trimmed_topic_is_read_to_its_end() {
    let (server, _data) = fresh();
    two_partitions(&server);
    server.output_of(["topics", "trim", "t", "--before", "latest", "--yes"]);
    assert_eq!(consumed(&server, &[]), Vec::<String>::new());
    server.klog(["produce", "t", "-p", "0"]).write_stdin("new\n").assert().success();
    assert_eq!(consumed(&server, &[]), ["new"]);
    assert_eq!(consumed(&server, &["-o", "-5"]), ["new"]);
}

#[test]
fn null_prints_its_marker() {
    let (server, _data) = fresh();
    server.klog(["produce", "t", "--null-marker", "-"]).write_stdin("a\n-\n").assert().success();
    assert_eq!(server.output_of(["consume", "t", "-e"]), "a\n\n");
    assert_eq!(server.output_of(["consume", "t", "-e", "--null-marker", "NULL"]), "a\nNULL\n");
}

#[test]
fn closed_pipe_is_not_an_error() {
    let (server, _data) = fresh();
    server.produce("t", &"a line of some length\n".repeat(200_000));
    let mut child = server
        .process(["consume", "t"])
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .expect("klog runs");
    let mut lines = BufReader::new(child.stdout.take().expect("a pipe")).lines();
    assert_eq!(lines.next().expect("a line").expect("it can be read"), "a line of some length");
    drop(lines);
    let output = child.wait_with_output().expect("it ends");
    assert_eq!(output.status.code(), Some(0));
    assert_eq!(String::from_utf8_lossy(&output.stderr), "");
}

#[test]
fn ctrl_c_ends_klog_with_exit_code_130() {
    let (server, _data) = fresh();
    server.produce("t", "a\n");
    let mut child =
        server.process(["consume", "t"]).stdout(Stdio::piped()).spawn().expect("klog runs");
    let mut lines = BufReader::new(child.stdout.take().expect("a pipe")).lines();
    assert_eq!(lines.next().expect("a line").expect("it can be read"), "a");
    signal::send(&child, Signal::INT);
    assert_eq!(child.wait().expect("it ends").code(), Some(130));
}

#[test]
fn broker_outage_and_return_are_reported() {
    let data = tempfile::tempdir().expect("a folder");
    let server = Server::start(data.path());
    let address = server.address.clone();
    server.produce("t", "one\n");
    // `timeout` ends the test if klog never reports the outage.
    let mut command = Command::new("timeout");
    command.arg("60").arg(checkout::binary()).args(["consume", "t", "-n", "2"]);
    command.args(["-b", &server.address]).stdout(Stdio::piped()).stderr(Stdio::piped());
    let mut child = command.spawn().expect("klog runs");
    let mut output = BufReader::new(child.stdout.take().expect("a pipe")).lines();
    let mut said = BufReader::new(child.stderr.take().expect("a pipe")).lines();
    assert_eq!(output.next().expect("a line").expect("UTF-8"), "one");
    server.stop();
    let message = said.next().expect("a line").expect("UTF-8");
    assert!(message.contains(&address) && message.contains("retrying"), "{message}");
    let server = Server::start_at(data.path(), &address);
    let message = said.next().expect("a line").expect("UTF-8");
    assert!(message.contains(&address) && message.contains("answers again"), "{message}");
    server.produce("t", "two\n");
    assert_eq!(output.next().expect("a line").expect("UTF-8"), "two");
    assert!(child.wait().expect("it ends").success());
}

#[test]
fn new_partitions_and_topics_are_read_too() {
    let (server, _data) = fresh();
    server.produce("logs-a", "first\n");
    let read = |args: &[&str]| {
        let mut command = server.process(["consume"].into_iter().chain(args.iter().copied()));
        let mut child = command.stdout(Stdio::piped()).spawn().expect("klog runs");
        let lines = BufReader::new(child.stdout.take().expect("a pipe")).lines();
        (child, lines.map(|line| line.expect("UTF-8")))
    };
    let (mut named, mut of_named) = read(&["logs-a", "-n", "2"]);
    let (mut matched, mut of_matched) = read(&["-r", "logs-.*", "-n", "3"]);
    assert_eq!((of_named.next(), of_matched.next()), (Some("first".into()), Some("first".into())));
    server.output_of(["topics", "alter", "logs-a", "--partitions", "2"]);
    server.klog(["produce", "logs-a", "-p", "1"]).write_stdin("second\n").assert().success();
    assert_eq!(
        (of_named.next(), of_matched.next()),
        (Some("second".into()), Some("second".into()))
    );
    server.produce("logs-b", "third\n");
    assert_eq!(of_matched.next(), Some("third".into()));
    assert!(named.wait().expect("it ends").success() && matched.wait().expect("it ends").success());
}
