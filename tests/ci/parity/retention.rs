//! Which records retention and compaction delete, and when.

use std::fs;
use std::thread;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use klog::record::{BatchBuilder, BatchOptions};
use klog::wire::delete_records::{
    DeleteRecordsPartition, DeleteRecordsRequest, DeleteRecordsTopic,
};

use harness::broker::Broker;
use harness::clients::librdkafka::{Admin, read_to_end};
use harness::klog_only::{KlogOnly, klog_with};
use harness::raw::{Raw, batch_at};
use harness::wait::{ensure, until};

const EARLIEST: i64 = -2;
/// Frequent retention and compaction. The cleaners handle compacted topics.
const EAGER: [(&str, &str); 3] = [
    ("log.retention.check.interval.ms", "100"),
    ("log.cleaner.backoff.ms", "50"),
    ("log.flush.interval.ms", "50"),
];

fn now() -> i64 {
    let since = SystemTime::now().duration_since(UNIX_EPOCH).expect("a clock that is set");
    since.as_millis() as i64
}

/// A broker, with a topic and a connection.
struct Fixture {
    broker: Broker,
    raw: Raw,
}

impl Fixture {
    fn new(configs: &[(&str, &str)]) -> Fixture {
        let broker = Broker::with(&EAGER);
        let mut at = Fixture { raw: Raw::connect(broker.address()), broker };
        at.create("t", configs);
        at
    }

    fn create(&mut self, topic: &str, configs: &[(&str, &str)]) {
        Admin::new(self.broker.address()).create(topic, 1, configs);
        self.raw.make_topic(topic);
    }

    /// Appends a record as a batch of its own.
    fn append(&mut self, topic: &str, timestamp: i64) {
        let answer =
            self.raw.produce(topic, &batch_at(timestamp, &[b"v"], BatchOptions::default()));
        assert_eq!(answer.error_code, 0, "{answer:?}");
    }

    fn append_keyed(&mut self, timestamp: i64, value: &str) {
        let mut builder = BatchBuilder::new(BatchOptions::default());
        let record = (Some(&b"k"[..]), Some(value.as_bytes()));
        builder.append(timestamp, record.0, record.1, []).expect("it fits");
        let answer = self.raw.produce("t", &builder.build().expect("a record"));
        assert_eq!(answer.error_code, 0, "{answer:?}");
    }

    fn start(&mut self, topic: &str) -> i64 {
        self.raw.list(topic, EARLIEST, -1).offset
    }

    fn until_start(&mut self, topic: &str, offset: i64) {
        until(&format!("{topic} starts at {offset}"), || {
            let start = self.start(topic);
            ensure(start == offset, start)
        });
    }

    /// Waits until retention has passed all topics twice, by emptying another topic twice.
    fn after_two_rounds(&mut self) {
        self.create("probe", &[("retention.ms", "1")]);
        for round in 1..=2 {
            self.append("probe", 1);
            self.until_start("probe", round);
        }
    }

    fn segments(&self, topic: &str) -> usize {
        let folder = self.broker.data_dir().join(format!("{topic}-0"));
        let entries = fs::read_dir(folder).expect("a partition's folder");
        let names = entries.flatten().map(|entry| entry.file_name().into_string());
        names.flatten().filter(|name| name.ends_with(".log")).count()
    }
}

#[test]
fn compacted_segment_rolls_after_max_compaction_lag() {
    let mut at = Fixture::new(&[
        ("cleanup.policy", "compact"),
        ("max.compaction.lag.ms", "3000"),
        // Only the compaction lag makes the log due.
        ("min.cleanable.dirty.ratio", "1.0"),
    ]);
    let now = now();
    for (age, value) in [(9000, "a"), (8000, "b"), (7000, "c"), (5000, "d"), (4000, "e"), (0, "f")]
    {
        at.append_keyed(now - age, value);
    }
    until("the topic is compacted", || {
        let records = read_to_end(at.broker.address(), "t", 1);
        let values: Vec<_> = records.into_iter().flat_map(|record| record.value).collect();
        // The last record of the sealed segments, and the active segment.
        ensure(values == [b"e", b"f"], values)
    });
}

#[test]
fn undated_records_share_a_segment_and_expire() {
    let mut at = Fixture::new(&[("retention.ms", "3000")]);
    for _ in 0..20 {
        at.append("t", -1);
    }
    assert_eq!(at.segments("t"), 1);
    at.until_start("t", 20);
    assert_eq!(at.raw.latest("t"), 20);
}

#[test]
fn undated_records_outlive_older_ones_behind_them() {
    let mut at = Fixture::new(&[("retention.ms", "3600000"), ("segment.ms", "1000")]);
    at.append("t", -1);
    thread::sleep(Duration::from_millis(1100));
    // Each record begins a segment: the first by the clock, the others by their timestamps.
    at.append("t", 1);
    at.append("t", 1_700_000_000);
    at.append("t", now());
    at.after_two_rounds();
    assert_eq!(at.start("t"), 0);
}

#[test]
fn retention_of_zero_empties_a_topic() {
    for (key, value) in [("retention.bytes", "0"), ("retention.ms", "0")] {
        let mut at = Fixture::new(&[(key, value)]);
        at.append("t", now());
        at.until_start("t", 1);
        assert_eq!(at.raw.latest("t"), 1, "{key}");
        at.append("t", now());
        at.until_start("t", 2);
    }
}

#[test]
fn expired_records_leave_a_compacted_topic() {
    let mut at = Fixture::new(&[("cleanup.policy", "compact,delete"), ("retention.ms", "1000")]);
    at.append_keyed(1_700_000_000_000, "v");
    at.until_start("t", 1);
}

#[test]
fn topic_without_a_cleanup_policy_keeps_its_records() {
    let mut at = Fixture::new(&[("cleanup.policy", ""), ("retention.ms", "1")]);
    for _ in 0..3 {
        at.append("t", 1);
    }
    at.after_two_rounds();
    assert_eq!(at.start("t"), 0);
    let partitions = vec![DeleteRecordsPartition { offset: 2, ..Default::default() }];
    let topics = vec![DeleteRecordsTopic { name: "t".into(), partitions, ..Default::default() }];
    let answer =
        at.raw.call(2, &DeleteRecordsRequest { topics, timeout_ms: 10_000, ..Default::default() });
    let partition = &answer.topics[0].partitions[0];
    assert_eq!((partition.error_code, partition.low_watermark), (0, 2));
}

#[test]
fn log_has_the_reason_for_each_retention() {
    let broker = klog_with(KlogOnly::LogText, &EAGER);
    let mut at = Fixture { raw: Raw::connect(broker.address()), broker };
    at.create("t", &[("retention.ms", "604800000")]);
    at.append("t", 1_700_000_000_000);
    at.until_start("t", 1);
    let lines = at.broker.log_lines("retention deleted records");
    assert_eq!(lines.len(), 1, "{lines:?}");
    for part in
        ["t-0", "0..1", "records up to 2023-11-14T22:13:20Z, retention.ms=604800000 (7 days)"]
    {
        assert!(lines[0].contains(part), "{part} is not in {}", lines[0]);
    }
}
