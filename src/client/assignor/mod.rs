//! Assignors of the classic protocol: the group leader assigns partitions to members. They are
//! compatible with Kafka's assignors of the same names, so members with klog and with other clients
//! can share a group. Pure.
//!
//! `range` and `roundrobin` give exactly Kafka's assignment. `sticky` and `cooperative-sticky`
//! balance as evenly as possible, with as few moves as that takes ([`klog_assignment::uniform`]).
//! Their assignment is at least as even as Kafka's, and never needs more moves for the same
//! balance.

mod order;
mod range;
mod round_robin;
mod sticky;
#[cfg(test)]
mod tests;
mod user_data;

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use bytestring::ByteString;

use klog_assignment::protocol::{PartitionsByName, Subscription};

/// The strategy by which the leader assigns partitions.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Assignor {
    /// Adjacent partitions of each topic, with replicas in the member's rack first (KIP-881).
    Range,
    /// All partitions in turn.
    RoundRobin,
    /// A balanced assignment with few moves. Members revoke all partitions before each rebalance.
    Sticky,
    /// A balanced assignment with few moves. Members revoke only the partitions that move, and the
    /// next rebalance assigns those (KIP-429).
    CooperativeSticky,
}

/// A group member as the leader sees it.
#[derive(Clone, PartialEq, Debug, Default)]
pub struct Member {
    /// `group.instance.id` of a static member (KIP-345).
    pub instance_id: Option<ByteString>,
    /// The metadata that the member sent when it joined.
    pub subscription: Subscription,
}

/// A subscribed topic.
#[derive(Clone, PartialEq, Debug, Default)]
pub struct TopicInfo {
    /// The number of partitions; with 0 the topic is ignored.
    pub partitions: i32,
    /// The racks of each partition's replicas, by partition number. Missing entries mean unknown
    /// racks.
    pub racks: Vec<BTreeSet<ByteString>>,
}

/// By member id.
pub type Members = BTreeMap<ByteString, Member>;
/// By name.
pub type Topics = BTreeMap<ByteString, TopicInfo>;
/// The partitions of each member, by member id.
pub type Assignments = BTreeMap<ByteString, PartitionsByName>;
#[deprecated(note = "use Assignments")]
pub type Shares = Assignments;

impl Assignor {
    /// All assignors.
    pub const ALL: [Assignor; 4] =
        [Assignor::Range, Assignor::RoundRobin, Assignor::Sticky, Assignor::CooperativeSticky];

    /// The assignor's name in the protocol, the same as Kafka's.
    pub fn name(self) -> &'static str {
        match self {
            Assignor::Range => "range",
            Assignor::RoundRobin => "roundrobin",
            Assignor::Sticky => "sticky",
            Assignor::CooperativeSticky => "cooperative-sticky",
        }
    }

    /// Finds an assignor by its name in the protocol.
    pub fn named(name: &str) -> Option<Assignor> {
        Assignor::ALL.into_iter().find(|assignor| assignor.name() == name)
    }

    /// Whether members keep their partitions during a rebalance, except those that move.
    pub fn is_cooperative(self) -> bool {
        self == Assignor::CooperativeSticky
    }

    /// The assignor's user data for a member's subscription. `last_assignment` is the last assignment, of
    /// `generation`; −1 means that the member has none.
    pub fn user_data(self, last_assignment: &PartitionsByName, generation: i32) -> Option<Bytes> {
        match self {
            Assignor::Range | Assignor::RoundRobin => None,
            Assignor::Sticky => user_data::sticky(last_assignment, generation),
            Assignor::CooperativeSticky => Some(user_data::cooperative(generation)),
        }
    }

    /// Assigns all partitions of `topics`, in ascending order per member. The result has an entry
    /// for every member.
    pub fn assign(self, members: &Members, topics: &Topics) -> Assignments {
        match self {
            Assignor::Range => range::assign(members, topics),
            Assignor::RoundRobin => round_robin::assign(members, topics),
            Assignor::Sticky => sticky::assign(members, topics),
            Assignor::CooperativeSticky => sticky::assign_cooperatively(members, topics),
        }
    }
}

fn no_assignments(members: &Members) -> Assignments {
    members.keys().map(|id| (id.clone(), PartitionsByName::new())).collect()
}
