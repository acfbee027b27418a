//! Files damaged between two starts of `klog serve`. Side files are rebuilt. A flipped bit is never
//! served: it takes only its partition offline, and the log names the command that brings the
//! partition back.

use std::fs;
use std::path::{Path, PathBuf};

use klog::record::{BatchOptions, BatchProducer};
use klog::wire::fetch::{FetchPartition, FetchRequest, FetchTopic, PartitionData};
use klog::wire::metadata::MetadataResponseTopic;
use rand::seq::SliceRandom;

use harness::broker::Broker;
use harness::checkout;
use harness::clients::librdkafka::Admin;
use harness::klog_only::{KlogOnly, klog_with};
use harness::raw::{Raw, batch_of};
use harness::seed;
use harness::service_user::run_nodes_as_root;
use harness::wait::until;

const KAFKA_STORAGE_ERROR: i16 = 56;
const OUT_OF_ORDER_SEQUENCE_NUMBER: i16 = 45;
/// Topics have ids instead of names from version 13 on.
const FETCH: i16 = 11;
const BATCHES: i64 = 40;
const PRODUCER: i64 = 77;

/// At least three segments, and an index entry for every second batch.
const SMALL: [(&str, &str); 3] =
    [("segment.bytes", "2600"), ("index.interval.bytes", "200"), ("retention.ms", "-1")];

/// Batch number `n` of an idempotent producer, with one record.
fn batch(n: i64) -> Vec<u8> {
    let base_sequence = i32::try_from(n).expect("small");
    let producer = BatchProducer { id: PRODUCER, epoch: 0, base_sequence };
    let value = format!("value {n:08} {}", "x".repeat(100));
    batch_of(&[value.as_bytes()], BatchOptions { producer, ..BatchOptions::default() })
}

fn fill(raw: &mut Raw, topic: &str) {
    for n in 0..BATCHES {
        let answer = raw.produce(topic, &batch(n));
        assert_eq!((answer.error_code, answer.base_offset), (0, n));
    }
}

fn fetch(raw: &mut Raw, topic: &str, offset: i64, max_bytes: i32) -> PartitionData {
    let partition = FetchPartition {
        fetch_offset: offset,
        partition_max_bytes: max_bytes,
        ..Default::default()
    };
    let topic =
        FetchTopic { topic: topic.into(), partitions: vec![partition], ..Default::default() };
    let request = FetchRequest { max_bytes, topics: vec![topic], ..Default::default() };
    raw.call(FETCH, &request).responses.remove(0).partitions.remove(0)
}

/// Fetches all batches one by one.
fn read_all(raw: &mut Raw, topic: &str, row: &str) -> Vec<Vec<u8>> {
    (0..BATCHES)
        .map(|offset| {
            let found = fetch(raw, topic, offset, 1);
            assert_eq!(found.error_code, 0, "{row}: offset {offset}");
            found.records.expect("records").into_bytes().to_vec()
        })
        .collect()
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum Stop {
    Term,
    Kill9,
}

fn end(broker: &mut Broker, stop: Stop) {
    match stop {
        Stop::Term => broker.stop(),
        Stop::Kill9 => broker.kill(),
    }
}

#[derive(Clone, Copy, Debug)]
enum Damage {
    Missing,
    Emptied,
    Halved,
    Zeroed,
    Garbled,
}

const DAMAGES: [Damage; 5] =
    [Damage::Missing, Damage::Emptied, Damage::Halved, Damage::Zeroed, Damage::Garbled];

fn damage(path: &Path, how: Damage) {
    let bytes = fs::read(path).unwrap_or_default();
    let damaged = match how {
        Damage::Missing => return fs::remove_file(path).unwrap_or_default(),
        Damage::Emptied => Vec::new(),
        Damage::Halved => bytes[..bytes.len() / 2].to_vec(),
        Damage::Zeroed => vec![0; bytes.len()],
        Damage::Garbled => (0..bytes.len()).map(|at| (at * 151 + 17) as u8 ^ 0xa5).collect(),
    };
    fs::write(path, damaged).expect("can be written");
}

/// Name suffixes of the side files in a partition's folder.
const PARTITION_FILES: [&str; 5] =
    [".index", ".timeindex", ".snapshot", "leader-epoch-checkpoint", "partition.metadata"];
/// Side files of the log directory.
const DIRECTORY_FILES: [&str; 3] =
    ["recovery-point-offset-checkpoint", "log-start-offset-checkpoint", ".kafka_cleanshutdown"];

/// Returns all rows with `KLOG_LONG`, else a few random ones. Prints the seed; `KLOG_SEED` sets it.
fn some<T>(mut rows: Vec<T>, few: usize) -> Vec<T> {
    if !seed::is_long() {
        rows.shuffle(&mut seed::chance());
        rows.truncate(few);
    }
    rows
}

fn matching(folder: &Path, end: &str) -> Vec<PathBuf> {
    let entries = fs::read_dir(folder).expect("a folder").map(|entry| entry.expect("one").path());
    entries.filter(|path| path.to_string_lossy().ends_with(end)).collect()
}

fn assert_as_before(raw: &mut Raw, topic: &str, truth: &[Vec<u8>], row: &str) {
    assert_eq!(raw.latest(topic), BATCHES, "{row}");
    assert_eq!(read_all(raw, topic, row), truth, "{row}");
    let by_time = raw.list(topic, 1_700_000_000_000, -1);
    assert_eq!((by_time.error_code, by_time.offset), (0, 0), "{row}: by time");
    let repeated = raw.produce(topic, &batch(BATCHES - 1));
    assert_eq!((repeated.error_code, repeated.base_offset), (0, BATCHES - 1), "{row}: repeated");
    let gap = raw.produce(topic, &batch(BATCHES + 1));
    assert_eq!(gap.error_code, OUT_OF_ORDER_SEQUENCE_NUMBER, "{row}: gap");
    let next = raw.produce(topic, &batch(BATCHES));
    assert_eq!((next.error_code, next.base_offset), (0, BATCHES), "{row}: next");
}

#[test]
fn damaged_side_files_of_a_partition_are_rebuilt() {
    for stop in [Stop::Term, Stop::Kill9] {
        let mut broker = klog_with(KlogOnly::Damage, &[]);
        let admin = Admin::new(broker.address());
        let mut rows = Vec::new();
        for (n, end) in PARTITION_FILES.iter().enumerate() {
            for (m, how) in DAMAGES.into_iter().enumerate() {
                rows.push((format!("t{n}{m}"), *end, how));
            }
        }
        let rows = some(rows, 8);
        let mut raw = Raw::connect(broker.address());
        let mut truth = Vec::new();
        for (topic, ..) in &rows {
            admin.create(topic, 1, &SMALL);
            fill(&mut raw, topic);
            truth.push(read_all(&mut raw, topic, topic));
        }
        end(&mut broker, stop);
        for (topic, end, how) in &rows {
            let folder = broker.data_dir().join(format!("{topic}-0"));
            matching(&folder, end).iter().for_each(|path| damage(path, *how));
        }
        broker.restart();
        let mut raw = Raw::connect(broker.address());
        for ((topic, end, how), truth) in rows.iter().zip(&truth) {
            assert_as_before(&mut raw, topic, truth, &format!("{stop:?}, {how:?}, *{end}"));
        }
    }
}

#[test]
fn damaged_side_files_of_a_log_directory_are_rebuilt() {
    let mut rows = Vec::new();
    for stop in [Stop::Term, Stop::Kill9] {
        for name in DIRECTORY_FILES {
            rows.extend(DAMAGES.map(|how| (stop, name, how)));
        }
    }
    for (stop, name, how) in some(rows, 6) {
        let mut broker =
            klog_with(KlogOnly::Damage, &[("log.flush.offset.checkpoint.interval.ms", "50")]);
        Admin::new(broker.address()).create("t", 1, &SMALL);
        let mut raw = Raw::connect(broker.address());
        fill(&mut raw, "t");
        let truth = read_all(&mut raw, "t", name);
        end(&mut broker, stop);
        damage(&broker.data_dir().join(name), how);
        broker.restart();
        let mut raw = Raw::connect(broker.address());
        assert_as_before(&mut raw, "t", &truth, &format!("{stop:?}, {how:?}, {name}"));
    }
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum Which {
    Second,
    Last,
}

/// Flips a bit in the last batch of a segment. Returns the file and its base offset.
fn flip_a_bit(broker: &Broker, partition: &str, which: Which) -> (PathBuf, i64) {
    let mut segments = matching(&broker.data_dir().join(partition), ".log");
    segments.sort();
    assert!(segments.len() >= 3, "{segments:?}");
    let file = segments.swap_remove(if which == Which::Second { 1 } else { segments.len() - 1 });
    let mut bytes = fs::read(&file).expect("a segment");
    let at = bytes.len() - 10;
    bytes[at] ^= 4;
    fs::write(&file, bytes).expect("can be written");
    let name = file.file_stem().expect("a name").to_string_lossy().into_owned();
    (file, name.parse().expect("an offset"))
}

fn offline_replicas(topic: &MetadataResponseTopic) -> Vec<i32> {
    topic.partitions[0].offline_replicas.clone()
}

#[test]
fn flipped_bit_takes_only_its_partition_offline() {
    run_nodes_as_root("`dump-segment --repair --in-place` leaves segments of root");
    use {Stop::*, Which::*};
    for (stop, which) in [(Term, Second), (Term, Last), (Kill9, Second), (Kill9, Last)] {
        let settings = [
            ("klog.scrub.bytes.per.second", "0"),
            ("log.flush.offset.checkpoint.interval.ms", "50"),
            ("log.flush.interval.messages", "1"),
        ];
        let mut broker = klog_with(KlogOnly::Damage, &settings);
        let admin = Admin::new(broker.address());
        let mut raw = Raw::connect(broker.address());
        for topic in ["sound", "rotten"] {
            admin.create(topic, 1, &SMALL);
            fill(&mut raw, topic);
        }
        let truth = read_all(&mut raw, "rotten", "before");
        wait_for_checkpoint(&broker, "rotten 0 40");
        end(&mut broker, stop);
        let (file, base) = flip_a_bit(&broker, "rotten-0", which);
        broker.restart();

        let mut raw = Raw::connect(broker.address());
        assert_eq!(fetch(&mut raw, "rotten", 0, 1).error_code, 0, "the segment before is sound");
        assert!(offline_replicas(&raw.describe("rotten")).is_empty(), "nobody has looked yet");
        let refused = fetch(&mut raw, "rotten", base, 1 << 20);
        assert_eq!(refused.error_code, KAFKA_STORAGE_ERROR);
        assert_eq!(refused.records.map_or(0, |records| records.len()), 0);
        assert_eq!(offline_replicas(&raw.describe("rotten")), [1]);
        assert_eq!(fetch(&mut raw, "rotten", 0, 1).error_code, KAFKA_STORAGE_ERROR);
        assert_eq!(raw.list("rotten", -1, -1).error_code, KAFKA_STORAGE_ERROR);
        assert_eq!(raw.produce("rotten", &batch(BATCHES)).error_code, KAFKA_STORAGE_ERROR);
        read_all(&mut raw, "sound", "the other topic");
        assert_eq!(raw.produce("sound", &batch(BATCHES)).error_code, 0);

        let log = broker.log();
        let lines: Vec<&str> = log.lines().filter(|line| line.contains("is offline")).collect();
        let [line] = lines[..] else { panic!("one line is wanted, there are\n{log}") };
        for part in ["ERROR", "rotten-0", &*file.to_string_lossy(), "damaged at byte", "CRC"] {
            assert!(line.contains(part), "{part} is not in {line}");
        }
        // Run the command in the log, which brings the partition back without the damaged batch.
        let command = line.split("of the partition: klog ").nth(1).expect("a command");
        let command = command.split(['"', '\n']).next().expect("a command");
        let command = command.split(" partition=").next().expect("a command").trim();
        assert!(command.starts_with("dump-segment --repair --in-place "), "{line}");
        broker.stop();
        let mut klog = checkout::klog();
        let done = klog.args(command.split(' ')).status();
        assert!(done.expect("klog runs").success(), "{command}");
        broker.restart();
        let mut raw = Raw::connect(broker.address());
        assert!(offline_replicas(&raw.describe("rotten")).is_empty());
        // Only the last batch of the segment is lost, and its offset is not reused.
        assert_eq!(raw.latest("rotten"), BATCHES);
        let whole = |bytes: &Vec<u8>| truth.contains(bytes);
        let served = (0..BATCHES).filter(|offset| {
            let found = fetch(&mut raw, "rotten", *offset, 1);
            assert_eq!(found.error_code, 0, "offset {offset}");
            let bytes = found.records.expect("records").into_bytes().to_vec();
            whole(&bytes) && bytes == truth[*offset as usize]
        });
        assert_eq!(served.count() as i64, BATCHES - 1);
        let next = if which == Last { BATCHES - 1 } else { BATCHES };
        assert_eq!(raw.produce("rotten", &batch(next)).base_offset, BATCHES);
    }
}

/// Waits for a line in the recovery point checkpoint. Recovery after a crash skips the records
/// below it.
fn wait_for_checkpoint(broker: &Broker, line: &str) {
    let path = broker.data_dir().join("recovery-point-offset-checkpoint");
    until(&format!("a checkpoint says {line}"), || {
        fs::read_to_string(&path).unwrap_or_default().lines().any(|there| there == line)
    });
}

#[test]
fn scrub_finds_a_flipped_bit_without_a_fetch() {
    let mut broker = klog_with(KlogOnly::Damage, &[("klog.scrub.bytes.per.second", "10000000")]);
    Admin::new(broker.address()).create("rotten", 1, &SMALL);
    fill(&mut Raw::connect(broker.address()), "rotten");
    broker.stop();
    flip_a_bit(&broker, "rotten-0", Which::Second);
    broker.restart();
    let mut raw = Raw::connect(broker.address());
    until("the scrub finds the damage", || !offline_replicas(&raw.describe("rotten")).is_empty());
}

#[test]
fn damaged_topic_can_be_deleted_and_created_again() {
    let mut broker = klog_with(KlogOnly::Damage, &[("klog.scrub.bytes.per.second", "0")]);
    let admin = Admin::new(broker.address());
    admin.create("rotten", 1, &SMALL);
    fill(&mut Raw::connect(broker.address()), "rotten");
    broker.kill();
    // Without a checkpoint, the start checks the whole log.
    flip_a_bit(&broker, "rotten-0", Which::Second);
    fs::remove_file(broker.data_dir().join("recovery-point-offset-checkpoint")).ok();
    broker.restart();
    let mut raw = Raw::connect(broker.address());
    assert_eq!(offline_replicas(&raw.describe("rotten")), [1], "it could not be opened");
    let admin = Admin::new(broker.address());
    admin.delete("rotten");
    admin.create("rotten", 1, &SMALL);
    assert_eq!(raw.latest("rotten"), 0, "the new topic has nothing of the old one");
    fill(&mut raw, "rotten");
}

#[test]
fn flipped_bit_in_a_topic_id_can_be_corrected() {
    let mut broker = klog_with(KlogOnly::Damage, &[]);
    Admin::new(broker.address()).create("t", 1, &SMALL);
    let mut raw = Raw::connect(broker.address());
    fill(&mut raw, "t");
    let truth = read_all(&mut raw, "t", "before");
    broker.stop();
    let file = broker.data_dir().join("t-0/partition.metadata");
    let text = fs::read_to_string(&file).expect("a text");
    let id = text.split("topic_id: ").nth(1).expect("an id");
    let other = if id.starts_with('A') { 'B' } else { 'A' };
    fs::write(&file, text.replace(id, &format!("{other}{}", &id[1..]))).expect("written");
    broker.restart();
    let mut raw = Raw::connect(broker.address());
    assert_eq!(raw.produce("t", &batch(BATCHES)).error_code, KAFKA_STORAGE_ERROR);
    assert_eq!(offline_replicas(&raw.describe("t")), [1]);
    assert!(broker.log().contains(&format!("rm {}", file.display())));
    broker.stop();
    fs::remove_file(&file).expect("removed");
    broker.restart();
    assert_as_before(&mut Raw::connect(broker.address()), "t", &truth, "put right");
}
