//! ListConfigResources (key 74): the resources that have configs (KIP-1142).

use bytestring::ByteString;

use super::macros::{message, request};

message! {
    ListConfigResourcesRequest {
        resource_types: Vec<i8>, [1..];
    }

    ListConfigResourcesResponse {
        throttle_time_ms: i32, [0..];
        error_code: i16, [0..];
        config_resources: Vec<ConfigResource>, [0..];
    }

    ConfigResource {
        resource_name: ByteString, [0..];
        resource_type: i8, [1..], default 16, ignorable = true;
    }
}

request!(ListConfigResourcesRequest => ListConfigResourcesResponse, "ListConfigResources" 74, [0..=1], flexible 0);
