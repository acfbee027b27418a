//! Vote (key 52): asks a voter of the metadata quorum for its vote (KIP-595, KIP-853, KIP-996).

use bytestring::ByteString;

pub use super::begin_quorum_epoch::NodeEndpoint;

use super::macros::{message, request};

message! {
    VoteRequest {
        cluster_id: Option<ByteString>, [0..], nullable [0..];
        voter_id: i32, [1..], default -1, ignorable = true;
        topics: Vec<request::TopicData>, [0..];
    }

    VoteResponse {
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
        vote_granted: bool, [0..];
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
            replica_epoch: i32, [0..];
            replica_id: i32, [0..];
            replica_directory_id: Uuid, [1..], ignorable = true;
            voter_directory_id: Uuid, [1..], ignorable = true;
            last_offset_epoch: i32, [0..];
            last_offset: i64, [0..];
            pre_vote: bool, [2..];
        }
    }
}

request!(VoteRequest => VoteResponse, "Vote" 52, [0..=2], flexible 0);
