//! Logs that a directory has lost, and stray folders: they hold records that klog no longer serves.
//! klog never deletes a stray folder.

use std::path::PathBuf;

use super::{LogDir, TrashFolder, partition_of};
use crate::error::StorageError;
use crate::file_names::{DELETE_DIR_SUFFIX, FUTURE_DIR_SUFFIX, STRAY_DIR_SUFFIX};
use klog_base::{HashSet, TopicPartition};

impl LogDir {
    /// Renames the folder of a partition that belongs to no topic, as Kafka does. Returns the new path.
    pub fn rename_stray(&self, partition: &TopicPartition) -> Result<PathBuf, StorageError> {
        self.rename(partition, STRAY_DIR_SUFFIX)
    }

    /// Creates an empty stray folder for records of a partition, durably.
    pub fn create_stray(&self, partition: &TopicPartition) -> Result<PathBuf, StorageError> {
        let path = self.folder.join(self.renamed(partition, STRAY_DIR_SUFFIX));
        self.os.disk.create_dir_all(&path).map_err(StorageError::at("create", &path))?;
        self.sync_names().map(|()| path)
    }

    /// The partitions that had flushed records here, according to the checkpoints.
    pub fn expected_logs(&self) -> Vec<TopicPartition> {
        self.checkpoints.expected()
    }

    /// The partitions whose folder was renamed on purpose: deleted, or for a move.
    pub fn renamed_logs(&self) -> HashSet<TopicPartition> {
        let entries = self.os.disk.list(&self.folder).unwrap_or_default();
        let renamed = entries.iter().filter(|entry| {
            let is_in_trash = TrashFolder::parse(entry.name.as_str().into()).is_some();
            entry.name.ends_with(DELETE_DIR_SUFFIX) && !is_in_trash
                || entry.name.ends_with(FUTURE_DIR_SUFFIX)
        });
        renamed.filter_map(|entry| partition_of(entry.name.rsplit_once('.')?.0)).collect()
    }

    /// Lets the next log of this partition begin at offset 0, whatever the checkpoints say.
    pub fn forget_log(&self, partition: &TopicPartition) {
        self.checkpoints.forget(partition);
    }
}
