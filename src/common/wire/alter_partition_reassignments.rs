//! AlterPartitionReassignments (key 45): moves partitions to other brokers (KIP-455, KIP-860).

use bytestring::ByteString;

use super::macros::{message, request};

message! {
    AlterPartitionReassignmentsRequest {
        timeout_ms: i32, [0..], default 60000;
        allow_replication_factor_change: bool, [1..], default true;
        topics: Vec<ReassignableTopic>, [0..];
    }

    ReassignableTopic {
        name: ByteString, [0..];
        partitions: Vec<ReassignablePartition>, [0..];
    }

    /// Null `replicas` cancel a reassignment.
    ReassignablePartition {
        partition_index: i32, [0..];
        replicas: Option<Vec<i32>>, [0..], nullable [0..];
    }

    AlterPartitionReassignmentsResponse {
        throttle_time_ms: i32, [0..];
        allow_replication_factor_change: bool, [1..], default true, ignorable = true;
        error_code: i16, [0..];
        error_message: Option<ByteString>, [0..], nullable [0..], default Some(ByteString::new());
        responses: Vec<ReassignableTopicResponse>, [0..];
    }

    ReassignableTopicResponse {
        name: ByteString, [0..];
        partitions: Vec<ReassignablePartitionResponse>, [0..];
    }

    ReassignablePartitionResponse {
        partition_index: i32, [0..];
        error_code: i16, [0..];
        error_message: Option<ByteString>, [0..], nullable [0..], default Some(ByteString::new());
    }
}

request!(AlterPartitionReassignmentsRequest => AlterPartitionReassignmentsResponse, "AlterPartitionReassignments" 45, [0..=1], flexible 0);
