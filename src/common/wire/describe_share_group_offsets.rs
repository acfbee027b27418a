//! DescribeShareGroupOffsets (key 90): the start offsets and the lag of share groups.

use bytestring::ByteString;

use super::Uuid;
use super::macros::{message, request};

message! {
    DescribeShareGroupOffsetsRequest {
        groups: Vec<DescribeShareGroupOffsetsRequestGroup>, [0..];
    }

    DescribeShareGroupOffsetsRequestGroup {
        group_id: ByteString, [0..];
        topics: Option<Vec<DescribeShareGroupOffsetsRequestTopic>>, [0..], nullable [0..], default Some(Vec::new());
    }

    DescribeShareGroupOffsetsRequestTopic {
        topic_name: ByteString, [0..];
        partitions: Vec<i32>, [0..];
    }

    DescribeShareGroupOffsetsResponse {
        throttle_time_ms: i32, [0..];
        groups: Vec<DescribeShareGroupOffsetsResponseGroup>, [0..];
    }

    DescribeShareGroupOffsetsResponseGroup {
        group_id: ByteString, [0..];
        topics: Vec<DescribeShareGroupOffsetsResponseTopic>, [0..];
        error_code: i16, [0..];
        error_message: Option<ByteString>, [0..], nullable [0..];
    }

    DescribeShareGroupOffsetsResponseTopic {
        topic_name: ByteString, [0..];
        topic_id: Uuid, [0..];
        partitions: Vec<DescribeShareGroupOffsetsResponsePartition>, [0..];
    }

    DescribeShareGroupOffsetsResponsePartition {
        partition_index: i32, [0..];
        start_offset: i64, [0..];
        leader_epoch: i32, [0..];
        lag: i64, [1..], default -1, ignorable = true;
        error_code: i16, [0..];
        error_message: Option<ByteString>, [0..], nullable [0..];
    }
}

request!(DescribeShareGroupOffsetsRequest => DescribeShareGroupOffsetsResponse, "DescribeShareGroupOffsets" 90, [0..=1], flexible 0);
