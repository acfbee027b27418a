//! Checkpoints of repaired logs.

use klog_log::file_names::{
    CLEANER_CHECKPOINT, LOG_START_CHECKPOINT, META_PROPERTIES, RECOVERY_POINT_CHECKPOINT,
    REPLICATION_CHECKPOINT,
};
use std::path::Path;

use super::RepairedPartition;
use crate::verify::{DataDir, partition_from_path, read_text};
use klog_base::{Offset, TopicPartition};
use klog_log::{Checkpoint, PartitionOffsets, StorageError, read_offsets, write_offsets};
use klog_os::Disk;

/// Writes the checkpoints beside clean copies in `to`. The offsets come from `dir`, limited to the
/// ends of the copies.
pub(crate) fn write_for_copies(
    disk: &dyn Disk,
    dir: &DataDir,
    to: &Path,
    done: &[RepairedPartition],
    all: bool,
) -> Result<(), StorageError> {
    let there = |name: &str| read_offsets(disk, &to.join(name)).map(Checkpoint::or_default);
    let (mut points, mut starts, mut cleaned) = (
        there(RECOVERY_POINT_CHECKPOINT)?,
        there(LOG_START_CHECKPOINT)?,
        there(CLEANER_CHECKPOINT)?,
    );
    for repaired in done {
        let Some(name) = partition_from_path(&repaired.folder) else { continue };
        let end = Offset::new(repaired.end.max(0));
        let held = |offsets: &PartitionOffsets| offsets.get(&name).map(|offset| (*offset).min(end));
        starts.extend(held(&dir.starts).map(|start| (name.clone(), start)));
        cleaned.extend(held(&dir.cleaned).map(|cleaned| (name.clone(), cleaned)));
        // Kafka keeps no checkpoints for the metadata log.
        if name.topic.as_str() != "__cluster_metadata" {
            points.insert(name, end);
        }
    }
    write_offsets(disk, &to.join(LOG_START_CHECKPOINT), &starts)?;
    if !cleaned.is_empty() {
        write_offsets(disk, &to.join(CLEANER_CHECKPOINT), &cleaned)?;
    }
    write_offsets(disk, &to.join(RECOVERY_POINT_CHECKPOINT), &points)?;
    if !all {
        return Ok(());
    }
    let replicated = parse_valid_lines(disk, &dir.folder.join(REPLICATION_CHECKPOINT))?;
    if !replicated.is_empty() {
        write_offsets(disk, &to.join(REPLICATION_CHECKPOINT), &replicated)?;
    }
    match read_text(disk, &dir.folder.join(META_PROPERTIES))? {
        Some(bytes) => {
            let path = to.join(META_PROPERTIES);
            disk.replace(&path, &bytes).map_err(StorageError::at("write", path))
        }
        None => Ok(()),
    }
}

/// Limits the offsets of partition `name` in the checkpoints of `dir` to the end of its log.
/// Unreadable checkpoints stay as they are.
pub(crate) fn clamp_to_end(
    disk: &dyn Disk,
    dir: &DataDir,
    name: &TopicPartition,
    end: i64,
) -> Result<(), StorageError> {
    let end = Offset::new(end.max(0));
    let change = |file: &str, wrong: &dyn Fn(Offset) -> bool| {
        let path = dir.folder.join(file);
        let Checkpoint::Read(mut offsets) = read_offsets(disk, &path)? else { return Ok(()) };
        match offsets.get_mut(name).filter(|offset| wrong(**offset)) {
            Some(offset) => {
                *offset = end;
                write_offsets(disk, &path, &offsets)
            }
            None => Ok(()),
        }
    };
    change(CLEANER_CHECKPOINT, &|offset| offset > end)?;
    change(LOG_START_CHECKPOINT, &|offset| offset > end)?;
    // After a clean shutdown, brokers skip recovery and expect the log to end at its recovery
    // point.
    change(RECOVERY_POINT_CHECKPOINT, &|offset| offset > end || (dir.clean && offset != end))
}

/// Returns the lines of a checkpoint that are readable.
pub(crate) fn parse_valid_lines(
    disk: &dyn Disk,
    path: &Path,
) -> Result<PartitionOffsets, StorageError> {
    let bytes = read_text(disk, path)?.unwrap_or_default();
    let text = String::from_utf8_lossy(&bytes);
    let entry = |line: &str| {
        let mut words = line.split(' ');
        let (topic, partition) = (words.next()?, words.next()?);
        let offset = Offset::from_wire(words.next()?.parse().ok()?)?;
        let name = klog_log::partition_of(&format!("{topic}-{partition}"))?;
        words.next().is_none().then_some((name, offset))
    };
    Ok(text.lines().skip(2).filter_map(entry).collect())
}
