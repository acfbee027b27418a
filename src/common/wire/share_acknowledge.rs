//! ShareAcknowledge (key 79): accepts, releases or rejects acquired records.

use bytestring::ByteString;

use super::Uuid;
use super::macros::{message, request};

message! {
    ShareAcknowledgeRequest {
        group_id: Option<ByteString>, [0..], nullable [0..];
        member_id: Option<ByteString>, [0..], nullable [0..], default Some(ByteString::new());
        share_session_epoch: i32, [0..];
        is_renew_ack: bool, [2..];
        topics: Vec<AcknowledgeTopic>, [0..];
    }

    AcknowledgeTopic {
        topic_id: Uuid, [0..];
        partitions: Vec<AcknowledgePartition>, [0..];
    }

    AcknowledgePartition {
        partition_index: i32, [0..];
        acknowledgement_batches: Vec<AcknowledgementBatch>, [0..];
    }

    AcknowledgementBatch {
        first_offset: i64, [0..];
        last_offset: i64, [0..];
        acknowledge_types: Vec<i8>, [0..];
    }

    ShareAcknowledgeResponse {
        throttle_time_ms: i32, [0..];
        error_code: i16, [0..];
        error_message: Option<ByteString>, [0..], nullable [0..];
        acquisition_lock_timeout_ms: i32, [2..], ignorable = true;
        responses: Vec<ShareAcknowledgeTopicResponse>, [0..];
        node_endpoints: Vec<NodeEndpoint>, [0..];
    }

    ShareAcknowledgeTopicResponse {
        topic_id: Uuid, [0..];
        partitions: Vec<PartitionData>, [0..];
    }

    PartitionData {
        partition_index: i32, [0..];
        error_code: i16, [0..];
        error_message: Option<ByteString>, [0..], nullable [0..];
        current_leader: LeaderIdAndEpoch, [0..];
    }

    LeaderIdAndEpoch {
        leader_id: i32, [0..];
        leader_epoch: i32, [0..];
    }

    NodeEndpoint {
        node_id: i32, [0..];
        host: ByteString, [0..];
        port: i32, [0..];
        rack: Option<ByteString>, [0..], nullable [0..];
    }
}

request!(ShareAcknowledgeRequest => ShareAcknowledgeResponse, "ShareAcknowledge" 79, [1..=2], flexible 0);
