//! Replacing segments by a compacted one, as Kafka's `LocalLog.replaceSegments` does. A crash at
//! any step leaves either the old segments or the new one.
//!
//! 1. Rename `.cleaned` to `.swap`, the `.log` file last. Sync.
//! 2. Rename the old files to `.deleted`. Sync.
//! 3. Remove the suffix `.swap`. Sync.

use super::write::{CleanedSegment, SUFFIXES};
use crate::Log;
use crate::error::StorageError;
use crate::file_names::{
    CLEANED_SUFFIX, LOG_SUFFIX, PRODUCER_SNAPSHOT_SUFFIX, SWAP_SUFFIX, TXN_INDEX_SUFFIX, path_in,
};
use klog_base::Millis;

/// The result of [`Log::replace_segments`].
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Replacement {
    Done,
    /// The old segments have changed: retention, a deletion or a truncation came first.
    Outdated,
}

impl Log {
    /// Replaces the segments from which `group` was compacted.
    ///
    /// # Errors
    /// The log is offline. The next start completes or undoes the replacement.
    pub fn replace_segments(
        &mut self,
        group: &CleanedSegment,
        now: Millis,
    ) -> Result<Replacement, StorageError> {
        let first = self.segments.iter().position(|segment| segment.base == group.segment.base);
        let is_valid = !self.offline && !group.truncations.is_outdated();
        let Some(first) = first.filter(|_| is_valid) else { return Ok(Replacement::Outdated) };
        let old = self.segments[first..].iter().map(|segment| (segment.base, segment.version));
        if !old.take(group.replaces.len()).eq(group.replaces.iter().copied()) {
            return Ok(Replacement::Outdated);
        }
        let swapped = self.swap(group, now);
        if swapped.is_err() {
            self.offline = true;
            swapped?;
        }
        let mut segment = group.segment.after_rename(&self.folder);
        segment.version = group.replaces[0].1 + 1;
        self.segments.splice(first..first + group.replaces.len(), [segment]);
        self.assert_invariants();
        Ok(Replacement::Done)
    }

    fn swap(&mut self, group: &CleanedSegment, now: Millis) -> Result<(), StorageError> {
        let base = group.segment.base;
        self.unsynced_names.sync(self.disk(), &self.folder)?;
        for suffix in SUFFIXES {
            if suffix != TXN_INDEX_SUFFIX || group.has_transactions {
                self.rename(
                    base,
                    &format!("{suffix}{CLEANED_SUFFIX}"),
                    &format!("{suffix}{SWAP_SUFFIX}"),
                )?;
            }
        }
        self.sync_renamed()?;
        let due = now.0.saturating_add(self.config.file_delete_delay_ms);
        for (old, _) in &group.replaces {
            self.files.forget(&path_in(&self.folder, *old, LOG_SUFFIX));
            let snapshot = (*old != base).then_some(PRODUCER_SNAPSHOT_SUFFIX);
            for suffix in SUFFIXES.into_iter().chain(snapshot) {
                self.schedule_file_delete(*old, suffix, due)?;
            }
        }
        self.sync_renamed()?;
        for suffix in SUFFIXES.into_iter().rev() {
            if suffix != TXN_INDEX_SUFFIX || group.has_transactions {
                self.rename(base, &format!("{suffix}{SWAP_SUFFIX}"), suffix)?;
            }
        }
        self.sync_renamed()
    }

    fn sync_renamed(&mut self) -> Result<(), StorageError> {
        self.unsynced_names.change();
        self.unsynced_names.sync(self.disk(), &self.folder)
    }

    fn rename(&self, base: i64, from: &str, to: &str) -> Result<(), StorageError> {
        let from = path_in(&self.folder, base, from);
        let renamed = self.os.disk.rename(&from, &path_in(&self.folder, base, to));
        renamed.map_err(StorageError::at("rename", from))
    }

    /// Removes files of an interrupted compaction. Recovery would undo a later replacement because
    /// of them.
    pub(super) fn remove_cleaned_files(&self) -> Result<(), StorageError> {
        let disk = self.disk();
        for entry in disk.list(&self.folder).map_err(StorageError::at("list", &self.folder))? {
            if entry.name.ends_with(CLEANED_SUFFIX) {
                let path = self.folder.join(&entry.name);
                disk.remove_file(&path).map_err(StorageError::at("remove", path))?;
            }
        }
        Ok(())
    }
}
