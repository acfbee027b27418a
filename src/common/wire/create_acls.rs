//! CreateAcls (key 30; KIP-140, KIP-290).

use bytestring::ByteString;

use super::macros::{message, request};

message! {
    CreateAclsRequest {
        creations: Vec<AclCreation>, [0..];
    }

    AclCreation {
        resource_type: i8, [0..];
        resource_name: ByteString, [0..];
        resource_pattern_type: i8, [1..], default 3;
        principal: ByteString, [0..];
        host: ByteString, [0..];
        operation: i8, [0..];
        permission_type: i8, [0..];
    }

    CreateAclsResponse {
        throttle_time_ms: i32, [0..];
        results: Vec<AclCreationResult>, [0..];
    }

    AclCreationResult {
        error_code: i16, [0..];
        error_message: Option<ByteString>, [0..], nullable [0..], default Some(ByteString::new());
    }
}

request!(CreateAclsRequest => CreateAclsResponse, "CreateAcls" 30, [1..=3], flexible 2);
