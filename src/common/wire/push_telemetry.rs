//! PushTelemetry (key 72): sends the metrics of a client (KIP-714).

use bytes::Bytes;

use super::Uuid;
use super::macros::{message, request};

message! {
    PushTelemetryRequest {
        client_instance_id: Uuid, [0..];
        subscription_id: i32, [0..];
        terminating: bool, [0..];
        compression_type: i8, [0..];
        metrics: Bytes, [0..];
    }

    PushTelemetryResponse {
        throttle_time_ms: i32, [0..];
        error_code: i16, [0..];
    }
}

request!(PushTelemetryRequest => PushTelemetryResponse, "PushTelemetry" 72, [0..=0], flexible 0);
