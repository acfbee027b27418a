//! Where `klog consume` starts and ends, and what it reports about records that it leaves out.

use std::io::{BufRead as _, Write as _};
use std::process::Stdio;
use std::time::{SystemTime, UNIX_EPOCH};

use harness::nodes::numbers;
use harness::server::klog_assert;
use harness::signal::Signal;
use harness::toolkit::User;
use harness::wait::until;

use super::consume_pipes::{Piped, line, server};

/// Writes a record for each age in minutes, with the age as its value.
fn produce_ages(user: &User, options: &str, ages: &[u128]) {
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_millis();
    let record = |age| format!("{{\"value\":\"{age}\",\"timestamp\":{}}}\n", now - age * 60_000);
    let input = String::from_iter(ages.iter().map(record));
    user.feed(&format!("produce t --input json {options}"), input).ok();
}

fn words(user: &User, line: &str) -> String {
    Vec::from_iter(user.run(line).ok().lines()).join(" ")
}

/// More than klog fetches ahead.
fn produce_30_mb(user: &User) {
    user.feed("produce t", format!("{}\n", "x".repeat(100_000)).repeat(300)).ok();
}

#[test]
fn tail_prints_the_newest_records_of_all_partitions() {
    let (server, _data) = server();
    let user = User::at(&server.address);
    user.run("topics create t -p 3").ok();
    produce_ages(&user, "-p 0", &[50, 3, 45, 40, 35, 30, 25]);
    produce_ages(&user, "-p 1", &[20, 10, 5]);
    assert_eq!(words(&user, "consume t --tail 3 -e"), "10 5 3");
    assert_eq!(words(&user, "consume t --tail 2 -e -p 0"), "25 3");
    assert_eq!(words(&user, "consume t --tail 99 -e"), "50 45 40 35 30 25 20 10 5 3");
    assert_eq!(words(&user, "consume t --tail 0 -e"), "");
    let (_klog, mut stdout) = Piped::start(&server, "consume t --tail 1");
    assert_eq!(line(&mut stdout), "3\n");
    produce_ages(&user, "-p 2", &[1]);
    assert_eq!(line(&mut stdout), "1\n");
}

#[test]
fn last_records_are_counted_without_markers() {
    let (server, _data) = server();
    let user = User::at(&server.address);
    for n in 1..=5 {
        user.feed("produce t --transactional-id shop", format!("{n}\n")).ok();
    }
    until("the last marker is written", || {
        (words(&user, "consume t -e") == "1 2 3 4 5").then_some(())
    });
    assert_eq!(words(&user, "consume t -e -o -1"), "5");
    assert_eq!(words(&user, "consume t -e -o -4 -g g"), "2 3 4 5");
    assert_eq!(words(&user, "consume t -e -o -9"), "1 2 3 4 5");
    assert_eq!(words(&user, "consume t -e --tail 2"), "4 5");
}

#[test]
fn time_range_has_late_records_and_a_group_skips_none() {
    let (server, _data) = server();
    let user = User::at(&server.address);
    produce_ages(&user, "", &[50, 45, 5, 40, 90, 30, 2]);
    assert_eq!(words(&user, "consume t -o -60m --until -20m"), "50 45 40 30");
    user.run("consume t -o -20m --until -60m").has(2, &["is after --until"]);
    assert_eq!(words(&user, "consume t -g g --until -20m"), "50 45");
    assert_eq!(words(&user, "consume t -g g -e"), "5 40 90 30 2");
}

#[test]
fn timestamp_without_its_at_sign_is_refused() {
    let (server, _data) = server();
    server.produce("t", "a\n");
    for options in ["--until 1700000000000", "-e -g g --reset newest -o 1700000000000"] {
        User::at(&server.address).run(&format!("consume t {options}")).has(2, &["@1700000000000"]);
    }
}

#[test]
fn quiet_time_ends_every_reader_but_an_outage_fails() {
    let (server, _data) = server();
    let user = User::at(&server.address);
    server.produce("t", &numbers(0..3));
    for options in ["", " -g g", " -g queue --share"] {
        assert_eq!(words(&user, &format!("consume t --idle 1ms{options}")), "0 1 2", "{options}");
    }
    let (klog, mut stdout) = Piped::start(&server, "consume t --idle 3s --timeout 2s");
    line(&mut stdout);
    server.stop_with(Signal::KILL);
    assert_eq!(klog.end().0, Some(1));
}

#[test]
fn records_deleted_during_an_export_set_exit_code_1() {
    let (server, _data) = server();
    let user = User::at(&server.address);
    produce_30_mb(&user);
    let (klog, mut stdout) =
        Piped::start(&server, "consume t -e -X queued.max.messages.kbytes=100");
    line(&mut stdout);
    user.run("topics trim t --before 290 --yes").ok();
    let skipped = 299 - stdout.lines().count();
    let (code, said) = klog.end();
    assert_eq!(code, Some(1), "{said}");
    let last = said.lines().last().unwrap();
    assert!(last.contains(&format!("skipped up to {skipped} records of t:0")), "{said}");
}

#[test]
fn group_behind_the_log_reads_the_rest_and_exits_1_once() {
    let (server, _data) = server();
    let user = User::at(&server.address);
    server.produce("t", &numbers(0..10));
    for group in ["g", "warned"] {
        user.run(&format!("groups reset {group} --topic t --to 2")).ok();
    }
    user.run("topics trim t --before 8 --yes").ok();
    let said = user.run("consume t -g g -e");
    said.has(1, &["skipped up to 6 records"]);
    assert_eq!(said.stdout, numbers(8..10));
    assert_eq!(words(&user, "consume t -g g -e"), "");
    assert_eq!(words(&user, "consume t -g warned -e --reset earliest"), "8 9");
}

#[test]
fn bounded_run_fails_when_its_broker_is_gone() {
    let (server, _data) = server();
    produce_30_mb(&User::at(&server.address));
    let runs = ["-X queued.max.messages.kbytes=100", "-g queue --share"].map(|options| {
        let (klog, mut stdout) =
            Piped::start(&server, &format!("consume t -e --timeout 2s {options}"));
        line(&mut stdout);
        (klog, stdout)
    });
    server.stop_with(Signal::KILL);
    for (klog, stdout) in runs {
        assert!(stdout.lines().count() < 299);
        assert_eq!(klog.end().0, Some(1));
    }
}

#[test]
fn bounded_member_without_partitions_gives_up() {
    let (server, _data) = server();
    server.produce("t", "a\n");
    let (_owner, mut stdout) = Piped::start(&server, "consume t -g g -X heartbeat.interval.ms=100");
    line(&mut stdout);
    let second = User::at(&server.address).run("consume t -g g -e --timeout 2s");
    second.has(1, &["other members have them all", "klog groups describe g"]);
}

#[test]
fn open_transaction_is_named_when_it_hides_records() {
    let (server, _data) = server();
    let user = User::at(&server.address);
    server.produce("t", "first\n");
    let mut producer = server.process(["produce", "t", "--transactional-id", "slow"]);
    let mut producer = Piped(producer.stdin(Stdio::piped()).spawn().unwrap());
    producer.0.stdin.as_mut().unwrap().write_all(b"open\n").unwrap();
    until("the transaction is open", || {
        words(&user, "consume t -e --isolation read_uncommitted").contains("open").then_some(())
    });
    user.run("consume t -e").has(0, &["t[0]: an open transaction hides the records from offset 1"]);
}

#[test]
fn failed_expression_stops_a_group_before_its_record() {
    let (server, _data) = server();
    let user = User::at(&server.address);
    server.produce("t", "{\"id\":1}\n\"text\"\n{\"id\":3}\n");
    let said = user.run("consume t -g g -e --select .value.id");
    said.has(1, &["t[0]@1", "the group continues at this record"]);
    assert_eq!(said.stdout, "1\n");
    assert_eq!(words(&user, "consume t -g g -e --select .offset"), "1 2");
}

#[test]
fn group_of_a_properties_file_is_announced() {
    let (server, data) = server();
    let user = User::at(&server.address);
    server.produce("t", "a\n");
    let file = data.path().join("app.properties");
    std::fs::write(&file, "group.id=billing\n").unwrap();
    let look = format!("consume t -e --command-config {}", file.display());
    assert_eq!(words(&user, &format!("{look} --tail 1")), "a");
    assert_eq!(words(&user, &format!("{look} --commit none")), "a");
    let said = user.run(&look);
    said.has(0, &["as group billing"]);
    assert_eq!(said.stdout, "a\n");
}

#[test]
fn short_help_fits_a_screen_of_80_by_24() {
    let help = klog_assert(["consume", "-h"]).env("COLUMNS", "80").output().unwrap().stdout;
    let help = String::from_utf8(help).unwrap();
    assert!(help.lines().count() < 24 && help.lines().all(|it| it.chars().count() <= 80), "{help}");
}
