//! `cleaner-offset-checkpoint`: how far each log of a directory is compacted.

use crate::file_names::CLEANER_CHECKPOINT;
use std::path::{Path, PathBuf};

use crate::checkpoint_file::{self, Checkpoint, PartitionOffsets};
use crate::error::StorageError;
use klog_base::{Offset, TopicPartition};
use klog_os::Disk;
use klog_os::sync::Mutex;

#[derive(Debug)]
pub(crate) struct CleanerCheckpoint {
    path: PathBuf,
    points: Mutex<PartitionOffsets>,
    /// The new ends of logs that were truncated since their last compaction. The next result may be
    /// from before.
    truncated: Mutex<PartitionOffsets>,
}

impl CleanerCheckpoint {
    /// Reads the checkpoint in `folder`. If it is missing or damaged, all logs are compacted from
    /// their start again, which changes nothing.
    pub(crate) fn load(disk: &dyn Disk, folder: &Path) -> Result<CleanerCheckpoint, StorageError> {
        let path = folder.join(CLEANER_CHECKPOINT);
        let points = match checkpoint_file::read_offsets(disk, &path)? {
            Checkpoint::Damaged(detail) => {
                let file = path.display();
                tracing::warn!(%file, detail, "cannot read the cleaner checkpoint; logs are compacted from their start");
                PartitionOffsets::new()
            }
            read => read.or_default(),
        };
        Ok(CleanerCheckpoint { path, points: Mutex::new(points), truncated: Mutex::default() })
    }

    pub(crate) fn of(&self, partition: &TopicPartition) -> Offset {
        self.points.lock().get(partition).copied().unwrap_or_default()
    }

    /// Sets the offset of a log, durably.
    ///
    /// # Errors
    /// The log will be compacted again.
    pub(crate) fn set(
        &self,
        disk: &dyn Disk,
        at: &TopicPartition,
        to: Offset,
    ) -> Result<(), StorageError> {
        let mut points = self.points.lock();
        let end = self.truncated.lock().remove(at);
        points.insert(at.clone(), end.map_or(to, |end| end.min(to)));
        checkpoint_file::write_offsets(disk, &self.path, &points)
    }

    /// Lowers the offset of a log that will be truncated to `end`, durably.
    pub(crate) fn truncate(
        &self,
        disk: &dyn Disk,
        at: &TopicPartition,
        end: Offset,
    ) -> Result<(), StorageError> {
        let mut points = self.points.lock();
        let mut truncated = self.truncated.lock();
        let known = truncated.entry(at.clone()).or_insert(end);
        *known = end.min(*known);
        let Some(known) = points.get(at).copied().filter(|known| *known > end) else {
            return Ok(());
        };
        points.insert(at.clone(), end);
        self.write_or_restore(disk, &mut points, (at, known))
    }

    /// Removes the entry of an earlier log with the same name, durably.
    pub(crate) fn begin(
        &self,
        disk: &dyn Disk,
        partition: &TopicPartition,
    ) -> Result<(), StorageError> {
        let mut points = self.points.lock();
        self.truncated.lock().remove(partition);
        let Some(known) = points.remove(partition) else { return Ok(()) };
        self.write_or_restore(disk, &mut points, (partition, known))
    }

    /// Writes the file. After a failure, `known` is the offset of the partition again, so that the
    /// next attempt writes too.
    fn write_or_restore(
        &self,
        disk: &dyn Disk,
        points: &mut PartitionOffsets,
        (partition, known): (&TopicPartition, Offset),
    ) -> Result<(), StorageError> {
        checkpoint_file::write_offsets(disk, &self.path, points).inspect_err(|_| {
            points.insert(partition.clone(), known);
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use klog_base::{Millis, PartitionIndex, TopicName};
    use klog_os::sim::{Faults, SimOs};

    #[test]
    fn failed_truncation_of_the_checkpoint_is_repeated() {
        let (sim, folder) = (SimOs::new(1, Millis(0)), Path::new("/"));
        let disk = sim.os().disk;
        let topic = TopicName::new("events").unwrap();
        let partition = TopicPartition { topic, partition: PartitionIndex::new(0) };
        let on_disk = || CleanerCheckpoint::load(&*disk, folder).unwrap().of(&partition);
        let checkpoint = CleanerCheckpoint::load(&*disk, folder).unwrap();
        checkpoint.set(&*disk, &partition, Offset::new(9)).unwrap();
        let fail = |permille| {
            sim.disk.set_faults(Faults { names: permille, ..Faults::default() });
        };
        fail(1000);
        checkpoint.truncate(&*disk, &partition, Offset::new(4)).unwrap_err();
        fail(0);
        checkpoint.truncate(&*disk, &partition, Offset::new(4)).unwrap();
        assert_eq!(on_disk(), Offset::new(4));
        fail(1000);
        checkpoint.begin(&*disk, &partition).unwrap_err();
        fail(0);
        checkpoint.begin(&*disk, &partition).unwrap();
        assert_eq!(on_disk(), Offset::ZERO);
    }
}
