//! Checks the files of a data directory itself, and its checkpoints against the partitions.

use klog_log::file_names::{
    BOOTSTRAP_CHECKPOINT, CLEAN_SHUTDOWN, CLEANER_CHECKPOINT, LOG_START_CHECKPOINT,
    META_PROPERTIES, RECOVERY_POINT_CHECKPOINT, REPLICATION_CHECKPOINT,
};
use std::collections::HashSet;
use std::path::{Path, PathBuf};

use super::partition_files::PartitionFiles;
use super::segment_report::SegmentReport;
use super::{metadata_snapshot, text_files};
use crate::cluster_metadata::{METADATA_FOLDER, Metadata};
use crate::finding::{Finding, FindingKind, Findings, restore_command};
use crate::paths::{parent, partition_from_name};
use klog_base::{TopicPartition, quoted};
use klog_log::{LeaderEpochs, MetaProperties, PartitionOffsets, StorageError};
use klog_os::{Disk, Entry, OpenMode};

/// Folders without a partition that do not stop Kafka from starting.
const ALLOWED_FOLDERS: [&str; 2] = ["lost+found", "remote-log-index-cache"];

pub const MISSING_PARTITION: &str = "the metadata log assigns this partition here, but its directory is missing; a broker would create it empty";

/// The files of a data directory that concern all partitions.
#[derive(Debug, Default)]
pub struct DataDir {
    pub folder: PathBuf,
    /// False if the folder is not a data directory, for example around a copied partition.
    pub is_data_dir: bool,
    /// True if the log start offsets are known.
    pub knows_starts: bool,
    /// With `meta.properties`, each partition must have its `partition.metadata`.
    pub properties: Option<MetaProperties>,
    /// True after a clean shutdown.
    pub clean: bool,
    pub starts: PartitionOffsets,
    pub cleaned: PartitionOffsets,
    points: PartitionOffsets,
    entries: Vec<Entry>,
}

impl DataDir {
    pub fn load(disk: &dyn Disk, folder: &Path) -> Result<DataDir, StorageError> {
        let entries = disk.list(folder).map_err(StorageError::at("list", folder))?;
        let has = |name: &str| entries.iter().any(|entry| !entry.is_dir && entry.name == name);
        let mut unread = Findings::new(String::new());
        let mut offsets = |name: &str| text_files::offsets(disk, &folder.join(name), &mut unread);
        let (points, starts, cleaned) = (
            offsets(RECOVERY_POINT_CHECKPOINT)?,
            offsets(LOG_START_CHECKPOINT)?,
            offsets(CLEANER_CHECKPOINT)?,
        );
        let properties = text_files::properties(disk, folder, &mut unread)?;
        let known =
            [RECOVERY_POINT_CHECKPOINT, LOG_START_CHECKPOINT, CLEANER_CHECKPOINT, META_PROPERTIES];
        Ok(DataDir {
            folder: folder.into(),
            is_data_dir: known.iter().any(|name| has(name)),
            knows_starts: known.iter().any(|name| has(name)),
            properties,
            clean: has(CLEAN_SHUTDOWN),
            starts,
            cleaned,
            points,
            entries,
        })
    }

    /// A folder that is not a data directory.
    pub fn unknown(folder: PathBuf) -> DataDir {
        DataDir { folder, ..DataDir::default() }
    }

    /// The data directory that contains partition `folder`, if it is readable.
    pub fn containing(disk: &dyn Disk, folder: &Path) -> Result<DataDir, StorageError> {
        let data_dir = parent(folder);
        match DataDir::load(disk, &data_dir) {
            Ok(dir) if dir.is_data_dir => Ok(dir),
            Ok(_) => Ok(DataDir::unknown(data_dir)),
            Err(error) if error.source.kind() == std::io::ErrorKind::PermissionDenied => {
                Ok(DataDir::unknown(data_dir))
            }
            Err(error) => Err(error),
        }
    }

    /// For checking a repaired copy: drops the checkpoints that described the damaged log.
    pub fn of_copies(&self) -> DataDir {
        let (folder, starts) = (self.folder.clone(), self.starts.clone());
        DataDir { folder, starts, knows_starts: self.knows_starts, ..DataDir::default() }
    }

    pub fn partitions(&self) -> Vec<PathBuf> {
        let folders = self.entries.iter().filter(|entry| entry.is_dir);
        let partitions = folders.filter(|entry| partition_from_name(&entry.name).is_some());
        partitions.map(|entry| self.folder.join(&entry.name)).collect()
    }

    /// The offset below which all records of the partition are on disk.
    pub fn recovery_point(&self, partition: &TopicPartition) -> Option<i64> {
        self.points.get(partition).map(|point| point.get())
    }

    /// Checks the files of the directory itself.
    pub fn verify(&self, disk: &dyn Disk, findings: &mut Findings) -> Result<(), StorageError> {
        for name in [
            RECOVERY_POINT_CHECKPOINT,
            LOG_START_CHECKPOINT,
            CLEANER_CHECKPOINT,
            REPLICATION_CHECKPOINT,
        ] {
            text_files::offsets(disk, &self.folder.join(name), findings)?;
        }
        let mut own = Findings::new(self.restore_properties());
        text_files::properties(disk, &self.folder, &mut own)?;
        own.into_sorted().into_iter().for_each(|finding| findings.push(finding));
        let has = |name: &str| self.entries.iter().any(|entry| entry.name == name);
        if has(METADATA_FOLDER) && !has(META_PROPERTIES) {
            let path = self.folder.join(META_PROPERTIES);
            let detail =
                "cluster id and node id are missing; Kafka does not start without this file";
            let (kind, fix) = (FindingKind::MissingFile, self.restore_properties());
            let (position, offset, detail) = (None, None, detail.to_owned());
            findings.push(Finding { file: path, kind, position, offset, detail, fix });
        }
        self.bootstrap(disk, findings)?;
        let mark = self.folder.join(CLEAN_SHUTDOWN);
        let mut own = Findings::new(format!("rm {}", quoted(&mark)));
        text_files::json(disk, &mark, &mut own)?;
        own.into_sorted().into_iter().for_each(|finding| findings.push(finding));
        for entry in self.entries.iter().filter(|entry| entry.is_dir) {
            self.folder(entry, findings);
        }
        if let Some(metadata) = self.metadata(disk)? {
            for partition in self.missing_partitions(&metadata) {
                let path = self.folder.join(partition.to_string());
                let fix = format!("cp -r COPY/{partition} {}", quoted(&self.folder));
                let detail = MISSING_PARTITION.to_owned();
                let (kind, position, offset) = (FindingKind::MissingFile, None, None);
                findings.push(Finding { file: path, kind, position, offset, detail, fix });
            }
        }
        Ok(())
    }

    /// Checks `bootstrap.checkpoint`. A broker reads it at each start but applies it only if the
    /// metadata log is empty.
    fn bootstrap(&self, disk: &dyn Disk, findings: &mut Findings) -> Result<(), StorageError> {
        let path = self.folder.join(BOOTSTRAP_CHECKPOINT);
        if !self.entries.iter().any(|entry| entry.name == BOOTSTRAP_CHECKPOINT) {
            return Ok(());
        }
        let mut own = match self.has_metadata_records(disk)? {
            true => findings.new_like(),
            false => Findings::new(restore_command(BOOTSTRAP_CHECKPOINT, &path)),
        };
        metadata_snapshot::check(disk, &path, (None, 0), &mut own)?;
        own.into_sorted().into_iter().for_each(|finding| findings.push(finding));
        Ok(())
    }

    /// Returns `bootstrap.checkpoint` if it is damaged and the cluster no longer needs it.
    pub fn can_do_without_bootstrap(
        &self,
        disk: &dyn Disk,
    ) -> Result<Option<PathBuf>, StorageError> {
        let mut found = Findings::new(String::new());
        self.bootstrap(disk, &mut found)?;
        let first = found.into_sorted().into_iter().next();
        Ok(first.filter(|finding| !finding.needs_backup()).map(|finding| finding.file))
    }

    /// True if the metadata log contains records.
    fn has_metadata_records(&self, disk: &dyn Disk) -> Result<bool, StorageError> {
        if !self.entries.iter().any(|entry| entry.is_dir && entry.name == METADATA_FOLDER) {
            return Ok(false);
        }
        let folder = self.folder.join(METADATA_FOLDER);
        let shape = PartitionFiles::of(disk, &folder)?;
        for path in shape.segments(&folder) {
            let file = disk.open(&path, OpenMode::Read).map_err(StorageError::at("open", &path))?;
            if file.len().map_err(StorageError::at("stat", &path))? > 0 {
                return Ok(true);
            }
        }
        Ok(shape.metadata.iter().any(|(_, end, _)| *end > 0))
    }

    /// Reads the metadata log, if this directory has one.
    pub fn metadata(&self, disk: &dyn Disk) -> Result<Option<Metadata>, StorageError> {
        let is_it = |entry: &&Entry| entry.is_dir && entry.name == METADATA_FOLDER;
        let log = self.entries.iter().find(is_it).map(|entry| self.folder.join(&entry.name));
        log.map(|log| Metadata::read(disk, &log)).transpose()
    }

    /// Partitions that the metadata log assigns to this directory and whose folder has disappeared.
    /// Partitions that never existed here are left out: the broker may not have created them yet.
    pub fn missing_partitions(&self, metadata: &Metadata) -> Vec<TopicPartition> {
        let Some(own) = self.properties.as_ref().filter(|_| metadata.is_whole) else {
            return Vec::new();
        };
        let folders = self.entries.iter().filter(|entry| entry.is_dir);
        let here: HashSet<_> =
            folders.filter_map(|entry| partition_from_name(&entry.name)).collect();
        let noted = |offsets: &PartitionOffsets, it: &TopicPartition| {
            offsets.get(it).is_some_and(|offset| offset.get() > 0)
        };
        let was_here =
            |it: &TopicPartition| self.clean || noted(&self.points, it) || noted(&self.starts, it);
        let directory = own.directory_id.unwrap_or(klog_base::TopicId::ZERO);
        let assigned = metadata.assigned(own.node_id.get(), directory);
        assigned.filter(|it| !here.contains(it) && was_here(it)).collect()
    }

    fn restore_properties(&self) -> String {
        restore_command(META_PROPERTIES, &self.folder.join(META_PROPERTIES))
    }

    /// Checks the name of a folder, because Kafka refuses to start beside a folder without a
    /// partition.
    fn folder(&self, entry: &Entry, findings: &mut Findings) {
        let name = entry.name.as_str();
        let renamed = [".delete", "-delete", "-stray"].iter().any(|end| name.ends_with(end));
        let path = self.folder.join(name);
        if name.ends_with("-stray") && name.contains(".repair-") {
            let detail = "left by an interrupted repair; repair again to finish it".to_owned();
            findings.add(&path, FindingKind::StrayFile, None, None, detail);
        } else if partition_from_name(name).is_none()
            && !renamed
            && !ALLOWED_FOLDERS.contains(&name)
        {
            let detail = "not a partition; Kafka does not start with such a directory".to_owned();
            let fix = format!("mv {} {}", quoted(&path), quoted(parent(&self.folder)));
            let (kind, position, offset) = (FindingKind::StrayFile, None, None);
            findings.push(Finding { file: path, kind, position, offset, detail, fix });
        }
    }

    /// Checks the checkpoints of a partition against its log.
    pub fn check_checkpoints(
        &self,
        partition: &TopicPartition,
        reports: &[SegmentReport],
        epochs: &Option<LeaderEpochs>,
        findings: &mut Findings,
    ) {
        let Some(last) = reports.last().filter(|last| !last.tail_is_damaged) else { return };
        let end = last.end;
        let mut add = |name: &str, offset: i64, detail: String| {
            let detail = format!("{partition}: {detail}");
            findings.add(&self.folder.join(name), FindingKind::Checkpoint, None, offset, detail);
        };
        if let Some(point) = self.recovery_point(partition) {
            if point > end {
                add(
                    RECOVERY_POINT_CHECKPOINT,
                    point,
                    format!("recovery point {point} is after the end of the log, {end}"),
                );
            } else if self.clean && point < end {
                let detail = format!(
                    "the log ended at {point} after the clean shutdown, and now ends at {end}"
                );
                add(RECOVERY_POINT_CHECKPOINT, point, detail);
            }
        }
        if let Some(start) = self.starts.get(partition).filter(|start| start.get() > end) {
            // A power failure can remove the end of the log, whose records were deleted already.
            let newest = epochs.as_ref().and_then(|epochs| epochs.entries().last().copied());
            if newest.is_none_or(|(_, first)| first < *start) {
                let start = start.get();
                add(
                    LOG_START_CHECKPOINT,
                    start,
                    format!("log start offset {start} is after the end of the log, {end}"),
                );
            }
        }
        if let Some(cleaned) = self.cleaned.get(partition).filter(|cleaned| cleaned.get() > end) {
            let cleaned = cleaned.get();
            add(
                CLEANER_CHECKPOINT,
                cleaned,
                format!("compacted up to {cleaned}, which is after the end of the log, {end}"),
            );
        }
    }
}
