//! Applies records to the partitions of a topic, with the meaning of Kafka's
//! `PartitionRegistration`.

use bytes::Bytes;

use super::image::{ReplayError, Topic};
use super::records::topics::{PartitionChangeRecord, PartitionRecord};
use super::transition::RECOVERING;
use klog_base::TopicId;

/// The leader in a [`PartitionChangeRecord`] that does not change it. −1: there is no leader.
const SAME_LEADER: i32 = -2;

/// Adds or replaces a partition.
pub(super) fn put(topic: &mut Topic, record: &PartitionRecord) -> Result<(), ReplayError> {
    let none = || ReplayError::NoPartition { topic: topic.id, partition: record.partition_id };
    let at = usize::try_from(record.partition_id).map_err(|_| none())?;
    let mut partition = record.clone();
    assign_directories(&mut partition);
    for replicas in [&mut partition.eligible_leader_replicas, &mut partition.last_known_elr] {
        replicas.take_if(|replicas| replicas.is_empty());
    }
    match at.cmp(&topic.partitions.len()) {
        std::cmp::Ordering::Less => topic.partitions[at] = partition,
        std::cmp::Ordering::Equal => topic.partitions.push(partition),
        std::cmp::Ordering::Greater => return Err(none()),
    }
    Ok(())
}

/// Changes a partition. Each change raises the partition epoch, and each election the leader epoch,
/// also if the leader stays the same.
pub(super) fn change(topic: &mut Topic, change: &PartitionChangeRecord) -> Result<(), ReplayError> {
    let none = ReplayError::NoPartition { topic: topic.id, partition: change.partition_id };
    let at = usize::try_from(change.partition_id).ok();
    apply(at.and_then(|at| topic.partitions.get_mut(at)).ok_or(none)?, change);
    Ok(())
}

/// Applies a change to its partition.
pub(super) fn apply(partition: &mut PartitionRecord, change: &PartitionChangeRecord) {
    let set = |to: &mut Vec<i32>, from: &Option<Vec<i32>>| {
        if let Some(from) = from {
            to.clone_from(from);
        }
    };
    // The controller returns a partition to its last known leader without being asked.
    let known = [&partition.eligible_leader_replicas, &partition.last_known_elr];
    let is_outsider = change.leader >= 0
        && !partition.isr.contains(&change.leader)
        && known.iter().copied().flatten().all(|ids| !ids.contains(&change.leader));
    set(&mut partition.isr, &change.isr);
    set(&mut partition.replicas, &change.replicas);
    set(&mut partition.removing_replicas, &change.removing_replicas);
    set(&mut partition.adding_replicas, &change.adding_replicas);
    let set_elr = |to: &mut Option<Vec<i32>>, from: &Option<Vec<i32>>| {
        if let Some(from) = from {
            *to = (!from.is_empty()).then(|| from.clone());
        }
    };
    set_elr(&mut partition.eligible_leader_replicas, &change.eligible_leader_replicas);
    set_elr(&mut partition.last_known_elr, &change.last_known_elr);
    if let Some(directories) = &change.directories {
        partition.directories.clone_from(directories);
    }
    assign_directories(partition);
    if change.leader != SAME_LEADER {
        partition.leader = change.leader;
        partition.leader_epoch += 1;
    }
    if change.leader_recovery_state >= 0 {
        partition.leader_recovery_state = change.leader_recovery_state;
    }
    if is_outsider && partition.leader_recovery_state == RECOVERING {
        let epoch = partition.leader_epoch.to_be_bytes();
        partition.unknown_tags.set_klog(Bytes::copy_from_slice(&epoch));
    }
    partition.partition_epoch += 1;
}

/// The leader epoch of the last unclean election that an operator has allowed. klog's snapshots keep it
/// in klog's own tag; those of Apache Kafka forget it.
pub fn last_unclean_epoch(partition: &PartitionRecord) -> Option<i32> {
    partition.unknown_tags.klog()?.first_chunk().copied().map(i32::from_be_bytes)
}

/// Clears the eligible leader replicas. Counts as a change for the partitions that had some.
pub(super) fn clear_elr(topic: &mut Topic) {
    for partition in topic.partitions.iter_mut().filter(|partition| has_elr(partition)) {
        (partition.eligible_leader_replicas, partition.last_known_elr) = (None, None);
        partition.partition_epoch += 1;
    }
}

pub(super) fn has_elr(partition: &PartitionRecord) -> bool {
    partition.eligible_leader_replicas.is_some() || partition.last_known_elr.is_some()
}

/// Before metadata.version 17 records name no directories. Zero stands for an unknown one.
fn assign_directories(partition: &mut PartitionRecord) {
    if partition.directories.iter().all(|id| id.is_zero()) {
        partition.directories = vec![TopicId::ZERO; partition.replicas.len()];
    }
}
