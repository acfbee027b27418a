//! What the state machine knows about the log and its snapshots: offsets and epochs, no records.

use klog_base::{LeaderEpoch, Offset};

/// The end of a log, of an epoch or of a snapshot. A greater one is more up to date.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub struct LogEnd {
    /// The epoch of the last record before `offset`; 0 if there is none.
    pub epoch: LeaderEpoch,
    pub offset: Offset,
}

/// The relation of a follower's log to the leader's.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Position {
    /// The leader has all of the follower's records.
    Valid,
    /// The leader's log has this end of the follower's last epoch, or of the epoch before.
    Diverging(LogEnd),
    /// The leader deleted the records that the follower needs, and has this snapshot.
    Snapshot(LogEnd),
}

/// The bounds and epochs of the log.
#[derive(Clone, Debug, Default)]
pub struct LogSummary {
    start: Offset,
    end: Offset,
    /// The records before it are on disk.
    flushed: Offset,
    /// The end of the log when the running flush began.
    flushing: Option<Offset>,
    /// The first offset of each epoch in the log.
    epochs: Vec<(LeaderEpoch, Offset)>,
    /// The oldest and the newest snapshot.
    snapshots: Option<(LogEnd, LogEnd)>,
}

impl LogSummary {
    /// An empty log at offset 0, or at the end of its oldest snapshot. The snapshot with which a
    /// quorum was formatted (0-0) does not count: nodes never send it to others.
    pub fn new(oldest_snapshot: Option<LogEnd>) -> LogSummary {
        let start = oldest_snapshot.map_or(Offset::ZERO, |snapshot| snapshot.offset);
        let snapshots = oldest_snapshot.map(|snapshot| (snapshot, snapshot));
        LogSummary { start, end: start, flushed: start, snapshots, ..LogSummary::default() }
    }

    /// Adds a batch that ends at `end`, exclusively. At the start, the batches on disk are flushed.
    pub fn append(&mut self, epoch: LeaderEpoch, end: Offset) {
        assert!(end > self.end, "a batch has a record");
        assert!(epoch >= self.last().epoch, "epochs do not decrease in a log");
        if self.epochs.last().is_none_or(|(last, _)| *last < epoch) {
            self.epochs.push((epoch, self.end));
        }
        self.end = end;
    }

    /// Adds a snapshot that this node has written.
    pub fn add_snapshot(&mut self, id: LogEnd) {
        let oldest = self.snapshots.map_or(id, |(oldest, _)| oldest);
        self.snapshots = Some((oldest, id));
    }

    /// The log begins at this snapshot from now on, and older snapshots are deleted.
    pub fn delete_before(&mut self, id: LogEnd) {
        assert!(self.start <= id.offset && id.offset <= self.end, "the snapshot is in the log");
        let newest = self.snapshots.map_or(id, |(_, newest)| newest);
        self.snapshots = Some((id, newest));
        self.start = id.offset;
        let ended = self.epochs.partition_point(|(_, start)| *start <= id.offset);
        self.epochs.drain(..ended.saturating_sub(1));
        match self.epochs.first_mut() {
            Some(_) if id.offset == self.end => self.epochs.clear(),
            Some((_, start)) => *start = id.offset.max(*start),
            None => {}
        }
    }

    /// An installed snapshot replaces the whole log.
    pub(super) fn replace_by(&mut self, id: LogEnd) {
        // Later records are not part of a running flush.
        let flushing = self.flushing.map(|_| id.offset);
        *self = LogSummary { flushing, ..LogSummary::new(Some(id)) };
    }

    /// Notes that all appended records are on disk.
    pub fn set_flushed(&mut self) {
        self.flushed = self.end;
    }

    pub fn start(&self) -> Offset {
        self.start
    }

    pub fn end(&self) -> Offset {
        self.end
    }

    /// The end of the records that are on disk.
    pub fn flushed(&self) -> Offset {
        self.flushed
    }

    pub fn is_flushed(&self) -> bool {
        self.flushed == self.end
    }

    /// The end of the log, with the epoch of its last record.
    pub fn last(&self) -> LogEnd {
        self.end_at(self.end)
    }

    /// The end of the records that a power loss leaves.
    pub(super) fn last_flushed(&self) -> LogEnd {
        self.end_at(self.flushed)
    }

    fn end_at(&self, offset: Offset) -> LogEnd {
        let epoch = self.epochs.iter().rfind(|(_, start)| *start < offset).map(|(epoch, _)| *epoch);
        let snapshot = self.snapshots.filter(|(oldest, _)| oldest.offset <= offset);
        let before = || snapshot.map_or(LeaderEpoch::ZERO, |(oldest, _)| oldest.epoch);
        LogEnd { epoch: epoch.unwrap_or_else(before), offset }
    }

    /// Returns whether a flush has to begin.
    pub(super) fn begin_flush(&mut self) -> bool {
        let begins = self.flushing.is_none() && !self.is_flushed();
        if begins {
            self.flushing = Some(self.end);
        }
        begins
    }

    pub(super) fn end_flush(&mut self) {
        self.flushed = self.flushed.max(self.flushing.take().unwrap_or_default());
    }

    /// The largest epoch up to `wanted`, with its end. An epoch above all known ones ends with the
    /// log.
    fn epoch_end(&self, wanted: LeaderEpoch) -> LogEnd {
        let after = self.epochs.partition_point(|(epoch, _)| *epoch <= wanted);
        match (after.checked_sub(1), self.epochs.get(after)) {
            (_, None) => self.last(),
            (Some(at), Some((_, next))) => LogEnd { epoch: self.epochs[at].0, offset: *next },
            (None, Some((_, first))) => match self.snapshots {
                Some((oldest, _)) if oldest.offset == *first => oldest,
                _ => LogEnd { epoch: wanted, offset: *first },
            },
        }
    }

    /// Compares the end of a follower's log with this log.
    pub(super) fn compare(&self, follower: LogEnd) -> Position {
        if let Some((oldest, newest)) = self.snapshots {
            let is_gone = follower.offset < self.start
                || follower.offset == self.start && follower.epoch != oldest.epoch
                || follower.epoch < oldest.epoch;
            // A snapshot is smaller than the log that led to it.
            if follower.offset == Offset::ZERO || is_gone {
                return Position::Snapshot(newest);
            }
        }
        if follower.offset == Offset::ZERO {
            return Position::Valid;
        }
        let end = self.epoch_end(follower.epoch);
        match end.epoch == follower.epoch && end.offset >= follower.offset {
            true => Position::Valid,
            false => Position::Diverging(end),
        }
    }

    /// The end of the records that this log shares with a leader that has returned `diverging`.
    pub(super) fn common_end(&self, diverging: LogEnd) -> Offset {
        let own = self.epoch_end(diverging.epoch);
        match own.epoch == diverging.epoch {
            true => own.offset.min(diverging.offset),
            false => own.offset,
        }
    }

    pub(super) fn truncate(&mut self, end: Offset) {
        assert!(self.start <= end && end <= self.end, "{end} is in the log");
        self.end = end;
        self.flushed = self.flushed.min(end);
        // Records that replace the removed ones are not part of a running flush.
        self.flushing = self.flushing.map(|flushing| flushing.min(end));
        self.epochs.retain(|(_, start)| *start < end);
    }
}

#[cfg(test)]
#[path = "log_summary_tests.rs"]
mod tests;
