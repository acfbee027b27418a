//! ConsumerGroupHeartbeat (key 68), v0 and v1. The only request that members of consumer groups
//! send (KIP-848). The response waits until the group's changes are stored, and flushed if
//! `__consumer_offsets` asks for it. In v0 the broker assigns member ids. v1: regular expressions,
//! and member ids chosen by clients (KIP-1082).

use bytestring::ByteString;

use super::join_group::new_member_id;
use crate::apis::common::durable_reply::once_durable;
use crate::authorization::{Access, Checked, Guarded};
use crate::table::{CONSUMER_HEARTBEAT, SUBSCRIBE};
use klog_base::ErrorCode;
use klog_connections::Reply;
use klog_dispatch::Call;
use klog_group::{ConsumerGroupError, Heartbeat, HeartbeatReply, PartitionsById, is_blank};
use klog_wire::consumer_group_heartbeat::{
    Assignment, ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse, TopicPartitions,
};

pub fn handle(call: Call<ConsumerGroupHeartbeatRequest>) -> Reply<ConsumerGroupHeartbeatResponse> {
    let node = call.node.clone();
    if !node.groups.has_consumer_groups() {
        let message = "this cluster only supports the classic protocol: group.version is 0";
        return Reply::ready(refuse(ConsumerGroupError::new(
            ErrorCode::UnsupportedVersion,
            message,
        )));
    }
    let group = call.request.group_id.clone();
    if is_blank(&group) {
        let refused = ConsumerGroupError::new(ErrorCode::InvalidRequest, "GroupId can't be empty.");
        return Reply::ready(refuse(refused));
    }
    let interval = node.groups.consumer_heartbeat_ms(&group);
    let access = Access::new::<ConsumerGroupHeartbeatRequest>(&node, &call.origin, call.version);
    let is_seen = |topic: &str| access.as_ref().is_none_or(|it| it.permits(SUBSCRIBE, topic));
    match node.groups.consumer_heartbeat(&group, read(call), &is_seen) {
        Ok((beaten, durable)) => once_durable(durable, respond(beaten, interval), |_, code| {
            refuse(ConsumerGroupError::new(code, String::new()))
        }),
        Err(refused) => Reply::ready(refuse(refused)),
    }
}

fn read(call: Call<ConsumerGroupHeartbeatRequest>) -> Heartbeat {
    let Call { node, version, origin, client_id, request, .. } = call;
    let client_id = client_id.unwrap_or_default();
    let needs_id = version == 0 && request.member_id.is_empty() && request.member_epoch == 0;
    Heartbeat {
        member_id: if needs_id { new_member_id(&node, &client_id) } else { request.member_id },
        epoch: request.member_epoch,
        instance_id: request.instance_id,
        rack_id: request.rack_id,
        rebalance_timeout_ms: (request.rebalance_timeout_ms >= 0)
            .then_some(request.rebalance_timeout_ms),
        topics: request.subscribed_topic_names.map(|names| names.into_iter().collect()),
        pattern: request.subscribed_topic_regex,
        assignor: request.server_assignor,
        owned: request.topic_partitions.map(owned),
        client_id,
        host: format!("/{}", origin.peer.ip()).into(),
    }
}

fn owned(topics: Vec<TopicPartitions>) -> PartitionsById {
    let mut owned = PartitionsById::new();
    for topic in topics {
        owned.entry(topic.topic_id).or_default().extend(topic.partitions);
    }
    owned
}

fn respond(beaten: HeartbeatReply, heartbeat_interval_ms: i32) -> ConsumerGroupHeartbeatResponse {
    let assignment = beaten.assignment.map(|partitions| Assignment {
        topic_partitions: partitions
            .into_iter()
            .map(|(topic_id, partitions)| TopicPartitions {
                topic_id,
                partitions: partitions.into_iter().collect(),
                ..Default::default()
            })
            .collect(),
        ..Default::default()
    });
    ConsumerGroupHeartbeatResponse {
        member_id: Some(beaten.member_id),
        member_epoch: beaten.epoch,
        heartbeat_interval_ms: if beaten.epoch < 0 { 0 } else { heartbeat_interval_ms },
        assignment,
        ..Default::default()
    }
}

fn refuse(refused: ConsumerGroupError) -> ConsumerGroupHeartbeatResponse {
    let message = Some(ByteString::from(refused.message)).filter(|text| !text.is_empty());
    ConsumerGroupHeartbeatResponse {
        error_code: refused.code.to_wire(),
        error_message: message,
        ..Default::default()
    }
}

impl Guarded for ConsumerGroupHeartbeatRequest {
    fn authorize(&mut self, access: &Access) -> Checked<ConsumerGroupHeartbeatResponse> {
        let may_subscribe = || {
            let mut names = self.subscribed_topic_names.iter().flatten();
            names.all(|name| access.allows(SUBSCRIBE, name))
        };
        let refused = if !access.allows(CONSUMER_HEARTBEAT, &self.group_id) {
            CONSUMER_HEARTBEAT
        } else if !may_subscribe() {
            SUBSCRIBE
        } else {
            return Checked::Allowed;
        };
        let error_code = refused.error().to_wire();
        Checked::Refused(ConsumerGroupHeartbeatResponse { error_code, ..Default::default() })
    }
}
