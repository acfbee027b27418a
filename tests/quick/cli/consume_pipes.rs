//! `klog consume` in a pipe: a group continues no later than the first record that the reader did
//! not take.

use std::collections::BTreeSet;
use std::io::{BufRead as _, BufReader, Read as _};
use std::process::{Child, ChildStdout, Stdio};
use std::time::Duration;

use rand::RngExt as _;
use rand::rngs::StdRng;
use rand::seq::IndexedRandom as _;
use tempfile::TempDir;

use harness::nodes::numbers;
use harness::seed::{chance, rounds};
use harness::server::Server;
use harness::signal::{self, Signal};
use harness::toolkit::User;
use harness::wait::until;

pub fn server() -> (Server, TempDir) {
    let data = tempfile::tempdir().unwrap();
    let settings = [
        "group.initial.rebalance.delay.ms=0",
        "group.min.session.timeout.ms=100",
        "offsets.topic.num.partitions=1",
        "share.coordinator.state.topic.num.partitions=1",
        "transaction.state.log.num.partitions=1",
    ];
    let options = Vec::from_iter(settings.into_iter().flat_map(|it| ["--set", it]));
    (Server::start_with(data.path(), &options), data)
}

/// A running klog whose stdout and stderr are pipes.
pub struct Piped(pub Child);

impl Drop for Piped {
    fn drop(&mut self) {
        self.0.kill().ok();
        self.0.wait().ok();
    }
}

impl Piped {
    pub fn start(server: &Server, line: &str) -> (Piped, BufReader<ChildStdout>) {
        let mut command = server.process(line.split_whitespace());
        let mut child = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
        let stdout = BufReader::new(child.stdout.take().unwrap());
        (Piped(child), stdout)
    }

    /// The exit code and stderr.
    pub fn end(mut self) -> (Option<i32>, String) {
        let status = until("klog ends", || self.0.try_wait().unwrap());
        let mut said = String::new();
        self.0.stderr.take().unwrap().read_to_string(&mut said).unwrap();
        (status.code(), said)
    }
}

pub fn line(stdout: &mut BufReader<ChildStdout>) -> String {
    let mut line = String::new();
    stdout.read_line(&mut line).unwrap();
    line
}

/// The numbers of the records `<1>`, `<2>`, … in any format.
fn records_in(text: &str) -> BTreeSet<usize> {
    text.split('<').filter_map(|rest| rest.split_once('>')?.0.parse().ok()).collect()
}

const FORMATS: [&str; 7] = [
    "",
    "-K =",
    "--format json",
    "--format table",
    r"--template %p:%v\n",
    "--select .value",
    "--value-regex [02468]>",
];

#[derive(Clone, Copy, Debug, PartialEq)]
enum Ending {
    ReaderFinishes,
    ReaderLeaves,
    /// The reader stays, but takes no more.
    Signal(Signal),
    SignalToBoth(Signal),
}

const ENDINGS: [Ending; 8] = [
    Ending::ReaderFinishes,
    Ending::ReaderLeaves,
    Ending::ReaderLeaves,
    Ending::Signal(Signal::INT),
    Ending::Signal(Signal::TERM),
    Ending::Signal(Signal::KILL),
    Ending::SignalToBoth(Signal::INT),
    Ending::SignalToBoth(Signal::TERM),
];

/// Reads up to `lines` lines as `head` or `while read` would: through a buffer of any size, with
/// pauses or without.
fn read_lines(stdout: &mut BufReader<ChildStdout>, lines: usize, chance: &mut StdRng) -> String {
    let pauses = chance.random_range(0..4);
    let mut text = String::new();
    for _ in 0..lines {
        if stdout.read_line(&mut text).unwrap() == 0 {
            break;
        }
        if chance.random_range(0..lines) < pauses {
            std::thread::sleep(Duration::from_millis(chance.random_range(1..150)));
        }
    }
    text
}

fn try_pipe(server: &Server, round: usize, records: usize, chance: &mut StdRng) {
    let ending = *ENDINGS.choose(chance).unwrap();
    // A killed member of a share group holds its records until their locks expire.
    let is_share = ending != Ending::Signal(Signal::KILL) && chance.random_ratio(1, 4);
    let format = *FORMATS[..if is_share { 5 } else { FORMATS.len() }].choose(chance).unwrap();
    // A static member replaces a killed one at once.
    let group = format!("-g g{round} {}", if is_share { "--share" } else { "--static-id one" });
    let commits = ["--commit sync", "--commit async", "-X auto.commit.interval.ms=10", ""];
    let commit = if is_share { "" } else { *commits.choose(chance).unwrap() };
    let follows = ending != Ending::ReaderFinishes && chance.random();
    let command =
        format!("consume t {group} {commit} {format} {}", if follows { "" } else { "-e" });
    let is_chosen = |number: &usize| !format.contains("regex") || number.is_multiple_of(2);
    let all: BTreeSet<usize> = (0..records).filter(is_chosen).collect();
    let lines = match ending {
        Ending::ReaderFinishes => all.len() + 2,
        _ if chance.random() => chance.random_range(1..20),
        _ => chance.random_range(1..all.len()),
    };
    let buffer = *[1, 100, 8 << 10, 1 << 20].choose(chance).unwrap();
    println!("{command}: {lines} lines through a buffer of {buffer} bytes, then {ending:?}");

    let (klog, stdout) = Piped::start(server, &command);
    let mut stdout = BufReader::with_capacity(buffer, stdout.into_inner());
    let used = records_in(&read_lines(&mut stdout, lines, chance));
    if let Ending::Signal(signal) | Ending::SignalToBoth(signal) = ending {
        signal::send(&klog.0, signal);
    }
    let _still_open = matches!(ending, Ending::Signal(_)).then_some(stdout);
    let (code, said) = klog.end();
    let rest = server.output_of(format!("consume t {group} -e").split(' '));
    let rest: BTreeSet<usize> = records_in(&rest).into_iter().filter(is_chosen).collect();

    let skipped = all.iter().filter(|it| !used.contains(it) && !rest.contains(it));
    assert_eq!(skipped.count(), 0, "the group has skipped records; klog said: {said}");
    assert!(!said.contains("aborted"), "{said}");
    if matches!(ending, Ending::ReaderFinishes | Ending::ReaderLeaves) {
        assert_eq!(code, Some(0), "{said}");
    }
    if ending == Ending::ReaderFinishes {
        assert_eq!(rest.len(), 0, "the group repeats records that were read");
    }
}

#[test]
fn group_skips_no_record_whatever_the_reader_does() {
    let mut chance = chance();
    let (server, _data) = server();
    let records = 3000;
    let padding = |chance: &mut StdRng| "x".repeat(chance.random_range(0..60));
    let input: String = (0..records).map(|n| format!("<{n}>{}\n", padding(&mut chance))).collect();
    server.output_of(["topics", "create", "t", "-p", "3"]);
    User::at(&server.address).feed("produce t --partitioner round-robin", input).ok();
    for round in 0..rounds(400, 12) {
        try_pipe(&server, round, records, &mut chance);
    }
}

#[test]
fn group_continues_after_the_last_line_that_head_took() {
    let (server, _data) = server();
    server.produce("t", &numbers(0..1000));
    for (format, heading) in [("plain", 0), ("table", 1)] {
        let command = format!("consume t -g {format} -e --format {format}");
        let (klog, mut stdout) = Piped::start(&server, &command);
        (0..heading + 2).for_each(|_| drop(line(&mut stdout)));
        drop(stdout);
        assert_eq!(klog.end(), (Some(0), String::new()));
        assert_eq!(server.output_of(["consume", "t", "-g", format, "-n", "1"]), "2\n");
    }
}

#[test]
fn reader_that_leaves_ends_klog_on_a_quiet_topic() {
    let (server, _data) = server();
    server.produce("t", "only\n");
    for options in ["", "-g g", "-g queue --share", "--format table"] {
        let (klog, mut stdout) = Piped::start(&server, &format!("consume t {options}"));
        while !line(&mut stdout).contains("only") {}
        drop(stdout);
        assert_eq!(klog.end(), (Some(0), String::new()), "{options}");
    }
}

#[test]
fn signal_leaves_whole_lines_in_a_full_pipe() {
    let (server, _data) = server();
    server.produce("t", &"a line of some length\n".repeat(50_000));
    let (klog, mut stdout) = Piped::start(&server, "consume t");
    line(&mut stdout);
    signal::send(&klog.0, Signal::TERM);
    let (code, said) = klog.end();
    assert!(code == Some(143) && !said.contains("aborted"), "{code:?}: {said}");
    assert!(stdout.lines().all(|line| line.unwrap() == "a line of some length"));
}

#[test]
fn member_behind_a_pager_takes_part_in_a_rebalance() {
    let (server, _data) = server();
    server.output_of(["topics", "create", "t", "-p", "2"]);
    let user = User::at(&server.address);
    user.feed("produce t --partitioner round-robin --batch-size 1", numbers(0..200)).ok();
    let member = "consume t -g g --assignor range -X heartbeat.interval.ms=100 -e";
    let (pager, mut stdout) = Piped::start(&server, member);
    let mut printed = line(&mut stdout);
    let of_other = user.run(member).ok();
    assert!(of_other.lines().count() >= 99, "the other member gets a partition: {of_other}");
    stdout.read_to_string(&mut printed).unwrap();
    assert_eq!(pager.end().0, Some(0));
    printed += &of_other;
    printed += &user.run(member).ok();
    let distinct: BTreeSet<&str> = printed.lines().collect();
    assert_eq!(distinct.len(), 200);
    assert!(printed.lines().count() <= 202, "only the record in the pipe comes twice");
}

#[test]
fn member_behind_a_stuck_reader_leaves_and_rejoins() {
    let (server, _data) = server();
    server.produce("t", &numbers(0..100));
    let user = User::at(&server.address);
    let limits = "-X max.poll.interval.ms=1000 -X heartbeat.interval.ms=100";
    let (klog, mut stdout) = Piped::start(&server, &format!("consume t -g g -e {limits}"));
    line(&mut stdout);
    until("the member leaves", || {
        let state = &user.run("groups list --format json").json()[0]["state"];
        state.as_str().unwrap().eq_ignore_ascii_case("empty").then_some(())
    });
    let rest = Vec::from_iter(stdout.lines().map(Result::unwrap));
    assert!(rest.len() < 110 && rest.ends_with(&["99".to_owned()]), "{rest:?}");
    assert_eq!(klog.end().0, Some(0));
    assert_eq!(user.run("consume t -g g -e").ok(), "");
}

#[test]
fn parent_may_read_after_a_bounded_run_has_ended() {
    let (server, _data) = server();
    server.produce("t", &numbers(0..10));
    let (klog, stdout) = Piped::start(&server, "consume t -g g -e");
    assert_eq!(klog.end().0, Some(0));
    assert_eq!(stdout.lines().count(), 10);
    assert_eq!(server.output_of(["consume", "t", "-g", "g", "-e"]), "");
}

#[test]
fn full_disk_consumes_nothing() {
    let (server, _data) = server();
    server.produce("t", &numbers(0..10));
    let mut command = server.process(["consume", "t", "-g", "g", "-e"]);
    let full = std::fs::File::create("/dev/full").unwrap();
    assert_eq!(command.stdout(full).output().unwrap().status.code(), Some(1));
    assert_eq!(server.output_of(["consume", "t", "-g", "g", "-e"]), numbers(0..10));
}
