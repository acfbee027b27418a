//! Finds, appends and removes the records of a coordinator's topic whose ids belong to another
//! partition.

use std::collections::{BTreeMap, BTreeSet};
use std::convert::Infallible;

use bytes::Bytes;
use bytestring::ByteString;

use crate::id_partitioner::IdPartitioner;
use crate::leadership::{Leadership, TxnRefusal, begin_verification};
use crate::topic::{
    CoordinatorTopic, DECOMPRESSED_AT_MOST, LoadError, Unwritable, build, marker_commits, read_all,
};
use klog_base::{ErrorCode, HashMap, Millis};
use klog_group as group;
use klog_group::CoordinatorRecord;
use klog_log::{StorageError, Verification};
use klog_partition::Storage;
use klog_record::{Batch, BatchOptions, BatchProducer, Checked, Record, records};
use klog_replica::AppendError;
use klog_txn as txn;
use klog_txn::{Transaction, TxnVersion};
use klog_wire::EncodeError;

/// The header of records that a move wrote; only that of a copy has a value. Kafka ignores headers
/// in these topics.
const MOVED: &[u8] = b"klog.moved";
pub(crate) const RECORDS_PER_BATCH: usize = 1_000;

/// A record to write: key, value, and time in ms.
pub(crate) type MovedRecord = (Bytes, Option<Bytes>, i64);

/// The reason why a move failed.
#[derive(Debug, thiserror::Error)]
pub(crate) enum MoveError {
    #[error(transparent)]
    Groups(#[from] LoadError<group::RecordError>),
    #[error(transparent)]
    Transactions(#[from] LoadError<txn::RecordError>),
    #[error(transparent)]
    Encode(#[from] EncodeError),
    #[error(transparent)]
    Unwritable(#[from] Unwritable),
    #[error("an open transaction refuses the partition: {0}")]
    NotAdded(ErrorCode),
    #[error(transparent)]
    Refused(#[from] TxnRefusal),
    #[error(transparent)]
    Append(#[from] AppendError),
    #[error(transparent)]
    Flush(#[from] StorageError),
}

#[derive(Clone, Copy)]
pub(crate) enum Purpose<'a> {
    Copy,
    /// The copies take effect with this open transaction.
    CopyIn(&'a Transaction),
    /// Tombstones of records that have a copy elsewhere.
    Removal,
}

fn is_moved(record: &Record) -> bool {
    record.headers.iter().any(|header| header.key == MOVED)
}

/// Whether this tombstone removes a record that has moved, and so deletes no group or offset.
pub(crate) fn is_removal(record: &Record) -> bool {
    record.value.is_none() && record.headers.iter().any(|it| it.key == MOVED && it.value.is_none())
}

/// The id in a key. In both topics, it follows the kind of record and its own length.
fn id_in(key: &[u8]) -> Option<&str> {
    let ([_, _, high, low], rest) = key.split_first_chunk()?;
    str::from_utf8(rest.get(..usize::from(u16::from_be_bytes([*high, *low])))?).ok()
}

/// A partition, with the ids of its misplaced records by key.
pub(crate) struct SurveyedPartition<'a> {
    pub leadership: &'a Leadership,
    keys: HashMap<Bytes, ByteString>,
    /// Records of open transactions, by producer id.
    pending: HashMap<i64, HashMap<Bytes, ByteString>>,
}

impl SurveyedPartition<'_> {
    pub(crate) fn misplaced_ids(&self) -> impl Iterator<Item = &ByteString> {
        self.keys.values().chain(self.pending.values().flat_map(HashMap::values))
    }
}

pub(crate) struct SurveyedTopic<'a> {
    pub storage: &'a Storage,
    pub kind: CoordinatorTopic,
    partitioner: Option<IdPartitioner>,
    pub partitions: BTreeMap<i32, SurveyedPartition<'a>>,
    /// By leader epoch: the newest time at which the leader is known to partition ids as Kafka does.
    pub partitioned_as_kafka_until: HashMap<i32, i64>,
}

impl<'a> SurveyedTopic<'a> {
    /// Reads only the ids of records that are in place. A partition that cannot be read is left
    /// out; its coordinator reports the cause.
    pub(crate) fn read(
        storage: &'a Storage,
        kind: CoordinatorTopic,
        led: &'a [Leadership],
    ) -> SurveyedTopic<'a> {
        let count = storage.partitions.topic(kind.name()).map_or(0, |logs| logs.slots.len());
        let mut topic = SurveyedTopic {
            storage,
            kind,
            partitioner: IdPartitioner::new(count),
            partitions: BTreeMap::new(),
            partitioned_as_kafka_until: HashMap::default(),
        };
        for leadership in led {
            let mut partition = SurveyedPartition {
                leadership,
                keys: HashMap::default(),
                pending: HashMap::default(),
            };
            if read_all(&leadership.partition, |batch| topic.note(&mut partition, batch)).is_ok() {
                topic.partitions.insert(leadership.index(), partition);
            }
        }
        topic
    }

    fn note(
        &mut self,
        partition: &mut SurveyedPartition<'_>,
        batch: &Batch,
    ) -> Result<(), LoadError<Infallible>> {
        let (header, partitioner) =
            (batch.header(), self.partitioner.ok_or(LoadError::Superseded)?);
        for record in records(batch, DECOMPRESSED_AT_MOST)? {
            let record = record?;
            if header.is_control() {
                let Some(commit) = marker_commits(&record) else { continue };
                let ended = partition.pending.remove(&header.producer_id).filter(|_| commit);
                partition.keys.extend(ended.into_iter().flatten());
                continue;
            }
            let Some(key) = &record.key else { continue };
            let Some(id) = id_in(key) else { continue };
            if partitioner.partition_for(id) == partition.leadership.index() {
                if !is_moved(&record) && partitioner.differs_in_old_klog(id) {
                    let epoch = header.partition_leader_epoch;
                    let until = self.partitioned_as_kafka_until.entry(epoch).or_insert(i64::MIN);
                    *until = record.timestamp.max(*until);
                }
            } else if is_removal(&record) {
                partition.keys.remove(key);
            } else if self.knows(key) {
                let keys = match header.is_transactional() {
                    true => partition.pending.entry(header.producer_id).or_default(),
                    false => &mut partition.keys,
                };
                // Copied, as a slice would keep the whole batch in memory.
                keys.insert(Bytes::copy_from_slice(key), id.into());
            }
        }
        Ok(())
    }

    /// A record of an unknown kind cannot be copied, so it stays.
    fn knows(&self, key: &Bytes) -> bool {
        match self.kind {
            CoordinatorTopic::Offsets => {
                CoordinatorRecord::decode(key.clone(), None).is_ok_and(|it| it.group().is_some())
            }
            CoordinatorTopic::Transactions => matches!(txn::decode(key.clone(), None), Ok(Some(_))),
            CoordinatorTopic::Shares => false,
        }
    }

    /// The partition to which an id belongs, if it is among those of the move.
    pub(crate) fn right_index(&self, id: &str) -> Option<i32> {
        Some(self.partitioner?.partition_for(id)).filter(|it| self.partitions.contains_key(it))
    }

    /// The misplaced ids that can move.
    pub(crate) fn misplaced_ids(&self) -> BTreeSet<&ByteString> {
        let all = self.partitions.values().flat_map(SurveyedPartition::misplaced_ids);
        all.filter(|id| self.right_index(id).is_some()).collect()
    }

    /// Appends records in one batch.
    pub(crate) fn append(
        &self,
        index: i32,
        records: &[MovedRecord],
        purpose: Purpose<'_>,
    ) -> Result<(), MoveError> {
        let (mark, transaction) = match purpose {
            Purpose::Copy => (Some(&b"copy"[..]), None),
            Purpose::CopyIn(transaction) => (Some(&b"copy"[..]), Some(transaction)),
            Purpose::Removal => (None, None),
        };
        let Leadership { partition, epoch } = self.partitions[&index].leadership;
        let options = transaction.map_or_else(BatchOptions::default, |it| BatchOptions {
            producer: BatchProducer { id: it.producer_id, epoch: it.epoch, base_sequence: -1 },
            transactional: true,
            ..BatchOptions::default()
        });
        let batch = build(options, |builder| {
            for (key, value, at_ms) in records {
                builder.append(*at_ms, Some(key), value.as_deref(), [(MOVED, mark)])?;
            }
            Ok(!records.is_empty())
        })?;
        let Some(batch) = batch else { return Ok(()) };
        let bumps_epoch = transaction.map(|it| it.client_version >= TxnVersion::V2);
        let verification = bumps_epoch.map(|bumps| begin_verification(partition, &batch, bumps));
        let guard = match verification.transpose()? {
            Some(Verification::Needed(guard)) => Some(guard),
            Some(Verification::Open) | None => None,
        };
        let max_timestamp = Millis(batch.header().max_timestamp);
        let checked = Checked { max_timestamp, decompressed_bytes: batch.size_in_bytes() };
        let (partitions, now) = (&self.storage.partitions, self.storage.now());
        partitions.append_in_epoch(partition, *epoch, (&batch, &checked), now, guard)?;
        Ok(())
    }

    pub(crate) fn flush(&self, index: i32) -> Result<(), MoveError> {
        Ok(self.partitions[&index].leadership.partition.flush_now()?)
    }

    /// Removes the misplaced records that have moved, and returns their ids. The records of open
    /// transactions stay for a later start.
    pub(crate) fn remove_misplaced(&self) -> Result<BTreeSet<&ByteString>, MoveError> {
        let (mut removed, now) = (BTreeSet::new(), self.storage.now().0);
        for (index, partition) in &self.partitions {
            let mut keys = BTreeSet::new();
            for (key, id) in partition.keys.iter().filter(|it| self.right_index(it.1).is_some()) {
                keys.insert(key.clone());
                removed.insert(id);
                // Kafka would otherwise list a group that it knew only by its offsets.
                if self.kind == CoordinatorTopic::Offsets {
                    keys.insert(CoordinatorRecord::Group(id.clone(), None).encode()?.0);
                }
            }
            // Kafka fails to load a partition in which the tombstone of a consumer group precedes
            // those of its members, or that of a member precedes that of its assignment. Keys start
            // with the kind of record, so descending order is right.
            let tombstones = Vec::from_iter(keys.into_iter().rev().map(|key| (key, None, now)));
            for batch in tombstones.chunks(RECORDS_PER_BATCH) {
                self.append(*index, batch, Purpose::Removal)?;
            }
            if !tombstones.is_empty() {
                self.flush(*index)?;
            }
        }
        Ok(removed)
    }
}
