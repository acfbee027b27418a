//! The kinds of paths that the command line accepts: a file, a partition's folder, a data
//! directory.

use klog_log::file_names::META_PROPERTIES;
use std::path::{Path, PathBuf};

use super::file_kind::FileKind;
use super::partition_dir::{PartitionDir, name_of};
use super::salvage_scan::{SalvageScan, ScanItem};
use klog_log::StorageError;
use klog_os::{Disk, Entry, OpenMode};

/// A file without an intact batch in so many bytes is no segment.
const PROBED_BYTES: u64 = 64 << 20;

/// A path and its kind.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum LogPath {
    File {
        path: PathBuf,
        /// Recognised by name; a segment also by its content.
        kind: FileKind,
    },
    Partition(PartitionDir),
    /// A folder that contains partitions or the files that belong beside them.
    DataDir {
        path: PathBuf,
    },
    /// A folder without any file of a log.
    NoLog {
        path: PathBuf,
    },
}

impl LogPath {
    /// Determines the kind of `path`. A folder is a partition if its name ends in a partition
    /// number or if it contains a segment, and a data directory if it contains a partition or a
    /// known file.
    pub fn at(disk: &dyn Disk, path: &Path) -> Result<LogPath, StorageError> {
        let entries = match disk.list(path) {
            Ok(entries) => entries,
            Err(error) if error.kind() == std::io::ErrorKind::NotADirectory => {
                return Ok(LogPath::File { path: path.into(), kind: kind_of(disk, path)? });
            }
            Err(error) => return Err(StorageError::at("list", path)(error)),
        };
        let folder = PartitionDir::at(path);
        let has_segment = || {
            let is_segment = |name: &str| matches!(FileKind::of(name), FileKind::Segment { .. });
            entries.iter().any(|entry| !entry.is_dir && is_segment(&entry.name))
        };
        let is_partition = |entry: &Entry| {
            entry.is_dir && PartitionDir::at(Path::new(&entry.name)).partition.is_some()
        };
        let is_data = entries
            .iter()
            .any(|entry| is_partition(entry) || !entry.is_dir && entry.name == META_PROPERTIES);
        // A repaired partition contains folders with its damaged originals.
        if has_segment() || folder.partition.is_some() && !is_data {
            return Ok(LogPath::Partition(folder));
        }
        // Other software uses such names too, for example `/etc/polkit-1`.
        let holds_log = |entry: &Entry| {
            let content = disk.list(&path.join(&entry.name)).unwrap_or_default();
            content.iter().any(is_known)
        };
        let is_there =
            entries.iter().any(|entry| is_known(entry) || is_partition(entry) && holds_log(entry));
        match is_there {
            true => Ok(LogPath::DataDir { path: path.into() }),
            false => Ok(LogPath::NoLog { path: path.into() }),
        }
    }
}

/// A file with batches is a segment, whatever its name says.
fn kind_of(disk: &dyn Disk, path: &Path) -> Result<FileKind, StorageError> {
    let named = FileKind::of(&name_of(path));
    if named.base_of_batches().is_some() {
        return Ok(named);
    }
    let file = disk.open(path, OpenMode::Read).map_err(StorageError::at("open", path))?;
    let size = file.len().map_err(StorageError::at("stat", path))?;
    let mut scan = SalvageScan::new(&*file, 0, size.min(PROBED_BYTES), 0);
    while let Some(item) = scan.next().map_err(StorageError::at("read", path))? {
        if matches!(item, ScanItem::Batch(scanned) if scanned.crc.is_ok()) {
            return Ok(FileKind::Segment { base: 0 });
        }
        // The first batch may be damaged, but then a known name is the better evidence.
        if named.is_known() {
            break;
        }
    }
    Ok(named)
}

fn is_known(entry: &Entry) -> bool {
    !entry.is_dir && FileKind::of(&entry.name).is_known()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::partition_dir::partition_dirs;
    use klog_os::Os;

    #[test]
    fn folder_kind_follows_from_its_name_or_content() {
        let root = tempfile::tempdir().unwrap();
        let disk = &*Os::real().disk;
        let make = |name: &str| {
            let path = root.path().join(name);
            std::fs::create_dir_all(&path).unwrap();
            path
        };
        let at = |path: &Path| LogPath::at(disk, path).unwrap();
        assert!(
            matches!(at(&make("orders-0")), LogPath::Partition(folder) if folder.number() == Some(0))
        );
        let rescued = make("rescued");
        std::fs::create_dir(rescued.join("polkit-1")).unwrap();
        std::fs::write(rescued.join("passwd.tmp"), "").unwrap();
        assert!(matches!(at(&rescued), LogPath::NoLog { .. }));
        std::fs::write(rescued.join("log-start-offset-checkpoint"), "").unwrap();
        assert!(matches!(at(&rescued), LogPath::DataDir { .. }));
        std::fs::write(rescued.join("00000000000000000000.log"), "").unwrap();
        assert!(matches!(at(&rescued), LogPath::Partition(folder) if folder.topic() == "rescued"));
        assert!(matches!(at(&rescued.join("00000000000000000000.log")), LogPath::File { .. }));
        // Named like a partition, but contains `meta.properties`.
        let data = make("data-1");
        std::fs::write(data.join("meta.properties"), "").unwrap();
        assert!(matches!(at(&data), LogPath::DataDir { .. }));
        assert_eq!(partition_dirs(disk, root.path()).unwrap().len(), 2);
        assert!(LogPath::at(disk, &root.path().join("none")).is_err());
    }
}
