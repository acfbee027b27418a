//! Recovery: opening a log after a clean shutdown or a crash.
//!
//! After a clean shutdown the files are trusted. After a crash all batches above the recovery point
//! are verified, and the log is truncated at the first invalid byte. Damage below the recovery
//! point is an error, and no file is changed.

mod load_segment;
mod producer_history;
mod rebuild;
mod side_files;
mod truncate;

use std::path::{Path, PathBuf};
use std::sync::Arc;

use crate::error::{OpenError, StorageError};
use crate::file_cache::FileCache;
use crate::file_names::{
    CLEANED_SUFFIX, DELETED_SUFFIX, INDEX_SUFFIX, LEADER_EPOCH_CHECKPOINT, LOG_SUFFIX,
    TIME_INDEX_SUFFIX, TMP_SUFFIX, TXN_INDEX_SUFFIX, offset_of, path_in,
};
use crate::leader_epochs::LeaderEpochs;
use crate::producer::{ProducerStates, UnsettledMarkers, VerificationStates};
use crate::segment::Segment;
use crate::truncation_count::TruncationCount;
use crate::unsynced_names::UnsyncedNames;
use crate::{Log, compaction};
use klog_base::{Offset, Order as _, TopicPartition};
use klog_config::TopicConfig;
use klog_os::Os;

/// Knowledge about a log before it is opened.
#[derive(Clone, Copy, Debug, Default)]
pub struct RecoveryStart {
    /// All records below this offset are on disk. `None` if the checkpoint is lost.
    pub recovery_point: Option<Offset>,
    /// The log start offset in the checkpoint.
    pub log_start: Offset,
    /// The last process shut down cleanly.
    pub clean: bool,
    /// The partition's folder was created just now, without a sync.
    pub is_new: bool,
    /// The whole file system was synced since the last process ended.
    pub synced: bool,
    /// An fsync has failed: data that can be read may not be on disk, even if the next fsync
    /// succeeds.
    pub fsync_failed: bool,
    /// The log has been compacted, so offsets may be missing.
    pub was_compacted: bool,
}

impl RecoveryStart {
    /// Batches that end below this offset are not verified.
    pub(super) fn trusted(&self) -> i64 {
        match self.recovery_point {
            _ if self.clean => i64::MAX,
            Some(point) => point.get(),
            None => 0,
        }
    }
}

/// The work that recovery did on a log.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct RecoveryReport {
    /// Size of the verified batches.
    pub checked_bytes: u64,
    /// Bytes removed from the end of the log.
    pub truncated_bytes: u64,
    /// Valid batches among the removed bytes, which followed an invalid one.
    pub truncated_batches: u64,
    /// Missing or damaged files that were rebuilt from the batches.
    pub rebuilt: Vec<PathBuf>,
    /// Control batches among the verified ones.
    pub markers: u64,
    /// The records from this offset up to the log start offset are gone, and no broker deleted them.
    pub missing_from: Option<Offset>,
}

impl Log {
    /// Opens the log in `folder`, or creates it.
    ///
    /// # Errors
    /// `Damaged` for damage that a power cut does not explain; `Storage` for a failed file
    /// operation.
    pub fn open(
        os: &Os,
        files: &Arc<FileCache>,
        folder: PathBuf,
        partition: TopicPartition,
        config: Arc<TopicConfig>,
        recovery: RecoveryStart,
    ) -> Result<(Log, RecoveryReport), OpenError> {
        let mut unsynced_names = UnsyncedNames::default();
        let bases = if recovery.is_new {
            Vec::new()
        } else {
            os.disk.create_dir_all(&folder).map_err(StorageError::at("create", &folder))?;
            compaction::finish_swaps(&*os.disk, &folder)?;
            remove_leftovers(os, &folder, &mut unsynced_names)?
        };
        let mut log = Log {
            os: os.clone(),
            files: files.clone(),
            epochs: LeaderEpochs::empty(folder.join(LEADER_EPOCH_CHECKPOINT)),
            folder,
            partition,
            config,
            segments: Vec::new(),
            start: recovery.log_start,
            confirmed_start: Offset::ZERO,
            stored_start: Offset::ZERO,
            end: Offset::ZERO,
            high_watermark: None,
            recovery_point: Offset::ZERO,
            producers: ProducerStates::default(),
            unsettled_markers: UnsettledMarkers::default(),
            verifications: VerificationStates::default(),
            jitter_ms: 0,
            was_compacted: recovery.was_compacted,
            pending_deletes: Vec::new(),
            unsynced_names,
            offline: false,
            has_undone_write: false,
            truncations: TruncationCount::default(),
            checkpoints: None,
            bucket: Default::default(),
            appended_bytes: 0,
            metrics: Arc::default(),
        };
        let mut recovered = RecoveryReport::default();
        if recovery.is_new {
            log.unsynced_names.change_whole();
            log.segments.push(Segment::empty(&log.folder, 0));
            log.jitter_ms = log.draw_jitter();
            return Ok((log, recovered));
        }
        log.load_segments(&bases, recovery, &mut recovered)?;
        log.load_epochs(&mut recovered)?;
        recovered.missing_from.take_if(|_| recovery.log_start >= log.start || bases.is_empty());
        if let Some(from) = recovered.missing_from {
            tracing::warn!(partition = %log.partition, %from, to = %log.start, "the first segments of the log are missing; `klog topics trim` deletes records on all replicas");
        }
        log.load_producers()?;
        match log.unsynced_recovery_point(recovery, &recovered) {
            Some(point) => {
                log.unsynced_names.change();
                log.recovery_point = point;
                // The last process may have undone a write.
                log.has_undone_write = true;
            }
            None => log.make_durable(&bases, recovery)?,
        }
        // Recovery has read the beginning of each leader epoch, and the batches of producers.
        log.segments.iter().rev().skip(1).for_each(|sealed| files.forget(sealed.path()));
        log.confirmed_start = log.start;
        log.stored_start = log.start;
        log.unsettled_markers = UnsettledMarkers::none_below(log.end);
        log.jitter_ms = log.draw_jitter();
        log.assert_invariants();
        Ok((log, recovered))
    }

    fn load_segments(
        &mut self,
        bases: &[i64],
        recovery: RecoveryStart,
        recovered: &mut RecoveryReport,
    ) -> Result<(), OpenError> {
        self.segments.clear();
        for (at, base) in bases.iter().enumerate() {
            let next = bases.get(at + 1).copied();
            let (segment, fault) = self.load_segment(*base, next, recovery, recovered)?;
            if next.is_some() {
                // Most sealed segments are not read soon, and there may be thousands.
                self.files.forget(segment.path());
            }
            self.segments.push(segment);
            if let Some(fault) = fault {
                self.truncate_at(fault, &bases[at + 1..], recovery, recovered)?;
                break;
            }
        }
        let point = recovery
            .recovery_point
            .filter(|point| self.end < *point || (recovery.clean && self.end > *point));
        if let Some(point) = point.filter(|_| !bases.is_empty()) {
            self.refuse_end_mismatch(recovery)?;
            if self.end < point {
                tracing::error!(partition = %self.partition, end = %self.end, recovery_point = %point,
                    "the log ends below its recovery point: the checkpoint is wrong, or records that were on disk are lost");
            }
            // Start again without any trusted data.
            let nothing = RecoveryStart { recovery_point: None, clean: false, ..recovery };
            return self.load_segments(bases, nothing, recovered);
        }
        if let Some(end) =
            recovery.recovery_point.filter(|end| bases.is_empty() && *end > self.start)
        {
            let folder = self.folder.display();
            tracing::error!(partition = %self.partition, %folder, start = %self.start, %end,
                "the log is gone: it was on disk, and none of its segments is left; it continues empty at its old end offset; \
                 if there is a copy, stop klog and restore it before more records are written");
            self.start = end;
        }
        let first = bases.first().copied().unwrap_or(self.start.get());
        if self.end.get() > first
            && self.start > self.end
            && !self.epochs_confirm_start(self.start)?
        {
            tracing::warn!(partition = %self.partition, start = %self.start, end = %self.end,
                "ignored the log start checkpoint: its offset is above the end of the log");
            self.start = Offset::ZERO;
        }
        self.start = self.start.max(Offset::new(first));
        if self.segments.is_empty() || self.end < self.start {
            self.start_empty()?;
        }
        Ok(())
    }

    /// Begins an empty segment at the log start offset, because no readable record is left.
    fn start_empty(&mut self) -> Result<(), StorageError> {
        let bases: Vec<i64> = self.segments.drain(..).map(|segment| segment.base).collect();
        bases.iter().rev().try_for_each(|base| self.remove_segment(*base))?;
        self.unsynced_names.sync(&*self.os.disk, &self.folder)?;
        self.segments.push(Segment::empty(&self.folder, self.start.get()));
        if self.start > Offset::ZERO {
            // If the checkpoint is lost, the name of this file gives the log start offset.
            let files = self.files.clone();
            self.active().file(&files)?;
            self.unsynced_names.change();
        }
        self.end = self.start;
        Ok(())
    }

    /// Returns the recovery point if the records above it can be served now and synced by the next
    /// flush, as before the crash.
    ///
    /// This is not possible if `flush.messages` promises durability, or after one of these:
    /// - Recovery has changed files. A truncated batch could come back behind newer ones.
    /// - There is a transaction marker above the recovery point. A power cut would open the
    ///   transaction again.
    /// - An fsync has failed. A later success proves nothing.
    fn unsynced_recovery_point(
        &self,
        recovery: RecoveryStart,
        recovered: &RecoveryReport,
    ) -> Option<Offset> {
        let RecoveryReport { truncated_bytes, rebuilt, markers, .. } = recovered;
        let promises = self.config.flush_messages != i64::MAX;
        let changed =
            self.unsynced_names.pending().is_some() || *truncated_bytes > 0 || !rebuilt.is_empty();
        let is_needed = promises || changed || *markers > 0 || recovery.fsync_failed;
        let is_done = recovery.clean || recovery.synced;
        recovery.recovery_point.filter(|point| *point < self.end && !is_needed && !is_done)
    }

    /// Syncs the log and raises the recovery point to its end.
    fn make_durable(&mut self, bases: &[i64], recovery: RecoveryStart) -> Result<(), StorageError> {
        let from = recovery.trusted();
        if !recovery.clean && (!recovery.synced || recovery.fsync_failed) {
            self.unsynced_names.change();
            // A new log has no files yet.
            if !bases.is_empty() {
                self.plan_above(from)?.run()?;
            }
            if recovery.fsync_failed {
                self.renew_snapshots(from)?;
            }
        }
        self.unsynced_names.sync(&*self.os.disk, &self.folder)?;
        self.recovery_point = self.end;
        Ok(())
    }
}

/// Removes files that an interrupted deletion or write has left. Returns the base offsets of the
/// segments.
fn remove_leftovers(
    os: &Os,
    folder: &Path,
    names: &mut UnsyncedNames,
) -> Result<Vec<i64>, StorageError> {
    let disk = &*os.disk;
    let (mut bases, mut indexes) = (Vec::new(), Vec::new());
    let remove = |path: PathBuf| disk.remove_file(&path).map_err(StorageError::at("remove", path));
    for entry in disk.list(folder).map_err(StorageError::at("list", folder))? {
        let ends_with = |suffix: &&str| entry.name.ends_with(suffix);
        if [DELETED_SUFFIX, TMP_SUFFIX, CLEANED_SUFFIX].iter().any(ends_with) {
            remove(folder.join(&entry.name))?;
        } else if let Some(base) = offset_of(&entry.name, LOG_SUFFIX) {
            bases.push(base);
        } else if let Some(suffix) = INDEXES.iter().find(|suffix| ends_with(suffix)) {
            indexes.extend(offset_of(&entry.name, suffix).map(|base| (base, *suffix)));
        }
    }
    bases.order();
    // An index without a segment would be taken for that of a later segment with the same base
    // offset.
    for (base, suffix) in indexes.iter().filter(|(base, _)| bases.binary_search(base).is_err()) {
        remove(path_in(folder, *base, suffix))?;
        names.change();
    }
    Ok(bases)
}

const INDEXES: [&str; 3] = [INDEX_SUFFIX, TIME_INDEX_SUFFIX, TXN_INDEX_SUFFIX];
