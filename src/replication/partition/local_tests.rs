//! Tests of producers that wait for followers, and partitions for other tests.

use std::path::Path;

use super::*;
use klog_base::{Millis, PartitionIndex, TopicName};
use klog_config::TopicConfig;
use klog_log::FileCache;
use klog_os::Os;
use klog_record::{Batch, BatchBuilder, BatchOptions, Checked};

pub(crate) fn append_one(log: &mut Log) {
    let mut batch = BatchBuilder::new(BatchOptions::default());
    batch.append(1, None, Some(b"v"), []).unwrap();
    let batch = Batch::new(batch.build().unwrap()).unwrap();
    let checked = Checked { max_timestamp: Millis(1), decompressed_bytes: batch.size_in_bytes() };
    log.append(&batch, &checked, LeaderEpoch::ZERO, Millis(1)).unwrap();
}

pub(crate) fn open(folder: &Path) -> Arc<Partition> {
    let os = Os::real();
    let files = Arc::new(FileCache::new(os.disk.clone(), 16));
    let dir = Arc::new(LogDir::open(&os, folder, files).unwrap());
    let id =
        TopicPartition { topic: TopicName::new("t").unwrap(), partition: PartitionIndex::ZERO };
    let config = Arc::new(TopicConfig::default());
    let (log, _) = dir.open_log(&id, TopicId([7; 16]), config).unwrap();
    let partition = Partition::new(1, TopicId([7; 16]), log, dir);
    let alone = Assignment { leader: 1, replicas: vec![1], isr: vec![1], ..Default::default() };
    partition.assign(&alone, 0).unwrap();
    Arc::new(partition)
}

#[tokio::test]
async fn loss_of_the_last_follower_commits_its_records() {
    let folder = tempfile::tempdir().unwrap();
    let partition = open(folder.path());
    let assignment = |partition_epoch, replicas: &[i32]| Assignment {
        leader: 1,
        partition_epoch,
        replicas: replicas.to_vec(),
        isr: replicas.to_vec(),
        ..Default::default()
    };
    partition.assign(&assignment(1, &[1, 2]), 0).unwrap();
    append_one(&mut partition.log());
    let mut committed = std::pin::pin!(partition.committed(Offset::new(1), LeaderEpoch::ZERO));
    let waits = std::time::Duration::from_millis(20);
    assert!(tokio::time::timeout(waits, committed.as_mut()).await.is_err());
    partition.assign(&assignment(2, &[1]), 0).unwrap();
    let done = tokio::time::timeout(std::time::Duration::from_secs(5), committed).await;
    done.expect("the producer is answered").unwrap();
}

#[tokio::test]
async fn deleted_replica_answers_waiting_producers() {
    let folder = tempfile::tempdir().unwrap();
    let partition = open(folder.path());
    let two = Assignment {
        leader: 1,
        partition_epoch: 1,
        replicas: vec![1, 2],
        isr: vec![1, 2],
        ..Default::default()
    };
    partition.assign(&two, 0).unwrap();
    append_one(&mut partition.log());
    let wait = || partition.committed(Offset::new(1), LeaderEpoch::ZERO);
    let mut early = std::pin::pin!(wait());
    let short = std::time::Duration::from_millis(20);
    assert!(tokio::time::timeout(short, early.as_mut()).await.is_err());
    partition.mark_deleted();
    assert!(matches!(early.await, Err(AppendError::NotLeader)));
    assert!(matches!(wait().await, Err(AppendError::NotLeader)));
}

#[test]
fn flush_of_a_deleted_topic_leaves_the_disk_online() {
    let folder = tempfile::tempdir().unwrap();
    let partition = open(folder.path());
    let mut log = partition.log();
    append_one(&mut log);
    partition.mark_deleted();
    partition.dir().schedule_delete(&partition.id).unwrap();
    drop(log);
    partition.flush_now().unwrap();
    assert!(!partition.dir().is_offline());
}
