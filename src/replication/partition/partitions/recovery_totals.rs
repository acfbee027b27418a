//! The cost of recovering partitions after a crash, for the log.

use std::path::PathBuf;

use klog_log::{Log, RecoveryReport};

/// The most names of rebuilt files in one log line.
const MAX_NAMES: usize = 4;

/// Totals of all partitions in directories that were not stopped cleanly.
#[derive(Clone, Copy, Debug, Default)]
pub struct RecoveryTotals {
    /// The number of partitions.
    pub partitions: usize,
    /// The number of checked bytes.
    pub checked_bytes: u64,
    /// Bytes removed from the end of logs, from the first damaged byte on.
    pub cut_bytes: u64,
    /// Whole batches among the removed bytes.
    pub cut_batches: u64,
    /// Indexes, snapshots and other side files that were rebuilt.
    pub rebuilt: usize,
}

impl RecoveryTotals {
    pub(super) fn add(&mut self, log: &RecoveryReport) {
        self.partitions += 1;
        self.checked_bytes += log.checked_bytes;
        self.cut_bytes += log.truncated_bytes;
        self.cut_batches += log.truncated_batches;
        self.rebuilt += log.rebuilt.len();
    }
}

/// Logs what was cut or rebuilt in a log.
pub(super) fn log_recovered(log: &Log, recovered: &RecoveryReport) {
    if recovered.truncated_bytes > 0 || !recovered.rebuilt.is_empty() {
        let (folder, rebuilt) = (log.folder().display(), names(&recovered.rebuilt));
        tracing::warn!(partition = %log.partition(), %folder, cut_bytes = recovered.truncated_bytes, rebuilt, end = %log.end(),
            "recovered a log");
    }
}

fn names(files: &[PathBuf]) -> String {
    let name = |file: &PathBuf| file.file_name().map(|name| name.display().to_string());
    let mut names: Vec<String> = files.iter().take(MAX_NAMES).filter_map(name).collect();
    if files.len() > MAX_NAMES {
        names.push(format!("{} more", files.len() - MAX_NAMES));
    }
    names.join(", ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_list_of_rebuilt_files_is_shortened() {
        let files: Vec<PathBuf> = (0..6).map(|at| format!("/data/t-0/{at}.index").into()).collect();
        assert_eq!(names(&files[..0]), "");
        assert_eq!(names(&files[..2]), "0.index, 1.index");
        assert_eq!(names(&files), "0.index, 1.index, 2.index, 3.index, 2 more");
    }
}
