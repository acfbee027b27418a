//! ShareGroupHeartbeat (key 76), v1. The response waits until the group's changes are stored. While the
//! group's partitions are being initialized, members are asked to come back in a moment.

use std::sync::Arc;

use super::common::share_groups::{check_group, initialize, message};
use crate::apis::common::durable_reply::once_durable;
use crate::authorization::{Access, Checked, Guarded};
use crate::table::{SHARE_HEARTBEAT, SHARE_SUBSCRIBE};
use klog_base::ErrorCode;
use klog_connections::Reply;
use klog_coordinator::PendingChange;
use klog_dispatch::{Call, Node};
use klog_group::{ConsumerGroupError, PartitionsById, ShareHeartbeat};
use klog_image::share_group_config;
use klog_wire::Fields;
use klog_wire::share_group_heartbeat::{
    Assignment, ShareGroupHeartbeatRequest, ShareGroupHeartbeatResponse, TopicPartitions,
};

/// The heartbeat interval while the group's states change: the member's partitions follow soon.
const SOON_MS: i32 = 100;

pub fn handle(call: Call<ShareGroupHeartbeatRequest>) -> Reply<ShareGroupHeartbeatResponse> {
    let Call { node, origin, client_id, request, .. } = call;
    if let Err(error) = check_group(&node, &request.group_id, ErrorCode::InvalidRequest) {
        return Reply::ready(refuse(&error));
    }
    let config = share_group_config(&node.config, &node.image(), &request.group_id);
    let heartbeat = ShareHeartbeat {
        member_id: request.member_id.clone(),
        epoch: request.member_epoch,
        rack: request.rack_id,
        topics: request.subscribed_topic_names.map(|names| names.into_iter().collect()),
        client_id: client_id.unwrap_or_default(),
        host: format!("/{}", origin.peer.ip()).into(),
    };
    let (reply, pending) =
        node.groups.share_heartbeat(&request.group_id, heartbeat, config.session_timeout_ms);
    if let Some(pending) = pending {
        node.tasks.spawn(initialize_or_warn(node.clone(), pending));
    }
    let (reply, durable) = match reply {
        Ok(done) => done,
        Err(error) => return Reply::ready(refuse(&error)),
    };
    let response = ShareGroupHeartbeatResponse {
        member_id: Some(request.member_id),
        member_epoch: reply.epoch,
        heartbeat_interval_ms: match reply.epoch {
            ..0 => 0,
            _ if reply.is_initializing => SOON_MS.min(config.heartbeat_interval_ms),
            _ => config.heartbeat_interval_ms,
        },
        assignment: reply.assignment.map(assignment),
        ..Default::default()
    };
    once_durable(durable, response, |_, code| ShareGroupHeartbeatResponse::failed(code))
}

async fn initialize_or_warn(node: Arc<Node>, pending: PendingChange) {
    let mut outcomes = initialize(&node, pending).await.into_iter();
    if let Some((partition, Err(code))) = outcomes.find(|(_, outcome)| outcome.is_err())
        && node.server.log_limiter.allow().is_some()
    {
        let (topic, error) = (&*partition.topic, code.name());
        tracing::warn!(topic, error, "cannot store the state of a share group; its members wait");
    }
}

fn assignment(partitions: PartitionsById) -> Assignment {
    let topics = partitions.into_iter().map(|(topic_id, partitions)| TopicPartitions {
        topic_id,
        partitions: partitions.into_iter().collect(),
        ..Default::default()
    });
    Assignment { topic_partitions: topics.collect(), ..Default::default() }
}

fn refuse(error: &ConsumerGroupError) -> ShareGroupHeartbeatResponse {
    ShareGroupHeartbeatResponse { error_message: message(error), ..Fields::failed(error.code) }
}

impl Guarded for ShareGroupHeartbeatRequest {
    fn authorize(&mut self, access: &Access) -> Checked<ShareGroupHeartbeatResponse> {
        let mut topics = self.subscribed_topic_names.iter().flatten();
        match access.require(SHARE_HEARTBEAT, &self.group_id) {
            Checked::Allowed if !topics.all(|name| access.allows(SHARE_SUBSCRIBE, name)) => {
                Checked::Refused(Fields::failed(SHARE_SUBSCRIBE.error()))
            }
            checked => checked,
        }
    }
}
