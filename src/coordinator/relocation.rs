//! Moves misplaced records of coordinators to the partition where Kafka looks for them. Versions of
//! klog up to f17d341 chose another partition for ids with a negative hash. A start first writes
//! such records to the right partition, waits until they are durable, and then removes them from
//! the wrong one, so a crash in between only leaves the same work to the next start.

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;

use bytes::Bytes;
use bytestring::ByteString;

use super::topic::{Unwritable, build};
use crate::base::Millis;
use crate::config::Topology;
use crate::log::StorageError;
use crate::partition::{Partition, Storage};
use crate::record::{BatchOptions, Checked, Record};
use crate::replica::AppendError;

/// The header of records that a move wrote. Kafka ignores headers in these topics.
const MOVED: &[u8] = b"klog.moved";
const TOMBSTONES_PER_BATCH: usize = 1_000;
const IDS_PER_LOG_LINE: usize = 4;

/// Whether a move wrote this record or tombstone.
pub fn is_moved(record: &Record) -> bool {
    record.headers.iter().any(|header| header.key == MOVED)
}

/// The keys and ids of the records in one partition that belong to another one.
#[derive(Debug, Default)]
pub struct MisplacedRecords {
    keys: HashMap<Bytes, ByteString>,
    /// Records of open transactions, by producer id.
    pending: HashMap<i64, HashMap<Bytes, ByteString>>,
}

impl MisplacedRecords {
    /// Notes a record of an id that belongs elsewhere; `moved` if it is the tombstone of a move.
    pub fn note(&mut self, key: &Bytes, id: &ByteString, producer: Option<i64>, moved: bool) {
        if moved {
            self.keys.remove(key);
            return;
        }
        let keys = match producer {
            None => &mut self.keys,
            Some(producer) => self.pending.entry(producer).or_default(),
        };
        // Copied, as a slice would keep the whole batch in memory.
        keys.insert(Bytes::copy_from_slice(key), ByteString::from(&**id));
    }

    pub fn end_transaction(&mut self, producer: i64, commit: bool) {
        let pending = self.pending.remove(&producer).filter(|_| commit);
        self.keys.extend(pending.into_iter().flatten());
    }

    /// The ids of records that can move now; an id may occur several times.
    pub fn movable_ids(&self) -> impl Iterator<Item = &ByteString> {
        self.keys.values()
    }

    /// The ids of all records, including those of open transactions.
    pub fn ids(&self) -> impl Iterator<Item = &ByteString> {
        self.keys.values().chain(self.pending.values().flat_map(HashMap::values))
    }
}

/// The reason why a move failed.
#[derive(Debug, thiserror::Error)]
pub enum MoveError {
    #[error(transparent)]
    Unwritable(#[from] Unwritable),
    #[error(transparent)]
    Append(#[from] AppendError),
    #[error(transparent)]
    Flush(#[from] StorageError),
}

/// A record to write: key, value, and time in ms.
pub type MovedRecord = (Bytes, Option<Bytes>, i64);

/// Whether this broker knows every group and every transaction.
pub fn is_single_node(storage: &Storage) -> bool {
    storage.config.topology() != Topology::BrokerOnly && storage.image().brokers().len() == 1
}

/// Appends records in one batch and marks them as moved. Returns the offset of the first one.
/// Blocking.
///
/// # Errors
/// See [`MoveError`].
pub fn append_moved(
    storage: &Storage,
    partition: &Arc<Partition>,
    records: &[MovedRecord],
) -> Result<i64, MoveError> {
    let batch = build(BatchOptions::default(), |builder| {
        for (key, value, at_ms) in records {
            builder.append(*at_ms, Some(key), value.as_deref(), [(MOVED, None)])?;
        }
        Ok(!records.is_empty())
    })?;
    let Some(batch) = batch else { return Ok(partition.log().end().get()) };
    let max_timestamp = Millis(batch.header().max_timestamp);
    let checked = Checked { max_timestamp, decompressed_bytes: batch.size_in_bytes() };
    let appended = storage.partitions.append(partition, &batch, &checked, storage.now())?;
    Ok(appended.placed.base_offset.get())
}

/// Removes misplaced records whose ids `is_moved` confirms to be durable in the right
/// partition. Blocking.
///
/// # Errors
/// See [`MoveError`]; the next start removes the rest.
pub fn remove_misplaced(
    storage: &Storage,
    partition: &Arc<Partition>,
    misplaced: &MisplacedRecords,
    is_moved: impl Fn(&ByteString) -> bool,
) -> Result<(), MoveError> {
    let now = storage.now().0;
    let moved = misplaced.keys.iter().filter(|(_, id)| is_moved(id));
    let mut tombstones: Vec<MovedRecord> = moved.map(|(key, _)| (key.clone(), None, now)).collect();
    // Kafka fails to load a partition in which the tombstone of a consumer group precedes those
    // of its members, or that of a member precedes that of its assignment. Keys start with the
    // kind of record, so descending order is right.
    tombstones.sort_unstable_by(|(one, ..), (other, ..)| other.cmp(one));
    if tombstones.is_empty() {
        return Ok(());
    }
    for batch in tombstones.chunks(TOMBSTONES_PER_BATCH) {
        append_moved(storage, partition, batch)?;
    }
    Ok(partition.flush_now()?)
}

/// Lists the first few ids for a log line.
pub fn some_of(ids: BTreeSet<&ByteString>) -> String {
    let mut ids: Vec<&str> = ids.into_iter().map(|id| &**id).collect();
    let more = ids.len().saturating_sub(IDS_PER_LOG_LINE);
    ids.truncate(IDS_PER_LOG_LINE);
    let names = ids.join(", ");
    if more > 0 { format!("{names}, {more} more") } else { names }
}
