//! A consumer's partitions, with a note of those that have changed. Of thousands of partitions, few
//! change between two fetches.

use std::collections::{BTreeMap, BTreeSet};

use super::partition_state::PartitionState;
use klog_base::TopicPartition;

#[derive(Debug, Default)]
pub(super) struct Assignment {
    partitions: BTreeMap<TopicPartition, PartitionState>,
    /// Includes removed partitions.
    changed: BTreeSet<TopicPartition>,
}

impl Assignment {
    pub(super) fn get(&self, key: &TopicPartition) -> Option<&PartitionState> {
        self.partitions.get(key)
    }

    /// Counts the partition as changed.
    pub(super) fn get_mut(&mut self, key: &TopicPartition) -> Option<&mut PartitionState> {
        let part = self.partitions.get_mut(key)?;
        self.changed.insert(key.clone());
        Some(part)
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = (&TopicPartition, &PartitionState)> {
        self.partitions.iter()
    }

    pub(super) fn insert(&mut self, key: TopicPartition, part: PartitionState) {
        self.changed.insert(key.clone());
        self.partitions.insert(key, part);
    }

    pub(super) fn remove(&mut self, key: &TopicPartition) -> Option<PartitionState> {
        self.changed.insert(key.clone());
        self.partitions.remove(key)
    }

    pub(super) fn clear(&mut self) {
        while let Some((key, _)) = self.partitions.pop_first() {
            self.changed.insert(key);
        }
    }

    /// Takes a partition that has changed since it was last taken.
    pub(super) fn next_changed(&mut self) -> Option<TopicPartition> {
        self.changed.pop_first()
    }
}
