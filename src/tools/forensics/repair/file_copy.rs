//! Copies of unchanged files: hard links, which take no space, or real copies where the file system
//! has no links.

use std::io::{self, IoSlice};
use std::path::Path;

use klog_log::StorageError;
use klog_os::{Disk, DiskFile, OpenMode};

/// Bytes per read.
const PIECE: usize = 256 << 10;

/// Links or copies `from` to `to` and syncs the file. The caller syncs the folder.
pub(crate) fn link_or_copy(disk: &dyn Disk, from: &Path, to: &Path) -> Result<(), StorageError> {
    match disk.link(from, to) {
        Ok(()) => {
            let file = disk.open(to, OpenMode::Read).map_err(StorageError::at("open", to))?;
            file.sync_all().map_err(StorageError::at("fsync", to))
        }
        Err(error) if error.kind() == io::ErrorKind::StorageFull => {
            Err(StorageError::at("link", to)(error))
        }
        // Another file system, or a file system without hard links.
        Err(_) => copy(disk, from, to),
    }
}

/// Copies a file and syncs it. The caller syncs the folder.
pub(crate) fn copy(disk: &dyn Disk, from: &Path, to: &Path) -> Result<(), StorageError> {
    let source = disk.open(from, OpenMode::Read).map_err(StorageError::at("open", from))?;
    let size = source.len().map_err(StorageError::at("stat", from))?;
    let out = disk.open(to, OpenMode::Create).map_err(StorageError::at("create", to))?;
    let mut buffer = vec![0; PIECE];
    let mut at = 0;
    while at < size {
        let length = usize::try_from(size - at).unwrap_or(usize::MAX).min(PIECE);
        let piece = &mut buffer[..length];
        source.read_exact_at(piece, at).map_err(StorageError::at("read", from))?;
        let written = out.write_all_at(&mut [IoSlice::new(piece)], at);
        written.map_err(StorageError::at("write", to))?;
        at += length as u64;
    }
    copy_modified_time(&*source, from, &*out, to)?;
    out.sync_all().map_err(StorageError::at("fsync", to))
}

/// Copies the modification time, from which retention computes the age of records without
/// timestamps.
pub(crate) fn copy_modified_time(
    original: &dyn DiskFile,
    from: &Path,
    copy: &dyn DiskFile,
    to: &Path,
) -> Result<(), StorageError> {
    let modified = original.modified().map_err(StorageError::at("stat", from))?;
    copy.set_modified(modified).map_err(StorageError::at("date", to))
}
