//! DeleteGroups (key 42; KIP-229).

use bytestring::ByteString;

use super::macros::{message, request};

message! {
    DeleteGroupsRequest {
        groups_names: Vec<ByteString>, [0..];
    }

    DeleteGroupsResponse {
        throttle_time_ms: i32, [0..];
        results: Vec<DeletableGroupResult>, [0..];
    }

    DeletableGroupResult {
        group_id: ByteString, [0..];
        error_code: i16, [0..];
        error_message: Option<ByteString>, [3..], nullable [3..], ignorable = true;
    }
}

request!(DeleteGroupsRequest => DeleteGroupsResponse, "DeleteGroups" 42, [0..=3], flexible 2);
