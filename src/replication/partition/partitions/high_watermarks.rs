//! The high watermarks of replicated partitions, stored in Kafka's `replication-offset-checkpoint`.
//! After a restart a replica knows from there which of its records are committed.

use std::path::PathBuf;
use std::sync::Arc;

use super::Partitions;
use crate::local::Partition;
use klog_base::{HashMap, HashSet, Offset, TopicPartition, with_causes};
use klog_log::file_names::REPLICATION_CHECKPOINT;
use klog_log::{Checkpoint, LogDir, PartitionOffsets, read_offsets, write_offsets};
use klog_os::Disk;
use klog_os::sync::Mutex;

/// The stored high watermarks.
#[derive(Debug, Default)]
pub struct HighWatermarks {
    /// As found at the start, until the partition is opened.
    found: Mutex<HashMap<TopicPartition, Offset>>,
    /// The partitions that had records according to a checkpoint, and have no segment any more.
    missing: Mutex<HashSet<TopicPartition>>,
}

impl HighWatermarks {
    /// Reads the checkpoints of the directories. One that is missing or damaged costs only time: the
    /// leader tells the high watermark.
    pub fn read(disk: &dyn Disk, dirs: &[Arc<LogDir>]) -> HighWatermarks {
        let mut found = HashMap::default();
        for dir in dirs {
            match read_offsets(disk, &path(dir)) {
                Ok(Checkpoint::Read(offsets)) => found.extend(offsets),
                Ok(Checkpoint::Missing) => {}
                Ok(Checkpoint::Damaged(error)) => {
                    tracing::warn!(folder = %dir.folder().display(), error, "cannot read the high watermarks")
                }
                Err(error) => {
                    tracing::warn!(error = %with_causes(&error), "cannot read the high watermarks")
                }
            }
        }
        let with_records = found.iter().filter(|(_, offset)| **offset > Offset::ZERO);
        let mut missing: HashSet<TopicPartition> =
            with_records.map(|(partition, _)| partition.clone()).collect();
        missing.extend(dirs.iter().flat_map(|dir| dir.expected_logs()));
        for dir in dirs {
            let renamed = dir.renamed_logs();
            missing.retain(|it| !renamed.contains(it) && !dir.has_log(it).unwrap_or(true));
        }
        HighWatermarks { found: Mutex::new(found), missing: Mutex::new(missing) }
    }

    /// Whether each partition that had records still has a log.
    pub fn has_all_logs(&self) -> bool {
        self.missing.lock().is_empty()
    }

    /// Whether a partition that is opened now has lost its log.
    pub(super) fn take_missing(&self, partition: &TopicPartition) -> bool {
        self.missing.lock().remove(partition)
    }

    /// Sets the high watermark of a log that comes back from the trash.
    pub(super) fn restore(&self, partition: &TopicPartition, offset: Offset) {
        self.missing.lock().remove(partition);
        self.found.lock().insert(partition.clone(), offset);
    }

    /// The stored high watermark of a partition that is opened now.
    pub fn take(&self, partition: &TopicPartition) -> Offset {
        self.found.lock().remove(partition).unwrap_or_default()
    }
}

impl Partitions {
    /// Writes the high watermarks of all directories. Blocking.
    pub fn checkpoint_high_watermarks(&self, disk: &dyn Disk) {
        let opened = self.opened();
        for dir in self.dirs.iter().filter(|dir| !dir.is_offline()) {
            let here = opened.iter().filter(|partition| partition.is_in(dir));
            let offset = |partition: &Arc<Partition>| {
                (partition.id.clone(), partition.log().high_watermark())
            };
            let offsets: PartitionOffsets = here.map(offset).collect();
            if let Err(error) = write_offsets(disk, &path(dir), &offsets) {
                tracing::debug!(error = %with_causes(&error), "cannot write the high watermarks");
            }
        }
    }
}

fn path(dir: &LogDir) -> PathBuf {
    dir.folder().join(REPLICATION_CHECKPOINT)
}
