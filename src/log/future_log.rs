//! Replacing a log by its copy in another log directory. The copy is a follower
//! ([`Log::append_as_follower`]) until both have the same records.

use std::path::PathBuf;

use super::Log;
use super::error::StorageError;
use super::file_names::LEADER_EPOCH_CHECKPOINT;
use super::tiering::BucketState;
use super::truncation_count::SeenTruncations;
use klog_base::{Millis, Offset};

impl Log {
    /// Tells later whether the log was truncated or replaced since this call. File ranges that were
    /// found before may then have other records.
    pub fn truncations(&self) -> SeenTruncations {
        self.truncations.seen()
    }

    /// Makes this copy of `current` durable up to its end, with all leader epochs: also those that
    /// have no records. Blocking.
    ///
    /// # Errors
    /// The copy's disk failed.
    pub fn prepare_to_replace(&mut self, current: &Log) -> Result<(), StorageError> {
        self.delete_pending_files(Millis(i64::MAX))?;
        self.epochs.copy(&current.epochs, &*self.os.disk)?;
        if current.is_tiered() && current.relies_on_bucket() {
            self.mark_bucket()?;
            let token = current.bucket_token().unwrap_or_default();
            self.set_bucket_token(current.bucket.uploaded_end, &token);
        }
        self.flush_all()?;
        self.sync_names()
    }

    /// Makes all records durable. Blocking: for a log that no other thread needs meanwhile.
    ///
    /// # Errors
    /// A failed fsync is final for the log directory.
    pub fn flush_all(&mut self) -> Result<(), StorageError> {
        if let Some(plan) = self.flush_plan()? {
            plan.run()?;
            self.flushed(plan.up_to());
        }
        Ok(())
    }

    /// Takes the place of `current`, which has the same records: continues with its producers, its
    /// high watermark and its config. Whatever was planned for `current` becomes void.
    pub fn replace(&mut self, current: &mut Log) {
        assert!((self.start, self.end) == (current.start, current.end));
        current.truncations.increment();
        self.config = current.config.clone();
        self.high_watermark = current.high_watermark;
        self.producers = std::mem::take(&mut current.producers);
        self.verifications = std::mem::take(&mut current.verifications);
        self.unsettled_markers = std::mem::take(&mut current.unsettled_markers);
        self.unsettled_markers.settle(self.settled());
        self.was_compacted |= current.was_compacted;
        self.appended_bytes = current.appended_bytes;
        self.bucket = BucketState {
            is_marked: false,
            token_at: None,
            uploaded_end: Offset::ZERO,
            ..current.bucket
        };
        self.assert_invariants();
    }

    /// Notes the new name of the log's folder.
    pub(super) fn set_folder(&mut self, folder: PathBuf) {
        self.files.forget_folders(&klog_base::HashSet::from_iter([self.folder.clone()]));
        self.segments.iter_mut().for_each(|segment| segment.set_folder(&folder));
        self.epochs.set_path(folder.join(LEADER_EPOCH_CHECKPOINT));
        self.folder = folder;
    }
}
