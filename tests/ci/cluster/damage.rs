//! Damage on the disk of one broker: another replica has the records, and they replace it.
//!
//! Every broker holds every partition, because the tests damage and compare all partitions of one.

use std::fs;
use std::path::Path;

use bytes::Bytes;
use klog::record::{Batch, split_batches};
use klog::wire::fetch::{FetchPartition, FetchRequest, FetchTopic, ReplicaState};

use crate::cluster::peer;
use harness::checkout;
use harness::cluster::kafka_cluster::{KafkaCluster, KafkaNode, Program};
use harness::cluster::replicas::{batches, differences, segments};
use harness::loads::cluster_load::PROPERTIES;
use harness::process::run;
use harness::raw::Raw;

const RECORDS: i64 = 9000;
const PARTITIONS: i32 = 3;
/// Each partition gets about three of these segments.
const SEGMENTS: &str = "segment.bytes=1048576";
const TOPICS: [(&str, &str); 2] =
    [("plain", "cleanup.policy=delete"), ("compacted", "cleanup.policy=compact")];

/// Writes the same records to both topics, with some keys that repeat.
fn fill(cluster: &KafkaCluster) {
    let text = "x".repeat(1000);
    let lines: String = (0..RECORDS).map(|at| format!("key {}={at} {text}\n", at % 5000)).collect();
    for (topic, policy) in TOPICS {
        cluster.create_replicated(topic, &[SEGMENTS, policy]);
        let mut produce = checkout::klog();
        produce.args(["produce", topic, "-K", "=", "-b", &cluster.bootstrap()]);
        run(&mut produce, lines.as_bytes(), harness::wait::PATIENCE).output();
    }
    cluster.until_in_sync(&TOPICS.map(|(topic, _)| topic), 3);
}

/// Flips a bit in the middle of each segment, among the records.
fn damage(folder: &Path) {
    let segments = segments(folder).expect("a folder");
    assert!(segments.len() > 2, "{segments:?}");
    for path in segments {
        let mut bytes = fs::read(&path).expect("a segment");
        let middle = bytes.len() / 2;
        bytes[middle] ^= 4;
        fs::write(&path, bytes).expect("it can be written");
    }
}

/// Stops the first broker, damages all of its partitions, and starts it again.
fn damage_first(cluster: &mut KafkaCluster) {
    let first = &mut cluster.brokers[0];
    first.stop();
    for ((topic, _), partition) in
        TOPICS.iter().flat_map(|it| (0..PARTITIONS).map(move |at| (it, at)))
    {
        damage(&first.partition_folder(topic, partition));
    }
    first.start();
}

/// All batches of a partition, as this broker serves them.
fn read_from(node: &KafkaNode, topic: &str, partition: i32, end: i64) -> Vec<Bytes> {
    const VERSION: i16 = 12;
    let (mut raw, mut found, mut from) = (Raw::connect(&node.address), Vec::new(), 0);
    while from < end {
        let wanted = FetchPartition {
            partition,
            fetch_offset: from,
            partition_max_bytes: 1 << 20,
            ..Default::default()
        };
        let topics = vec![FetchTopic {
            topic: topic.into(),
            partitions: vec![wanted],
            ..Default::default()
        }];
        let replica_state = ReplicaState { replica_id: -1, ..Default::default() };
        let request = FetchRequest {
            max_wait_ms: 500,
            min_bytes: 1,
            max_bytes: 1 << 20,
            session_epoch: -1,
            topics,
            replica_state,
            ..Default::default()
        };
        let data = raw.call(VERSION, &request).responses.remove(0).partitions.remove(0);
        assert_eq!(data.error_code, 0, "{topic}-{partition} at offset {from}");
        let records = data.records.expect("records").into_bytes();
        for batch in split_batches(records).map_while(Result::ok) {
            from = batch.header().last_offset() + 1;
            found.push(batch.bytes().clone());
        }
    }
    found
}

/// Whether all replicas have the same batches.
fn are_same(replicas: &[(i32, Vec<Batch>)]) -> bool {
    let ends =
        replicas.iter().filter_map(|(_, batches)| Some(batches.last()?.header().last_offset() + 1));
    differences(replicas, ends.max().expect("records")).is_empty()
}

/// The first broker serves undamaged records although all of its segments are damaged.
#[test]
fn reads_meet_no_damage_that_another_replica_can_repair() {
    let properties = [&PROPERTIES[..], &[("klog.scrub.bytes.per.second", "0")]].concat();
    let brokers = [Program::Klog, peer(), peer()];
    let mut cluster = KafkaCluster::with(&[Program::Klog], &brokers, &properties);
    fill(&cluster);
    damage_first(&mut cluster);
    cluster.until_in_sync(&["plain"], 3);
    for partition in 0..PARTITIONS {
        let other =
            batches(&cluster.brokers[1].partition_folder("plain", partition)).expect("batches");
        let end = other.last().map_or(0, |batch| batch.header().last_offset() + 1);
        let served = read_from(&cluster.brokers[0], "plain", partition, end);
        assert!(other.iter().map(|batch| batch.bytes()).eq(&served), "plain-{partition}");
    }
    let log = cluster.brokers[0].log();
    assert!(log.contains("replaced it by the records of another replica"), "{log}");
    assert!(!log.contains("partition is offline"), "{log}");
}

/// klog cannot open a log with an empty segment. The replica begins anew, and the damaged files stay.
#[test]
fn replica_that_cannot_be_opened_is_copied_from_its_leader() {
    let mut cluster = KafkaCluster::with(&[Program::Klog], &[Program::Klog; 3], &PROPERTIES);
    fill(&cluster);
    let first = &mut cluster.brokers[0];
    first.stop();
    let folder = first.partition_folder("plain", 0);
    fs::write(&segments(&folder).expect("a folder")[1], b"").expect("it can be written");
    first.start();
    cluster.until_in_sync(&["plain"], 3);
    let replica =
        |node: &KafkaNode| (node.id, batches(&node.partition_folder("plain", 0)).expect("batches"));
    let replicas: Vec<_> = cluster.brokers.iter().map(replica).collect();
    assert!(are_same(&replicas));
    let names = fs::read_dir(cluster.brokers[0].log_dir("data")).expect("a folder");
    let mut names = names.filter_map(|entry| entry.ok()?.file_name().into_string().ok());
    assert!(names.any(|name| name.starts_with("plain-0.") && name.ends_with("-stray")));
}

/// Gives the first batch of a partition another record, with a correct checksum.
fn forge(folder: &Path) {
    const CHECKSUM_AT: usize = 17;
    const CHECKED_FROM: usize = 21;
    let path = segments(folder).expect("a folder").remove(0);
    let mut bytes = fs::read(&path).expect("a segment");
    let first = split_batches(bytes.clone().into()).next().expect("a batch").expect("a whole one");
    let size = first.bytes().len();
    bytes[size - 10] ^= 1;
    let checksum = crc32c::crc32c(&bytes[CHECKED_FROM..size]);
    bytes[CHECKSUM_AT..CHECKED_FROM].copy_from_slice(&checksum.to_be_bytes());
    fs::write(&path, bytes).expect("it can be written");
}

#[test]
fn scrub_names_the_replica_with_other_records() {
    let brokers = [Program::Klog, peer(), Program::Klog];
    let mut cluster = KafkaCluster::with(&[Program::Klog], &brokers, &PROPERTIES);
    fill(&cluster);
    let scrub = |cluster: &KafkaCluster| {
        let mut scrub = checkout::klog();
        scrub.args(["cluster", "scrub", "--format", "json", "-b", &cluster.bootstrap()]);
        run(&mut scrub, b"", harness::wait::PATIENCE)
    };
    let same = scrub(&cluster);
    assert!(same.ok && same.stdout.is_empty(), "{}", same.stderr);
    let partitions = Raw::connect(&cluster.brokers[0].address).describe("plain").partitions;
    let followed = partitions.iter().find(|it| it.leader_id != 1).expect("a follower");
    let (partition, first) = (followed.partition_index, &mut cluster.brokers[0]);
    first.stop();
    forge(&first.partition_folder("plain", partition));
    first.start();
    cluster.until_in_sync(&["plain", "compacted"], 3);
    let other = scrub(&cluster);
    let found = String::from_utf8(other.stdout).expect("UTF-8");
    let wanted = format!(r#"{{"topic":"plain","partition":{partition},"broker":1,"offset":0,"#);
    assert!(!other.ok && found.starts_with(&wanted) && found.lines().count() == 1, "{found}");
}
