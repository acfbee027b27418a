//! WriteShareGroupState (key 85): changes the stored state of share partitions.

use bytestring::ByteString;

use super::Uuid;
use super::macros::{message, request};

message! {
    WriteShareGroupStateRequest {
        group_id: ByteString, [0..];
        topics: Vec<WriteStateData>, [0..];
    }

    WriteStateData {
        topic_id: Uuid, [0..];
        partitions: Vec<PartitionData>, [0..];
    }

    PartitionData {
        partition: i32, [0..];
        state_epoch: i32, [0..];
        leader_epoch: i32, [0..];
        start_offset: i64, [0..];
        delivery_complete_count: i32, [1..], default -1, ignorable = true;
        state_batches: Vec<StateBatch>, [0..];
    }

    StateBatch {
        first_offset: i64, [0..];
        last_offset: i64, [0..];
        delivery_state: i8, [0..];
        delivery_count: i16, [0..];
    }

    WriteShareGroupStateResponse {
        results: Vec<WriteStateResult>, [0..];
    }

    WriteStateResult {
        topic_id: Uuid, [0..];
        partitions: Vec<PartitionResult>, [0..];
    }

    PartitionResult {
        partition: i32, [0..];
        error_code: i16, [0..];
        error_message: Option<ByteString>, [0..], nullable [0..];
    }
}

request!(WriteShareGroupStateRequest => WriteShareGroupStateResponse, "WriteShareGroupState" 85, [0..=1], flexible 0);
