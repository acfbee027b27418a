//! ConsumerGroupDescribe (key 69), v0 and v1. Consumer groups and their members, each with its
//! current and its target assignment (KIP-848). A classic group gets GROUP_ID_NOT_FOUND; the client
//! then sends DescribeGroups. v1: the protocol of each member.

use bytestring::ByteString;

use crate::apis::common::durable_reply::once_durable;
use crate::authorization::{
    Access, Checked, GROUP_OPERATIONS, Guarded, count_repetitions, take_refused,
};
use crate::table::{DESCRIBE_ASSIGNMENT, DESCRIBE_CONSUMERS};
use klog_auth::ResourceType;
use klog_base::ErrorCode;
use klog_connections::Reply;
use klog_coordinator::{Durable, GroupDescription};
use klog_dispatch::{Call, Node};
use klog_group::{
    ConsumerGroupDescription, ConsumerGroupError, ConsumerMemberDescription, PartitionsById,
};
use klog_image::Image;
use klog_wire::consumer_group_describe::{
    Assignment, ConsumerGroupDescribeRequest, ConsumerGroupDescribeResponse, DescribedGroup,
    DescribedGroup as ConsumerGroup, Member, TopicPartitions,
};

pub fn handle(call: Call<ConsumerGroupDescribeRequest>) -> Reply<ConsumerGroupDescribeResponse> {
    let Call { node, request, .. } = call;
    let operations =
        if request.include_authorized_operations { GROUP_OPERATIONS } else { i32::MIN };
    let (mut groups, mut waits) = (Vec::with_capacity(request.group_ids.len()), Vec::new());
    for id in request.group_ids {
        groups.push(match describe(&node, &id) {
            Ok((described, durable)) => {
                waits.extend(durable);
                DescribedGroup {
                    group_id: id,
                    authorized_operations: operations,
                    ..group_response(&node.image(), described)
                }
            }
            Err(refused) => failed(id, refused),
        });
    }
    let response = ConsumerGroupDescribeResponse { groups, ..Default::default() };
    once_durable(waits, response, |response, code| {
        let refused = || ConsumerGroupError::new(code, String::new());
        let groups = response.groups.into_iter().map(|group| failed(group.group_id, refused()));
        ConsumerGroupDescribeResponse { groups: groups.collect(), ..Default::default() }
    })
}

fn failed(group_id: ByteString, refused: ConsumerGroupError) -> DescribedGroup {
    DescribedGroup {
        group_id,
        error_code: refused.code.to_wire(),
        error_message: Some(refused.message.into()),
        ..Default::default()
    }
}

fn describe(
    node: &Node,
    id: &ByteString,
) -> Result<(ConsumerGroupDescription, Durable), ConsumerGroupError> {
    if id.is_empty() {
        return Err(ConsumerGroupError::new(ErrorCode::InvalidGroupId, "GroupId can't be empty."));
    }
    let found = node.groups.describe(id);
    let (found, durable) = found.map_err(|code| ConsumerGroupError::new(code, String::new()))?;
    let missing = |what: &str| {
        ConsumerGroupError::new(ErrorCode::GroupIdNotFound, format!("Group {id} {what}."))
    };
    match found {
        Some(GroupDescription::Consumer(described)) => Ok((described, durable)),
        Some(_) => Err(missing("is not a consumer group")),
        None => Err(missing("not found")),
    }
}

fn group_response(image: &Image, described: ConsumerGroupDescription) -> DescribedGroup {
    DescribedGroup {
        group_state: described.state.name().into(),
        group_epoch: described.epoch,
        assignment_epoch: described.target_epoch,
        assignor_name: described.assignor.into(),
        members: described
            .members
            .into_iter()
            .map(|member| member_response(image, member))
            .collect(),
        ..Default::default()
    }
}

fn member_response(image: &Image, member: ConsumerMemberDescription) -> Member {
    Member {
        member_id: member.id,
        instance_id: member.instance_id,
        rack_id: member.rack_id,
        member_epoch: member.epoch,
        client_id: member.client_id,
        client_host: member.host,
        subscribed_topic_names: member.topics,
        subscribed_topic_regex: member.pattern,
        assignment: assignment_response(image, member.assignment),
        target_assignment: assignment_response(image, member.target),
        member_type: i8::from(!member.is_classic),
        ..Default::default()
    }
}

/// Leaves out deleted topics, which have no name any more.
fn assignment_response(image: &Image, partitions: PartitionsById) -> Assignment {
    let topics = partitions.into_iter().filter_map(|(topic_id, partitions)| {
        Some(TopicPartitions {
            topic_id,
            topic_name: image.topic_by_id(topic_id)?.name.as_str().into(),
            partitions: partitions.into_iter().collect(),
            ..Default::default()
        })
    });
    Assignment { topic_partitions: topics.collect(), ..Default::default() }
}

impl Guarded for ConsumerGroupDescribeRequest {
    fn repetitions(&self) -> usize {
        count_repetitions(&self.group_ids)
    }

    fn authorize(&mut self, access: &Access) -> Checked<ConsumerGroupDescribeResponse> {
        let refused =
            take_refused(&mut self.group_ids, |group| access.check(DESCRIBE_CONSUMERS, group));
        let (access, with_operations) = (access.clone(), self.include_authorized_operations);
        let refusal =
            |(group_id, error_code)| ConsumerGroup { group_id, error_code, ..Default::default() };
        Checked::partly(move |response: &mut ConsumerGroupDescribeResponse| {
            for group in &mut response.groups {
                if with_operations {
                    group.authorized_operations =
                        access.operations(ResourceType::Group, &group.group_id);
                }
                if !sees_assignments(&access, group) {
                    group.error_code = DESCRIBE_ASSIGNMENT.error().to_wire();
                    group.error_message =
                        Some("members of the group read topics that you may not describe".into());
                    group.members.clear();
                }
            }
            response.groups.extend(refused.into_iter().map(refusal));
        })
    }
}

fn sees_assignments(access: &Access, group: &ConsumerGroup) -> bool {
    let is_seen = |assignment: &Assignment| {
        let mut topics = assignment.topic_partitions.iter();
        topics.all(|topic| access.permits(DESCRIBE_ASSIGNMENT, &topic.topic_name))
    };
    group
        .members
        .iter()
        .all(|member| is_seen(&member.assignment) && is_seen(&member.target_assignment))
}
