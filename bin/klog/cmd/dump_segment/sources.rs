//! Resolves the paths on the command line.

use std::path::{Path, PathBuf};

use anyhow::{Context as _, anyhow};
use klog_forensics::{FileKind, LogPath, PartitionDir, Segments, partition_dirs};
use klog_os::Disk;

use super::args::Filters;
use crate::exit::{Hint as _, usage};

/// The segments of one log.
#[derive(Clone, Debug)]
pub struct LogSource {
    pub topic: String,
    /// `None` if the folder's name contains no partition.
    pub partition: Option<i32>,
    pub segments: Segments,
    /// The path as given, or the partition's folder.
    pub path: PathBuf,
}

/// Determines the kind of a path.
pub fn place(disk: &dyn Disk, path: &Path) -> anyhow::Result<LogPath> {
    let found = match LogPath::at(disk, path) {
        Err(error) if error.source.kind() == std::io::ErrorKind::NotFound => {
            return Err(anyhow!("{} does not exist", path.display()));
        }
        found => found.with_context(|| format!("cannot read {}", path.display()))?,
    };
    match found {
        LogPath::NoLog { path } => {
            Err(anyhow!("{} contains no partitions and no log files", path.display()))
                .hint("give a data directory (log.dirs), a partition's directory or a log file")
        }
        found => Ok(found),
    }
}

/// The logs at all paths. `--topic` and `-p` select partitions in data directories.
pub fn log_sources(
    disk: &dyn Disk,
    paths: &[PathBuf],
    filters: &Filters,
) -> anyhow::Result<Vec<LogSource>> {
    let mut sources = Vec::new();
    for path in paths {
        match place(disk, path)? {
            LogPath::File { path, kind } => sources.push(file(&path, &kind)?),
            LogPath::Partition(folder) => sources.push(of_folder(folder)),
            LogPath::DataDir { path } | LogPath::NoLog { path } => {
                sources.extend(folders(disk, &path, filters)?.into_iter().map(of_folder));
            }
        }
    }
    if sources.is_empty() {
        return Err(usage("no partition matches"))
            .hint("klog dump-segment DATA-DIRECTORY lists the partitions");
    }
    Ok(sources)
}

/// The selected partitions in a data directory.
pub fn folders(
    disk: &dyn Disk,
    path: &Path,
    filters: &Filters,
) -> anyhow::Result<Vec<PartitionDir>> {
    let found =
        partition_dirs(disk, path).with_context(|| format!("cannot read {}", path.display()))?;
    Ok(found.into_iter().filter(|folder| filters.selects(folder)).collect())
}

pub fn of_folder(folder: PartitionDir) -> LogSource {
    LogSource {
        topic: folder.topic(),
        partition: folder.number(),
        path: folder.path.clone(),
        segments: Segments::Dir(folder),
    }
}

/// A single file. Topic and partition come from its folder.
fn file(path: &Path, kind: &FileKind) -> anyhow::Result<LogSource> {
    let Some(base) = base_of(kind) else {
        return Err(usage(format!("{} contains no batches", path.display())))
            .hint(format!("klog dump-segment {}", path.display()));
    };
    let whole = std::path::absolute(path).unwrap_or_else(|_| path.to_path_buf());
    let folder = PartitionDir::at(whole.parent().unwrap_or(&whole));
    // The file lies beside the folder of the metadata log.
    let is_bootstrap = *kind == FileKind::Bootstrap;
    Ok(LogSource {
        topic: if is_bootstrap { "__cluster_metadata".to_owned() } else { folder.topic() },
        partition: if is_bootstrap { Some(0) } else { folder.number() },
        segments: Segments::File(base, path.to_path_buf()),
        path: path.to_path_buf(),
    })
}

/// Base offset of a file with batches; `None` for other files.
pub fn base_of(kind: &FileKind) -> Option<i64> {
    match kind {
        FileKind::Segment { base } => Some(*base),
        FileKind::MetadataSnapshot { .. } | FileKind::Bootstrap => Some(0),
        FileKind::Leftover { of, .. } => base_of(of),
        _ => None,
    }
}

/// The kind of a file, ignoring suffixes such as `.deleted`.
pub fn kind_of(path: &Path) -> FileKind {
    let name = path.file_name().map(|name| name.to_string_lossy().into_owned());
    let mut kind = FileKind::of(&name.unwrap_or_default());
    while let FileKind::Leftover { of, .. } = kind {
        kind = *of;
    }
    kind
}
