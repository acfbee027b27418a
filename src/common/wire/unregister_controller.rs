//! UnregisterController (key 94): removes a controller's registration (KIP-1312).

use bytestring::ByteString;

use super::macros::{message, request};

message! {
    UnregisterControllerRequest {
        controller_id: i32, [0..];
    }

    UnregisterControllerResponse {
        throttle_time_ms: i32, [0..];
        error_code: i16, [0..];
        error_message: Option<ByteString>, [0..], nullable [0..], default Some(ByteString::new());
    }
}

request!(UnregisterControllerRequest => UnregisterControllerResponse, "UnregisterController" 94, [0..=0], flexible 0);
