//! DescribeTransactions (key 65): transactions by transactional id (KIP-664).

use bytestring::ByteString;

use super::macros::{message, request};

message! {
    DescribeTransactionsRequest {
        transactional_ids: Vec<ByteString>, [0..];
    }

    DescribeTransactionsResponse {
        throttle_time_ms: i32, [0..];
        transaction_states: Vec<TransactionState>, [0..];
    }

    TransactionState {
        error_code: i16, [0..];
        transactional_id: ByteString, [0..];
        transaction_state: ByteString, [0..];
        transaction_timeout_ms: i32, [0..];
        transaction_start_time_ms: i64, [0..];
        producer_id: i64, [0..];
        producer_epoch: i16, [0..];
        topics: Vec<TopicData>, [0..];
    }

    TopicData {
        topic: ByteString, [0..];
        partitions: Vec<i32>, [0..];
    }
}

request!(DescribeTransactionsRequest => DescribeTransactionsResponse, "DescribeTransactions" 65, [0..=0], flexible 0);
