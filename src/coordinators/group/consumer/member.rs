//! The state of one member of a consumer group.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use bytestring::ByteString;

use crate::assignor::PartitionsById;
use klog_base::TopicId;

/// Partitions, each with the epoch in which the member received it.
pub(crate) type PartitionEpochs = BTreeMap<(TopicId, i32), i32>;

/// The progress of a member towards its target assignment. Revocations come first.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum MemberState {
    /// The member has all partitions of its last epoch.
    #[default]
    Stable,
    /// The member has not confirmed a revocation yet.
    UnrevokedPartitions,
    /// Other members still have some of the member's partitions.
    UnreleasedPartitions,
    /// A state that a newer Kafka stored.
    Unknown(i8),
}

impl MemberState {
    pub(super) fn to_wire(self) -> i8 {
        match self {
            MemberState::Stable => 0,
            MemberState::UnrevokedPartitions => 1,
            MemberState::UnreleasedPartitions => 2,
            MemberState::Unknown(raw) => raw,
        }
    }

    pub(super) fn from_wire(raw: i8) -> MemberState {
        match raw {
            0 => MemberState::Stable,
            1 => MemberState::UnrevokedPartitions,
            2 => MemberState::UnreleasedPartitions,
            other => MemberState::Unknown(other),
        }
    }
}

/// The additional metadata of a member that uses the classic protocol.
#[derive(Clone, PartialEq, Debug, Default)]
pub struct ClassicMemberInfo {
    pub session_timeout_ms: i32,
    /// The supported assignors, by preference, each with its subscription bytes.
    pub protocols: Vec<(ByteString, Bytes)>,
}

/// The settings and the subscription of a member, as the member sent them.
#[derive(Clone, PartialEq, Debug, Default)]
pub struct ConsumerMemberMetadata {
    /// The `group.instance.id` of a static member (KIP-345).
    pub instance_id: Option<ByteString>,
    pub rack_id: Option<ByteString>,
    pub client_id: ByteString,
    pub host: ByteString,
    pub topics: BTreeSet<ByteString>,
    /// A regular expression over topic names; an empty one counts as `None`.
    pub pattern: Option<ByteString>,
    pub rebalance_timeout_ms: i32,
    pub assignor: Option<ByteString>,
    /// Set if the member uses the classic protocol.
    pub classic: Option<ClassicMemberInfo>,
}

impl ConsumerMemberMetadata {
    pub fn pattern(&self) -> Option<&ByteString> {
        self.pattern.as_ref().filter(|pattern| !pattern.is_empty())
    }
}

/// The partitions of a member, and its progress towards the target.
#[derive(Clone, PartialEq, Debug, Default)]
pub struct CurrentAssignment {
    pub epoch: i32,
    /// Accepted once more if the reply with the newer epoch was lost.
    pub previous_epoch: i32,
    pub state: MemberState,
    /// Partitions that the member may read.
    pub assigned: PartitionEpochs,
    /// Partitions that the member has to revoke.
    pub revoking: PartitionEpochs,
}

impl CurrentAssignment {
    /// The partitions that the member may read.
    pub fn partitions(&self) -> PartitionsById {
        let mut partitions = PartitionsById::new();
        for (topic, partition) in self.assigned.keys() {
            partitions.entry(*topic).or_default().insert(*partition);
        }
        partitions
    }

    /// The epoch in which the member received a partition that it still has.
    pub fn since(&self, topic: TopicId, partition: i32) -> Option<i32> {
        let key = (topic, partition);
        self.assigned.get(&key).or_else(|| self.revoking.get(&key)).copied()
    }
}
