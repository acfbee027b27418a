//! UnregisterBroker (key 64): removes a broker from the cluster (KIP-631).

use bytestring::ByteString;

use super::macros::{message, request};

message! {
    UnregisterBrokerRequest {
        broker_id: i32, [0..];
    }

    UnregisterBrokerResponse {
        throttle_time_ms: i32, [0..];
        error_code: i16, [0..];
        error_message: Option<ByteString>, [0..], nullable [0..], default Some(ByteString::new());
    }
}

request!(UnregisterBrokerRequest => UnregisterBrokerResponse, "UnregisterBroker" 64, [0..=0], flexible 0);
