//! InitializeShareGroupState (key 83): creates the stored state of share partitions.

use bytestring::ByteString;

use super::Uuid;
use super::macros::{message, request};

message! {
    InitializeShareGroupStateRequest {
        group_id: ByteString, [0..];
        topics: Vec<InitializeStateData>, [0..];
    }

    InitializeStateData {
        topic_id: Uuid, [0..];
        partitions: Vec<PartitionData>, [0..];
    }

    PartitionData {
        partition: i32, [0..];
        state_epoch: i32, [0..];
        start_offset: i64, [0..];
    }

    InitializeShareGroupStateResponse {
        results: Vec<InitializeStateResult>, [0..];
    }

    InitializeStateResult {
        topic_id: Uuid, [0..];
        partitions: Vec<PartitionResult>, [0..];
    }

    PartitionResult {
        partition: i32, [0..];
        error_code: i16, [0..];
        error_message: Option<ByteString>, [0..], nullable [0..];
    }
}

request!(InitializeShareGroupStateRequest => InitializeShareGroupStateResponse, "InitializeShareGroupState" 83, [0..=0], flexible 0);
