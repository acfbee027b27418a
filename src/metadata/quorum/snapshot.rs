//! Snapshots of the metadata log (KIP-630): files `<offset>-<epoch>.checkpoint` with a header, the
//! image's records, and a footer.

use std::path::{Path, PathBuf};

use bytes::Bytes;

use super::start_error::StartError;
use klog_base::{LeaderEpoch, Millis, Offset, Order as _};
use klog_image::{MetadataRecord, RecordError, remove_newer_fields};
use klog_log::StorageError;
use klog_log::file_names::METADATA_SNAPSHOT_SUFFIX;
use klog_os::{Disk, OpenMode};
use klog_raft::LogEnd;
use klog_record::control::{ControlError, ControlRecord};
use klog_record::{
    BatchBuilder, BatchError, BatchOptions, BatchProducer, BuildError, ReadRecordsError, records,
    split_batches,
};

/// The limit for decompressing one batch of metadata.
pub(super) const MAX_BATCH_BYTES: usize = 256 << 20;
/// The approximate size of a snapshot's batches.
const BATCH_BYTES: usize = 1 << 20;

/// The name of a snapshot.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct SnapshotId {
    /// The first offset after the snapshot.
    pub end_offset: i64,
    /// The leader epoch of the last offset in the snapshot.
    pub epoch: i32,
}

impl From<LogEnd> for SnapshotId {
    fn from(end: LogEnd) -> SnapshotId {
        SnapshotId { end_offset: end.offset.get(), epoch: end.epoch.get() }
    }
}

impl From<SnapshotId> for LogEnd {
    /// Names of files have no negative numbers.
    fn from(id: SnapshotId) -> LogEnd {
        LogEnd {
            epoch: LeaderEpoch::from_wire(id.epoch).unwrap_or_default(),
            offset: Offset::from_wire(id.end_offset).unwrap_or_default(),
        }
    }
}

impl SnapshotId {
    /// The snapshot's file in the metadata log's folder.
    pub fn path(self, folder: &Path) -> PathBuf {
        folder.join(format!("{:020}-{:010}{METADATA_SNAPSHOT_SUFFIX}", self.end_offset, self.epoch))
    }

    fn parse(name: &str) -> Option<SnapshotId> {
        let (end_offset, epoch) = name.strip_suffix(METADATA_SNAPSHOT_SUFFIX)?.split_once('-')?;
        Some(SnapshotId { end_offset: end_offset.parse().ok()?, epoch: epoch.parse().ok()? })
    }
}

/// Finds the snapshots in the folder, oldest first.
///
/// # Errors
/// The folder cannot be read.
pub(crate) fn list(disk: &dyn Disk, folder: &Path) -> Result<Vec<SnapshotId>, StorageError> {
    let entries = disk.list(folder).map_err(StorageError::at("list", folder))?;
    let mut ids: Vec<SnapshotId> =
        entries.iter().filter_map(|entry| SnapshotId::parse(&entry.name)).collect();
    ids.order();
    Ok(ids)
}

/// A part of a snapshot's file, and the size of the file. `None` without this file.
///
/// # Errors
/// The disk failed.
pub(crate) fn read_part(
    disk: &dyn Disk,
    path: &Path,
    position: u64,
    max_bytes: usize,
) -> Result<Option<(Bytes, u64)>, StorageError> {
    let failed = StorageError::at("read", path);
    let file = match disk.open(path, OpenMode::Read) {
        Ok(file) => file,
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => return Ok(None),
        Err(error) => return Err(failed(error)),
    };
    let read = || {
        let size = file.len()?;
        let len = usize::try_from(size.saturating_sub(position)).unwrap_or(usize::MAX);
        let mut part = vec![0; len.min(max_bytes)];
        file.read_exact_at(&mut part, position)?;
        Ok((part.into(), size))
    };
    read().map(Some).map_err(failed)
}

/// The content of a snapshot.
#[derive(Debug, Default)]
pub(crate) struct Content {
    /// The quorum's protocol version and voters.
    pub quorum: Vec<ControlRecord>,
    /// The image's records.
    pub records: Vec<MetadataRecord>,
}

/// Writes a snapshot and syncs it. Its records have the versions that `metadata_version` allows.
///
/// # Errors
/// The disk failed or is full.
pub(crate) fn write(
    disk: &dyn Disk,
    path: &Path,
    epoch: i32,
    content: &Content,
    metadata_version: i16,
    now: Millis,
) -> Result<(), StorageError> {
    let invalid = |error: String| StorageError::at("write", path)(std::io::Error::other(error));
    let bytes = encode(epoch, content, metadata_version, now)
        .map_err(|error| invalid(error.to_string()))?;
    disk.replace(path, &bytes).map_err(StorageError::at("write", path))
}

fn encode(
    epoch: i32,
    content: &Content,
    metadata_version: i16,
    now: Millis,
) -> Result<Vec<u8>, BuildError> {
    let header = ControlRecord::SnapshotHeader { last_contained_log_timestamp: now };
    let mut out = Vec::new();
    let mut offset = 0;
    for control in std::iter::once(&header).chain(&content.quorum) {
        out.extend_from_slice(&control.batch(offset, epoch, now, BatchProducer::NONE)?);
        offset += 1;
    }
    let mut rest = content.records.iter().peekable();
    while rest.peek().is_some() {
        let options =
            BatchOptions { base_offset: offset, leader_epoch: epoch, ..BatchOptions::default() };
        let mut builder = BatchBuilder::new(options);
        while builder.estimated_size() < BATCH_BYTES {
            let Some(record) = rest.next() else { break };
            let mut record = record.clone();
            remove_newer_fields(&mut record, metadata_version);
            let value = record
                .encode_at(metadata_version)
                .expect("an image holds only records that were read or checked");
            builder.append(now.0, None, Some(&value), [])?;
        }
        offset += i64::from(builder.record_count());
        out.extend_from_slice(&builder.build()?);
    }
    out.extend_from_slice(&ControlRecord::SnapshotFooter.batch(
        offset,
        epoch,
        now,
        BatchProducer::NONE,
    )?);
    Ok(out)
}

/// Reads a snapshot.
///
/// # Errors
/// `Damaged` if the file is not a complete snapshot.
pub(crate) fn read(disk: &dyn Disk, path: &Path) -> Result<Content, StartError> {
    let bytes = disk.read(path).map_err(StorageError::at("read", path))?.unwrap_or_default();
    decode(Bytes::from(bytes))
        .map_err(|error| StartError::Damaged { path: path.into(), detail: error.to_string() })
}

/// The reason why bytes are not a snapshot.
#[derive(Debug, thiserror::Error)]
pub enum SnapshotError {
    #[error(transparent)]
    Batch(#[from] BatchError),
    #[error(transparent)]
    Records(#[from] ReadRecordsError),
    #[error(transparent)]
    Control(#[from] ControlError),
    #[error(transparent)]
    Record(#[from] RecordError),
    #[error("the footer is missing")]
    NoFooter,
}

/// Decodes a snapshot's file.
///
/// # Errors
/// See [`SnapshotError`].
pub(crate) fn decode(bytes: Bytes) -> Result<Content, SnapshotError> {
    let mut out = Content::default();
    let mut ended = false;
    for batch in split_batches(bytes) {
        let batch = batch?;
        batch.check_crc()?;
        for record in records(&batch, MAX_BATCH_BYTES)? {
            let record = record?;
            if batch.header().is_control() {
                let control = ControlRecord::parse(record.key.as_ref(), record.value.as_ref())?;
                ended = control == ControlRecord::SnapshotFooter;
                if is_quorum_record(&control) {
                    out.quorum.push(control);
                }
            } else {
                out.records.push(MetadataRecord::decode(record.value.unwrap_or_default())?);
            }
        }
    }
    if ended { Ok(out) } else { Err(SnapshotError::NoFooter) }
}

/// Whether a control record describes the quorum. Only the newest of each kind is valid.
pub(super) fn is_quorum_record(control: &ControlRecord) -> bool {
    matches!(control, ControlRecord::KraftVersion { .. } | ControlRecord::Voters(_))
}
