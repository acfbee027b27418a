//! A node remembers two things beside the metadata log: how far the log was committed, and that it began
//! without one. The files are in the log directory, so that they outlive a removed metadata log. The
//! first one also holds the time of its own creation, which a copy does not keep.

use std::io::{ErrorKind, IoSlice};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use super::metadata_partition;
use klog_base::Offset;
use klog_log::StorageError;
use klog_log::file_names::{LOG_SUFFIX, METADATA_COMMITTED, METADATA_SNAPSHOT_SUFFIX, REJOINING};
use klog_os::{Disk, DiskFile, OpenMode};

pub struct Memory {
    disk: Arc<dyn Disk>,
    dir: PathBuf,
    committed: Offset,
    is_copy: bool,
    file: Option<Arc<dyn DiskFile>>,
}

impl Memory {
    /// Reads the files in a log directory. A damaged offset counts as 0.
    ///
    /// # Errors
    /// The disk failed.
    pub fn read(disk: Arc<dyn Disk>, dir: &Path) -> Result<Memory, StorageError> {
        let path = dir.join(METADATA_COMMITTED);
        let text = disk.read(&path).map_err(StorageError::at("read", &path))?;
        let text = String::from_utf8(text.unwrap_or_default()).unwrap_or_default();
        let mut numbers = text.split_whitespace().map_while(|word| word.parse::<i64>().ok());
        let committed = numbers.next().and_then(Offset::from_wire).unwrap_or_default();
        let times = numbers.next().zip(disk.created(&path));
        let is_copy = times.is_some_and(|(noted, created)| noted != created.0);
        Ok(Memory { disk, dir: dir.into(), committed, is_copy, file: None })
    }

    pub fn committed(&self) -> Offset {
        self.committed
    }

    /// Whether the directory is a copy, which no leader has confirmed yet.
    pub fn is_copy(&self) -> bool {
        self.is_copy
    }

    /// Notes a high watermark, without a sync: an older offset is also true, and so a failed write
    /// does no harm.
    pub fn commit(&mut self, end: Offset) {
        if end > self.committed {
            self.committed = end;
            self.write();
        }
    }

    /// Notes that the log has all committed records, also if it is a copy.
    pub fn confirm(&mut self) {
        if std::mem::take(&mut self.is_copy) {
            self.file = None;
            self.write();
        }
    }

    fn write(&mut self) {
        let (path, offset) = (self.dir.join(METADATA_COMMITTED), self.committed.get());
        let mut text = format!("{offset:020}\n");
        let opened = self.file.take().map(Ok).unwrap_or_else(|| {
            let file = self.disk.open(&path, OpenMode::Create)?;
            // An unconfirmed copy keeps the old time for the next start.
            if let Some(created) = self.disk.created(&path).filter(|_| !self.is_copy) {
                text += &format!("{:020}\n", created.0);
            }
            Ok(file)
        });
        let written = opened.and_then(|file: Arc<dyn DiskFile>| {
            file.write_all_at(&mut [IoSlice::new(text.as_bytes())], 0).map(|()| file)
        });
        match written {
            Ok(file) => self.file = Some(file),
            Err(error) => {
                tracing::debug!(%error, "cannot note how far the metadata log is committed")
            }
        }
    }

    /// Notes durably whether the node still has to copy the log.
    ///
    /// # Errors
    /// The disk failed or is full.
    pub fn set_rejoining(&mut self, is_rejoining: bool) -> Result<(), StorageError> {
        let path = self.dir.join(REJOINING);
        let changed = match is_rejoining {
            true => self.disk.replace(&path, b""),
            false => self.disk.remove_if_there(&path).and_then(|()| self.disk.sync_dir(&self.dir)),
        };
        changed.map_err(StorageError::at("write", path))
    }
}

/// Whether the controller with this log directory began without a log, and has not copied it yet.
pub fn is_rejoining(disk: &dyn Disk, dir: &Path) -> bool {
    let found = disk.read(&dir.join(REJOINING));
    found.is_ok_and(|found| found.is_some())
}

/// Whether a log directory has neither a record nor a snapshot of the metadata. A folder that cannot
/// be read may have some.
pub fn has_no_metadata(disk: &dyn Disk, dir: &Path) -> bool {
    let folder = dir.join(metadata_partition().to_string());
    let is_empty = |name: &str| {
        let file = disk.open(&folder.join(name), OpenMode::Read);
        file.and_then(|file| file.is_empty()).unwrap_or(false)
    };
    let has_nothing = |name: &str| {
        !name.ends_with(METADATA_SNAPSHOT_SUFFIX) && (!name.ends_with(LOG_SUFFIX) || is_empty(name))
    };
    match disk.list(&folder) {
        Ok(entries) => entries.iter().all(|entry| has_nothing(&entry.name)),
        Err(error) => error.kind() == ErrorKind::NotFound,
    }
}
