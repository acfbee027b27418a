//! Descriptions of consumer groups, for ConsumerGroupDescribe and ListGroups.

use bytestring::ByteString;

use super::member::MemberState;
use super::{ConsumerGroup, ConsumerMember};
use crate::assignor::PartitionsById;

/// The state of a consumer group, by Kafka's names.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ConsumerGroupState {
    /// The group has no members.
    Empty,
    /// The target assignments of the newest epoch are not computed yet.
    Assigning,
    /// Members are still moving to their target assignments.
    Reconciling,
    /// Every member has its target assignment.
    Stable,
}

impl ConsumerGroupState {
    pub fn name(self) -> &'static str {
        match self {
            ConsumerGroupState::Empty => "Empty",
            ConsumerGroupState::Assigning => "Assigning",
            ConsumerGroupState::Reconciling => "Reconciling",
            ConsumerGroupState::Stable => "Stable",
        }
    }
}

/// A member, for ConsumerGroupDescribe.
#[derive(Clone, PartialEq, Debug)]
pub struct ConsumerMemberDescription {
    pub id: ByteString,
    pub instance_id: Option<ByteString>,
    pub rack_id: Option<ByteString>,
    pub epoch: i32,
    pub client_id: ByteString,
    pub host: ByteString,
    /// The names in the subscription, without the matches of `pattern`.
    pub topics: Vec<ByteString>,
    pub pattern: Option<ByteString>,
    /// The partitions that the member has.
    pub assignment: PartitionsById,
    /// The partitions that the member should end up with.
    pub target: PartitionsById,
    /// Whether the member uses the classic protocol.
    pub is_classic: bool,
}

/// A group, for ConsumerGroupDescribe.
#[derive(Clone, PartialEq, Debug)]
pub struct ConsumerGroupDescription {
    pub state: ConsumerGroupState,
    pub epoch: i32,
    /// The epoch of the target assignments.
    pub target_epoch: i32,
    pub assignor: &'static str,
    /// Sorted by id.
    pub members: Vec<ConsumerMemberDescription>,
}

impl ConsumerGroup {
    pub fn state(&self) -> ConsumerGroupState {
        let persisted = &self.persisted;
        let settled = |member: &ConsumerMember| {
            member.current.state == MemberState::Stable
                && member.current.epoch == persisted.target_epoch
        };
        if persisted.members.is_empty() {
            ConsumerGroupState::Empty
        } else if persisted.epoch > persisted.target_epoch {
            ConsumerGroupState::Assigning
        } else if persisted.members.values().all(|member| settled(member)) {
            ConsumerGroupState::Stable
        } else {
            ConsumerGroupState::Reconciling
        }
    }

    pub fn describe(&self) -> ConsumerGroupDescription {
        let shown = |id: &ByteString, member: &ConsumerMember| ConsumerMemberDescription {
            id: id.clone(),
            instance_id: member.metadata.instance_id.clone(),
            rack_id: member.metadata.rack_id.clone(),
            epoch: member.current.epoch,
            client_id: member.metadata.client_id.clone(),
            host: member.metadata.host.clone(),
            topics: member.metadata.topics.iter().cloned().collect(),
            pattern: member.metadata.pattern().cloned(),
            assignment: member.current.partitions(),
            target: member.target.clone(),
            is_classic: member.metadata.classic.is_some(),
        };
        ConsumerGroupDescription {
            state: self.state(),
            epoch: self.persisted.epoch,
            target_epoch: self.persisted.target_epoch,
            assignor: self.assignor().name(),
            members: self.persisted.members.iter().map(|(id, member)| shown(id, member)).collect(),
        }
    }

    /// Whether any member is subscribed to this topic.
    pub fn is_subscribed(&self, topic: &str) -> bool {
        let mut members = self.persisted.members.values();
        members.any(|member| self.subscribed_names(&member.metadata).any(|name| &**name == topic))
    }
}
