//! DescribeTopicPartitions (key 75), v0. Topics by name, in pages of up to 2,000 partitions
//! (KIP-966). The cursor names the start of the next page. No names mean all topics.

use std::sync::Arc;

use bytestring::ByteString;

use super::metadata::offline_replicas;
use crate::authorization::{Access, Checked, Guarded, TOPIC_OPERATIONS, take_refused};
use crate::table::DESCRIBE_TOPIC;
use klog_auth::ResourceType;
use klog_base::{ErrorCode, Order as _, TopicName};
use klog_connections::Reply;
use klog_dispatch::{Call, Node};
use klog_image::{Image, Topic};
use klog_wire::describe_topic_partitions::{
    Cursor, DescribeTopicPartitionsRequest, DescribeTopicPartitionsResponse,
    DescribeTopicPartitionsResponsePartition, DescribeTopicPartitionsResponseTopic, TopicRequest,
};

/// Kafka's `max.request.partition.size.limit`.
const MAX_PARTITIONS: usize = 2000;

type Page = DescribeTopicPartitionsResponse;

pub fn handle(call: Call<DescribeTopicPartitionsRequest>) -> Reply<Page> {
    let Call { node, request, .. } = call;
    let image = node.image();
    let from = request.cursor.unwrap_or_default();
    let skip = usize::try_from(from.partition_index).unwrap_or(0);
    let mut left =
        usize::try_from(request.response_partition_limit).unwrap_or(0).clamp(1, MAX_PARTITIONS);
    let mut page = Page::default();
    for name in names(&image, request.topics.iter().map(|topic| topic.name.clone()), &from) {
        let Some(topic) = image.topic(&name) else {
            page.topics.push(unknown(name));
            continue;
        };
        let first = if name == from.topic_name { skip.min(topic.partitions.len()) } else { 0 };
        let end = topic.partitions.len().min(first + left);
        if left > 0 {
            page.topics.push(describe(&node, topic, first..end));
        }
        left -= end - first;
        if end < topic.partitions.len() {
            let partition_index = end as i32;
            page.next_cursor =
                Some(Cursor { topic_name: name, partition_index, ..Default::default() });
            break;
        }
    }
    Reply::ready(page)
}

/// The requested topic names, in order, from the cursor on.
fn names(
    image: &Image,
    asked: impl ExactSizeIterator<Item = ByteString>,
    from: &Cursor,
) -> Vec<ByteString> {
    let mut names: Vec<ByteString> = match asked.len() {
        0 => image.topics().map(|topic| topic.name.as_str().into()).collect(),
        _ => asked.collect(),
    };
    names.retain(|name| **name >= *from.topic_name);
    names.order();
    names.dedup();
    names
}

fn unknown(name: ByteString) -> DescribeTopicPartitionsResponseTopic {
    let code = match TopicName::new(&name) {
        Ok(_) => ErrorCode::UnknownTopicOrPartition,
        Err(_) => ErrorCode::InvalidTopicException,
    };
    DescribeTopicPartitionsResponseTopic {
        error_code: code.to_wire(),
        name: Some(name),
        topic_authorized_operations: TOPIC_OPERATIONS,
        ..Default::default()
    }
}

fn describe(
    node: &Node,
    topic: &Arc<Topic>,
    page: std::ops::Range<usize>,
) -> DescribeTopicPartitionsResponseTopic {
    let offline = offline_replicas(node, topic);
    let partitions =
        topic.partitions[page].iter().map(|partition| DescribeTopicPartitionsResponsePartition {
            partition_index: partition.partition_id,
            leader_id: partition.leader,
            leader_epoch: partition.leader_epoch,
            replica_nodes: partition.replicas.clone(),
            isr_nodes: partition.isr.clone(),
            eligible_leader_replicas: Some(
                partition.eligible_leader_replicas.clone().unwrap_or_default(),
            ),
            last_known_elr: Some(partition.last_known_elr.clone().unwrap_or_default()),
            offline_replicas: offline(partition),
            ..Default::default()
        });
    DescribeTopicPartitionsResponseTopic {
        name: Some(topic.name.as_str().into()),
        topic_id: topic.id,
        is_internal: topic.name.is_internal(),
        partitions: partitions.collect(),
        topic_authorized_operations: TOPIC_OPERATIONS,
        ..Default::default()
    }
}

impl Guarded for DescribeTopicPartitionsRequest {
    fn authorize(&mut self, access: &Access) -> Checked<DescribeTopicPartitionsResponse> {
        let mut refused = Vec::new();
        if self.topics.is_empty() {
            let seen = access.image.topics().map(|topic| topic.name.as_str());
            let seen = seen.filter(|name| access.permits(DESCRIBE_TOPIC, name));
            let request = |name: &str| TopicRequest { name: name.into(), ..Default::default() };
            self.topics = seen.map(request).collect();
        } else {
            refused =
                take_refused(&mut self.topics, |topic| access.check(DESCRIBE_TOPIC, &topic.name));
        }
        let refusal =
            |(topic, error_code): (TopicRequest, i16)| DescribeTopicPartitionsResponseTopic {
                error_code,
                name: Some(topic.name),
                ..Default::default()
            };
        // To the handler, no topics would mean all.
        if self.topics.is_empty() {
            let topics = refused.into_iter().map(refusal).collect();
            return Checked::Refused(DescribeTopicPartitionsResponse {
                topics,
                ..Default::default()
            });
        }
        let access = access.clone();
        Checked::partly(move |response: &mut DescribeTopicPartitionsResponse| {
            for topic in &mut response.topics {
                let operations = access
                    .operations(ResourceType::Topic, topic.name.as_deref().unwrap_or_default());
                topic.topic_authorized_operations = operations;
            }
            response.topics.extend(refused.into_iter().map(refusal));
        })
    }
}
