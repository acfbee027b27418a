//! EndQuorumEpoch (key 54): the leader of the metadata quorum resigns (KIP-595, KIP-853).

use bytestring::ByteString;

pub use super::begin_quorum_epoch::{LeaderEndpoint, NodeEndpoint, PartitionData, TopicData};

use super::macros::{message, request};

message! {
    EndQuorumEpochRequest {
        cluster_id: Option<ByteString>, [0..], nullable [0..];
        topics: Vec<request::TopicData>, [0..];
        leader_endpoints: Vec<LeaderEndpoint>, [1..], ignorable = true;
    }

    EndQuorumEpochResponse {
        error_code: i16, [0..];
        topics: Vec<TopicData>, [0..];
        node_endpoints: Vec<NodeEndpoint>, [1..], tag 0 [1..];
    }
}

/// The request's structures, in a module of their own: Kafka gives them the names of the
/// response's.
pub mod request {
    use bytestring::ByteString;

    use crate::{Uuid, message};

    message! {
        TopicData {
            topic_name: ByteString, [0..];
            partitions: Vec<PartitionData>, [0..];
        }

        PartitionData {
            partition_index: i32, [0..];
            leader_id: i32, [0..];
            leader_epoch: i32, [0..];
            preferred_successors: Vec<i32>, [0..=0], ignorable = true;
            preferred_candidates: Vec<ReplicaInfo>, [1..], ignorable = true;
        }

        ReplicaInfo {
            candidate_id: i32, [1..];
            candidate_directory_id: Uuid, [1..];
        }
    }
}

request!(EndQuorumEpochRequest => EndQuorumEpochResponse, "EndQuorumEpoch" 54, [0..=1], flexible 1);
