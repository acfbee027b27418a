//! A disk that ignores the sync of single files. A repair syncs the whole file system once before
//! anything relies on the copy, which saves about ten syncs per segment.

use std::io::{self, IoSlice};
use std::os::fd::BorrowedFd;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use klog_base::Millis;
use klog_log::StorageError;
use klog_os::{Disk, DiskFile, Entry, FileSystem, FolderLock, LockError, Map, OpenMode, Os, Space};

/// Returns the same OS with such a disk. Written files are durable after [`PendingSync::sync`].
pub(crate) fn with_deferred_sync(os: &Os) -> Os {
    Os { disk: Arc::new(DeferredSyncDisk(os.disk.clone())), ..os.clone() }
}

/// Copies that may not be on disk yet.
pub(crate) struct PendingSync {
    folder: PathBuf,
    file_system: Arc<dyn FileSystem>,
}

impl PendingSync {
    /// Creates the folder for the copies. Write errors from this point on are reported by
    /// [`PendingSync::sync`].
    pub(crate) fn begin(disk: &dyn Disk, folder: &Path) -> Result<PendingSync, StorageError> {
        disk.create_dir_all(folder).map_err(StorageError::at("create", folder))?;
        let file_system = disk.file_system(folder).map_err(StorageError::at("open", folder))?;
        Ok(PendingSync { folder: folder.into(), file_system })
    }

    /// Makes the copies and their names durable.
    pub(crate) fn sync(&self) -> Result<(), StorageError> {
        self.file_system.sync().map_err(StorageError::at("syncfs", &self.folder))
    }
}

#[derive(Debug)]
struct DeferredSyncDisk(Arc<dyn Disk>);

impl Disk for DeferredSyncDisk {
    fn open(&self, path: &Path, mode: OpenMode) -> io::Result<Arc<dyn DiskFile>> {
        Ok(Arc::new(DeferredSyncFile(self.0.open(path, mode)?)))
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        self.0.rename(from, to)
    }

    fn remove_file(&self, path: &Path) -> io::Result<()> {
        self.0.remove_file(path)
    }

    fn remove_dir_all(&self, path: &Path) -> io::Result<()> {
        self.0.remove_dir_all(path)
    }

    fn create_dir_all(&self, path: &Path) -> io::Result<()> {
        self.0.create_dir_all(path)
    }

    fn list(&self, path: &Path) -> io::Result<Vec<Entry>> {
        self.0.list(path)
    }

    fn sync_dir(&self, _path: &Path) -> io::Result<()> {
        Ok(())
    }

    fn file_system(&self, path: &Path) -> io::Result<Arc<dyn FileSystem>> {
        self.0.file_system(path)
    }

    fn space(&self, path: &Path) -> io::Result<Space> {
        self.0.space(path)
    }

    fn lock(&self, path: &Path) -> Result<FolderLock, LockError> {
        self.0.lock(path)
    }

    fn lock_holder(&self, path: &Path) -> io::Result<Option<i32>> {
        self.0.lock_holder(path)
    }

    fn exchange(&self, one: &Path, other: &Path) -> io::Result<()> {
        self.0.exchange(one, other)
    }

    fn link(&self, from: &Path, to: &Path) -> io::Result<()> {
        self.0.link(from, to)
    }
}

#[derive(Debug)]
struct DeferredSyncFile(Arc<dyn DiskFile>);

impl DiskFile for DeferredSyncFile {
    fn len(&self) -> io::Result<u64> {
        self.0.len()
    }

    fn read_at(&self, out: &mut [u8], position: u64) -> io::Result<usize> {
        self.0.read_at(out, position)
    }

    fn write_all_at(&self, parts: &mut [IoSlice<'_>], position: u64) -> io::Result<()> {
        self.0.write_all_at(parts, position)
    }

    fn set_len(&self, length: u64) -> io::Result<()> {
        self.0.set_len(length)
    }

    fn modified(&self) -> io::Result<Millis> {
        self.0.modified()
    }

    fn set_modified(&self, time: Millis) -> io::Result<()> {
        self.0.set_modified(time)
    }

    fn sync_data(&self) -> io::Result<()> {
        Ok(())
    }

    fn sync_all(&self) -> io::Result<()> {
        Ok(())
    }

    fn as_fd(&self) -> Option<BorrowedFd<'_>> {
        self.0.as_fd()
    }

    fn map(&self) -> io::Result<Option<Map>> {
        self.0.map()
    }
}
