//! Verifies files, partitions and data directories. Each finding names the command that repairs it.
//!
//! Only contradictions are findings. The following also occurs in sound directories and is not
//! reported: gaps from compaction, indexes of an active segment that lag behind or are
//! preallocated, a log start offset inside a segment, and left-over files of an interrupted
//! deletion.

mod batch_records;
mod data_dir;
mod leader_epochs;
mod metadata_snapshot;
mod offset_index;
mod partition;
mod partition_files;
mod producer_snapshots;
mod segment;
mod segment_report;
#[cfg(test)]
mod tests;
mod text_files;
mod time_index;
mod txn_index;

use klog_log::file_names::LOCK;
use std::collections::HashSet;
use std::path::{Path, PathBuf};

pub use data_dir::{DataDir, MISSING_PARTITION};
pub use partition::PartitionReport;
pub use partition_files::PartitionFiles;
pub use text_files::{is_damaged_json, read_text};

use super::file_kind::FileKind;
use super::finding::{Finding, Findings};
use super::log_path::LogPath;
use super::offset_order::SegmentBounds;
use super::partition_dir::name_of;
use super::paths::{parent, partition_from_name, with_name};
use klog_base::{TopicPartition, in_parallel, quoted, repair_command};
use klog_log::StorageError;
use klog_os::{Disk, Os};
use partition::PartitionCheck;
use segment::{SegmentJob, check_lone_segment};

#[derive(Clone, Copy)]
pub struct Options<'a> {
    /// Also decompress and count the records.
    pub deep: bool,
    pub threads: usize,
    /// Called with the number of bytes processed since the last call.
    pub progress: &'a (dyn Fn(u64) + Sync),
}

#[derive(Debug, thiserror::Error)]
pub enum VerifyError {
    #[error("{file} has no intact batch, and not the name of a file that klog can verify", file = .0.display())]
    Unknown(PathBuf),
    #[error("{folder} has no partition, and no file with the name of a log file", folder = .0.display())]
    NoLog(PathBuf),
    #[error(transparent)]
    Storage(#[from] StorageError),
}

/// Verifies the file, partition or data directory at `path` without writing to it. A broker may be
/// running; unfinished writes are not reported.
pub fn verify(os: &Os, path: &Path, options: Options<'_>) -> Result<Vec<Finding>, VerifyError> {
    let disk = &*os.disk;
    match LogPath::at(disk, path)? {
        LogPath::DataDir { .. } => Ok(verify_data_dir(disk, path, options)?),
        LogPath::Partition(_) => Ok(verify_partition(disk, path, options)?),
        LogPath::NoLog { path } => Err(VerifyError::NoLog(path)),
        LogPath::File { kind: FileKind::Other | FileKind::Lock, .. } => {
            Err(VerifyError::Unknown(path.into()))
        }
        LogPath::File { kind, .. } => {
            let is_leftover = matches!(kind, FileKind::Leftover { .. });
            if !is_leftover && kind == FileKind::of(&name_of(path)) {
                return Ok(verify_file(disk, path, &kind, options)?);
            }
            let base = kind.base_of_batches().ok_or_else(|| VerifyError::Unknown(path.into()))?;
            Ok(verify_lone_segment(disk, path, base, options)?)
        }
    }
}

/// Verifies a renamed or left-over segment, which the check of its folder does not read.
fn verify_lone_segment(
    disk: &dyn Disk,
    path: &Path,
    base: i64,
    options: Options<'_>,
) -> Result<Vec<Finding>, StorageError> {
    let job = SegmentJob {
        disk,
        folder: &parent(path),
        bounds: SegmentBounds { base, limit: i64::MAX },
        sealed: false,
        epochs: None,
        deep: options.deep,
        threads: options.threads,
        progress: options.progress,
    };
    let findings = Findings::new(format!("klog dump-segment --records {}", quoted(path)));
    Ok(check_lone_segment(job, path, findings)?.findings.into_sorted())
}

/// Total size of all segments that [`verify`] would read.
pub fn bytes_to_verify(os: &Os, path: &Path) -> Result<u64, StorageError> {
    let disk = &*os.disk;
    let size = |path: PathBuf| {
        let file = disk.open(&path, klog_os::OpenMode::Read);
        file.and_then(|file| file.len()).unwrap_or(0)
    };
    Ok(match LogPath::at(disk, path)? {
        LogPath::NoLog { .. } => 0,
        LogPath::File { .. } => size(path.into()),
        LogPath::Partition(_) => PartitionFiles::of(disk, path)?.segments(path).map(size).sum(),
        LogPath::DataDir { .. } => {
            let mut bytes = 0;
            for folder in DataDir::load(disk, path)?.partitions() {
                bytes +=
                    PartitionFiles::of(disk, &folder)?.segments(&folder).map(size).sum::<u64>();
            }
            bytes
        }
    })
}

/// Verifies the whole folder and returns the findings about one file, because each file is checked
/// against the others.
fn verify_file(
    disk: &dyn Disk,
    path: &Path,
    kind: &FileKind,
    options: Options<'_>,
) -> Result<Vec<Finding>, StorageError> {
    let folder = parent(path);
    let findings = match kind {
        FileKind::MetaProperties
        | FileKind::Bootstrap
        | FileKind::CleanShutdown
        | FileKind::Checkpoint(_) => verify_data_dir(disk, &folder, options)?,
        _ => verify_partition(disk, &folder, options)?,
    };
    let path = with_name(path);
    let is_it = |finding: &Finding| finding.file.file_name() == path.file_name();
    Ok(findings.into_iter().filter(is_it).collect())
}

fn verify_partition(
    disk: &dyn Disk,
    folder: &Path,
    options: Options<'_>,
) -> Result<Vec<Finding>, StorageError> {
    let data_dir = DataDir::containing(disk, folder)?;
    confirm_if_live(disk, &data_dir.folder, || {
        check_partition(disk, folder, &data_dir, options).map(|seen| seen.findings)
    })
}

/// Verifies an index file, or all index files of a partition, and returns all findings without a
/// limit. For an offset index or a time index, only its own segment is read.
pub fn verify_indexes(
    os: &Os,
    path: &Path,
    options: Options<'_>,
) -> Result<Vec<Finding>, StorageError> {
    let (folder, segment) = match LogPath::at(&*os.disk, path)? {
        LogPath::File {
            kind: FileKind::OffsetIndex { base } | FileKind::TimeIndex { base },
            ..
        } => (parent(path), Some(base)),
        LogPath::File { .. } => (parent(path), None),
        LogPath::Partition(_) | LogPath::DataDir { .. } | LogPath::NoLog { .. } => {
            (path.into(), None)
        }
    };
    let disk = &*os.disk;
    let data_dir = DataDir::containing(disk, &folder)?;
    confirm_if_live(disk, &data_dir.folder, || {
        let all = Findings::unlimited(repair_command(&folder));
        let partition =
            PartitionCheck::new(disk, &folder, partition_from_path(&folder), &data_dir, all)?;
        match segment {
            Some(base) => partition.segment(base, options),
            None => partition.verify(options).map(|seen| seen.findings),
        }
    })
}

/// Checks a partition once, without confirmation.
pub fn check_partition(
    disk: &dyn Disk,
    folder: &Path,
    data_dir: &DataDir,
    options: Options<'_>,
) -> Result<PartitionReport, StorageError> {
    let findings = Findings::new(repair_command(folder));
    PartitionCheck::new(disk, folder, partition_from_path(folder), data_dir, findings)?
        .verify(options)
}

fn verify_data_dir(
    disk: &dyn Disk,
    folder: &Path,
    options: Options<'_>,
) -> Result<Vec<Finding>, StorageError> {
    let dir = DataDir::load(disk, folder)?;
    let folders = dir.partitions();
    // Several partitions are read in parallel; the segments of a single partition are.
    let each = Options { threads: if folders.len() > 1 { 1 } else { options.threads }, ..options };
    let threads = if folders.len() > 1 { options.threads } else { 1 };
    let found = in_parallel(threads, &folders, |folder| {
        confirm_if_live(disk, &dir.folder, || {
            check_partition(disk, folder, &dir, each).map(|seen| seen.findings)
        })
    });
    let mut findings = Findings::new(repair_command(folder));
    dir.verify(disk, &mut findings)?;
    let mut all = findings.into_sorted();
    for found in found {
        all.extend(found?);
    }
    Ok(all)
}

/// The findings outside of partitions that only a backup can fix. Empty unless `path` is a data
/// directory.
pub fn needing_backup(disk: &dyn Disk, path: &Path) -> Result<Vec<Finding>, StorageError> {
    let mut findings = Findings::new(repair_command(path));
    if let LogPath::DataDir { .. } = LogPath::at(disk, path)? {
        DataDir::load(disk, path)?.verify(disk, &mut findings)?;
    }
    Ok(findings.into_sorted().into_iter().filter(Finding::needs_backup).collect())
}

/// Checks a copy of partition `name`, whose folder may have any name.
pub fn check_copy(
    disk: &dyn Disk,
    folder: &Path,
    name: &TopicPartition,
    data_dir: &DataDir,
    options: Options<'_>,
) -> Result<PartitionReport, StorageError> {
    let data_dir = data_dir.of_copies();
    let findings = Findings::new(repair_command(folder));
    PartitionCheck::new(disk, folder, Some(name.clone()), &data_dir, findings)?.verify(options)
}

/// If a broker runs, checks again and returns only the findings that occur twice. The others were
/// writes in progress.
fn confirm_if_live(
    disk: &dyn Disk,
    dir: &Path,
    check: impl Fn() -> Result<Vec<Finding>, StorageError>,
) -> Result<Vec<Finding>, StorageError> {
    let mut found = check()?;
    let lock = dir.join(LOCK);
    let is_held = disk.lock_holder(&lock).map_err(StorageError::at("open", lock))?.is_some();
    if !found.is_empty() && is_held {
        let key = |it: &Finding| (it.file.clone(), it.kind, it.position, it.offset);
        let again: HashSet<_> = check()?.iter().map(key).collect();
        found.retain(|it| again.contains(&key(it)));
    }
    Ok(found)
}

/// Parses the partition from the name of its folder.
pub fn partition_from_path(folder: &Path) -> Option<TopicPartition> {
    let named = with_name(folder);
    partition_from_name(named.file_name()?.to_str()?)
}
