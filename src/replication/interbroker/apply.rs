//! Applies a leader's answer to the partitions of this broker.

use std::sync::Arc;

use super::fetcher::TopicIdPartition;
use super::{ClusterContext, cuts, missed_deletes};
use klog_base::{ErrorCode, LeaderEpoch, Offset, with_causes};
use klog_log as log;
use klog_partition::Partition;
use klog_replica::{Applied, ApplyError, FetchPosition, LeaderData};
use klog_wire::Records;
use klog_wire::fetch::{EpochEndOffset, PartitionData};

/// The leader's answer for one partition.
pub(crate) struct Fetched {
    pub key: TopicIdPartition,
    pub partition: Arc<Partition>,
    /// The position that was asked for.
    pub position: FetchPosition,
    pub data: PartitionData,
}

/// The fetcher's next step for a partition.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Outcome {
    Done,
    /// Flush up to this offset before the next fetch.
    Flush(Offset),
    /// Ask for the bounds of the leader's log.
    OutOfRange,
    /// Begin behind the records that the leader has only in the bucket.
    MovedToBucket,
    /// Try again after a pause.
    Failed,
}

impl Fetched {
    pub(crate) fn bytes(&self) -> usize {
        self.data.records.as_ref().map_or(0, Records::len)
    }

    /// Whether the log start rises, or comes to lie inside the first batch of an empty log.
    pub(crate) fn moves_start(&self) -> bool {
        let FetchPosition { offset, log_start, .. } = self.position;
        self.data.log_start_offset > log_start.get() || offset == log_start && self.bytes() > 0
    }

    /// Whether the logs have parted.
    pub(crate) fn truncates(&self) -> bool {
        self.data.diverging_epoch.end_offset >= 0
    }
}

/// Applies all answers. May wait for the disk.
pub(crate) fn apply_all(
    context: &ClusterContext,
    fetched: Vec<Fetched>,
) -> Vec<(TopicIdPartition, Outcome)> {
    fetched.into_iter().map(|one| (one.key, apply(context, one))).collect()
}

/// The part of a successful response that a replica needs.
pub(crate) fn leader_data(data: PartitionData) -> LeaderData {
    let EpochEndOffset { epoch, end_offset, .. } = data.diverging_epoch;
    LeaderData {
        high_watermark: data.high_watermark,
        log_start: data.log_start_offset,
        diverging: LeaderEpoch::from_wire(epoch).zip(Offset::from_wire(end_offset)),
        records: data.records.map(Records::into_bytes).unwrap_or_default(),
    }
}

fn apply(context: &ClusterContext, fetched: Fetched) -> Outcome {
    let Fetched { partition, position, data, .. } = fetched;
    match ErrorCode::from_wire(data.error_code) {
        ErrorCode::None => {}
        ErrorCode::OffsetOutOfRange => return Outcome::OutOfRange,
        ErrorCode::OffsetMovedToTieredStorage => return Outcome::MovedToBucket,
        code => {
            // Right after an election, leader and follower may know different epochs.
            tracing::debug!(partition = %partition.id, error = code.name(), "the leader refused a fetch");
            return Outcome::Failed;
        }
    }
    let answer = leader_data(data);
    if let Some(diverging) = answer.diverging {
        let cut = partition.replica().common_end(diverging);
        if !cuts::may_cut(context, &partition, &position, (cut, answer.high_watermark)) {
            return Outcome::Failed;
        }
    }
    let mut replica = partition.replica();
    if partition.is_deleted() {
        return Outcome::Failed;
    }
    let before = replica.log.end();
    let (now, leader_committed) = (context.os.clock.now(), answer.high_watermark);
    let is_current = replica.fetch_position() == Some(position);
    let applied = if is_current
        && missed_deletes::may_have_missed(&partition, &replica.log, &answer.records, now)
    {
        tracing::warn!(partition = %partition.id, "the replica was away for longer than delete.retention.ms; copying the compacted log again");
        let emptied = replica.log.truncate_fully_to(Offset::ZERO, now);
        emptied.map(|()| Applied::Outdated).map_err(ApplyError::from)
    } else {
        replica.apply(&position, answer, now)
    };
    if let Ok(Applied::Appended { .. }) = applied {
        missed_deletes::note_progress(&partition, &replica.log, leader_committed, now);
    }
    let (end, offline) = (replica.log.end(), replica.log.is_offline());
    partition.truncated(&replica);
    if let Ok(Applied::Appended { committed: true, .. }) = applied {
        partition.high_watermark_rose(&replica);
    }
    drop(replica);
    match applied {
        Ok(Applied::Outdated) => Outcome::Done,
        Ok(Applied::Truncated) if before == end => Outcome::Done,
        Ok(Applied::Truncated) => {
            tracing::info!(partition = %partition.id, from = %before, to = %end, "truncated the replica: its leader has other records");
            Outcome::Done
        }
        Ok(Applied::Appended { batches, flush_due, .. }) => {
            if batches > 0 {
                context.partitions.mark_dirty(&partition);
            }
            if flush_due { Outcome::Flush(end) } else { Outcome::Done }
        }
        Err(ApplyError::Append(log::AppendError::Storage(error)) | ApplyError::Storage(error)) => {
            partition.append_failed(&error, offline);
            Outcome::Failed
        }
        Err(ApplyError::Append(error)) => {
            tracing::error!(partition = %partition.id, error = %with_causes(&error), "cannot append what the leader sent; retrying");
            Outcome::Failed
        }
    }
}
