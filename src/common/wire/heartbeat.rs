//! Heartbeat (key 12): keeps a member of a classic group alive.

use bytestring::ByteString;

use super::macros::{message, request};

message! {
    HeartbeatRequest {
        group_id: ByteString, [0..];
        generation_id: i32, [0..];
        member_id: ByteString, [0..];
        group_instance_id: Option<ByteString>, [3..], nullable [3..];
    }

    HeartbeatResponse {
        throttle_time_ms: i32, [1..], ignorable = true;
        error_code: i16, [0..];
    }
}

request!(HeartbeatRequest => HeartbeatResponse, "Heartbeat" 12, [0..=4], flexible 4);
