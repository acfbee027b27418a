//! The requests of the transaction manager, and their results.

use super::super::super::super::error::ClientError;
use super::super::super::super::group_offsets::GroupOffsets;
use super::super::super::window::ProducerIdAndEpoch;
use super::super::GroupMetadata;
use super::super::error_action::RequestKind;
use klog_base::{ErrorCode, TopicPartition};

/// The protocol, by the cluster's level of `transaction.txn_version`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in super::super) enum TransactionVersion {
    /// Levels 0 and 1: the client adds partitions to the transaction.
    V1,
    /// Level 2: brokers add partitions to the transaction (KIP-890).
    V2,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in super::super) struct CoordinatorFeatures {
    pub(in super::super) txn_version: TransactionVersion,
    /// Whether InitProducerId can increase a producer's epoch (KIP-360).
    pub(in super::super) can_bump_epoch: bool,
}

/// The request that is due.
#[derive(Clone, Debug, PartialEq)]
pub(in super::super) enum Step {
    /// InitProducerId: initializes the transactional id, or with `current` increases its epoch.
    Init { current: Option<ProducerIdAndEpoch> },
    /// AddPartitionsToTxn.
    AddPartitions { producer: ProducerIdAndEpoch, partitions: Vec<TopicPartition> },
    /// AddOffsetsToTxn.
    AddOffsets { producer: ProducerIdAndEpoch, group: GroupMetadata },
    /// TxnOffsetCommit.
    CommitOffsets { producer: ProducerIdAndEpoch, group: GroupMetadata, offsets: GroupOffsets },
    /// EndTxn.
    End { producer: ProducerIdAndEpoch, commit: bool },
}

impl Step {
    pub(super) fn api(&self) -> RequestKind {
        match self {
            Step::Init { .. } => RequestKind::Init,
            Step::AddPartitions { .. } => RequestKind::AddPartitions,
            Step::AddOffsets { .. } => RequestKind::AddOffsets,
            Step::CommitOffsets { .. } => RequestKind::CommitOffsets,
            Step::End { .. } => RequestKind::End,
        }
    }

    pub(super) fn what(&self) -> &'static str {
        match self {
            Step::Init { .. } => "InitProducerId",
            Step::AddPartitions { .. } => "AddPartitionsToTxn",
            Step::AddOffsets { .. } => "AddOffsetsToTxn",
            Step::CommitOffsets { .. } => "TxnOffsetCommit",
            Step::End { .. } => "EndTxn",
        }
    }
}

/// The result of a request.
#[derive(Clone, Debug)]
pub(in super::super) enum StepResult {
    /// The error codes, and the producer id and epoch if the response has them.
    Response { codes: Vec<ErrorCode>, identity: Option<ProducerIdAndEpoch> },
    /// No response; the coordinator may or may not have handled the request.
    NoResponse,
    /// The request cannot be sent.
    Failed(ClientError),
}

/// How to continue after a result.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in super::super) enum NextAction {
    /// Continue with the next step.
    Continue,
    /// Repeat the step after a pause.
    Retry,
    /// Look up the coordinator, and repeat the step after a pause.
    FindCoordinator,
}

/// The batches that the background task must drop.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in super::super::super) enum DropPolicy {
    None,
    /// Batches that were never sent, or that are not written and can no longer be in sequence.
    Unsent,
    All,
}
