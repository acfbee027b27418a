//! Tiered storage with a folder as the bucket.

mod cluster;
mod copies;
mod failures;
mod reads;
mod recall;
mod restore;
mod topics;

use std::path::PathBuf;

use harness::nodes::Nodes;
use harness::raw::Raw;
use harness::tiered::{PENDING_UPLOAD, SMALL_TOPIC};
use harness::wait::until;

fn bucket(nodes: &Nodes) -> PathBuf {
    nodes.path("bucket")
}

fn url(nodes: &Nodes) -> String {
    format!("file://{}", bucket(nodes).display())
}

fn settings(nodes: &Nodes) -> String {
    let settings = [
        &format!("klog.remote.url={}", url(nodes)),
        "remote.log.manager.task.interval.ms=40",
        "group.initial.rebalance.delay.ms=0",
        "offsets.topic.num.partitions=2",
        "transaction.state.log.num.partitions=1",
        "share.coordinator.state.topic.num.partitions=1",
    ];
    settings.map(|setting| format!(" --set {setting}")).concat()
}

/// Starts a node that is a cluster of its own.
fn start(nodes: &mut Nodes, node: usize, options: &str) -> Raw {
    nodes.start(node, &format!("--listen {} {} {options}", nodes.at(node), settings(nodes)));
    nodes.until_listening(node);
    Raw::connect(nodes.at(node))
}

/// A node whose topic has so many records, all but the last 30 only in the bucket.
fn with_records(count: i64) -> (Nodes, Raw) {
    let mut nodes = Nodes::new();
    let mut raw = start(&mut nodes, 1, "");
    nodes.klog(&format!("topics create t {SMALL_TOPIC}")).text();
    raw.fill(0..count);
    raw.until_local_start(count - 20);
    until_uploaded(&mut raw, count - 10);
    (nodes, raw)
}

fn until_uploaded(raw: &mut Raw, end: i64) {
    until("the segments are uploaded", || (raw.offset_at(PENDING_UPLOAD) == Ok(end)).then_some(()));
}

#[track_caller]
fn assert_refused(nodes: &Nodes, command: &str, reason: &str) {
    let finished = nodes.klog(command);
    assert!(!finished.ok && finished.stderr.contains(reason), "{command}: {}", finished.stderr);
}
