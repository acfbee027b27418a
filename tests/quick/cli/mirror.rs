//! `klog mirror` copies exactly: between clusters, through a folder, and after interruptions.

use std::fs;
use std::io::Write as _;

use harness::broker::Broker;
use harness::mirror::{COMPACTED, Cluster, QUICK, assert_fails, command, json_lines, klog};
use harness::process::Running;
use harness::wait::{PATIENCE, until};

pub fn cluster() -> (Cluster, Broker) {
    let broker = Broker::klog(None, &QUICK);
    (Cluster(broker.address().to_owned()), broker)
}

#[test]
fn committed_records_and_groups_arrive_exactly() {
    let ((source, _a), (target, _b), (restored, _c)) = (cluster(), cluster(), cluster());
    source.run("topics create orders -p 2 -c retention.ms=-1", "");
    source.run("topics create stamped -c message.timestamp.type=LogAppendTime", "");
    source.run(&format!("topics create prices {COMPACTED}"), "");
    source.write("orders", 2, 0, 30);
    source.write("prices", 1, 0, 6);
    source.run("produce stamped", "a\nb\n");
    until("only the last record of each key is left", || {
        let unique = format!("{:?}:last\n", std::time::SystemTime::now()).replace(": ", "");
        source.run("produce prices -K :", &unique);
        (source.run("consume prices -e", "").matches("-00001-").count() == 1).then_some(())
    });
    source.run("topics trim orders --before 7 --yes", "");
    // In a batch and on a marker; in an aborted transaction and at the end.
    source.commit("early", "orders", &[11, 30]);
    source.commit("late", "orders", &[107, 310]);
    source.commit("early", "prices", &[15]);

    let folder = tempfile::tempdir().expect("a folder");
    let folder = folder.path().display();
    for sides in [
        format!("{source} --to {target}"),
        format!("{source} --to {folder}"),
        format!("{folder} --to {restored}"),
    ] {
        klog(&format!("mirror --groups --from {sides}")).output();
        klog(&format!("mirror --groups --verify --from {sides}")).output();
    }
    for copy in [&target, &restored] {
        source.assert_copied_to(copy, "orders", &["early", "late"]);
        source.assert_copied_to(copy, "prices", &["early"]);
        source.assert_copied_to(copy, "stamped", &[]);
        assert_eq!(copy.run("topics configs orders", ""), source.run("topics configs orders", ""));
    }
    let dumped = klog(&format!("dump-segment {folder}/orders-1 --records --format json")).text();
    assert_eq!(dumped.lines().count(), 5 * 30 - 7);
    klog(&format!("dump-segment {folder} --verify")).output();
}

#[test]
fn second_run_copies_only_new_records() {
    let ((source, _a), (target, _b)) = (cluster(), cluster());
    source.run("topics create orders other", "");
    source.run("produce orders", "a\nb\n");
    let mirror = |options: &str| {
        let line = format!("mirror --from {source} --to {target} ord.* --format json {options}");
        let mut rows = json_lines(&klog(&line).text());
        assert_eq!(rows.len(), 1, "{rows:?}");
        rows.remove(0)
    };
    assert_eq!(mirror("--dry-run")["change"], "create");
    assert_eq!(target.run("topics list --internal --format json", ""), "");
    assert_eq!(mirror("")["records"], 2);
    assert_eq!(mirror("")["records"], 0);
    source.run("produce orders", "c\n");
    assert_eq!(mirror("--dry-run")["offsets"], 1);
    assert_eq!(mirror("")["records"], 1);
    assert_eq!(target.run("consume orders -e", ""), "a\nb\nc\n");
}

#[test]
fn follower_outlasts_brokers_and_finds_new_partitions() {
    let ((source, mut from), (target, mut to)) = (cluster(), cluster());
    source.run("topics create orders", "");
    let line = format!("mirror --from {source} --to {target} --groups --follow");
    let mirror = Running::start(&mut command(&line), b"");
    let until_copied = |line: &str, wanted: &str| {
        let line = format!("{line} -b {target}");
        until(&line, || {
            String::from_utf8_lossy(&klog(&line).stdout).contains(wanted).then_some(())
        });
    };
    source.run("produce orders", "first\n");
    until_copied("consume orders -e", "first");
    for broker in [&mut from, &mut to] {
        broker.kill();
        broker.restart();
    }
    source.run("topics alter orders --partitions 2", "");
    source.write("orders", 2, 0, 4);
    source.commit("billing", "orders", &[12, 13]);
    until_copied("groups export billing", r#""offset":6"#);
    until_copied("consume orders -e -p 1", "000-4-00003");
    let stopped = mirror.stop(PATIENCE);
    assert!(stopped.stderr.contains("the same command continues"), "{}", stopped.stderr);
    klog(&line.replace("--follow", "")).output();
    source.assert_copied_to(&target, "orders", &["billing"]);
}

#[test]
fn planned_records_that_never_arrived_are_copied_again() {
    let ((source, _a), (target, _b)) = (cluster(), cluster());
    source.run("topics create orders", "");
    target.run("topics create orders -c max.message.bytes=4000", "");
    source.write("orders", 1, 0, 2);
    source.run("produce orders", &format!("{}\n", "large".repeat(1000)));
    source.write("orders", 1, 1, 2);
    source.commit("billing", "orders", &[44]);
    let line = format!("mirror --from {source} --to {target} --groups");
    harness::mirror::assert_fails(klog(&line), &["orders-0", "max.message.bytes"]);
    assert_eq!(target.run("consume orders -e", "").lines().count(), 10);
    target.run("topics alter orders -c max.message.bytes=100000", "");
    klog(&line).output();
    source.assert_copied_to(&target, "orders", &["billing"]);
}

#[test]
fn bytes_behind_the_manifest_are_discarded() {
    let (source, _broker) = cluster();
    let folder = tempfile::tempdir().expect("a folder");
    let line = format!("mirror --from {source} --to {}", folder.path().display());
    source.run("topics create orders", "");
    source.run("produce orders", "a\n");
    klog(&line).output();
    let segment = folder.path().join(format!("orders-0/{:020}.log", 0));
    let mut file = fs::File::options().append(true).open(&segment).expect("the segment");
    file.write_all(&[7; 500]).expect("room");
    fs::write(folder.path().join(format!("orders-0/{:020}.log", 1)), "half").expect("room");
    source.run("produce orders", "b\n");
    klog(&line).output();
    klog(&format!("{line} --verify")).output();
    klog(&format!("dump-segment {} --verify", folder.path().display())).output();
}

#[test]
fn group_that_is_further_on_the_target_stays_there() {
    let ((source, _a), (target, _b)) = (cluster(), cluster());
    source.run("topics create orders", "");
    source.run("produce orders", "a\nb\nc\n");
    source.commit("billing", "orders", &[1]);
    let line = format!("mirror --from {source} --to {target} --groups");
    klog(&line).output();
    target.commit("billing", "orders", &[3]);
    assert!(klog(&line).stderr.contains("group billing is ahead"));
    assert_eq!(target.committed("billing", "orders")[&0], 3);
}

#[test]
fn check_of_segments_finds_the_gaps_of_a_backup() {
    let (source, _broker) = cluster();
    let backup = tempfile::tempdir().expect("a folder");
    let path = backup.path().display();
    for topic in ["emptied", "gone", "whole"] {
        source.run(&format!("produce {topic}"), "a\n");
    }
    klog(&format!("mirror --from {source} --to {path}")).output();
    let verify = |rest: &str| klog(&format!("dump-segment --verify {path}{rest}"));
    verify("").output();
    fs::write(backup.path().join("emptied-0/00000000000000000000.log"), "").expect("it is ours");
    fs::remove_dir_all(backup.path().join("gone-0")).expect("it is ours");
    assert_fails(verify(""), &["emptied-0", "gone-0", "mirror.json counts"]);
    assert_fails(verify("/emptied-0"), &["mirror.json counts"]);
    verify("/whole-0").output();
    verify(" --topic whole").output();
}
