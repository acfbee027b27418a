//! Replicas whose log cannot be opened, because it is damaged or belongs to an earlier topic. If other
//! brokers have the records, the replica begins anew as their follower.

use std::path::PathBuf;
use std::sync::atomic::Ordering::Relaxed;

use super::Partitions;
use super::folders::LOST;
use crate::local::Partition;
use klog_base::{PartitionIndex, TopicId, TopicPartition, with_causes};
use klog_meta::records::topics::PartitionRecord;
use klog_meta::{ReplicaDir, Topic};
use klog_os::steady_ms;

/// If all disks are full, the leadership moves no more often than this.
const HAND_OVER_PAUSE_MS: i64 = 10_000;

impl Partitions {
    /// Notes that the log of a partition cannot be opened.
    pub(super) fn log_is_damaged(&self, topic: &Topic, at: usize, dir: usize) {
        if self.give_up(topic, at) {
            self.damaged.lock().insert((topic.id, at), dir);
        }
    }

    /// Tells the controller that this broker cannot lead a partition, unless no other broker can.
    /// Returns whether others can.
    pub fn give_up(&self, topic: &Topic, at: usize) -> bool {
        let Some(record) = topic.partitions.get(at) else { return false };
        let own = self.replication.broker;
        let has_others = record.isr.iter().any(|id| *id != own);
        if has_others {
            self.report_lost(topic, record);
        }
        has_others
    }

    /// Tells the controller that this broker cannot lead a partition, unless it knows.
    pub(super) fn report_lost(&self, topic: &Topic, record: &PartitionRecord) {
        if self.own_dir(record) != Some(LOST) {
            let partition = record.partition_id;
            self.replication.report_dir(ReplicaDir { topic: topic.id, partition, dir: LOST });
        }
    }

    /// Lets another in-sync replica lead a partition whose disk is full. This replica leaves the ISR,
    /// and returns as any follower does.
    pub(super) fn hand_over(&self, partition: &Partition) {
        let has_others = partition.replica().leader().is_some_and(|leader| leader.isr().len() > 1);
        let now = steady_ms();
        let is_due = |last: i64| (now.saturating_sub(last) > HAND_OVER_PAUSE_MS).then_some(now);
        if has_others && partition.handed_over_ms.fetch_update(Relaxed, Relaxed, is_due).is_ok() {
            tracing::warn!(partition = %partition.id, "the disk is full: another replica will lead");
            let (topic, partition) = (partition.topic_id, partition.id.partition.get());
            self.replication.report_dir(ReplicaDir { topic, partition, dir: LOST });
        }
    }

    /// The directory of this broker's replica, as the controller knows it.
    pub(super) fn own_dir(&self, record: &PartitionRecord) -> Option<TopicId> {
        let own = record.replicas.iter().position(|id| *id == self.replication.broker)?;
        record.directories.get(own).copied()
    }

    /// Whether the replica can be rebuilt from the leader: its log is damaged, and it can't be elected before it has
    /// all records again.
    pub(super) fn may_begin_anew(&self, topic: &Topic, at: usize) -> bool {
        let is_damaged = || self.damaged.lock().contains_key(&(topic.id, at));
        topic.partitions.get(at).is_some_and(|record| self.is_expendable(record)) && is_damaged()
    }

    /// Whether another replica leads, and this one cannot be elected.
    pub(super) fn is_expendable(&self, record: &PartitionRecord) -> bool {
        let own = self.replication.broker;
        let may_lead = self.is_eligible(record) && !self.stays_lost(record);
        record.leader >= 0 && record.leader != own && !record.isr.contains(&own) && !may_lead
    }

    /// Kafka's controller still lists a lost replica as eligible, and only the lost directory keeps it
    /// from an election. So the replica names no other directory until it is in sync.
    pub(super) fn stays_lost(&self, record: &PartitionRecord) -> bool {
        self.is_eligible(record) && self.own_dir(record) == Some(LOST)
    }

    fn is_eligible(&self, record: &PartitionRecord) -> bool {
        record.eligible_leader_replicas.iter().flatten().any(|id| *id == self.replication.broker)
    }

    /// Moves a damaged log away, if the replica begins anew.
    pub(super) fn move_damaged(&self, topic: &Topic, at: usize) {
        let Some(dir) = self.damaged.lock().remove(&(topic.id, at)) else { return };
        let partition = PartitionIndex::new(at as i32);
        let partition = TopicPartition { topic: topic.name.clone(), partition };
        let moved: Result<PathBuf, _> = self.dirs[dir].rename_stray(&partition);
        match moved {
            Ok(path) => {
                tracing::warn!(%partition, path = %path.display(), "copying the partition from its leader; renamed the folder with the unusable log: delete it if you do not need it");
            }
            Err(error) => {
                tracing::error!(%partition, error = %with_causes(&error), "cannot rename the folder with the damaged log");
            }
        }
    }
}
