//! The checkpoints of a log directory: recovery points, log start offsets, and how far logs are
//! compacted.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use super::LogOffsets;
use crate::checkpoint_file::{self, Checkpoint, PartitionOffsets};
use crate::compaction::CleanerCheckpoint;
use crate::error::StorageError;
use crate::file_names::{LOG_START_CHECKPOINT, RECOVERY_POINT_CHECKPOINT};
use crate::offset_checkpoint::OffsetCheckpoint;
use klog_base::{Offset, TopicPartition};
use klog_os::Disk;
use klog_os::sync::Mutex;

/// The checkpoints of one directory, as loaded at the start and as written since.
#[derive(Debug)]
pub(crate) struct DirCheckpoints {
    /// From the last shutdown; `None` if the file is lost. A log without an entry was created after
    /// the last checkpoint.
    points: Option<PartitionOffsets>,
    starts: PartitionOffsets,
    pub cleaned: CleanerCheckpoint,
    /// The logs that came back from the trash since the start.
    restored: Mutex<BTreeMap<TopicPartition, LogOffsets>>,
    state: Mutex<State>,
}

#[derive(Debug)]
struct State {
    points: OffsetCheckpoint,
    starts: OffsetCheckpoint,
    /// This process has written the log start checkpoint.
    has_starts: bool,
    /// Partitions with a folder in this directory, including those that could not be opened.
    present: BTreeSet<TopicPartition>,
    /// Partitions whose log was deleted since the last shutdown. A log with the same name is a new
    /// one.
    deleted: BTreeSet<TopicPartition>,
    /// The last checkpoints included all of `present`.
    complete: bool,
    /// The new ends of logs that were truncated since [`DirCheckpoints::begin_collecting`]. Their
    /// offsets may have been collected before.
    truncated: BTreeMap<TopicPartition, Offset>,
}

impl DirCheckpoints {
    /// Reads the checkpoints in `folder`. A `new` directory gets empty ones, so that a missing file
    /// always means a lost one.
    pub(crate) fn load(
        disk: &dyn Disk,
        folder: &Path,
        new: bool,
    ) -> Result<DirCheckpoints, StorageError> {
        let read = |name: &str| checkpoint_file::read_offsets(disk, &folder.join(name));
        let points = match read(RECOVERY_POINT_CHECKPOINT)? {
            Checkpoint::Read(points) => Some(points),
            Checkpoint::Missing if new => {
                let (path, none) =
                    (folder.join(RECOVERY_POINT_CHECKPOINT), PartitionOffsets::new());
                checkpoint_file::write_offsets(disk, &path, &none)?;
                Some(none)
            }
            Checkpoint::Missing => None,
            Checkpoint::Damaged(detail) => {
                let file = folder.join(RECOVERY_POINT_CHECKPOINT);
                tracing::warn!(file = %file.display(), detail, "cannot read the recovery points; all logs are checked from their start");
                None
            }
        };
        let starts = read(LOG_START_CHECKPOINT)?.or_default();
        let file = |name: &str, offsets| OffsetCheckpoint::new(folder.join(name), offsets);
        let state = State {
            points: file(RECOVERY_POINT_CHECKPOINT, points.clone().unwrap_or_default()),
            starts: file(LOG_START_CHECKPOINT, starts.clone()),
            has_starts: false,
            present: BTreeSet::new(),
            deleted: BTreeSet::new(),
            complete: true,
            truncated: BTreeMap::new(),
        };
        let cleaned = CleanerCheckpoint::load(disk, folder)?;
        let state = Mutex::new(state);
        Ok(DirCheckpoints { points, starts, cleaned, restored: Mutex::default(), state })
    }

    /// Whether the recovery points are known.
    pub(crate) fn has_points(&self) -> bool {
        self.points.is_some()
    }

    /// The recovery point, if known, and the log start offset.
    pub(crate) fn of(&self, partition: &TopicPartition) -> (Option<Offset>, Offset) {
        if let Some(offsets) = self.restored.lock().get(partition) {
            return (Some(offsets.recovery_point), offsets.start);
        }
        let at = |offsets: &PartitionOffsets| offsets.get(partition).copied().unwrap_or_default();
        (self.points.as_ref().map(at), at(&self.starts))
    }

    /// Removes the entries of an earlier log with the same name, durably.
    pub(crate) fn begin(
        &self,
        disk: &dyn Disk,
        partition: &TopicPartition,
    ) -> Result<(), StorageError> {
        let mut state = self.state.lock();
        state.points.remove(disk, partition)?;
        state.starts.remove(disk, partition)?;
        state.truncated.remove(partition);
        self.cleaned.begin(disk, partition)
    }

    /// Adds the entries of logs that come back from the trash, durably.
    pub(crate) fn restore<'a>(
        &self,
        disk: &dyn Disk,
        logs: impl Iterator<Item = (&'a TopicPartition, LogOffsets)> + Clone,
    ) -> Result<(), StorageError> {
        let mut state = self.state.lock();
        state.starts.extend(disk, logs.clone().map(|(id, it)| (id.clone(), it.start)))?;
        if self.has_points() {
            state
                .points
                .extend(disk, logs.clone().map(|(id, it)| (id.clone(), it.recovery_point)))?;
        }
        for (partition, offsets) in logs {
            self.cleaned.begin(disk, partition)?;
            if offsets.cleaned > Offset::ZERO {
                self.cleaned.set(disk, partition, offsets.cleaned)?;
            }
            state.truncated.remove(partition);
            state.present.insert(partition.clone());
            self.restored.lock().insert(partition.clone(), offsets);
        }
        Ok(())
    }

    pub(crate) fn is_restored(&self, partition: &TopicPartition) -> bool {
        self.restored.lock().contains_key(partition)
    }

    /// Lowers the entries of a log that will be truncated to `end`, durably.
    ///
    /// With an old recovery point, the next start would take records that are appended from now on
    /// for durable ones, and a torn one for damage. With an old cleaner offset, compaction would
    /// skip these records.
    pub(crate) fn truncate(
        &self,
        disk: &dyn Disk,
        partition: &TopicPartition,
        end: Offset,
    ) -> Result<(), StorageError> {
        let mut state = self.state.lock();
        let known = state.truncated.entry(partition.clone()).or_insert(end);
        *known = end.min(*known);
        state.points.lower(disk, partition, end)?;
        self.cleaned.truncate(disk, partition, end)
    }

    /// Lowers the log start offset of a log that was emptied and begins again at `start`, durably.
    pub(crate) fn lower_start(
        &self,
        disk: &dyn Disk,
        partition: &TopicPartition,
        start: Offset,
    ) -> Result<(), StorageError> {
        self.state.lock().starts.lower(disk, partition, start)
    }

    /// Adds a partition of this directory, before its log is opened.
    pub(crate) fn open(&self, partition: &TopicPartition) {
        self.state.lock().present.insert(partition.clone());
    }

    /// Removes a partition whose log was deleted or renamed.
    pub(crate) fn forget(&self, partition: &TopicPartition) {
        let mut state = self.state.lock();
        state.present.remove(partition);
        self.restored.lock().remove(partition);
        if self.points.as_ref().is_some_and(|points| points.contains_key(partition)) {
            state.deleted.insert(partition.clone());
        }
    }

    /// Whether a log of this name had records at the last shutdown and was not deleted since. If
    /// there are no files of it, they are lost.
    pub(crate) fn is_expected(&self, partition: &TopicPartition) -> bool {
        let (point, start) = self.of(partition);
        point > Some(start) && !self.state.lock().deleted.contains(partition)
    }

    /// All logs that are expected.
    pub(crate) fn expected(&self) -> Vec<TopicPartition> {
        let all = self.points.iter().flat_map(|points| points.keys());
        all.filter(|partition| self.is_expected(partition)).cloned().collect()
    }

    /// Whether the last checkpoints included all logs of this directory.
    pub(crate) fn is_complete(&self) -> bool {
        self.state.lock().complete
    }

    /// Call this before the offsets for [`DirCheckpoints::write`] are collected.
    pub(crate) fn begin_collecting(&self) {
        self.state.lock().truncated.clear();
    }

    /// Replaces the checkpoints, durably, unless nothing has changed.
    ///
    /// Logs that are missing in `points`, because they are damaged or could not be opened, keep
    /// their old entries. If the old recovery points are lost, the file is only written once all
    /// logs are included: a log without an entry would count as new.
    pub(crate) fn write(
        &self,
        disk: &dyn Disk,
        points: &PartitionOffsets,
        starts: &PartitionOffsets,
    ) -> Result<(), StorageError> {
        let (mut points, mut starts) = (points.clone(), starts.clone());
        let mut state = self.state.lock();
        let missing: Vec<&TopicPartition> =
            state.present.iter().filter(|partition| !points.contains_key(*partition)).collect();
        let complete = missing.is_empty();
        for partition in missing {
            let (point, start) = self.of(partition);
            let point = state.points.get(partition).or(point);
            points.extend(point.map(|point| (partition.clone(), point)));
            starts.entry(partition.clone()).or_insert(start);
        }
        for (partition, end) in &state.truncated {
            for offsets in [&mut points, &mut starts] {
                offsets.entry(partition.clone()).and_modify(|offset| *offset = (*end).min(*offset));
            }
        }
        state.complete = complete;
        // Written first, so that a log start offset is never older than its recovery point.
        if !state.has_starts || !state.starts.has(&starts) {
            state.starts.write(disk, starts)?;
            state.has_starts = true;
        }
        let is_current = self.has_points() && state.points.has(&points);
        if (self.has_points() || complete) && !is_current {
            state.points.write(disk, points)?;
        }
        Ok(())
    }
}
