//! The folders of future logs, `T-P.<uuid>-future` (KIP-113). Each has a copy of a partition whose
//! log is in another directory, and takes the log's place once it has all records.

use std::path::PathBuf;
use std::sync::Arc;

use super::partition_folder::{partition_of, topic_id_in};
use super::{LogDir, TopicPartition};
use crate::Log;
use crate::error::{OpenError, StorageError};
use crate::file_names::{DELETE_DIR_SUFFIX, FUTURE_DIR_SUFFIX, PARTITION_METADATA};
use crate::recovery::RecoveryReport;
use klog_base::TopicId;
use klog_config::TopicConfig;

/// The folder of a future log.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct FutureFolder {
    pub partition: TopicPartition,
    /// From `partition.metadata`; `None` if the file is missing or damaged.
    pub topic_id: Option<TopicId>,
    pub name: String,
}

impl LogDir {
    /// The future logs in this directory.
    pub fn future_folders(&self) -> Result<Vec<FutureFolder>, StorageError> {
        let disk = &*self.os.disk;
        let mut found = Vec::new();
        for entry in disk.list(&self.folder).map_err(StorageError::at("list", &self.folder))? {
            let partition = entry.name.strip_suffix(FUTURE_DIR_SUFFIX).filter(|_| entry.is_dir);
            let partition = partition.and_then(|rest| partition_of(rest.rsplit_once('.')?.0));
            let Some(partition) = partition else { continue };
            let file = self.folder.join(&entry.name).join(PARTITION_METADATA);
            let bytes = disk.read(&file).map_err(StorageError::at("read", &file))?;
            let topic_id = bytes.as_deref().and_then(topic_id_in);
            found.push(FutureFolder { partition, topic_id, name: entry.name });
        }
        Ok(found)
    }

    /// A new name for the folder of a future log.
    pub fn future_name(&self, partition: &TopicPartition) -> String {
        self.renamed(partition, FUTURE_DIR_SUFFIX)
    }

    /// Opens the future log in the folder `name`, or creates it.
    ///
    /// # Errors
    /// As [`LogDir::open_log`].
    pub fn open_future_log(
        &self,
        name: &str,
        partition: &TopicPartition,
        topic_id: TopicId,
        config: Arc<TopicConfig>,
    ) -> Result<(Log, RecoveryReport), OpenError> {
        let opened = self.open_log_in(name, partition, topic_id, config);
        opened.inspect_err(|_| self.checkpoints.forget(partition))
    }

    /// Gives the folder of a future log its partition's name. The partition has no other folder
    /// here.
    ///
    /// # Errors
    /// The folder has its old name. A failed sync takes the directory offline instead: the next
    /// start finds the folder under either name.
    pub fn adopt_future(
        &self,
        name: &str,
        partition: &TopicPartition,
    ) -> Result<PathBuf, StorageError> {
        let (from, to) = (self.folder.join(name), self.folder.join(partition.to_string()));
        self.files.forget_folders(&klog_base::HashSet::from_iter([from.clone()]));
        self.os.disk.rename(&from, &to).map_err(StorageError::at("rename", from))?;
        if let Err(error) = self.sync_names() {
            self.fail(&error);
        }
        Ok(to)
    }

    /// Like [`LogDir::adopt_future`], for an open log.
    ///
    /// # Errors
    /// As [`LogDir::adopt_future`].
    pub fn adopt_future_log(&self, log: &mut Log) -> Result<(), StorageError> {
        let name = log.folder().file_name().unwrap_or_default().to_string_lossy().into_owned();
        let folder = self.adopt_future(&name, log.partition())?;
        log.set_folder(folder);
        Ok(())
    }

    /// Renames the folder of a future log that is not needed any more. Returns the new path, for
    /// [`LogDir::remove`].
    pub fn schedule_delete_future(
        &self,
        name: &str,
        partition: &TopicPartition,
    ) -> Result<PathBuf, StorageError> {
        let from = self.folder.join(name);
        let to = self.folder.join(self.renamed(partition, DELETE_DIR_SUFFIX));
        self.files.forget_folders(&klog_base::HashSet::from_iter([from.clone()]));
        self.os.disk.rename(&from, &to).map_err(StorageError::at("rename", from))?;
        // The partition's log may be here, too.
        if !self.has_log(partition)? {
            self.checkpoints.forget(partition);
        }
        self.sync_names()?;
        Ok(to)
    }

    /// Undoes [`LogDir::schedule_delete`], whose result is `deleted`.
    pub fn undo_delete(
        &self,
        deleted: &std::path::Path,
        partition: &TopicPartition,
    ) -> Result<(), StorageError> {
        let to = self.folder.join(partition.to_string());
        self.os.disk.rename(deleted, &to).map_err(StorageError::at("rename", deleted))?;
        self.checkpoints.open(partition);
        self.sync_names()
    }
}
