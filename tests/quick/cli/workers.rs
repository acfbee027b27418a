//! Mishaps around `klog consume --share` consume no record, and losses are reported.

use std::fs::{self, File};
use std::process::Command;

use harness::broker::Broker;
use harness::mirror::{QUICK, assert_fails};
use harness::nodes::numbers;
use harness::ports::free_address;
use harness::process::{Finished, Running, run};
use harness::server::refusing;
use harness::signal::Signal;
use harness::toolkit::{User, field};
use harness::wait::{PATIENCE, until};

use crate::metrics::http;

const MEMBER: &str = "consume t -g g --share";

/// A broker with numbered jobs in the topic `t`.
pub fn queue(jobs: usize, settings: &[(&str, &str)]) -> (User, Broker) {
    let own = [("share.coordinator.state.topic.num.partitions", "1")];
    let broker = Broker::klog(None, &[&QUICK[..], &own, settings].concat());
    let user = User::at(broker.address());
    user.run("topics create t").ok();
    user.feed("produce t", numbers(0..jobs)).ok();
    (user, broker)
}

fn worker(user: &User, script: &str) -> Command {
    let mut command = user.command(MEMBER);
    command.args(["-e", "--exec", script]);
    command
}

fn work(user: &User, script: &str) -> Finished {
    run(&mut worker(user, script), b"", PATIENCE)
}

fn rest(user: &User) -> String {
    user.run(&format!("{MEMBER} -e")).ok()
}

fn metric(address: &str, name: &str) -> f64 {
    let page = http::get(address.parse().unwrap(), "/metrics", "").body;
    let rows = page.lines().filter(|line| line.split([' ', '{']).next() == Some(name));
    rows.map(|row| row.rsplit(' ').next().unwrap().parse::<f64>().unwrap()).sum()
}

#[test]
fn command_that_cannot_work_rejects_nothing() {
    let (user, _broker) = queue(20, &[]);
    assert_fails(work(&user, "sh no-such-script.sh"), &["does not exist", "0 rejected"]);
    let full = worker(&user, "cat").stdout(File::create("/dev/full").unwrap()).output().unwrap();
    assert!(!full.status.success() && String::from_utf8_lossy(&full.stderr).contains("no space"));
    assert_eq!(rest(&user), numbers(0..20));
}

#[test]
fn broken_command_consumes_no_job_of_a_short_queue() {
    let (user, _broker) = queue(2, &[]);
    user.run("groups configs g -c share.delivery.count.limit=2").ok();
    // More runs than a record has attempts, with and without an end.
    for (options, script) in [("-n 1", "exit 1"), ("", "cat; exit 2"), ("-e", "kill -KILL $$")] {
        let mut worker = user.command(&format!("{MEMBER} {options}"));
        let ended = run(worker.args(["--exec", script]), b"", PATIENCE);
        assert_fails(ended, &["may be broken", "0 rejected", "0 given up"]);
    }
    assert_eq!(rest(&user), numbers(0..2));
}

fn queue_with_letters(jobs: usize, copies: bool) -> (User, Broker) {
    let (user, broker) = queue(jobs, &[]);
    user.run("topics create dlq.t -c errors.deadletterqueue.group.enable=true").ok();
    user.run("groups configs g -c errors.deadletterqueue.topic.name=dlq.t").ok();
    user.run(&format!("groups configs g -c errors.deadletterqueue.copy.record.enable={copies}"))
        .ok();
    (user, broker)
}

#[test]
fn letter_without_a_copy_needs_a_working_command() {
    let (user, _broker) = queue_with_letters(3, false);
    assert_fails(work(&user, "cat; exit 1"), &["may be broken", "0 rejected"]);
    assert_eq!(rest(&user), numbers(0..3));
}

#[test]
fn worker_stops_after_100_dead_letters_in_a_row() {
    let (user, _broker) = queue_with_letters(103, true);
    assert_fails(work(&user, "cat; exit 1"), &["may be broken", "100 rejected"]);
    assert_eq!(rest(&user), numbers(100..103));
}

#[test]
fn command_that_cannot_start_makes_no_dead_letters() {
    let (user, _broker) = queue_with_letters(3, true);
    assert_fails(work(&user, "exit 1"), &["may be broken"]);
    assert_eq!(rest(&user), numbers(0..3));
}

#[test]
fn command_that_breaks_in_a_service_consumes_no_job() {
    let (user, _broker) = queue(120, &[]);
    let mut service = user.command(MEMBER);
    let ended = run(service.args(["--exec", "[ $(cat) = 0 ]"]), b"", PATIENCE);
    assert_fails(ended, &["1 accepted, 0 rejected", "100 jobs failed"]);
    assert_eq!(rest(&user), numbers(1..120));
}

#[test]
fn success_confirms_rejections_which_fail_the_worker() {
    let (user, _broker) = queue(4, &[]);
    assert_fails(work(&user, "[ $(cat) = 1 ]"), &["1 accepted, 3 rejected", "dropped 3 records"]);
    assert_eq!(rest(&user), "");
}

#[test]
fn bad_job_blocks_no_worker_that_takes_one_record() {
    let (user, _broker) = queue(3, &[]);
    let mut worker = user.command(&format!("{MEMBER} -n 1"));
    let ended = run(worker.args(["--exec", "[ $(cat) != 0 ]"]), b"", PATIENCE);
    assert_fails(ended, &["1 accepted, 1 rejected"]);
    assert_eq!(rest(&user), "2\n");
}

#[test]
fn exit_code_65_rejects_without_a_success() {
    let (user, _broker) = queue(1, &[]);
    assert_fails(work(&user, "exit 65"), &["0 accepted, 1 rejected"]);
    assert_eq!(rest(&user), "");
}

#[test]
fn worker_with_an_end_stops_waiting_for_a_dead_broker() {
    let ((user, mut broker), home) = (queue(1, &[]), tempfile::tempdir().unwrap());
    let mut worker =
        worker(&user.with("--timeout 3s"), "echo; until [ -e go ]; do sleep 0.05; done");
    let worker = Running::start(worker.current_dir(&home), b"");
    worker.wait_for_lines(1, PATIENCE);
    broker.kill();
    fs::write(home.path().join("go"), "").unwrap();
    assert_fails(worker.finish(PATIENCE), &["0 accepted"]);
}

#[test]
fn job_without_its_program_stays_and_blocks_no_other() {
    let (user, _broker) = queue(5, &[]);
    let ended = work(&user, "[ $(cat) != 0 ] || no-such-program");
    assert_fails(ended, &["4 accepted, 0 rejected", "offset 0 stays in the queue"]);
    assert_eq!(rest(&user), "0\n");
}

#[test]
fn reader_that_leaves_consumes_only_what_it_has_read() {
    let (user, _broker) = queue(1500, &[]);
    let head = |lines: usize| {
        let (reader, writer) = std::io::pipe().unwrap();
        let mut member = user.command(MEMBER).stdout(writer).spawn().unwrap();
        let head = Command::new("head").arg(format!("-{lines}")).stdin(reader).output().unwrap();
        assert!(member.wait().unwrap().success());
        String::from_utf8(head.stdout).unwrap()
    };
    assert_eq!(head(2), numbers(0..2));
    assert_eq!(head(1100), numbers(2..1102));
    assert!(rest(&user).ends_with(&numbers(1102..1500)));
}

#[test]
fn outage_of_the_registry_consumes_nothing() {
    let ((user, _broker), (dead, _socket)) = (queue(0, &[]), refusing());
    user.feed("produce t --input raw", "\0\0\0\0\x01T").ok();
    for group in ["-g queue --share", "-g classic"] {
        let line = format!("consume t -e {group}");
        until("the brokers answer within the short timeout", || {
            let said = user.run(&format!("{line} --decode --registry http://{dead} --timeout 1s"));
            assert_eq!((said.code, &*said.stdout), (1, ""));
            said.stderr.contains("has not consumed them").then_some(())
        });
        assert_eq!(user.run(&line).ok(), "\0\0\0\0\x01T\n");
    }
}

#[test]
fn trim_under_a_running_queue_is_reported_everywhere() {
    let (metrics, home) = (free_address(), tempfile::tempdir().unwrap());
    let (user, broker) = queue(20, &[("klog.metrics.listener", &metrics)]);
    let mut worker = worker(&user, "echo; until [ -e go ]; do sleep 0.05; done");
    let worker = Running::start(worker.current_dir(&home), b"");
    worker.wait_for_lines(1, PATIENCE);
    user.run("topics trim t --before 16 --yes").ok();
    fs::write(home.path().join("go"), "").unwrap();
    assert_fails(worker.finish(PATIENCE), &["5 accepted", "has lost up to 15 records"]);
    let findings = user.until_found(&["records-lost"]);
    assert!(field(&findings, "records-lost", "problem").contains("up to 15 records of t"));
    assert_eq!(metric(&metrics, "klog_share_lost_records_total"), 15.0);
    until("the broker warns", || broker.log().contains("a trim deleted records").then_some(()));
}

#[test]
fn deleted_topic_fails_the_worker_and_returns_with_its_jobs() {
    let ((user, _broker), home) = (queue(3, &[]), tempfile::tempdir().unwrap());
    let mut worker = worker(&user, "echo; until [ -e go ]; do sleep 0.05; done");
    let worker = Running::start(worker.current_dir(&home), b"");
    worker.wait_for_lines(1, PATIENCE);
    user.run("topics delete t --yes").ok();
    until("the topic is gone", || {
        (user.run("topics offsets t --at latest").code == 1).then_some(())
    });
    fs::write(home.path().join("go"), "").unwrap();
    assert_fails(worker.finish(PATIENCE), &["0 accepted, 0 rejected"]);
    user.run("topics undelete t").ok();
    assert_eq!(rest(&user), numbers(0..3));
}

#[test]
fn lag_counts_the_jobs_of_an_added_partition() {
    let metrics = free_address();
    let (user, _broker) = queue(3, &[("klog.metrics.listener", &metrics)]);
    user.run(&format!("{MEMBER} -n 1")).ok();
    user.run("topics alter t --partitions 2").ok();
    user.feed("produce t -p 1", numbers(0..5)).ok();
    let lags = |line: &str| {
        let rows = user.run(&format!("{line} --format json --timeout 60s")).json();
        Vec::from_iter(rows.iter().map(|it| it["lag"].clone()))
    };
    assert_eq!(lags("groups describe g"), [2, 5]);
    assert_eq!(lags("top groups --interval 100ms"), [7]);
    assert_eq!(metric(&metrics, "klog_group_lag_records"), 7.0);
}

#[test]
fn job_ends_with_its_worker() {
    let (user, _broker) = queue(1, &[]);
    for signal in [Signal::TERM, Signal::KILL] {
        let worker = Running::start(&mut worker(&user, "echo; sleep 200; echo late"), b"");
        worker.wait_for_lines(1, PATIENCE);
        worker.signal(signal);
        // The output ends with the last process of the job.
        assert_eq!(worker.finish(PATIENCE).stdout, b"\n");
    }
    assert_eq!(rest(&user), "0\n");
}

#[test]
fn frozen_worker_does_not_revive_an_old_state() {
    let short =
        [("group.share.session.timeout.ms", "2000"), ("group.share.heartbeat.interval.ms", "200")];
    let (user, _broker) = queue(5, &short);
    let frozen = Running::start(&mut user.command(MEMBER), b"");
    until("all jobs are done", || {
        user.run("groups describe g --format json").json().pop().filter(|it| it["committed"] == 5)
    });
    frozen.signal(Signal::STOP);
    for (change, first) in [("delete g --yes", 0), ("reset g --topic t --to 2", 2)] {
        until("the group is empty", || {
            (user.run(&format!("groups {change}")).code == 0).then_some(())
        });
        assert_eq!(rest(&user), numbers(first..5));
    }
}

#[test]
fn raised_bound_allows_a_longer_lock() {
    let (user, broker) = queue(0, &[("group.share.max.record.lock.duration.ms", "3600000")]);
    user.run("groups configs g -c share.record.lock.duration.ms=10m").ok();
    assert!(!broker.log().contains("group.share.max.record.lock"), "{}", broker.log());
}
