//! Reads the small text files of a data directory, and reports unreadable ones.

use klog_log::file_names::{LEADER_EPOCH_CHECKPOINT, META_PROPERTIES, PARTITION_METADATA};
use std::path::Path;

use super::segment::open_if_there;
use crate::finding::{FindingKind, Findings};
use klog_log::{
    Checkpoint, LeaderEpochs, MetaProperties, MetaPropertiesFile, PartitionOffsets, StorageError,
    read_meta_properties, read_offsets, topic_id_in,
};
use klog_os::Disk;

/// Larger files are damaged.
const AT_MOST: u64 = 16 << 20;

/// Reads at most 16 MiB of a file; `None` if it is missing.
pub fn read_text(disk: &dyn Disk, path: &Path) -> Result<Option<Vec<u8>>, StorageError> {
    let Some(file) = open_if_there(disk, path)? else { return Ok(None) };
    let length = file.len().map_err(StorageError::at("stat", path))?.min(AT_MOST);
    let mut bytes = vec![0; usize::try_from(length).unwrap_or(0)];
    file.read_exact_at(&mut bytes, 0).map_err(StorageError::at("read", path))?;
    Ok(Some(bytes))
}

/// Reads a checkpoint file. Reports an unreadable one and returns no offsets.
pub(crate) fn offsets(
    disk: &dyn Disk,
    path: &Path,
    findings: &mut Findings,
) -> Result<PartitionOffsets, StorageError> {
    Ok(match read_offsets(disk, path)? {
        Checkpoint::Read(offsets) => offsets,
        Checkpoint::Missing => PartitionOffsets::new(),
        Checkpoint::Damaged(detail) => {
            let detail = format!("unreadable checkpoint: {detail}");
            findings.add(path, FindingKind::Checkpoint, 0, None, detail);
            PartitionOffsets::new()
        }
    })
}

/// Reads `leader-epoch-checkpoint`. Reports an unreadable one and returns `None`.
pub(crate) fn epochs(
    disk: &dyn Disk,
    folder: &Path,
    findings: &mut Findings,
) -> Result<Option<LeaderEpochs>, StorageError> {
    let path = folder.join(LEADER_EPOCH_CHECKPOINT);
    let epochs = LeaderEpochs::load(path.clone(), disk)?;
    if epochs.is_none() && read_text(disk, &path)?.is_some_and(|bytes| !bytes.is_empty()) {
        let detail = "unreadable checkpoint: expected ascending leader epochs";
        findings.add(&path, FindingKind::Checkpoint, 0, None, detail.to_owned());
    }
    Ok(epochs)
}

/// Checks `partition.metadata`. With `must`, a missing file is a finding too.
pub(crate) fn topic_id(
    disk: &dyn Disk,
    folder: &Path,
    must: bool,
    findings: &mut Findings,
) -> Result<(), StorageError> {
    let path = folder.join(PARTITION_METADATA);
    match read_text(disk, &path)? {
        Some(bytes) if topic_id_in(&bytes).is_some() => {}
        Some(_) => {
            let detail = "unreadable topic id".to_owned();
            findings.add(&path, FindingKind::Checkpoint, 0, None, detail);
        }
        None if must => {
            let detail =
                "the topic id is missing; Kafka does not start without this file".to_owned();
            findings.add(&path, FindingKind::MissingFile, None, None, detail);
        }
        None => {}
    }
    Ok(())
}

/// Reads `meta.properties`.
pub(crate) fn properties(
    disk: &dyn Disk,
    folder: &Path,
    findings: &mut Findings,
) -> Result<Option<MetaProperties>, StorageError> {
    let path = folder.join(META_PROPERTIES);
    match read_meta_properties(disk, folder)? {
        MetaPropertiesFile::Read(read) => Ok(Some(read)),
        MetaPropertiesFile::Missing | MetaPropertiesFile::ZooKeeper(_) => Ok(None),
        MetaPropertiesFile::Unusable(detail) => {
            let detail = format!("{detail}; the file needs cluster.id, node.id and directory.id");
            findings.add(&path, FindingKind::Checkpoint, 0, None, detail);
            Ok(None)
        }
    }
}

/// Checks that a file is empty or contains JSON.
pub(crate) fn json(
    disk: &dyn Disk,
    path: &Path,
    findings: &mut Findings,
) -> Result<(), StorageError> {
    if let Some(error) = json_error(disk, path)? {
        let detail = format!("invalid JSON: {error}");
        findings.add(path, FindingKind::Checkpoint, 0, None, detail);
    }
    Ok(())
}

/// True if the file exists, is not empty and does not contain JSON.
pub fn is_damaged_json(disk: &dyn Disk, path: &Path) -> Result<bool, StorageError> {
    Ok(json_error(disk, path)?.is_some())
}

fn json_error(disk: &dyn Disk, path: &Path) -> Result<Option<serde_json::Error>, StorageError> {
    let bytes = read_text(disk, path)?.filter(|bytes| !bytes.is_empty());
    let read = bytes.map(|bytes| serde_json::from_slice::<serde_json::Value>(&bytes));
    Ok(read.and_then(Result::err))
}
