//! AssignReplicasToDirs (key 73): a broker reports the log directories of its replicas (KIP-858).

use super::Uuid;
use super::macros::{message, request};

message! {
    AssignReplicasToDirsRequest {
        broker_id: i32, [0..];
        broker_epoch: i64, [0..], default -1;
        directories: Vec<request::DirectoryData>, [0..];
    }

    AssignReplicasToDirsResponse {
        throttle_time_ms: i32, [0..];
        error_code: i16, [0..];
        directories: Vec<DirectoryData>, [0..];
    }

    DirectoryData {
        id: Uuid, [0..];
        topics: Vec<TopicData>, [0..];
    }

    TopicData {
        topic_id: Uuid, [0..];
        partitions: Vec<PartitionData>, [0..];
    }

    PartitionData {
        partition_index: i32, [0..];
        error_code: i16, [0..];
    }
}

/// The request's structures, in a module of their own: Kafka gives them the names of the
/// response's.
pub mod request {
    use crate::{Uuid, message};

    message! {
        DirectoryData {
            id: Uuid, [0..];
            topics: Vec<TopicData>, [0..];
        }

        TopicData {
            topic_id: Uuid, [0..];
            partitions: Vec<PartitionData>, [0..];
        }

        PartitionData {
            partition_index: i32, [0..];
        }
    }
}

request!(AssignReplicasToDirsRequest => AssignReplicasToDirsResponse, "AssignReplicasToDirs" 73, [0..=0], flexible 0);
