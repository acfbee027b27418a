//! Recovery from a crash while compaction was replacing segments. Runs before the log is opened.

use std::path::Path;

use super::write::SUFFIXES;
use crate::error::{OpenError, ReadError, StorageError};
use crate::file_names::{
    CLEANED_SUFFIX, LOG_SUFFIX, PRODUCER_SNAPSHOT_SUFFIX, SWAP_SUFFIX, TXN_INDEX_SUFFIX, offset_of,
    path_in,
};
use crate::scan::HeaderScan;
use klog_base::Offset;
use klog_os::{Disk, OpenMode};

/// Completes the replacements in `folder` that have a `.log.swap` file, and undoes the others.
///
/// If there is a `.cleaned` file at or below a `.log.swap`, not all files had been renamed (Kafka's
/// rule, which covers split segments too). All old segments still exist then, so this replacement
/// is undone as well.
///
/// # Errors
/// `Damaged` if the new segment cannot be read; `Storage` for a failed file operation.
pub(crate) fn finish_swaps(disk: &dyn Disk, folder: &Path) -> Result<(), OpenError> {
    let names: Vec<String> = list(disk, folder)?;
    let ending =
        |end: &str| -> Vec<i64> { names.iter().filter_map(|name| offset_of(name, end)).collect() };
    let first_cleaned =
        SUFFIXES.iter().flat_map(|suffix| ending(&format!("{suffix}{CLEANED_SUFFIX}"))).min();
    let swap_suffix = format!("{LOG_SUFFIX}{SWAP_SUFFIX}");
    for base in ending(&swap_suffix) {
        if first_cleaned.is_some_and(|first_cleaned| first_cleaned <= base) {
            // Removed first, because the other `.swap` files count only as long as it exists.
            remove(disk, &path_in(folder, base, &swap_suffix))?;
            sync(disk, folder)?;
        } else {
            finish(disk, folder, base)?;
        }
    }
    for suffix in SUFFIXES {
        for base in ending(&format!("{suffix}{SWAP_SUFFIX}")) {
            finish_index(disk, folder, base, suffix)?;
        }
    }
    Ok(())
}

fn finish(disk: &dyn Disk, folder: &Path, base: i64) -> Result<(), OpenError> {
    let swap = path_in(folder, base, &format!("{LOG_SUFFIX}{SWAP_SUFFIX}"));
    let last = last_offset(disk, folder, &swap, base)?;
    let names = list(disk, folder)?;
    let covered =
        |name: &String| offset_of(name, LOG_SUFFIX).filter(|old| (base..=last).contains(old));
    let old: Vec<i64> = names.iter().filter_map(covered).collect();
    for old in old {
        let new = |suffix: &str| names.contains(&format!("{old:020}{suffix}{SWAP_SUFFIX}"));
        for suffix in SUFFIXES.into_iter().chain([PRODUCER_SNAPSHOT_SUFFIX]) {
            // The first old segment has the base offset of the new one. Its producer snapshot
            // remains, and its transaction index too unless there is a new one.
            let own = old == base
                && (suffix == PRODUCER_SNAPSHOT_SUFFIX
                    || (suffix == TXN_INDEX_SUFFIX && !new(suffix)));
            if !own {
                remove(disk, &path_in(folder, old, suffix))?;
            }
        }
    }
    sync(disk, folder)?;
    disk.rename(&swap, &path_in(folder, base, LOG_SUFFIX))
        .map_err(StorageError::at("rename", &swap))?;
    for suffix in SUFFIXES {
        let from = path_in(folder, base, &format!("{suffix}{SWAP_SUFFIX}"));
        match disk.rename(&from, &path_in(folder, base, suffix)) {
            Err(error) if error.kind() != std::io::ErrorKind::NotFound => {
                return Err(StorageError::at("rename", from)(error).into());
            }
            _ => {}
        }
    }
    sync(disk, folder)?;
    tracing::info!(file = %swap.display(), "completed a compaction that a crash had interrupted");
    Ok(())
}

/// Renames an index whose segment was already renamed, unless the index exists.
fn finish_index(
    disk: &dyn Disk,
    folder: &Path,
    base: i64,
    suffix: &str,
) -> Result<(), StorageError> {
    let (from, to) =
        (path_in(folder, base, &format!("{suffix}{SWAP_SUFFIX}")), path_in(folder, base, suffix));
    let exists = |path: &Path| match disk.open(path, OpenMode::Read) {
        Ok(_) => Ok(true),
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => Ok(false),
        Err(error) => Err(StorageError::at("open", path)(error)),
    };
    if !exists(&from)? {
        return Ok(());
    }
    if exists(&to)? || suffix == LOG_SUFFIX {
        return remove(disk, &from);
    }
    disk.rename(&from, &to).map_err(StorageError::at("rename", from))
}

/// The last offset in a segment file.
fn last_offset(disk: &dyn Disk, folder: &Path, path: &Path, base: i64) -> Result<i64, OpenError> {
    let file = disk.open(path, OpenMode::Read).map_err(StorageError::at("open", path))?;
    let size = file.len().map_err(StorageError::at("stat", path))?;
    let mut scan = HeaderScan::new(file, path, 0, size);
    let (mut last, mut position) = (base, 0);
    loop {
        match scan.next() {
            Ok(None) => return Ok(last),
            Ok(Some(found)) => (last, position) = (found.last_offset, found.end()),
            Err(ReadError::Storage(error)) => return Err(error.into()),
            Err(error) => {
                return Err(OpenError::Damaged {
                    file: path.into(),
                    folder: folder.into(),
                    position,
                    offset: Offset::new(last.max(0)),
                    detail: error.to_string(),
                });
            }
        }
    }
}

fn list(disk: &dyn Disk, folder: &Path) -> Result<Vec<String>, StorageError> {
    let entries = disk.list(folder).map_err(StorageError::at("list", folder))?;
    Ok(entries.into_iter().map(|entry| entry.name).collect())
}

fn remove(disk: &dyn Disk, path: &Path) -> Result<(), StorageError> {
    disk.remove_if_there(path).map_err(StorageError::at("remove", path))
}

fn sync(disk: &dyn Disk, folder: &Path) -> Result<(), StorageError> {
    disk.sync_dir(folder).map_err(StorageError::at("fsync", folder))
}
