//! Reads, searches and deletions that span both tiers.

use std::collections::BTreeSet;

use harness::tiered::*;
use harness::wait::until;
use klog::base::ErrorCode;

use super::{bucket, start, url, with_records};

/// So many segments need a page in the manifest.
#[test]
fn records_are_read_and_found_in_both_tiers() {
    let (mut nodes, _) = with_records(2700);
    assert!(files_below(&bucket(&nodes)).iter().any(|it| it.ends_with("page.json")));
    assert_eq!(logs_below(&nodes.dir(1).join("t-0")).len(), 2);
    nodes.kill(1);
    let mut raw = start(&mut nodes, 1, "--set klog.remote.cache.bytes=1048576");
    assert_eq!(nodes.klog("consume t -e").text(), lines(0..2700));
    let special = [EARLIEST, EARLIEST_LOCAL, LATEST_TIERED, PENDING_UPLOAD, LARGEST_TIMESTAMP];
    assert_eq!(special.map(|it| raw.offset_at(it).unwrap()), [0, 2680, 2689, 2690, 2699]);
    for offset in [0, 15, 1279, 1280, 2679, 2685] {
        assert_eq!(raw.offset_at(FIRST_MS + offset), Ok(offset));
        let first = until("the records are loaded", || {
            raw.fetch_from(offset, 5000).unwrap().first().cloned()
        });
        assert_eq!(first.0 / 10, offset / 10);
    }
    let described = nodes.partition();
    assert_eq!([&described["local_start"], &described["remote_end"]], [2680, 2690]);
    let table = nodes.klog("topics describe t").text();
    assert!(table.contains("0..2690") && table.contains("2680..2700"), "{table}");
    assert_eq!(
        nodes.klog_alone(&format!("dump-segment --records {}", url(&nodes))).text(),
        lines(0..2690)
    );
    nodes.klog_alone(&format!("dump-segment --verify --deep {}", url(&nodes))).text();
    nodes.klog_alone("dump-segment --verify 1").text();

    nodes.klog("topics trim t --before 1505 --yes").text();
    assert_eq!(raw.fetch_from(1504, 0), Err(ErrorCode::OffsetOutOfRange));
    assert_eq!([raw.offset_at(EARLIEST), raw.offset_at(FIRST_MS)], [Ok(1505); 2]);
    until("the objects are deleted", || (logs_below(&bucket(&nodes)).len() == 119).then_some(()));
    assert!(!nodes.log(1).contains("ERROR"), "{}", nodes.log(1));
}

#[test]
fn manual_lists_exactly_the_served_metrics() {
    let (mut nodes, _) = with_records(50);
    let address = harness::ports::free_address();
    nodes.stop(1);
    start(&mut nodes, 1, &format!("--set klog.metrics.listener={address}"));
    nodes.klog("consume t -e").text();
    let page = crate::metrics::http::get(address.parse().unwrap(), "/metrics", "").body;
    let names = |text: &str| {
        let words = text.split(|c: char| !c.is_ascii_alphanumeric() && c != '_');
        let names = words.filter(|word| word.starts_with("klog_remote_"));
        BTreeSet::from_iter(names.map(|name| name.trim_end_matches("_total").to_owned()))
    };
    let manual = std::fs::read_to_string(harness::checkout::root().join("docs/tiered-storage.md"));
    assert_eq!(names(&page), names(&manual.unwrap()));
    for row in
        ["klog_remote_segments 4", "klog_remote_bytes 3804", "klog_remote_read_bytes_total 2853"]
    {
        assert!(
            page.lines().any(|line| line == row),
            "{row} is missing in
{page}"
        );
    }
}

#[test]
fn retention_counts_both_tiers() {
    let (nodes, mut raw) = with_records(300);
    // A batch has 951 bytes.
    nodes.klog("topics alter t -c retention.bytes=9000").text();
    until("the start rises", || (raw.offset_at(EARLIEST) == Ok(200)).then_some(()));
    assert_eq!(nodes.klog("consume t -e").text(), lines(200..300));
    until("the objects are deleted", || (logs_below(&bucket(&nodes)).len() == 9).then_some(()));
    nodes.klog("topics alter t -c retention.ms=60000").text();
    until("all records expire", || (raw.offset_at(EARLIEST) == Ok(300)).then_some(()));
    until("the bucket is empty", || logs_below(&bucket(&nodes)).is_empty().then_some(()));
    nodes.klog("topics alter t -c retention.ms=-1").text();
    raw.fill(300..350);
    raw.until_local_start(330);
    assert_eq!(nodes.klog("consume t -e").text(), lines(300..350));
}

#[test]
fn trim_above_the_bucket_continues_within_a_batch() {
    let (nodes, mut raw) = with_records(100);
    nodes.klog("topics trim t --before 95 --yes").text();
    raw.fill(100..150);
    raw.until_local_start(130);
    assert_eq!(nodes.klog("consume t -e").text(), lines(95..150));
}

#[test]
fn idle_segment_is_uploaded_after_segment_ms() {
    let (nodes, mut raw) = with_records(50);
    nodes.klog("topics alter t -c segment.ms=100").text();
    until("the last records are uploaded", || {
        (raw.offset_at(LATEST_TIERED) == Ok(49)).then_some(())
    });
}

#[test]
fn share_group_gets_the_records_in_the_bucket() {
    let (nodes, _) = with_records(200);
    let printed = nodes.klog("consume t -g queue --share --from earliest -n 200").text();
    assert_eq!(BTreeSet::from_iter(printed.lines()), BTreeSet::from_iter(lines(0..200).lines()));
}

#[test]
fn throttles_stop_uploads_and_remote_reads() {
    let (nodes, mut raw) = with_records(100);
    let keys = ["copy", "fetch"].map(|it| format!("remote.log.manager.{it}.max.bytes.per.second"));
    until("a read counts", || raw.fetch_from(0, 5000).unwrap().pop());
    keys.iter().for_each(|key| drop(nodes.klog(&format!("cluster configs --set {key}=1")).text()));
    // One more block or read passes each time that the window of 11 s has moved on.
    raw.fill(100..600);
    until("a read is throttled", || raw.fetch_from(0, 300).unwrap().is_empty().then_some(()));
    assert_eq!(raw.fetch_from(590, 0).unwrap().len(), 10);
    assert!(raw.offset_at(LATEST_TIERED).unwrap() < 300);
    keys.iter().for_each(|key| drop(nodes.klog(&format!("cluster configs --unset {key}")).text()));
    raw.until_local_start(580);
    assert_eq!(nodes.klog("consume t -e").text(), lines(0..600));
}
