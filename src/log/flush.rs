//! Making a log durable, without holding its lock during the fsync.

use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use super::Log;
use super::dir::DirMetrics;
use super::error::StorageError;
use super::file_names::{PRODUCER_SNAPSHOT_SUFFIX, path_in};
use super::index::TxnIndexState;
use super::truncation_count::SeenTruncations;
use super::unsynced_names::NameSync;
use klog_base::Offset;
use klog_os::{Disk, DiskFile, OpenMode};

/// How far a log is durable once its file system is synced.
#[derive(Debug)]
pub struct FlushPoint {
    names: Option<NameSync>,
    up_to: Offset,
    truncations: SeenTruncations,
}

/// The syncs that make a log durable up to an offset.
#[derive(Debug)]
pub struct FlushPlan {
    files: Vec<(PathBuf, Arc<dyn DiskFile>)>,
    /// Indexes of sealed segments and producer snapshots.
    beside: Vec<PathBuf>,
    names: Option<NameSync>,
    folder: PathBuf,
    disk: Arc<dyn Disk>,
    up_to: Offset,
    truncations: SeenTruncations,
    metrics: Arc<DirMetrics>,
}

impl FlushPlan {
    /// The log is durable up to this offset after the plan has run. Call this under the log's lock:
    /// after a truncation the offset is 0, because other records may have replaced those that were
    /// synced.
    pub fn up_to(&self) -> Offset {
        if self.truncations.is_outdated() { Offset::ZERO } else { self.up_to }
    }

    /// The log's folder when the plan was made.
    pub fn folder(&self) -> &Path {
        &self.folder
    }

    /// Blocking. Call it without the log's lock.
    ///
    /// # Errors
    /// A failed fsync is final: the kernel may have dropped the pages, so a retry that succeeds
    /// proves nothing.
    pub fn run(&self) -> Result<(), StorageError> {
        let metrics = &*self.metrics;
        metrics.flush(|| {
            for (path, file) in &self.files {
                metrics.sync(|| file.sync_data()).map_err(StorageError::at("fdatasync", path))?;
            }
            self.beside.iter().try_for_each(|path| self.sync_if_there(path))?;
            let Some(names) = &self.names else { return Ok(()) };
            metrics.sync(|| names.sync(&*self.disk, &self.folder))
        })
    }

    /// Retention may have deleted the file in the meantime, and most segments have no transaction
    /// index.
    fn sync_if_there(&self, path: &Path) -> Result<(), StorageError> {
        match self.disk.open(path, OpenMode::Read) {
            Ok(file) => {
                self.metrics.sync(|| file.sync_data()).map_err(StorageError::at("fdatasync", path))
            }
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(()),
            Err(error) => Err(StorageError::at("open", path)(error)),
        }
    }
}

impl Log {
    /// Number of records above the recovery point.
    pub fn unflushed(&self) -> i64 {
        self.end.get() - self.recovery_point.get()
    }

    /// The end of the log; `None` if the log is durable. Pass it to [`Log::flushed_by_syncfs`]
    /// after a sync of the whole file system that began later.
    pub fn flush_point(&self) -> Option<FlushPoint> {
        let point = || FlushPoint {
            names: self.unsynced_names.pending(),
            up_to: self.end,
            truncations: self.truncations.seen(),
        };
        self.has_unflushed().then(point)
    }

    /// Call this after the whole file system was synced.
    pub fn flushed_by_syncfs(&mut self, point: &FlushPoint) {
        if let Some(names) = point.names.as_ref().filter(|_| !self.offline) {
            names.are_synced();
        }
        if !point.truncations.is_outdated() {
            self.flushed(point.up_to);
        }
    }

    /// A segment was sealed since the last flush.
    pub fn has_unflushed_seal(&self) -> bool {
        self.first_unflushed(self.recovery_point.get()) + 1 < self.segments.len()
    }

    /// After a failed fsync the page cache may have lost data that was not on disk. The indexes of
    /// sealed segments have no other copy, so they are verified before they are used again.
    pub(super) fn mark_unflushed_unverified(&mut self) {
        let first = self.first_unflushed(self.recovery_point.get());
        let sealed = self.segments.len() - 1;
        for segment in &mut self.segments[first..sealed] {
            segment.mark_indexes_unverified();
            segment.txn_index_state = TxnIndexState::found();
        }
    }

    fn has_unflushed(&self) -> bool {
        self.unflushed() > 0 || self.has_unflushed_seal()
    }

    /// The first segment that may have data that is not on disk. A segment that ends exactly at the
    /// recovery point counts: it may have been flushed before it was sealed, when its indexes were
    /// incomplete.
    fn first_unflushed(&self, recovery_point: i64) -> usize {
        self.segments[1..].partition_point(|next| next.base < recovery_point)
    }

    /// The syncs that make all records durable; `None` if they are.
    pub fn flush_plan(&self) -> Result<Option<FlushPlan>, StorageError> {
        match self.has_unflushed() {
            true => self.plan_above(self.recovery_point.get()).map(Some),
            false => Ok(None),
        }
    }

    /// The syncs that make all records above `recovery_point` durable.
    pub(super) fn plan_above(&self, recovery_point: i64) -> Result<FlushPlan, StorageError> {
        let first = self.first_unflushed(recovery_point);
        let (mut files, mut beside) = (Vec::new(), Vec::new());
        let active = self.segments.len() - 1;
        for (at, segment) in self.segments.iter().enumerate().skip(first) {
            files.push((segment.path().to_path_buf(), segment.file(&self.files)?));
            if at < active {
                beside.extend(segment.index_paths());
            }
            // The roll that began this segment also wrote a snapshot.
            if segment.base >= recovery_point && segment.base > 0 {
                beside.push(path_in(&self.folder, segment.base, PRODUCER_SNAPSHOT_SUFFIX));
            }
        }
        Ok(FlushPlan {
            files,
            beside,
            names: self.unsynced_names.pending(),
            folder: self.folder.clone(),
            disk: self.os.disk.clone(),
            up_to: self.end,
            truncations: self.truncations.seen(),
            metrics: self.metrics.clone(),
        })
    }

    /// The syncs that make all file names of the log durable; `None` if they are.
    pub fn names_plan(&self) -> Option<FlushPlan> {
        self.unsynced_names.pending().map(|names| FlushPlan {
            files: Vec::new(),
            beside: Vec::new(),
            names: Some(names),
            folder: self.folder.clone(),
            disk: self.os.disk.clone(),
            up_to: self.recovery_point,
            truncations: self.truncations.seen(),
            metrics: self.metrics.clone(),
        })
    }

    /// Raises the recovery point. An offline log ignores the call: after a failed fsync, a later
    /// success proves nothing.
    pub fn flushed(&mut self, up_to: Offset) {
        if self.offline {
            return;
        }
        let first = self.first_unflushed(self.recovery_point.get());
        self.recovery_point = self.recovery_point.max(up_to).min(self.end);
        // Nothing is written to these any more. A replica that catches up seals one after the other.
        let durable = self.segments.iter().take(self.first_unflushed(self.recovery_point.get()));
        durable.skip(first).for_each(|segment| self.files.forget(segment.path()));
        self.unsettled_markers.settle(self.settled());
        self.assert_invariants();
        // With its indexes on disk, recovery need not scan the active segment. A failure costs only
        // that time.
        if self.active().offset_index.live_bytes() == 0 {
            return;
        }
        let disk = self.os.disk.clone();
        if let Err(error) = self.active().write_indexes(&*disk) {
            tracing::debug!(partition = %self.partition, %error, "cannot write the indexes");
        }
    }

    /// Syncs the names of the files in the log's folder, and of the folder itself.
    ///
    /// # Errors
    /// A failed fsync is final for the log directory.
    pub fn sync_names(&self) -> Result<(), StorageError> {
        self.unsynced_names.sync(self.disk(), &self.folder)
    }
}
