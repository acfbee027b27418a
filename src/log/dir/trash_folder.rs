//! The folders of deleted partitions that can return.
//!
//! The name `T-P.<topic id>_<offsets>-delete` keeps what the checkpoints knew of the log, so one
//! rename stores it all. Apache Kafka removes such a folder like any deleted one.

use std::path::PathBuf;

use super::LogDir;
use crate::error::StorageError;
use crate::file_names::DELETE_DIR_SUFFIX;
use klog_base::{Offset, TopicId, TopicPartition};

/// A disk is nearly full if less than this is free, and less than a twentieth.
const LOW_SPACE: u64 = 4 << 30;

/// The offsets of a log that its files do not tell.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct LogOffsets {
    pub start: Offset,
    pub recovery_point: Offset,
    pub high_watermark: Offset,
    pub cleaned: Offset,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct TrashFolder {
    pub path: PathBuf,
    pub topic_id: TopicId,
    pub partition: i32,
    pub offsets: LogOffsets,
}

impl TrashFolder {
    /// `None` if the name is not that of a folder in the trash.
    pub fn parse(path: PathBuf) -> Option<TrashFolder> {
        let name = path.file_name()?.to_str()?.strip_suffix(DELETE_DIR_SUFFIX)?;
        let (named, fields) = name.rsplit_once('.')?;
        let partition = named.rsplit_once('-')?.1.parse().ok()?;
        let mut fields = fields.split('_');
        let topic_id = TopicId(u128::from_str_radix(fields.next()?, 16).ok()?.to_be_bytes());
        let mut next = || Offset::from_wire(fields.next()?.parse().ok()?);
        let offsets = LogOffsets {
            start: next()?,
            recovery_point: next()?,
            high_watermark: next()?,
            cleaned: next()?,
        };
        Some(TrashFolder { path, topic_id, partition, offsets })
    }
}

impl LogDir {
    /// The checkpointed state of a log that is not open.
    pub fn checkpointed_offsets(&self, partition: &TopicPartition) -> LogOffsets {
        let (point, start) = self.checkpoints.of(partition);
        let (recovery_point, cleaned) = (point.unwrap_or_default(), self.cleaner_offset(partition));
        LogOffsets { start, recovery_point, high_watermark: Offset::ZERO, cleaned }
    }

    /// Moves the folder of a partition into the trash, and leaves an empty one in its place. The caller
    /// deletes that one as usual, which is durable and tells the next start that the log is not lost.
    pub fn move_to_trash(
        &self,
        partition: &TopicPartition,
        topic_id: TopicId,
        offsets: LogOffsets,
    ) -> Result<TrashFolder, StorageError> {
        let LogOffsets { start, recovery_point, high_watermark, cleaned } = offsets;
        let id = u128::from_be_bytes(topic_id.0);
        let fields = format!("{id:032x}_{start}_{recovery_point}_{high_watermark}_{cleaned}");
        let from = self.folder.join(partition.to_string());
        let path = self.folder.join(super::renamed(partition, &fields, DELETE_DIR_SUFFIX));
        self.os.disk.rename(&from, &path).map_err(StorageError::at("rename", &from))?;
        // On a full disk the deletion finds no folder, and says so.
        drop(self.os.disk.create_dir_all(&from));
        Ok(TrashFolder { path, topic_id, partition: partition.partition.get(), offsets })
    }

    pub fn trash_folders(&self) -> Result<Vec<TrashFolder>, StorageError> {
        let entries = self.os.disk.list(&self.folder);
        let entries = entries.map_err(StorageError::at("list", &self.folder))?;
        let folders = entries.iter().filter(|entry| entry.is_dir);
        Ok(folders.filter_map(|it| TrashFolder::parse(self.folder.join(&it.name))).collect())
    }

    /// Gives folders of the trash their names and their checkpoints back, durably.
    pub fn restore(&self, folders: &[(TopicPartition, TrashFolder)]) -> Result<(), StorageError> {
        let disk = &*self.os.disk;
        self.checkpoints.restore(disk, folders.iter().map(|(id, it)| (id, it.offsets)))?;
        for (partition, TrashFolder { path, .. }) in folders {
            let to = self.folder.join(partition.to_string());
            disk.rename(path, &to).map_err(StorageError::at("rename", path))?;
        }
        self.sync_names()
    }

    pub fn is_nearly_full(&self) -> bool {
        let space = self.os.disk.space(&self.folder);
        self.is_full() || space.is_ok_and(|it| it.usable_bytes < LOW_SPACE.min(it.total_bytes / 20))
    }
}
