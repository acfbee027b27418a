//! `klog consume --group`

use std::io::{BufRead as _, BufReader};
use std::process::{Child, ChildStdout, Stdio};
use std::time::{Duration, Instant};

use tempfile::TempDir;

use harness::process::Running;
use harness::server::{Server, stderr};
use harness::signal::{self, Signal};
use harness::wait::PATIENCE;

/// A broker with topic `t`, its records spread evenly. New groups do not wait for further members.
fn server(partitions: usize, records: usize) -> (Server, TempDir) {
    let data = tempfile::tempdir().expect("a folder");
    let options = [
        "--set",
        "group.initial.rebalance.delay.ms=0",
        "--set",
        "group.min.session.timeout.ms=100",
    ];
    let server = Server::start_with(data.path(), &options);
    server.output_of(["topics", "create", "t", "-p", &partitions.to_string()]);
    write(&server, 0..records);
    (server, data)
}

fn write(server: &Server, numbers: std::ops::Range<usize>) {
    let lines: String = numbers.map(|n| format!("{n}\n")).collect();
    let args = ["produce", "t", "--partitioner", "round-robin", "--batch-size", "1"];
    server.klog(args).write_stdin(lines).assert().success();
}

/// Reads as group `g` with these options, and returns the numbers in order.
fn read(server: &Server, options: &[&str]) -> Vec<usize> {
    let args = ["consume", "t", "-g", "g"].into_iter().chain(options.iter().copied());
    let mut numbers: Vec<usize> =
        server.output_of(args).lines().map(|line| line.parse().expect("a number")).collect();
    numbers.sort_unstable();
    numbers
}

fn numbers(range: std::ops::Range<usize>) -> Vec<usize> {
    range.collect()
}

/// Starts a member that reads without an end.
fn member(server: &Server, options: &[&str]) -> (Child, BufReader<ChildStdout>) {
    let args = ["consume", "t", "-g", "g", "-X", "heartbeat.interval.ms=100"];
    let mut child = server
        .process(args.into_iter().chain(options.iter().copied()))
        .stdout(Stdio::piped())
        .spawn()
        .expect("klog starts");
    let stdout = BufReader::new(child.stdout.take().expect("its stdout is a pipe"));
    (child, stdout)
}

fn line(of: &mut BufReader<ChildStdout>) -> String {
    let mut line = String::new();
    of.read_line(&mut line).expect("its stdout can be read");
    line.trim_end().to_owned()
}

#[test]
fn group_continues_at_its_committed_offsets() {
    let (server, _data) = server(3, 30);
    assert_eq!(read(&server, &["-e"]), numbers(0..30));
    assert_eq!(read(&server, &["-e"]), numbers(0..0));
    write(&server, 30..40);
    assert_eq!(read(&server, &["-e"]), numbers(30..40));
}

#[test]
fn consumer_protocol_continues_at_the_same_offsets() {
    let (server, _data) = server(1, 10);
    let new = |more: &[&str]| read(&server, &[&["-X", "group.protocol=consumer"], more].concat());
    assert_eq!(read(&server, &["-n", "2"]), numbers(0..2));
    assert_eq!(new(&["-n", "3", "--commit", "sync", "--assignor", "sticky"]), numbers(2..5));
    assert_eq!(new(&["-e", "--regex", "--static-id", "a", "--assignor", "range"]), numbers(5..10));
    let listed = server.output_of(["groups", "list", "--type", "consumer", "--format", "json"]);
    assert!(listed.contains("range"), "{listed}");
    let args =
        "consume t -g g -e --static-id a -X group.protocol=consumer -X session.timeout.ms=9000";
    let said = stderr(&server.klog(args.split(' ')).assert().success().stdout(""));
    assert!(said.contains("`session.timeout.ms` has no effect"), "{said}");
}

#[test]
fn only_printed_records_are_committed() {
    for commit in ["auto", "sync", "async"] {
        let (server, _data) = server(1, 10);
        let with = |more: &[&str]| read(&server, &[&["--commit", commit], more].concat());
        assert_eq!(with(&["-n", "3"]), numbers(0..3), "{commit}");
        assert_eq!(with(&["--until", "5"]), numbers(3..5), "{commit}");
        assert_eq!(with(&["-e", "--format", "table", "-n", "0"]), numbers(0..0), "{commit}");
        assert_eq!(with(&["-e"]), numbers(5..10), "{commit}");
        assert_eq!(with(&["-e"]), numbers(0..0), "{commit}");
    }
}

#[test]
fn table_is_committed_after_printing() {
    let (server, _data) = server(1, 10);
    let table = server.output_of(["consume", "t", "-g", "g", "-e", "--format", "table"]);
    assert_eq!(table.matches("t[0]").count(), 10, "{table}");
    assert_eq!(read(&server, &["-e"]), numbers(0..0));
}

#[test]
fn unprinted_table_is_not_committed() {
    let (server, _data) = server(1, 10);
    let args = ["consume", "t", "-g", "g", "-e", "--format", "table", "--commit", "sync"];
    let mut child = server.process(args).stdout(Stdio::piped()).spawn().expect("klog runs");
    drop(child.stdout.take());
    child.wait().expect("it ends");
    assert_eq!(read(&server, &["-e"]), numbers(0..10));
}

#[test]
fn group_without_commits_reads_the_same_records_again() {
    let (server, _data) = server(2, 10);
    assert_eq!(read(&server, &["-e", "--commit", "none"]), numbers(0..10));
    assert_eq!(read(&server, &["-e", "-X", "enable.auto.commit=false"]), numbers(0..10));
    assert_eq!(read(&server, &["-e"]), numbers(0..10));
}

#[test]
fn from_overrides_committed_offsets_once() {
    let (server, _data) = server(1, 10);
    assert_eq!(read(&server, &["-o", "8", "-e"]), numbers(8..10));
    assert_eq!(read(&server, &["-o", "stored", "-e"]), numbers(0..0));
    assert_eq!(read(&server, &["-o", "-4", "-e"]), numbers(6..10));
    assert_eq!(read(&server, &["-o", "earliest", "-e"]), numbers(0..10));
    write(&server, 10..12);
    assert_eq!(read(&server, &["-e"]), numbers(10..12));
}

#[test]
fn group_without_offsets_follows_the_reset_policy() {
    let (server, _data) = server(1, 10);
    let fails = ["consume", "t", "-g", "g", "-e", "--reset", "error"];
    let said = stderr(&server.klog(fails).assert().code(1));
    assert!(said.contains("t[0] has no committed offset to start from"), "{said}");
    assert!(said.contains("hint: --reset earliest"), "{said}");
    assert_eq!(read(&server, &["-e", "--reset", "latest"]), numbers(0..0));
    assert_eq!(read(&server, &["-e"]), numbers(0..0), "that it is at the end is committed");
}

#[test]
fn stopped_member_commits_printed_records() {
    let (server, _data) = server(2, 10);
    for (name, code) in [(Signal::INT, 130), (Signal::TERM, 143)] {
        write(&server, 0..10);
        let (mut child, mut stdout) = member(&server, &[]);
        (0..10).for_each(|_| drop(line(&mut stdout)));
        signal::send(&child, name);
        assert_eq!(child.wait().expect("it ends").code(), Some(code));
    }
    let rest = read(&server, &["-e"]).len();
    assert!(
        rest <= 10,
        "the first ten of thirty were written and committed, and ten of each run: {rest} left"
    );
}

#[test]
fn records_of_a_killed_member_are_read_again() {
    let (server, _data) = server(1, 5);
    let session = ["-X", "session.timeout.ms=500"];
    let (mut killed, mut stdout) = member(&server, &[&session[..], &["--commit", "none"]].concat());
    (0..5).for_each(|n| assert_eq!(line(&mut stdout), n.to_string()));
    killed.kill().expect("it can be killed");
    killed.wait().expect("it ends");
    let (mut heir, mut stdout) = member(&server, &session);
    (0..5).for_each(|n| assert_eq!(line(&mut stdout), n.to_string()));
    signal::send(&heir, Signal::TERM);
    heir.wait().expect("it ends");
}

#[test]
fn members_share_partitions_with_every_assignor() {
    for assignor in ["range", "roundrobin", "sticky", "cooperative-sticky"] {
        let (server, _data) = server(4, 0);
        let line = format!("consume t -g g -X heartbeat.interval.ms=100 --assignor {assignor}");
        let members = [(); 2].map(|()| Running::start(&mut server.process(line.split(' ')), b""));
        // Produces records until both members have read some.
        let mut written = 0;
        while members.iter().any(|member| member.lines().is_empty()) {
            write(&server, written..written + 4);
            written += 4;
        }
        for member in &members {
            member.signal(Signal::TERM);
        }
        let ended = members.map(|member| member.finish(PATIENCE));
        // The next member reads only the records that came too late for these two.
        let mut read = read(&server, &["-e", "--assignor", assignor]);
        for member in ended {
            let lines = String::from_utf8(member.stdout).unwrap();
            read.extend(lines.lines().map(|line| line.parse::<usize>().unwrap()));
        }
        read.sort_unstable();
        assert_eq!(read, numbers(0..written), "{assignor}");
    }
}

#[test]
fn pattern_reads_topics_created_later() {
    let (server, _data) = server(1, 0);
    let args = [
        "consume",
        "-r",
        "logs-.*",
        "-g",
        "g",
        "-X",
        "metadata.max.age.ms=100",
        "-X",
        "heartbeat.interval.ms=100",
    ];
    let mut child = server.process(args).stdout(Stdio::piped()).spawn().expect("klog starts");
    let mut stdout = BufReader::new(child.stdout.take().expect("its stdout is a pipe"));
    for topic in ["logs-a", "logs-b"] {
        server.output_of(["topics", "create", topic]);
        server.produce(topic, &format!("{topic}\n"));
        assert_eq!(line(&mut stdout), topic);
    }
    signal::send(&child, Signal::TERM);
    child.wait().expect("it ends");
}

#[test]
fn contradicting_options_are_refused() {
    for (args, says) in [
        (&["-g", "g", "-p", "0"][..], "-p cannot be used with -g"),
        (&["--commit", "sync"], "--commit needs a group"),
        (&["--assignor", "range"], "--assignor needs a group"),
        (&["--static-id", "a"], "--static-id needs a group"),
        (&["-o", "stored"], "-o stored needs a group"),
        (&["-g", ""], "value is required"),
        (&["-g", "g", "-X", "group.protocol=new"], "classic or consumer"),
        (&["-g", "g", "-X", "heartbeat.interval.ms=50000"], "less than session.timeout.ms"),
    ] {
        let mut command = harness::server::klog_assert(["consume", "t"]);
        let said = stderr(&command.args(args).assert().code(2));
        assert!(said.contains(says), "{args:?}: {said}");
    }
}

#[test]
fn missing_topic_is_reported_at_once() {
    let (server, _data) = server(1, 0);
    let said = stderr(&server.klog(["consume", "nowhere", "-g", "g"]).assert().code(1));
    assert!(said.contains("topic nowhere does not exist"), "{said}");
}

#[test]
fn restarted_static_member_gets_its_partitions_back_at_once() {
    let (server, _data) = server(2, 10);
    let (mut killed, mut stdout) = member(&server, &["--static-id", "one", "--commit", "sync"]);
    (0..10).for_each(|_| drop(line(&mut stdout)));
    killed.kill().expect("it can be killed");
    killed.wait().expect("it ends");
    write(&server, 10..14);
    let begin = Instant::now();
    let rest = read(&server, &["-e", "--static-id", "one"]);
    assert!(rest.ends_with(&numbers(10..14)), "{rest:?}");
    assert!(begin.elapsed() < Duration::from_secs(30), "a session takes 45 s");
}
