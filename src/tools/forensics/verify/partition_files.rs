//! The files in a partition's folder.

use klog_base::Order as _;
use klog_log::file_names::{CLEANED_SUFFIX, LOG_SUFFIX, SWAP_SUFFIX};
use std::path::{Path, PathBuf};

use crate::file_kind::FileKind;
use crate::offset_order::SegmentBounds;
use klog_log::{BUCKET_MARK, StorageError, path_in};
use klog_os::Disk;

#[derive(Clone, Debug, Default)]
pub struct PartitionFiles {
    /// Base offsets of the segments, ascending.
    pub bases: Vec<i64>,
    /// Offsets of the producer snapshots, ascending.
    pub snapshots: Vec<i64>,
    /// Index files without a segment, with their base offsets.
    pub orphans: Vec<(String, i64)>,
    /// Files that no broker creates.
    pub unknown: Vec<String>,
    /// Metadata snapshots: file name, end offset, epoch.
    pub metadata: Vec<(String, i64, i32)>,
    /// True if a compaction was interrupted.
    pub in_compaction: bool,
    pub has_quorum_state: bool,
}

impl PartitionFiles {
    /// Lists the files in `folder`.
    pub fn of(disk: &dyn Disk, folder: &Path) -> Result<PartitionFiles, StorageError> {
        let mut shape = PartitionFiles::default();
        let mut indexes = Vec::new();
        let entries = disk.list(folder).map_err(StorageError::at("list", folder))?;
        for entry in entries.into_iter().filter(|entry| !entry.is_dir) {
            match FileKind::of(&entry.name) {
                FileKind::Segment { base } => shape.bases.push(base),
                FileKind::ProducerSnapshot { offset } => shape.snapshots.push(offset),
                FileKind::OffsetIndex { base }
                | FileKind::TimeIndex { base }
                | FileKind::TxnIndex { base } => indexes.push((entry.name, base)),
                FileKind::MetadataSnapshot { end, epoch } => {
                    shape.metadata.push((entry.name, end, epoch));
                }
                FileKind::Leftover { suffix, .. } => {
                    shape.in_compaction |= suffix == CLEANED_SUFFIX || suffix == SWAP_SUFFIX;
                }
                FileKind::QuorumState => shape.has_quorum_state = true,
                FileKind::LeaderEpochs | FileKind::PartitionMetadata => {}
                _ if entry.name == BUCKET_MARK => {}
                _ => shape.unknown.push(entry.name),
            }
        }
        shape.bases.order();
        shape.snapshots.order();
        indexes.retain(|(_, base)| shape.bases.binary_search(base).is_err());
        shape.orphans = indexes;
        Ok(shape)
    }

    pub fn segments<'a>(&'a self, folder: &'a Path) -> impl Iterator<Item = PathBuf> + 'a {
        self.bases.iter().map(|base| path_in(folder, *base, LOG_SUFFIX))
    }

    pub fn segment_bounds(&self) -> Vec<SegmentBounds> {
        let limit = |at: usize| self.bases.get(at + 1).copied().unwrap_or(i64::MAX);
        self.bases
            .iter()
            .enumerate()
            .map(|(at, base)| SegmentBounds { base: *base, limit: limit(at) })
            .collect()
    }
}
