//! OffsetDelete (key 47), v0. Deletes offsets of a group (KIP-496). Offsets of topics that its
//! members read are kept (error 86). An unknown partition is error 3.

use crate::authorization::{Access, Checked, Guarded, take_refused};
use crate::table::{DELETE_IN_GROUP, DELETE_OFFSET};
use klog_base::{ErrorCode, TopicPartition};
use klog_connections::Reply;
use klog_coordinator::{existing_partition, until_durable};
use klog_dispatch::Call;
use klog_wire::Fields as _;
use klog_wire::offset_delete::{
    OffsetDeleteRequest, OffsetDeleteRequestTopic, OffsetDeleteResponse,
    OffsetDeleteResponsePartition, OffsetDeleteResponseTopic,
};

pub fn handle(call: Call<OffsetDeleteRequest>) -> Reply<OffsetDeleteResponse> {
    let Call { node, request, .. } = call;
    let image = node.image();
    let find = |topic: &OffsetDeleteRequestTopic| {
        let found = image.topic(&topic.name);
        let numbers = topic.partitions.iter().map(|partition| partition.partition_index);
        numbers.map(|number| existing_partition(found?, number)).collect::<Vec<_>>()
    };
    let partitions: Vec<Option<TopicPartition>> = request.topics.iter().flat_map(find).collect();
    match node.groups.delete_offsets(&request.group_id, &partitions) {
        Ok((outcomes, durable)) => Reply::later(async move {
            match until_durable(durable).await {
                Ok(()) => respond(&request.topics, outcomes),
                Err(code) => failed(code),
            }
        }),
        Err(code) => Reply::ready(failed(code)),
    }
}

fn failed(code: ErrorCode) -> OffsetDeleteResponse {
    OffsetDeleteResponse::failed(code)
}

fn respond(topics: &[OffsetDeleteRequestTopic], codes: Vec<ErrorCode>) -> OffsetDeleteResponse {
    let mut codes = codes.into_iter();
    let mut next = || codes.next().unwrap_or_default().to_wire();
    let topics = topics.iter().map(|topic| topic_response(topic, &mut next));
    OffsetDeleteResponse { topics: topics.collect(), ..Default::default() }
}

fn topic_response(
    topic: &OffsetDeleteRequestTopic,
    mut next_code: impl FnMut() -> i16,
) -> OffsetDeleteResponseTopic {
    let partitions = topic.partitions.iter().map(|partition| OffsetDeleteResponsePartition {
        partition_index: partition.partition_index,
        error_code: next_code(),
        ..Default::default()
    });
    let partitions = partitions.collect();
    OffsetDeleteResponseTopic { name: topic.name.clone(), partitions, ..Default::default() }
}

impl Guarded for OffsetDeleteRequest {
    fn authorize(&mut self, access: &Access) -> Checked<OffsetDeleteResponse> {
        if !access.allows(DELETE_IN_GROUP, &self.group_id) {
            let error_code = DELETE_IN_GROUP.error().to_wire();
            return Checked::Refused(OffsetDeleteResponse { error_code, ..Default::default() });
        }
        let refused =
            take_refused(&mut self.topics, |topic| access.check(DELETE_OFFSET, &topic.name));
        let refusal = |(topic, error_code)| topic_response(&topic, || error_code);
        Checked::except(refused, refusal, |response| &mut response.topics)
    }
}
