//! AlterShareGroupOffsets (key 91): sets the start offsets of an empty share group.

use bytestring::ByteString;

use super::Uuid;
use super::macros::{message, request};

message! {
    AlterShareGroupOffsetsRequest {
        group_id: ByteString, [0..];
        topics: Vec<AlterShareGroupOffsetsRequestTopic>, [0..];
    }

    AlterShareGroupOffsetsRequestTopic {
        topic_name: ByteString, [0..];
        partitions: Vec<AlterShareGroupOffsetsRequestPartition>, [0..];
    }

    AlterShareGroupOffsetsRequestPartition {
        partition_index: i32, [0..];
        start_offset: i64, [0..];
    }

    AlterShareGroupOffsetsResponse {
        throttle_time_ms: i32, [0..];
        error_code: i16, [0..];
        error_message: Option<ByteString>, [0..], nullable [0..];
        responses: Vec<AlterShareGroupOffsetsResponseTopic>, [0..];
    }

    AlterShareGroupOffsetsResponseTopic {
        topic_name: ByteString, [0..];
        topic_id: Uuid, [0..];
        partitions: Vec<AlterShareGroupOffsetsResponsePartition>, [0..];
    }

    AlterShareGroupOffsetsResponsePartition {
        partition_index: i32, [0..];
        error_code: i16, [0..];
        error_message: Option<ByteString>, [0..], nullable [0..];
    }
}

request!(AlterShareGroupOffsetsRequest => AlterShareGroupOffsetsResponse, "AlterShareGroupOffsets" 91, [0..=0], flexible 0);
