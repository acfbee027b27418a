//! A node remembers three things beside the metadata log: how far the log was committed, that it began
//! without one, and the cluster that its own is a copy of. The files are in the log directory, so that
//! they outlive a removed metadata log. The first one also holds the time of its own creation, which a
//! copy does not keep.

use std::io::{ErrorKind, IoSlice};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use super::metadata_partition;
use klog_base::{Offset, TopicId};
use klog_image::Image;
use klog_log::StorageError;
use klog_log::file_names::{
    COPY_OF, LOG_SUFFIX, METADATA_COMMITTED, METADATA_SNAPSHOT_SUFFIX, REJOINING,
};
use klog_os::{Disk, DiskFile, OpenMode};

/// In place of a time: `klog cluster recover` has forked the history.
const RECOVERED: i64 = 0;
/// In place of a time: the file system has none.
const UNKNOWN: i64 = -1;

pub struct Memory {
    disk: Arc<dyn Disk>,
    dir: PathBuf,
    committed: Offset,
    /// The generation that `committed` belongs to. Only nodes without a metadata log note it.
    generation: TopicId,
    /// The noted time of the file's creation; `None` until the next write asks for it.
    created: Option<i64>,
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
        let mut words = text.split_whitespace();
        let mut number = || words.next()?.parse::<i64>().ok();
        let committed = number().and_then(Offset::from_wire).unwrap_or_default();
        let created = number();
        let generation = words.next().and_then(TopicId::parse).unwrap_or_default();
        let is_copy = created.is_some_and(|noted| {
            noted == RECOVERED || disk.created(&path).is_some_and(|created| created.0 != noted)
        });
        Ok(Memory { disk, dir: dir.into(), committed, generation, created, is_copy, file: None })
    }

    pub fn committed(&self) -> Offset {
        self.committed
    }

    /// Whether the directory is a copy or was recovered, and no leader has confirmed it yet. If it
    /// leads, it begins a generation.
    pub fn is_copy(&self) -> bool {
        self.is_copy
    }

    /// Whether the node has not led since `klog cluster recover`.
    pub fn is_recovered(&self) -> bool {
        self.created == Some(RECOVERED)
    }

    /// Notes a high watermark, without a sync: an older offset is also true, and so a failed write
    /// does no harm.
    pub fn commit(&mut self, end: Offset) {
        if end > self.committed {
            self.committed = end;
            self.write();
        }
    }

    /// Notes the metadata that a node without a metadata log has applied.
    pub fn follow(&mut self, image: &Image, applied: Offset) {
        (self.committed, self.generation) = (applied, image.generation_id());
        self.confirm();
        self.write();
    }

    /// Whether such a node has seen records that this image, which ends at `applied`, lacks.
    pub fn is_ahead_of(&self, image: &Image, applied: Offset) -> bool {
        match image.generation().filter(|generation| generation.id != self.generation) {
            Some(child) if child.parent == self.generation => self.committed.get() > child.offset,
            None if image.generation_id() == self.generation => self.committed > applied,
            _ => self.committed > Offset::ZERO,
        }
    }

    /// Whether the records that such a node is ahead are missing from the image without a fork.
    pub fn shows_rollback(&self, image: &Image, applied: Offset) -> bool {
        let has_forked = image.generation().is_some_and(|it| it.parent == self.generation);
        self.is_ahead_of(image, applied) && !has_forked
    }

    /// Notes that this directory is the original, or that its log has all committed records.
    pub fn confirm(&mut self) {
        if std::mem::take(&mut self.is_copy) || self.created.is_none() {
            self.created = None;
            self.write();
        }
    }

    /// Notes durably that this node's next term as a leader begins a generation.
    ///
    /// # Errors
    /// The disk failed or is full.
    pub fn set_recovered(&mut self) -> Result<(), StorageError> {
        let path = self.dir.join(METADATA_COMMITTED);
        (self.created, self.is_copy, self.file) = (Some(RECOVERED), true, None);
        self.disk.replace(&path, self.text().as_bytes()).map_err(StorageError::at("write", path))
    }

    fn text(&self) -> String {
        let (offset, created) = (self.committed.get(), self.created.unwrap_or(UNKNOWN));
        format!("{offset:020}\n{created:020}\n{}\n", self.generation)
    }

    fn write(&mut self) {
        let path = self.dir.join(METADATA_COMMITTED);
        let opened = self.file.take().map_or_else(|| self.disk.open(&path, OpenMode::Create), Ok);
        let written = opened.and_then(|file| {
            let created = || self.disk.created(&path).map_or(UNKNOWN, |created| created.0);
            self.created = Some(self.created.unwrap_or_else(created));
            file.write_all_at(&mut [IoSlice::new(self.text().as_bytes())], 0).map(|()| file)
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

/// The id of the original, if the cluster of this log directory is a copy.
pub fn copy_of(disk: &dyn Disk, dir: &Path) -> Option<String> {
    let id = disk.read(&dir.join(COPY_OF)).ok()??;
    Some(String::from_utf8_lossy(&id).trim().to_owned())
}

/// Notes the original durably.
///
/// # Errors
/// The disk failed or is full.
pub fn set_copy_of(disk: &dyn Disk, dir: &Path, original: &str) -> Result<(), StorageError> {
    let path = dir.join(COPY_OF);
    disk.replace(&path, format!("{original}\n").as_bytes()).map_err(StorageError::at("write", path))
}
