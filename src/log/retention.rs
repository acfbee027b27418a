//! Deletion of whole segments: by age, by size, or below the log start offset.
//!
//! Files are renamed at once and removed after `file.delete.delay.ms`.

use std::path::PathBuf;

use super::Log;
use super::deletion::{Deletion, DeletionReason};
use super::error::{ReadError, StorageError};
use super::file_names::{
    DELETED_SUFFIX, INDEX_SUFFIX, LOG_SUFFIX, PRODUCER_SNAPSHOT_SUFFIX, TIME_INDEX_SUFFIX,
    TXN_INDEX_SUFFIX, path_in,
};
use super::segment::{LargestTimestamp, Segment};
use klog_base::{Millis, Offset, with_causes};

impl Log {
    /// Deletes up to `most` segments that the topic's configuration no longer keeps.
    ///
    /// Syncs the folder between two deletions, and before the first one if [`Log::names_plan`] is
    /// not empty.
    pub fn enforce_retention(
        &mut self,
        now: Millis,
        most: usize,
    ) -> Result<Deletion, StorageError> {
        let mut deletion = Deletion::from(self.start);
        while deletion.segments < most
            && let Some(reason) = self.due_for_deletion(now)?
        {
            if self.segments.len() == 1 {
                // The newest segment of an offline log stays.
                if self.is_offline() {
                    break;
                }
                self.roll()?;
            }
            let bytes = self.segments[0].size;
            self.retire_first_segment(now)?;
            deletion.add_segment(bytes, self.start, reason);
        }
        Ok(deletion)
    }

    /// Why the first segment has to be deleted now; `None` if it stays. In the order of Kafka's
    /// `UnifiedLog.deleteOldSegments`.
    pub fn due_for_deletion(&self, now: Millis) -> Result<Option<DeletionReason>, StorageError> {
        let next = self.segments.get(1).map(|next| next.base);
        if next.is_some_and(|next| next <= self.start.get()) {
            return Ok(Some(DeletionReason::Start(self.start)));
        }
        if self.is_tiered() && next.map_or(self.end, Offset::new) > self.bucket.uploaded_end {
            return Ok(None);
        }
        self.exceeds_local_retention(now)
    }

    /// The limit that the first segment exceeds. In a tiered log it may still wait for its upload.
    pub fn exceeds_local_retention(
        &self,
        now: Millis,
    ) -> Result<Option<DeletionReason>, StorageError> {
        let (first, next) = (&self.segments[0], self.segments.get(1).map(|next| next.base));
        let (retention_ms, retention_bytes) = self.config.local_retention();
        if next.is_none() && first.size == 0 {
            return Ok(None);
        }
        // Records above the high watermark may still be replaced by those of a new leader.
        if next.map_or(self.end, Offset::new) > self.high_watermark() {
            return Ok(None);
        }
        let rest = self.size_bytes().saturating_sub(first.size);
        if u64::try_from(retention_bytes).is_ok_and(|kept| rest >= kept) {
            return Ok(Some(DeletionReason::Size { retention_bytes }));
        }
        // An unverified time index must not cost records: see `check_before_retention`.
        if !first.max_timestamp_is_verified {
            return Ok(None);
        }
        let expired = self.expired(first, now)?;
        Ok(expired.map(|largest_timestamp| DeletionReason::Age { largest_timestamp, retention_ms }))
    }

    /// The largest timestamp of a segment, if it is older than `retention.ms`.
    pub(super) fn expired(
        &self,
        segment: &Segment,
        now: Millis,
    ) -> Result<Option<LargestTimestamp>, StorageError> {
        let (retention_ms, _) = self.config.local_retention();
        if retention_ms < 0 {
            return Ok(None);
        }
        let mut newest = segment.largest_timestamp(&self.files)?;
        // The bucket keeps a record with a future timestamp, so the disk need not (KAFKA-20609).
        let is_uploading = self.is_tiered() && !self.config.tiering.copy_disable;
        if is_uploading && newest.is_some_and(|newest| newest.at() > now) {
            newest = segment.modification_time(&self.files)?;
        }
        Ok(newest.filter(|newest| now.0.saturating_sub(newest.at().0) > retention_ms))
    }

    fn retire_first_segment(&mut self, now: Millis) -> Result<(), StorageError> {
        let next = self.segments[1].base;
        self.raise_start(Offset::new(next))?;
        self.delete_first_segment(now)
    }

    /// Renames the files of the first segment and removes it from the log.
    ///
    /// Earlier renames, and the segment that a roll began, are synced first. Otherwise a power cut
    /// could keep an older segment without the newer ones, or leave none at all.
    fn delete_first_segment(&mut self, now: Millis) -> Result<(), StorageError> {
        self.unsynced_names.sync(self.disk(), &self.folder)?;
        let base = self.segments[0].base;
        let due = now.0.saturating_add(self.config.file_delete_delay_ms);
        self.unsynced_names.change();
        self.schedule_file_delete(base, LOG_SUFFIX, due)?;
        let segment: Segment = self.segments.remove(0);
        self.files.forget(segment.path());
        let others = [INDEX_SUFFIX, TIME_INDEX_SUFFIX, TXN_INDEX_SUFFIX, PRODUCER_SNAPSHOT_SUFFIX];
        others.iter().try_for_each(|suffix| self.schedule_file_delete(base, suffix, due))
    }

    pub(super) fn schedule_file_delete(
        &mut self,
        base: i64,
        suffix: &str,
        due: i64,
    ) -> Result<(), StorageError> {
        let from = path_in(&self.folder, base, suffix);
        let mut to = from.clone().into_os_string();
        to.push(DELETED_SUFFIX);
        let to = PathBuf::from(to);
        match self.os.disk.rename(&from, &to) {
            Ok(()) => {
                self.pending_deletes.push((to, due));
                self.metrics.pending_deletes.lock().insert(self.partition.clone());
            }
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => {}
            Err(error) => return Err(StorageError::at("rename", from)(error)),
        }
        Ok(())
    }

    pub(super) fn raise_start(&mut self, start: Offset) -> Result<(), StorageError> {
        // A log start offset in the checkpoint is only valid while the partition's folder exists.
        self.unsynced_names.sync_whole(self.disk(), &self.folder)?;
        self.start = self.start.max(start);
        self.clamp_high_watermark();
        self.confirm_start();
        self.assert_invariants();
        Ok(())
    }

    /// Truncates the leader epoch checkpoint to the log start offset. Returns the highest start
    /// that it confirms; the log start checkpoint may not have a higher one.
    ///
    /// If a power cut takes the end of the log below its start, only the leader epochs can confirm
    /// the log start checkpoint. A failure is logged and repeated next time, because a full disk
    /// must not prevent deletions.
    pub fn confirm_start(&mut self) -> Offset {
        if self.confirmed_start < self.start {
            self.epochs.truncate_from_start(self.start);
            match self.epochs.save(&*self.os.disk) {
                Ok(()) => self.confirmed_start = self.start,
                Err(error) => {
                    tracing::warn!(partition = %self.partition, error = %with_causes(&error), "cannot truncate the leader epoch checkpoint; retrying later");
                }
            }
        }
        self.confirmed_start
    }

    /// Notes the log start offset that the directory's checkpoint has.
    pub fn set_stored_start(&mut self, start: Offset) {
        self.stored_start = start;
    }

    /// The log start offset that a restart would find. Only the checkpoint has one that lies inside
    /// a segment.
    pub fn lasting_start(&self) -> Offset {
        self.stored_start.max(self.first_base()).min(self.start)
    }

    /// Some renamed files are not removed yet.
    pub fn has_pending_deletes(&self) -> bool {
        !self.pending_deletes.is_empty()
    }

    /// Removes renamed files whose `file.delete.delay.ms` has passed.
    pub fn delete_pending_files(&mut self, now: Millis) -> Result<(), StorageError> {
        let due = self.pending_deletes.iter().take_while(|(_, due)| *due <= now.0).count();
        for (path, _) in self.pending_deletes.drain(..due) {
            let removed = self.os.disk.remove_if_there(&path);
            removed.map_err(StorageError::at("remove", path))?;
        }
        Ok(())
    }

    /// Raises the log start offset to `before`, and deletes the segments below it (KIP-107).
    ///
    /// # Errors
    /// `OutOfRange` if `before` is above the high watermark; `Storage` as for any file.
    pub fn delete_records(&mut self, before: Offset, now: Millis) -> Result<Deletion, ReadError> {
        let mut deletion = Deletion::from(self.start);
        let end = self.high_watermark();
        if before > end {
            return Err(ReadError::OutOfRange { wanted: before, start: self.start, end });
        }
        if before <= self.start {
            return Ok(deletion);
        }
        self.raise_start(before)?;
        deletion.raise(before);
        while self.segments.get(1).is_some_and(|next| next.base <= before.get()) {
            let bytes = self.segments[0].size;
            self.delete_first_segment(now)?;
            deletion.add_segment(bytes, before, DeletionReason::Start(before));
        }
        Ok(deletion)
    }
}

#[cfg(test)]
#[path = "retention_tests.rs"]
mod tests;
