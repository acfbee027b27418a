//! Vote, BeginQuorumEpoch and EndQuorumEpoch.

use std::sync::Arc;

use super::{
    QuorumApi, QuorumIdentity, TOPIC, leader_endpoint, leader_id, listeners, node_endpoints, only,
    receiver,
};
use crate::{Body, LogEnd, ReplicaKey, Request, Response, Vote};
use klog_base::{LeaderEpoch, Offset, TopicId};
use klog_wire::begin_quorum_epoch::{
    self as begin, BeginQuorumEpochRequest, BeginQuorumEpochResponse,
};
use klog_wire::end_quorum_epoch::{self as end, EndQuorumEpochRequest, EndQuorumEpochResponse};
use klog_wire::vote::{self, VoteRequest, VoteResponse};

impl QuorumApi for VoteRequest {
    fn cluster_id(&self) -> Option<&str> {
        self.cluster_id.as_deref()
    }

    fn encode_quorum_request(request: &Request, identity: &QuorumIdentity) -> Option<VoteRequest> {
        let Request::Vote(vote) = request else { return None };
        let partition = vote::request::PartitionData {
            partition_index: 0,
            replica_epoch: vote.epoch.get(),
            replica_id: vote.candidate.id,
            replica_directory_id: vote.candidate.directory,
            voter_directory_id: vote.voter.map_or(TopicId::ZERO, |voter| voter.directory),
            last_offset_epoch: vote.last.epoch.get(),
            last_offset: vote.last.offset.get(),
            pre_vote: vote.pre_vote,
            ..Default::default()
        };
        let (topic_name, partitions) = (TOPIC.into(), vec![partition]);
        Some(VoteRequest {
            cluster_id: Some(identity.cluster_id.clone()),
            voter_id: vote.voter.map_or(-1, |voter| voter.id),
            topics: vec![vote::request::TopicData { topic_name, partitions, ..Default::default() }],
            ..Default::default()
        })
    }

    fn decode_quorum_request(self, identity: &QuorumIdentity) -> Option<Request> {
        let topic = only(self.topics).filter(|topic| topic.topic_name == TOPIC)?;
        let partition = only(topic.partitions).filter(|it| it.partition_index == 0)?;
        let candidate =
            ReplicaKey { id: partition.replica_id, directory: partition.replica_directory_id };
        let vote = Vote {
            candidate,
            epoch: LeaderEpoch::from_wire(partition.replica_epoch)?,
            last: LogEnd {
                epoch: LeaderEpoch::from_wire(partition.last_offset_epoch)?,
                offset: Offset::from_wire(partition.last_offset)?,
            },
            pre_vote: partition.pre_vote,
            voter: receiver(self.voter_id, partition.voter_directory_id),
        };
        let is_valid = candidate.id >= 0 && identity.accepts(self.cluster_id.as_ref());
        is_valid.then_some(Request::Vote(vote))
    }

    fn encode_quorum_response(response: Response, identity: &QuorumIdentity) -> VoteResponse {
        let partition = vote::PartitionData {
            partition_index: 0,
            error_code: response.error.to_wire(),
            leader_id: leader_id(&response),
            leader_epoch: response.epoch.get(),
            vote_granted: response.body == Body::Vote { granted: true },
            ..Default::default()
        };
        let (topic_name, partitions) = (TOPIC.into(), vec![partition]);
        VoteResponse {
            topics: vec![vote::TopicData { topic_name, partitions, ..Default::default() }],
            node_endpoints: node_endpoints!(identity, &response => vote::NodeEndpoint),
            ..Default::default()
        }
    }

    fn decode_quorum_response(
        response: VoteResponse,
        identity: &QuorumIdentity,
    ) -> Option<Response> {
        let partition = only(only(response.topics)?.partitions)?;
        let leader = (partition.leader_id, partition.leader_epoch);
        let address = leader_endpoint!(response.node_endpoints, leader.0);
        let body = Body::Vote { granted: partition.vote_granted };
        identity.response(partition.error_code, leader, address, body)
    }
}

impl QuorumApi for BeginQuorumEpochRequest {
    fn cluster_id(&self) -> Option<&str> {
        self.cluster_id.as_deref()
    }

    fn encode_quorum_request(request: &Request, identity: &QuorumIdentity) -> Option<Self> {
        let Request::BeginQuorumEpoch { leader, epoch, endpoints, voter } = request else {
            return None;
        };
        let partition = begin::request::PartitionData {
            partition_index: 0,
            voter_directory_id: voter.map_or(TopicId::ZERO, |voter| voter.directory),
            leader_id: *leader,
            leader_epoch: epoch.get(),
            ..Default::default()
        };
        let (topic_name, partitions) = (TOPIC.into(), vec![partition]);
        Some(BeginQuorumEpochRequest {
            cluster_id: Some(identity.cluster_id.clone()),
            voter_id: voter.map_or(-1, |voter| voter.id),
            topics: vec![begin::request::TopicData {
                topic_name,
                partitions,
                ..Default::default()
            }],
            leader_endpoints: listeners!(endpoints => begin::LeaderEndpoint),
            ..Default::default()
        })
    }

    fn decode_quorum_request(self, identity: &QuorumIdentity) -> Option<Request> {
        let topic = only(self.topics).filter(|topic| topic.topic_name == TOPIC)?;
        let partition = only(topic.partitions).filter(|it| it.partition_index == 0)?;
        let is_valid = partition.leader_id >= 0 && identity.accepts(self.cluster_id.as_ref());
        is_valid.then_some(Request::BeginQuorumEpoch {
            leader: partition.leader_id,
            epoch: LeaderEpoch::from_wire(partition.leader_epoch)?,
            endpoints: Arc::new(listeners!(self.leader_endpoints)),
            voter: receiver(self.voter_id, partition.voter_directory_id),
        })
    }

    fn encode_quorum_response(
        response: Response,
        identity: &QuorumIdentity,
    ) -> BeginQuorumEpochResponse {
        let (topics, node_endpoints) = encode_answer(&response, identity);
        BeginQuorumEpochResponse { topics, node_endpoints, ..Default::default() }
    }

    fn decode_quorum_response(
        response: Self::Response,
        identity: &QuorumIdentity,
    ) -> Option<Response> {
        decode_answer(response.topics, &response.node_endpoints, identity)
    }
}

impl QuorumApi for EndQuorumEpochRequest {
    fn cluster_id(&self) -> Option<&str> {
        self.cluster_id.as_deref()
    }

    fn encode_quorum_request(request: &Request, identity: &QuorumIdentity) -> Option<Self> {
        let Request::EndQuorumEpoch { leader, epoch, endpoints, preferred } = request else {
            return None;
        };
        let candidate = |replica: &ReplicaKey| end::request::ReplicaInfo {
            candidate_id: replica.id,
            candidate_directory_id: replica.directory,
            ..Default::default()
        };
        let partition = end::request::PartitionData {
            partition_index: 0,
            leader_id: *leader,
            leader_epoch: epoch.get(),
            preferred_successors: preferred.iter().map(|replica| replica.id).collect(),
            preferred_candidates: preferred.iter().map(candidate).collect(),
            ..Default::default()
        };
        let (topic_name, partitions) = (TOPIC.into(), vec![partition]);
        Some(EndQuorumEpochRequest {
            cluster_id: Some(identity.cluster_id.clone()),
            topics: vec![end::request::TopicData { topic_name, partitions, ..Default::default() }],
            leader_endpoints: listeners!(endpoints => end::LeaderEndpoint),
            ..Default::default()
        })
    }

    fn decode_quorum_request(self, identity: &QuorumIdentity) -> Option<Request> {
        let topic = only(self.topics).filter(|topic| topic.topic_name == TOPIC)?;
        let partition = only(topic.partitions).filter(|it| it.partition_index == 0)?;
        let candidates = partition.preferred_candidates.iter();
        let candidates = candidates.map(|it| (it.candidate_id, it.candidate_directory_id));
        let successors = partition.preferred_successors.iter().map(|id| (*id, TopicId::ZERO));
        let preferred = candidates.chain(successors);
        let is_valid = partition.leader_id >= 0 && identity.accepts(self.cluster_id.as_ref());
        is_valid.then_some(Request::EndQuorumEpoch {
            leader: partition.leader_id,
            epoch: LeaderEpoch::from_wire(partition.leader_epoch)?,
            endpoints: Arc::new(listeners!(self.leader_endpoints)),
            preferred: preferred.map(|(id, directory)| ReplicaKey { id, directory }).collect(),
        })
    }

    fn encode_quorum_response(
        response: Response,
        identity: &QuorumIdentity,
    ) -> EndQuorumEpochResponse {
        let (topics, node_endpoints) = encode_answer(&response, identity);
        EndQuorumEpochResponse { topics, node_endpoints, ..Default::default() }
    }

    fn decode_quorum_response(
        response: Self::Response,
        identity: &QuorumIdentity,
    ) -> Option<Response> {
        decode_answer(response.topics, &response.node_endpoints, identity)
    }
}

/// The parts of a response to BeginQuorumEpoch or EndQuorumEpoch.
fn encode_answer(
    response: &Response,
    identity: &QuorumIdentity,
) -> (Vec<begin::TopicData>, Vec<begin::NodeEndpoint>) {
    let partition = begin::PartitionData {
        error_code: response.error.to_wire(),
        leader_id: leader_id(response),
        leader_epoch: response.epoch.get(),
        ..Default::default()
    };
    let (topic_name, partitions) = (TOPIC.into(), vec![partition]);
    let topic = begin::TopicData { topic_name, partitions, ..Default::default() };
    (vec![topic], node_endpoints!(identity, response => begin::NodeEndpoint))
}

fn decode_answer(
    topics: Vec<begin::TopicData>,
    nodes: &[begin::NodeEndpoint],
    identity: &QuorumIdentity,
) -> Option<Response> {
    let partition = only(only(topics)?.partitions)?;
    let leader = (partition.leader_id, partition.leader_epoch);
    identity.response(partition.error_code, leader, leader_endpoint!(nodes, leader.0), Body::Empty)
}
