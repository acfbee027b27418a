//! Appends to partitions that this node leads.

use std::sync::Arc;

use super::Partitions;
use crate::local::Partition;
use crate::unacknowledged::Unacknowledged;
use klog_base::{LeaderEpoch, Millis, Offset};
use klog_log::{self as log, AppendInfo, EndTxn, Log, VerificationGuard};
use klog_record::{Batch, Checked};
use klog_replica::AppendError;

/// The result of an append.
#[derive(Clone, Copy, Debug)]
pub struct Appended {
    /// The batch's position in the log.
    pub placed: AppendInfo,
    /// The log start offset.
    pub log_start: Offset,
    /// Whether `flush.messages` asks to flush before the response.
    pub due: bool,
    /// Whether all in-sync replicas have the batch.
    pub committed: bool,
    /// The epoch in which the batch was appended.
    pub epoch: LeaderEpoch,
}

impl Appended {
    /// The records that a response has to wait for; `None` if the batch counts as acknowledged. `by_all`: by all
    /// in-sync replicas.
    pub fn unacknowledged(
        &self,
        partition: &Arc<Partition>,
        by_all: bool,
    ) -> Option<Unacknowledged> {
        let (flush, replicate) = (self.due, by_all && !self.committed);
        (flush || replicate).then(|| Unacknowledged {
            partition: partition.clone(),
            up_to: self.placed.last_offset.plus(1),
            epoch: self.epoch,
            flush,
            replicate,
        })
    }
}

impl Partitions {
    /// Adds a partition to the list of those to flush.
    pub fn mark_dirty(&self, partition: &Arc<Partition>) {
        if partition.mark_dirty() {
            self.dirty.lock().push(partition.clone());
        }
    }

    /// Appends a batch as the leader, wakes parked fetches, and takes note of a full or failed
    /// disk.
    ///
    /// # Errors
    /// See [`AppendError`]; nothing was appended then.
    pub fn append(
        &self,
        partition: &Arc<Partition>,
        batch: &Batch,
        checked: &Checked,
        now: Millis,
    ) -> Result<Appended, AppendError> {
        self.append_guarded(partition, batch, checked, now, None)
    }

    /// Like [`Partitions::append`], for the first batch of a transaction, which its coordinator has
    /// verified.
    pub fn append_guarded(
        &self,
        partition: &Arc<Partition>,
        batch: &Batch,
        checked: &Checked,
        now: Millis,
        guard: Option<VerificationGuard>,
    ) -> Result<Appended, AppendError> {
        self.append_verified(partition, None, (batch, checked), now, guard)
    }

    /// Like [`Partitions::append_guarded`], but only as the leader of this epoch.
    ///
    /// # Errors
    /// `NotLeader` in another epoch.
    pub fn append_in_epoch(
        &self,
        partition: &Arc<Partition>,
        epoch: LeaderEpoch,
        batch: (&Batch, &Checked),
        now: Millis,
        guard: Option<VerificationGuard>,
    ) -> Result<Appended, AppendError> {
        self.append_verified(partition, Some(epoch), batch, now, guard)
    }

    fn append_verified(
        &self,
        partition: &Arc<Partition>,
        in_epoch: Option<LeaderEpoch>,
        (batch, checked): (&Batch, &Checked),
        now: Millis,
        guard: Option<VerificationGuard>,
    ) -> Result<Appended, AppendError> {
        self.append_with(partition, in_epoch, |log, epoch| match guard {
            None => log.append(batch, checked, epoch, now),
            Some(guard) => log.append_verified(batch, checked, epoch, now, guard),
        })
    }

    /// Appends the marker that ends a producer's transaction.
    pub fn append_marker(
        &self,
        partition: &Arc<Partition>,
        marker: EndTxn,
        now: Millis,
    ) -> Result<Appended, AppendError> {
        partition.replica().require_min_isr()?;
        self.append_with(partition, None, |log, epoch| log.append_marker(marker, epoch, now))
    }

    fn append_with(
        &self,
        partition: &Arc<Partition>,
        in_epoch: Option<LeaderEpoch>,
        append: impl FnOnce(&mut Log, LeaderEpoch) -> Result<AppendInfo, log::AppendError>,
    ) -> Result<Appended, AppendError> {
        if partition.dir().is_offline() {
            let partition = partition.id.to_string();
            return Err(log::AppendError::Offline { partition }.into());
        }
        let mut replica = partition.replica();
        if in_epoch.is_some_and(|epoch| epoch != replica.leader_epoch()) {
            return Err(AppendError::NotLeader);
        }
        let placed = replica.append(append);
        let is_alone = replica.leader().is_none_or(|leader| leader.is_alone());
        if !is_alone && placed.is_ok() {
            self.replication.advance(partition, &mut replica);
        }
        let (log, epoch) = (&replica.log, replica.leader_epoch());
        let offline = log.is_offline();
        let due = log.unflushed() >= log.config().flush_messages;
        let (log_start, high_watermark) = (log.first_offset(), log.high_watermark());
        drop(replica);
        let placed = placed.inspect_err(|error| {
            if let AppendError::Log(log::AppendError::Storage(storage)) = error {
                partition.append_failed(storage, offline);
                if storage.is_no_room() {
                    self.hand_over(partition);
                }
            }
        })?;
        if partition.dir().is_full() {
            partition.dir().set_full(false);
        }
        if !placed.duplicate {
            match is_alone {
                true => partition.wake(),
                false => partition.appended(),
            }
            self.mark_dirty(partition);
        }
        let committed = placed.last_offset < high_watermark;
        Ok(Appended { placed, log_start, due, committed, epoch })
    }
}
