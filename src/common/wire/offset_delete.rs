//! OffsetDelete (key 47): deletes committed offsets of a group (KIP-496).

use bytestring::ByteString;

use super::macros::{message, request};

message! {
    OffsetDeleteRequest {
        group_id: ByteString, [0..];
        topics: Vec<OffsetDeleteRequestTopic>, [0..];
    }

    OffsetDeleteRequestTopic {
        name: ByteString, [0..];
        partitions: Vec<OffsetDeleteRequestPartition>, [0..];
    }

    OffsetDeleteRequestPartition {
        partition_index: i32, [0..];
    }

    OffsetDeleteResponse {
        error_code: i16, [0..];
        throttle_time_ms: i32, [0..], ignorable = true;
        topics: Vec<OffsetDeleteResponseTopic>, [0..];
    }

    OffsetDeleteResponseTopic {
        name: ByteString, [0..];
        partitions: Vec<OffsetDeleteResponsePartition>, [0..];
    }

    OffsetDeleteResponsePartition {
        partition_index: i32, [0..];
        error_code: i16, [0..];
    }
}

request!(OffsetDeleteRequest => OffsetDeleteResponse, "OffsetDelete" 47, [0..=0], flexible 32767);
