use std::path::Path;
use std::sync::Arc;

use super::*;
use klog_base::{PartitionIndex, TopicName, TopicPartition};
use klog_config::TopicConfig;
use klog_log::{FileCache, Read, RecoveryStart};
use klog_os::Os;
use klog_record::{Batch, BatchBuilder, BatchOptions, Checked};

const NOW: Millis = Millis(1_700_000_000_000);

fn log(folder: &Path) -> Log {
    let os = Os::real();
    let files = Arc::new(FileCache::new(os.disk.clone(), 16));
    let id =
        TopicPartition { topic: TopicName::new("t").unwrap(), partition: PartitionIndex::ZERO };
    let config = Arc::new(TopicConfig::default());
    Log::open(&os, &files, folder.into(), id, config, RecoveryStart::default()).unwrap().0
}

/// A partition that this broker leads, alone.
fn leader(log: Log) -> Replica {
    let mut replica = Replica::new(1, log);
    lead(&mut replica, 0);
    replica
}

fn lead(replica: &mut Replica, epoch: i32) {
    let assignment = Assignment {
        leader: 1,
        leader_epoch: LeaderEpoch::new(epoch),
        partition_epoch: epoch,
        replicas: vec![1],
        isr: vec![1],
        recovering: false,
    };
    replica.assign(&assignment, 0).unwrap();
}

fn append(replica: &mut Replica, value: &str) {
    let mut batch = BatchBuilder::new(BatchOptions::default());
    batch.append(NOW.0, None, Some(value.as_bytes()), []).unwrap();
    let batch = Batch::new(batch.build().unwrap()).unwrap();
    let checked = Checked { max_timestamp: NOW, decompressed_bytes: batch.size_in_bytes() };
    replica.append(|log, epoch| log.append(&batch, &checked, epoch, NOW)).unwrap();
}

fn records(log: &Log) -> Bytes {
    match log.slice(log.start(), log.end(), usize::MAX, true).unwrap() {
        Read::Data(slice) => slice.slices.first().map_or_else(Bytes::new, |it| it.read().unwrap()),
        Read::CheckFirst(check) => panic!("{check:?}"),
    }
}

/// Lets the copy catch up. Returns its steps.
fn follow(copy: &mut FutureReplica, current: &Replica) -> Vec<CopyStep> {
    let mut steps = Vec::new();
    loop {
        let step = copy.next_step(current);
        steps.push(step);
        assert!(steps.len() < 10, "{steps:?}");
        match step {
            CopyStep::NewEpoch(epoch) => copy.follow(epoch).unwrap(),
            CopyStep::Copy(position) => {
                let log = &current.log;
                let Ok(Read::Data(slice)) = log.slice(position.offset, log.end(), 1, true) else {
                    panic!("the batch is there")
                };
                let records = slice.slices[0].read().unwrap();
                copy.append(&position, records, LogBounds::of(log), NOW).unwrap();
            }
            CopyStep::Truncate(position, diverging) => {
                copy.truncate(&position, diverging, NOW).unwrap();
            }
            CopyStep::Reset(position, bounds) => copy.reset(&position, bounds, NOW).unwrap(),
            CopyStep::Done(position) => {
                copy.append(&position, Bytes::new(), LogBounds::of(&current.log), NOW).unwrap();
                assert!(copy.has_all(current));
                assert_eq!(records(copy.log()), records(&current.log));
                return steps;
            }
        }
    }
}

#[test]
fn future_replica_copies_one_batch_after_another() {
    let dir = tempfile::tempdir().unwrap();
    let mut current = leader(log(&dir.path().join("log")));
    let mut copy = FutureReplica::new(log(&dir.path().join("copy")));
    ["a", "b"].iter().for_each(|value| append(&mut current, value));
    assert!(!copy.has_all(&current));
    let steps = follow(&mut copy, &current);
    assert!(matches!(steps[..], [CopyStep::NewEpoch(_), CopyStep::Copy(_), CopyStep::Copy(_), _]));
    append(&mut current, "c");
    assert!(!copy.has_all(&current));
    assert_eq!(follow(&mut copy, &current).len(), 2);
}

#[test]
fn future_replica_truncates_what_its_log_has_lost() {
    let dir = tempfile::tempdir().unwrap();
    let mut current = leader(log(&dir.path().join("log")));
    let mut copy = FutureReplica::new(log(&dir.path().join("copy")));
    ["a", "b", "c"].iter().for_each(|value| append(&mut current, value));
    follow(&mut copy, &current);
    // Another leader has replaced the last two records, and this broker leads again.
    current.log.truncate_to(Offset::new(1)).unwrap();
    lead(&mut current, 2);
    ["x", "y", "z"].iter().for_each(|value| append(&mut current, value));
    let steps = follow(&mut copy, &current);
    assert!(steps.iter().any(|step| matches!(step, CopyStep::Truncate(..))), "{steps:?}");
}

#[test]
fn future_replica_follows_the_log_start() {
    let dir = tempfile::tempdir().unwrap();
    let mut current = leader(log(&dir.path().join("log")));
    let mut copy = FutureReplica::new(log(&dir.path().join("copy")));
    ["a", "b", "c"].iter().for_each(|value| append(&mut current, value));
    follow(&mut copy, &current);
    current.log.delete_records(Offset::new(2), NOW).unwrap();
    assert!(!copy.has_all(&current));
    follow(&mut copy, &current);
    assert_eq!(copy.log().start(), Offset::new(2));
    // The copy of a log that begins later begins there.
    let mut late = FutureReplica::new(log(&dir.path().join("late")));
    let steps = follow(&mut late, &current);
    assert!(steps.iter().any(|step| matches!(step, CopyStep::Reset(..))), "{steps:?}");
}
