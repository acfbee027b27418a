//! A follower's next fetch, and the effect of the leader's answer.

use bytes::Bytes;

use super::{Replica, Role};
use klog_base::{LeaderEpoch, Millis, Offset, Protection};
use klog_log::{AppendError, StorageError};

/// The fields of a follower's fetch for one partition.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct FetchPosition {
    pub leader_epoch: LeaderEpoch,
    /// The end of the follower's log.
    pub offset: Offset,
    /// The epoch of its last record.
    pub last_epoch: Option<LeaderEpoch>,
    pub log_start: Offset,
}

/// The leader's answer for one partition.
#[derive(Clone, Debug, Default)]
pub struct LeaderData {
    pub high_watermark: i64,
    pub log_start: i64,
    /// The largest epoch that the leader has up to the follower's last one, with its end offset, if
    /// the logs have parted.
    pub diverging: Option<(LeaderEpoch, Offset)>,
    pub records: Bytes,
}

/// The effect of an answer.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Applied {
    /// The replica has changed since the request; nothing was done.
    Outdated,
    /// The log ends earlier now. Fetch again.
    Truncated,
    /// Records were appended, or there were none.
    Appended {
        batches: u64,
        /// `flush.messages` asks to flush before the next fetch.
        flush_due: bool,
        /// The high watermark rose.
        committed: bool,
    },
}

#[derive(Debug, thiserror::Error)]
pub enum ApplyError {
    #[error(transparent)]
    Append(#[from] AppendError),
    #[error(transparent)]
    Storage(#[from] StorageError),
}

impl Replica {
    /// The next fetch from the leader; `None` if this replica leads or has no leader.
    pub fn fetch_position(&self) -> Option<FetchPosition> {
        let Role::Follower { leader: 0.., epoch, .. } = self.role else { return None };
        let log = &self.log;
        Some(FetchPosition {
            leader_epoch: epoch,
            offset: log.end(),
            last_epoch: log.latest_epoch(),
            // DeleteRecords waits for this start. A replica that knows none of the bucket reads the
            // manifest before it leads.
            log_start: if log.bucket_start().is_some() && !Protection::TieredTrims.is_off() {
                log.first_offset().min(log.lasting_start())
            } else {
                log.lasting_start()
            },
        })
    }

    /// Applies the leader's answer to a fetch from `position`: truncates if the logs have parted, or
    /// else appends the records and raises the high watermark. Blocking.
    ///
    /// # Errors
    /// See [`ApplyError`]. The follower continues at the end of its log.
    pub fn apply(
        &mut self,
        position: &FetchPosition,
        data: LeaderData,
        now: Millis,
    ) -> Result<Applied, ApplyError> {
        // Retention may have raised the start meanwhile. A fetch session does not repeat a high
        // watermark, so the answer still counts.
        let current =
            self.fetch_position().map(|it| FetchPosition { log_start: position.log_start, ..it });
        if current != Some(*position) {
            return Ok(Applied::Outdated);
        }
        if let Some(diverging) = data.diverging {
            self.log.truncate_to(self.common_end(diverging))?;
            return Ok(Applied::Truncated);
        }
        let appended = self.log.append_as_follower(data.records, position.leader_epoch, now);
        let appended = match appended {
            // The logs have parted within this batch, and the leader has deleted the epoch that
            // would tell.
            Err(AppendError::OutOfPlace { first, last, end })
                if end == position.offset && (first..=last).contains(&end.get()) =>
            {
                self.log.truncate_to(Offset::new(first.max(0)))?;
                return Ok(Applied::Truncated);
            }
            appended => appended?,
        };
        let before = self.log.high_watermark();
        if let Some(committed) = Offset::from_wire(data.high_watermark) {
            self.log.set_high_watermark(committed.min(self.log.end()).max(before));
        }
        let high_watermark = self.log.high_watermark();
        if let Some(start) = Offset::from_wire(data.log_start)
            && start > self.log.start()
            && start <= high_watermark
        {
            // A failure only keeps records for longer.
            let _ = self.log.delete_records(start, now);
        }
        if self.log.is_tiered()
            && let Some(start) = Offset::from_wire(data.log_start)
        {
            self.log.raise_bucket_start(start);
        }
        Ok(Applied::Appended {
            batches: appended.appended_batches,
            flush_due: appended.flush_due,
            committed: high_watermark > before,
        })
    }

    /// Where the logs of leader and follower part at the latest: the leader's epoch `theirs` ends
    /// there in one of them. A follower without this epoch keeps only its older ones, and asks again.
    pub fn common_end(&self, (epoch, theirs): (LeaderEpoch, Offset)) -> Offset {
        match self.log.epoch_end(epoch) {
            Some((own, end)) if own == epoch => end.min(theirs),
            Some((_, end)) => end,
            None => theirs,
        }
        .min(self.log.end())
    }

    /// Continues after OFFSET_OUT_OF_RANGE. `leader_start` and `leader_end` are the bounds of the
    /// leader's log. Blocking.
    ///
    /// # Errors
    /// The disk failed.
    pub fn reset_to(
        &mut self,
        position: &FetchPosition,
        (leader_start, leader_end): (Offset, Offset),
        now: Millis,
    ) -> Result<(), StorageError> {
        if self.fetch_position() != Some(*position) {
            return Ok(());
        }
        if leader_end < self.log.end() {
            self.log.truncate_to(leader_end)?;
        }
        if self.log.end() < leader_start {
            self.log.truncate_fully_to(leader_start, now)?;
        }
        Ok(())
    }
}
