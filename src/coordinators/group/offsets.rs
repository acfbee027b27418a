//! The committed offsets of a group, including those of open transactions.

use std::collections::{BTreeMap, BTreeSet};

use bytestring::ByteString;

use super::Group;
use klog_base::{TopicId, TopicName, TopicPartition};

/// A committed offset, with the fields that Kafka stores.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct CommittedOffset {
    /// The offset of the next record to read.
    pub offset: i64,
    /// The leader epoch of the last record that was read; −1 if unknown.
    pub leader_epoch: i32,
    /// Free text of the client.
    pub metadata: ByteString,
    /// Time of the commit, in ms since the Unix epoch.
    pub committed_at: i64,
    /// Expiry that the client asked for, which OffsetCommit allows up to v4.
    pub expires_at: Option<i64>,
}

/// The sender of an OffsetCommit or a TxnOffsetCommit.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Committer {
    pub member_id: ByteString,
    pub instance_id: Option<ByteString>,
    /// The generation of a classic member or the epoch of a consumer member; negative for none.
    pub generation: i32,
    /// Whether the offsets belong to a transaction.
    pub transactional: bool,
}

impl Committer {
    /// Whether the request names no member and no generation.
    pub fn is_anonymous(&self) -> bool {
        self.generation < 0 && self.member_id.is_empty() && self.instance_id.is_none()
    }
}

/// An offset, and the position of its record in `__consumer_offsets`.
type StoredOffset = (CommittedOffset, i64);

/// The offsets of one group.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct CommittedOffsets {
    committed: BTreeMap<TopicPartition, StoredOffset>,
    /// Offsets of open transactions, by producer id.
    pending: BTreeMap<i64, BTreeMap<TopicPartition, StoredOffset>>,
    /// The id of each topic with offsets: a new topic may get the name of a deleted one.
    topics: BTreeMap<TopicName, TopicId>,
}

impl CommittedOffsets {
    pub fn get(&self, partition: &TopicPartition) -> Option<&CommittedOffset> {
        self.committed.get(partition).map(|(offset, _)| offset)
    }

    /// All offsets, without those of open transactions.
    pub fn iter(&self) -> impl Iterator<Item = (&TopicPartition, &CommittedOffset)> {
        self.committed.iter().map(|(partition, (offset, _))| (partition, offset))
    }

    /// Whether the group has no offsets, not even in open transactions.
    pub fn is_empty(&self) -> bool {
        self.committed.is_empty() && self.pending.is_empty()
    }

    /// Sets an offset whose record is at position `at`.
    pub fn set(&mut self, partition: TopicPartition, offset: CommittedOffset, at: i64) {
        self.committed.insert(partition, (offset, at));
    }

    /// Removes a partition's offset, also from open transactions.
    pub fn remove(&mut self, partition: &TopicPartition) {
        self.committed.remove(partition);
        self.pending.retain(|_, offsets| {
            offsets.remove(partition);
            !offsets.is_empty()
        });
    }

    /// Removes the offsets of deleted topics, even if a new topic has the name, and returns their
    /// partitions. `find` returns the id of the topic that has a name.
    pub fn remove_deleted_topics(
        &mut self,
        find: impl Fn(&str) -> Option<TopicId>,
    ) -> Vec<TopicPartition> {
        let pending = self.pending.values().flat_map(BTreeMap::keys);
        let names: BTreeSet<TopicName> =
            self.committed.keys().chain(pending).map(|partition| partition.topic.clone()).collect();
        let mut deleted = BTreeSet::new();
        self.topics.retain(|name, _| names.contains(name));
        for name in names {
            let present = find(&name);
            let known = self.topics.get(&name).copied().or(present);
            match present.filter(|present| Some(*present) == known) {
                Some(id) => drop(self.topics.insert(name, id)),
                None => drop(deleted.insert(name)),
            }
        }
        if deleted.is_empty() {
            return Vec::new();
        }
        let pending = self.pending.values().flat_map(BTreeMap::keys);
        let partitions = self.committed.keys().chain(pending);
        let removed: BTreeSet<TopicPartition> =
            partitions.filter(|partition| deleted.contains(&partition.topic)).cloned().collect();
        removed.iter().for_each(|partition| self.remove(partition));
        self.topics.retain(|name, _| !deleted.contains(name));
        removed.into_iter().collect()
    }

    /// The offsets that have to change their topic, each with its new partition. `new_name` gets a
    /// topic's name, and its id if that is known.
    pub fn moves(
        &self,
        new_name: impl Fn(&TopicName, Option<TopicId>) -> Option<TopicName>,
    ) -> Vec<(TopicPartition, TopicPartition, CommittedOffset)> {
        let moved = self.iter().filter_map(|(from, offset)| {
            let topic = new_name(&from.topic, self.topics.get(&from.topic).copied())?;
            Some((
                from.clone(),
                TopicPartition { topic, partition: from.partition },
                offset.clone(),
            ))
        });
        moved.collect()
    }

    /// Remembers the id of the topic that the next offsets belong to.
    pub fn note_topic(&mut self, name: &TopicName, id: TopicId) {
        if self.topics.get(name) != Some(&id) {
            self.topics.insert(name.clone(), id);
        }
    }

    /// Sets an offset that takes effect when the producer's transaction commits. The offset's
    /// record is at position `at`.
    pub fn set_pending(
        &mut self,
        producer_id: i64,
        partition: TopicPartition,
        offset: CommittedOffset,
        at: i64,
    ) {
        self.pending.entry(producer_id).or_default().insert(partition, (offset, at));
    }

    /// Ends the producer's transaction. On a commit, an offset takes effect unless a later record
    /// set the partition's offset.
    pub fn end_transaction(&mut self, producer_id: i64, commit: bool) {
        let pending = self.pending.remove(&producer_id).filter(|_| commit);
        for (partition, (offset, at)) in pending.into_iter().flatten() {
            let is_older = self.committed.get(&partition).is_some_and(|(_, newer)| *newer > at);
            if !is_older {
                self.committed.insert(partition, (offset, at));
            }
        }
    }

    /// Whether an open transaction may change the partition's offset (KIP-447).
    pub fn is_pending(&self, partition: &TopicPartition) -> bool {
        self.pending.values().any(|offsets| offsets.contains_key(partition))
    }

    /// Whether the producer's open transaction has offsets of this group.
    pub fn has_pending_from(&self, producer_id: i64) -> bool {
        self.pending.contains_key(&producer_id)
    }

    /// Whether any open transaction has offsets of this group.
    pub fn has_pending(&self) -> bool {
        !self.pending.is_empty()
    }

    /// The offsets that have expired at `now_ms` (wall clock), by Kafka's rules (KIP-211, KIP-496):
    ///
    /// - An offset lives for `retention_ms` after its commit. In a classic group that lost its last
    ///   member later than that, it lives for `retention_ms` from then on.
    /// - An offset with an expiry of its own lives until then.
    /// - Offsets of topics that members are subscribed to stay, as do offsets that an open
    ///   transaction may change, and all offsets of a group that rebalances.
    pub fn expired(&self, group: &Group, retention_ms: i64, now_ms: i64) -> Vec<TopicPartition> {
        let Some(since) = group.retention_starts_at() else { return Vec::new() };
        let is_due = |offset: &CommittedOffset| match offset.expires_at {
            Some(end) => now_ms >= end,
            None => now_ms >= since.max(offset.committed_at).saturating_add(retention_ms),
        };
        let is_unused = |partition: &TopicPartition| {
            !group.is_subscribed(&partition.topic) && !self.is_pending(partition)
        };
        self.iter()
            .filter(|(partition, offset)| is_due(offset) && is_unused(partition))
            .map(|(partition, _)| partition.clone())
            .collect()
    }
}
