//! Offsets that the program has stored for the next commit, and those that are committed. Pure.

use std::collections::{BTreeMap, BTreeSet};

use super::super::group_offsets::CommittedOffset;
use klog_base::{TopicId, TopicPartition};

/// An offset with the topic that it was read from. In a recreated topic it would skip records.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct StoredOffset {
    /// Zero if the broker tells no ids.
    pub topic_id: TopicId,
    pub at: CommittedOffset,
}

#[derive(Debug, Default)]
pub(super) struct StoredOffsets {
    stored: BTreeMap<TopicPartition, StoredOffset>,
    committed: BTreeMap<TopicPartition, i64>,
}

impl StoredOffsets {
    /// Starts with newly assigned partitions.
    pub(super) fn begin(&mut self, added: &[(TopicPartition, Option<CommittedOffset>)]) {
        for (key, committed) in added {
            self.stored.remove(key);
            match committed {
                Some(at) => self.committed.insert(key.clone(), at.offset),
                None => self.committed.remove(key),
            };
        }
    }

    /// Removes partitions that the member no longer owns.
    pub(super) fn forget(&mut self, gone: &BTreeSet<TopicPartition>) {
        self.stored.retain(|key, _| !gone.contains(key));
        self.committed.retain(|key, _| !gone.contains(key));
    }

    pub(super) fn store(&mut self, key: TopicPartition, upto: StoredOffset) {
        self.stored.insert(key, upto);
    }

    /// Stored offsets that differ from the committed ones.
    pub(super) fn dirty(&self) -> BTreeMap<TopicPartition, StoredOffset> {
        let dirty =
            self.stored.iter().filter(|(key, it)| self.committed.get(key) != Some(&it.at.offset));
        dirty.map(|(key, it)| (key.clone(), it.clone())).collect()
    }

    /// Handles a successful commit. Ignores partitions that the member has lost since.
    pub(super) fn on_committed(&mut self, key: &TopicPartition, at: &CommittedOffset) {
        if self.stored.contains_key(key) {
            self.committed.insert(key.clone(), at.offset);
        }
    }

    /// Removes the stored offset of a deleted partition.
    pub(super) fn drop_stored(&mut self, key: &TopicPartition) {
        self.stored.remove(key);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn key(partition: i32) -> TopicPartition {
        TopicPartition::from_wire("t", partition).unwrap()
    }

    fn at(offset: i64) -> CommittedOffset {
        CommittedOffset::at(offset)
    }

    fn stored(offset: i64) -> StoredOffset {
        StoredOffset { topic_id: TopicId::ZERO, at: at(offset) }
    }

    #[test]
    fn unchanged_offsets_are_not_committed_again() {
        let mut offsets = StoredOffsets::default();
        offsets.begin(&[(key(0), Some(at(5))), (key(1), None)]);
        offsets.store(key(0), stored(5));
        offsets.store(key(1), stored(0));
        assert_eq!(offsets.dirty(), BTreeMap::from([(key(1), stored(0))]));
        offsets.on_committed(&key(1), &at(0));
        assert!(offsets.dirty().is_empty());
        offsets.store(key(1), stored(7));
        offsets.store(key(1), stored(9));
        assert_eq!(offsets.dirty(), BTreeMap::from([(key(1), stored(9))]));
    }

    #[test]
    fn late_commit_of_a_lost_partition_is_ignored() {
        let mut offsets = StoredOffsets::default();
        offsets.begin(&[(key(0), None)]);
        offsets.store(key(0), stored(3));
        offsets.forget(&BTreeSet::from([key(0)]));
        offsets.on_committed(&key(0), &at(3));
        offsets.begin(&[(key(0), Some(at(1)))]);
        offsets.store(key(0), stored(3));
        assert_eq!(offsets.dirty(), BTreeMap::from([(key(0), stored(3))]));
    }
}
