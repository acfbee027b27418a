//! OffsetCommit (key 8), v2 to v10. Stores offsets of a group; a group without members accepts them
//! from any client. The response waits until they are stored, and flushed if `__consumer_offsets`
//! asks for it.
//!
//! - v2 to v4: a retention time
//! - v6: leader epochs
//! - v7: static members
//! - v9: members of consumer groups (KIP-848)
//! - v10: topic ids

use bytestring::ByteString;

use crate::authorization::{Access, Checked, Guarded, take_refused};
use crate::table::{COMMIT_IN_GROUP, COMMIT_OFFSET};
use klog_base::{ErrorCode, TopicId, TopicPartition};
use klog_connections::Reply;
use klog_coordinator::{OffsetCommit, copy_text, existing_partition, until_durable};
use klog_dispatch::{Call, Node};
use klog_group::{CommittedOffset, Committer};
use klog_image::Image;
use klog_wire::offset_commit::{
    OffsetCommitRequest, OffsetCommitRequestPartition, OffsetCommitRequestTopic,
    OffsetCommitResponse, OffsetCommitResponsePartition, OffsetCommitResponseTopic,
};

/// A partition's number and error code. Only offsets without an error are stored.
type Outcome = (i32, ErrorCode);

pub fn handle(call: Call<OffsetCommitRequest>) -> Reply<OffsetCommitResponse> {
    let Call { node, version, request, .. } = call;
    if let Err(code) = node.groups.check(&request.group_id) {
        return Reply::ready(respond(outcomes(&request.topics, |_, _| code)));
    }
    let expires_at = (version <= 4 && request.retention_time_ms >= 0)
        .then(|| node.now().0.saturating_add(request.retention_time_ms));
    let (image, mut offsets) = (node.image(), Vec::new());
    let mut outcomes = outcomes(&request.topics, |topic, partition| {
        let named = if version >= 10 { Err(topic.topic_id) } else { Ok(&topic.name) };
        let metadata = partition.committed_metadata.as_ref();
        match find_partition(&node, &image, named, partition.partition_index, metadata) {
            Ok(place) => {
                offsets.push((place, offset(&node, partition, expires_at)));
                ErrorCode::None
            }
            Err(code) => code,
        }
    });
    let commit = OffsetCommit {
        group: request.group_id,
        by: Committer {
            member_id: request.member_id,
            instance_id: request.group_instance_id,
            generation: request.generation_id_or_member_epoch,
            transactional: false,
        },
        version,
        offsets,
    };
    match node.groups.commit_offsets(commit, None) {
        Ok(None) => Reply::ready(respond(outcomes)),
        Ok(durable) => Reply::later(async move {
            if let Err(code) = until_durable(durable).await {
                fail(&mut outcomes, code);
            }
            respond(outcomes)
        }),
        Err(code) => {
            fail(&mut outcomes, code);
            Reply::ready(respond(outcomes))
        }
    }
}

/// Finds the partition that a commit names, by topic name or id.
///
/// # Errors
/// UNKNOWN_TOPIC_ID, UNKNOWN_TOPIC_OR_PARTITION; OFFSET_METADATA_TOO_LARGE.
pub fn find_partition(
    node: &Node,
    image: &Image,
    topic: Result<&ByteString, TopicId>,
    partition: i32,
    metadata: Option<&ByteString>,
) -> Result<TopicPartition, ErrorCode> {
    let found = match topic {
        Err(id) => image.topic_by_id(id).ok_or(ErrorCode::UnknownTopicId)?,
        Ok(name) => image.topic(name).ok_or(ErrorCode::UnknownTopicOrPartition)?,
    };
    let partition =
        existing_partition(found, partition).ok_or(ErrorCode::UnknownTopicOrPartition)?;
    if metadata.map_or(0, |text| text.len()) > node.config.offset_metadata_max_bytes {
        return Err(ErrorCode::OffsetMetadataTooLarge);
    }
    Ok(partition)
}

fn offset(
    node: &Node,
    partition: &OffsetCommitRequestPartition,
    expires_at: Option<i64>,
) -> CommittedOffset {
    CommittedOffset {
        offset: partition.committed_offset,
        leader_epoch: partition.committed_leader_epoch,
        metadata: partition.committed_metadata.as_ref().map(copy_text).unwrap_or_default(),
        committed_at: node.now().0,
        expires_at,
    }
}

type Outcomes = Vec<((ByteString, TopicId), Vec<Outcome>)>;

fn outcomes(
    topics: &[OffsetCommitRequestTopic],
    mut outcome: impl FnMut(&OffsetCommitRequestTopic, &OffsetCommitRequestPartition) -> ErrorCode,
) -> Outcomes {
    let of_topic = |topic: &OffsetCommitRequestTopic| {
        let partitions = topic.partitions.iter();
        let partitions =
            partitions.map(|partition| (partition.partition_index, outcome(topic, partition)));
        ((topic.name.clone(), topic.topic_id), partitions.collect())
    };
    topics.iter().map(of_topic).collect()
}

fn fail(outcomes: &mut Outcomes, code: ErrorCode) {
    outcomes.iter_mut().flat_map(|(_, partitions)| partitions).for_each(|(_, outcome)| {
        if *outcome == ErrorCode::None {
            *outcome = code;
        }
    });
}

fn respond(outcomes: Outcomes) -> OffsetCommitResponse {
    let topics = outcomes.into_iter().map(|((name, topic_id), partitions)| {
        let partitions =
            partitions.into_iter().map(|(partition_index, code)| OffsetCommitResponsePartition {
                partition_index,
                error_code: code.to_wire(),
                ..Default::default()
            });
        let partitions = partitions.collect();
        OffsetCommitResponseTopic { name, topic_id, partitions, ..Default::default() }
    });
    OffsetCommitResponse { topics: topics.collect(), ..Default::default() }
}

impl Guarded for OffsetCommitRequest {
    fn authorize(&mut self, access: &Access) -> Checked<OffsetCommitResponse> {
        if !access.allows(COMMIT_IN_GROUP, &self.group_id) {
            let refusals = outcomes(&self.topics, |_, _| COMMIT_IN_GROUP.error());
            return Checked::Refused(respond(refusals));
        }
        let refused = take_refused(&mut self.topics, |topic| {
            access.check_topic(COMMIT_OFFSET, access.version >= 10, &topic.name, topic.topic_id)
        });
        if refused.is_empty() {
            return Checked::Allowed;
        }
        Checked::partly(move |response: &mut OffsetCommitResponse| {
            for (topic, code) in refused {
                response
                    .topics
                    .extend(respond(outcomes(&[topic], |_, _| ErrorCode::from_wire(code))).topics);
            }
        })
    }
}
