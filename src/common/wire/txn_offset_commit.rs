//! TxnOffsetCommit (key 28): commits a group's offsets as part of a transaction (KIP-98, KIP-447).

use bytestring::ByteString;

use super::Uuid;
use super::macros::{message, request};

message! {
    TxnOffsetCommitRequest {
        transactional_id: ByteString, [0..];
        group_id: ByteString, [0..];
        producer_id: i64, [0..];
        producer_epoch: i16, [0..];
        generation_id_or_member_epoch: i32, [3..], default -1;
        member_id: ByteString, [3..];
        group_instance_id: Option<ByteString>, [3..], nullable [3..];
        topics: Vec<TxnOffsetCommitRequestTopic>, [0..];
    }

    TxnOffsetCommitRequestTopic {
        name: ByteString, [0..=5], ignorable = true;
        topic_id: Uuid, [6..], ignorable = true;
        partitions: Vec<TxnOffsetCommitRequestPartition>, [0..];
    }

    TxnOffsetCommitRequestPartition {
        partition_index: i32, [0..];
        committed_offset: i64, [0..];
        committed_leader_epoch: i32, [2..], default -1, ignorable = true;
        committed_metadata: Option<ByteString>, [0..], nullable [0..], default Some(ByteString::new());
    }

    TxnOffsetCommitResponse {
        throttle_time_ms: i32, [0..];
        topics: Vec<TxnOffsetCommitResponseTopic>, [0..];
    }

    TxnOffsetCommitResponseTopic {
        name: ByteString, [0..=5], ignorable = true;
        topic_id: Uuid, [6..], ignorable = true;
        partitions: Vec<TxnOffsetCommitResponsePartition>, [0..];
    }

    TxnOffsetCommitResponsePartition {
        partition_index: i32, [0..];
        error_code: i16, [0..];
    }
}

request!(TxnOffsetCommitRequest => TxnOffsetCommitResponse, "TxnOffsetCommit" 28, [0..=6], flexible 3);
