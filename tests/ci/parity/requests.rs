//! Compares klog's responses with Apache Kafka's.

mod cases;
mod test_broker;

use std::fs;

use klog::record::{Batch, BatchBuilder, BatchOptions, Codec, records};
use klog::wire::fetch::{FetchPartition, FetchRequest, FetchTopic, PartitionData};
use test_broker::TestBroker;

use harness::broker::Broker;
use harness::klog_only::{KlogOnly, klog_with};
use harness::raw::{Raw, batch, batch_of};
use harness::recording::{Answers, assert_same_as_kafka};

const NOT_LEADER_OR_FOLLOWER: i16 = 6;
const MESSAGE_TOO_LARGE: i16 = 10;
const KAFKA_STORAGE_ERROR: i16 = 56;

fn fetch(raw: &mut Raw, version: i16, topic: &str, min_bytes: i32) -> PartitionData {
    let partitions = vec![FetchPartition { partition_max_bytes: 1 << 20, ..Default::default() }];
    let request = FetchRequest {
        // Longer than the test waits for a response.
        max_wait_ms: 600_000,
        min_bytes,
        topics: vec![FetchTopic { topic: topic.into(), partitions, ..Default::default() }],
        ..Default::default()
    };
    raw.call(version, &request).responses.remove(0).partitions.remove(0)
}

/// Starts a broker, and asks all questions.
fn answers(start: impl FnOnce(&[(&str, &str)]) -> Broker) -> Answers {
    let settings =
        [("offsets.topic.num.partitions", "1"), ("transaction.state.log.num.partitions", "1")];
    let mut broker = TestBroker::new(start(&settings));
    let all: [fn(&mut TestBroker) -> Answers; 8] = [
        cases::produce,
        cases::fetch,
        cases::fetch_session,
        cases::list_offsets,
        cases::offset_for_leader_epoch,
        cases::metadata,
        cases::cluster,
        cases::delete_records,
    ];
    all.into_iter().flat_map(|ask| ask(&mut broker)).collect()
}

#[test]
fn responses_equal_those_of_apache_kafka() {
    let klogs = answers(|settings| Broker::klog(None, settings));
    assert_same_as_kafka("requests", klogs, || answers(Broker::kafka_with));
}

#[test]
fn min_insync_replicas_above_the_replicas_accepts_writes() {
    let broker = Broker::with(&[("min.insync.replicas", "2")]);
    let mut raw = Raw::connect(broker.address());
    raw.make_topic("safe");
    let answer = raw.produce("safe", &batch(&[b"value"]));
    assert_eq!((answer.error_code, answer.base_offset), (0, 0), "{answer:?}");
}

#[test]
fn recompressed_batch_must_fit_the_size_limit() {
    let broker =
        Broker::with(&[("compression.type", "uncompressed"), ("message.max.bytes", "100000")]);
    let mut raw = Raw::connect(broker.address());
    raw.make_topic("limit");
    let gzip = BatchOptions { codec: Codec::Gzip, ..BatchOptions::default() };
    let answer = raw.produce("limit", &batch_of(&[&vec![0; 5 << 20]], gzip));
    assert_eq!(answer.error_code, MESSAGE_TOO_LARGE, "{answer:?}");
    assert_eq!(raw.produce("limit", &batch_of(&[&vec![0; 50_000]], gzip)).error_code, 0);
}

#[test]
fn fetch_with_min_bytes_0_does_not_wait() {
    let broker = Broker::start();
    let mut raw = Raw::connect(broker.address());
    raw.make_topic("empty");
    assert_eq!(fetch(&mut raw, 12, "empty", 0).error_code, 0);
}

#[test]
fn header_key_with_arbitrary_bytes_is_unchanged() {
    let broker = Broker::start();
    let mut raw = Raw::connect(broker.address());
    raw.make_topic("headers");
    let key: &[u8] = b"\xff\xfe\x80";
    let mut builder = BatchBuilder::new(BatchOptions::default());
    builder.append(1_700_000_000_000, None, Some(b"v"), [(key, None)]).expect("a record");
    let sent = builder.build().expect("a batch");
    assert_eq!(raw.produce("headers", &sent).error_code, 0);
    let found = fetch(&mut raw, 12, "headers", 1).records.expect("records").into_bytes();
    let mut found = records(&Batch::new(found).expect("a batch"), 1 << 20).expect("records");
    assert_eq!(found.next().expect("one").expect("sound").headers[0].key, key);
}

#[test]
fn storage_error_has_an_older_code_up_to_fetch_v5() {
    let mut broker = klog_with(KlogOnly::Damage, &[]);
    let mut raw = Raw::connect(broker.address());
    raw.make_topic("damaged");
    assert_eq!(raw.produce("damaged", &batch(&[b"value"])).error_code, 0);
    broker.stop();
    let segment = broker.data_dir().join("damaged-0/00000000000000000000.log");
    let mut bytes = fs::read(&segment).expect("a segment");
    *bytes.last_mut().expect("a record") ^= 4;
    fs::write(&segment, bytes).expect("can be written");
    broker.restart();
    let mut raw = Raw::connect(broker.address());
    let codes = [4, 5, 6, 12].map(|version| fetch(&mut raw, version, "damaged", 1).error_code);
    let (old, new) = (NOT_LEADER_OR_FOLLOWER, KAFKA_STORAGE_ERROR);
    assert_eq!(codes, [old, old, new, new]);
}
