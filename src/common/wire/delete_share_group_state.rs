//! DeleteShareGroupState (key 86): deletes the stored state of share partitions.

use bytestring::ByteString;

use super::Uuid;
use super::macros::{message, request};

message! {
    DeleteShareGroupStateRequest {
        group_id: ByteString, [0..];
        topics: Vec<DeleteStateData>, [0..];
    }

    DeleteStateData {
        topic_id: Uuid, [0..];
        partitions: Vec<PartitionData>, [0..];
    }

    PartitionData {
        partition: i32, [0..];
    }

    DeleteShareGroupStateResponse {
        results: Vec<DeleteStateResult>, [0..];
    }

    DeleteStateResult {
        topic_id: Uuid, [0..];
        partitions: Vec<PartitionResult>, [0..];
    }

    PartitionResult {
        partition: i32, [0..];
        error_code: i16, [0..];
        error_message: Option<ByteString>, [0..], nullable [0..];
    }
}

request!(DeleteShareGroupStateRequest => DeleteShareGroupStateResponse, "DeleteShareGroupState" 86, [0..=0], flexible 0);
