//! A log directory: its lock, its id and the checkpoints of all its logs.

mod broker_epoch;
mod checkpoints;
mod clean_shutdown;
mod future_folder;
mod meta_properties;
mod metrics;
mod partition_folder;
mod space_reserve;
mod strays;
mod trash_folder;

use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use crate::Log;
use crate::checkpoint_file::PartitionOffsets;
use crate::error::{LogDirError, OpenError, StorageError};
use crate::file_cache::FileCache;
use crate::file_names::{
    CLEAN_SHUTDOWN, DELETE_DIR_SUFFIX, FSYNC_FAILED, LOCK, PARTITION_METADATA,
};
use crate::recovery::{RecoveryReport, RecoveryStart};
pub(crate) use checkpoints::DirCheckpoints;
pub use future_folder::FutureFolder;
use klog_base::{Offset, TopicId, TopicPartition, with_causes};
use klog_config::TopicConfig;
use klog_os::{FileSystem, FolderLock, LockError, OpenMode, Os};
pub use meta_properties::{
    MetaProperties, MetaPropertiesFile, read as read_meta_properties,
    write as write_meta_properties,
};
pub use metrics::DirMetrics;
use partition_folder::{create_durably, has_segment, partitions_in};
pub use partition_folder::{partition_of, topic_id_in};
pub use space_reserve::{RESERVED_BYTES, SpaceReserve};
pub use trash_folder::{LogOffsets, TrashFolder};

/// The folder of a partition in a log directory.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct PartitionFolder {
    pub partition: TopicPartition,
    /// From `partition.metadata`; `None` if the file is missing or damaged.
    pub topic_id: Option<TopicId>,
}

/// A partition's folder before [`LogDir::name`].
#[derive(Clone, Copy, PartialEq, Eq)]
enum FolderState {
    /// The folder belongs to the topic already, or contains a segment.
    Existing,
    /// The folder existed, without a segment.
    Relabelled,
    /// The folder did not exist.
    Created,
}

/// A log directory that this process has locked.
#[derive(Debug)]
pub struct LogDir {
    os: Os,
    folder: PathBuf,
    files: Arc<FileCache>,
    file_system: Arc<dyn FileSystem>,
    clean: bool,
    /// The content of the clean shutdown file.
    clean_shutdown_file: Option<Vec<u8>>,
    /// All data from the last process was synced.
    synced: AtomicBool,
    fsync_failed: bool,
    checkpoints: Arc<DirCheckpoints>,
    offline: AtomicBool,
    full: AtomicBool,
    metrics: Arc<DirMetrics>,
    _lock: FolderLock,
}

impl LogDir {
    /// Creates the directory if necessary, locks it, and reads its checkpoints.
    ///
    /// Removes the clean shutdown file at once: a crash from here on is not a clean shutdown.
    ///
    /// # Errors
    /// `InUse` if another process has locked the directory; `Storage` for a failed file operation.
    pub fn open(os: &Os, folder: &Path, files: Arc<FileCache>) -> Result<LogDir, LogDirError> {
        let dir = LogDir::open_stopped(os, folder, files)?;
        if dir.clean_shutdown_file.is_some() {
            let mark = folder.join(CLEAN_SHUTDOWN);
            os.disk.remove_file(&mark).map_err(StorageError::at("remove", &mark))?;
            os.disk.sync_dir(folder).map_err(StorageError::at("fsync", folder))?;
        }
        Ok(dir)
    }

    /// [`LogDir::open`] for a caller that touches no partition: the clean shutdown file stays.
    ///
    /// # Errors
    /// The same.
    pub fn open_stopped(
        os: &Os,
        folder: &Path,
        files: Arc<FileCache>,
    ) -> Result<LogDir, LogDirError> {
        let disk = &*os.disk;
        create_durably(disk, folder)?;
        let lock_path = folder.join(LOCK);
        let lock = disk.lock(&lock_path).map_err(|error| match error {
            LockError::Held(pid) => LogDirError::InUse { folder: folder.into(), pid },
            LockError::HeldHere(lock) => LogDirError::Twice {
                folder: folder.into(),
                other: lock.parent().unwrap_or(&lock).into(),
            },
            LockError::Failed(source) => StorageError::at("lock", lock_path)(source).into(),
        })?;
        let file_system = disk.file_system(folder).map_err(StorageError::at("open", folder))?;
        let mark = folder.join(CLEAN_SHUTDOWN);
        let read = |path: &Path| disk.read(path).map_err(StorageError::at("read", path));
        let (found, fsync_failed) = (read(&mark)?, read(&folder.join(FSYNC_FAILED))?.is_some());
        let clean = found.is_some();
        // A power cut must not undo what is read next.
        disk.sync_dir(folder).map_err(StorageError::at("fsync", folder))?;
        let new = partitions_in(disk, folder)?.is_empty();
        let checkpoints = Arc::new(DirCheckpoints::load(disk, folder, new)?);
        Ok(LogDir {
            os: os.clone(),
            folder: folder.into(),
            files,
            file_system,
            synced: AtomicBool::new(false),
            // Without the recovery points, nothing from the clean shutdown can be trusted.
            clean: clean && checkpoints.has_points() && !fsync_failed,
            clean_shutdown_file: found,
            fsync_failed,
            checkpoints,
            offline: AtomicBool::new(false),
            full: AtomicBool::new(false),
            metrics: Arc::default(),
            _lock: lock,
        })
    }

    pub fn folder(&self) -> &Path {
        &self.folder
    }

    /// The open segment files, of this directory and of those that share its cache.
    pub fn files(&self) -> &FileCache {
        &self.files
    }

    pub(super) fn os(&self) -> &Os {
        &self.os
    }

    pub fn metrics(&self) -> &DirMetrics {
        &self.metrics
    }

    pub fn had_clean_shutdown(&self) -> bool {
        self.clean
    }

    /// The disk has failed, and the directory accepts no appends.
    pub fn is_offline(&self) -> bool {
        self.offline.load(Ordering::Acquire)
    }

    /// Takes the directory offline, because the disk has failed.
    ///
    /// After a failed fsync the kernel may have dropped the pages, so a retry that succeeds proves
    /// nothing. Pages that can still be read may not be on disk. A file tells the next process,
    /// which writes the recovered data again.
    pub fn fail(&self, error: &StorageError) {
        self.record_fsync_failure();
        if !self.offline.swap(true, Ordering::AcqRel) {
            let (folder, error) = (self.folder.display(), with_causes(error));
            tracing::error!(%folder, %error, "log directory is offline because its disk failed; records can \
                still be read; to write again, repair the disk and restart klog");
        }
    }

    /// The last append failed because the disk is full.
    pub fn is_full(&self) -> bool {
        self.full.load(Ordering::Relaxed)
    }

    /// Records whether the last append found the disk full. Logs each change.
    pub fn set_full(&self, full: bool) {
        if self.full.swap(full, Ordering::Relaxed) == full {
            return;
        }
        let folder = self.folder.display();
        if full {
            tracing::error!(%folder, "log directory is full and accepts no records; reads and deletes still work; \
                free some space, or delete topics");
        } else {
            tracing::warn!(%folder, "log directory has free space again and accepts records");
        }
    }

    /// Syncs the whole file system. With many logs, this is faster than a sync per file.
    ///
    /// # Errors
    /// A failed sync is final for the log directory.
    pub fn sync(&self) -> Result<(), StorageError> {
        let sync = || self.metrics.sync(|| self.file_system.sync());
        self.metrics.flush(sync).map_err(StorageError::at("syncfs", &self.folder))
    }

    /// Syncs all data from the last process, so that logs need no sync of their own when they are
    /// opened.
    ///
    /// # Errors
    /// As [`LogDir::sync`].
    pub fn sync_before_recovery(&self) -> Result<(), StorageError> {
        self.sync().inspect_err(|_| self.record_fsync_failure())?;
        self.synced.store(true, Ordering::Release);
        Ok(())
    }

    /// The log start offset of a partition in the checkpoint.
    pub fn checkpointed_log_start(&self, partition: &TopicPartition) -> Offset {
        self.checkpoints.of(partition).1
    }

    /// The offset up to which a partition's log is compacted.
    pub fn cleaner_offset(&self, partition: &TopicPartition) -> Offset {
        self.checkpoints.cleaned.of(partition)
    }

    /// Records durably how far a partition's log is compacted.
    pub fn set_cleaner_offset(
        &self,
        partition: &TopicPartition,
        to: Offset,
    ) -> Result<(), StorageError> {
        self.checkpoints.cleaned.set(&*self.os.disk, partition, to)
    }

    /// Makes the next start write the recovered data again: Linux marks the lost pages as clean.
    fn record_fsync_failure(&self) {
        let path = self.folder.join(FSYNC_FAILED);
        if let Err(error) = self.os.disk.open(&path, OpenMode::Create) {
            tracing::error!(path = %path.display(), %error, "cannot record the failed fsync: restart the machine, not only klog");
        }
    }

    /// Whether a partition's folder contains a segment.
    pub fn has_log(&self, partition: &TopicPartition) -> Result<bool, StorageError> {
        let folder = self.folder.join(partition.to_string());
        match self.os.disk.list(&folder) {
            Ok(entries) => Ok(has_segment(&entries)),
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(false),
            Err(error) => Err(StorageError::at("list", folder)(error)),
        }
    }

    pub fn has_folder(&self, partition: &TopicPartition) -> bool {
        self.os.disk.list(&self.folder.join(partition.to_string())).is_ok()
    }

    /// The partitions that have a folder here, according to the folders' names.
    pub fn names(&self) -> Result<Vec<TopicPartition>, StorageError> {
        partitions_in(&*self.os.disk, &self.folder)
    }

    /// The partitions that have a folder here, with their topic ids. Removes the folders of deleted
    /// partitions, except those in the trash.
    pub fn partitions(&self) -> Result<Vec<PartitionFolder>, StorageError> {
        let disk = &*self.os.disk;
        let mut found = Vec::new();
        for entry in disk.list(&self.folder).map_err(StorageError::at("list", &self.folder))? {
            let path = self.folder.join(&entry.name);
            if !entry.is_dir || TrashFolder::parse(path.clone()).is_some() {
                continue;
            }
            if let Some(deleted) = entry.name.strip_suffix(DELETE_DIR_SUFFIX) {
                // The topic may have been created again since, while the checkpoint has the deleted
                // log.
                let name = deleted.rsplit_once('.').and_then(|(name, _)| partition_of(name));
                name.iter().for_each(|name| self.checkpoints.forget(name));
                disk.remove_dir_all(&path).map_err(StorageError::at("remove", &path))?;
            } else if let Some(partition) = partition_of(&entry.name) {
                let file = path.join(PARTITION_METADATA);
                let bytes = disk.read(&file).map_err(StorageError::at("read", &file))?;
                found.push(PartitionFolder {
                    partition,
                    topic_id: bytes.as_deref().and_then(topic_id_in),
                });
            }
        }
        Ok(found)
    }

    /// Opens the log of a partition, or creates it for the topic with this id.
    pub fn open_log(
        &self,
        partition: &TopicPartition,
        topic_id: TopicId,
        config: Arc<TopicConfig>,
    ) -> Result<(Log, RecoveryReport), OpenError> {
        self.open_log_in(&partition.to_string(), partition, topic_id, config)
    }

    fn open_log_in(
        &self,
        folder: &str,
        partition: &TopicPartition,
        topic_id: TopicId,
        config: Arc<TopicConfig>,
    ) -> Result<(Log, RecoveryReport), OpenError> {
        self.checkpoints.open(partition);
        self.try_open_log(folder, partition, topic_id, config, |new| {
            if new && !self.checkpoints.is_expected(partition) {
                self.checkpoints.begin(&*self.os.disk, partition)?;
                return Ok((Some(Offset::ZERO), Offset::ZERO));
            }
            Ok(self.checkpoints.of(partition))
        })
    }

    /// Opens or creates the metadata log.
    ///
    /// The checkpoints do not cover it, because each of its records is durable before it is
    /// acknowledged. After a crash, only a torn tail is removed.
    pub fn open_metadata_log(
        &self,
        partition: &TopicPartition,
        topic_id: TopicId,
        config: Arc<TopicConfig>,
    ) -> Result<(Log, RecoveryReport), OpenError> {
        let folder = partition.to_string();
        let (log, recovered) = self.try_open_log(&folder, partition, topic_id, config, |new| {
            Ok((new.then_some(Offset::ZERO), Offset::ZERO))
        })?;
        log.sync_names()?;
        Ok((log, recovered))
    }

    /// `known` returns the recovery point and the log start offset. Its argument tells whether the
    /// log is new.
    fn try_open_log(
        &self,
        folder: &str,
        partition: &TopicPartition,
        topic_id: TopicId,
        config: Arc<TopicConfig>,
        known: impl FnOnce(bool) -> Result<(Option<Offset>, Offset), StorageError>,
    ) -> Result<(Log, RecoveryReport), OpenError> {
        let open = || {
            let folder = self.folder.join(folder);
            let named = self.name(&folder, topic_id)?;
            let (recovery_point, log_start) = known(named != FolderState::Existing)?;
            // A log went into the trash without being closed.
            let is_as_found = !self.checkpoints.is_restored(partition);
            let recovery = RecoveryStart {
                recovery_point,
                log_start,
                clean: self.clean && is_as_found,
                is_new: named == FolderState::Created && recovery_point == Some(Offset::ZERO),
                synced: self.synced.load(Ordering::Acquire) && is_as_found,
                fsync_failed: self.fsync_failed,
                was_compacted: self.checkpoints.cleaned.of(partition) > Offset::ZERO,
            };
            Log::open(&self.os, &self.files, folder, partition.clone(), config, recovery)
        };
        let opened = open();
        if matches!(&opened, Err(OpenError::Storage(error)) if !error.is_no_room()) {
            self.record_fsync_failure();
        }
        let (mut log, recovered) = opened?;
        log.metrics = self.metrics.clone();
        log.checkpoints = Some(self.checkpoints.clone());
        Ok((log, recovered))
    }

    /// Creates a partition's folder and its `partition.metadata`, if they are missing.
    ///
    /// A new folder is not synced here: nothing relies on it before the first flush. If a power cut
    /// removes it, the next start creates it again.
    fn name(&self, folder: &Path, topic_id: TopicId) -> Result<FolderState, OpenError> {
        let disk = &*self.os.disk;
        let file = folder.join(PARTITION_METADATA);
        let text = disk.read(&file).map_err(StorageError::at("read", &file))?;
        match text.as_deref().and_then(topic_id_in) {
            Some(found) if found == topic_id => return Ok(FolderState::Existing),
            Some(found) => return Err(OpenError::Foreign { file, found, wanted: topic_id }),
            None => {}
        }
        let text = format!("version: 0\ntopic_id: {topic_id}");
        let entries = match disk.list(folder) {
            Err(error) if error.kind() == ErrorKind::NotFound => {
                disk.create_dir_all(folder).map_err(StorageError::at("create", folder))?;
                let written = disk.write(&file, text.as_bytes());
                written.map_err(StorageError::at("write", &file))?;
                return Ok(FolderState::Created);
            }
            found => found.map_err(StorageError::at("list", folder))?,
        };
        // The folder's name is synced first, so that a `partition.metadata` file implies a durable
        // folder.
        disk.sync_dir(&self.folder).map_err(StorageError::at("fsync", &self.folder))?;
        disk.replace(&file, text.as_bytes()).map_err(StorageError::at("write", &file))?;
        Ok(if has_segment(&entries) { FolderState::Existing } else { FolderState::Relabelled })
    }

    /// Renames the folder of a deleted partition. Returns the new path, for [`LogDir::remove`].
    pub fn schedule_delete(&self, partition: &TopicPartition) -> Result<PathBuf, StorageError> {
        self.rename(partition, DELETE_DIR_SUFFIX)
    }

    /// Renames the folders of many deleted partitions. The last value is the result of the one sync
    /// for all of them.
    pub fn schedule_delete_all(
        &self,
        partitions: &[&TopicPartition],
    ) -> (Vec<Result<PathBuf, StorageError>>, Result<(), StorageError>) {
        let folders = partitions.iter().map(|partition| self.folder.join(partition.to_string()));
        self.files.forget_folders(&folders.collect());
        let rename =
            |partition: &&TopicPartition| self.rename_unsynced(partition, DELETE_DIR_SUFFIX);
        let renamed = partitions.iter().map(rename).collect();
        (renamed, self.sync_names())
    }

    fn rename(&self, partition: &TopicPartition, suffix: &str) -> Result<PathBuf, StorageError> {
        self.files.forget_folders(&klog_base::HashSet::from_iter([self
            .folder
            .join(partition.to_string())]));
        let to = self.rename_unsynced(partition, suffix)?;
        self.sync_names()?;
        Ok(to)
    }

    fn sync_names(&self) -> Result<(), StorageError> {
        self.os.disk.sync_dir(&self.folder).map_err(StorageError::at("fsync", &self.folder))
    }

    fn rename_unsynced(
        &self,
        partition: &TopicPartition,
        suffix: &str,
    ) -> Result<PathBuf, StorageError> {
        let from = self.folder.join(partition.to_string());
        let to = self.folder.join(self.renamed(partition, suffix));
        let renamed = self.os.disk.rename(&from, &to);
        if renamed.as_ref().map_or_else(|error| error.kind() == ErrorKind::NotFound, |()| true) {
            self.checkpoints.forget(partition);
        }
        renamed.map_err(StorageError::at("rename", &from))?;
        Ok(to)
    }

    /// A new name for the folder of a partition.
    fn renamed(&self, partition: &TopicPartition, suffix: &str) -> String {
        let id = format!("{:032x}", u128::from_be_bytes(self.os.random_id()));
        renamed(partition, &id, suffix)
    }

    /// Removes a folder that [`LogDir::schedule_delete`] has renamed.
    pub fn remove(&self, pending_deletes: &Path) -> Result<(), StorageError> {
        self.os
            .disk
            .remove_dir_all(pending_deletes)
            .map_err(StorageError::at("remove", pending_deletes))
    }

    /// Call this before the offsets for [`LogDir::write_checkpoints`] are collected. A log that is
    /// truncated from now on keeps its lower offsets in the checkpoints.
    pub fn begin_checkpoints(&self) {
        self.checkpoints.begin_collecting();
    }

    /// Replaces the recovery point and log start checkpoints, durably. Logs that could not be
    /// opened keep their entries.
    pub fn write_checkpoints(
        &self,
        recovery_points: &PartitionOffsets,
        log_starts: &PartitionOffsets,
    ) -> Result<(), StorageError> {
        let disk = &*self.os.disk;
        self.checkpoints.write(disk, recovery_points, log_starts)?;
        let path = self.folder.join(FSYNC_FAILED);
        if self.fsync_failed && !self.is_offline() && self.checkpoints.is_complete() {
            disk.remove_if_there(&path).map_err(StorageError::at("remove", path))?;
        }
        Ok(())
    }
}

/// `T-P.<id><suffix>`. As in Kafka, the topic is shortened to the 255 bytes that a file name may have.
fn renamed(partition: &TopicPartition, id: &str, suffix: &str) -> String {
    let rest = format!("-{}.{id}{suffix}", partition.partition);
    let topic = partition.topic.get(..255 - rest.len()).unwrap_or(&partition.topic);
    format!("{topic}{rest}")
}
