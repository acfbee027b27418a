//! Builds the requests of a member, and reads its assignment.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use bytes::Bytes;
use bytestring::ByteString;

use super::super::assignor::{Assignments, Assignor};
use super::super::config::GroupConfig;
use super::super::group_offsets;
use super::member::MemberReport;
use super::stored_offsets::StoredOffset;
use klog_assignment::protocol::{Assignment, CONSUMER, NEWEST, PartitionsByName, Subscription};
use klog_base::{TopicName, TopicPartition, group_by_topic};
use klog_wire::consumer_group_heartbeat::{ConsumerGroupHeartbeatRequest, TopicPartitions};
use klog_wire::heartbeat::HeartbeatRequest;
use klog_wire::join_group::{JoinGroupRequest, JoinGroupRequestProtocol};
use klog_wire::leave_group::{LeaveGroupRequest, MemberIdentity};
use klog_wire::offset_commit::OffsetCommitRequest;
use klog_wire::sync_group::{SyncGroupRequest, SyncGroupRequestAssignment};

/// First version of LeaveGroup that names several members.
const FIRST_BATCHED_LEAVE: i16 = 3;

/// A member in one generation of its group.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct MemberGeneration {
    pub(super) group_id: ByteString,
    pub(super) member_id: ByteString,
    pub(super) instance_id: Option<ByteString>,
    pub(super) generation: i32,
}

/// The variable parts of a JoinGroup request.
pub(super) struct JoinMetadata<'a> {
    pub(super) topics: &'a BTreeSet<TopicName>,
    pub(super) owned: &'a BTreeSet<TopicPartition>,
    /// The last assignment with its generation.
    pub(super) last_assignment: &'a (i32, BTreeSet<TopicPartition>),
    pub(super) rack: &'a str,
}

pub(super) fn join(
    member: &MemberGeneration,
    config: &GroupConfig,
    joining: &JoinMetadata<'_>,
) -> JoinGroupRequest {
    let (generation, last_assignment) = joining.last_assignment;
    let last_assignment = by_topic(last_assignment);
    let protocol = |assignor: &Assignor| {
        let subscription = Subscription {
            topics: joining.topics.iter().map(|topic| topic.as_str().into()).collect(),
            user_data: assignor.user_data(&last_assignment, *generation),
            owned: by_topic(joining.owned),
            generation_id: *generation,
            rack_id: Some(joining.rack).filter(|rack| !rack.is_empty()).map(Into::into),
            ..Subscription::default()
        };
        let metadata = subscription.write(NEWEST);
        JoinGroupRequestProtocol { name: assignor.name().into(), metadata, ..Default::default() }
    };
    JoinGroupRequest {
        group_id: member.group_id.clone(),
        session_timeout_ms: millis(config.session_timeout),
        rebalance_timeout_ms: millis(config.max_poll_interval),
        member_id: member.member_id.clone(),
        group_instance_id: member.instance_id.clone(),
        protocol_type: CONSUMER.into(),
        protocols: config.assignors.iter().map(protocol).collect(),
        ..Default::default()
    }
}

pub(super) fn sync(
    member: &MemberGeneration,
    assignor: Option<ByteString>,
    assignments: Assignments,
) -> SyncGroupRequest {
    let assignment = |(member_id, partitions)| SyncGroupRequestAssignment {
        member_id,
        assignment: Assignment { partitions, ..Assignment::default() }.write(NEWEST),
        ..Default::default()
    };
    SyncGroupRequest {
        group_id: member.group_id.clone(),
        generation_id: member.generation,
        member_id: member.member_id.clone(),
        group_instance_id: member.instance_id.clone(),
        protocol_type: Some(CONSUMER.into()),
        protocol_name: assignor,
        assignments: assignments.into_iter().map(assignment).collect(),
        ..Default::default()
    }
}

pub(super) fn commit(
    member: &MemberGeneration,
    offsets: &BTreeMap<TopicPartition, StoredOffset>,
) -> OffsetCommitRequest {
    let offsets =
        offsets.iter().map(|(key, it)| ((&key.topic, it.topic_id), key.partition.get(), &it.at));
    OffsetCommitRequest {
        generation_id_or_member_epoch: member.generation,
        member_id: member.member_id.clone(),
        group_instance_id: member.instance_id.clone(),
        ..group_offsets::commit_request(member.group_id.clone(), offsets)
    }
}

pub(super) fn heartbeat(member: &MemberGeneration) -> HeartbeatRequest {
    HeartbeatRequest {
        group_id: member.group_id.clone(),
        generation_id: member.generation,
        member_id: member.member_id.clone(),
        group_instance_id: member.instance_id.clone(),
        ..Default::default()
    }
}

/// With a report the request has all fields, and the response then has the whole assignment.
pub(super) fn consumer_heartbeat(
    member: MemberGeneration,
    config: &GroupConfig,
    rack: &str,
    report: Option<MemberReport>,
) -> ConsumerGroupHeartbeatRequest {
    let request = ConsumerGroupHeartbeatRequest {
        group_id: member.group_id,
        member_id: member.member_id,
        member_epoch: member.generation,
        instance_id: member.instance_id,
        ..Default::default()
    };
    let Some(report) = report else { return request };
    let mut owned: Vec<TopicPartitions> = Vec::new();
    for &(topic_id, at) in &report.owned {
        match owned.last_mut().filter(|last| last.topic_id == topic_id) {
            Some(last) => last.partitions.push(at),
            None => {
                owned.push(TopicPartitions { topic_id, partitions: vec![at], ..Default::default() })
            }
        }
    }
    ConsumerGroupHeartbeatRequest {
        rack_id: Some(rack).filter(|rack| !rack.is_empty()).map(Into::into),
        rebalance_timeout_ms: millis(config.max_poll_interval),
        subscribed_topic_names: Some(report.topics.iter().map(|it| it.as_str().into()).collect()),
        server_assignor: config.remote_assignor.as_deref().map(Into::into),
        topic_partitions: Some(owned),
        ..request
    }
}

pub(super) fn leave(member: &MemberGeneration, version: i16) -> LeaveGroupRequest {
    let group_id = member.group_id.clone();
    let member_id = member.member_id.clone();
    if version < FIRST_BATCHED_LEAVE {
        return LeaveGroupRequest { group_id, member_id, ..Default::default() };
    }
    let member = MemberIdentity { member_id, ..Default::default() };
    LeaveGroupRequest { group_id, members: vec![member], ..Default::default() }
}

/// Reads the assignment of a SyncGroup response; `None` if it is invalid.
pub(super) fn read_assignment(assignment: Bytes) -> Option<BTreeSet<TopicPartition>> {
    let assignment = Assignment::read(assignment).ok()?;
    let mut owned = BTreeSet::new();
    for (topic, partitions) in assignment.partitions {
        let topic = TopicName::new(&topic).ok()?;
        owned.extend(
            partitions.into_iter().filter_map(|number| TopicPartition::new(&topic, number)),
        );
    }
    Some(owned)
}

fn by_topic(keys: &BTreeSet<TopicPartition>) -> PartitionsByName {
    let partitions = keys.iter().map(|key| (&key.topic, key.partition.get()));
    let topics = group_by_topic(partitions).into_iter();
    topics.map(|(topic, partitions)| (topic.as_str().into(), partitions)).collect()
}

fn millis(duration: Duration) -> i32 {
    i32::try_from(duration.as_millis()).unwrap_or(i32::MAX)
}
