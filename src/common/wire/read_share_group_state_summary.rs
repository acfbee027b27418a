//! ReadShareGroupStateSummary (key 87): reads the start offsets of share partitions.

use bytestring::ByteString;

use super::Uuid;
use super::macros::{message, request};

message! {
    ReadShareGroupStateSummaryRequest {
        group_id: ByteString, [0..];
        topics: Vec<ReadStateSummaryData>, [0..];
    }

    ReadStateSummaryData {
        topic_id: Uuid, [0..];
        partitions: Vec<PartitionData>, [0..];
    }

    PartitionData {
        partition: i32, [0..];
        leader_epoch: i32, [0..];
    }

    ReadShareGroupStateSummaryResponse {
        results: Vec<ReadStateSummaryResult>, [0..];
    }

    ReadStateSummaryResult {
        topic_id: Uuid, [0..];
        partitions: Vec<PartitionResult>, [0..];
    }

    PartitionResult {
        partition: i32, [0..];
        error_code: i16, [0..];
        error_message: Option<ByteString>, [0..], nullable [0..];
        state_epoch: i32, [0..];
        leader_epoch: i32, [0..];
        start_offset: i64, [0..];
        delivery_complete_count: i32, [1..], default -1, ignorable = true;
    }
}

request!(ReadShareGroupStateSummaryRequest => ReadShareGroupStateSummaryResponse, "ReadShareGroupStateSummary" 87, [0..=1], flexible 0);
