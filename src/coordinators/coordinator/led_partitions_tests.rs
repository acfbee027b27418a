use std::path::Path;
use std::sync::Arc;

use tokio::sync::oneshot;

use super::*;
use klog_base::{LeaderEpoch, Millis, PartitionIndex, TopicId, TopicName, TopicPartition};
use klog_log::{FileCache, Log, LogDir};
use klog_os::Os;
use klog_partition::Partition;
use klog_record::{Batch, BatchBuilder, BatchOptions, Checked};
use klog_replica::Assignment;

/// A state that holds a parked request.
type Parked = oneshot::Sender<()>;

fn append_one(log: &mut Log) {
    let mut batch = BatchBuilder::new(BatchOptions::default());
    batch.append(1, None, Some(b"v"), []).unwrap();
    let batch = Batch::new(batch.build().unwrap()).unwrap();
    let checked = Checked { max_timestamp: Millis(1), decompressed_bytes: batch.size_in_bytes() };
    log.append(&batch, &checked, LeaderEpoch::ZERO, Millis(1)).unwrap();
}

fn open(folder: &Path) -> Arc<Partition> {
    let os = Os::real();
    let files = Arc::new(FileCache::new(os.disk.clone(), 16));
    let dir = Arc::new(LogDir::open(&os, folder, files).unwrap());
    let id =
        TopicPartition { topic: TopicName::new("t").unwrap(), partition: PartitionIndex::ZERO };
    let config = Arc::default();
    let (log, _) = dir.open_log(&id, TopicId([7; 16]), config).unwrap();
    let partition = Partition::new(1, TopicId([7; 16]), log, dir);
    let alone = Assignment { leader: 1, replicas: vec![1], isr: vec![1], ..Default::default() };
    partition.assign(&alone, 0).unwrap();
    Arc::new(partition)
}

fn assign(partition: &Partition, leader: i32, epoch: i32) {
    let assignment = Assignment {
        leader,
        leader_epoch: LeaderEpoch::from_wire(epoch).unwrap(),
        partition_epoch: epoch,
        replicas: vec![1, 2],
        isr: vec![1, 2],
        recovering: false,
    };
    partition.assign(&assignment, 0).unwrap();
}

fn follow(led: &LedPartitions<Parked>, partition: &Arc<Partition>) -> Vec<Leadership> {
    let now = PartitionsNow {
        count: 1,
        led: Leadership::of(partition).into_iter().collect(),
        offline: Vec::new(),
    };
    led.follow(|| now)
}

fn partition(folder: &Path) -> Arc<Partition> {
    let partition = open(folder);
    assign(&partition, 1, 5);
    partition
}

#[test]
fn won_partition_is_served_once_loaded() {
    let folder = tempfile::tempdir().unwrap();
    let (partition, led) = (partition(folder.path()), LedPartitions::default());
    assert_eq!(led.find("id").err(), Some(ErrorCode::CoordinatorNotAvailable));
    let [leadership] = &follow(&led, &partition)[..] else { panic!("one partition was won") };
    assert_eq!(led.find("id").err(), Some(ErrorCode::CoordinatorLoadInProgress));
    assert!(follow(&led, &partition).is_empty(), "nothing has changed");
    assert!(led.loaded(leadership, Ok(Arc::new(oneshot::channel().0))));
    assert!(led.find("id").is_ok());
    assert!(follow(&led, &partition).is_empty());
    assert!(led.find("id").is_ok(), "an unchanged leadership keeps the state");
}

#[test]
fn lost_leadership_ends_parked_requests() {
    let folder = tempfile::tempdir().unwrap();
    let (partition, led) = (partition(folder.path()), LedPartitions::default());
    let leadership = follow(&led, &partition).remove(0);
    let (parked, mut reply) = oneshot::channel();
    led.loaded(&leadership, Ok(Arc::new(parked)));
    assign(&partition, 2, 6);
    assert!(follow(&led, &partition).is_empty());
    assert_eq!(led.find("id").err(), Some(ErrorCode::NotCoordinator));
    assert_eq!(reply.try_recv(), Err(oneshot::error::TryRecvError::Closed));
}

#[test]
fn newer_leadership_supersedes_a_running_load() {
    let folder = tempfile::tempdir().unwrap();
    let (partition, led) = (partition(folder.path()), LedPartitions::default());
    let older = follow(&led, &partition).remove(0);
    assign(&partition, 2, 6);
    follow(&led, &partition);
    assert!(!led.is_current(&older) && !led.loaded(&older, Ok(Arc::new(oneshot::channel().0))));
    assign(&partition, 1, 7);
    let newer = follow(&led, &partition).remove(0);
    assert!(!led.loaded(&older, Ok(Arc::new(oneshot::channel().0))));
    assert_eq!(led.find("id").err(), Some(ErrorCode::CoordinatorLoadInProgress));
    assert!(led.loaded(&newer, Ok(Arc::new(oneshot::channel().0))));
}

#[test]
fn answers_wait_for_uncommitted_records() {
    let folder = tempfile::tempdir().unwrap();
    let partition = open(folder.path());
    let alone = Leadership::of(&partition).unwrap();
    append_one(&mut partition.log());
    partition.log().commit_to_end();
    assert!(alone.until_committed().is_none());
    assign(&partition, 1, 5);
    let leadership = Leadership::of(&partition).unwrap();
    assert!(alone.until_committed().is_some(), "the older leadership is over");
    append_one(&mut partition.log());
    assert!(leadership.until_committed().is_some(), "broker 2 does not have the record");
}
