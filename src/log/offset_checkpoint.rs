//! A checkpoint file with an offset per partition, and its content.

use std::path::PathBuf;

use super::checkpoint_file::{PartitionOffsets, write_offsets};
use super::error::StorageError;
use klog_base::{Offset, TopicPartition};
use klog_os::Disk;

/// A checkpoint file that this process writes.
#[derive(Debug)]
pub(crate) struct OffsetCheckpoint {
    path: PathBuf,
    offsets: PartitionOffsets,
    /// A failed write may have replaced the file, and its offsets may differ from `offsets`.
    is_unsure: bool,
}

impl OffsetCheckpoint {
    /// `offsets` is the content of the file.
    pub(crate) fn new(path: PathBuf, offsets: PartitionOffsets) -> OffsetCheckpoint {
        OffsetCheckpoint { path, offsets, is_unsure: false }
    }

    /// The offset of a partition in the last successful write.
    pub(crate) fn get(&self, partition: &TopicPartition) -> Option<Offset> {
        self.offsets.get(partition).copied()
    }

    /// Whether the file certainly has these offsets.
    pub(crate) fn has(&self, offsets: &PartitionOffsets) -> bool {
        !self.is_unsure && self.offsets == *offsets
    }

    /// Replaces the file, durably.
    ///
    /// # Errors
    /// The file has its old content or the new one; the old one if there is no room.
    pub(crate) fn write(
        &mut self,
        disk: &dyn Disk,
        offsets: PartitionOffsets,
    ) -> Result<(), StorageError> {
        let written = write_offsets(disk, &self.path, &offsets);
        written.inspect_err(|error| self.is_unsure |= !error.is_no_room())?;
        (self.offsets, self.is_unsure) = (offsets, false);
        Ok(())
    }

    /// Sets the offsets of some partitions, durably.
    pub(crate) fn extend(
        &mut self,
        disk: &dyn Disk,
        offsets: impl Iterator<Item = (TopicPartition, Offset)>,
    ) -> Result<(), StorageError> {
        self.write(disk, self.offsets.clone().into_iter().chain(offsets).collect())
    }

    /// Lowers the offset of a partition to `most`, durably, if it is higher.
    ///
    /// # Errors
    /// As [`OffsetCheckpoint::write`].
    pub(crate) fn lower(
        &mut self,
        disk: &dyn Disk,
        partition: &TopicPartition,
        most: Offset,
    ) -> Result<(), StorageError> {
        if !self.is_unsure && self.get(partition).is_none_or(|known| known <= most) {
            return Ok(());
        }
        let mut offsets = self.offsets.clone();
        if let Some(known) = offsets.get_mut(partition) {
            *known = most.min(*known);
        }
        self.write(disk, offsets)
    }

    /// Removes the entry of a partition, durably.
    ///
    /// # Errors
    /// As [`OffsetCheckpoint::write`].
    pub(crate) fn remove(
        &mut self,
        disk: &dyn Disk,
        partition: &TopicPartition,
    ) -> Result<(), StorageError> {
        if !self.is_unsure && !self.offsets.contains_key(partition) {
            return Ok(());
        }
        let mut offsets = self.offsets.clone();
        offsets.remove(partition);
        self.write(disk, offsets)
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;
    use crate::checkpoint_file::read_offsets;
    use klog_base::{Millis, PartitionIndex, TopicName};
    use klog_os::sim::{Faults, SimOs};

    #[test]
    fn offset_is_lowered_after_a_failed_write() {
        let topic = TopicName::new("events").unwrap();
        let partition = TopicPartition { topic, partition: PartitionIndex::new(0) };
        for seed in 0..50 {
            let sim = SimOs::new(seed, Millis(0));
            let (disk, path) = (sim.os().disk, Path::new("/checkpoint"));
            let mut checkpoint = OffsetCheckpoint::new(path.into(), PartitionOffsets::new());
            // The failure comes before or after the file is replaced.
            sim.disk.set_faults(Faults { names: 300, ..Faults::default() });
            let offsets = PartitionOffsets::from([(partition.clone(), Offset::new(9))]);
            drop(checkpoint.write(&*disk, offsets));
            sim.disk.set_faults(Faults::default());
            checkpoint.lower(&*disk, &partition, Offset::new(4)).unwrap();
            let on_disk = read_offsets(&*disk, path).unwrap().or_default();
            assert!(on_disk.get(&partition) <= Some(&Offset::new(4)), "seed {seed}: {on_disk:?}");
        }
    }
}
