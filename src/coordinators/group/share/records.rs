//! Kafka's records of share groups in `__consumer_offsets`.

use bytes::Bytes;
use bytestring::ByteString;

use crate::{PartitionsById, RecordError};
use klog_base::Cursor;
use klog_wire::{EncodeError, Fields, StoredRecord, Uuid, message};

message! {
    ShareGroupMemberMetadataKey {
        group_id: ByteString, [0..=0];
        member_id: ByteString, [0..=0];
    }

    ShareGroupMemberMetadataValue {
        rack_id: Option<ByteString>, [0..], nullable [0..], default Some(ByteString::new());
        client_id: ByteString, [0..];
        client_host: ByteString, [0..];
        subscribed_topic_names: Vec<ByteString>, [0..];
    }

    ShareGroupMetadataKey {
        group_id: ByteString, [0..=0];
    }

    ShareGroupMetadataValue {
        epoch: i32, [0..];
        metadata_hash: i64, [0..];
    }

    ShareGroupTargetAssignmentMetadataKey {
        group_id: ByteString, [0..=0];
    }

    ShareGroupTargetAssignmentMetadataValue {
        assignment_epoch: i32, [0..];
        assignment_timestamp: i64, [0..], tag 0 [0..], ignorable = true;
    }

    ShareGroupTargetAssignmentMemberKey {
        group_id: ByteString, [0..=0];
        member_id: ByteString, [0..=0];
    }

    ShareGroupTargetAssignmentMemberValue {
        topic_partitions: Vec<TopicPartition>, [0..];
    }

    TopicPartition {
        topic_id: Uuid, [0..];
        partitions: Vec<i32>, [0..];
    }

    ShareGroupCurrentMemberAssignmentKey {
        group_id: ByteString, [0..=0];
        member_id: ByteString, [0..=0];
    }

    ShareGroupCurrentMemberAssignmentValue {
        member_epoch: i32, [0..];
        previous_member_epoch: i32, [0..];
        state: i8, [0..];
        assigned_partitions: Vec<TopicPartitions>, [0..];
    }

    TopicPartitions {
        topic_id: Uuid, [0..];
        partitions: Vec<i32>, [0..];
    }

    ShareGroupStatePartitionMetadataKey {
        group_id: ByteString, [0..=0];
    }

    ShareGroupStatePartitionMetadataValue {
        initializing_topics: Vec<TopicPartitionsInfo>, [0..];
        initialized_topics: Vec<TopicPartitionsInfo>, [0..];
        deleting_topics: Vec<TopicInfo>, [0..];
    }

    TopicPartitionsInfo {
        topic_id: Uuid, [0..];
        topic_name: ByteString, [0..];
        partitions: Vec<i32>, [0..];
    }

    TopicInfo {
        topic_id: Uuid, [0..];
        topic_name: ByteString, [0..];
    }
}

/// A record of a share group; some have the id of a member. `None` is a tombstone.
#[derive(Clone, PartialEq, Debug)]
pub enum ShareGroupRecord {
    Member(ByteString, Option<ShareGroupMemberMetadataValue>),
    Group(Option<ShareGroupMetadataValue>),
    TargetEpoch(Option<ShareGroupTargetAssignmentMetadataValue>),
    Target(ByteString, Option<ShareGroupTargetAssignmentMemberValue>),
    Current(ByteString, Option<ShareGroupCurrentMemberAssignmentValue>),
    Partitions(Option<ShareGroupStatePartitionMetadataValue>),
}

impl ShareGroupRecord {
    /// Returns the group and its record; `None` for a kind of other groups.
    pub(crate) fn decode(
        kind: i16,
        key: &Bytes,
        value: Option<&Bytes>,
    ) -> Result<Option<(ByteString, ShareGroupRecord)>, RecordError> {
        let (group, member) = match kind {
            10 | 13 | 14 => {
                let key = ShareGroupMemberMetadataKey::decode_body(0, false, key.clone())?;
                (key.group_id, ByteString::from(&*key.member_id))
            }
            11 | 12 | 15 => {
                let key = ShareGroupMetadataKey::decode_body(0, false, key.clone())?;
                (key.group_id, ByteString::new())
            }
            _ => return Ok(None),
        };
        let record = match kind {
            10 => ShareGroupRecord::Member(member, decode(value)?),
            11 => ShareGroupRecord::Group(decode(value)?),
            12 => ShareGroupRecord::TargetEpoch(decode(value)?),
            13 => ShareGroupRecord::Target(member, decode(value)?),
            14 => ShareGroupRecord::Current(member, decode(value)?),
            _ => ShareGroupRecord::Partitions(decode(value)?),
        };
        Ok(Some((ByteString::from(&*group), record)))
    }

    pub(crate) fn encode(&self, group: &ByteString) -> Result<(Bytes, Option<Bytes>), EncodeError> {
        let (kind, member, value) = match self {
            ShareGroupRecord::Member(member, value) => (10, Some(member), encode(value.as_ref())),
            ShareGroupRecord::Group(value) => (11, None, encode(value.as_ref())),
            ShareGroupRecord::TargetEpoch(value) => (12, None, encode(value.as_ref())),
            ShareGroupRecord::Target(member, value) => (13, Some(member), encode(value.as_ref())),
            ShareGroupRecord::Current(member, value) => (14, Some(member), encode(value.as_ref())),
            ShareGroupRecord::Partitions(value) => (15, None, encode(value.as_ref())),
        };
        let group_id = group.clone();
        let key = match member.cloned() {
            Some(member_id) => {
                let key = ShareGroupMemberMetadataKey { group_id, member_id, ..Default::default() };
                StoredRecord::key(kind, &key)
            }
            None => {
                StoredRecord::key(kind, &ShareGroupMetadataKey { group_id, ..Default::default() })
            }
        };
        Ok((key?, value?))
    }

    pub fn to_tombstone(&self) -> ShareGroupRecord {
        match self {
            ShareGroupRecord::Member(member, _) => ShareGroupRecord::Member(member.clone(), None),
            ShareGroupRecord::Group(_) => ShareGroupRecord::Group(None),
            ShareGroupRecord::TargetEpoch(_) => ShareGroupRecord::TargetEpoch(None),
            ShareGroupRecord::Target(member, _) => ShareGroupRecord::Target(member.clone(), None),
            ShareGroupRecord::Current(member, _) => ShareGroupRecord::Current(member.clone(), None),
            ShareGroupRecord::Partitions(_) => ShareGroupRecord::Partitions(None),
        }
    }

    pub fn is_tombstone(&self) -> bool {
        *self == self.to_tombstone()
    }

    pub(super) fn target(member: &ByteString, target: &PartitionsById) -> ShareGroupRecord {
        let topics = target.iter().map(|(topic_id, partitions)| TopicPartition {
            topic_id: *topic_id,
            partitions: partitions.iter().copied().collect(),
            ..Default::default()
        });
        let topic_partitions = topics.collect();
        let value =
            ShareGroupTargetAssignmentMemberValue { topic_partitions, ..Default::default() };
        ShareGroupRecord::Target(member.clone(), Some(value))
    }

    pub(super) fn current(
        member: &ByteString,
        (member_epoch, previous_member_epoch): (i32, i32),
        assigned: &PartitionsById,
    ) -> ShareGroupRecord {
        let topics = assigned.iter().map(|(topic_id, partitions)| TopicPartitions {
            topic_id: *topic_id,
            partitions: partitions.iter().copied().collect(),
            ..Default::default()
        });
        let value = ShareGroupCurrentMemberAssignmentValue {
            member_epoch,
            previous_member_epoch,
            assigned_partitions: topics.collect(),
            ..Default::default()
        };
        ShareGroupRecord::Current(member.clone(), Some(value))
    }
}

/// A copy of the value, so that no text keeps a part of the log in memory.
fn decode<T: Fields>(value: Option<&Bytes>) -> Result<Option<T>, RecordError> {
    let Some(mut input) = value.map(|it| Cursor::new(Bytes::copy_from_slice(it))) else {
        return Ok(None);
    };
    match input.i16()? {
        0 => Ok(Some(T::decode_body(0, true, input.rest().clone())?)),
        other => Err(RecordError::Version(other)),
    }
}

fn encode(value: Option<&impl Fields>) -> Result<Option<Bytes>, EncodeError> {
    value.map(StoredRecord::first_value).transpose()
}

/// The schemas of all kinds, for tools that show records.
pub(crate) fn stored() -> [StoredRecord; 6] {
    fn of<Key: Fields, Value: Fields>(kind: i16) -> StoredRecord {
        StoredRecord { kind, key: Key::SCHEMA, value: Value::SCHEMA, newest: 0, flexible_from: 0 }
    }
    [
        of::<ShareGroupMemberMetadataKey, ShareGroupMemberMetadataValue>(10),
        of::<ShareGroupMetadataKey, ShareGroupMetadataValue>(11),
        of::<ShareGroupTargetAssignmentMetadataKey, ShareGroupTargetAssignmentMetadataValue>(12),
        of::<ShareGroupTargetAssignmentMemberKey, ShareGroupTargetAssignmentMemberValue>(13),
        of::<ShareGroupCurrentMemberAssignmentKey, ShareGroupCurrentMemberAssignmentValue>(14),
        of::<ShareGroupStatePartitionMetadataKey, ShareGroupStatePartitionMetadataValue>(15),
    ]
}
