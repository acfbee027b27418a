//! Truncating a log to an earlier end: a replica removes the records that its new leader does not
//! have.
//!
//! A crash at any step leaves the old log, or a beginning of it that reaches at least to the new end.
//! 1. Lower the recovery point on disk. Records that are appended later are not durable yet, even
//!    where the removed ones were.
//! 2. Remove later segments, the last one first. Sync the folder after each.
//! 3. Truncate the segment that contains the new end, and its indexes. Sync. Otherwise a power cut
//!    could bring removed batches back behind new ones.
//! 4. Remove the producer snapshots above the new end. Truncate the leader epoch checkpoint. It is
//!    last, because recovery can handle epochs above the end, but cannot tell a missing epoch from
//!    a damaged batch.
//!
//! **Readers.** A [`LogSlice`](super::LogSlice) that was returned before may contain removed batches.
//! The slice holds its file open, so the range stays valid after the file was deleted. After a truncation in
//! place, reads return new batches in the middle of old ones, and the receiver's checksums reveal
//! that; or the file is too short, and the sender closes the connection. Only replicas are affected,
//! because consumers read below the high watermark. Checks, flushes and compactions that were planned
//! before have no effect ([`TruncationCount`](super::truncation_count::TruncationCount)).

use std::io::{Error, ErrorKind};

use super::Log;
use super::error::{ReadError, StorageError};
use super::file_names::{
    INDEX_SUFFIX, LOG_SUFFIX, PRODUCER_SNAPSHOT_SUFFIX, TIME_INDEX_SUFFIX, TXN_INDEX_SUFFIX,
    path_in,
};
use super::producer::{ProducerStates, UnsettledMarkers};
use super::segment::Segment;
use klog_base::{Millis, Offset, with_causes};

impl Log {
    /// Removes all records at or above `end`, durably, and all that follows from them. A batch that
    /// spans `end` is removed whole, and the log ends where this batch began. Blocking.
    ///
    /// Also removes leader epochs that begin at or above `end`, even if there are no records to
    /// remove: a leader may have begun an epoch and appended nothing (KAFKA-10706).
    ///
    /// # Errors
    /// The log is unchanged if it is not offline.
    pub fn truncate_to(&mut self, end: Offset) -> Result<(), StorageError> {
        self.require_truncatable()?;
        if end >= self.end {
            self.truncate_epochs(self.end);
            return Ok(());
        }
        if end < self.start {
            return self.truncate_fully_to(end, self.os.clock.now());
        }
        let at = self.segments.partition_point(|segment| segment.base <= end.get()) - 1;
        let (position, end) = self.position_of_end(at, end).map_err(|error| self.failed(error))?;
        // A tiered log keeps the producer snapshot at its start.
        let keeps_producers = self.is_tiered() && self.segments[at].base == end.get();
        if end == self.start && !keeps_producers {
            // The last batch may begin below the start. Without it, the files would end there too.
            return self.truncate_fully_to(end, self.os.clock.now());
        }
        self.begin_truncation(end)?;
        let truncated = self.truncate_at_position(at, position, end);
        self.finish_truncation(truncated)
    }

    /// Removes all records and begins an empty log at `start`, durably. Blocking.
    ///
    /// # Errors
    /// The log is unchanged if it is not offline.
    pub fn truncate_fully_to(&mut self, start: Offset, now: Millis) -> Result<(), StorageError> {
        self.require_truncatable()?;
        if start != self.start {
            self.forget_bucket_token()?;
        }
        let base = Offset::new(self.segments[0].base);
        self.begin_truncation(base.min(start))?;
        let emptied = self.truncate_at_position(0, 0, base);
        let moved = emptied.and_then(|()| self.move_empty_log(base, start, now));
        self.finish_truncation(moved)
    }

    fn require_truncatable(&self) -> Result<(), StorageError> {
        if self.offline {
            let offline = Error::other("the log is offline because its disk failed");
            return Err(StorageError::at("truncate", &self.folder)(offline));
        }
        Ok(())
    }

    /// The position of the first batch that has records at or above `end`, and the offset where the
    /// remaining log ends.
    fn position_of_end(&self, at: usize, end: Offset) -> Result<(u64, Offset), ReadError> {
        let segment = &self.segments[at];
        let found = match segment.find(&self.files, self.disk(), end.get()) {
            Err(ReadError::BadIndex { .. }) => {
                segment.find_without_index(&self.files, end.get())?
            }
            found => found?,
        };
        let position = found.map_or(segment.size, |first| first.position);
        let near = segment.lookup(self.disk(), end.get() - 1)?;
        let near = near.map_or(0, |entry| u64::from(entry.position));
        let last =
            self.end_below(at, near, position).or_else(|_| self.end_below(at, 0, position))?;
        // A batch may begin below the log start offset.
        Ok((position, end.min(last).max(self.start)))
    }

    /// The end of the last batch between two positions. Compaction may have removed the records
    /// after it, and recovery ends the log there, too.
    fn end_below(&self, at: usize, from: u64, position: u64) -> Result<Offset, ReadError> {
        let segment = &self.segments[at];
        let (mut scan, mut end) = (segment.scan(&self.files, from)?, segment.base);
        while let Some(found) = scan.next()?.filter(|found| found.position < position) {
            end = found.last_offset + 1;
        }
        Ok(Offset::new(end.max(0)))
    }

    /// Makes plans from before void, and lowers the checkpoints of the log's directory.
    fn begin_truncation(&mut self, end: Offset) -> Result<(), StorageError> {
        self.truncations.increment();
        self.bucket.uploaded_end = self.bucket.uploaded_end.min(end);
        self.bucket.token_at = None;
        self.verifications.clear();
        self.checkpoints.as_ref().map_or(Ok(()), |checkpoints| {
            checkpoints.truncate(&*self.os.disk, &self.partition, end)
        })
    }

    fn finish_truncation(
        &mut self,
        truncated: Result<(), StorageError>,
    ) -> Result<(), StorageError> {
        // Memory and disk may differ now. The next start removes the rest, or finds the old end.
        self.offline |= truncated.is_err();
        self.assert_invariants();
        truncated
    }

    fn truncate_at_position(
        &mut self,
        at: usize,
        position: u64,
        end: Offset,
    ) -> Result<(), StorageError> {
        while self.segments.len() > at + 1 {
            self.remove_last_segment()?;
        }
        self.lower_end(end);
        let (disk, files) = (self.os.disk.clone(), self.files.clone());
        let interval = self.config.index_interval_bytes;
        let segment = &mut self.segments[at];
        let path = segment.path().clone();
        let forgotten = segment.forget_from(&files, &*disk, (position, end.get()), interval);
        forgotten.map_err(|error| self.failed(error))?;
        let file = files.get(&path)?;
        file.set_len(position).map_err(StorageError::at("truncate", &*path))?;
        file.sync_all().map_err(StorageError::at("fsync", &*path))?;
        self.segments[at].truncate_indexes(&*disk)?;
        self.remove_snapshots_from(end.plus(1))?;
        self.truncate_epochs(end);
        self.restore_producers().map_err(|error| self.failed(error))
    }

    fn lower_end(&mut self, end: Offset) {
        self.end = end;
        self.start = self.start.min(end);
        self.recovery_point = self.recovery_point.min(end);
        self.clamp_high_watermark();
    }

    /// Deletes the active segment, durably. The previous one becomes active.
    fn remove_last_segment(&mut self) -> Result<(), StorageError> {
        let Some(segment) = self.segments.pop() else { return Ok(()) };
        self.lower_end(Offset::new(segment.base));
        self.remove_segment(segment.base)?;
        self.unsynced_names.sync(&*self.os.disk, &self.folder)
    }

    /// Removes the files of a segment. Readers that have opened them can still use them.
    pub(super) fn remove_segment(&mut self, base: i64) -> Result<(), StorageError> {
        self.unsynced_names.change();
        for suffix in [
            LOG_SUFFIX,
            INDEX_SUFFIX,
            TIME_INDEX_SUFFIX,
            TXN_INDEX_SUFFIX,
            PRODUCER_SNAPSHOT_SUFFIX,
        ] {
            let path = path_in(&self.folder, base, suffix);
            self.files.forget(&path);
            let removed = self.os.disk.remove_if_there(&path);
            removed.map_err(StorageError::at("remove", path))?;
        }
        Ok(())
    }

    fn remove_snapshots_from(&mut self, first: Offset) -> Result<(), StorageError> {
        for offset in self.snapshots()?.into_iter().filter(|offset| *offset >= first.get()) {
            let path = path_in(&self.folder, offset, PRODUCER_SNAPSHOT_SUFFIX);
            self.unsynced_names.change();
            let removed = self.os.disk.remove_if_there(&path);
            removed.map_err(StorageError::at("remove", path))?;
        }
        self.unsynced_names.sync(&*self.os.disk, &self.folder)
    }

    /// Removes the leader epochs that begin at or above `end`. If the checkpoint cannot be written,
    /// the next append does it first.
    fn truncate_epochs(&mut self, end: Offset) {
        if self.epochs.truncate_from_end(end)
            && let Err(error) = self.epochs.save(&*self.os.disk)
        {
            tracing::warn!(partition = %self.partition, error = %with_causes(&error), "cannot truncate the leader epoch checkpoint; the next append does it");
        }
    }

    /// Rebuilds the producer states at the end of the log, and the markers that are not settled.
    fn restore_producers(&mut self) -> Result<(), ReadError> {
        self.producers = self.producers_at(self.end.get())?;
        self.unsettled_markers = UnsettledMarkers::none_below(self.end);
        self.find_unsettled_markers(self.settled());
        Ok(())
    }

    /// Lets a log whose only segment is empty and has the base offset `base` begin at `start`. The
    /// file is renamed, so that a crash leaves exactly one. Without segments the log would be a lost
    /// one; with two it would claim the offsets between them.
    fn move_empty_log(
        &mut self,
        base: Offset,
        start: Offset,
        now: Millis,
    ) -> Result<(), StorageError> {
        if base != start {
            let segment = Segment::empty(&self.folder, start.get());
            let old = self.segments[0].path();
            self.unsynced_names.change();
            let renamed = self.os.disk.rename(old, segment.path());
            renamed.map_err(StorageError::at("rename", &**old))?;
            self.files.forget(old);
            self.unsynced_names.sync(&*self.os.disk, &self.folder)?;
            self.segments = vec![segment];
        }
        (self.start, self.end, self.recovery_point) = (start, start, start);
        self.confirmed_start = start;
        self.stored_start = self.stored_start.min(start);
        self.high_watermark = self.high_watermark.map(|_| start);
        self.producers = ProducerStates::default();
        self.unsettled_markers = UnsettledMarkers::none_below(start);
        self.active().first_append = Some(now);
        if base != start {
            self.remove_segment(base.get())?;
        }
        self.truncate_epochs(Offset::ZERO);
        self.remove_snapshots_from(Offset::ZERO)?;
        let Some(checkpoints) = &self.checkpoints else { return Ok(()) };
        match checkpoints.lower_start(&*self.os.disk, &self.partition, start) {
            // The next checkpoint has the new start.
            Err(error) if error.is_no_room() => Ok(()),
            done => done,
        }
    }

    /// A failed read as the reason of a failed truncation.
    fn failed(&self, error: ReadError) -> StorageError {
        match error {
            ReadError::Storage(error) => error,
            other => StorageError::at("truncate", &self.folder)(Error::new(
                ErrorKind::InvalidData,
                other,
            )),
        }
    }
}
