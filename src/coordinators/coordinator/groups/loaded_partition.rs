//! The state that one partition of `__consumer_offsets` holds, as its records say.

use std::collections::BTreeMap;

use bytestring::ByteString;

use crate::id_partitioner::IdPartitioner;
use crate::leadership::Leadership;
use crate::topic::{DECOMPRESSED_AT_MOST, LoadError, marker_commits};
use klog_base::{HashMap, HashSet};
use klog_group::{
    ClassicGroupRecord, CommittedOffsets, ConsumerGroup, ConsumerGroupSettings, CoordinatorRecord,
    RecordError, ShareGroup, ShareGroupRecord, StreamsGroup,
};
use klog_record::{Batch, records};

/// The state that one partition of `__consumer_offsets` holds.
pub(super) struct LoadedPartition {
    pub leadership: Leadership,
    partitioner: IdPartitioner,
    pub share_groups: BTreeMap<ByteString, ShareGroup>,
    pub classic_groups: BTreeMap<ByteString, ClassicGroupRecord>,
    pub consumer_groups: BTreeMap<ByteString, ConsumerGroup>,
    pub streams_groups: BTreeMap<ByteString, StreamsGroup>,
    pub offsets: BTreeMap<ByteString, CommittedOffsets>,
    /// The groups with offsets in each producer's open transaction.
    pub pending: HashMap<i64, HashSet<ByteString>>,
    pub unknown_records: u64,
}

impl LoadedPartition {
    /// Begins without records.
    pub(crate) fn new(leadership: Leadership, partitioner: IdPartitioner) -> LoadedPartition {
        LoadedPartition {
            leadership,
            partitioner,
            share_groups: BTreeMap::new(),
            classic_groups: BTreeMap::new(),
            consumer_groups: BTreeMap::new(),
            streams_groups: BTreeMap::new(),
            offsets: BTreeMap::new(),
            pending: HashMap::default(),
            unknown_records: 0,
        }
    }

    /// Applies the records of a batch.
    ///
    /// # Errors
    /// The batch or a record is damaged or of an unknown format.
    pub(crate) fn apply(
        &mut self,
        batch: &Batch,
        settings: &ConsumerGroupSettings,
    ) -> Result<(), LoadError<RecordError>> {
        let header = batch.header();
        if header.is_control() {
            for record in records(batch, DECOMPRESSED_AT_MOST)? {
                if let Some(commit) = marker_commits(&record?) {
                    self.end_transaction(header.producer_id, commit);
                }
            }
            return Ok(());
        }
        let producer_id = header.is_transactional().then_some(header.producer_id);
        for record in records(batch, DECOMPRESSED_AT_MOST)? {
            let record = record?;
            let Some(key) = record.key else { continue };
            let decoded = CoordinatorRecord::decode(key, record.value)
                .map_err(|source| LoadError::Record { offset: record.offset, source })?;
            let is_own =
                |id: &ByteString| self.partitioner.partition_for(id) == self.leadership.index();
            if decoded.group().is_none_or(is_own) {
                self.replay(decoded, producer_id, record.offset, settings);
            }
        }
        Ok(())
    }

    /// Applies a record at position `offset`.
    fn replay(
        &mut self,
        record: CoordinatorRecord,
        producer_id: Option<i64>,
        offset: i64,
        settings: &ConsumerGroupSettings,
    ) {
        match record {
            CoordinatorRecord::Share(id, ShareGroupRecord::Group(None)) => {
                drop(self.share_groups.remove(&id))
            }
            CoordinatorRecord::Share(id, record) => {
                if !record.is_tombstone() || self.share_groups.contains_key(&id) {
                    let group = self.share_groups.entry(id.clone());
                    group.or_insert_with(|| ShareGroup::new(id)).replay(&record);
                }
            }
            CoordinatorRecord::Group(id, Some(group)) => {
                self.classic_groups.insert(id, group);
            }
            CoordinatorRecord::Group(id, None) => drop(self.classic_groups.remove(&id)),
            CoordinatorRecord::Offset(id, partition, committed) => {
                let offsets = self.offsets.entry(id.clone()).or_default();
                match (committed, producer_id) {
                    (None, _) => offsets.remove(&partition),
                    (Some(committed), None) => offsets.set(partition, committed, offset),
                    (Some(committed), Some(producer_id)) => {
                        offsets.set_pending(producer_id, partition, committed, offset);
                        self.pending.entry(producer_id).or_default().insert(id);
                    }
                }
            }
            CoordinatorRecord::Consumer(id, record) => {
                let create = || ConsumerGroup::new(id.clone(), settings.clone());
                let group = self.consumer_groups.entry(id.clone()).or_insert_with(create);
                group.replay(&record);
            }
            CoordinatorRecord::Streams(id, record) => {
                let group = self.streams_groups.entry(id);
                group.or_insert_with_key(|id| StreamsGroup::new(id.clone())).replay(&record);
            }
            CoordinatorRecord::Unknown(_) => self.unknown_records += 1,
        }
    }

    fn end_transaction(&mut self, producer_id: i64, commit: bool) {
        for id in self.pending.remove(&producer_id).into_iter().flatten() {
            self.offsets.entry(id).or_default().end_transaction(producer_id, commit);
        }
    }
}
