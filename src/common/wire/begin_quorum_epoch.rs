//! BeginQuorumEpoch (key 53): a new leader of the metadata quorum announces itself (KIP-595,
//! KIP-853).

use bytestring::ByteString;

use super::macros::{message, request};

message! {
    BeginQuorumEpochRequest {
        cluster_id: Option<ByteString>, [0..], nullable [0..];
        voter_id: i32, [1..], default -1, ignorable = true;
        topics: Vec<request::TopicData>, [0..];
        leader_endpoints: Vec<LeaderEndpoint>, [1..], ignorable = true;
    }

    LeaderEndpoint {
        name: ByteString, [1..];
        host: ByteString, [1..];
        port: u16, [1..];
    }

    BeginQuorumEpochResponse {
        error_code: i16, [0..];
        topics: Vec<TopicData>, [0..];
        node_endpoints: Vec<NodeEndpoint>, [1..], tag 0 [1..];
    }

    TopicData {
        topic_name: ByteString, [0..];
        partitions: Vec<PartitionData>, [0..];
    }

    PartitionData {
        partition_index: i32, [0..];
        error_code: i16, [0..];
        leader_id: i32, [0..];
        leader_epoch: i32, [0..];
    }

    NodeEndpoint {
        node_id: i32, [1..];
        host: ByteString, [1..];
        port: u16, [1..];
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
            voter_directory_id: Uuid, [1..], ignorable = true;
            leader_id: i32, [0..];
            leader_epoch: i32, [0..];
        }
    }
}

request!(BeginQuorumEpochRequest => BeginQuorumEpochResponse, "BeginQuorumEpoch" 53, [0..=1], flexible 1);
