//! DeleteAcls (key 31; KIP-140, KIP-290).

use bytestring::ByteString;

use super::macros::{message, request};

message! {
    DeleteAclsRequest {
        filters: Vec<DeleteAclsFilter>, [0..];
    }

    DeleteAclsFilter {
        resource_type_filter: i8, [0..];
        resource_name_filter: Option<ByteString>, [0..], nullable [0..], default Some(ByteString::new());
        pattern_type_filter: i8, [1..], default 3;
        principal_filter: Option<ByteString>, [0..], nullable [0..], default Some(ByteString::new());
        host_filter: Option<ByteString>, [0..], nullable [0..], default Some(ByteString::new());
        operation: i8, [0..];
        permission_type: i8, [0..];
    }

    DeleteAclsResponse {
        throttle_time_ms: i32, [0..];
        filter_results: Vec<DeleteAclsFilterResult>, [0..];
    }

    DeleteAclsFilterResult {
        error_code: i16, [0..];
        error_message: Option<ByteString>, [0..], nullable [0..], default Some(ByteString::new());
        matching_acls: Vec<DeleteAclsMatchingAcl>, [0..];
    }

    DeleteAclsMatchingAcl {
        error_code: i16, [0..];
        error_message: Option<ByteString>, [0..], nullable [0..], default Some(ByteString::new());
        resource_type: i8, [0..];
        resource_name: ByteString, [0..];
        pattern_type: i8, [1..], default 3;
        principal: ByteString, [0..];
        host: ByteString, [0..];
        operation: i8, [0..];
        permission_type: i8, [0..];
    }
}

request!(DeleteAclsRequest => DeleteAclsResponse, "DeleteAcls" 31, [1..=3], flexible 2);
