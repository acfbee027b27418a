//! Tracks whether the file names in a log's folder are on disk. A synced file is lost if its name
//! is not synced.

use std::io::ErrorKind;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use super::error::StorageError;
use super::file_names::{LEADER_EPOCH_CHECKPOINT, PARTITION_METADATA};
use klog_os::{Disk, OpenMode};

/// Counts changes of file names in a folder. `synced` is the last change that is on disk.
#[derive(Debug, Default)]
pub(crate) struct UnsyncedNames {
    changed: u64,
    /// The last change that needs more than a sync of the folder.
    whole: u64,
    synced: Arc<AtomicU64>,
}

impl UnsyncedNames {
    /// Call this after a file was created, renamed or removed.
    pub(crate) fn change(&mut self) {
        self.changed += 1;
    }

    /// Call this after the folder itself was created, or a small file in it was written without a
    /// sync.
    pub(crate) fn change_whole(&mut self) {
        self.change();
        self.whole = self.changed;
    }

    /// The sync that makes all changes durable; `None` if they are.
    pub(crate) fn pending(&self) -> Option<NameSync> {
        let synced = self.synced.load(Ordering::Acquire);
        let whole = self.whole > synced;
        (self.changed > synced).then(|| NameSync {
            upto: self.changed,
            whole,
            synced: self.synced.clone(),
        })
    }

    /// # Errors
    /// A failed fsync is final for the log directory.
    pub(crate) fn sync(&self, disk: &dyn Disk, folder: &Path) -> Result<(), StorageError> {
        self.pending().map_or(Ok(()), |pending| pending.sync(disk, folder))
    }

    /// Like [`UnsyncedNames::sync`], but only if the folder itself may not be on disk.
    ///
    /// # Errors
    /// As [`UnsyncedNames::sync`].
    pub(crate) fn sync_whole(&self, disk: &dyn Disk, folder: &Path) -> Result<(), StorageError> {
        let pending = self.pending().filter(|pending| pending.whole);
        pending.map_or(Ok(()), |pending| pending.sync(disk, folder))
    }
}

/// A sync of the file names in a folder.
#[derive(Debug)]
pub(crate) struct NameSync {
    upto: u64,
    whole: bool,
    synced: Arc<AtomicU64>,
}

impl NameSync {
    /// Blocking.
    ///
    /// # Errors
    /// A failed fsync is final for the log directory.
    pub(crate) fn sync(&self, disk: &dyn Disk, folder: &Path) -> Result<(), StorageError> {
        let sync = |folder: &Path| disk.sync_dir(folder).map_err(StorageError::at("fsync", folder));
        if self.whole {
            for name in [PARTITION_METADATA, LEADER_EPOCH_CHECKPOINT] {
                sync_file(disk, &folder.join(name))?;
            }
            folder.parent().map_or(Ok(()), sync)?;
        }
        sync(folder)?;
        self.are_synced();
        Ok(())
    }

    /// Call this after the names were synced in another way.
    pub(crate) fn are_synced(&self) {
        self.synced.fetch_max(self.upto, Ordering::AcqRel);
    }
}

/// Syncs a small file, if it exists.
fn sync_file(disk: &dyn Disk, path: &Path) -> Result<(), StorageError> {
    match disk.open(path, OpenMode::Read) {
        Ok(file) => file.sync_all().map_err(StorageError::at("fsync", path)),
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(()),
        Err(error) => Err(StorageError::at("open", path)(error)),
    }
}
