//! A future replica: the copy of a replica in another log directory of the same broker (KIP-113).
//! It follows the current log as a follower follows its leader, and takes its place once both have
//! the same records.

use bytes::Bytes;

use super::{Applied, ApplyError, Assignment, FetchPosition, LeaderData, Replica};
use klog_base::{LeaderEpoch, Millis, Offset};
use klog_log::{Log, StorageError};

/// The id of a future replica towards the current one. No broker has it.
const FUTURE_ID: i32 = -2;

#[derive(Debug)]
pub struct FutureReplica(Replica);

/// The next step of a future replica.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum CopyStep {
    /// The current replica is in this leader epoch: see [`FutureReplica::follow`].
    NewEpoch(LeaderEpoch),
    /// Copy records from this position on.
    Copy(FetchPosition),
    /// The current log was truncated, and has other records from the end of this epoch on.
    Truncate(FetchPosition, (LeaderEpoch, Offset)),
    /// The current log has no records at this position: continue within these bounds.
    Reset(FetchPosition, (Offset, Offset)),
    /// Both logs have the same records.
    Done(FetchPosition),
}

/// The parts of the current log that a future replica follows beside its records.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct LogBounds {
    pub start: Offset,
    pub high_watermark: Offset,
}

impl LogBounds {
    pub fn of(log: &Log) -> LogBounds {
        LogBounds { start: log.start(), high_watermark: log.high_watermark() }
    }
}

impl FutureReplica {
    /// `log` is empty, or an unfinished copy from before a restart.
    pub fn new(log: Log) -> FutureReplica {
        FutureReplica(Replica::new(FUTURE_ID, log))
    }

    pub fn log(&mut self) -> &mut Log {
        &mut self.0.log
    }

    /// Decides on the next step. The caller has the lock of `current`.
    pub fn next_step(&self, current: &Replica) -> CopyStep {
        let (epoch, log) = (current.leader_epoch(), &current.log);
        let position = self.0.fetch_position().filter(|position| position.leader_epoch == epoch);
        let Some(position) = position else { return CopyStep::NewEpoch(epoch) };
        if position.offset < log.start() {
            return CopyStep::Reset(position, (log.start(), log.end()));
        }
        match position.last_epoch.map(|last| current.divergence(last, position.offset)) {
            Some(Ok(Some(diverging))) => CopyStep::Truncate(position, diverging),
            // The current log knows no epoch of the copy, so nothing tells where they part.
            Some(Err(_)) => CopyStep::Reset(position, (log.start(), log.start())),
            None if position.offset > log.end() => {
                CopyStep::Reset(position, (log.start(), log.end()))
            }
            None | Some(Ok(None)) if position.offset == log.end() => CopyStep::Done(position),
            None | Some(Ok(None)) => CopyStep::Copy(position),
        }
    }

    /// Whether both logs have the same records. The caller has the lock of `current`.
    pub fn has_all(&self, current: &Replica) -> bool {
        let is_done = matches!(self.next_step(current), CopyStep::Done(_));
        is_done && self.0.log.start() == current.log.start()
    }

    /// Follows the current replica into a leader epoch. Blocking.
    ///
    /// # Errors
    /// The disk failed.
    pub fn follow(&mut self, epoch: LeaderEpoch) -> Result<(), StorageError> {
        let current = Assignment { leader: 0, leader_epoch: epoch, ..Assignment::default() };
        self.0.assign(&current, 0).map(drop)
    }

    /// Appends `records` of the current log, which may be none, and follows its bounds. Blocking.
    ///
    /// # Errors
    /// See [`ApplyError`].
    pub fn append(
        &mut self,
        position: &FetchPosition,
        records: Bytes,
        bounds: LogBounds,
        now: Millis,
    ) -> Result<Applied, ApplyError> {
        let (high_watermark, log_start) = (bounds.high_watermark.get(), bounds.start.get());
        let data = LeaderData { high_watermark, log_start, diverging: None, records };
        self.0.apply(position, data, now)
    }

    /// Removes the records that the current log does not have any more. Blocking.
    ///
    /// # Errors
    /// The disk failed.
    pub fn truncate(
        &mut self,
        position: &FetchPosition,
        diverging: (LeaderEpoch, Offset),
        now: Millis,
    ) -> Result<Applied, ApplyError> {
        let data = LeaderData { diverging: Some(diverging), ..LeaderData::default() };
        self.0.apply(position, data, now)
    }

    /// Continues within the bounds of the current log. Blocking.
    ///
    /// # Errors
    /// The disk failed.
    pub fn reset(
        &mut self,
        position: &FetchPosition,
        bounds: (Offset, Offset),
        now: Millis,
    ) -> Result<(), StorageError> {
        self.0.reset_to(position, bounds, now)
    }

    /// Puts the copy into the place of the current log. Both have the same records.
    pub fn replace(&mut self, current: &mut Replica) {
        self.0.log.replace(&mut current.log);
        std::mem::swap(&mut self.0.log, &mut current.log);
    }
}

#[cfg(test)]
#[path = "future_tests.rs"]
mod tests;
