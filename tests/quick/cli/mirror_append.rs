//! `klog mirror --append` adds each record once to a topic that has other producers.

use std::collections::BTreeSet;

use harness::mirror::{assert_fails, command, json_lines, klog};
use harness::nodes::numbers;
use harness::process::Running;
use harness::signal::Signal;
use harness::wait::{PATIENCE, until};

use super::mirror::cluster;
use super::workers::queue;

#[test]
fn dead_letters_are_replayed_once() {
    let (user, broker) = queue(2, &[]);
    let own = broker.address();
    let replay =
        |options: &str| klog(&format!("mirror --from {own} --to {own} --rename dlq.t=t {options}"));
    user.run("topics create dlq.t -c errors.deadletterqueue.group.enable=true").ok();
    user.run("groups configs g -c errors.deadletterqueue.topic.name=dlq.t").ok();
    user.run("groups configs g -c errors.deadletterqueue.copy.record.enable=true").ok();
    user.run("consume t -g g --share -e --exec cat;false").ok();
    assert_fails(replay(""), &["--append adds"]);
    assert_eq!(json_lines(&replay("--append --dry-run --format json").text())[0]["offsets"], 2);
    for records in [2, 0] {
        assert_eq!(json_lines(&replay("--append --format json").text())[0]["records"], records);
    }
    assert_eq!(user.run("consume t -g g --share -e").ok(), numbers(0..2));

    user.run("groups configs g -c errors.deadletterqueue.copy.record.enable=false").ok();
    user.feed("produce t", "lost\n").ok();
    user.run("consume t -g g --share -n 1 --exec false").ok();
    assert_fails(replay("--append"), &["neither a key nor a value"]);
    assert_eq!(user.run("consume t -g g --share -e").ok(), "");
}

#[test]
fn key_goes_to_its_partition_of_the_target() {
    let (own, _broker) = cluster();
    let keyed = String::from_iter((0..20).map(|key| format!("{key}:value\n")));
    own.run("topics create from -p 5", "");
    own.run("topics create to -p 3", "");
    own.run("produce from -K : -H a=b", &keyed);
    own.run("produce from -p 4", "no key\n");
    own.run("produce to -K : -H a=b", &keyed);
    let places = || own.run("consume to -e --template %k@%p:%v:%h\\n", "");
    let before = places() + "@1:no key:\n";
    klog(&format!("mirror --from {own} --to {own} --rename from=to --append")).output();
    let after = places();
    assert_eq!(BTreeSet::from_iter(after.lines()), BTreeSet::from_iter(before.lines()));
    assert_eq!(after.lines().count(), 41);
}

#[test]
fn interrupted_append_continues_without_a_duplicate() {
    let (source, _a) = cluster();
    let (target, _b) = cluster();
    let lines = String::from_iter((0..60).map(|at| format!("{at} {}\n", "x".repeat(100_000))));
    source.run("produce orders", &lines);
    target.run("produce orders", "own\n");
    let line = format!("mirror --from {source} --to {target} --append");
    let slow = Running::start(&mut command(&format!("{line} --rate 1KB")), b"");
    until("a round is committed", || {
        (target.run("consume orders -e", "") != "own\n").then_some(())
    });
    slow.signal(Signal::KILL);
    slow.finish(PATIENCE);
    target.run("produce orders", "own\n");
    klog(&line).output();
    let found = target.run("consume orders -e", "");
    assert!(!found.ends_with("own\n") && found.replace("own\n", "") == lines);
}

#[test]
fn refused_record_leaves_no_transaction_open() {
    let (own, _broker) = cluster();
    own.run("topics create to -c cleanup.policy=compact", "");
    own.run("produce from", "no key\n");
    let line = format!("mirror --from {own} --to {own} --rename from=to --append");
    assert_fails(klog(&line), &["cannot append to topic to"]);
    assert!(!own.run("transactions list --format json", "").to_lowercase().contains("ongoing"));
    own.run("topics alter to -c cleanup.policy=delete --yes", "");
    klog(&line).output();
    assert_eq!(own.run("consume to -e", ""), "no key\n");
}

#[test]
fn append_that_would_loop_or_repeat_is_refused() {
    let (own, _broker) = cluster();
    let mirror = |options: &str| klog(&format!("mirror --from {own} {options}"));
    let within = format!("--to {own} --rename a=b");
    own.run("produce a", "1\n");
    mirror(&within).output();
    for (options, cause) in [
        (format!("{within} --follow"), "would circle"),
        (format!("{within} --groups"), "cannot copy groups"),
        (format!("{within} --verify"), "cannot be verified"),
        (within, "began as a copy"),
        (format!("--to {own} a"), "the same cluster"),
        ("--to ./backup".to_owned(), "needs a cluster"),
    ] {
        assert_fails(mirror(&format!("{options} --append")), &[cause]);
    }
    assert_eq!(own.run("consume a -e", "") + &own.run("consume b -e", ""), "1\n1\n");
}

#[test]
fn letter_returns_only_to_its_own_queue() {
    let (own, _broker) = cluster();
    own.run("topics create mails pays", "");
    own.run("produce dlq.all -H __dlq.errors.topic=mails", "mail\n");
    own.run("produce dlq.all -H __dlq.errors.topic=pays", "pay\n");
    let replay = |queue: &str| {
        klog(&format!("mirror --from {own} --to {own} --rename dlq.all={queue} --append"))
    };
    assert_fails(replay("mail"), &["no topic mail to append to"]);
    assert_fails(replay("mails"), &["belong to topic pays", "--rename dlq.all=pays"]);
    assert_fails(replay("pays"), &["belong to topic mails"]);
    assert_eq!(own.run("consume mails -e", ""), "mail\n");
    assert_eq!(own.run("consume pays -e", ""), "pay\n");

    own.run("produce dlq.all", "trimmed\n");
    own.run("topics trim dlq.all --before latest --yes", "");
    assert_fails(replay("mails"), &["offsets 2 to 2 of dlq.all-0"]);
}
