//! The folder of one partition.

use klog_log::file_names::PARTITION_METADATA;
use std::fmt;
use std::path::{Path, PathBuf};

use super::file_kind::FileKind;
use klog_base::{Order as _, TopicId, TopicPartition};
use klog_log::{StorageError, partition_of, topic_id_in};
use klog_os::Disk;

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct PartitionDir {
    pub path: PathBuf,
    /// From the folder's name; `None` if the name has another form.
    pub partition: Option<TopicPartition>,
    /// `delete`, `stray` or `future`, if Kafka has appended it: the folder waits for its removal,
    /// or is being moved to another disk.
    pub suffix: Option<&'static str>,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DirFile {
    pub name: String,
    /// Recognised by name.
    pub kind: FileKind,
}

impl PartitionDir {
    /// Describes the folder at `path` by its name alone.
    pub fn at(path: &Path) -> PartitionDir {
        let name = name_of(path);
        let (named, suffix) = strip_dir_suffix(&name);
        PartitionDir { path: path.into(), partition: partition_of(named), suffix }
    }

    /// The topic, or the folder's name if that names no partition.
    pub fn topic(&self) -> String {
        match &self.partition {
            Some(partition) => partition.topic.to_string(),
            None => name_of(&self.path),
        }
    }

    /// The partition number.
    pub fn number(&self) -> Option<i32> {
        self.partition.as_ref().map(|partition| partition.partition.get())
    }

    /// The files in the folder, sorted by name.
    pub fn files(&self, disk: &dyn Disk) -> Result<Vec<DirFile>, StorageError> {
        let entries = disk.list(&self.path).map_err(StorageError::at("list", &self.path))?;
        let files = entries.into_iter().filter(|entry| !entry.is_dir);
        Ok(files
            .map(|entry| DirFile { kind: FileKind::of(&entry.name), name: entry.name })
            .collect())
    }

    /// Base offset and path of each segment, in offset order.
    pub fn segments(&self, disk: &dyn Disk) -> Result<Vec<(i64, PathBuf)>, StorageError> {
        let segment = |file: DirFile| match file.kind {
            FileKind::Segment { base } => Some((base, self.path.join(file.name))),
            _ => None,
        };
        Ok(self.files(disk)?.into_iter().filter_map(segment).collect())
    }

    /// The topic id in `partition.metadata`; `None` if that file is missing or unreadable.
    pub fn topic_id(&self, disk: &dyn Disk) -> Result<Option<TopicId>, StorageError> {
        let path = self.path.join(PARTITION_METADATA);
        let bytes = disk.read(&path).map_err(StorageError::at("read", &path))?;
        Ok(bytes.as_deref().and_then(topic_id_in))
    }
}

impl fmt::Display for PartitionDir {
    /// `orders-0`, or the folder's name if that names no partition.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.partition {
            Some(partition) => fmt::Display::fmt(partition, f),
            None => f.write_str(&name_of(&self.path)),
        }
    }
}

/// The partition folders in a data directory, ordered by topic and partition.
pub fn partition_dirs(disk: &dyn Disk, data: &Path) -> Result<Vec<PartitionDir>, StorageError> {
    let entries = disk.list(data).map_err(StorageError::at("list", data))?;
    let folders = entries.iter().filter(|entry| entry.is_dir);
    let mut found: Vec<PartitionDir> = folders
        .map(|entry| PartitionDir::at(&data.join(&entry.name)))
        // A folder that goes into the trash leaves an empty one behind.
        .filter(|it| it.suffix != Some("delete") || !it.files(disk).is_ok_and(|all| all.is_empty()))
        .filter(|folder| folder.partition.is_some())
        .collect();
    found.order_by(|a, b| (&a.partition, &a.path).cmp(&(&b.partition, &b.path)));
    Ok(found)
}

/// The last component of a path, also for `.` and for a path that ends in a slash.
pub(super) fn name_of(path: &Path) -> String {
    let named = |path: &Path| path.file_name().map(|name| name.to_string_lossy().into_owned());
    named(path)
        .or_else(|| named(&std::path::absolute(path).ok()?))
        .unwrap_or_else(|| path.display().to_string())
}

/// Splits `orders-0.<32 hex digits>-delete` into the partition's name and the suffix.
fn strip_dir_suffix(name: &str) -> (&str, Option<&'static str>) {
    for suffix in ["delete", "stray", "future"] {
        let before = name.strip_suffix(suffix).and_then(|name| name.strip_suffix('-'));
        let Some((named, id)) = before.and_then(|name| name.rsplit_once('.')) else { continue };
        // In the trash, offsets follow the id.
        let id = id.split('_').next().unwrap_or(id);
        if id.len() == 32 && id.bytes().all(|byte| byte.is_ascii_hexdigit()) {
            return (named, Some(suffix));
        }
    }
    (name, None)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn removal_suffix_is_not_part_of_the_topic() {
        let name = format!("orders-3.{}-delete", "0a".repeat(16));
        let folder = PartitionDir::at(Path::new(&name));
        assert_eq!((folder.topic().as_str(), folder.number()), ("orders", Some(3)));
        assert_eq!(folder.suffix, Some("delete"));
        assert_eq!(PartitionDir::at(Path::new("orders-3")).suffix, None);
    }
}
