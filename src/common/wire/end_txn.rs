//! EndTxn (key 26): commits or aborts a transaction (KIP-98). From v5 on the response has the
//! producer's epoch for the next transaction (KIP-890).

use bytestring::ByteString;

use super::macros::{message, request};

message! {
    EndTxnRequest {
        transactional_id: ByteString, [0..];
        producer_id: i64, [0..];
        producer_epoch: i16, [0..];
        committed: bool, [0..];
    }

    EndTxnResponse {
        throttle_time_ms: i32, [0..];
        error_code: i16, [0..];
        producer_id: i64, [5..], default -1, ignorable = true;
        producer_epoch: i16, [5..], default -1, ignorable = true;
    }
}

request!(EndTxnRequest => EndTxnResponse, "EndTxn" 26, [0..=5], flexible 3);
