//! Compacted topics: the last value of each key survives compaction, kill -9 and a change between
//! klog and Kafka. `__consumer_offsets` stays small. Records without a key are refused.

use std::collections::BTreeMap;
use std::fs;
use std::time::{Duration, Instant};

use klog::record::{BatchBuilder, BatchOptions};
use klog::wire::find_coordinator::FindCoordinatorRequest;

use harness::broker::Broker;
use harness::clients::librdkafka::{self, Admin, config, consumer};
use harness::dump::dump;
use harness::offsets::Commit;
use harness::raw::Raw;
use harness::records::Record;
use harness::wait::{ensure, until};

const DEADLINE: Duration = harness::wait::PATIENCE;
/// The minimum that Kafka accepts.
const SEGMENT: &str = "1048576";
const KEYS: usize = 50;
const COMPACT: [(&str, &str); 3] = [
    ("cleanup.policy", "compact"),
    ("segment.bytes", SEGMENT),
    ("min.cleanable.dirty.ratio", "0.01"),
];
/// Cleaners with short pauses.
const EAGER: [(&str, &str); 3] = [
    ("log.cleaner.backoff.ms", "50"),
    ("log.flush.interval.ms", "50"),
    ("offsets.topic.num.partitions", "1"),
];

/// Writes `count` records of about 1 KB with 50 different keys. Each seventh record is a tombstone.
/// Returns the last value of each key.
fn write(
    broker: &Broker,
    codec: &str,
    first: usize,
    count: usize,
) -> BTreeMap<Vec<u8>, Option<Vec<u8>>> {
    let mut last = BTreeMap::new();
    let records: Vec<Record> = (first..first + count)
        .map(|at| {
            let key = format!("key {}", at * 31 % KEYS).into_bytes();
            // Incompressible.
            let noise = |byte: u64| ((at as u64 * 1000 + byte) * 2_654_435_761 % 1_000_003) as u32;
            let value = (at % 7 != 0)
                .then(|| (0..250).flat_map(|byte| noise(byte).to_be_bytes()).collect::<Vec<u8>>());
            last.insert(key.clone(), value.clone());
            Record {
                partition: 0,
                offset: 0,
                timestamp: 0,
                key: Some(key),
                value,
                headers: Vec::new(),
            }
        })
        .collect();
    librdkafka::produce(broker.address(), "t", codec, &records);
    last
}

/// The last value of each key, from a consumer that reads the whole topic.
fn read(broker: &Broker) -> BTreeMap<Vec<u8>, Option<Vec<u8>>> {
    let last = Raw::connect(broker.address()).latest("t") - 1;
    let consumer = consumer(config(broker.address()).set("check.crcs", "true"), "t", 1);
    let (mut found, mut before, end) = (BTreeMap::new(), -1, Instant::now() + DEADLINE);
    while before < last {
        assert!(Instant::now() < end, "only up to {before} of {last}");
        let Some(record) = librdkafka::next(&consumer, Duration::from_millis(100)) else {
            continue;
        };
        assert!(record.offset > before, "offsets ascend");
        before = record.offset;
        found.insert(record.key.expect("a key"), record.value);
    }
    found
}

fn log_bytes(broker: &Broker, partition: &str) -> u64 {
    let entries = fs::read_dir(broker.data_dir().join(partition)).expect("a folder");
    let logs =
        entries.flatten().filter(|entry| entry.path().extension().is_some_and(|end| end == "log"));
    logs.map(|entry| entry.metadata().map_or(0, |it| it.len())).sum()
}

/// Waits until compaction has reduced a partition below `bytes`.
fn until_smaller_than(broker: &Broker, partition: &str, bytes: u64) {
    until(&format!("{partition} has less than {bytes} bytes"), || {
        let left = log_bytes(broker, partition);
        ensure(left < bytes, left)
    });
}

/// The values without tombstones, which compaction may have removed.
fn living(all: BTreeMap<Vec<u8>, Option<Vec<u8>>>) -> BTreeMap<Vec<u8>, Vec<u8>> {
    all.into_iter().filter_map(|(key, value)| Some((key, value?))).collect()
}

#[test]
fn last_values_survive_compaction_and_kill_9() {
    let mut broker = Broker::with(&EAGER);
    Admin::new(broker.address()).create("t", 1, &COMPACT);
    let mut last = write(&broker, "none", 0, 4000);
    for (round, codec) in ["gzip", "snappy", "lz4", "zstd"].into_iter().enumerate() {
        broker.kill();
        broker.restart();
        last.extend(write(&broker, codec, 4000 + round * 3000, 3000));
    }
    until_smaller_than(&broker, "t-0", 2_400_000);
    assert_eq!(living(read(&broker)), living(last.clone()));
    broker.kill();
    broker.restart();
    assert_eq!(living(read(&broker)), living(last));
    broker.stop();
    // Skipped for Kafka. Its time index has entries for batches that compaction left empty, and its
    // own tool reports them.
    if broker.is_klog() {
        let dumped = dump(&broker, "t-0");
        assert!(dumped.contains("baseOffset"), "{dumped}");
    }
}

#[test]
#[ignore = "campaign kafka"]
fn kafka_continues_with_a_log_that_klog_compacted() {
    let mut broker = Broker::kafka_with(&EAGER);
    Admin::new(broker.address()).create("t", 1, &COMPACT);
    let mut last = write(&broker, "lz4", 0, 2500);
    broker.stop();
    broker.hand_over();
    last.extend(write(&broker, "zstd", 2500, 4000));
    until_smaller_than(&broker, "t-0", 2_000_000);
    assert_eq!(living(read(&broker)), living(last.clone()));
    broker.stop();
    dump(&broker, "t-0");
    broker.hand_over();
    // Kafka accepts connections before it knows its high watermark.
    until("Kafka serves the records", || !read(&broker).is_empty());
    assert_eq!(living(read(&broker)), living(last.clone()));
    last.extend(write(&broker, "none", 6500, 3000));
    assert_eq!(living(read(&broker)), living(last));
}

#[test]
fn compacted_consumer_offsets_are_complete_after_a_kill() {
    let mut broker =
        Broker::with(&[&EAGER[..], &[("offsets.topic.segment.bytes", SEGMENT)]].concat());
    let mut raw = Raw::connect(broker.address());
    raw.make_topic("t");
    let groups = 5;
    let metadata = &"m".repeat(2000);
    let mut commit = |offset: i64| {
        let group = &format!("g{}", offset % groups);
        raw.commit(&Commit { group, offset, metadata, ..Commit::default() })
    };
    // The first request for a group's coordinator creates it, and it may have to load.
    let find = FindCoordinatorRequest { coordinator_keys: vec!["g0".into()], ..Default::default() };
    Raw::connect(broker.address()).call(4, &find);
    until("the coordinator is ready", || commit(0) == 0);
    for at in 1..4000 {
        assert_eq!(commit(at), 0);
    }
    // At most two segments: the active one and a compacted one.
    until_smaller_than(&broker, "__consumer_offsets-0", 2_200_000);
    broker.kill();
    broker.restart();
    let mut raw = Raw::connect(broker.address());
    for at in 4000 - groups..4000 {
        let group = format!("g{}", at % groups);
        let (found, _) = until("the groups are loaded", || raw.committed(&group, 0));
        assert_eq!(found, at);
    }
}

#[test]
fn compacted_topic_refuses_records_without_a_key() {
    let broker = Broker::start();
    Admin::new(broker.address()).create("t", 1, &COMPACT);
    let mut raw = Raw::connect(broker.address());
    raw.make_topic("t");
    let batch = |keys: &[Option<&[u8]>]| {
        let mut builder = BatchBuilder::new(BatchOptions::default());
        for key in keys {
            builder.append(1_700_000_000_000, *key, Some(b"v"), []).expect("it fits");
        }
        builder.build().expect("records")
    };
    let refused = raw.produce("t", &batch(&[Some(b"k"), None]));
    assert_eq!((refused.error_code, refused.base_offset), (87, -1), "INVALID_RECORD");
    let indexes: Vec<i32> = refused.record_errors.iter().map(|error| error.batch_index).collect();
    assert_eq!(indexes, [1]);
    assert_eq!(raw.produce("t", &batch(&[Some(b"k")])).error_code, 0);
    assert_eq!(raw.latest("t"), 1);
}
