//! BrokerHeartbeat (key 63): keeps a broker in the cluster, fences it, or shuts it down (KIP-631).

use super::Uuid;
use super::macros::{message, request};

message! {
    BrokerHeartbeatRequest {
        broker_id: i32, [0..];
        broker_epoch: i64, [0..], default -1;
        current_metadata_offset: i64, [0..];
        want_fence: bool, [0..];
        want_shut_down: bool, [0..];
        offline_log_dirs: Vec<Uuid>, [1..], tag 0 [1..];
        cordoned_log_dirs: Option<Vec<Uuid>>, [2..], nullable [2..], tag 1 [2..];
    }

    BrokerHeartbeatResponse {
        throttle_time_ms: i32, [0..];
        error_code: i16, [0..];
        is_caught_up: bool, [0..];
        is_fenced: bool, [0..], default true;
        should_shut_down: bool, [0..];
    }
}

request!(BrokerHeartbeatRequest => BrokerHeartbeatResponse, "BrokerHeartbeat" 63, [0..=2], flexible 0);
