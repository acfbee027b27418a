//! Kafka's checkpoint files: a version, the number of entries, then one line per entry.

use std::collections::BTreeMap;
use std::path::Path;

use super::error::StorageError;
use klog_base::{Offset, PartitionIndex, TopicName, TopicPartition};
use klog_os::Disk;

pub type PartitionOffsets = BTreeMap<TopicPartition, Offset>;

/// The content of a checkpoint file.
#[derive(Debug, PartialEq, Eq)]
pub enum Checkpoint<T> {
    Read(T),
    /// There is no file, or it is empty: Kafka creates its checkpoints empty and fills them later.
    Missing,
    /// Not readable, for this reason.
    Damaged(String),
}

impl<T: Default> Checkpoint<T> {
    pub fn or_default(self) -> T {
        match self {
            Checkpoint::Read(read) => read,
            Checkpoint::Missing | Checkpoint::Damaged(_) => T::default(),
        }
    }
}

/// Reads a checkpoint with an offset per partition.
pub fn read_offsets(
    disk: &dyn Disk,
    path: &Path,
) -> Result<Checkpoint<PartitionOffsets>, StorageError> {
    read(disk, path, |line| {
        let mut words = line.split(' ');
        let topic = TopicName::new(words.next()?).ok()?;
        let partition = PartitionIndex::from_wire(words.next()?.parse().ok()?)?;
        let offset = Offset::from_wire(words.next()?.parse().ok()?)?;
        words.next().is_none().then_some((TopicPartition { topic, partition }, offset))
    })
}

/// Replaces a checkpoint durably.
pub fn write_offsets(
    disk: &dyn Disk,
    path: &Path,
    offsets: &PartitionOffsets,
) -> Result<(), StorageError> {
    let lines =
        offsets.iter().map(|(at, offset)| format!("{} {} {offset}", at.topic, at.partition));
    write(disk, path, lines)
}

/// Reads a checkpoint; `entry` parses a line.
pub(super) fn read<T: FromIterator<E>, E>(
    disk: &dyn Disk,
    path: &Path,
    entry: impl Fn(&str) -> Option<E>,
) -> Result<Checkpoint<T>, StorageError> {
    let bytes = disk.read(path).map_err(StorageError::at("read", path))?;
    let Some(bytes) = bytes.filter(|bytes| !bytes.is_empty()) else {
        return Ok(Checkpoint::Missing);
    };
    let Ok(text) = String::from_utf8(bytes) else {
        return Ok(Checkpoint::Damaged("not text".into()));
    };
    let mut lines = text.lines();
    let version = lines.next().unwrap_or_default();
    if version != "0" {
        return Ok(Checkpoint::Damaged(format!("version {version:?}")));
    }
    let Some(count) = lines.next().and_then(|line| line.parse::<usize>().ok()) else {
        return Ok(Checkpoint::Damaged("no count".into()));
    };
    let lines: Vec<&str> = lines.collect();
    if lines.len() != count {
        return Ok(Checkpoint::Damaged(format!("{} entries, {count} announced", lines.len())));
    }
    let mut bad = None;
    let entries = lines
        .iter()
        .map_while(|line| {
            let read = entry(line);
            if read.is_none() {
                bad = Some(format!("entry {line:?}"));
            }
            read
        })
        .collect();
    Ok(bad.map_or(Checkpoint::Read(entries), Checkpoint::Damaged))
}

/// Replaces a checkpoint durably.
pub(super) fn write(
    disk: &dyn Disk,
    path: &Path,
    lines: impl Iterator<Item = String>,
) -> Result<(), StorageError> {
    disk.replace(path, text_of(lines).as_bytes()).map_err(StorageError::at("write", path))
}

/// Overwrites a checkpoint in place, without a sync.
pub(super) fn write_unsynced(
    disk: &dyn Disk,
    path: &Path,
    lines: impl Iterator<Item = String>,
) -> Result<(), StorageError> {
    let written = disk.write(path, text_of(lines).as_bytes());
    written.map(drop).map_err(StorageError::at("write", path))
}

fn text_of(lines: impl Iterator<Item = String>) -> String {
    let lines: Vec<String> = lines.collect();
    let mut text = format!("0\n{}\n", lines.len());
    for line in lines {
        text.push_str(&line);
        text.push('\n');
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;
    use klog_os::Os;

    #[test]
    fn empty_checkpoint_file_counts_as_missing() {
        let folder = tempfile::tempdir().unwrap();
        let (path, os) = (folder.path().join("cleaner-offset-checkpoint"), Os::real());
        assert_eq!(read_offsets(&*os.disk, &path).unwrap(), Checkpoint::Missing);
        std::fs::write(&path, "").unwrap();
        assert_eq!(read_offsets(&*os.disk, &path).unwrap(), Checkpoint::Missing);
        std::fs::write(&path, "\n").unwrap();
        assert!(matches!(read_offsets(&*os.disk, &path).unwrap(), Checkpoint::Damaged(_)));
    }
}
