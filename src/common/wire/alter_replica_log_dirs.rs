//! AlterReplicaLogDirs (key 34): moves replicas between the log directories of a broker (KIP-113).

use bytestring::ByteString;

use super::macros::{message, request};

message! {
    AlterReplicaLogDirsRequest {
        dirs: Vec<AlterReplicaLogDir>, [0..];
    }

    AlterReplicaLogDir {
        path: ByteString, [0..];
        topics: Vec<AlterReplicaLogDirTopic>, [0..];
    }

    AlterReplicaLogDirTopic {
        name: ByteString, [0..];
        partitions: Vec<i32>, [0..];
    }

    AlterReplicaLogDirsResponse {
        throttle_time_ms: i32, [0..];
        results: Vec<AlterReplicaLogDirTopicResult>, [0..];
    }

    AlterReplicaLogDirTopicResult {
        topic_name: ByteString, [0..];
        partitions: Vec<AlterReplicaLogDirPartitionResult>, [0..];
    }

    AlterReplicaLogDirPartitionResult {
        partition_index: i32, [0..];
        error_code: i16, [0..];
    }
}

request!(AlterReplicaLogDirsRequest => AlterReplicaLogDirsResponse, "AlterReplicaLogDirs" 34, [1..=2], flexible 2);
