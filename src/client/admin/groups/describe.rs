//! Describes groups and their members: ConsumerGroupDescribe (KIP-848) for consumer groups,
//! DescribeGroups for classic ones. The remaining groups may be Streams groups.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;

use super::super::super::error::ClientError;
use super::super::Admin;
use super::{GroupState, GroupType, PerGroup, checked, refused};
use klog_assignment::protocol::{Assignment, CONSUMER};
use klog_base::{ErrorCode, Order as _, TopicName};
use klog_net::RequestConnection;
use klog_wire::consumer_group_describe::{self as consumer, ConsumerGroupDescribeRequest};
use klog_wire::describe_groups::{self as classic, DescribeGroupsRequest};

/// A member's partitions by topic, in ascending order.
pub type MemberAssignment = BTreeMap<TopicName, Vec<i32>>;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GroupDescription {
    /// The group id.
    pub group: String,
    /// `Classic`, `Consumer` or `Streams`.
    pub kind: GroupType,
    pub state: GroupState,
    /// The coordinator's `node.id`.
    pub coordinator: i32,
    /// For example `consumer` or `connect`. Empty for groups that only commit offsets.
    pub protocol_type: String,
    /// The assignor; `None` if the group has none yet.
    pub protocol: Option<String>,
    /// The group epoch (KIP-848). `None` for classic groups: the response lacks their generation.
    pub epoch: Option<i32>,
    /// The epoch of the target assignment (KIP-848).
    pub assignment_epoch: Option<i32>,
    /// Sorted by id.
    pub members: Vec<GroupMember>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GroupMember {
    /// The member id.
    pub id: String,
    /// `group.instance.id` of a static member (KIP-345).
    pub instance_id: Option<String>,
    /// `client.rack`, if the member sent it (KIP-848).
    pub rack: Option<String>,
    pub client_id: String,
    /// The client's address.
    pub host: String,
    /// The member epoch (KIP-848).
    pub epoch: Option<i32>,
    /// The current assignment; in a Streams group, the input partitions of the active tasks. `None`
    /// if the group's protocol is not that of consumers.
    pub assignment: Option<MemberAssignment>,
    /// The target assignment (KIP-848). Differs from `assignment` while the group reconciles.
    pub target: Option<MemberAssignment>,
}

impl Admin {
    /// Describes these groups; the results are in the order of `groups`.
    ///
    /// # Errors
    /// Per group the coordinator's error. GROUP_ID_NOT_FOUND if the group does not exist, or is
    /// not a classic, consumer or Streams group.
    pub async fn describe_groups(&self, groups: &[String]) -> PerGroup<GroupDescription> {
        let timeout = self.client.config().request_timeout;
        self.call_group_coordinators(groups, |connection, node, groups| async move {
            let described = describe_consumers(&connection, node, &groups, timeout).await?;
            let mut described: BTreeMap<String, _> = described.into_iter().collect();
            described.retain(|_, described| !described.as_ref().is_err_and(may_be_classic));
            let is_other = |group: &String| !described.contains_key(group);
            let others: Vec<String> = groups.into_iter().filter(is_other).collect();
            if !others.is_empty() {
                described.extend(describe_classic(&connection, node, &others, timeout).await?);
            }
            self.describe_share_groups(&connection, node, &mut described).await?;
            self.describe_streams_groups(&connection, node, &mut described).await?;
            Ok(described.into_iter().collect())
        })
        .await
    }
}

/// Whether the group may be a classic one.
fn may_be_classic(error: &ClientError) -> bool {
    matches!(error.code(), Some(ErrorCode::GroupIdNotFound | ErrorCode::UnsupportedVersion))
}

/// Returns nothing if the broker does not support consumer groups.
async fn describe_consumers(
    connection: &Arc<RequestConnection>,
    node: i32,
    groups: &[String],
    timeout: Duration,
) -> Result<PerGroup<GroupDescription>, ClientError> {
    if connection.version::<ConsumerGroupDescribeRequest>().is_err() {
        return Ok(Vec::new());
    }
    let request = ConsumerGroupDescribeRequest {
        group_ids: groups.iter().map(|group| group.as_str().into()).collect(),
        ..ConsumerGroupDescribeRequest::default()
    };
    let response = connection.call(&request, timeout).await?;
    let results = response.groups.into_iter().map(|described| {
        let group = described.group_id.to_string();
        let result = checked(&group, described.error_code, described.error_message.as_deref());
        (group, result.map(|()| consumer_group(node, described)))
    });
    Ok(results.collect())
}

fn consumer_group(coordinator: i32, described: consumer::DescribedGroup) -> GroupDescription {
    let mut members: Vec<GroupMember> =
        described.members.into_iter().map(consumer_member).collect();
    members.order_by(|a, b| a.id.cmp(&b.id));
    GroupDescription {
        group: described.group_id.to_string(),
        kind: GroupType::Consumer,
        state: GroupState::from_broker(&described.group_state),
        coordinator,
        protocol_type: CONSUMER.to_owned(),
        protocol: non_empty(&described.assignor_name),
        epoch: Some(described.group_epoch),
        assignment_epoch: Some(described.assignment_epoch),
        members,
    }
}

fn consumer_member(member: consumer::Member) -> GroupMember {
    GroupMember {
        id: member.member_id.to_string(),
        instance_id: member.instance_id.map(|id| id.to_string()),
        rack: member.rack_id.map(|rack| rack.to_string()),
        client_id: member.client_id.to_string(),
        host: host(&member.client_host),
        epoch: Some(member.member_epoch),
        assignment: Some(member_assignment(member.assignment)),
        target: Some(member_assignment(member.target_assignment)),
    }
}

fn member_assignment(assignment: consumer::Assignment) -> MemberAssignment {
    let topic = |mut topic: consumer::TopicPartitions| {
        topic.partitions.order();
        Some((TopicName::new(&topic.topic_name).ok()?, topic.partitions))
    };
    assignment.topic_partitions.into_iter().filter_map(topic).collect()
}

async fn describe_classic(
    connection: &Arc<RequestConnection>,
    node: i32,
    groups: &[String],
    timeout: Duration,
) -> Result<PerGroup<GroupDescription>, ClientError> {
    let request = DescribeGroupsRequest {
        groups: groups.iter().map(|group| group.as_str().into()).collect(),
        ..DescribeGroupsRequest::default()
    };
    let response = connection.call(&request, timeout).await?;
    let results = response.groups.into_iter().map(|described_group| {
        let group = described_group.group_id.to_string();
        let result =
            checked(&group, described_group.error_code, described_group.error_message.as_deref());
        let described = result.and_then(|()| {
            let described = classic_group(node, described_group);
            match described.state {
                // Before version 5, this state means that the group does not exist.
                GroupState::Dead => {
                    Err(refused(&group, ErrorCode::GroupIdNotFound, "the group does not exist"))
                }
                _ => Ok(described),
            }
        });
        (group, described)
    });
    Ok(results.collect())
}

fn classic_group(coordinator: i32, described: classic::DescribedGroup) -> GroupDescription {
    let consumers = described.protocol_type == CONSUMER;
    let member = |member: classic::DescribedGroupMember| GroupMember {
        id: member.member_id.to_string(),
        instance_id: member.group_instance_id.map(|id| id.to_string()),
        rack: None,
        client_id: member.client_id.to_string(),
        host: host(&member.client_host),
        epoch: None,
        assignment: classic_assignment(member.member_assignment).filter(|_| consumers),
        target: None,
    };
    let mut members: Vec<GroupMember> = described.members.into_iter().map(member).collect();
    members.order_by(|a, b| a.id.cmp(&b.id));
    GroupDescription {
        group: described.group_id.to_string(),
        kind: GroupType::Classic,
        state: GroupState::from_broker(&described.group_state),
        coordinator,
        protocol_type: described.protocol_type.to_string(),
        protocol: non_empty(&described.protocol_data),
        epoch: None,
        assignment_epoch: None,
        members,
    }
}

fn non_empty(text: &str) -> Option<String> {
    (!text.is_empty()).then(|| text.to_owned())
}

/// Java formats an address without a host name as `/127.0.0.1`.
pub(super) fn host(address: &str) -> String {
    address.strip_prefix('/').unwrap_or(address).to_owned()
}

/// Reads a classic member's assignment; `None` if the data is not that of a consumer.
fn classic_assignment(bytes: Bytes) -> Option<MemberAssignment> {
    let assignment = Assignment::read(bytes).ok()?;
    let topics = assignment.partitions.into_iter().map(|(topic, mut partitions)| {
        partitions.order();
        Some((TopicName::new(&topic).ok()?, partitions))
    });
    topics.collect()
}
