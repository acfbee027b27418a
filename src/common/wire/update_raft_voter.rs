//! UpdateRaftVoter (key 82): a voter of the metadata quorum reports its listeners and versions
//! (KIP-853).

use bytestring::ByteString;

pub use super::add_raft_voter::Listener;

use super::Uuid;
use super::macros::{message, request};

message! {
    UpdateRaftVoterRequest {
        cluster_id: Option<ByteString>, [0..], nullable [0..], default Some(ByteString::new());
        current_leader_epoch: i32, [0..];
        voter_id: i32, [0..];
        voter_directory_id: Uuid, [0..];
        listeners: Vec<Listener>, [0..];
        k_raft_version_feature: KRaftVersionFeature, [0..];
    }

    KRaftVersionFeature {
        min_supported_version: i16, [0..];
        max_supported_version: i16, [0..];
    }

    UpdateRaftVoterResponse {
        throttle_time_ms: i32, [0..];
        error_code: i16, [0..];
        current_leader: CurrentLeader, [0..], tag 0 [0..];
    }

    CurrentLeader {
        leader_id: i32, [0..], default -1;
        leader_epoch: i32, [0..], default -1;
        host: ByteString, [0..];
        port: i32, [0..];
    }
}

request!(UpdateRaftVoterRequest => UpdateRaftVoterResponse, "UpdateRaftVoter" 82, [0..=0], flexible 0);
