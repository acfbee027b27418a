//! Moves groups to the partition of `__consumer_offsets` where Kafka looks for them. See
//! [`crate::coordinator::relocation`].

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};

use bytes::Bytes;
use bytestring::ByteString;

use super::GroupCoordinator;
use super::loaded_partition::LoadedPartition;
use crate::base::{TopicPartition, with_causes};
use crate::coordinator::id_partitioner::IdPartitioner;
use crate::coordinator::relocation::{
    MisplacedRecords, MoveError, MovedRecord, append_moved, is_moved, remove_misplaced, some_of,
};
use crate::coordinator::topic::{
    DECOMPRESSED_AT_MOST, LoadError, Unwritable, marker_commits, read_all,
};
use crate::group::merge::{GroupCopy, TimedRecord, merge};
use crate::group::{CoordinatorRecord, RecordError};
use crate::record::{Batch, records};

/// Several groups share a batch of up to this many records.
const RECORDS_PER_BATCH: usize = 1_000;

/// Records to write, with their times.
type Missing = Vec<(CoordinatorRecord, i64)>;

/// Merges the copies of each misplaced group and writes the result to the right partition.
/// `partitioned_as_kafka_until`: see [`LoadedPartition`], for all partitions. Blocking.
pub(super) fn relocate(
    coordinator: &GroupCoordinator,
    partitioner: IdPartitioner,
    partitioned_as_kafka_until: HashMap<i32, i64>,
    loaded: &mut BTreeMap<i32, LoadedPartition>,
) {
    let ids: HashSet<ByteString> =
        loaded.values().flat_map(|partition| partition.misplaced.ids()).cloned().collect();
    let copies = Copies {
        partitioner,
        ids: &ids,
        partitioned_as_kafka_until,
        retention_ms: coordinator.storage.config.offsets_retention_ms,
        by_id: HashMap::new(),
        pending: HashMap::new(),
    };
    let copies = match copies.read(loaded) {
        Ok(copies) => copies,
        Err(error) => {
            tracing::error!(
                error = %with_causes(&error),
                "cannot read misplaced groups in __consumer_offsets; their members and offsets are \
                 missing until a start can read them"
            );
            return;
        }
    };
    let mut missing: BTreeMap<i32, Missing> = BTreeMap::new();
    for (id, mut copies) in copies.by_id {
        let right_index = partitioner.partition_for(&id);
        if !loaded.contains_key(&right_index) {
            continue; // The right partition is offline, so the group is unavailable anyway.
        }
        let own = copies.remove(&right_index).unwrap_or_default();
        adopt_pending_offsets(loaded, &id, (right_index, &own), &copies);
        let others: Vec<GroupCopy> = copies.into_values().collect();
        missing.entry(right_index).or_default().extend(merge(&id, &own, &others));
    }
    let records: usize = missing.values().map(Vec::len).sum();
    let mut written = Ok(());
    for (right_index, missing) in missing {
        if let Some(partition) = loaded.get_mut(&right_index) {
            written = written.and(write(coordinator, partition, missing));
        }
    }
    loaded.values_mut().for_each(|partition| add_group_tombstones(&mut partition.misplaced));
    let done = written.and_then(|()| {
        let is_moved = |id: &ByteString| loaded.contains_key(&partitioner.partition_for(id));
        loaded.values().try_for_each(|loaded| {
            let partition = &loaded.leadership.partition;
            remove_misplaced(&coordinator.storage, partition, &loaded.misplaced, is_moved)
        })
    });
    let moved: BTreeSet<&ByteString> =
        loaded.values().flat_map(|partition| partition.misplaced.movable_ids()).collect();
    let groups = moved.len();
    match done {
        Ok(()) if groups == 0 => {}
        Ok(()) => tracing::info!(
            groups,
            records,
            names = some_of(moved),
            "moved groups to the partitions of __consumer_offsets where Kafka looks for them"
        ),
        Err(error) => tracing::error!(
            groups,
            names = some_of(moved),
            error = %with_causes(&error),
            "could not move groups to the partitions of __consumer_offsets where Kafka looks for \
             them; klog serves them, and the next start tries again"
        ),
    }
}

/// Adds each group's own tombstone to those of its offsets. Kafka would otherwise list a group that
/// it knew only by its offsets until it next looks for empty groups.
fn add_group_tombstones(misplaced: &mut MisplacedRecords) {
    let ids: BTreeSet<ByteString> = misplaced.movable_ids().cloned().collect();
    for id in ids {
        if let Ok((key, _)) = CoordinatorRecord::Group(id.clone(), None).encode() {
            misplaced.note(&key, &id, None, false);
        }
    }
}

/// Adds the offsets of open transactions in the wrong partitions to the group's state in memory.
/// [`GroupCoordinator::move_misplaced_offsets`] writes them once the transactions are loaded.
fn adopt_pending_offsets(
    loaded: &mut BTreeMap<i32, LoadedPartition>,
    id: &ByteString,
    (right_index, own): (i32, &GroupCopy),
    others: &BTreeMap<i32, GroupCopy>,
) {
    let is_own = |producer_id: i64, partition: &TopicPartition| {
        own.pending().any(|(other, pending, _)| (other, pending) == (producer_id, partition))
    };
    for (index, copy) in others {
        for (producer_id, partition, offset) in copy.pending().filter(|it| !is_own(it.0, it.1)) {
            if let Some(right) = loaded.get_mut(&right_index) {
                // A position before that of any later commit.
                let at = right.leadership.partition.log().end().get() - 1;
                let offsets = right.offsets.entry(id.clone()).or_default();
                offsets.set_pending(producer_id, partition.clone(), offset.clone(), at);
            }
            if let Some(wrong) = loaded.get_mut(index) {
                wrong.pending.entry(producer_id).or_default().insert(id.clone());
            }
        }
    }
}

/// Writes records durably and applies them, even if the write fails.
fn write(
    coordinator: &GroupCoordinator,
    loaded: &mut LoadedPartition,
    missing: Missing,
) -> Result<(), MoveError> {
    let (partition, mut done) = (loaded.leadership.partition.clone(), Ok(()));
    for batch in batches(missing) {
        let appended = encode(&batch)
            .and_then(|records| append_moved(&coordinator.storage, &partition, &records));
        let base = match appended {
            Ok(base) => base,
            Err(error) => {
                done = Err(error);
                partition.log().end().get()
            }
        };
        for (offset, (record, _)) in (base..).zip(batch) {
            loaded.replay(record, None, offset, &coordinator.consumer_settings);
        }
    }
    done.and_then(|()| Ok(partition.flush_now()?))
}

/// Splits the records into batches, but never those of one group, so that a crash leaves all or
/// none of them.
fn batches(missing: Missing) -> Vec<Missing> {
    let mut batches: Vec<Missing> = Vec::new();
    for record in missing {
        let has_room = |batch: &&mut Missing| {
            let same = batch.last().is_some_and(|(last, _)| last.group() == record.0.group());
            same || batch.len() < RECORDS_PER_BATCH
        };
        match batches.last_mut().filter(has_room) {
            Some(batch) => batch.push(record),
            None => batches.push(vec![record]),
        }
    }
    batches
}

fn encode(batch: &Missing) -> Result<Vec<MovedRecord>, MoveError> {
    let encode = |(record, at_ms): &(CoordinatorRecord, i64)| {
        let (key, value) = record.encode().map_err(Unwritable::from)?;
        Ok((key, value, *at_ms))
    };
    batch.iter().map(encode).collect()
}

/// The copies of some groups in all partitions.
struct Copies<'a> {
    partitioner: IdPartitioner,
    ids: &'a HashSet<ByteString>,
    /// See [`LoadedPartition::partitioned_as_kafka_until`].
    partitioned_as_kafka_until: HashMap<i32, i64>,
    retention_ms: i64,
    by_id: HashMap<ByteString, BTreeMap<i32, GroupCopy>>,
    /// The groups with offsets in open transactions, by partition and producer id.
    pending: HashMap<(i32, i64), HashSet<ByteString>>,
}

impl<'a> Copies<'a> {
    fn read(
        mut self,
        loaded: &BTreeMap<i32, LoadedPartition>,
    ) -> Result<Copies<'a>, LoadError<RecordError>> {
        let right: HashSet<i32> =
            self.ids.iter().map(|id| self.partitioner.partition_for(id)).collect();
        for (index, partition) in loaded {
            if right.contains(index) || partition.has_misplaced() {
                let log = &partition.leadership.partition;
                read_all(log, |batch| self.apply(*index, batch))?;
            }
        }
        Ok(self)
    }

    fn apply(&mut self, index: i32, batch: &Batch) -> Result<(), LoadError<RecordError>> {
        let header = batch.header();
        if header.is_control() {
            for record in records(batch, DECOMPRESSED_AT_MOST)? {
                if let Some(commit) = marker_commits(&record?) {
                    self.end_transaction(index, header.producer_id, commit);
                }
            }
            return Ok(());
        }
        let producer = header.is_transactional().then_some(header.producer_id);
        let mut by_id: BTreeMap<ByteString, Vec<TimedRecord>> = BTreeMap::new();
        for record in records(batch, DECOMPRESSED_AT_MOST)? {
            let record = record?;
            let moved = is_moved(&record);
            let Some(key) = record.key else { continue };
            let (offset, at_ms) = (record.offset, record.timestamp);
            let record = CoordinatorRecord::decode(key.clone(), record.value)
                .map_err(|source| LoadError::Record { offset, source })?;
            let Some(id) = record.group().filter(|id| self.ids.contains(*id)).cloned() else {
                continue;
            };
            if self.partitioner.partition_for(&id) != index {
                if moved {
                    self.by_id.entry(id).or_default().entry(index).or_default().discard();
                    continue;
                }
                // Kafka removes expired members and offsets from copies that klog left. These
                // records say nothing about the group.
                let epoch = header.partition_leader_epoch;
                let until = self.partitioned_as_kafka_until.get(&epoch);
                let is_by_kafka = until.is_some_and(|until| *until >= at_ms);
                if is_by_kafka && !matches!(record, CoordinatorRecord::Offset(_, _, Some(_))) {
                    continue;
                }
            }
            // Copied, as a slice would keep the whole batch in memory.
            let key = Bytes::copy_from_slice(&key);
            by_id.entry(id).or_default().push(TimedRecord { record, key, at_ms, offset });
        }
        for (id, batch) in by_id {
            if let Some(producer) = producer {
                self.pending.entry((index, producer)).or_default().insert(id.clone());
            }
            let copy = self.by_id.entry(id).or_default().entry(index).or_default();
            copy.apply(batch, producer, self.retention_ms);
        }
        Ok(())
    }

    fn end_transaction(&mut self, index: i32, producer: i64, commit: bool) {
        for id in self.pending.remove(&(index, producer)).into_iter().flatten() {
            let copy = self.by_id.get_mut(&id).and_then(|copies| copies.get_mut(&index));
            copy.into_iter().for_each(|copy| copy.end_transaction(producer, commit));
        }
    }
}
