//! A change of the in-sync replicas, as AlterPartition carries it to the controller and back.

use klog_base::{ErrorCode, LeaderEpoch};
use klog_wire::alter_partition::{BrokerState, PartitionData, request};

/// A change of the in-sync replicas that the leader asks the controller for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct IsrChange {
    pub leader_epoch: LeaderEpoch,
    pub partition_epoch: i32,
    /// The new in-sync replicas, each with its broker epoch; -1 if unknown.
    pub isr: Vec<(i32, i64)>,
}

impl IsrChange {
    /// The change as a part of the request.
    pub fn to_wire(&self, partition_index: i32) -> request::PartitionData {
        let member = |&(broker_id, broker_epoch): &(i32, i64)| BrokerState {
            broker_id,
            broker_epoch,
            ..Default::default()
        };
        request::PartitionData {
            partition_index,
            leader_epoch: self.leader_epoch.get(),
            new_isr_with_epochs: self.isr.iter().map(member).collect(),
            partition_epoch: self.partition_epoch,
            ..Default::default()
        }
    }
}

/// The controller's answer to an [`IsrChange`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum IsrAnswer {
    /// The in-sync replicas are now these.
    Changed { isr: Vec<i32>, partition_epoch: i32 },
    /// Nothing has changed, and the leader may ask again.
    Refused,
    /// The controller knows a newer state, which will arrive with the metadata.
    Outdated,
}

impl IsrAnswer {
    /// The answer in a part of the response. `None`: the leader repeats the request.
    pub fn from_wire(data: &PartitionData) -> Option<IsrAnswer> {
        match ErrorCode::from_wire(data.error_code) {
            ErrorCode::None => Some(IsrAnswer::Changed {
                isr: data.isr.clone(),
                partition_epoch: data.partition_epoch,
            }),
            ErrorCode::OperationNotAttempted | ErrorCode::IneligibleReplica => {
                Some(IsrAnswer::Refused)
            }
            ErrorCode::UnknownTopicOrPartition
            | ErrorCode::UnknownTopicId
            | ErrorCode::FencedLeaderEpoch
            | ErrorCode::InvalidUpdateVersion
            | ErrorCode::InvalidRequest
            | ErrorCode::NewLeaderElected => Some(IsrAnswer::Outdated),
            _ => None,
        }
    }
}
