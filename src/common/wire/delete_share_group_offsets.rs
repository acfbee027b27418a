//! DeleteShareGroupOffsets (key 92): removes topics from an empty share group.

use bytestring::ByteString;

use super::Uuid;
use super::macros::{message, request};

message! {
    DeleteShareGroupOffsetsRequest {
        group_id: ByteString, [0..];
        topics: Vec<DeleteShareGroupOffsetsRequestTopic>, [0..];
    }

    DeleteShareGroupOffsetsRequestTopic {
        topic_name: ByteString, [0..];
    }

    DeleteShareGroupOffsetsResponse {
        throttle_time_ms: i32, [0..];
        error_code: i16, [0..];
        error_message: Option<ByteString>, [0..], nullable [0..];
        responses: Vec<DeleteShareGroupOffsetsResponseTopic>, [0..];
    }

    DeleteShareGroupOffsetsResponseTopic {
        topic_name: ByteString, [0..];
        topic_id: Uuid, [0..];
        error_code: i16, [0..];
        error_message: Option<ByteString>, [0..], nullable [0..];
    }
}

request!(DeleteShareGroupOffsetsRequest => DeleteShareGroupOffsetsResponse, "DeleteShareGroupOffsets" 92, [0..=0], flexible 0);
