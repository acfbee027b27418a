//! `klog doctor` finds what stops groups, and raises no false alarm.

use harness::offsets::{Commit, until_ready};
use harness::process::Running;
use harness::raw::Raw;
use harness::toolkit::{User, field};
use harness::wait::{PATIENCE, until};

use super::workers::queue;

#[test]
fn settings_and_offsets_that_stop_clients_are_found() {
    let (user, broker) = queue(1, &[("transaction.state.log.replication.factor", "3")]);
    user.run("groups reset g --topic t --to 0").ok();
    let mut raw = Raw::connect(broker.address());
    until_ready(|| (raw.commit(&Commit { offset: 5000, ..Commit::default() }), ()));
    user.run("topics create _schemas").ok();
    User::paste(&user.until_found(&[
        "too-few-brokers",
        "offset-beyond-end",
        "state-not-compacted",
    ]));
}

#[test]
fn deleted_marker_is_no_lost_record() {
    let (user, broker) = queue(0, &[]);
    user.feed("produce t --transactional-id till", "a\nb\n").ok();
    let (mut raw, latest) = (Raw::connect(broker.address()), -1);
    until("the marker is written", || (raw.offset_at(latest) == Ok(3)).then_some(()));
    user.run("groups reset classic --topic t --to 2").ok();
    user.run("groups reset queue --share --topic t --to 2").ok();
    user.run("topics trim t --before 3 --yes").ok();
    user.run("consume t -g queue --share -e").ok();
    let findings = user.findings();
    assert!(findings.is_empty(), "{findings:?}");
}

#[test]
fn hanging_or_absent_worker_is_found_but_no_slow_one() {
    let (user, _broker) = queue(0, &[("group.share.min.record.lock.duration.ms", "1000")]);
    user.feed("produce t --timestamp=-2d", "job\n".repeat(100)).ok();
    user.run("groups reset absent --share --topic t --to 0").ok();
    user.run("groups configs hanging -c share.record.lock.duration.ms=5s").ok();
    let workers =
        [("hanging", "echo; sleep 600"), ("slow", "echo; sleep 8")].map(|(group, job)| {
            let mut worker = user.command(&format!("consume t -g {group} --share"));
            Running::start(worker.args(["--exec", job]), b"")
        });
    workers.iter().for_each(|worker| worker.wait_for_lines(1, PATIENCE));
    let findings = user.until_found(&["group-stuck", "no-workers"]);
    assert_eq!(findings.len(), 2, "{findings:?}");
    assert!(field(&findings, "group-stuck", "problem").contains("group hanging"));
    assert!(field(&findings, "no-workers", "problem").contains("group absent"));
}
