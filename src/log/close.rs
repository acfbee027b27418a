//! Clean shutdown of a log, alone or together with all others of its directory.
//!
//! Closing many logs one by one would take several syncs for each. [`Log::close_unsynced`] on all
//! of them, a sync of the file system, [`Log::name_snapshot`] on all, and a second sync do the
//! same.

use std::path::PathBuf;

use super::Log;
use super::error::StorageError;
use super::file_names::{PRODUCER_SNAPSHOT_SUFFIX, TMP_SUFFIX, path_in};
use super::producer::snapshot;
use klog_base::Offset;

impl Log {
    /// Clean shutdown: makes the log, its indexes and a producer snapshot durable. The log accepts
    /// no further appends.
    pub fn close(&mut self) -> Result<(), StorageError> {
        let disk = self.os.disk.clone();
        self.offline = true;
        if self.end == Offset::ZERO {
            // Without an append there is no file.
            return Ok(());
        }
        self.active().finish(&*disk)?;
        self.sync_active()?;
        self.active().seal();
        if let Some(plan) = self.flush_plan()? {
            plan.run()?;
            self.recovery_point = plan.up_to();
        }
        let path = path_in(&self.folder, self.end.get(), PRODUCER_SNAPSHOT_SUFFIX);
        snapshot::write(&*disk, &path, &self.producers)
    }

    /// Writes the same files as [`Log::close`], without a sync, and the producer snapshot under a
    /// temporary name. The log accepts no further appends. Sync the file system next, then call
    /// [`Log::name_snapshot`].
    ///
    /// # Errors
    /// The log is not closed.
    pub fn close_unsynced(&mut self) -> Result<(), StorageError> {
        let disk = self.os.disk.clone();
        self.offline = true;
        if self.end == Offset::ZERO {
            // Without an append there is no file.
            return Ok(());
        }
        self.active().finish(&*disk)?;
        self.active().seal();
        let unsynced = self.unsynced_snapshot_path();
        snapshot::write_unsynced(&*disk, &unsynced, &self.producers)
    }

    /// Renames the producer snapshot once its content is on disk: a power cut must not leave the
    /// final name with lost content. Another sync makes the new name durable.
    pub fn name_snapshot(&mut self) -> Result<(), StorageError> {
        if self.end == Offset::ZERO {
            return Ok(());
        }
        self.recovery_point = self.end;
        let unsynced = self.unsynced_snapshot_path();
        let path = path_in(&self.folder, self.end.get(), PRODUCER_SNAPSHOT_SUFFIX);
        self.os.disk.rename(&unsynced, &path).map_err(StorageError::at("rename", unsynced))
    }

    /// Temporary name of the snapshot while its content may not be on disk. The next start removes
    /// it.
    fn unsynced_snapshot_path(&self) -> PathBuf {
        let suffix = format!("{PRODUCER_SNAPSHOT_SUFFIX}{TMP_SUFFIX}");
        path_in(&self.folder, self.end.get(), &suffix)
    }
}
