//! Kafka's records of consumer groups (KIP-848) in `__consumer_offsets`, at their newest versions.
//! A null value is a tombstone.

use std::collections::{BTreeMap, BTreeSet};

use bytes::{BufMut, Bytes};
use bytestring::ByteString;

use super::member::{
    ClassicMemberInfo, ConsumerMemberMetadata, CurrentAssignment, MemberState, PartitionEpochs,
};
use crate::assignor::PartitionsById;
use crate::records::RecordError;
use klog_base::{Cursor, TopicId};
use klog_wire::{EncodeError, Encoder, Fields, Schema, StoredRecord, Uuid, message};

message! {
    ConsumerGroupMetadataKey {
        group_id: ByteString, [0..=0];
    }

    ConsumerGroupMetadataValue {
        epoch: i32, [0..];
        metadata_hash: i64, [0..], tag 0 [0..];
    }

    ConsumerGroupMemberMetadataKey {
        group_id: ByteString, [0..=0];
        member_id: ByteString, [0..=0];
    }

    ConsumerGroupMemberMetadataValue {
        instance_id: Option<ByteString>, [0..], nullable [0..], default Some(ByteString::new());
        rack_id: Option<ByteString>, [0..], nullable [0..], default Some(ByteString::new());
        client_id: ByteString, [0..];
        client_host: ByteString, [0..];
        subscribed_topic_names: Vec<ByteString>, [0..];
        subscribed_topic_regex: Option<ByteString>, [0..], nullable [0..], default Some(ByteString::new());
        rebalance_timeout_ms: i32, [0..], default -1;
        server_assignor: Option<ByteString>, [0..], nullable [0..], default Some(ByteString::new());
        // Kafka takes a member without this tag for a classic one, so null has to be written.
        classic_member_metadata: Option<ClassicMemberMetadata>, [0..], nullable [0..], tag 0 [0..], default Some(ClassicMemberMetadata::default());
    }

    ClassicMemberMetadata {
        session_timeout_ms: i32, [0..];
        supported_protocols: Vec<ClassicProtocol>, [0..];
    }

    ClassicProtocol {
        name: ByteString, [0..];
        metadata: Bytes, [0..];
    }

    ConsumerGroupTargetAssignmentMetadataKey {
        group_id: ByteString, [0..=0];
    }

    ConsumerGroupTargetAssignmentMetadataValue {
        assignment_epoch: i32, [0..];
        assignment_timestamp: i64, [0..], tag 0 [0..], ignorable = true;
    }

    ConsumerGroupTargetAssignmentMemberKey {
        group_id: ByteString, [0..=0];
        member_id: ByteString, [0..=0];
    }

    ConsumerGroupTargetAssignmentMemberValue {
        topic_partitions: Vec<TopicPartition>, [0..];
    }

    TopicPartition {
        topic_id: Uuid, [0..];
        partitions: Vec<i32>, [0..];
    }

    ConsumerGroupCurrentMemberAssignmentKey {
        group_id: ByteString, [0..=0];
        member_id: ByteString, [0..=0];
    }

    ConsumerGroupCurrentMemberAssignmentValue {
        member_epoch: i32, [0..];
        previous_member_epoch: i32, [0..];
        state: i8, [0..];
        assigned_partitions: Vec<TopicPartitions>, [0..];
        partitions_pending_revocation: Vec<TopicPartitions>, [0..];
    }

    /// `assignment_epochs` holds the epoch in which the member received each partition.
    TopicPartitions {
        topic_id: Uuid, [0..];
        partitions: Vec<i32>, [0..];
        assignment_epochs: Option<Vec<i32>>, [0..], nullable [0..], tag 0 [0..], default Some(Vec::new());
    }

    ConsumerGroupRegularExpressionKey {
        group_id: ByteString, [0..=0];
        regular_expression: ByteString, [0..=0];
    }

    ConsumerGroupRegularExpressionValue {
        topics: Vec<ByteString>, [0..];
        version: i64, [0..];
        timestamp: i64, [0..];
    }
}

const GROUP: i16 = 3;
const MEMBER: i16 = 5;
const TARGET_EPOCH: i16 = 6;
const TARGET: i16 = 7;
const CURRENT: i16 = 8;
const PATTERN: i16 = 16;

/// Pairs of key and value, one for each kind of record.
const SCHEMAS: [&Schema; 12] = [
    ConsumerGroupMetadataKey::SCHEMA,
    ConsumerGroupMetadataValue::SCHEMA,
    ConsumerGroupMemberMetadataKey::SCHEMA,
    ConsumerGroupMemberMetadataValue::SCHEMA,
    ConsumerGroupTargetAssignmentMetadataKey::SCHEMA,
    ConsumerGroupTargetAssignmentMetadataValue::SCHEMA,
    ConsumerGroupTargetAssignmentMemberKey::SCHEMA,
    ConsumerGroupTargetAssignmentMemberValue::SCHEMA,
    ConsumerGroupCurrentMemberAssignmentKey::SCHEMA,
    ConsumerGroupCurrentMemberAssignmentValue::SCHEMA,
    ConsumerGroupRegularExpressionKey::SCHEMA,
    ConsumerGroupRegularExpressionValue::SCHEMA,
];

/// The schemas of all kinds, for tools that show records.
pub(crate) fn stored() -> impl Iterator<Item = StoredRecord> {
    let kinds = [GROUP, MEMBER, TARGET_EPOCH, TARGET, CURRENT, PATTERN];
    // In the order of `SCHEMAS`.
    kinds.into_iter().zip(SCHEMAS.chunks_exact(2)).map(|(kind, pair)| StoredRecord {
        kind,
        key: pair[0],
        value: pair[1],
        newest: 0,
        flexible_from: 0,
    })
}

/// The topics that a regular expression matched.
#[derive(Clone, PartialEq, Debug, Default)]
pub struct ResolvedPattern {
    pub topics: BTreeSet<ByteString>,
    /// The version of the metadata that was searched.
    pub version: i64,
    /// The time of the search, in ms.
    pub at: i64,
}

/// A record of a consumer group; `None` is a tombstone.
#[derive(Clone, PartialEq, Debug)]
pub enum ConsumerGroupRecord {
    /// The group's epoch, and a hash of the subscribed topics.
    Group(Option<(i32, i64)>),
    Member(ByteString, Option<ConsumerMemberMetadata>),
    /// The epoch of the target assignments, and the time at which they were computed.
    TargetEpoch(Option<(i32, i64)>),
    /// The partitions that a member should end up with.
    Target(ByteString, Option<PartitionsById>),
    /// The partitions that a member has.
    Current(ByteString, Option<CurrentAssignment>),
    /// The topics that a regular expression matches.
    Pattern(ByteString, Option<ResolvedPattern>),
}

impl ConsumerGroupRecord {
    /// Reads a record. `None` if no consumer group has records of this `kind`.
    pub(crate) fn decode(
        kind: i16,
        key: Bytes,
        value: Option<Bytes>,
    ) -> Result<Option<(ByteString, ConsumerGroupRecord)>, RecordError> {
        Ok(Some(match kind {
            GROUP => {
                let key = ConsumerGroupMetadataKey::decode_body(0, false, key)?;
                let value = value.map(body::<ConsumerGroupMetadataValue>).transpose()?;
                let value = value.map(|value| (value.epoch, value.metadata_hash));
                (key.group_id, ConsumerGroupRecord::Group(value))
            }
            MEMBER => {
                let key = ConsumerGroupMemberMetadataKey::decode_body(0, false, key)?;
                let value = value.map(body::<ConsumerGroupMemberMetadataValue>).transpose()?;
                (key.group_id, ConsumerGroupRecord::Member(key.member_id, value.map(Into::into)))
            }
            TARGET_EPOCH => {
                let key = ConsumerGroupTargetAssignmentMetadataKey::decode_body(0, false, key)?;
                let value =
                    value.map(body::<ConsumerGroupTargetAssignmentMetadataValue>).transpose()?;
                let value = value.map(|value| (value.assignment_epoch, value.assignment_timestamp));
                (key.group_id, ConsumerGroupRecord::TargetEpoch(value))
            }
            TARGET => {
                let key = ConsumerGroupTargetAssignmentMemberKey::decode_body(0, false, key)?;
                let value =
                    value.map(body::<ConsumerGroupTargetAssignmentMemberValue>).transpose()?;
                (key.group_id, ConsumerGroupRecord::Target(key.member_id, value.map(partitions)))
            }
            CURRENT => {
                let key = ConsumerGroupCurrentMemberAssignmentKey::decode_body(0, false, key)?;
                let value =
                    value.map(body::<ConsumerGroupCurrentMemberAssignmentValue>).transpose()?;
                (key.group_id, ConsumerGroupRecord::Current(key.member_id, value.map(Into::into)))
            }
            PATTERN => {
                let key = ConsumerGroupRegularExpressionKey::decode_body(0, false, key)?;
                let value = value.map(body::<ConsumerGroupRegularExpressionValue>).transpose()?;
                let resolved = value.map(|value| ResolvedPattern {
                    topics: value.topics.into_iter().collect(),
                    version: value.version,
                    at: value.timestamp,
                });
                (key.group_id, ConsumerGroupRecord::Pattern(key.regular_expression, resolved))
            }
            _ => return Ok(None),
        }))
    }

    /// Returns key and value.
    pub(crate) fn encode(&self, group: &ByteString) -> Result<(Bytes, Option<Bytes>), EncodeError> {
        let group_id = group.clone();
        match self {
            ConsumerGroupRecord::Group(value) => {
                let value = value.map(|(epoch, metadata_hash)| ConsumerGroupMetadataValue {
                    epoch,
                    metadata_hash,
                    ..Default::default()
                });
                let key = ConsumerGroupMetadataKey { group_id, ..Default::default() };
                both(GROUP, &key, value)
            }
            ConsumerGroupRecord::Member(id, value) => {
                let value = value.as_ref().map(ConsumerMemberMetadata::to_value);
                let key = ConsumerGroupMemberMetadataKey {
                    group_id,
                    member_id: id.clone(),
                    ..Default::default()
                };
                both(MEMBER, &key, value)
            }
            ConsumerGroupRecord::TargetEpoch(value) => {
                let value = value.map(|(assignment_epoch, assignment_timestamp)| {
                    ConsumerGroupTargetAssignmentMetadataValue {
                        assignment_epoch,
                        assignment_timestamp,
                        ..Default::default()
                    }
                });
                let key =
                    ConsumerGroupTargetAssignmentMetadataKey { group_id, ..Default::default() };
                both(TARGET_EPOCH, &key, value)
            }
            ConsumerGroupRecord::Target(id, value) => {
                let value = value.as_ref().map(target_value);
                let key = ConsumerGroupTargetAssignmentMemberKey {
                    group_id,
                    member_id: id.clone(),
                    ..Default::default()
                };
                both(TARGET, &key, value)
            }
            ConsumerGroupRecord::Current(id, value) => {
                let value = value.as_ref().map(CurrentAssignment::to_value);
                let key = ConsumerGroupCurrentMemberAssignmentKey {
                    group_id,
                    member_id: id.clone(),
                    ..Default::default()
                };
                both(CURRENT, &key, value)
            }
            ConsumerGroupRecord::Pattern(pattern, value) => {
                let value = value.as_ref().map(|resolved| ConsumerGroupRegularExpressionValue {
                    topics: resolved.topics.iter().cloned().collect(),
                    version: resolved.version,
                    timestamp: resolved.at,
                    ..Default::default()
                });
                let key = ConsumerGroupRegularExpressionKey {
                    group_id,
                    regular_expression: pattern.clone(),
                    ..Default::default()
                };
                both(PATTERN, &key, value)
            }
        }
    }
}

/// Every value has version 0, with tagged fields.
pub(crate) fn body<T: Fields>(value: Bytes) -> Result<T, RecordError> {
    let mut input = Cursor::new(value);
    match input.i16()? {
        0 => Ok(T::decode_body(0, true, input.rest().clone())?),
        other => Err(RecordError::Version(other)),
    }
}

pub(crate) fn both(
    kind: i16,
    key: &impl Fields,
    value: Option<impl Fields>,
) -> Result<(Bytes, Option<Bytes>), EncodeError> {
    let mut out = Encoder::default();
    out.fields().put_i16(kind);
    key.encode_body(0, false, &mut out)?;
    let key = out.into_bytes().unwrap_or_default();
    let value = value.map(|value| {
        let mut out = Encoder::default();
        out.fields().put_i16(0);
        value.encode_body(0, true, &mut out)?;
        Ok(out.into_bytes().unwrap_or_default())
    });
    Ok((key, value.transpose()?))
}

fn partitions(value: ConsumerGroupTargetAssignmentMemberValue) -> PartitionsById {
    let topics = value.topic_partitions.into_iter();
    topics.map(|topic| (topic.topic_id, topic.partitions.into_iter().collect())).collect()
}

fn target_value(target: &PartitionsById) -> ConsumerGroupTargetAssignmentMemberValue {
    let topics = target.iter().map(|(topic_id, partitions)| TopicPartition {
        topic_id: *topic_id,
        partitions: partitions.iter().copied().collect(),
        ..Default::default()
    });
    ConsumerGroupTargetAssignmentMemberValue {
        topic_partitions: topics.collect(),
        ..Default::default()
    }
}

impl ConsumerMemberMetadata {
    fn to_value(&self) -> ConsumerGroupMemberMetadataValue {
        let classic = self.classic.as_ref().map(|classic| ClassicMemberMetadata {
            session_timeout_ms: classic.session_timeout_ms,
            supported_protocols: classic
                .protocols
                .iter()
                .map(|(name, metadata)| ClassicProtocol {
                    name: name.clone(),
                    metadata: metadata.clone(),
                    ..Default::default()
                })
                .collect(),
            ..Default::default()
        });
        ConsumerGroupMemberMetadataValue {
            instance_id: self.instance_id.clone(),
            rack_id: self.rack_id.clone(),
            client_id: self.client_id.clone(),
            client_host: self.host.clone(),
            subscribed_topic_names: self.topics.iter().cloned().collect(),
            subscribed_topic_regex: self.pattern.clone(),
            rebalance_timeout_ms: self.rebalance_timeout_ms,
            server_assignor: self.assignor.clone(),
            classic_member_metadata: classic,
            ..Default::default()
        }
    }
}

impl From<ConsumerGroupMemberMetadataValue> for ConsumerMemberMetadata {
    fn from(value: ConsumerGroupMemberMetadataValue) -> ConsumerMemberMetadata {
        // A classic member always lists a protocol; an empty list is only the field's default.
        let classic = value.classic_member_metadata;
        let classic = classic.filter(|classic| !classic.supported_protocols.is_empty());
        let classic = classic.map(|classic| ClassicMemberInfo {
            session_timeout_ms: classic.session_timeout_ms,
            protocols: classic
                .supported_protocols
                .into_iter()
                .map(|protocol| (protocol.name, protocol.metadata))
                .collect(),
        });
        ConsumerMemberMetadata {
            instance_id: value.instance_id,
            rack_id: value.rack_id,
            client_id: value.client_id,
            host: value.client_host,
            topics: value.subscribed_topic_names.into_iter().collect(),
            pattern: value.subscribed_topic_regex,
            rebalance_timeout_ms: value.rebalance_timeout_ms,
            assignor: value.server_assignor,
            classic,
        }
    }
}

impl CurrentAssignment {
    fn to_value(&self) -> ConsumerGroupCurrentMemberAssignmentValue {
        let list = |owned: &PartitionEpochs| {
            let mut topics: BTreeMap<TopicId, TopicPartitions> = BTreeMap::new();
            for ((topic_id, partition), since) in owned {
                let topic = topics.entry(*topic_id).or_default();
                topic.topic_id = *topic_id;
                topic.partitions.push(*partition);
                topic.assignment_epochs.get_or_insert_default().push(*since);
            }
            topics.into_values().collect()
        };
        ConsumerGroupCurrentMemberAssignmentValue {
            member_epoch: self.epoch,
            previous_member_epoch: self.previous_epoch,
            state: self.state.to_wire(),
            assigned_partitions: list(&self.assigned),
            partitions_pending_revocation: list(&self.revoking),
            ..Default::default()
        }
    }
}

impl From<ConsumerGroupCurrentMemberAssignmentValue> for CurrentAssignment {
    fn from(value: ConsumerGroupCurrentMemberAssignmentValue) -> CurrentAssignment {
        let epoch = value.member_epoch;
        let map = |topics: Vec<TopicPartitions>| -> PartitionEpochs {
            let mut owned = PartitionEpochs::new();
            for topic in topics {
                let since = topic.assignment_epochs.unwrap_or_default();
                // Kafka before 4.3 does not store these epochs. The member's own epoch takes their
                // place, so a commit from an older epoch is refused.
                let since = since.into_iter().chain(std::iter::repeat(epoch));
                let partitions = topic.partitions.into_iter().map(|it| (topic.topic_id, it));
                owned.extend(partitions.zip(since));
            }
            owned
        };
        CurrentAssignment {
            epoch,
            previous_epoch: value.previous_member_epoch,
            state: MemberState::from_wire(value.state),
            assigned: map(value.assigned_partitions),
            revoking: map(value.partitions_pending_revocation),
        }
    }
}
