//! AlterPartition (key 56): a leader asks the controller to change in-sync replicas (KIP-497, KIP-903).

use super::Uuid;
use super::macros::{message, request};

message! {
    AlterPartitionRequest {
        broker_id: i32, [0..];
        broker_epoch: i64, [0..], default -1;
        topics: Vec<request::TopicData>, [0..];
    }

    BrokerState {
        broker_id: i32, [3..];
        broker_epoch: i64, [3..], default -1;
    }

    AlterPartitionResponse {
        throttle_time_ms: i32, [0..];
        error_code: i16, [0..];
        topics: Vec<TopicData>, [0..];
    }

    TopicData {
        topic_id: Uuid, [2..], ignorable = true;
        partitions: Vec<PartitionData>, [0..];
    }

    PartitionData {
        partition_index: i32, [0..];
        error_code: i16, [0..];
        leader_id: i32, [0..];
        leader_epoch: i32, [0..];
        isr: Vec<i32>, [0..];
        leader_recovery_state: i8, [1..], ignorable = true;
        partition_epoch: i32, [0..];
    }
}

/// The request's structures, in a module of their own: Kafka gives them the names of the
/// response's.
pub mod request {
    use crate::{Uuid, message};

    message! {
        TopicData {
            topic_id: Uuid, [2..], ignorable = true;
            partitions: Vec<PartitionData>, [0..];
        }

        PartitionData {
            partition_index: i32, [0..];
            leader_epoch: i32, [0..];
            new_isr: Vec<i32>, [0..=2];
            new_isr_with_epochs: Vec<super::BrokerState>, [3..];
            leader_recovery_state: i8, [1..];
            partition_epoch: i32, [0..];
        }
    }
}

request!(AlterPartitionRequest => AlterPartitionResponse, "AlterPartition" 56, [2..=3], flexible 0);
