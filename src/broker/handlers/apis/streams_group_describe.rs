//! StreamsGroupDescribe (key 89), v0 and v1. The topologies, members and tasks of Streams groups
//! (KIP-1071). Other types of groups are not found. v1: the assignor, and the description of the
//! topology for display (KIP-1331), which klog never has.

use std::collections::BTreeSet;

use bytestring::ByteString;

use crate::apis::common::durable_reply::once_durable;
use crate::authorization::{
    Access, Checked, GROUP_OPERATIONS, Guarded, count_repetitions, take_refused,
};
use crate::table::{DESCRIBE_STREAMS, DESCRIBE_TOPOLOGY};
use klog_auth::ResourceType;
use klog_base::{ErrorCode, Order as _, shortened};
use klog_connections::Reply;
use klog_coordinator::{Durable, GroupDescription};
use klog_dispatch::{Call, Node};
use klog_group::ConsumerGroupError;
use klog_group::streams::{
    self, ASSIGNOR, InternalTopic, StreamsGroupDescription, StreamsMemberDescription, Task,
    TaskOffsets, Tasks, by_subtopology,
};
use klog_wire::streams_group_describe::{
    Assignment, DescribedGroup, Endpoint, KeyValue, Member, StreamsGroupDescribeRequest,
    StreamsGroupDescribeResponse, Subtopology, TaskIds, TaskOffset, TopicInfo, Topology,
};

/// The status of a topology's description.
const NOT_STORED: i8 = 1;

pub fn handle(call: Call<StreamsGroupDescribeRequest>) -> Reply<StreamsGroupDescribeResponse> {
    let Call { node, request, .. } = call;
    let operations =
        if request.include_authorized_operations { GROUP_OPERATIONS } else { i32::MIN };
    let description_status = if request.include_topology_description { NOT_STORED } else { 0 };
    let (mut groups, mut waits) = (Vec::with_capacity(request.group_ids.len()), Vec::new());
    for id in request.group_ids {
        groups.push(match describe(&node, &id) {
            Ok((described, durable)) => {
                waits.extend(durable);
                DescribedGroup {
                    group_id: id,
                    group_state: described.state.into(),
                    group_epoch: described.epoch,
                    assignment_epoch: described.target_epoch,
                    topology: Some(topology(described.topology)),
                    members: described.members.into_iter().map(member).collect(),
                    authorized_operations: operations,
                    topology_description_status: description_status,
                    assignor_name: Some(ASSIGNOR.into()),
                    ..Default::default()
                }
            }
            Err(refused) => failed(id, refused.code, &refused.message),
        });
    }
    let response = StreamsGroupDescribeResponse { groups, ..Default::default() };
    once_durable(waits, response, |response, code| {
        let groups = response.groups.into_iter().map(|group| failed(group.group_id, code, ""));
        StreamsGroupDescribeResponse { groups: groups.collect(), ..Default::default() }
    })
}

fn failed(group_id: ByteString, code: ErrorCode, message: &str) -> DescribedGroup {
    let error_message = (!message.is_empty()).then(|| message.into());
    DescribedGroup { group_id, error_code: code.to_wire(), error_message, ..Default::default() }
}

fn describe(
    node: &Node,
    id: &ByteString,
) -> Result<(StreamsGroupDescription, Durable), ConsumerGroupError> {
    node.groups.check_streams_version()?;
    if id.is_empty() {
        return Err(ConsumerGroupError::new(ErrorCode::InvalidGroupId, "the group id is empty"));
    }
    let why = match node.groups.describe(id) {
        Ok((Some(GroupDescription::Streams(described)), durable)) => {
            return Ok((described, durable));
        }
        Ok((Some(_), _)) => "is not a Streams group",
        Ok((None, _)) => "does not exist",
        Err(code) => return Err(ConsumerGroupError::new(code, String::new())),
    };
    let message = format!("group {} {why}", shortened(id, 300));
    Err(ConsumerGroupError::new(ErrorCode::GroupIdNotFound, message))
}

fn topology(topology: streams::Topology) -> Topology {
    let sorted = |mut names: Vec<ByteString>| {
        names.order();
        names
    };
    let subtopologies = topology.subtopologies.into_iter().map(|it| Subtopology {
        subtopology_id: it.id,
        source_topics: sorted(it.sources),
        repartition_sink_topics: sorted(it.repartition_sinks),
        state_changelog_topics: internal_topics(it.changelogs),
        repartition_source_topics: internal_topics(it.repartition_sources),
        ..Default::default()
    });
    Topology {
        epoch: topology.epoch,
        subtopologies: Some(subtopologies.collect()),
        ..Default::default()
    }
}

fn internal_topics(mut topics: Vec<InternalTopic>) -> Vec<TopicInfo> {
    topics.order_by(|a, b| a.name.cmp(&b.name));
    let topics = topics.into_iter().map(|topic| TopicInfo {
        name: topic.name,
        partitions: topic.partitions,
        replication_factor: topic.replication_factor,
        topic_configs: topic.configs.into_iter().map(pair).collect(),
        ..Default::default()
    });
    topics.collect()
}

fn pair((key, value): (ByteString, ByteString)) -> KeyValue {
    KeyValue { key, value, ..Default::default() }
}

fn member(member: StreamsMemberDescription) -> Member {
    let metadata = member.metadata;
    Member {
        member_id: member.id,
        member_epoch: member.epoch,
        instance_id: metadata.instance_id,
        rack_id: metadata.rack_id,
        client_id: metadata.client_id,
        client_host: metadata.host,
        topology_epoch: metadata.topology_epoch,
        process_id: metadata.process_id,
        user_endpoint: (metadata.endpoint).map(|it| Endpoint {
            host: it.host,
            port: it.port,
            ..Default::default()
        }),
        client_tags: metadata.tags.into_iter().map(pair).collect(),
        task_offsets: offsets(member.offsets),
        task_end_offsets: offsets(member.end_offsets),
        assignment: assignment(&member.assigned),
        target_assignment: assignment(&member.target),
        ..Default::default()
    }
}

fn offsets(offsets: TaskOffsets) -> Vec<TaskOffset> {
    let offsets = offsets.into_iter().map(|((subtopology_id, partition), offset)| TaskOffset {
        subtopology_id,
        partition,
        offset,
        ..Default::default()
    });
    offsets.collect()
}

fn assignment(tasks: &Tasks) -> Assignment {
    let list =
        |(subtopology_id, partitions)| TaskIds { subtopology_id, partitions, ..Default::default() };
    let lists = |tasks: &BTreeSet<Task>| by_subtopology(tasks).map(list).collect();
    Assignment {
        active_tasks: lists(&tasks.active),
        standby_tasks: lists(&tasks.standby),
        ..Default::default()
    }
}

impl Guarded for StreamsGroupDescribeRequest {
    fn repetitions(&self) -> usize {
        count_repetitions(&self.group_ids)
    }

    fn authorize(&mut self, access: &Access) -> Checked<StreamsGroupDescribeResponse> {
        let refused = take_refused(&mut self.group_ids, |id| access.check(DESCRIBE_STREAMS, id));
        let (access, with_operations) = (access.clone(), self.include_authorized_operations);
        let refusal =
            |(group_id, error_code)| DescribedGroup { group_id, error_code, ..Default::default() };
        Checked::partly(move |response: &mut StreamsGroupDescribeResponse| {
            for group in response.groups.iter_mut().filter(|group| group.error_code == 0) {
                if !sees_topology(&access, group) {
                    let message = "the group uses topics that you may not describe";
                    *group = failed(group.group_id.clone(), DESCRIBE_TOPOLOGY.error(), message);
                } else if with_operations {
                    group.authorized_operations =
                        access.operations(ResourceType::Group, &group.group_id);
                }
            }
            response.groups.extend(refused.into_iter().map(refusal));
        })
    }
}

fn sees_topology(access: &Access, group: &DescribedGroup) -> bool {
    let mut subtopologies = group.topology.iter().flat_map(|it| it.subtopologies.iter().flatten());
    subtopologies.all(|it| {
        let internal = it.repartition_source_topics.iter().chain(&it.state_changelog_topics);
        let named = it.source_topics.iter().chain(&it.repartition_sink_topics);
        let mut names = named.chain(internal.map(|topic| &topic.name));
        names.all(|name| access.permits(DESCRIBE_TOPOLOGY, name))
    })
}
