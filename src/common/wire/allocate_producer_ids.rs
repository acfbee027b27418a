//! AllocateProducerIds (key 67): a broker reserves a block of producer ids (KIP-730).

use super::macros::{message, request};

message! {
    AllocateProducerIdsRequest {
        broker_id: i32, [0..];
        broker_epoch: i64, [0..], default -1;
    }

    AllocateProducerIdsResponse {
        throttle_time_ms: i32, [0..];
        error_code: i16, [0..];
        producer_id_start: i64, [0..];
        producer_id_len: i32, [0..];
    }
}

request!(AllocateProducerIdsRequest => AllocateProducerIdsResponse, "AllocateProducerIds" 67, [0..=0], flexible 0);
