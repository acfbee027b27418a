//! ShareGroupHeartbeat (key 76): joins, stays in and leaves a share group, and returns the member's
//! assignment (KIP-932).

use bytestring::ByteString;

use super::Uuid;
use super::macros::{message, request};

message! {
    ShareGroupHeartbeatRequest {
        group_id: ByteString, [0..];
        member_id: ByteString, [0..];
        member_epoch: i32, [0..];
        rack_id: Option<ByteString>, [0..], nullable [0..];
        subscribed_topic_names: Option<Vec<ByteString>>, [0..], nullable [0..];
    }

    ShareGroupHeartbeatResponse {
        throttle_time_ms: i32, [0..];
        error_code: i16, [0..];
        error_message: Option<ByteString>, [0..], nullable [0..];
        member_id: Option<ByteString>, [0..], nullable [0..];
        member_epoch: i32, [0..];
        heartbeat_interval_ms: i32, [0..];
        assignment: Option<Assignment>, [0..], nullable [0..];
    }

    Assignment {
        topic_partitions: Vec<TopicPartitions>, [0..];
    }

    TopicPartitions {
        topic_id: Uuid, [0..];
        partitions: Vec<i32>, [0..];
    }
}

request!(ShareGroupHeartbeatRequest => ShareGroupHeartbeatResponse, "ShareGroupHeartbeat" 76, [1..=1], flexible 0);
