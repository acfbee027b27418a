//! The names and the metadata of partition folders.

use std::io::ErrorKind;
use std::path::Path;

use crate::error::StorageError;
use crate::file_names::{LOG_SUFFIX, RECOVERY_POINT_CHECKPOINT, offset_of};
use klog_base::{PartitionIndex, TopicId, TopicName, TopicPartition};
use klog_os::{Disk, Entry};

/// Creates a folder and its parents, durably. A checkpoint in it shows that this was done before.
pub(super) fn create_durably(disk: &dyn Disk, folder: &Path) -> Result<(), StorageError> {
    disk.create_private_dir(folder).map_err(StorageError::at("create", folder))?;
    let mark = folder.join(RECOVERY_POINT_CHECKPOINT);
    if disk.read(&mark).map_err(StorageError::at("read", &mark))?.is_some() {
        return Ok(());
    }
    for above in folder.ancestors().skip(1) {
        let above = if above.as_os_str().is_empty() { Path::new(".") } else { above };
        match disk.sync_dir(above) {
            // Not readable, so not created by klog.
            Err(error) if error.kind() == ErrorKind::PermissionDenied => {}
            done => done.map_err(StorageError::at("fsync", above))?,
        }
    }
    Ok(())
}

/// The partition whose folder has this name.
pub fn partition_of(name: &str) -> Option<TopicPartition> {
    let (topic, partition) = name.rsplit_once('-')?;
    let partition = PartitionIndex::from_wire(partition.parse().ok()?)?;
    let topic = TopicName::new(topic).ok()?;
    let found = TopicPartition { topic, partition };
    (found.to_string() == name).then_some(found)
}

/// The partitions that have a folder in a log directory.
pub(super) fn partitions_in(
    disk: &dyn Disk,
    folder: &Path,
) -> Result<Vec<TopicPartition>, StorageError> {
    let entries = disk.list(folder).map_err(StorageError::at("list", folder))?;
    let folders = entries.into_iter().filter(|entry| entry.is_dir);
    Ok(folders.filter_map(|entry| partition_of(&entry.name)).collect())
}

pub(super) fn has_segment(entries: &[Entry]) -> bool {
    entries.iter().any(|entry| offset_of(&entry.name, LOG_SUFFIX).is_some())
}

/// The topic id in a `partition.metadata` file.
pub fn topic_id_in(bytes: &[u8]) -> Option<TopicId> {
    let text = std::str::from_utf8(bytes).ok()?;
    let mut lines = text.lines();
    lines.next().filter(|line| *line == "version: 0")?;
    TopicId::parse(lines.next()?.strip_prefix("topic_id: ")?.trim())
}
