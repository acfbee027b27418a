//! Fetch and FetchSnapshot of the metadata log.

use super::{QuorumApi, QuorumIdentity, TOPIC, leader_endpoint, leader_id, node_endpoints, only};
use crate::{
    Body, Chunk, ErrorCode, Fetch, FetchSnapshot, Fetched, LogEnd, ReplicaKey, Request, Response,
};
use klog_base::{LeaderEpoch, Offset, TopicId};
use klog_wire::Records;
use klog_wire::fetch::{
    self, FetchPartition, FetchRequest, FetchResponse, FetchTopic, FetchableTopicResponse,
    LeaderIdAndEpoch, PartitionData, ReplicaState,
};
use klog_wire::fetch_snapshot::{self as snapshot, FetchSnapshotRequest, FetchSnapshotResponse};

fn log_end(epoch: i32, offset: i64) -> Option<LogEnd> {
    let (epoch, offset) = (LeaderEpoch::from_wire(epoch)?, Offset::from_wire(offset)?);
    Some(LogEnd { epoch, offset })
}

impl QuorumApi for FetchRequest {
    fn cluster_id(&self) -> Option<&str> {
        self.cluster_id.as_deref()
    }

    fn encode_quorum_request(request: &Request, identity: &QuorumIdentity) -> Option<FetchRequest> {
        let Request::Fetch(fetch) = request else { return None };
        let partition = FetchPartition {
            partition: 0,
            current_leader_epoch: fetch.epoch.get(),
            fetch_offset: fetch.last.offset.get(),
            last_fetched_epoch: fetch.last.epoch.get(),
            replica_directory_id: fetch.replica.directory,
            high_watermark: fetch.high_watermark.get(),
            ..FetchPartition::default()
        };
        let topic = FetchTopic {
            topic: TOPIC.into(),
            topic_id: TopicId::METADATA,
            partitions: vec![partition],
            ..FetchTopic::default()
        };
        let replica_id = fetch.replica.id;
        Some(FetchRequest {
            max_wait_ms: i32::try_from(fetch.max_wait_ms).unwrap_or(i32::MAX),
            max_bytes: fetch.max_bytes,
            topics: vec![topic],
            cluster_id: Some(identity.cluster_id.clone()),
            replica_state: ReplicaState { replica_id, ..ReplicaState::default() },
            ..FetchRequest::default()
        })
    }

    fn decode_quorum_request(self, identity: &QuorumIdentity) -> Option<Request> {
        let id = self.replica_id.max(self.replica_state.replica_id);
        let is_ours = |it: &FetchTopic| it.topic == TOPIC || it.topic_id == TopicId::METADATA;
        let topic = only(self.topics).filter(is_ours)?;
        let partition = only(topic.partitions).filter(|it| it.partition == 0)?;
        let fetch = Fetch {
            replica: ReplicaKey { id, directory: partition.replica_directory_id },
            epoch: LeaderEpoch::from_wire(partition.current_leader_epoch)?,
            last: log_end(partition.last_fetched_epoch, partition.fetch_offset)?,
            high_watermark: Offset::from_wire(partition.high_watermark).unwrap_or_default(),
            max_wait_ms: self.max_wait_ms.into(),
            max_bytes: self.max_bytes,
        };
        let is_valid = self.max_wait_ms >= 0 && identity.accepts(self.cluster_id.as_ref());
        is_valid.then_some(Request::Fetch(fetch))
    }

    fn encode_quorum_response(response: Response, identity: &QuorumIdentity) -> FetchResponse {
        let node_endpoints = node_endpoints!(identity, &response => fetch::NodeEndpoint);
        let mut partition = PartitionData {
            error_code: response.error.to_wire(),
            high_watermark: -1,
            records: Some(Records::default()),
            current_leader: LeaderIdAndEpoch {
                leader_id: leader_id(&response),
                leader_epoch: response.epoch.get(),
                ..LeaderIdAndEpoch::default()
            },
            ..PartitionData::default()
        };
        if let Body::Fetch { high_watermark, log_start, fetched } = response.body {
            partition.high_watermark = high_watermark.map_or(-1, Offset::get);
            partition.log_start_offset = log_start.get();
            match fetched {
                Fetched::Records(bytes) => partition.records = Some(Records::Bytes(bytes)),
                Fetched::Diverging(end) => {
                    partition.diverging_epoch.epoch = end.epoch.get();
                    partition.diverging_epoch.end_offset = end.offset.get();
                }
                Fetched::Snapshot(id) => {
                    partition.snapshot_id.epoch = id.epoch.get();
                    partition.snapshot_id.end_offset = id.offset.get();
                }
            }
        }
        let topic = FetchableTopicResponse {
            topic: TOPIC.into(),
            topic_id: TopicId::METADATA,
            partitions: vec![partition],
            ..FetchableTopicResponse::default()
        };
        FetchResponse { responses: vec![topic], node_endpoints, ..FetchResponse::default() }
    }

    fn decode_quorum_response(
        response: FetchResponse,
        identity: &QuorumIdentity,
    ) -> Option<Response> {
        if response.error_code == ErrorCode::InconsistentClusterId.to_wire() {
            return identity.response(response.error_code, (-1, 0), None, Body::Empty);
        }
        let partition = only(only(response.responses)?.partitions)?;
        let leader = (partition.current_leader.leader_id, partition.current_leader.leader_epoch);
        let address = leader_endpoint!(response.node_endpoints, leader.0);
        let (diverging, snapshot) = (&partition.diverging_epoch, &partition.snapshot_id);
        let fetched = if diverging.epoch >= 0 {
            Fetched::Diverging(log_end(diverging.epoch, diverging.end_offset)?)
        } else if snapshot.epoch >= 0 || snapshot.end_offset >= 0 {
            Fetched::Snapshot(log_end(snapshot.epoch, snapshot.end_offset)?)
        } else {
            Fetched::Records(partition.records.unwrap_or_default().into_bytes())
        };
        let body = Body::Fetch {
            high_watermark: Offset::from_wire(partition.high_watermark),
            log_start: Offset::from_wire(partition.log_start_offset).unwrap_or_default(),
            fetched,
        };
        identity.response(partition.error_code, leader, address, body)
    }
}

impl QuorumApi for FetchSnapshotRequest {
    fn cluster_id(&self) -> Option<&str> {
        self.cluster_id.as_deref()
    }

    fn encode_quorum_request(request: &Request, identity: &QuorumIdentity) -> Option<Self> {
        let Request::FetchSnapshot(fetch) = request else { return None };
        let partition = snapshot::request::PartitionSnapshot {
            partition: 0,
            current_leader_epoch: fetch.epoch.get(),
            snapshot_id: snapshot::request::SnapshotId {
                end_offset: fetch.snapshot.offset.get(),
                epoch: fetch.snapshot.epoch.get(),
                ..Default::default()
            },
            position: i64::try_from(fetch.position).ok()?,
            replica_directory_id: fetch.replica.directory,
            ..Default::default()
        };
        let (name, partitions) = (TOPIC.into(), vec![partition]);
        Some(FetchSnapshotRequest {
            replica_id: fetch.replica.id,
            max_bytes: fetch.max_bytes,
            topics: vec![snapshot::request::TopicSnapshot {
                name,
                partitions,
                ..Default::default()
            }],
            cluster_id: Some(identity.cluster_id.clone()),
            ..Default::default()
        })
    }

    fn decode_quorum_request(self, identity: &QuorumIdentity) -> Option<Request> {
        let topic = only(self.topics).filter(|topic| topic.name == TOPIC)?;
        let partition = only(topic.partitions).filter(|it| it.partition == 0)?;
        let id = &partition.snapshot_id;
        let fetch = FetchSnapshot {
            replica: ReplicaKey { id: self.replica_id, directory: partition.replica_directory_id },
            epoch: LeaderEpoch::from_wire(partition.current_leader_epoch)?,
            snapshot: log_end(id.epoch, id.end_offset)?,
            position: u64::try_from(partition.position).ok()?,
            max_bytes: self.max_bytes,
        };
        identity.accepts(self.cluster_id.as_ref()).then_some(Request::FetchSnapshot(fetch))
    }

    fn encode_quorum_response(
        response: Response,
        identity: &QuorumIdentity,
    ) -> FetchSnapshotResponse {
        let node_endpoints = node_endpoints!(identity, &response => snapshot::NodeEndpoint);
        let mut partition = snapshot::PartitionSnapshot {
            error_code: response.error.to_wire(),
            current_leader: snapshot::LeaderIdAndEpoch {
                leader_id: leader_id(&response),
                leader_epoch: response.epoch.get(),
                ..Default::default()
            },
            ..Default::default()
        };
        if let Body::FetchSnapshot(chunk) = response.body {
            partition.snapshot_id.end_offset = chunk.snapshot.offset.get();
            partition.snapshot_id.epoch = chunk.snapshot.epoch.get();
            partition.size = chunk.size.cast_signed();
            partition.position = chunk.position.cast_signed();
            partition.unaligned_records = Records::Bytes(chunk.bytes);
        }
        let (name, partitions) = (TOPIC.into(), vec![partition]);
        FetchSnapshotResponse {
            topics: vec![snapshot::TopicSnapshot { name, partitions, ..Default::default() }],
            node_endpoints,
            ..Default::default()
        }
    }

    fn decode_quorum_response(
        response: Self::Response,
        identity: &QuorumIdentity,
    ) -> Option<Response> {
        let partition = only(only(response.topics)?.partitions)?;
        let leader = (partition.current_leader.leader_id, partition.current_leader.leader_epoch);
        let address = leader_endpoint!(response.node_endpoints, leader.0);
        let body = match partition.error_code {
            0 => Body::FetchSnapshot(Chunk {
                snapshot: log_end(partition.snapshot_id.epoch, partition.snapshot_id.end_offset)?,
                size: u64::try_from(partition.size).ok()?,
                position: u64::try_from(partition.position).ok()?,
                bytes: partition.unaligned_records.into_bytes(),
            }),
            _ => Body::Empty,
        };
        identity.response(partition.error_code, leader, address, body)
    }
}
