//! DescribeQuorum (key 55), v0 to v2. The leader, the voters and the observers of
//! `__cluster_metadata` (KIP-595). Any other partition is error 3. v1: the times of the last fetch
//! (KIP-836); v2: directories and addresses (KIP-853).

use klog_base::{ErrorCode, TopicId};
use klog_connections::Reply;
use klog_dispatch::{Call, Node};
use klog_quorum::{METADATA_TOPIC, QuorumView, ReplicaView};
use klog_raft::{Endpoints, ReplicaKey};
use klog_wire::describe_quorum::{
    DescribeQuorumRequest, DescribeQuorumResponse, Listener, Node as Voter, PartitionData,
    ReplicaState, TopicData,
};

pub fn handle(call: Call<DescribeQuorumRequest>) -> Reply<DescribeQuorumResponse> {
    let Call { node, version, request, .. } = call;
    Reply::later(async move {
        let mut view = match &node.controller {
            Some(controller) => controller.store.describe().await.unwrap_or_default(),
            None => alone(&node),
        };
        if version < 2 {
            view.nodes.clear();
            let replicas = view.voters.iter_mut().chain(&mut view.observers);
            replicas.for_each(|replica| replica.key.directory = TopicId::ZERO);
        }
        let topics = request.topics.into_iter().map(|topic| {
            let one = |index: i32| match (&*topic.topic_name, index) {
                (METADATA_TOPIC, 0) => quorum(&view, node.config.node_id),
                _ => PartitionData {
                    partition_index: index,
                    error_code: ErrorCode::UnknownTopicOrPartition.to_wire(),
                    error_message: Some("only __cluster_metadata-0 has a quorum".into()),
                    ..Default::default()
                },
            };
            let partitions =
                topic.partitions.iter().map(|partition| one(partition.partition_index));
            let partitions = partitions.collect();
            TopicData { topic_name: topic.topic_name.clone(), partitions, ..Default::default() }
        });
        DescribeQuorumResponse {
            topics: topics.collect(),
            nodes: view.nodes.iter().map(voter).collect(),
            error_message: None,
            ..Default::default()
        }
    })
}

/// A node that is alone. It has no listener for controllers, so it shows those for clients.
fn alone(node: &Node) -> QuorumView {
    let status = node.store.status();
    let own = ReplicaView {
        key: ReplicaKey { id: status.leader_id, directory: status.leader_directory_id },
        end: status.high_watermark,
        last_fetch_ms: status.at_ms,
        caught_up_ms: status.at_ms,
    };
    let image = node.image();
    let broker = image.broker(status.leader_id);
    let endpoints = broker.map_or(&[][..], |broker| &broker.end_points);
    let listeners = endpoints.iter().map(|at| (at.name.to_string(), at.host.to_string(), at.port));
    QuorumView {
        leader: status.leader_id,
        epoch: status.leader_epoch,
        high_watermark: status.high_watermark,
        voters: vec![own],
        observers: Vec::new(),
        nodes: vec![(status.leader_id, listeners.collect())],
        ..QuorumView::default()
    }
}

/// Only the leader knows how far the others have come.
fn quorum(view: &QuorumView, own: i32) -> PartitionData {
    let state = |replica: &ReplicaView| ReplicaState {
        replica_id: replica.key.id,
        replica_directory_id: replica.key.directory,
        log_end_offset: replica.end,
        last_fetch_timestamp: replica.last_fetch_ms,
        last_caught_up_timestamp: replica.caught_up_ms,
        ..Default::default()
    };
    if view.leader != own {
        return PartitionData {
            error_code: ErrorCode::NotLeaderOrFollower.to_wire(),
            leader_id: view.leader,
            leader_epoch: view.epoch,
            error_message: None,
            ..Default::default()
        };
    }
    PartitionData {
        leader_id: view.leader,
        leader_epoch: view.epoch,
        high_watermark: view.high_watermark,
        current_voters: view.voters.iter().map(state).collect(),
        observers: view.observers.iter().map(state).collect(),
        error_message: None,
        ..Default::default()
    }
}

fn voter((node_id, endpoints): &(i32, Endpoints)) -> Voter {
    let listener = |(name, host, port): &(String, String, u16)| Listener {
        name: name.as_str().into(),
        host: host.as_str().into(),
        port: *port,
        ..Default::default()
    };
    let listeners = endpoints.iter().map(listener).collect();
    Voter { node_id: *node_id, listeners, ..Default::default() }
}
