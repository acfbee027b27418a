//! IncrementalAlterConfigs (key 44): sets, deletes, appends to and subtracts from single configs
//! (KIP-339).

use bytestring::ByteString;

pub use super::alter_configs::AlterConfigsResourceResponse;

use super::macros::{message, request};

message! {
    IncrementalAlterConfigsRequest {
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
        config_operation: i8, [0..];
        value: Option<ByteString>, [0..], nullable [0..], default Some(ByteString::new());
    }

    IncrementalAlterConfigsResponse {
        throttle_time_ms: i32, [0..];
        responses: Vec<AlterConfigsResourceResponse>, [0..];
    }
}

request!(IncrementalAlterConfigsRequest => IncrementalAlterConfigsResponse, "IncrementalAlterConfigs" 44, [0..=1], flexible 1);
