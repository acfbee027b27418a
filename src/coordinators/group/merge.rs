//! Merges the copies of a group that several partitions of `__consumer_offsets` hold. Each group
//! belongs to one partition, where Kafka looks for it; directories of older klog versions may have
//! records of it in another one. The merged group has the newest commit of each offset and nothing
//! that was deleted since. Positions in different partitions do not compare, so the times of the
//! records decide.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use bytestring::ByteString;

use super::consumer::ConsumerGroupRecord;
use super::offsets::CommittedOffset;
use super::records::CoordinatorRecord;
use super::streams::StreamsGroupRecord;
use klog_base::{Order as _, TopicPartition};

/// A record of a group, with its position and time.
#[derive(Clone, Debug)]
pub struct TimedRecord {
    pub record: CoordinatorRecord,
    /// The record's key, as stored.
    pub key: Bytes,
    pub at_ms: i64,
    pub offset: i64,
}

/// The state of a group according to one partition.
#[derive(Clone, PartialEq, Debug, Default)]
pub struct GroupCopy {
    /// The last commit of each offset, or `None` for its deletion, with the time.
    offsets: BTreeMap<TopicPartition, (Option<CommittedOffset>, i64)>,
    /// Commits of open transactions, by producer id.
    pending: BTreeMap<i64, BTreeMap<TopicPartition, (CommittedOffset, i64)>>,
    /// The records of the group and its members by key, each with its position.
    members: BTreeMap<Bytes, (i64, CoordinatorRecord)>,
    members_at: Option<i64>,
    /// The time of the newest record that is not a tombstone.
    active_at: Option<i64>,
    /// The time at which the group was deleted together with offsets.
    deleted_at: Option<i64>,
}

impl GroupCopy {
    /// Applies the group's records in one batch; `producer` is set if the batch is transactional.
    ///
    /// A deletion at least `retention_ms` after the last change is an expiry, which says nothing
    /// about the other copies.
    pub fn apply(&mut self, batch: Vec<TimedRecord>, producer: Option<i64>, retention_ms: i64) {
        let is_expiry = |before: i64, now: i64| now.saturating_sub(before) >= retention_ms;
        let before = self.active_at;
        let (mut deletes_group, mut deletes_offsets, mut now) = (false, false, i64::MIN);
        for TimedRecord { record, key, at_ms, offset } in batch {
            now = now.max(at_ms);
            if !record.is_tombstone() {
                self.active_at = self.active_at.max(Some(at_ms));
            }
            match (record, producer) {
                (CoordinatorRecord::Offset(_, partition, Some(offset)), Some(producer)) => {
                    self.pending.entry(producer).or_default().insert(partition, (offset, at_ms));
                }
                (CoordinatorRecord::Offset(_, partition, Some(offset)), None) => {
                    self.offsets.insert(partition, (Some(offset), at_ms));
                }
                (CoordinatorRecord::Offset(_, partition, None), _) => {
                    deletes_offsets = true;
                    match self.offsets.get(&partition) {
                        Some((Some(_), before)) if is_expiry(*before, at_ms) => {
                            self.offsets.remove(&partition);
                        }
                        _ => drop(self.offsets.insert(partition, (None, at_ms))),
                    }
                }
                (record, _) if record.is_tombstone() => {
                    deletes_group |= matches!(
                        record,
                        CoordinatorRecord::Group(..)
                            | CoordinatorRecord::Consumer(_, ConsumerGroupRecord::Group(_))
                            | CoordinatorRecord::Streams(_, StreamsGroupRecord::Group(_))
                    );
                    self.members.remove(&key);
                    self.members_at = self.members_at.max(Some(at_ms));
                }
                (record, _) => {
                    self.members.insert(key, (offset, record));
                    self.members_at = self.members_at.max(Some(at_ms));
                }
            }
        }
        // A deletion of the group without its offsets is either a change of protocol, or Kafka
        // removing the rest of a copy. Neither deletes the group.
        if !deletes_group || !deletes_offsets || !self.members.is_empty() {
            return;
        }
        if before.is_some_and(|before| is_expiry(before, now)) {
            self.discard();
            return;
        }
        self.deleted_at = Some(now);
        self.offsets.values_mut().for_each(|offset| *offset = (None, now));
    }

    /// Ends the producer's transaction.
    pub fn end_transaction(&mut self, producer: i64, commit: bool) {
        let pending = self.pending.remove(&producer).filter(|_| commit);
        for (partition, (offset, at_ms)) in pending.into_iter().flatten() {
            if self.offsets.get(&partition).is_none_or(|(_, other)| *other <= at_ms) {
                self.offsets.insert(partition, (Some(offset), at_ms));
            }
        }
    }

    /// Forgets everything but the offsets of open transactions.
    pub fn discard(&mut self) {
        let pending = std::mem::take(&mut self.pending);
        *self = GroupCopy { pending, ..GroupCopy::default() };
    }

    /// The offsets of open transactions, with their producer ids.
    pub fn pending(&self) -> impl Iterator<Item = (i64, &TopicPartition, &CommittedOffset)> {
        self.pending.iter().flat_map(|(producer, offsets)| {
            offsets.iter().map(move |(partition, (offset, _))| (*producer, partition, offset))
        })
    }
}

/// Returns the records, with their times, that the group's own partition lacks compared with the
/// other copies. Once they are written, another merge returns nothing.
pub fn merge(
    id: &ByteString,
    own: &GroupCopy,
    others: &[GroupCopy],
) -> Vec<(CoordinatorRecord, i64)> {
    let mut missing = Vec::new();
    let relevant =
        others.iter().filter(|copy| !copy.members.is_empty() || copy.deleted_at.is_some());
    let newest = relevant.max_by_key(|copy| copy.members_at);
    if let Some((copy, at_ms)) = newest.and_then(|copy| Some((copy, copy.members_at?)))
        && copy.members_at > own.members_at
    {
        // Kafka needs the tombstones of members before that of their group. Keys start with the
        // kind of record, and members have the higher kinds.
        let removed = own.members.iter().rev();
        let removed = removed.filter(|(key, _)| !copy.members.contains_key(*key));
        missing.extend(removed.map(|(_, (_, record))| (record.to_tombstone(), at_ms)));
        if own.members.is_empty() && copy.members.is_empty() {
            // Offsets alone also make a group in Kafka, so it needs this tombstone.
            missing.push((CoordinatorRecord::Group(id.clone(), None), at_ms));
        }
        let mut members: Vec<&(i64, CoordinatorRecord)> = copy.members.values().collect();
        members.order_by_key(|(offset, _)| *offset);
        missing.extend(members.into_iter().map(|(_, record)| (record.clone(), at_ms)));
    }
    let deleted_at = others.iter().filter_map(|copy| copy.deleted_at).max();
    let partitions = others.iter().chain([own]).flat_map(|copy| copy.offsets.keys());
    for partition in partitions.collect::<BTreeSet<_>>() {
        let newest = others.iter().filter_map(|copy| copy.offsets.get(partition));
        let newest = newest.max_by_key(|(_, at_ms)| *at_ms).filter(|it| Some(it.1) >= deleted_at);
        let deleted = deleted_at.map(|at_ms| (None, at_ms));
        let Some((offset, at_ms)) = newest.cloned().or(deleted) else { continue };
        let own_offset = own.offsets.get(partition);
        let is_known = own_offset.is_some_and(|(_, own_at)| *own_at >= at_ms);
        let is_absent = offset.is_none() && own_offset.is_none_or(|(offset, _)| offset.is_none());
        if !is_known && !is_absent && own.deleted_at < Some(at_ms) {
            let record = CoordinatorRecord::Offset(id.clone(), partition.clone(), offset);
            missing.push((record, at_ms));
        }
    }
    missing
}

impl CoordinatorRecord {
    /// The record's group; `None` for an unknown kind of record.
    pub fn group(&self) -> Option<&ByteString> {
        match self {
            CoordinatorRecord::Group(id, _)
            | CoordinatorRecord::Share(id, _)
            | CoordinatorRecord::Offset(id, _, _)
            | CoordinatorRecord::Streams(id, _)
            | CoordinatorRecord::Consumer(id, _) => Some(id),
            CoordinatorRecord::Unknown(_) => None,
        }
    }

    pub fn is_tombstone(&self) -> bool {
        match self {
            CoordinatorRecord::Share(_, record) => record.is_tombstone(),
            CoordinatorRecord::Group(_, group) => group.is_none(),
            CoordinatorRecord::Offset(_, _, offset) => offset.is_none(),
            CoordinatorRecord::Consumer(_, record) => record.is_tombstone(),
            CoordinatorRecord::Streams(_, record) => *record == record.to_tombstone(),
            CoordinatorRecord::Unknown(_) => false,
        }
    }

    fn to_tombstone(&self) -> CoordinatorRecord {
        match self {
            CoordinatorRecord::Share(id, record) => {
                CoordinatorRecord::Share(id.clone(), record.to_tombstone())
            }
            CoordinatorRecord::Group(id, _) => CoordinatorRecord::Group(id.clone(), None),
            CoordinatorRecord::Offset(id, partition, _) => {
                CoordinatorRecord::Offset(id.clone(), partition.clone(), None)
            }
            CoordinatorRecord::Consumer(id, record) => {
                CoordinatorRecord::Consumer(id.clone(), record.to_tombstone())
            }
            CoordinatorRecord::Streams(id, record) => {
                CoordinatorRecord::Streams(id.clone(), record.to_tombstone())
            }
            CoordinatorRecord::Unknown(kind) => CoordinatorRecord::Unknown(*kind),
        }
    }
}

impl ConsumerGroupRecord {
    fn is_tombstone(&self) -> bool {
        *self == self.to_tombstone()
    }

    fn to_tombstone(&self) -> ConsumerGroupRecord {
        match self {
            ConsumerGroupRecord::Group(_) => ConsumerGroupRecord::Group(None),
            ConsumerGroupRecord::Member(id, _) => ConsumerGroupRecord::Member(id.clone(), None),
            ConsumerGroupRecord::TargetEpoch(_) => ConsumerGroupRecord::TargetEpoch(None),
            ConsumerGroupRecord::Target(id, _) => ConsumerGroupRecord::Target(id.clone(), None),
            ConsumerGroupRecord::Current(id, _) => ConsumerGroupRecord::Current(id.clone(), None),
            ConsumerGroupRecord::Pattern(pattern, _) => {
                ConsumerGroupRecord::Pattern(pattern.clone(), None)
            }
        }
    }
}
