//! AddRaftVoter, RemoveRaftVoter and UpdateRaftVoter. The first two also come from administrators,
//! and their responses do not name the leader.

use super::{QuorumApi, QuorumIdentity, leader_id, listeners};
use crate::{Body, ReplicaKey, Request, Response};
use klog_base::LeaderEpoch;
use klog_record::control::Voter;
use klog_wire::UnknownTags;
use klog_wire::add_raft_voter::{self as add, AddRaftVoterRequest, AddRaftVoterResponse};
use klog_wire::remove_raft_voter::{RemoveRaftVoterRequest, RemoveRaftVoterResponse};
use klog_wire::update_raft_voter::{
    self as update, UpdateRaftVoterRequest, UpdateRaftVoterResponse,
};

impl QuorumApi for AddRaftVoterRequest {
    fn cluster_id(&self) -> Option<&str> {
        self.cluster_id.as_deref()
    }

    fn encode_quorum_request(request: &Request, identity: &QuorumIdentity) -> Option<Self> {
        let Request::AddVoter { voter, ack_when_committed, in_pairs } = request else {
            return None;
        };
        Some(AddRaftVoterRequest {
            cluster_id: Some(identity.cluster_id.clone()),
            timeout_ms: 2000,
            voter_id: voter.id,
            voter_directory_id: voter.directory_id,
            listeners: listeners!(voter.endpoints => add::Listener),
            ack_when_committed: *ack_when_committed,
            unknown_tags: UnknownTags::klog_flag(*in_pairs),
        })
    }

    fn decode_quorum_request(self, identity: &QuorumIdentity) -> Option<Request> {
        let voter = Voter {
            id: self.voter_id,
            directory_id: self.voter_directory_id,
            endpoints: listeners!(self.listeners),
            // The leader asks the new voter.
            kraft_versions: (0, 0),
        };
        let is_valid = voter.id >= 0 && identity.accepts(self.cluster_id.as_ref());
        let ack_when_committed = self.ack_when_committed;
        let in_pairs = self.unknown_tags.klog().is_some();
        is_valid.then_some(Request::AddVoter { voter, ack_when_committed, in_pairs })
    }

    fn encode_quorum_response(response: Response, _: &QuorumIdentity) -> AddRaftVoterResponse {
        let error_code = response.error.to_wire();
        AddRaftVoterResponse { error_code, error_message: None, ..Default::default() }
    }

    fn decode_quorum_response(
        response: Self::Response,
        identity: &QuorumIdentity,
    ) -> Option<Response> {
        identity.response(response.error_code, (-1, 0), None, Body::Empty)
    }
}

impl QuorumApi for RemoveRaftVoterRequest {
    fn cluster_id(&self) -> Option<&str> {
        self.cluster_id.as_deref()
    }

    fn encode_quorum_request(request: &Request, identity: &QuorumIdentity) -> Option<Self> {
        let Request::RemoveVoter(voter) = request else { return None };
        Some(RemoveRaftVoterRequest {
            cluster_id: Some(identity.cluster_id.clone()),
            voter_id: voter.id,
            voter_directory_id: voter.directory,
            ..Default::default()
        })
    }

    fn decode_quorum_request(self, identity: &QuorumIdentity) -> Option<Request> {
        let voter = ReplicaKey { id: self.voter_id, directory: self.voter_directory_id };
        let is_valid = voter.id >= 0 && identity.accepts(self.cluster_id.as_ref());
        is_valid.then_some(Request::RemoveVoter(voter))
    }

    fn encode_quorum_response(response: Response, _: &QuorumIdentity) -> RemoveRaftVoterResponse {
        let error_code = response.error.to_wire();
        RemoveRaftVoterResponse { error_code, error_message: None, ..Default::default() }
    }

    fn decode_quorum_response(
        response: Self::Response,
        identity: &QuorumIdentity,
    ) -> Option<Response> {
        identity.response(response.error_code, (-1, 0), None, Body::Empty)
    }
}

impl QuorumApi for UpdateRaftVoterRequest {
    fn cluster_id(&self) -> Option<&str> {
        self.cluster_id.as_deref()
    }

    fn encode_quorum_request(request: &Request, identity: &QuorumIdentity) -> Option<Self> {
        let Request::UpdateVoter { epoch, voter } = request else { return None };
        Some(UpdateRaftVoterRequest {
            cluster_id: Some(identity.cluster_id.clone()),
            current_leader_epoch: epoch.get(),
            voter_id: voter.id,
            voter_directory_id: voter.directory_id,
            listeners: listeners!(voter.endpoints => update::Listener),
            k_raft_version_feature: update::KRaftVersionFeature {
                min_supported_version: voter.kraft_versions.0,
                max_supported_version: voter.kraft_versions.1,
                ..Default::default()
            },
            ..Default::default()
        })
    }

    fn decode_quorum_request(self, identity: &QuorumIdentity) -> Option<Request> {
        let range = &self.k_raft_version_feature;
        let kraft_versions = (range.min_supported_version, range.max_supported_version);
        let voter = Voter {
            id: self.voter_id,
            directory_id: self.voter_directory_id,
            endpoints: listeners!(self.listeners),
            kraft_versions,
        };
        let is_valid = voter.id >= 0
            && 0 <= kraft_versions.0
            && kraft_versions.0 <= kraft_versions.1
            && identity.accepts(self.cluster_id.as_ref());
        let epoch = LeaderEpoch::from_wire(self.current_leader_epoch)?;
        is_valid.then_some(Request::UpdateVoter { epoch, voter })
    }

    fn encode_quorum_response(
        response: Response,
        identity: &QuorumIdentity,
    ) -> UpdateRaftVoterResponse {
        let address = identity.leader_address(&response);
        let (host, port) = address.map(|(_, host, port)| (host, port)).unwrap_or_default();
        UpdateRaftVoterResponse {
            error_code: response.error.to_wire(),
            current_leader: update::CurrentLeader {
                leader_id: leader_id(&response),
                leader_epoch: response.epoch.get(),
                host,
                port: port.into(),
                ..Default::default()
            },
            ..Default::default()
        }
    }

    fn decode_quorum_response(
        response: Self::Response,
        identity: &QuorumIdentity,
    ) -> Option<Response> {
        let update::CurrentLeader { leader_id, leader_epoch, host, port, .. } =
            response.current_leader;
        let address = (!host.is_empty()).then_some((host, u16::try_from(port).ok()?));
        identity.response(response.error_code, (leader_id, leader_epoch), address, Body::Empty)
    }
}
