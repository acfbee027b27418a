//! Writes transaction markers to partitions that this broker leads.

use std::sync::Arc;

use crate::groups::GroupCoordinator;
use crate::leadership::Durable;
use crate::topic::CoordinatorTopic;
use klog_base::ErrorCode;
use klog_log::{self as log, EndTxn};
use klog_os::Os;
use klog_partition::{Partitions, Slot};
use klog_replica::AppendError;

pub type Marker = EndTxn;

/// The leader's part in the end of a transaction.
#[derive(Debug)]
pub struct MarkerWriter {
    os: Os,
    partitions: Arc<Partitions>,
    /// Group offsets in a transaction take effect with its marker.
    groups: Arc<GroupCoordinator>,
}

impl MarkerWriter {
    pub fn new(os: Os, partitions: Arc<Partitions>, groups: Arc<GroupCoordinator>) -> MarkerWriter {
        MarkerWriter { os, partitions, groups }
    }

    /// Ends a producer's transaction in one partition.
    ///
    /// # Errors
    /// UNKNOWN_TOPIC_OR_PARTITION; KAFKA_STORAGE_ERROR while the partition is offline;
    /// INVALID_PRODUCER_EPOCH and TRANSACTION_COORDINATOR_FENCED if a newer producer or coordinator
    /// has written there; COORDINATOR_LOAD_IN_PROGRESS while the group offsets in the transaction
    /// are unknown.
    pub fn write(&self, topic: &str, partition: i32, marker: Marker) -> Result<Durable, ErrorCode> {
        let unknown = ErrorCode::UnknownTopicOrPartition;
        let logs = self.partitions.topic(topic).ok_or(unknown)?;
        let index = usize::try_from(partition).map_err(|_| unknown)?;
        let online = match logs.slots.get(index).ok_or(unknown)? {
            Slot::Online(online) if !online.is_damaged() => online,
            Slot::Remote => return Err(unknown),
            Slot::Online(_) | Slot::Offline(_) => return Err(ErrorCode::KafkaStorageError),
        };
        let has_group_offsets = topic == CoordinatorTopic::Offsets.name();
        if has_group_offsets && self.groups.is_loading_partition(partition) {
            return Err(ErrorCode::CoordinatorLoadInProgress);
        }
        let appended = match self.partitions.append_marker(online, marker, self.os.clock.now()) {
            Ok(appended) => appended,
            Err(AppendError::Log(log::AppendError::Offline { .. })) if online.is_deleted() => {
                return Err(unknown);
            }
            Err(error) => {
                tracing::debug!(partition = %online.id, %error, "could not write a transaction marker");
                return Err(error.code());
            }
        };
        if has_group_offsets {
            self.groups.end_pending_offsets(partition, marker.producer_id, marker.commit)?;
        }
        Ok(appended.unacknowledged(online, true))
    }
}
