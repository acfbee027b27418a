//! AddPartitionsToTxn (key 24): adds partitions to a transaction (KIP-98). From v4 on for brokers
//! only, which may also just verify that the partitions are part of it (KIP-890).

use bytestring::ByteString;

use super::macros::{message, request};

message! {
    AddPartitionsToTxnRequest {
        transactions: Vec<AddPartitionsToTxnTransaction>, [4..];
        v3_and_below_transactional_id: ByteString, [0..=3];
        v3_and_below_producer_id: i64, [0..=3];
        v3_and_below_producer_epoch: i16, [0..=3];
        v3_and_below_topics: Vec<AddPartitionsToTxnTopic>, [0..=3];
    }

    AddPartitionsToTxnTransaction {
        transactional_id: ByteString, [4..];
        producer_id: i64, [4..];
        producer_epoch: i16, [4..];
        verify_only: bool, [4..];
        topics: Vec<AddPartitionsToTxnTopic>, [4..];
    }

    AddPartitionsToTxnTopic {
        name: ByteString, [0..];
        partitions: Vec<i32>, [0..];
    }

    AddPartitionsToTxnResponse {
        throttle_time_ms: i32, [0..];
        error_code: i16, [4..], ignorable = true;
        results_by_transaction: Vec<AddPartitionsToTxnResult>, [4..];
        results_by_topic_v3_and_below: Vec<AddPartitionsToTxnTopicResult>, [0..=3];
    }

    AddPartitionsToTxnResult {
        transactional_id: ByteString, [4..];
        topic_results: Vec<AddPartitionsToTxnTopicResult>, [4..];
    }

    AddPartitionsToTxnTopicResult {
        name: ByteString, [0..];
        results_by_partition: Vec<AddPartitionsToTxnPartitionResult>, [0..];
    }

    AddPartitionsToTxnPartitionResult {
        partition_index: i32, [0..];
        partition_error_code: i16, [0..];
    }
}

request!(AddPartitionsToTxnRequest => AddPartitionsToTxnResponse, "AddPartitionsToTxn" 24, [0..=5], flexible 3);
