//! Names of folders.

use std::path::{Path, PathBuf};

use klog_base::TopicPartition;
use klog_log::partition_of;

/// Parses a folder name, also while Kafka moves the partition to another disk (`-future`).
pub(crate) fn partition_from_name(name: &str) -> Option<TopicPartition> {
    let moving = name.strip_suffix("-future").and_then(|name| name.rsplit_once('.'));
    partition_of(moving.map_or(name, |(name, _)| name))
}

/// Resolves `.` and `..`, so that the path ends in a name.
pub(crate) fn with_name(path: &Path) -> PathBuf {
    match path.file_name() {
        Some(_) => path.into(),
        None => path.canonicalize().unwrap_or_else(|_| path.into()),
    }
}

/// The folder that contains `path`.
pub(crate) fn parent(path: &Path) -> PathBuf {
    match with_name(path).parent() {
        Some(parent) if !parent.as_os_str().is_empty() => parent.into(),
        _ => ".".into(),
    }
}
