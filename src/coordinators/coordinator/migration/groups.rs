//! Merges the copies of each misplaced group, and writes the result to the group's partition.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use bytestring::ByteString;

use super::topic::{MoveError, MovedRecord, Purpose, RECORDS_PER_BATCH, SurveyedTopic, is_removal};
use super::transactions::Transactions;
use crate::topic::{DECOMPRESSED_AT_MOST, LoadError, marker_commits, read_all};
use klog_base::{HashMap, HashSet};
use klog_group::merge::{GroupCopy, TimedRecord, merge};
use klog_group::{CoordinatorRecord, RecordError};
use klog_record::{Batch, records};
use klog_txn::TxnState;

pub(crate) fn copy_misplaced(
    topic: &SurveyedTopic<'_>,
    transactions: &mut Transactions<'_>,
) -> Result<(), MoveError> {
    let mut missing: BTreeMap<i32, Vec<Vec<MovedRecord>>> = BTreeMap::new();
    for (id, mut copies) in Copies::read(topic)?.by_id {
        let Some(index) = topic.right_index(&id) else { continue };
        let own = copies.remove(&index).unwrap_or_default();
        let mut others = Vec::from_iter(copies.into_values());
        for other in &mut others {
            copy_pending(topic, transactions, (&id, index, &own), other)?;
        }
        // A group stays in one batch, so that a crash leaves all or none of its records.
        let (records, batches) =
            (encode(merge(&id, &own, &others))?, missing.entry(index).or_default());
        match batches.last_mut().filter(|batch| batch.len() < RECORDS_PER_BATCH) {
            Some(batch) => batch.extend(records),
            None => batches.push(records),
        }
    }
    for (index, batches) in missing {
        batches.iter().try_for_each(|batch| topic.append(index, batch, Purpose::Copy))?;
        topic.flush(index)?;
    }
    Ok(())
}

/// Writes the offsets of open transactions in `other` to the group's partition, which joins these
/// transactions. The offsets of a transaction that only lacks its markers count as committed.
fn copy_pending(
    topic: &SurveyedTopic<'_>,
    transactions: &mut Transactions<'_>,
    (id, index, own): (&ByteString, i32, &GroupCopy),
    other: &mut GroupCopy,
) -> Result<(), MoveError> {
    let now = topic.storage.now().0;
    for producer_id in BTreeSet::from_iter(other.pending().map(|(producer_id, ..)| producer_id)) {
        let Some((transactional_id, state)) = transactions.of(producer_id) else { continue };
        if state.state == TxnState::PrepareCommit {
            other.end_transaction(producer_id, true);
        }
        if state.state != TxnState::Ongoing {
            continue;
        }
        let missing = other.pending().filter(|&(producer, partition, _)| {
            producer == producer_id
                && !own.pending().any(|it| (it.0, it.1) == (producer, partition))
        });
        let records = encode(missing.map(|(_, partition, offset)| {
            (CoordinatorRecord::Offset(id.clone(), partition.clone(), Some(offset.clone())), now)
        }))?;
        let (state, right) = (state.clone(), &topic.partitions[&index].leadership.partition);
        transactions.add(transactional_id.clone(), &state, right.id.clone())?;
        topic.append(index, &records, Purpose::CopyIn(&state))?;
    }
    Ok(())
}

fn encode(
    records: impl IntoIterator<Item = (CoordinatorRecord, i64)>,
) -> Result<Vec<MovedRecord>, MoveError> {
    let encoded = records.into_iter().map(|(record, at_ms)| {
        let (key, value) = record.encode()?;
        Ok((key, value, at_ms))
    });
    encoded.collect()
}

/// The copies of the misplaced groups in all partitions.
struct Copies<'a> {
    topic: &'a SurveyedTopic<'a>,
    ids: BTreeSet<&'a ByteString>,
    by_id: HashMap<ByteString, BTreeMap<i32, GroupCopy>>,
    /// The groups with offsets in open transactions, by partition and producer id.
    pending: HashMap<(i32, i64), HashSet<ByteString>>,
}

impl<'a> Copies<'a> {
    fn read(topic: &'a SurveyedTopic<'a>) -> Result<Copies<'a>, LoadError<RecordError>> {
        let ids = topic.misplaced_ids();
        let right: HashSet<i32> = ids.iter().filter_map(|id| topic.right_index(id)).collect();
        let mut copies =
            Copies { topic, ids, by_id: HashMap::default(), pending: HashMap::default() };
        for (index, partition) in &topic.partitions {
            if right.contains(index) || partition.misplaced_ids().next().is_some() {
                read_all(&partition.leadership.partition, |batch| copies.apply(*index, batch))?;
            }
        }
        Ok(copies)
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
            let is_removed = is_removal(&record);
            let Some(key) = record.key else { continue };
            let (offset, at_ms) = (record.offset, record.timestamp);
            let record = CoordinatorRecord::decode(key.clone(), record.value)
                .map_err(|source| LoadError::Record { offset, source })?;
            let Some(id) = record.group().filter(|id| self.ids.contains(*id)).cloned() else {
                continue;
            };
            if is_removed {
                self.by_id.entry(id).or_default().entry(index).or_default().discard();
                continue;
            }
            if self.topic.right_index(&id) != Some(index) {
                // Kafka removes expired members and offsets from copies that klog left. These
                // records say nothing about the group.
                let epoch = header.partition_leader_epoch;
                let until = self.topic.partitioned_as_kafka_until.get(&epoch);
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
            copy.apply(batch, producer, self.topic.storage.config.offsets_retention_ms);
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
