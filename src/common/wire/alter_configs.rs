//! AlterConfigs (key 33): replaces all configs of a resource (KIP-133).

use bytestring::ByteString;

use super::macros::{message, request};

message! {
    AlterConfigsRequest {
        resources: Vec<AlterConfigsResource>, [0..];
        validate_only: bool, [0..];
    }

    AlterConfigsResource {
        resource_type: i8, [0..];
        resource_name: ByteString, [0..];
        configs: Vec<AlterableConfig>, [0..];
    }

    AlterableConfig {
        name: ByteString, [0..];
        value: Option<ByteString>, [0..], nullable [0..], default Some(ByteString::new());
    }

    AlterConfigsResponse {
        throttle_time_ms: i32, [0..];
        responses: Vec<AlterConfigsResourceResponse>, [0..];
    }

    AlterConfigsResourceResponse {
        error_code: i16, [0..];
        error_message: Option<ByteString>, [0..], nullable [0..], default Some(ByteString::new());
        resource_type: i8, [0..];
        resource_name: ByteString, [0..];
    }
}

request!(AlterConfigsRequest => AlterConfigsResponse, "AlterConfigs" 33, [0..=2], flexible 2);
