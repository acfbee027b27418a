//! A replica's standing with the controller: whether the partition can do without it, and the report
//! that it cannot lead.

use std::sync::atomic::Ordering::Relaxed;

use super::Partitions;
use super::folders::LOST;
use crate::local::Partition;
use klog_base::TopicId;
use klog_image::records::topics::PartitionRecord;
use klog_image::{ReplicaDir, Topic};
use klog_os::steady_ms;

/// If all disks are full, the leadership moves no more often than this.
const HAND_OVER_PAUSE_MS: i64 = 10_000;

impl Partitions {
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

    /// Tells the controller that this broker cannot lead a partition, unless it knows. The report
    /// is that of a failed disk, so Apache Kafka's controllers do not elect the replica either.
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
}
