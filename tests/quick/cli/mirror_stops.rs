//! `klog mirror` stops and names the cause when it cannot make an exact copy.

use std::fs;

use harness::mirror::{assert_fails, command, json_lines, klog, klog_in};
use harness::process::Running;
use harness::wait::{PATIENCE, until};

use super::mirror::cluster;

#[test]
fn recreated_topic_and_lost_records_stop_each_target() {
    let ((source, _a), (target, _b)) = (cluster(), cluster());
    let folder = tempfile::tempdir().expect("a folder");
    let targets = [target.to_string(), folder.path().display().to_string()];
    let each = |options: &str| {
        targets.each_ref().map(|to| klog(&format!("mirror --from {source} --to {to} {options}")))
    };
    source.run("topics create orders", "");
    source.run("produce orders", "a\n");
    assert!(each("").iter().all(|it| it.ok));

    source.run("produce orders", "b\nc\n");
    source.run("topics trim orders --before 3 --yes", "");
    each("")
        .into_iter()
        .for_each(|it| assert_fails(it, &["deleted offsets 1 to 2 of orders-0", "--accept-loss"]));
    assert!(each("--accept-loss").iter().chain(&each("")).all(|it| it.ok));
    source.run("produce orders", "d\n");
    assert!(each("").iter().chain(&each("--verify")).all(|it| it.ok));
    assert_eq!(target.run("consume orders -e", ""), "a\nd\n");

    source.run("topics delete orders --yes", "");
    source.run("topics create orders", "");
    source.run("produce orders", "1\n2\n3\n4\n5\n");
    each("").into_iter().for_each(|it| assert_fails(it, &["orders was deleted and created again"]));
    target.run("topics delete orders --yes", "");
    klog(&format!("mirror --from {source} --to {target}")).output();
    source.assert_copied_to(&target, "orders", &[]);
}

#[test]
fn foreign_records_stop_the_mirror() {
    let ((source, _a), (target, _b)) = (cluster(), cluster());
    let mirror = |topic: &str| klog(&format!("mirror --from {source} --to {target} {topic}"));
    source.run("topics create before after -p 1", "");
    source.run("produce after", "a\n");
    target.run("topics create before", "");
    target.run("produce before", "foreign\n");
    assert_fails(
        mirror("before"),
        &["before-0 on the target has records that this mirror did not"],
    );

    mirror("after").output();
    target.run("produce after", "foreign\n");
    source.run("produce after", "b\nc\n");
    assert_fails(mirror("after"), &["after-0 on the target has records that this mirror did not"]);
    assert_eq!(target.run("consume after -e", ""), "a\nforeign\n");
    assert_fails(klog(&format!("mirror --from {source} --to {source} after")), &["same cluster"]);
    assert_fails(mirror("afte"), &["no topic of the source matches afte"]);
}

#[test]
fn second_mirror_of_the_same_name_takes_over() {
    let ((source, _a), (target, _b)) = (cluster(), cluster());
    source.run("topics create orders", "");
    target.run("topics create orders", "");
    source.run("produce orders", "a\n");
    let line = format!("mirror --from {source} --to {target}");
    let first = Running::start(&mut command(&format!("{line} --follow")), b"");
    until("the record arrives", || (target.run("consume orders -e", "") == "a\n").then_some(()));
    klog(&line).output();
    source.run("produce orders", "b\n");
    assert_fails(first.finish(PATIENCE), &["another mirror of the same name"]);
    klog(&line).output();
    source.assert_copied_to(&target, "orders", &[]);
}

#[test]
fn damaged_folder_is_never_restored_silently() {
    let (source, _broker) = cluster();
    let home = tempfile::tempdir().expect("a folder");
    let mirror = |line: &str| klog_in(home.path(), &format!("mirror --format json {line}"), "");
    source.run("topics create orders", "");
    source.run("produce orders", "one\n");
    mirror(&format!("--from {source} --to ./backup")).output();
    source.run("produce orders", "two\n");
    let verify = format!("--from {source} --to ./backup --verify");
    assert_fails(mirror(&verify), &["without --verify copies the pending records"]);
    mirror(&format!("--from {source} --to ./backup")).output();

    let segment = home.path().join(format!("backup/orders-0/{:020}.log", 0));
    let whole = fs::read(&segment).expect("the segment");
    // In the last value, in the first offset and in the first length.
    for (round, at) in [whole.len() - 2, 7, 10].into_iter().enumerate() {
        let mut bytes = whole.clone();
        bytes[at] ^= 1;
        fs::write(&segment, bytes).expect("room");
        assert_fails(mirror(&format!("--from ./backup --to ./copy{round}")), &["is damaged"]);
    }
    fs::write(&segment, &whole[..whole.len() / 2]).expect("room");
    assert_fails(mirror("--from ./backup --to ./copy"), &["but mirror.json counts"]);

    // Another value with a valid checksum.
    let mut bytes = whole.clone();
    let (second, end) = (whole.len() / 2, whole.len());
    bytes[end - 2] ^= 1;
    let crc = crc32c::crc32c(&bytes[second + 21..]).to_be_bytes();
    bytes[second + 17..second + 21].copy_from_slice(&crc);
    fs::write(&segment, bytes).expect("room");
    let compared = mirror(&verify);
    let row = &json_lines(&String::from_utf8_lossy(&compared.stdout))[0];
    assert_eq!(row["detail"], "offset 1 of partition 0 differs");
    assert_fails(compared, &["the sides differ in 1 topic"]);

    assert_fails(mirror(&format!("--from {source} --to ./")), &["has other files"]);
    assert_fails(mirror(&format!("--from {source} --to backup")), &["./backup"]);
}
