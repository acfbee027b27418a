//! ShareGroupDescribe (key 77): describes share groups.

use bytestring::ByteString;

use super::Uuid;
use super::macros::{message, request};

message! {
    ShareGroupDescribeRequest {
        group_ids: Vec<ByteString>, [0..];
        include_authorized_operations: bool, [0..];
    }

    ShareGroupDescribeResponse {
        throttle_time_ms: i32, [0..];
        groups: Vec<DescribedGroup>, [0..];
    }

    DescribedGroup {
        error_code: i16, [0..];
        error_message: Option<ByteString>, [0..], nullable [0..];
        group_id: ByteString, [0..];
        group_state: ByteString, [0..];
        group_epoch: i32, [0..];
        assignment_epoch: i32, [0..];
        assignor_name: ByteString, [0..];
        members: Vec<Member>, [0..];
        authorized_operations: i32, [0..], default -2147483648;
    }

    Member {
        member_id: ByteString, [0..];
        rack_id: Option<ByteString>, [0..], nullable [0..];
        member_epoch: i32, [0..];
        client_id: ByteString, [0..];
        client_host: ByteString, [0..];
        subscribed_topic_names: Vec<ByteString>, [0..];
        assignment: Assignment, [0..];
    }

    TopicPartitions {
        topic_id: Uuid, [0..];
        topic_name: ByteString, [0..];
        partitions: Vec<i32>, [0..];
    }

    Assignment {
        topic_partitions: Vec<TopicPartitions>, [0..];
    }
}

request!(ShareGroupDescribeRequest => ShareGroupDescribeResponse, "ShareGroupDescribe" 77, [1..=1], flexible 0);
