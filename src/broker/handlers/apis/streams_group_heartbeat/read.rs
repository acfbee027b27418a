//! Turns a request into the heartbeat of a group. Texts that the group stores are copied out of the
//! request's frame.

use bytestring::ByteString;

use super::invalid;
use klog_coordinator::copy_text;
use klog_dispatch::Call;
use klog_group::streams::{
    CopartitionGroup, Endpoint, InternalTopic, MAX_TASKS, StreamsHeartbeat, Subtopology,
    TaskOffsets, Tasks, Topology, tasks_of,
};
use klog_group::{ConsumerGroupError, is_blank};
use klog_wire::streams_group_heartbeat::{self as wire, StreamsGroupHeartbeatRequest};

/// # Errors
/// INVALID_REQUEST for a request that no heartbeat can express.
pub(crate) fn heartbeat(
    call: &Call<StreamsGroupHeartbeatRequest>,
) -> Result<StreamsHeartbeat, ConsumerGroupError> {
    let request = &call.request;
    if is_blank(&request.group_id) {
        return Err(invalid("the group id may not be empty"));
    }
    let mut subtopologies = request.topology.iter().flat_map(|topology| &topology.subtopologies);
    if subtopologies.any(|it| !it.source_topic_regex.is_empty()) {
        return Err(invalid(
            "a Streams group cannot read topics by a pattern; use group.protocol=classic",
        ));
    }
    let endpoint = request.user_endpoint.as_ref();
    Ok(StreamsHeartbeat {
        member_id: copy_text(&request.member_id),
        epoch: request.member_epoch,
        endpoints_epoch: request.endpoint_information_epoch,
        instance_id: request.instance_id.as_ref().map(copy_text),
        rack_id: request.rack_id.as_ref().map(copy_text),
        rebalance_timeout_ms: Some(request.rebalance_timeout_ms).filter(|ms| *ms != -1),
        topology: request.topology.as_ref().map(topology),
        owned: owned(request)?,
        process_id: request.process_id.as_ref().map(copy_text),
        endpoint: endpoint.map(|it| Endpoint { host: copy_text(&it.host), port: it.port }),
        tags: request.client_tags.as_ref().map(|tags| tags.iter().map(pair).collect()),
        offsets: request.task_offsets.as_deref().map(offsets),
        end_offsets: request.task_end_offsets.as_deref().map(offsets),
        shutdown: request.shutdown_application,
        client_id: call.client_id.as_ref().map(copy_text).unwrap_or_default(),
        host: format!("/{}", call.origin.peer.ip()).into(),
    })
}

fn owned(request: &StreamsGroupHeartbeatRequest) -> Result<Option<Tasks>, ConsumerGroupError> {
    let (active, standby, warmup) =
        match (&request.active_tasks, &request.standby_tasks, &request.warmup_tasks) {
            (Some(active), Some(standby), Some(warmup)) => (active, standby, warmup),
            (None, None, None) => return Ok(None),
            _ => return Err(invalid("a member has to send all three lists of tasks, or none")),
        };
    let count: usize =
        active.iter().chain(standby).chain(warmup).map(|it| it.partitions.len()).sum();
    // A task has two roles while it changes from one to the other.
    if count > 2 * MAX_TASKS as usize {
        return Err(invalid("the member reports more tasks than a group can have"));
    }
    let list = |it: &wire::TaskIds| (it.subtopology_id.clone(), it.partitions.clone());
    Ok(Some(Tasks {
        active: tasks_of(active.iter().map(list)),
        standby: tasks_of(standby.iter().chain(warmup).map(list)),
    }))
}

fn offsets(offsets: &[wire::TaskOffset]) -> TaskOffsets {
    let offsets = offsets.iter().take(MAX_TASKS as usize);
    offsets.map(|it| ((copy_text(&it.subtopology_id), it.partition), it.offset)).collect()
}

fn pair(pair: &wire::KeyValue) -> (ByteString, ByteString) {
    (copy_text(&pair.key), copy_text(&pair.value))
}

fn topology(topology: &wire::Topology) -> Topology {
    let topic = |topic: &wire::TopicInfo| InternalTopic {
        name: copy_text(&topic.name),
        partitions: topic.partitions,
        replication_factor: topic.replication_factor,
        configs: topic.topic_configs.iter().map(pair).collect(),
    };
    let group = |group: &wire::CopartitionGroup| CopartitionGroup {
        sources: group.source_topics.clone(),
        repartition_sources: group.repartition_source_topics.clone(),
    };
    let subtopologies = topology.subtopologies.iter().map(|it| Subtopology {
        id: copy_text(&it.subtopology_id),
        sources: it.source_topics.iter().map(copy_text).collect(),
        repartition_sources: it.repartition_source_topics.iter().map(topic).collect(),
        repartition_sinks: it.repartition_sink_topics.iter().map(copy_text).collect(),
        changelogs: it.state_changelog_topics.iter().map(topic).collect(),
        copartition_groups: it.copartition_groups.iter().map(group).collect(),
    });
    Topology::new(topology.epoch, subtopologies.collect())
}
