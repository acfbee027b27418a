//! Copies the newest state of each misplaced transactional id to its partition.

use std::collections::{BTreeMap, BTreeSet};

use bytestring::ByteString;

use super::topic::{MoveError, Purpose, SurveyedTopic};
use crate::topic::{DECOMPRESSED_AT_MOST, LoadError, read_all};
use crate::txns::txn_version;
use klog_base::TopicPartition;
use klog_record::records;
use klog_txn::{RecordError, Transaction, decode, encode};

/// The states of transactional ids in their right partitions.
pub(crate) struct Transactions<'a> {
    topic: &'a SurveyedTopic<'a>,
    by_id: BTreeMap<ByteString, Transaction>,
}

impl<'a> Transactions<'a> {
    pub(crate) fn new(topic: &'a SurveyedTopic<'a>) -> Transactions<'a> {
        Transactions { topic, by_id: BTreeMap::new() }
    }

    /// An open transaction that the newest state does not know is an orphan for the coordinator.
    pub(crate) fn copy_misplaced(&mut self) -> Result<(), MoveError> {
        let mut misplaced = Vec::new();
        for &index in self.topic.partitions.keys() {
            for (id, state) in self.read(index)? {
                match self.topic.right_index(&id) == Some(index) {
                    true => drop(self.by_id.insert(id, state)),
                    false => misplaced.push((id, state)),
                }
            }
        }
        let mut changed = BTreeSet::new();
        for (id, state) in misplaced {
            if self.by_id.get(&id).is_none_or(|own| own.updated_at < state.updated_at) {
                changed.extend(self.write(id, state)?);
            }
        }
        changed.into_iter().try_for_each(|index| self.topic.flush(index))
    }

    /// The id and the state of a producer.
    pub(crate) fn of(&self, producer_id: i64) -> Option<(&ByteString, &Transaction)> {
        self.by_id.iter().find(|(_, state)| state.producer_id == producer_id)
    }

    /// Adds a partition to the open transaction of an id, durably.
    pub(crate) fn add(
        &mut self,
        id: ByteString,
        state: &Transaction,
        partition: TopicPartition,
    ) -> Result<(), MoveError> {
        let now = self.topic.storage.now().0;
        let next = state.add(state.producer(), &[partition], state.client_version, now);
        let Some(next) = next.map_err(MoveError::NotAdded)? else { return Ok(()) };
        self.write(id, next)?.map_or(Ok(()), |index| self.topic.flush(index))
    }

    fn read(
        &self,
        index: i32,
    ) -> Result<BTreeMap<ByteString, Transaction>, LoadError<RecordError>> {
        let mut states = BTreeMap::new();
        read_all(&self.topic.partitions[&index].leadership.partition, |batch| {
            for record in records(batch, DECOMPRESSED_AT_MOST)? {
                let record = record?;
                let Some(key) = record.key.filter(|_| !batch.header().is_control()) else {
                    continue;
                };
                let decoded = decode(key, record.value)
                    .map_err(|source| LoadError::Record { offset: record.offset, source })?;
                match decoded {
                    Some((id, Some(state))) => drop(states.insert(id, state)),
                    Some((id, None)) => drop(states.remove(&id)),
                    None => {}
                }
            }
            Ok(())
        })?;
        Ok(states)
    }

    /// Returns the partition, unless it is offline.
    fn write(&mut self, id: ByteString, state: Transaction) -> Result<Option<i32>, MoveError> {
        let Some(index) = self.topic.right_index(&id) else { return Ok(None) };
        let (key, value) = encode(&id, &state, txn_version(self.topic.storage))?;
        self.topic.append(index, &[(key, Some(value), state.updated_at)], Purpose::Copy)?;
        self.by_id.insert(id, state);
        Ok(Some(index))
    }
}
