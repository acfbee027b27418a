//! DescribeAcls (key 29; KIP-140, KIP-290).

use bytestring::ByteString;

use super::macros::{message, request};

message! {
    DescribeAclsRequest {
        resource_type_filter: i8, [0..];
        resource_name_filter: Option<ByteString>, [0..], nullable [0..], default Some(ByteString::new());
        pattern_type_filter: i8, [1..], default 3;
        principal_filter: Option<ByteString>, [0..], nullable [0..], default Some(ByteString::new());
        host_filter: Option<ByteString>, [0..], nullable [0..], default Some(ByteString::new());
        operation: i8, [0..];
        permission_type: i8, [0..];
    }

    DescribeAclsResponse {
        throttle_time_ms: i32, [0..];
        error_code: i16, [0..];
        error_message: Option<ByteString>, [0..], nullable [0..], default Some(ByteString::new());
        resources: Vec<DescribeAclsResource>, [0..];
    }

    DescribeAclsResource {
        resource_type: i8, [0..];
        resource_name: ByteString, [0..];
        pattern_type: i8, [1..], default 3;
        acls: Vec<AclDescription>, [0..];
    }

    AclDescription {
        principal: ByteString, [0..];
        host: ByteString, [0..];
        operation: i8, [0..];
        permission_type: i8, [0..];
    }
}

request!(DescribeAclsRequest => DescribeAclsResponse, "DescribeAcls" 29, [1..=3], flexible 2);
