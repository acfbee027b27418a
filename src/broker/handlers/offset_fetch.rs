//! OffsetFetch (key 9), v1 to v10. The committed offsets of groups; -1 where there is none.
//!
//! - v2: null means all partitions; errors apply to the whole group
//! - v5: leader epochs
//! - v7: `require_stable`: UNSTABLE_OFFSET_COMMIT if an open transaction may change an offset
//!   (KIP-447)
//! - v8: several groups (KIP-709)
//! - v9: members of consumer groups (KIP-848)
//! - v10: topic ids

use crate::base::{ErrorCode, TopicId, TopicName, TopicPartition, group_by_topic};
use crate::broker::coordinator_context::{Durable, until_durable};
use crate::broker::dispatch::Call;
use crate::broker::groups::{CommittedInGroup, existing_partition};
use crate::broker::node::Node;
use crate::broker::reply::Reply;
use crate::group::CommittedOffset;
use crate::wire::offset_fetch::{
    OffsetFetchRequest, OffsetFetchRequestGroup, OffsetFetchRequestTopic, OffsetFetchRequestTopics,
    OffsetFetchResponse, OffsetFetchResponseGroup, OffsetFetchResponsePartition,
    OffsetFetchResponsePartitions, OffsetFetchResponseTopic, OffsetFetchResponseTopics,
};

pub fn handle(call: Call<OffsetFetchRequest>) -> Reply<OffsetFetchResponse> {
    let Call { node, version, request, .. } = call;
    let options = OffsetFetchOptions { version, stable: request.require_stable };
    if version >= 8 {
        let mut waits = Vec::new();
        let fetch = |group| {
            let (response, durable) = fetch_group(&node, options, group);
            waits.extend(durable);
            response
        };
        let groups = request.groups.into_iter().map(fetch).collect();
        let response = OffsetFetchResponse { groups, ..Default::default() };
        return Reply::once_durable(waits, response, |response, code| {
            let groups = response.groups.into_iter().map(|group| refuse(group, code)).collect();
            OffsetFetchResponse { groups, ..Default::default() }
        });
    }
    let topics = request.topics.map(|topics| topics.into_iter().map(to_v8_topic).collect());
    let group =
        OffsetFetchRequestGroup { group_id: request.group_id, topics, ..Default::default() };
    let (group, durable) = fetch_group(&node, options, group);
    if durable.is_none() {
        return Reply::ready(to_v7_response(version, group));
    }
    Reply::later(async move {
        let group = match until_durable(durable).await {
            Ok(()) => group,
            Err(code) => refuse(group, code),
        };
        to_v7_response(version, group)
    })
}

/// Replaces a group's offsets by an error.
fn refuse(mut group: OffsetFetchResponseGroup, code: ErrorCode) -> OffsetFetchResponseGroup {
    group.error_code = code.to_wire();
    for at in group.topics.iter_mut().flat_map(|topic| &mut topic.partitions) {
        *at = partition(at.partition_index, None);
    }
    group
}

/// The options of a request.
#[derive(Clone, Copy)]
struct OffsetFetchOptions {
    version: i16,
    /// Whether to return only offsets that no open transaction may change.
    stable: bool,
}

fn to_v8_topic(topic: OffsetFetchRequestTopic) -> OffsetFetchRequestTopics {
    let OffsetFetchRequestTopic { name, partition_indexes, .. } = topic;
    OffsetFetchRequestTopics { name, partition_indexes, ..Default::default() }
}

fn to_v7_response(version: i16, group: OffsetFetchResponseGroup) -> OffsetFetchResponse {
    let partition = |partition: OffsetFetchResponsePartitions| OffsetFetchResponsePartition {
        partition_index: partition.partition_index,
        committed_offset: partition.committed_offset,
        committed_leader_epoch: partition.committed_leader_epoch,
        metadata: partition.metadata,
        error_code: if version < 2 { group.error_code } else { partition.error_code },
        ..Default::default()
    };
    let topics = group.topics.into_iter().map(|topic| OffsetFetchResponseTopic {
        name: topic.name,
        partitions: topic.partitions.into_iter().map(partition).collect(),
        ..Default::default()
    });
    OffsetFetchResponse {
        topics: topics.collect(),
        error_code: group.error_code,
        ..Default::default()
    }
}

fn fetch_group(
    node: &Node,
    options: OffsetFetchOptions,
    group: OffsetFetchRequestGroup,
) -> (OffsetFetchResponseGroup, Durable) {
    let OffsetFetchRequestGroup { group_id, topics, member_id, member_epoch, .. } = group;
    let committed = node.groups.committed_offsets(&group_id, member_id.as_ref(), member_epoch);
    let topics = match (topics, &committed) {
        // Only version 1 has no error for the whole group.
        (Some(_), Err(_)) if options.version >= 2 => Vec::new(),
        (Some(topics), _) => {
            let committed = committed.as_ref().ok();
            let topics = topics.into_iter();
            topics.map(|topic| fetch_topic(node, options, topic, committed)).collect()
        }
        (None, Ok(committed)) => fetch_all_topics(node, options, committed),
        (None, Err(_)) => Vec::new(),
    };
    let (error_code, durable) = match committed {
        Ok(committed) => (ErrorCode::None, committed.until_committed()),
        Err(code) => (code, None),
    };
    let error_code = error_code.to_wire();
    let response = OffsetFetchResponseGroup { group_id, topics, error_code, ..Default::default() };
    (response, durable)
}

/// `committed` is `None` if the group has an error.
fn fetch_topic(
    node: &Node,
    options: OffsetFetchOptions,
    topic: OffsetFetchRequestTopics,
    committed: Option<&CommittedInGroup>,
) -> OffsetFetchResponseTopics {
    let OffsetFetchRequestTopics { name, topic_id, partition_indexes, .. } = topic;
    let image = node.image();
    let known = match options.version {
        10.. => image.topic_by_id(topic_id),
        _ => image.topic(&name),
    };
    let partitions = match (known, committed) {
        (Some(topic), Some(committed)) => {
            let existing = partition_indexes.iter();
            let existing: Vec<TopicPartition> =
                existing.filter_map(|index| existing_partition(topic, *index)).collect();
            let mut offsets = committed.of(&existing).into_iter().peekable();
            let answer = |index: i32| match offsets.next_if(|(at, _)| at.partition.get() == index) {
                Some((at, offset)) => response_partition(options, committed, at, offset),
                None => partition(index, None),
            };
            partition_indexes.into_iter().map(answer).collect()
        }
        (known, committed) => {
            let missing = match known.is_none() && options.version >= 10 {
                true => ErrorCode::UnknownTopicId,
                false => ErrorCode::None,
            };
            let error_code = committed.map_or(ErrorCode::None, |_| missing).to_wire();
            let none =
                |index| OffsetFetchResponsePartitions { error_code, ..partition(index, None) };
            partition_indexes.into_iter().map(none).collect()
        }
    };
    OffsetFetchResponseTopics { name, topic_id, partitions, ..Default::default() }
}

fn fetch_all_topics(
    node: &Node,
    options: OffsetFetchOptions,
    committed: &CommittedInGroup,
) -> Vec<OffsetFetchResponseTopics> {
    let image = node.image();
    let offsets = committed
        .all()
        .into_iter()
        .map(|(at, offset)| (at.topic.clone(), response_partition(options, committed, at, offset)));
    let topic = |(name, partitions): (TopicName, Vec<OffsetFetchResponsePartitions>)| {
        OffsetFetchResponseTopics {
            topic_id: image.topic(&name).map_or(TopicId::ZERO, |topic| topic.id),
            name: name.as_str().into(),
            partitions,
            ..Default::default()
        }
    };
    group_by_topic(offsets).into_iter().map(topic).collect()
}

fn response_partition(
    options: OffsetFetchOptions,
    committed: &CommittedInGroup,
    at: TopicPartition,
    offset: Option<CommittedOffset>,
) -> OffsetFetchResponsePartitions {
    let index = at.partition.get();
    if options.stable && committed.is_unstable(&at) {
        let error_code = ErrorCode::UnstableOffsetCommit.to_wire();
        return OffsetFetchResponsePartitions { error_code, ..partition(index, None) };
    }
    partition(index, offset)
}

fn partition(index: i32, offset: Option<CommittedOffset>) -> OffsetFetchResponsePartitions {
    let none = OffsetFetchResponsePartitions {
        partition_index: index,
        committed_offset: -1,
        ..Default::default()
    };
    match offset {
        None => none,
        Some(offset) => OffsetFetchResponsePartitions {
            committed_offset: offset.offset,
            committed_leader_epoch: offset.leader_epoch,
            metadata: Some(offset.metadata),
            ..none
        },
    }
}
