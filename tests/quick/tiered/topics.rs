//! The configs of tiered topics, and the end of their objects.

use harness::nodes::Nodes;
use harness::tiered::*;
use harness::wait::until;

use super::{assert_refused, bucket, start, with_records};

fn until_swept(nodes: &Nodes) {
    let is_of_topic = |path: &std::path::PathBuf| {
        path.strip_prefix(bucket(nodes))
            .unwrap()
            .iter()
            .nth(1)
            .is_some_and(|it| it.to_string_lossy().starts_with("t-"))
    };
    until("the topic's objects are deleted", || {
        (!files_below(&bucket(nodes)).iter().any(is_of_topic)).then_some(())
    });
}

#[test]
fn contradicting_configs_are_refused() {
    let (mut nodes, _) = with_records(50);
    for (configs, reason) in [
        ("cleanup.policy=compact", "contradicts cleanup.policy=compact"),
        ("retention.bytes=1000", "local.retention.bytes=1500 must not exceed"),
        ("retention.ms=5 -c local.retention.ms=-1", "must not exceed retention.ms=5"),
        ("remote.log.copy.disable=true", "must be -2 or equal"),
        ("remote.storage.enable=false", "remote.log.delete.on.disable=true"),
        ("klog.remote.restore=file:///tmp", "is not a config"),
    ] {
        assert_refused(&nodes, &format!("topics alter t -c {configs}"), reason);
    }
    assert_refused(
        &nodes,
        "topics create u -c remote.storage.enable=true -c cleanup.policy=compact",
        "contradicts",
    );

    // Without its bucket, the node would hide records.
    nodes.stop(1);
    nodes.start(1, &format!("--listen {}", nodes.at(1)));
    assert!(nodes.refusal(1).contains("needs klog.remote.url"));
    start(&mut nodes, 1, "");
    assert_eq!(nodes.klog("consume t -e").text(), lines(0..50));
}

#[test]
fn objects_stay_until_their_topic_leaves_the_trash() {
    let (nodes, _) = with_records(100);
    nodes.klog("topics delete t --yes").text();
    until("the bucket knows of the deletion", || {
        let listed =
            nodes.klog_alone(&format!("dump-segment --format json {}", super::url(&nodes)));
        listed.text().contains("\"deleted\":true").then_some(())
    });
    nodes.klog("topics undelete t").text();
    assert_eq!(nodes.klog("consume t -e").text(), lines(0..100));
    nodes.klog("topics delete t --yes --purge").text();
    until_swept(&nodes);
}

#[test]
fn tiering_is_turned_off_and_on_again() {
    let (nodes, mut raw) = with_records(100);
    nodes.klog("topics alter t -c local.retention.bytes=-2 -c remote.log.copy.disable=true").text();
    raw.fill(100..150);
    assert_eq!(nodes.klog("consume t -e").text(), lines(0..150));
    assert_eq!(raw.offset_at(LATEST_TIERED), Ok(89));
    nodes
        .klog("topics alter t -c remote.storage.enable=false -c remote.log.delete.on.disable=true")
        .text();
    assert_eq!([raw.offset_at(EARLIEST), raw.offset_at(LATEST_TIERED)], [Ok(80), Ok(-1)]);
    until_swept(&nodes);
    let again = format!("topics alter t {SMALL_TOPIC} -c remote.log.copy.disable=false");
    until("the old objects are forgotten", || nodes.klog(&again).ok.then_some(()));
    raw.until_local_start(130);
    assert_eq!(nodes.klog("consume t -e").text(), lines(80..150));
}

#[test]
fn future_timestamp_keeps_no_uploaded_segment_on_disk() {
    let mut nodes = harness::nodes::Nodes::new();
    let mut raw = super::start(&mut nodes, 1, "");
    let configs = "-c remote.storage.enable=true -c local.retention.ms=1 -c segment.ms=100";
    nodes.klog(&format!("topics create t {configs}")).text();
    let ahead = jiff::Timestamp::now().as_millisecond() + 3_000_000;
    let record = format!("{{\"value\": \"early\", \"timestamp\": {ahead}}}\n");
    nodes.klog_with("produce t --input json", record.as_bytes()).text();
    raw.until_local_start(1);
    assert_eq!(nodes.klog("consume t -e").text(), "early\n");
}
