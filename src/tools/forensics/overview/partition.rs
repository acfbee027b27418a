//! Summary of one partition.

use klog_log::file_names::LEADER_EPOCH_CHECKPOINT;
use std::ops::ControlFlow;
use std::path::PathBuf;

use super::epochs_problem;
use crate::file_kind::FileKind;
use crate::partition_dir::PartitionDir;
use crate::salvage_scan::ScanItem;
use crate::segment_reader::{SegmentReader, Segments, StopAt};
use crate::stats::Stats;
use crate::txn_outcomes::TxnOutcomes;
use klog_base::{Offset, TopicId};
use klog_log::StorageError;
use klog_os::Disk;

/// Reported damage per partition.
const DAMAGE_AT_MOST: usize = 8;

#[derive(Clone, Debug)]
pub struct PartitionView {
    pub folder: PartitionDir,
    /// From `partition.metadata`.
    pub topic_id: Option<TopicId>,
    /// Number of segments.
    pub segments: usize,
    /// Log start offset from the checkpoint, else the base offset of the first segment. `None`
    /// without segments.
    pub start: Option<i64>,
    /// Base offset of the last segment.
    pub last_base: Option<i64>,
    pub stats: Stats,
    pub outcomes: TxnOutcomes,
    /// Number of files left behind by a deletion or a compaction.
    pub leftovers: usize,
    /// Damaged files with the reason.
    pub damage: Vec<(PathBuf, String)>,
}

impl PartitionView {
    /// Reads all batches.
    pub fn read(
        disk: &dyn Disk,
        folder: &PartitionDir,
        start: Option<Offset>,
        progress: &(dyn Fn(u64) + Sync),
    ) -> Result<PartitionView, StorageError> {
        let bases: Vec<i64> = folder.segments(disk)?.into_iter().map(|(base, _)| base).collect();
        let files = folder.files(disk)?;
        let is_left = |kind: &FileKind| matches!(kind, FileKind::Leftover { .. });
        let mut view = PartitionView {
            folder: folder.clone(),
            topic_id: folder.topic_id(disk)?,
            segments: bases.len(),
            start: start.map(Offset::get).or(bases.first().copied()),
            last_base: bases.last().copied(),
            stats: Stats::default(),
            outcomes: TxnOutcomes::default(),
            leftovers: files.iter().filter(|file| is_left(&file.kind)).count(),
            damage: Vec::new(),
        };
        let mut reader = SegmentReader::new(disk, Segments::Dir(folder.clone()));
        reader.for_each(i64::MIN, i64::MAX, |segment, item| {
            progress(item.end() - item.position());
            view.stats.add(item, None);
            let wrong = match item {
                ScanItem::Batch(scanned) => {
                    view.outcomes.note_scanned(segment, scanned)?;
                    scanned.crc.as_ref().err().map(ToString::to_string)
                }
                ScanItem::Gap(gap) if gap.is_zero => Some("zeros instead of batches".into()),
                ScanItem::Gap(gap) => Some(gap.why.to_string()),
            };
            if let Some(wrong) = wrong
                && view.damage.len() < DAMAGE_AT_MOST
            {
                view.damage
                    .push((segment.path.into(), format!("at byte {}: {wrong}", item.position())));
            }
            Ok::<_, StorageError>(ControlFlow::<StopAt>::Continue(()))
        })?;
        if let Some(why) = epochs_problem(disk, &folder.path)? {
            view.damage.push((folder.path.join(LEADER_EPOCH_CHECKPOINT), why));
        }
        Ok(view)
    }

    /// The offset of the next record.
    pub fn end(&self) -> Offset {
        let last = self.stats.last_offset.map(|last| last.saturating_add(1));
        let end = last.into_iter().chain(self.last_base).chain(self.start).max();
        Offset::new(end.unwrap_or(0).max(0))
    }

    /// Total size of the segments.
    pub fn bytes(&self) -> u64 {
        self.stats.bytes + self.stats.damaged_bytes
    }

    /// True if there are neither batches nor damage.
    pub fn is_empty(&self) -> bool {
        self.bytes() == 0 && self.damage.is_empty()
    }
}
