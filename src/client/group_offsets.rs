//! Committed offsets of groups: OffsetFetch and OffsetCommit in all versions, for members and for
//! the admin client.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use bytestring::ByteString;

use super::error::ConnectionError;
use klog_base::{ErrorCode, TopicId, TopicName, TopicPartition, group_by_topic};
use klog_net::RequestConnection;
use klog_wire::offset_commit::{
    OffsetCommitRequest, OffsetCommitRequestPartition, OffsetCommitRequestTopic,
    OffsetCommitResponse,
};
use klog_wire::offset_fetch::{
    OffsetFetchRequest, OffsetFetchRequestGroup, OffsetFetchRequestTopic, OffsetFetchRequestTopics,
    OffsetFetchResponse, OffsetFetchResponseGroup, OffsetFetchResponsePartition,
    OffsetFetchResponsePartitions, OffsetFetchResponseTopic, OffsetFetchResponseTopics,
};

/// Last version of OffsetFetch with topic names; later ones have topic ids.
const LAST_FETCH_BY_NAME: i16 = 9;
/// Last version of OffsetCommit with topic names.
const LAST_COMMIT_BY_NAME: i16 = 9;
/// First version of OffsetFetch for several groups at once (KIP-709).
const FIRST_BATCHED: i16 = 8;
/// First version of OffsetFetch with `require_stable` (KIP-447).
const FIRST_WITH_STABLE: i16 = 7;

/// The committed offset of one partition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CommittedOffset {
    /// The offset of the next record to read.
    pub offset: i64,
    /// The leader epoch of the last record read; `None` if the commit had none.
    pub leader_epoch: Option<i32>,
    /// Free text that was stored with the offset.
    pub metadata: String,
}

impl CommittedOffset {
    /// An offset without leader epoch and metadata.
    pub fn at(offset: i64) -> CommittedOffset {
        CommittedOffset { offset, leader_epoch: None, metadata: String::new() }
    }
}

/// A group's committed offsets by topic and partition.
pub type GroupOffsets = BTreeMap<(TopicName, i32), CommittedOffset>;

/// A partition with its committed offset (`None` without one), or with the error for this
/// partition.
pub(super) type PartitionOffset = (TopicPartition, Result<Option<CommittedOffset>, ErrorCode>);

/// Fetches committed offsets of `groups` from their coordinator: of `partitions`, or of all with
/// `None`. With `stable`, the coordinator refuses offsets with a pending transactional commit;
/// brokers before 2.5 return them as they are.
pub(super) async fn fetch(
    connection: &Arc<RequestConnection>,
    groups: &[ByteString],
    partitions: Option<&BTreeSet<TopicPartition>>,
    stable: bool,
    timeout: Duration,
) -> Result<Vec<OffsetFetchResponseGroup>, ConnectionError> {
    let version = connection.version_up_to::<OffsetFetchRequest>(LAST_FETCH_BY_NAME)?;
    let topics = partitions.map(|partitions| {
        let partitions = partitions.iter().map(|key| (&key.topic, key.partition.get()));
        group_by_topic(partitions)
    });
    let require_stable = stable && version >= FIRST_WITH_STABLE;
    if version >= FIRST_BATCHED {
        let topic = |(name, partition_indexes): (&TopicName, Vec<i32>)| OffsetFetchRequestTopics {
            name: name.as_str().into(),
            partition_indexes,
            ..Default::default()
        };
        let topics: Option<Vec<_>> = topics.map(|topics| topics.into_iter().map(topic).collect());
        let group = |group_id: &ByteString| OffsetFetchRequestGroup {
            group_id: group_id.clone(),
            topics: topics.clone(),
            ..Default::default()
        };
        let groups = groups.iter().map(group).collect();
        let request = OffsetFetchRequest { groups, require_stable, ..Default::default() };
        return Ok(connection.call_at(&request, version, timeout).await?.groups);
    }
    let topic = |(name, partition_indexes): (&TopicName, Vec<i32>)| OffsetFetchRequestTopic {
        name: name.as_str().into(),
        partition_indexes,
        ..Default::default()
    };
    let topics: Option<Vec<_>> = topics.map(|topics| topics.into_iter().map(topic).collect());
    let mut out = Vec::new();
    for group_id in groups {
        let (group_id, topics) = (group_id.clone(), topics.clone());
        let request = OffsetFetchRequest { group_id, topics, require_stable, ..Default::default() };
        let response = connection.call_at(&request, version, timeout).await?;
        out.push(to_batched_response(request.group_id, response));
    }
    Ok(out)
}

/// Converts a response for one group (up to version 7) to the batched format.
fn to_batched_response(
    group_id: ByteString,
    response: OffsetFetchResponse,
) -> OffsetFetchResponseGroup {
    let partition = |partition: OffsetFetchResponsePartition| OffsetFetchResponsePartitions {
        partition_index: partition.partition_index,
        committed_offset: partition.committed_offset,
        committed_leader_epoch: partition.committed_leader_epoch,
        metadata: partition.metadata,
        error_code: partition.error_code,
        ..Default::default()
    };
    let topic = |topic: OffsetFetchResponseTopic| OffsetFetchResponseTopics {
        name: topic.name,
        partitions: topic.partitions.into_iter().map(partition).collect(),
        ..Default::default()
    };
    OffsetFetchResponseGroup {
        group_id,
        topics: response.topics.into_iter().map(topic).collect(),
        error_code: response.error_code,
        ..Default::default()
    }
}

pub(super) fn by_partition(topics: Vec<OffsetFetchResponseTopics>) -> Vec<PartitionOffset> {
    let mut out = Vec::new();
    for topic in topics {
        let Ok(name) = TopicName::new(&topic.name) else { continue };
        for partition in topic.partitions {
            let key = TopicPartition::new(&name, partition.partition_index);
            let committed = ErrorCode::from_wire(partition.error_code).ok().map(|()| {
                (partition.committed_offset >= 0).then(|| CommittedOffset {
                    offset: partition.committed_offset,
                    leader_epoch: Some(partition.committed_leader_epoch)
                        .filter(|epoch| *epoch >= 0),
                    metadata: partition.metadata.as_deref().unwrap_or_default().to_owned(),
                })
            });
            out.extend(key.map(|key| (key, committed)));
        }
    }
    out
}

/// Commits by topic id if the request has all ids and the coordinator accepts them. The topics of
/// the response have names in both cases.
pub(super) async fn commit(
    connection: &Arc<RequestConnection>,
    request: &OffsetCommitRequest,
    timeout: Duration,
) -> Result<OffsetCommitResponse, ConnectionError> {
    let has_ids = request.topics.iter().all(|topic| !topic.topic_id.is_zero());
    let newest = if has_ids { i16::MAX } else { LAST_COMMIT_BY_NAME };
    let version = connection.version_up_to::<OffsetCommitRequest>(newest)?;
    let mut response = connection.call_at(request, version, timeout).await?;
    for topic in response.topics.iter_mut().filter(|_| version > LAST_COMMIT_BY_NAME) {
        let asked = request.topics.iter().find(|asked| asked.topic_id == topic.topic_id);
        topic.name = asked.map(|asked| asked.name.clone()).unwrap_or_default();
    }
    Ok(response)
}

/// A commit without a member. Coordinators accept it only for groups that have no members.
pub(super) fn commit_request<'a>(
    group_id: ByteString,
    offsets: impl Iterator<Item = ((&'a TopicName, TopicId), i32, &'a CommittedOffset)>,
) -> OffsetCommitRequest {
    let partitions = offsets.map(|(topic, partition_index, committed)| {
        let partition = OffsetCommitRequestPartition {
            partition_index,
            committed_offset: committed.offset,
            committed_leader_epoch: committed.leader_epoch.unwrap_or(-1),
            committed_metadata: Some(committed.metadata.as_str().into()),
            ..Default::default()
        };
        (topic, partition)
    });
    let topic = |((name, topic_id), partitions): ((&TopicName, _), _)| OffsetCommitRequestTopic {
        name: name.as_str().into(),
        topic_id,
        partitions,
        ..Default::default()
    };
    let topics = group_by_topic(partitions).into_iter().map(topic).collect();
    OffsetCommitRequest { group_id, topics, ..Default::default() }
}

/// Topic, partition and error code of each committed offset.
pub(super) fn partition_errors(
    response: &OffsetCommitResponse,
) -> impl Iterator<Item = (&str, i32, i16)> {
    response.topics.iter().flat_map(|topic| {
        topic.partitions.iter().map(|p| (&*topic.name, p.partition_index, p.error_code))
    })
}
