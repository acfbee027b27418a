//! Repairs damaged logs, either into a clean copy or in place.
//!
//! A repair keeps every valid batch with its offset, including batches after damage. It reports
//! lost offsets and fills them with batches without records. [`Log`](klog_log::Log) rebuilds the
//! indexes and snapshots, so the broker can open the result. Damaged originals are kept, and a
//! crash during a repair in place leaves the old or the new state.

mod checkpoints;
mod deferred_sync;
mod file_copy;
mod header_recovery;
mod in_place;
mod partition_copy;
mod segment_copy;
mod swapped_segments;
mod topic_id;

use klog_log::file_names::LOCK;
use std::path::{Path, PathBuf};

pub use in_place::repair_in_place;

use super::finding::Finding;
use super::log_path::LogPath;
use super::verify::{DataDir, partition_from_path};
use deferred_sync::{PendingSync, with_deferred_sync};
use klog_log::{OpenError, ReadError, StorageError};
use klog_os::Os;
use partition_copy::{PartitionSource, copy_partition};

/// Lost offsets: no valid batch contains them.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct LostOffsets {
    pub file: PathBuf,
    pub first: i64,
    /// `None` if the damage reaches the end of the log.
    pub last: Option<i64>,
    /// First damaged byte.
    pub position: u64,
    /// Position after the last damaged byte.
    pub end: u64,
    pub detail: String,
}

/// A change that loses no records.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Change {
    pub file: PathBuf,
    /// Position of the batch before the repair.
    pub position: u64,
    /// Offset of the batch after the repair.
    pub offset: i64,
    pub detail: String,
}

/// The result of a repair, or the plan in a dry run.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct RepairedPartition {
    pub folder: PathBuf,
    /// The repaired folder; `None` if the partition was sound.
    pub target: Option<PathBuf>,
    /// The folder with the damaged originals, after a repair in place.
    pub moved: Option<PathBuf>,
    /// Number of batches kept.
    pub batches: u64,
    /// The offset after the last batch.
    pub end: i64,
    pub lost: Vec<LostOffsets>,
    pub changes: Vec<Change>,
    /// Files that need a backup and stay as they are.
    pub left: Vec<Finding>,
}

impl RepairedPartition {
    fn untouched(folder: &Path, end: i64) -> RepairedPartition {
        RepairedPartition {
            folder: folder.into(),
            target: None,
            moved: None,
            batches: 0,
            end,
            lost: Vec::new(),
            changes: Vec::new(),
            left: Vec::new(),
        }
    }
}

#[derive(Debug, thiserror::Error)]
pub enum RepairError {
    /// A broker uses the data directory.
    #[error("{folder} is in use by process {pid}", folder = folder.display(), pid = if *pid == 0 { "unknown".into() } else { pid.to_string() })]
    InUse {
        folder: PathBuf,
        /// 0 if the kernel does not report it.
        pid: i32,
    },
    /// The target folder exists.
    #[error("{path} already exists", path = .0.display())]
    Exists(PathBuf),
    #[error("{path} is neither a partition nor a data directory", path = .0.display())]
    NoLog(PathBuf),
    /// The folder name contains no partition number.
    #[error("{path} is not named like a partition, for example orders-0", path = .0.display())]
    NoName(PathBuf),
    /// The file system cannot swap two folders atomically (`RENAME_EXCHANGE`).
    #[error("the file system of {folder} cannot swap two directories atomically", folder = .0.display())]
    NoExchange(PathBuf),
    /// The repaired copy has findings. Nothing was changed.
    #[error("nothing was changed, because the repaired copy in {folder} has errors: {file}: {detail}", folder = folder.display(), file = first.file.display(), detail = first.detail)]
    Unsound { folder: PathBuf, first: Box<Finding> },
    #[error(transparent)]
    Open(#[from] OpenError),
    #[error(transparent)]
    Read(#[from] ReadError),
    #[error(transparent)]
    Storage(#[from] StorageError),
}

#[derive(Clone, Copy)]
pub struct Options<'a> {
    /// Report the plan and write nothing.
    pub dry_run: bool,
    /// Number of threads that verify.
    pub threads: usize,
    /// Called with the number of bytes processed since the last call.
    pub progress: &'a (dyn Fn(u64) + Sync),
}

/// Writes clean copies into data directory `to`, which is created: of the partition at `path`, or
/// of all partitions in the data directory `path`. Only reads `path`.
pub fn repair_to(
    os: &Os,
    path: &Path,
    to: &Path,
    options: Options<'_>,
) -> Result<Vec<RepairedPartition>, RepairError> {
    let disk = &*os.disk;
    let (dir, folders) = match LogPath::at(disk, path)? {
        LogPath::DataDir { .. } => {
            let dir = DataDir::load(disk, path)?;
            let folders = dir.partitions();
            (dir, folders)
        }
        LogPath::Partition(_) => (DataDir::containing(disk, path)?, vec![path.to_path_buf()]),
        LogPath::File { .. } | LogPath::NoLog { .. } => {
            return Err(RepairError::NoLog(path.into()));
        }
    };
    refuse_held(os, &dir)?;
    let targets: Vec<PathBuf> = folders
        .iter()
        .map(|folder| match partition_from_path(folder) {
            Some(partition) => Ok(to.join(partition.to_string())),
            None => Err(RepairError::NoName(folder.clone())),
        })
        .collect::<Result<_, _>>()?;
    if let Some(there) = targets.iter().find(|target| disk.list(target).is_ok()) {
        return Err(RepairError::Exists(there.clone()));
    }
    let mut done = Vec::new();
    let quick = with_deferred_sync(os);
    let copies = if options.dry_run { None } else { Some(PendingSync::begin(disk, to)?) };
    for (folder, target) in folders.iter().zip(&targets) {
        let source = PartitionSource::load(&quick, folder, &dir, options)?;
        let mut repaired = copy_partition(&source, (!options.dry_run).then_some(target))?;
        let left = std::mem::take(&mut repaired.left).into_iter();
        repaired.left = left.map(|finding| finding.restore_into(target)).collect();
        repaired.target = Some(target.clone());
        done.push(repaired);
    }
    if let Some(copies) = copies {
        copies.sync()?;
        let all = matches!(LogPath::at(disk, path)?, LogPath::DataDir { .. });
        checkpoints::write_for_copies(disk, &dir, to, &done, all)?;
    }
    Ok(done)
}

/// Refuses a data directory that a broker uses.
fn refuse_held(os: &Os, dir: &DataDir) -> Result<(), RepairError> {
    let lock = dir.folder.join(LOCK);
    let holder = os.disk.lock_holder(&lock).map_err(StorageError::at("open", lock))?;
    holder.map_or(Ok(()), |pid| Err(RepairError::InUse { folder: dir.folder.clone(), pid }))
}
