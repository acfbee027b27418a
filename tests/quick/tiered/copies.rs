//! Backups and snapshots of a node that meet its bucket.

use std::fs;
use std::process::Command;

use harness::nodes::Nodes;
use harness::raw::Raw;
use harness::tiered::*;
use harness::wait::until;

use super::{bucket, start, until_uploaded, url, with_records};

/// Copies the directory of node 1 to that of node 2.
fn copy_node(nodes: &Nodes) {
    let status = Command::new("cp").arg("-aT").arg(nodes.dir(1)).arg(nodes.dir(2)).status();
    assert!(status.unwrap().success());
}

/// Appends other records than [`Raw::fill`] does, and returns their lines.
fn append_others(nodes: &Nodes, node: usize, count: i64) -> String {
    let others = lines(5000..5000 + count);
    let lines = Vec::from_iter(others.split_inclusive('\n'));
    for batch in lines.chunks(10) {
        let values = Vec::from_iter(batch.iter().map(|line| line.trim_end().as_bytes()));
        let batch = harness::raw::batch_at(FIRST_MS, &values, Default::default());
        assert_eq!(Raw::connect(nodes.at(node)).produce("t", &batch).error_code, 0);
    }
    others
}

#[test]
fn records_after_a_restored_backup_replace_uploaded_ones() {
    let (mut nodes, _) = with_records(100);
    nodes.stop(1);
    copy_node(&nodes);
    let mut raw = start(&mut nodes, 1, "");
    raw.fill(100..300);
    raw.until_local_start(280);
    until_uploaded(&mut raw, 290);
    nodes.stop(1);

    // The copy repeats the leader epoch and the offsets before it sees the bucket.
    fs::rename(bucket(&nodes), nodes.path("away")).unwrap();
    start(&mut nodes, 2, "");
    let others = append_others(&nodes, 2, 100);
    // After a restart, these records lie before the start of the leader's term.
    nodes.stop(2);
    fs::rename(nodes.path("away"), bucket(&nodes)).unwrap();
    let mut raw = start(&mut nodes, 2, "");
    raw.until_local_start(180);
    assert_eq!(nodes.klog("consume t -e").text(), lines(0..100) + &others);
    nodes.until_logged(2, "the leader lacks the uploaded records from offset 100 to 290");
    let strays = format!("dump-segment --strays --records --format json {}", url(&nodes));
    let strays = nodes.klog_alone(&strays).text();
    assert!(strays.lines().count() == 190 && strays.contains(&value(289)), "{strays}");

    // Each disk finds its own records again.
    nodes.stop(2);
    let mut raw = start(&mut nodes, 1, "");
    assert_eq!(nodes.klog("consume t -e").text(), lines(0..300));
    raw.fill(300..350);
    raw.until_local_start(330);
    assert_eq!(nodes.klog("consume t -e").text(), lines(0..350));
    nodes.stop(1);
    start(&mut nodes, 2, "");
    assert_eq!(nodes.klog("consume t -e").text(), lines(0..100) + &others);
}

#[test]
fn retention_of_a_backup_waits_for_the_operator() {
    let (mut nodes, _) = with_records(100);
    // The limit gets into the backup, and cannot act yet.
    nodes.stop(1);
    fs::rename(bucket(&nodes), nodes.path("away")).unwrap();
    start(&mut nodes, 1, "");
    nodes.klog("topics alter t -c retention.bytes=4000 --yes").text();
    nodes.stop(1);
    copy_node(&nodes);
    let mut raw = start(&mut nodes, 1, "");
    nodes.klog("topics alter t -c retention.bytes=-1").text();
    fs::rename(nodes.path("away"), bucket(&nodes)).unwrap();
    raw.fill(100..120);
    until_uploaded(&mut raw, 110);
    nodes.stop(1);

    let mut raw = start(&mut nodes, 2, "");
    nodes.klog("topics alter t -c retention.ms=-1").text();
    nodes.klog("cluster configs -c log.retention.bytes=-1").text();
    raw.fill(100..150);
    raw.until_local_start(130);
    assert_eq!(nodes.klog("consume t -e").text(), lines(0..150));
    nodes.until_logged(2, "t-0 keeps retention.ms=-1 and retention.bytes=-1");
    nodes.klog("topics alter t -c retention.bytes=4000 --yes").text();
    until("retention deletes", || raw.offset_at(EARLIEST).ok().filter(|start| *start > 0));
}

#[test]
fn trash_of_a_backup_spares_a_topic_that_has_returned() {
    let (mut nodes, _) = with_records(100);
    nodes.klog("topics delete t --yes").text();
    nodes.stop(1);
    copy_node(&nodes);
    start(&mut nodes, 1, "");
    nodes.klog("topics undelete t").text();
    super::restore::until_copied(&nodes, "\"undeletes\":1");
    nodes.stop(1);

    start(&mut nodes, 2, "");
    nodes.klog("topics delete t --purge --yes").text();
    nodes.until_logged(2, "topic t was in use after these metadata were copied");
    nodes.klog(&format!("topics restore t --from {}", url(&nodes))).text();
    assert_eq!(nodes.klog("consume t -e").text(), lines(0..90));
}

#[test]
fn backup_brings_back_the_records_of_a_later_trim() {
    let (mut nodes, _) = with_records(100);
    nodes.stop(1);
    copy_node(&nodes);
    start(&mut nodes, 1, "");
    nodes.klog("topics trim t --before 100 --yes").text();
    nodes.stop(1);

    let mut raw = start(&mut nodes, 2, "");
    raw.fill(100..150);
    raw.until_local_start(130);
    assert_eq!(nodes.klog("consume t -e").text(), lines(80..150));

    nodes.stop(2);
    start(&mut nodes, 1, "").fill(100..110);
    assert_eq!(nodes.klog("consume t -e").text(), lines(100..110));
}

#[test]
fn copy_beside_the_running_original_only_reads() {
    let (mut nodes, _) = with_records(100);
    nodes.stop(1);
    copy_node(&nodes);
    let mut original = start(&mut nodes, 1, "");
    original.fill(100..200);
    original.until_local_start(180);

    let mut copy = start(&mut nodes, 2, "");
    append_others(&nodes, 2, 50);
    nodes.until_logged(2, "one of the two is a copy");
    let first =
        until("the copy reads the bucket", || copy.fetch_from(0, 5000).unwrap().first().cloned());
    assert_eq!((first, copy.offset_at(EARLIEST_LOCAL)), ((0, value(0)), Ok(80)));
    let mut purge = harness::checkout::klog();
    purge.args(["topics", "delete", "t", "--yes", "--purge", "-b", nodes.at(2)]);
    harness::process::run(&mut purge, b"", harness::wait::PATIENCE).text();

    original.fill(200..300);
    original.until_local_start(280);
    nodes.stop(2);
    assert_eq!(nodes.klog("consume t -e").text(), lines(0..300));
}

#[test]
fn copy_of_a_cluster_reads_the_bucket_and_changes_nothing() {
    let (mut nodes, _) = with_records(100);
    nodes.stop(1);
    fs::rename(nodes.back_up(1), nodes.dir(2)).unwrap();
    let dir = nodes.dir(2).display().to_string();
    nodes.klog_alone(&format!("cluster recover --as-copy --yes --data-dir {dir}")).text();
    let before = files_below(&bucket(&nodes));
    start(&mut nodes, 2, "").fill(100..200);
    assert_eq!(nodes.klog("consume t -e").text(), lines(0..200));
    nodes.klog("cluster").text();
    nodes.klog("topics delete t --purge --yes").text();
    nodes.stop(2);
    assert_eq!(files_below(&bucket(&nodes)), before);
}

#[test]
fn node_with_the_address_of_another_bucket_uploads_nothing() {
    let (mut nodes, _) = with_records(100);
    nodes.stop(1);
    let other = nodes.path("other");
    fs::create_dir(&other).unwrap();
    start(&mut nodes, 1, &format!("--set klog.remote.url=file://{}", other.display()));
    nodes.klog(&format!("topics create new {}", SMALL_TOPIC)).text();
    nodes.until_logged(1, "this is not the cluster's bucket");
    assert_eq!(files_below(&other), [""; 0].map(std::path::PathBuf::from));
}

#[test]
fn objects_outlive_their_manifest_for_a_grace_period() {
    let (mut nodes, _) = with_records(100);
    let blocks = |nodes: &Nodes| logs_below(&bucket(nodes));
    nodes.stop(1);
    start(&mut nodes, 1, "--set remote.log.manager.task.interval.ms=60000");
    let first = blocks(&nodes).remove(0);
    nodes.klog("topics trim t --before 50 --yes").text();
    nodes.stop(1);
    assert!(first.exists());
    start(&mut nodes, 1, "");
    until("the objects are deleted", || (!first.exists()).then_some(()));
}
