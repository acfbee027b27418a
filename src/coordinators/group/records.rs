//! Kafka's records of groups in `__consumer_offsets`. The key says what a record describes; a null
//! value is a tombstone. Values are written at the version that every Kafka since 2.1 reads.

use bytes::{BufMut, Bytes};
use bytestring::ByteString;

use super::Now;
use super::classic::ClassicMember;
use super::consumer::{self, ConsumerGroupRecord};
use super::offsets::CommittedOffset;
use super::share::{self, ShareGroupRecord};
use super::streams::{self, StreamsGroupRecord};
use klog_base::{Cursor, CursorError, TopicPartition};
use klog_wire::{DecodeError, EncodeError, Encoder, Fields, StoredRecord, message};

message! {
    OffsetCommitKey {
        group: ByteString, [0..=0];
        topic: ByteString, [0..=0];
        partition: i32, [0..=0];
    }

    OffsetCommitValue {
        offset: i64, [0..];
        leader_epoch: i32, [3..], default -1, ignorable = true;
        metadata: ByteString, [0..];
        commit_timestamp: i64, [0..];
        expire_timestamp: i64, [1..=1], default -1, ignorable = true;
        topic_id: klog_wire::Uuid, [4..], tag 0 [4..], ignorable = true;
    }

    GroupMetadataKey {
        group: ByteString, [0..=0];
    }

    GroupMetadataValue {
        protocol_type: ByteString, [0..];
        generation: i32, [0..];
        protocol: Option<ByteString>, [0..], nullable [0..], default Some(ByteString::new());
        leader: Option<ByteString>, [0..], nullable [0..], default Some(ByteString::new());
        current_state_timestamp: i64, [2..], default -1, ignorable = true;
        members: Vec<MemberMetadata>, [0..];
    }

    MemberMetadata {
        member_id: ByteString, [0..];
        group_instance_id: Option<ByteString>, [3..], nullable [3..], ignorable = true;
        client_id: ByteString, [0..];
        client_host: ByteString, [0..];
        rebalance_timeout: i32, [1..], default -1, ignorable = true;
        session_timeout: i32, [0..];
        subscription: Bytes, [0..];
        assignment: Bytes, [0..];
    }
}

/// Kinds of records. An offset may have either of two.
const OFFSET: [i16; 2] = [0, 1];
const GROUP: i16 = 2;
/// The version in which values are written.
const VALUE: i16 = 3;
/// The newest known version of values, and the first with tagged fields.
const NEWEST: i16 = 4;

/// The reason why a record cannot be read.
#[derive(Debug, thiserror::Error)]
pub enum RecordError {
    #[error("unknown version {0} of a value")]
    Version(i16),
    #[error(transparent)]
    Cursor(#[from] CursorError),
    #[error(transparent)]
    Decode(#[from] DecodeError),
}

/// A member of a classic group, as stored.
#[derive(Clone, PartialEq, Debug)]
pub struct StoredMember(MemberMetadata);

impl StoredMember {
    /// The stored form of a member while the group uses `protocol`.
    pub(super) fn of(member: &ClassicMember, protocol: &str) -> StoredMember {
        StoredMember(MemberMetadata {
            member_id: member.id.clone(),
            group_instance_id: member.instance_id.clone(),
            client_id: member.client_id.clone(),
            client_host: member.host.clone(),
            rebalance_timeout: member.rebalance_timeout_ms,
            session_timeout: member.session_timeout_ms,
            subscription: member.metadata(protocol),
            assignment: member.assignment.clone(),
            ..Default::default()
        })
    }

    pub(super) fn to_member(&self, protocol: Option<&ByteString>, now: Now) -> ClassicMember {
        let stored = &self.0;
        let protocols = protocol.map(|name| (name.clone(), stored.subscription.clone()));
        let mut member = ClassicMember {
            id: stored.member_id.clone(),
            instance_id: stored.group_instance_id.clone(),
            client_id: stored.client_id.clone(),
            host: stored.client_host.clone(),
            rebalance_timeout_ms: match stored.rebalance_timeout {
                -1 => stored.session_timeout,
                given => given,
            },
            session_timeout_ms: stored.session_timeout,
            protocols: protocols.into_iter().collect(),
            assignment: stored.assignment.clone(),
            ..ClassicMember::default()
        };
        member.renew_session(now);
        member
    }
}

/// A classic group, as stored.
#[derive(Clone, PartialEq, Debug)]
pub struct ClassicGroupRecord {
    /// `consumer`, `connect` or another protocol type.
    pub protocol_type: ByteString,
    pub generation: i32,
    /// The assignor that the members agreed on.
    pub protocol: Option<ByteString>,
    /// The member id of the leader.
    pub leader: Option<ByteString>,
    /// The time of the last change of state, in ms; −1 if it was not stored.
    pub state_since: i64,
    pub members: Vec<StoredMember>,
}

/// A record in `__consumer_offsets`, with the id of its group. `None` is a tombstone.
#[derive(Clone, PartialEq, Debug)]
pub enum CoordinatorRecord {
    /// A record of a share group (KIP-932).
    Share(ByteString, ShareGroupRecord),
    /// A classic group.
    Group(ByteString, Option<ClassicGroupRecord>),
    /// The committed offset of a partition.
    Offset(ByteString, TopicPartition, Option<CommittedOffset>),
    /// A record of a consumer group (KIP-848).
    Consumer(ByteString, ConsumerGroupRecord),
    /// A record of a Streams group (KIP-1071).
    Streams(ByteString, StreamsGroupRecord),
    /// A record that klog does not use, with its kind.
    Unknown(i16),
}

impl CoordinatorRecord {
    /// # Errors
    /// See [`RecordError`].
    pub fn decode(key: Bytes, value: Option<Bytes>) -> Result<CoordinatorRecord, RecordError> {
        let mut input = Cursor::new(key);
        let kind = input.i16()?;
        let key = input.rest().clone();
        if let Some((group, record)) = ShareGroupRecord::decode(kind, &key, value.as_ref())? {
            return Ok(CoordinatorRecord::Share(group, record));
        }
        if OFFSET.contains(&kind) {
            let key = OffsetCommitKey::decode_body(0, false, key)?;
            let offset = value.map(decode::<OffsetCommitValue>).transpose()?;
            // No topic can have such a name or number, so the offset has no effect.
            let Some(partition) = TopicPartition::from_wire(&key.topic, key.partition) else {
                return Ok(CoordinatorRecord::Unknown(kind));
            };
            let offset = offset.map(CommittedOffset::from);
            return Ok(CoordinatorRecord::Offset(key.group, partition, offset));
        }
        if kind == GROUP {
            let key = GroupMetadataKey::decode_body(0, false, key)?;
            let group = value.map(decode::<GroupMetadataValue>).transpose()?;
            return Ok(CoordinatorRecord::Group(key.group, group.map(ClassicGroupRecord::from)));
        }
        if StreamsGroupRecord::has_kind(kind) {
            let (group, record) = StreamsGroupRecord::decode(kind, key, value)?;
            return Ok(CoordinatorRecord::Streams(group, record));
        }
        let of_consumers = ConsumerGroupRecord::decode(kind, key, value)?;
        Ok(of_consumers.map_or(CoordinatorRecord::Unknown(kind), |(group, record)| {
            CoordinatorRecord::Consumer(group, record)
        }))
    }

    /// Returns key and value.
    ///
    /// # Errors
    /// A text is too long for its length field.
    pub fn encode(&self) -> Result<(Bytes, Option<Bytes>), EncodeError> {
        match self {
            CoordinatorRecord::Share(group, record) => record.encode(group),
            CoordinatorRecord::Group(group, record) => {
                let key = GroupMetadataKey { group: group.clone(), ..Default::default() };
                let value = record.as_ref().map(|record| encode(VALUE, &record.to_value()));
                Ok((encode_key(GROUP, &key)?, value.transpose()?))
            }
            CoordinatorRecord::Offset(group, partition, offset) => {
                let key = OffsetCommitKey {
                    group: group.clone(),
                    topic: partition.topic.as_str().into(),
                    partition: partition.partition.get(),
                    ..Default::default()
                };
                let value = offset.as_ref().map(|offset| match offset.expires_at {
                    // Only version 1 has the expiry that old clients may set.
                    Some(_) => encode(1, &offset.to_value()),
                    None => encode(VALUE, &offset.to_value()),
                });
                Ok((encode_key(OFFSET[1], &key)?, value.transpose()?))
            }
            CoordinatorRecord::Consumer(group, record) => record.encode(group),
            CoordinatorRecord::Streams(group, record) => record.encode(group),
            CoordinatorRecord::Unknown(kind) => {
                Ok((Bytes::copy_from_slice(&kind.to_be_bytes()), None))
            }
        }
    }
}

fn decode<T: Fields>(value: Bytes) -> Result<T, RecordError> {
    let mut input = Cursor::new(value);
    let version = input.i16()?;
    if !(0..=NEWEST).contains(&version) {
        return Err(RecordError::Version(version));
    }
    Ok(T::decode_body(version, version >= NEWEST, input.rest().clone())?)
}

fn encode_key(kind: i16, key: &impl Fields) -> Result<Bytes, EncodeError> {
    let mut out = Encoder::default();
    out.fields().put_i16(kind);
    key.encode_body(0, false, &mut out)?;
    Ok(out.into_bytes().unwrap_or_default())
}

fn encode(version: i16, value: &impl Fields) -> Result<Bytes, EncodeError> {
    let mut out = Encoder::default();
    out.fields().put_i16(version);
    value.encode_body(version, version >= NEWEST, &mut out)?;
    Ok(out.into_bytes().unwrap_or_default())
}

impl ClassicGroupRecord {
    fn to_value(&self) -> GroupMetadataValue {
        GroupMetadataValue {
            protocol_type: self.protocol_type.clone(),
            generation: self.generation,
            protocol: self.protocol.clone(),
            leader: self.leader.clone(),
            current_state_timestamp: self.state_since,
            members: self.members.iter().map(|member| member.0.clone()).collect(),
            ..Default::default()
        }
    }
}

impl From<GroupMetadataValue> for ClassicGroupRecord {
    fn from(value: GroupMetadataValue) -> ClassicGroupRecord {
        ClassicGroupRecord {
            protocol_type: value.protocol_type,
            generation: value.generation,
            protocol: value.protocol,
            leader: value.leader,
            state_since: value.current_state_timestamp,
            members: value.members.into_iter().map(StoredMember).collect(),
        }
    }
}

impl CommittedOffset {
    fn to_value(&self) -> OffsetCommitValue {
        OffsetCommitValue {
            offset: self.offset,
            leader_epoch: self.leader_epoch,
            metadata: self.metadata.clone(),
            commit_timestamp: self.committed_at,
            expire_timestamp: self.expires_at.unwrap_or(-1),
            ..Default::default()
        }
    }
}

impl From<OffsetCommitValue> for CommittedOffset {
    fn from(value: OffsetCommitValue) -> CommittedOffset {
        CommittedOffset {
            offset: value.offset,
            leader_epoch: value.leader_epoch,
            metadata: value.metadata,
            committed_at: value.commit_timestamp,
            expires_at: (value.expire_timestamp >= 0).then_some(value.expire_timestamp),
        }
    }
}

/// The schemas of all kinds, for tools that show records.
pub fn stored() -> Vec<StoredRecord> {
    let of =
        |kind, key, value| StoredRecord { kind, key, value, newest: NEWEST, flexible_from: NEWEST };
    let offset = |kind| of(kind, OffsetCommitKey::SCHEMA, OffsetCommitValue::SCHEMA);
    let group = of(GROUP, GroupMetadataKey::SCHEMA, GroupMetadataValue::SCHEMA);
    let classic = [offset(OFFSET[0]), offset(OFFSET[1]), group];
    classic
        .into_iter()
        .chain(share::stored())
        .chain(consumer::stored())
        .chain(streams::stored())
        .collect()
}
