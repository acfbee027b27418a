//! OffsetFetch (key 9), v1 to v10. The committed offsets of groups; -1 where there is none.
//!
//! - v2: null means all partitions; errors apply to the whole group
//! - v5: leader epochs
//! - v7: `require_stable`: UNSTABLE_OFFSET_COMMIT if an open transaction may change an offset
//!   (KIP-447)
//! - v8: several groups (KIP-709)
//! - v9: members of consumer groups (KIP-848)
//! - v10: topic ids

use std::time::Duration;

use tokio::time::{Instant, timeout_at};

use crate::apis::common::durable_reply::once_durable;
use crate::authorization::{Access, Checked, Guarded, count_repetitions, take_refused};
use crate::table::{FETCH_IN_GROUP, FETCH_OFFSET};
use klog_base::{ErrorCode, TopicId, TopicName, TopicPartition, group_by_topic};
use klog_connections::Reply;
use klog_coordinator::{CommittedInGroup, Durable, existing_partition, until_durable};
use klog_dispatch::{Call, Node};
use klog_group::CommittedOffset;
use klog_image::Image;
use klog_wire::offset_fetch::{
    OffsetFetchRequest, OffsetFetchRequestGroup, OffsetFetchRequestTopic, OffsetFetchRequestTopics,
    OffsetFetchResponse, OffsetFetchResponseGroup, OffsetFetchResponsePartition,
    OffsetFetchResponsePartitions, OffsetFetchResponseTopic, OffsetFetchResponseTopics,
};

/// The time that this node's metadata may be behind those of the node that the client has asked.
const METADATA_LAG: Duration = Duration::from_secs(1);

pub fn handle(call: Call<OffsetFetchRequest>) -> Reply<OffsetFetchResponse> {
    let Call { node, version, request, .. } = call;
    if node.cluster.is_none() || !names_trashed_topic(&node.image(), &request) {
        return answer(&node, version, request);
    }
    // The topic may have returned. "No offset" would make its consumers start again.
    Reply::Blocked(Box::pin(async move {
        let (mut changes, deadline) = (node.store.changes(), Instant::now() + METADATA_LAG);
        while names_trashed_topic(&node.image(), &request)
            && matches!(timeout_at(deadline, changes.changed()).await, Ok(Ok(())))
        {}
        answer(&node, version, request)
    }))
}

fn names_trashed_topic(image: &Image, request: &OffsetFetchRequest) -> bool {
    let in_groups = || request.groups.iter().flat_map(|group| group.topics.iter().flatten());
    image.trash().filter(|it| !it.is_restored() && image.topic(it.name()).is_none()).any(|entry| {
        request.topics.iter().flatten().any(|topic| *topic.name == *entry.name())
            || in_groups().any(|topic| *topic.name == *entry.name() || topic.topic_id == entry.id)
    })
}

fn answer(node: &Node, version: i16, request: OffsetFetchRequest) -> Reply<OffsetFetchResponse> {
    let options = OffsetFetchOptions { version, stable: request.require_stable };
    if version >= 8 {
        let mut waits = Vec::new();
        let fetch = |group| {
            let (response, durable) = fetch_group(node, options, group);
            waits.extend(durable);
            response
        };
        let groups = request.groups.into_iter().map(fetch).collect();
        let response = OffsetFetchResponse { groups, ..Default::default() };
        return once_durable(waits, response, |response, code| {
            let groups = response.groups.into_iter().map(|group| refuse(group, code)).collect();
            OffsetFetchResponse { groups, ..Default::default() }
        });
    }
    let topics = request.topics.map(|topics| topics.into_iter().map(to_v8_topic).collect());
    let group =
        OffsetFetchRequestGroup { group_id: request.group_id, topics, ..Default::default() };
    let (group, durable) = fetch_group(node, options, group);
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
    // The coordinator's view is at least as new, so it has the offsets of each topic in this one.
    let image = node.image();
    let committed = node.groups.committed_offsets(&group_id, member_id.as_ref(), member_epoch);
    let topics = match (topics, &committed) {
        // Only version 1 has no error for the whole group.
        (Some(_), Err(_)) if options.version >= 2 => Vec::new(),
        (Some(topics), _) => {
            let committed = committed.as_ref().ok();
            let topics = topics.into_iter();
            topics.map(|topic| fetch_topic(&image, options, topic, committed)).collect()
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
    image: &Image,
    options: OffsetFetchOptions,
    topic: OffsetFetchRequestTopics,
    committed: Option<&CommittedInGroup>,
) -> OffsetFetchResponseTopics {
    let OffsetFetchRequestTopics { name, topic_id, partition_indexes, .. } = topic;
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

impl Guarded for OffsetFetchRequest {
    fn repetitions(&self) -> usize {
        let old = self.topics.iter().flatten();
        let old = old.flat_map(|it| it.partition_indexes.iter().map(|at| (&it.name, at)));
        let in_group =
            |group: &OffsetFetchRequestGroup| {
                let topics = group.topics.iter().flatten();
                count_repetitions(topics.flat_map(|it| {
                    it.partition_indexes.iter().map(|at| (&it.name, it.topic_id, at))
                }))
            };
        count_repetitions(old)
            + count_repetitions(self.groups.iter().map(|group| &group.group_id))
            + self.groups.iter().map(in_group).sum::<usize>()
    }

    fn authorize(&mut self, access: &Access) -> Checked<OffsetFetchResponse> {
        if access.version >= 8 { several_groups(self, access) } else { one_group(self, access) }
    }
}

fn one_group(request: &mut OffsetFetchRequest, access: &Access) -> Checked<OffsetFetchResponse> {
    let refusal = |(topic, error_code): (OffsetFetchRequestTopic, i16)| {
        let partitions = topic.partition_indexes.iter().map(|index| OffsetFetchResponsePartition {
            partition_index: *index,
            committed_offset: -1,
            error_code,
            ..Default::default()
        });
        let partitions = partitions.collect();
        OffsetFetchResponseTopic { name: topic.name, partitions, ..Default::default() }
    };
    if !access.allows(FETCH_IN_GROUP, &request.group_id) {
        let topics = request.topics.take().unwrap_or_default().into_iter();
        // Version 1 has no error for the group.
        let topics = topics
            .filter(|_| access.version < 2)
            .map(|topic| refusal((topic, FETCH_IN_GROUP.error().to_wire())));
        return Checked::Refused(OffsetFetchResponse {
            topics: topics.collect(),
            error_code: FETCH_IN_GROUP.error().to_wire(),
            ..Default::default()
        });
    }
    let Some(topics) = &mut request.topics else {
        let access = access.clone();
        return Checked::partly(move |response: &mut OffsetFetchResponse| {
            response.topics.retain(|topic| access.permits(FETCH_OFFSET, &topic.name));
        });
    };
    let refused = take_refused(topics, |topic| access.check(FETCH_OFFSET, &topic.name));
    if refused.is_empty() {
        return Checked::Allowed;
    }
    Checked::partly(move |response: &mut OffsetFetchResponse| {
        // An error of the whole group comes without topics.
        let refused = refused.into_iter().filter(|_| response.error_code == 0);
        response.topics.extend(refused.map(refusal));
    })
}

fn several_groups(
    request: &mut OffsetFetchRequest,
    access: &Access,
) -> Checked<OffsetFetchResponse> {
    let refused =
        take_refused(&mut request.groups, |group| access.check(FETCH_IN_GROUP, &group.group_id));
    let by_id = access.version >= 10;
    let may_fetch = |topic: &OffsetFetchRequestTopics| {
        access.check_topic(FETCH_OFFSET, by_id, &topic.name, topic.topic_id)
    };
    // The refused topics of each group; `None` if it asked for all.
    let refused_in = |group: &mut OffsetFetchRequestGroup| {
        group.topics.as_mut().map(|topics| take_refused(topics, may_fetch))
    };
    let refused_topics: Vec<_> = request.groups.iter_mut().map(refused_in).collect();
    if refused.is_empty() && refused_topics.iter().all(|it| it.as_ref().is_some_and(Vec::is_empty))
    {
        return Checked::Allowed;
    }
    let access = access.clone();
    let is_seen = move |name: &str, id: TopicId| {
        let name = if by_id { access.topic_name(id) } else { Some(name) };
        name.is_some_and(|name| access.permits(FETCH_OFFSET, name))
    };
    Checked::partly(move |response: &mut OffsetFetchResponse| {
        for (group, refused) in response.groups.iter_mut().zip(refused_topics) {
            match refused {
                None => group.topics.retain(|topic| is_seen(&topic.name, topic.topic_id)),
                Some(_) if group.error_code != 0 => {}
                Some(refused) => group.topics.extend(refused.into_iter().map(topic_refusal)),
            }
        }
        response.groups.extend(refused.into_iter().map(|(group, error_code)| {
            OffsetFetchResponseGroup { group_id: group.group_id, error_code, ..Default::default() }
        }));
    })
}

fn topic_refusal(
    (topic, error_code): (OffsetFetchRequestTopics, i16),
) -> OffsetFetchResponseTopics {
    let partitions = topic.partition_indexes.iter().map(|index| OffsetFetchResponsePartitions {
        partition_index: *index,
        committed_offset: -1,
        error_code,
        ..Default::default()
    });
    OffsetFetchResponseTopics {
        partitions: partitions.collect(),
        name: topic.name,
        topic_id: topic.topic_id,
        ..Default::default()
    }
}
