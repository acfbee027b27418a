//! StreamsGroupHeartbeat (key 88), v0 and v1. The only request that members of Streams groups send
//! (KIP-1071). The response waits until the group's changes are stored. Missing internal topics are
//! created with the rights of the member. v1: the status for missing client tags.

mod internal_topics;
mod read;

use std::collections::{BTreeMap, BTreeSet};

use bytestring::ByteString;

use crate::apis::common::durable_reply::once_durable;
use crate::authorization::{Access, Checked, Guarded};
use crate::table::{STREAMS_HEARTBEAT, USE_IN_TOPOLOGY};
use klog_base::ErrorCode;
use klog_config::StreamsGroupConfig;
use klog_connections::Reply;
use klog_coordinator::until_durable;
use klog_dispatch::Call;
use klog_group::ConsumerGroupError;
use klog_group::streams::{
    EndpointPartitions, StatusCode, StreamsHeartbeatReply, Task, by_subtopology,
};
use klog_wire::streams_group_heartbeat::{
    Endpoint, EndpointToPartitions, Status, StreamsGroupHeartbeatRequest,
    StreamsGroupHeartbeatResponse, TaskIds, TopicPartition,
};

pub fn handle(call: Call<StreamsGroupHeartbeatRequest>) -> Reply<StreamsGroupHeartbeatResponse> {
    let (groups, id) = (&call.node.groups, &call.request.group_id);
    let config = groups.streams_config(id);
    let heartbeat = groups.check_streams_version().and_then(|()| read::heartbeat(&call));
    // The guard knows only the topology in the request, and the group may have another one.
    let access =
        Access::new::<StreamsGroupHeartbeatRequest>(&call.node, &call.origin, call.version);
    let is_seen = |topic: &str| access.as_ref().is_none_or(|it| it.allows(USE_IN_TOPOLOGY, topic));
    let (mut reply, durable) =
        match heartbeat.and_then(|it| groups.streams_heartbeat(id, it, &config, &is_seen)) {
            Ok(handled) => handled,
            Err(refused) => return Reply::ready(refuse(refused)),
        };
    let not_stored = |code| refuse(ConsumerGroupError::new(code, String::new()));
    // A member lends its rights only to the topology that it has sent itself.
    let is_stale = reply.statuses.iter().any(|it| it.code == StatusCode::StaleTopology);
    if reply.missing_topics.is_empty() || is_stale {
        let response = respond(&call, reply, &config);
        return once_durable(durable, response, move |_, code| not_stored(code));
    }
    Reply::later(async move {
        if let Err(code) = until_durable(durable).await {
            return not_stored(code);
        }
        let missing = std::mem::take(&mut reply.missing_topics);
        if let Err(why) = internal_topics::create(&call, missing).await {
            let mut statuses = reply.statuses.iter_mut();
            if let Some(status) = statuses.find(|it| it.code == StatusCode::MissingInternalTopics) {
                status.detail = format!("{}; {why}", status.detail);
            }
        }
        respond(&call, reply, &config)
    })
}

fn respond(
    call: &Call<StreamsGroupHeartbeatRequest>,
    reply: StreamsHeartbeatReply,
    config: &StreamsGroupConfig,
) -> StreamsGroupHeartbeatResponse {
    let member_id = call.request.member_id.clone();
    if reply.epoch < 0 {
        let member_epoch = reply.epoch;
        return StreamsGroupHeartbeatResponse { member_id, member_epoch, ..Default::default() };
    }
    let statuses = reply.statuses.into_iter();
    let statuses =
        statuses.filter(|it| call.version >= 1 || it.code != StatusCode::MissingClientTags);
    let statuses = statuses.map(|status| Status {
        status_code: status.code as i8,
        status_detail: status.detail.into(),
        ..Default::default()
    });
    StreamsGroupHeartbeatResponse {
        member_id,
        member_epoch: reply.epoch,
        heartbeat_interval_ms: config.heartbeat_interval_ms,
        task_offset_interval_ms: config.task_offset_interval_ms,
        acceptable_recovery_lag: config.acceptable_recovery_lag,
        status: Some(statuses.collect()),
        active_tasks: reply.tasks.as_ref().map(|tasks| task_ids(&tasks.active)),
        standby_tasks: reply.tasks.as_ref().map(|tasks| task_ids(&tasks.standby)),
        warmup_tasks: reply.tasks.as_ref().map(|_| Vec::new()),
        endpoint_information_epoch: reply.endpoints_epoch,
        partitions_by_user_endpoint: reply
            .endpoints
            .map(|all| all.into_iter().map(endpoint).collect()),
        ..Default::default()
    }
}

fn task_ids(tasks: &BTreeSet<Task>) -> Vec<TaskIds> {
    let list =
        |(subtopology_id, partitions)| TaskIds { subtopology_id, partitions, ..Default::default() };
    by_subtopology(tasks).map(list).collect()
}

fn endpoint(served: EndpointPartitions) -> EndpointToPartitions {
    let list = |topics: BTreeMap<ByteString, BTreeSet<i32>>| {
        let topics = topics.into_iter().map(|(topic, partitions)| TopicPartition {
            topic,
            partitions: partitions.into_iter().collect(),
            ..Default::default()
        });
        topics.collect()
    };
    let EndpointPartitions { endpoint, active, standby } = served;
    EndpointToPartitions {
        user_endpoint: Endpoint { host: endpoint.host, port: endpoint.port, ..Default::default() },
        active_partitions: list(active),
        standby_partitions: list(standby),
        ..Default::default()
    }
}

fn refuse(refused: ConsumerGroupError) -> StreamsGroupHeartbeatResponse {
    StreamsGroupHeartbeatResponse {
        error_code: refused.code.to_wire(),
        error_message: Some(ByteString::from(refused.message)).filter(|text| !text.is_empty()),
        ..Default::default()
    }
}

fn invalid(message: &str) -> ConsumerGroupError {
    ConsumerGroupError::new(ErrorCode::InvalidRequest, message)
}

impl Guarded for StreamsGroupHeartbeatRequest {
    fn authorize(&mut self, access: &Access) -> Checked<StreamsGroupHeartbeatResponse> {
        let subtopologies = self.topology.iter().flat_map(|topology| &topology.subtopologies);
        let mut topics = subtopologies.flat_map(|it| {
            let internal = it.repartition_source_topics.iter().chain(&it.state_changelog_topics);
            let named = it.source_topics.iter().chain(&it.repartition_sink_topics);
            named.chain(internal.map(|topic| &topic.name))
        });
        let refused = if !access.allows(STREAMS_HEARTBEAT, &self.group_id) {
            STREAMS_HEARTBEAT
        } else if !topics.all(|name| access.allows(USE_IN_TOPOLOGY, name)) {
            USE_IN_TOPOLOGY
        } else {
            return Checked::Allowed;
        };
        Checked::Refused(refuse(ConsumerGroupError::new(refused.error(), String::new())))
    }
}
