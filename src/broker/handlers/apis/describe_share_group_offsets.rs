//! DescribeShareGroupOffsets (key 90), v0 and v1. A partition without a state has the start offset −1.
//! v1: the lag, which counts the records that are not finished (KIP-1226).

use std::sync::Arc;

use super::common::share_groups::{check_group, message};
use crate::authorization::{Access, Checked, Guarded, count_repetitions, take_refused};
use crate::table::{DESCRIBE_SHARE_OFFSET, DESCRIBE_SHARE_OFFSETS};
use klog_base::{ErrorCode, HashMap};
use klog_connections::Reply;
use klog_dispatch::{Call, Node};
use klog_group::ConsumerGroupError;
use klog_share::ShareKey;
use klog_wire::Fields;
use klog_wire::describe_share_group_offsets::{
    DescribeShareGroupOffsetsRequest, DescribeShareGroupOffsetsRequestGroup as Asked,
    DescribeShareGroupOffsetsRequestTopic as AskedTopic, DescribeShareGroupOffsetsResponse,
    DescribeShareGroupOffsetsResponseGroup as Group,
    DescribeShareGroupOffsetsResponsePartition as Partition,
    DescribeShareGroupOffsetsResponseTopic as Topic,
};

pub fn handle(
    call: Call<DescribeShareGroupOffsetsRequest>,
) -> Reply<DescribeShareGroupOffsetsResponse> {
    let Call { node, request, .. } = call;
    Reply::later(async move {
        let mut groups = Vec::new();
        for asked in request.groups {
            let group_id = asked.group_id.clone();
            groups.push(match describe(&node, asked).await {
                Ok(topics) => Group { group_id, topics, ..Default::default() },
                Err(error) => {
                    Group { group_id, error_message: message(&error), ..Fields::failed(error.code) }
                }
            });
        }
        DescribeShareGroupOffsetsResponse { groups, ..Default::default() }
    })
}

async fn describe(node: &Arc<Node>, asked: Asked) -> Result<Vec<Topic>, ConsumerGroupError> {
    check_group(node, &asked.group_id, ErrorCode::InvalidGroupId)?;
    let group = match node.groups.share_group(&asked.group_id) {
        Err(error) if error.code == ErrorCode::GroupIdNotFound => None,
        found => Some(found?.0),
    };
    let image = node.image();
    let initialized: HashMap<_, _> = group.iter().flat_map(|group| group.initialized()).collect();
    let all = || {
        let topics = group.iter().flat_map(|group| group.initialized());
        Vec::from_iter(topics.filter_map(|(id, partitions)| {
            let topic_name = image.topic_by_id(id)?.name.as_str().into();
            Some(AskedTopic {
                topic_name,
                partitions: partitions.iter().copied().collect(),
                ..Default::default()
            })
        }))
    };
    let mut topics = Vec::new();
    for AskedTopic { topic_name, partitions: numbers, .. } in asked.topics.unwrap_or_else(all) {
        let topic_id = image.topic(&topic_name).map(|topic| topic.id).unwrap_or_default();
        let mut partitions = Vec::new();
        for partition in numbers {
            let key = ShareKey { group: asked.group_id.clone(), topic_id, partition };
            let described =
                match initialized.get(&topic_id).is_some_and(|it| it.contains(&partition)) {
                    true => offsets(node, &key).await,
                    false => without_offset(0),
                };
            partitions.push(Partition { partition_index: partition, ..described });
        }
        topics.push(Topic { topic_name, topic_id, partitions, ..Default::default() });
    }
    Ok(topics)
}

fn without_offset(error_code: i16) -> Partition {
    Partition { start_offset: -1, error_code, ..Default::default() }
}

async fn offsets(node: &Node, key: &ShareKey) -> Partition {
    let state = match node.share_states.summary(key).await {
        Ok(state) => state,
        Err(code) => return without_offset(code.to_wire()),
    };
    let mut lag = -1;
    if state.start >= 0
        && state.complete >= 0
        && let Some(end) = node.share_states.end_offset(key).await
        // The log has lost records, and its leader has yet to move the group back.
        && state.start <= end
    {
        lag = (end - state.start - i64::from(state.complete)).max(0);
    }
    Partition {
        start_offset: state.start,
        leader_epoch: state.leader_epoch,
        lag,
        ..Default::default()
    }
}

impl Guarded for DescribeShareGroupOffsetsRequest {
    fn repetitions(&self) -> usize {
        let partitions = self.groups.iter().flat_map(|group| {
            let topics = group.topics.iter().flatten();
            topics.flat_map(move |it| {
                it.partitions.iter().map(move |at| (&group.group_id, &it.topic_name, at))
            })
        });
        count_repetitions(self.groups.iter().map(|it| &it.group_id)) + count_repetitions(partitions)
    }

    fn authorize(&mut self, access: &Access) -> Checked<DescribeShareGroupOffsetsResponse> {
        let refused =
            take_refused(&mut self.groups, |it| access.check(DESCRIBE_SHARE_OFFSETS, &it.group_id));
        let refused_topics = Vec::from_iter(self.groups.iter_mut().map(|group| {
            let check = |topic: &AskedTopic| access.check(DESCRIBE_SHARE_OFFSET, &topic.topic_name);
            group.topics.as_mut().map(|topics| take_refused(topics, check)).unwrap_or_default()
        }));
        let topic_refusal = |(topic, code): (AskedTopic, i16)| {
            let partitions = topic
                .partitions
                .iter()
                .map(|at| Partition { partition_index: *at, ..without_offset(code) });
            Topic {
                partitions: partitions.collect(),
                topic_name: topic.topic_name,
                ..Default::default()
            }
        };
        let refusal = |(asked, error_code): (Asked, i16)| Group {
            group_id: asked.group_id,
            error_code,
            ..Default::default()
        };
        let access = access.clone();
        Checked::partly(move |response: &mut DescribeShareGroupOffsetsResponse| {
            for (group, refused) in response.groups.iter_mut().zip(refused_topics) {
                group
                    .topics
                    .retain(|topic| access.permits(DESCRIBE_SHARE_OFFSET, &topic.topic_name));
                group.topics.extend(refused.into_iter().map(topic_refusal));
            }
            response.groups.extend(refused.into_iter().map(refusal));
        })
    }
}
