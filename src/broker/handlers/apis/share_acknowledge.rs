//! ShareAcknowledge (key 79), v1 and v2. The response waits until the share coordinator has stored the
//! acknowledgements. v2: renewal of locks (KIP-1222).
//!
//! klog's own tag on the last request of a session says that the member has not judged its other
//! records, so their delivery does not count. The response repeats the tag.

use super::common::share_session::{CLOSE, MemberCall};
use crate::authorization::{Access, Checked, Guarded};
use crate::table::ACKNOWLEDGE_IN_GROUP;
use klog_base::group_by_topic;
use klog_connections::Reply;
use klog_dispatch::Call;
use klog_wire::share_acknowledge::{
    NodeEndpoint, PartitionData, ShareAcknowledgeRequest, ShareAcknowledgeResponse,
    ShareAcknowledgeTopicResponse,
};
use klog_wire::{Fields, UnknownTags};

pub fn handle(call: Call<ShareAcknowledgeRequest>) -> Reply<ShareAcknowledgeResponse> {
    let (request, epoch) = (&call.request, call.request.share_session_epoch);
    let mut member =
        match MemberCall::new(&call, [&request.group_id, &request.member_id], epoch, None) {
            Ok(member) => member,
            Err(code) => return Reply::ready(ShareAcknowledgeResponse::failed(code)),
        };
    let mut storing = Vec::new();
    for topic in &request.topics {
        for partition in &topic.partitions {
            let id = (topic.topic_id, partition.partition_index);
            let batches = partition.acknowledgement_batches.iter();
            let batches =
                batches.map(|it| (it.first_offset, it.last_offset, &*it.acknowledge_types));
            storing.push((id, member.acknowledge(id, batches, request.is_renew_ack)));
        }
    }
    let are_unused = request.unknown_tags.klog().is_some();
    if epoch == CLOSE {
        member.close(are_unused);
    }
    Reply::later(async move {
        let mut partitions = Vec::new();
        for (id, stored) in storing {
            let error_code = stored.await.err().unwrap_or_default().to_wire();
            let mut data =
                PartitionData { partition_index: id.1, error_code, ..Default::default() };
            (data.current_leader.leader_id, data.current_leader.leader_epoch) =
                member.leader(id, &[error_code]);
            partitions.push((id.0, data));
        }
        let topic = |(topic_id, partitions)| ShareAcknowledgeTopicResponse {
            topic_id,
            partitions,
            ..Default::default()
        };
        let endpoints = member.hints.endpoints.into_iter().map(|(node_id, it)| NodeEndpoint {
            node_id,
            host: it.host,
            port: it.port.into(),
            rack: it.rack,
            ..Default::default()
        });
        ShareAcknowledgeResponse {
            acquisition_lock_timeout_ms: member.session.config.lock_ms,
            responses: group_by_topic(partitions).into_iter().map(topic).collect(),
            node_endpoints: endpoints.collect(),
            unknown_tags: UnknownTags::klog_flag(are_unused),
            ..Default::default()
        }
    })
}

impl Guarded for ShareAcknowledgeRequest {
    fn authorize(&mut self, access: &Access) -> Checked<ShareAcknowledgeResponse> {
        access.require(ACKNOWLEDGE_IN_GROUP, self.group_id.as_deref().unwrap_or_default())
    }
}
