//! ListOffsets (key 2): finds offsets by timestamp, and the ends of logs (KIP-79, KIP-734,
//! KIP-1005, KIP-1023).

use bytestring::ByteString;

use super::macros::{message, request};

message! {
    ListOffsetsRequest {
        replica_id: i32, [0..];
        isolation_level: i8, [2..];
        topics: Vec<ListOffsetsTopic>, [0..];
        timeout_ms: i32, [10..], ignorable = true;
    }

    ListOffsetsTopic {
        name: ByteString, [0..];
        partitions: Vec<ListOffsetsPartition>, [0..];
    }

    ListOffsetsPartition {
        partition_index: i32, [0..];
        current_leader_epoch: i32, [4..], default -1, ignorable = true;
        timestamp: i64, [0..];
    }

    ListOffsetsResponse {
        throttle_time_ms: i32, [2..], ignorable = true;
        topics: Vec<ListOffsetsTopicResponse>, [0..];
    }

    ListOffsetsTopicResponse {
        name: ByteString, [0..];
        partitions: Vec<ListOffsetsPartitionResponse>, [0..];
    }

    ListOffsetsPartitionResponse {
        partition_index: i32, [0..];
        error_code: i16, [0..];
        timestamp: i64, [1..], default -1;
        offset: i64, [1..], default -1;
        leader_epoch: i32, [4..], default -1;
    }
}

request!(ListOffsetsRequest => ListOffsetsResponse, "ListOffsets" 2, [1..=11], flexible 6);
