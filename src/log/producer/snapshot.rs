//! Producer snapshots, in Kafka's format: version, CRC-32C of the rest, then entries of one batch
//! each.
//!
//! Kafka writes one entry per producer. After a restart it has forgotten all but the last batch,
//! and refuses a producer that repeats an earlier one. klog writes an entry per remembered batch,
//! the last one last. Kafka reads such a snapshot too, and uses a producer's last entry.

use std::path::Path;

use bytes::{BufMut, Bytes};

use super::state::{BatchMetadata, ProducerStateEntry, ProducerStates};
use crate::error::StorageError;
use klog_base::{Cursor, CursorError};
use klog_os::Disk;

const VERSION: i16 = 1;
/// The CRC covers the bytes from here on.
const CRC_END: usize = 6;
const ENTRY_LEN: usize = 8 + 2 + 4 + 8 + 4 + 8 + 4 + 8;

/// Writes a snapshot durably.
pub fn write(disk: &dyn Disk, path: &Path, producers: &ProducerStates) -> Result<(), StorageError> {
    disk.replace(path, &bytes_of(producers)).map_err(StorageError::at("write", path))
}

/// Writes a snapshot in place, without a sync. Its CRC reveals a torn one.
pub(crate) fn write_unsynced(
    disk: &dyn Disk,
    path: &Path,
    producers: &ProducerStates,
) -> Result<(), StorageError> {
    let written = disk.write(path, &bytes_of(producers));
    written.map(drop).map_err(StorageError::at("write", path))
}

pub(crate) fn bytes_of(producers: &ProducerStates) -> Vec<u8> {
    let mut body = Vec::new();
    let mut count = 0i32;
    for (id, producer) in producers.iter() {
        let none = BatchMetadata {
            last_sequence: -1,
            last_offset: -1,
            offset_delta: 0,
            timestamp: producer.last_timestamp,
        };
        let nothing = producer.batches.is_empty().then_some(&none);
        for batch in producer.batches.iter().chain(nothing) {
            count += 1;
            body.put_i64(id);
            body.put_i16(producer.epoch);
            body.put_i32(batch.last_sequence);
            body.put_i64(batch.last_offset);
            body.put_i32(batch.offset_delta);
            body.put_i64(batch.timestamp);
            body.put_i32(producer.coordinator_epoch);
            body.put_i64(producer.transaction_start.unwrap_or(-1));
        }
    }
    let mut rest = Vec::with_capacity(body.len() + 4);
    rest.put_i32(count);
    rest.put_slice(&body);
    let mut bytes = Vec::with_capacity(rest.len() + CRC_END);
    bytes.put_i16(VERSION);
    bytes.put_u32(crc32c::crc32c(&rest));
    bytes.put_slice(&rest);
    bytes
}

/// An entry of a snapshot: one batch of a producer.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct SnapshotEntry {
    pub producer_id: i64,
    pub producer_epoch: i16,
    /// -1 for a producer without batches.
    pub last_sequence: i32,
    /// -1 for a producer without batches.
    pub last_offset: i64,
    /// Last offset minus first offset.
    pub offset_delta: i32,
    /// The largest timestamp of the batch, in ms.
    pub timestamp: i64,
    /// The epoch of the coordinator that wrote the producer's last marker; -1 without a marker.
    pub coordinator_epoch: i32,
    /// The first offset of the producer's open transaction; -1 if none is open.
    pub transaction_start: i64,
}

impl SnapshotEntry {
    /// `None` for a producer that has only markers.
    pub fn batch(&self) -> Option<BatchMetadata> {
        let SnapshotEntry { last_sequence, last_offset, offset_delta, timestamp, .. } = *self;
        let batch = BatchMetadata { last_sequence, last_offset, offset_delta, timestamp };
        (last_offset >= 0).then_some(batch)
    }
}

/// Why a producer snapshot is invalid.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum SnapshotError {
    /// The file ends too early.
    #[error(transparent)]
    Cursor(#[from] CursorError),
    #[error("unknown version {0} of a producer snapshot")]
    Version(i16),
    #[error("the snapshot has CRC {stored:08x}, but its bytes have {computed:08x}")]
    Crc { stored: u32, computed: u32 },
    /// The number of entries does not match the file's length.
    #[error("the snapshot announces {count} entries, but has {bytes} bytes of them")]
    Count { count: i32, bytes: usize },
}

/// Reads a snapshot. `None` if it is missing or damaged; the batches have to be replayed then.
pub fn read(disk: &dyn Disk, path: &Path) -> Result<Option<ProducerStates>, StorageError> {
    let Some(bytes) = disk.read(path).map_err(StorageError::at("read", path))? else {
        return Ok(None);
    };
    Ok(entries(Bytes::from(bytes)).ok().map(|entries| restored(&entries)))
}

/// Decodes a snapshot. Entries keep their order.
pub fn entries(bytes: Bytes) -> Result<Vec<SnapshotEntry>, SnapshotError> {
    let mut input = Cursor::new(bytes);
    let (version, stored) = (input.i16()?, input.u32()?);
    if version != VERSION {
        return Err(SnapshotError::Version(version));
    }
    let computed = crc32c::crc32c(input.rest());
    if stored != computed {
        return Err(SnapshotError::Crc { stored, computed });
    }
    let (count, bytes) = (input.i32()?, input.remaining());
    if usize::try_from(count).ok().and_then(|count| count.checked_mul(ENTRY_LEN)) != Some(bytes) {
        return Err(SnapshotError::Count { count, bytes });
    }
    (0..count).map(|_| Ok(entry(&mut input)?)).collect()
}

fn entry(input: &mut Cursor) -> Result<SnapshotEntry, CursorError> {
    Ok(SnapshotEntry {
        producer_id: input.i64()?,
        producer_epoch: input.i16()?,
        last_sequence: input.i32()?,
        last_offset: input.i64()?,
        offset_delta: input.i32()?,
        timestamp: input.i64()?,
        coordinator_epoch: input.i32()?,
        transaction_start: input.i64()?,
    })
}

fn restored(entries: &[SnapshotEntry]) -> ProducerStates {
    let mut producers = ProducerStates::default();
    for entry in entries {
        let producer = ProducerStateEntry {
            epoch: entry.producer_epoch,
            batches: entry.batch().into_iter().collect(),
            last_timestamp: entry.timestamp,
            coordinator_epoch: entry.coordinator_epoch,
            transaction_start: (entry.transaction_start >= 0).then_some(entry.transaction_start),
        };
        producers.restore(entry.producer_id, producer);
    }
    producers
}
