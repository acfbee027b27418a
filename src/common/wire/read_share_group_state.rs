//! ReadShareGroupState (key 84): reads the stored state of share partitions, for their leader.

use bytestring::ByteString;

use super::Uuid;
use super::macros::{message, request};

message! {
    ReadShareGroupStateRequest {
        group_id: ByteString, [0..];
        topics: Vec<ReadStateData>, [0..];
    }

    ReadStateData {
        topic_id: Uuid, [0..];
        partitions: Vec<PartitionData>, [0..];
    }

    PartitionData {
        partition: i32, [0..];
        leader_epoch: i32, [0..];
    }

    ReadShareGroupStateResponse {
        results: Vec<ReadStateResult>, [0..];
    }

    ReadStateResult {
        topic_id: Uuid, [0..];
        partitions: Vec<PartitionResult>, [0..];
    }

    PartitionResult {
        partition: i32, [0..];
        error_code: i16, [0..];
        error_message: Option<ByteString>, [0..], nullable [0..];
        state_epoch: i32, [0..];
        start_offset: i64, [0..];
        state_batches: Vec<StateBatch>, [0..];
    }

    StateBatch {
        first_offset: i64, [0..];
        last_offset: i64, [0..];
        delivery_state: i8, [0..];
        delivery_count: i16, [0..];
    }
}

request!(ReadShareGroupStateRequest => ReadShareGroupStateResponse, "ReadShareGroupState" 84, [0..=0], flexible 0);
