//! Committing, reading and deleting the offsets of groups.

use std::sync::Arc;

use bytestring::ByteString;

use super::deleted_topics::hidden_topic;
use super::store::AppendedRecords;
use super::{CoordinatedGroup, GroupCoordinator, GroupPartition, SharedGroup};
use crate::leadership::Durable;
use klog_base::{ErrorCode, PartitionIndex, TopicPartition};
use klog_group::{CommittedOffset, Committer, CoordinatorRecord, Group};
use klog_image::Topic;
use klog_log::VerificationGuard;
use klog_txn::{ProducerIdAndEpoch, TxnVersion};

/// An OffsetCommit or a TxnOffsetCommit.
#[derive(Clone, Debug)]
pub struct OffsetCommit {
    pub group: ByteString,
    pub by: Committer,
    /// The version of OffsetCommit: from v9 on, members may use either protocol.
    pub version: i16,
    pub offsets: Vec<(TopicPartition, CommittedOffset)>,
}

/// The transaction of offsets that take effect when it commits.
pub struct OffsetsTransaction<'a> {
    pub producer: ProducerIdAndEpoch,
    pub version: TxnVersion,
    /// The guard of the partition's first batch, if the transaction's coordinator has agreed to it.
    pub guard: Option<VerificationGuard>,
    /// Asks the coordinator before the first batch in a partition.
    pub admit: &'a dyn Fn(TopicPartition, VerificationGuard) -> Result<(), ErrorCode>,
}

/// The topic's partition with this number, if it exists.
pub fn existing_partition(topic: &Topic, number: i32) -> Option<TopicPartition> {
    let partition = PartitionIndex::from_wire(number)?;
    let exists = usize::try_from(number).is_ok_and(|index| index < topic.partitions.len());
    exists.then(|| TopicPartition { topic: topic.name.clone(), partition })
}

/// The committed offsets of one group, for an answer.
pub struct CommittedInGroup {
    partition: Arc<GroupPartition>,
    /// `None` for an unknown group, which has no offsets.
    group: Option<SharedGroup>,
}

/// A partition with its committed offset, if it has one.
type MaybeCommitted = (TopicPartition, Option<CommittedOffset>);

impl CommittedInGroup {
    /// The offsets of the given partitions.
    pub fn of(&self, partitions: &[TopicPartition]) -> Vec<MaybeCommitted> {
        let coordinated = self.group.as_ref().map(|found| found.lock());
        let offsets = coordinated.as_ref().map(|coordinated| &coordinated.offsets);
        let offset = |partition: &TopicPartition| offsets?.get(partition).cloned();
        partitions.iter().map(|partition| (partition.clone(), offset(partition))).collect()
    }

    /// All offsets.
    pub fn all(&self) -> Vec<MaybeCommitted> {
        let Some(coordinated) = self.group.as_ref().map(|found| found.lock()) else {
            return Vec::new();
        };
        let offsets =
            coordinated.offsets.iter().filter(|(it, _)| hidden_topic(&it.topic).is_none());
        offsets.map(|(partition, offset)| (partition.clone(), Some(offset.clone()))).collect()
    }

    /// Whether an open transaction may change the offset of a partition.
    pub fn is_unstable(&self, partition: &TopicPartition) -> bool {
        self.group.as_ref().is_some_and(|found| found.lock().offsets.is_pending(partition))
    }

    /// The records that an answer with these offsets has to wait for. Read the offsets first.
    pub fn until_committed(&self) -> Durable {
        self.partition.leadership.until_committed()
    }
}

impl GroupCoordinator {
    /// Commits offsets, at once or with their transaction. The caller waits for [`Durable`] before
    /// it answers.
    ///
    /// # Errors
    /// As [`ClassicGroup::check_commit`](klog_group::ClassicGroup::check_commit); those of the
    /// transaction's coordinator; COORDINATOR_NOT_AVAILABLE if the disk failed; as
    /// [`GroupCoordinator::check`].
    pub fn commit_offsets(
        &self,
        commit: OffsetCommit,
        transaction: Option<OffsetsTransaction<'_>>,
    ) -> Result<Durable, ErrorCode> {
        let partition = self.partition(&commit.group)?;
        let found = match commit.by.generation < 0 {
            true => self.find_or_create(&partition, &commit.group),
            false => partition.find(&commit.group).ok_or(match commit.version {
                ..=8 => ErrorCode::IllegalGeneration,
                9.. => ErrorCode::GroupIdNotFound,
            })?,
        };
        let mut coordinated = found.lock();
        if coordinated.deleted {
            return Err(ErrorCode::CoordinatorNotAvailable);
        }
        let group = commit.group.clone();
        let done = self.commit_to(&partition, &mut coordinated, commit, transaction.as_ref());
        drop(coordinated);
        if done.is_err() {
            // This request may have created the group.
            partition.remove_if_unused(&group, &found, self.now());
        }
        done
    }

    fn commit_to(
        &self,
        partition: &GroupPartition,
        coordinated: &mut CoordinatedGroup,
        commit: OffsetCommit,
        transaction: Option<&OffsetsTransaction<'_>>,
    ) -> Result<Durable, ErrorCode> {
        self.check_committer(&mut coordinated.group, &commit)?;
        let OffsetCommit { group, offsets, .. } = commit;
        let image = self.storage.image();
        for (partition, _) in &offsets {
            // The topic may have been deleted since the handler looked it up. Its offsets have been
            // removed then, and nothing would remove this one.
            let name = &partition.topic;
            let topic = image.topic(name).ok_or(ErrorCode::UnknownTopicOrPartition)?;
            coordinated.offsets.note_topic(name, topic.id);
        }
        let records: Vec<CoordinatorRecord> = offsets
            .iter()
            .map(|(partition, offset)| {
                CoordinatorRecord::Offset(group.clone(), partition.clone(), Some(offset.clone()))
            })
            .collect();
        let leadership = &coordinated.leadership;
        let AppendedRecords { at, durable } = match transaction {
            None => self.append_records(leadership, &group, &records)?,
            Some(transaction) => {
                // Registered before the append: the marker may follow at once, and has to find
                // them.
                let producer_id = transaction.producer.id;
                partition.add_pending(producer_id, &group);
                let appended =
                    self.append_pending_offsets(leadership, &group, &records, transaction);
                if appended.is_err() && !coordinated.offsets.has_pending_from(producer_id) {
                    partition.remove_pending(producer_id, &group);
                }
                appended?
            }
        };
        for (partition, offset) in offsets {
            match transaction {
                None => coordinated.offsets.set(partition, offset, at),
                Some(transaction) => {
                    let producer_id = transaction.producer.id;
                    coordinated.offsets.set_pending(producer_id, partition, offset, at);
                }
            }
        }
        Ok(durable)
    }

    fn check_committer(&self, group: &mut Group, commit: &OffsetCommit) -> Result<(), ErrorCode> {
        match group {
            Group::Share(_) => Err(ErrorCode::GroupIdNotFound),
            Group::Classic(group) => group.check_commit(&commit.by, self.now()),
            Group::Consumer(group) => {
                let partitions = commit.offsets.iter().map(|(partition, _)| partition);
                let partitions = self.with_topic_ids(partitions);
                group.check_commit(&commit.by, commit.version, &partitions)
            }
            Group::Streams(group) => {
                let partitions = commit.offsets.iter().map(|(partition, _)| partition);
                group.check_commit(&commit.by, commit.version, partitions)
            }
        }
    }

    /// Ends a producer's transaction in a partition of `__consumer_offsets`: its offsets take
    /// effect, or are dropped.
    ///
    /// # Errors
    /// COORDINATOR_LOAD_IN_PROGRESS: the load may have begun before the marker was appended. The
    /// marker has to be repeated.
    pub(crate) fn end_pending_offsets(
        &self,
        index: i32,
        producer_id: i64,
        commit: bool,
    ) -> Result<(), ErrorCode> {
        let partition = match self.partitions.at(index) {
            Ok(partition) => partition,
            Err(ErrorCode::CoordinatorLoadInProgress) => {
                return Err(ErrorCode::CoordinatorLoadInProgress);
            }
            Err(_) => return Ok(()),
        };
        let groups = partition.pending.lock().remove(&producer_id);
        for id in groups.into_iter().flatten() {
            let found = self.find_or_create(&partition, &id);
            found.lock().offsets.end_transaction(producer_id, commit);
            partition.remove_if_unused(&id, &found, self.now());
        }
        Ok(())
    }

    /// Returns the committed offsets of a group, for a member or any other client.
    ///
    /// # Errors
    /// As [`ConsumerGroup::check_fetch`](klog_group::ConsumerGroup::check_fetch) and
    /// [`GroupCoordinator::check`].
    pub fn committed_offsets(
        &self,
        group: &ByteString,
        member: Option<&ByteString>,
        member_epoch: i32,
    ) -> Result<CommittedInGroup, ErrorCode> {
        let partition = self.partition(group)?;
        let group = partition.find(group);
        if let Some(found) = &group {
            let (mut coordinated, image) = (found.lock(), self.storage.image());
            // Clients see a topic return from the trash before its offsets have their name again.
            if image.trash().any(|entry| entry.is_restored()) && !coordinated.deleted {
                self.remove_deleted_topics_from(&mut coordinated, &image);
            }
            match &coordinated.group {
                Group::Consumer(group) => group.check_fetch(member, member_epoch)?,
                Group::Streams(group) => group.check_fetch(member, member_epoch)?,
                Group::Classic(_) | Group::Share(_) => {}
            }
        }
        Ok(CommittedInGroup { partition, group })
    }

    /// Deletes offsets, and returns a code for each partition. `None` stands for a partition that
    /// does not exist: UNKNOWN_TOPIC_OR_PARTITION. Offsets of topics that a member is subscribed to
    /// stay: GROUP_SUBSCRIBED_TO_TOPIC. The caller waits for [`Durable`] before it answers.
    ///
    /// # Errors
    /// GROUP_ID_NOT_FOUND; NON_EMPTY_GROUP if the members are not consumers, so that their topics
    /// are unknown; COORDINATOR_NOT_AVAILABLE if the disk failed; as [`GroupCoordinator::check`].
    pub fn delete_offsets(
        &self,
        group: &ByteString,
        partitions: &[Option<TopicPartition>],
    ) -> Result<(Vec<ErrorCode>, Durable), ErrorCode> {
        let found = self.partition(group)?.find(group).ok_or(ErrorCode::GroupIdNotFound)?;
        let mut coordinated = found.lock();
        if matches!(coordinated.group, Group::Share(_)) {
            return Err(ErrorCode::GroupIdNotFound);
        }
        let is_consumer = coordinated.group.protocol_type().is_none_or(|kind| kind == "consumer");
        let knows_topics = is_consumer || matches!(coordinated.group, Group::Streams(_));
        if !coordinated.group.is_empty() && !knows_topics {
            return Err(ErrorCode::NonEmptyGroup);
        }
        let (mut codes, mut deleted) = (Vec::with_capacity(partitions.len()), Vec::new());
        for partition in partitions {
            let offsets = &coordinated.offsets;
            codes.push(match partition {
                None => ErrorCode::UnknownTopicOrPartition,
                Some(partition) if coordinated.group.is_subscribed(&partition.topic) => {
                    ErrorCode::GroupSubscribedToTopic
                }
                Some(partition) => {
                    if offsets.get(partition).is_some() || offsets.is_pending(partition) {
                        deleted.push(partition);
                    }
                    ErrorCode::None
                }
            });
        }
        let tombstone = |partition: &&TopicPartition| {
            CoordinatorRecord::Offset(group.clone(), (*partition).clone(), None)
        };
        let records: Vec<CoordinatorRecord> = deleted.iter().map(tombstone).collect();
        let durable = self.store_records(&coordinated.leadership, group, &records)?;
        deleted.into_iter().for_each(|partition| coordinated.offsets.remove(partition));
        Ok((codes, durable))
    }
}
