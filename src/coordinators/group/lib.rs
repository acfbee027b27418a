//! Consumer groups as pure state machines: members and their assignments, by the classic
//! protocol ([`ClassicGroup`]) or by that of KIP-848 ([`ConsumerGroup`]), and the offsets that each
//! group has committed ([`CommittedOffsets`]). Pure: no clock, no log, no socket.
//!
//! The coordinator passes the time with each call, and calls `on_time` at `next_deadline`. A
//! classic group may answer a request later: the coordinator names the request by a [`Ticket`] and
//! carries out the group's [`Effect`]s in order. A consumer group answers at once, but the
//! coordinator writes the returned [`ConsumerGroupRecord`]s before it sends the answer. The
//! persistent state is Kafka's own records in `__consumer_offsets` ([`CoordinatorRecord`]); a
//! restart rebuilds every group from them alone.

#![cfg_attr(not(test), warn(clippy::disallowed_methods, clippy::disallowed_types))]

mod assignor;
mod classic;
mod consumer;
pub mod merge;
#[cfg(test)]
mod merge_tests;
mod offsets;
#[cfg(test)]
mod offsets_tests;
mod pattern;
mod records;
mod share;
pub mod streams;

use bytestring::ByteString;

use klog_base::ErrorCode;

pub use assignor::{Assignor, AssignorMember, PartitionsById};
pub use classic::{
    ClassicGroup, ClassicGroupDescription, ClassicGroupState, ClassicMemberDescription, JoinGroup,
    JoinGroupReply, JoinedMember, LeavingMember, SyncGroup, SyncGroupReply,
};
pub use consumer::{
    ConsumerGroup, ConsumerGroupDescription, ConsumerGroupError, ConsumerGroupRecord,
    ConsumerGroupSettings, ConsumerGroupState, ConsumerMemberDescription, Heartbeat,
    HeartbeatReply, MigrationPolicy, Topics, is_blank,
};
pub use klog_assignment::protocol;
pub use offsets::{CommittedOffset, CommittedOffsets, Committer};
pub use records::{ClassicGroupRecord, CoordinatorRecord, RecordError, StoredMember, stored};
pub use share::{
    ShareGroup, ShareGroupRecord, ShareGroupSettings, ShareHeartbeat, ShareHeartbeatReply,
    StateChange, StatePartition,
};
pub use streams::{StreamsGroup, StreamsGroupRecord};

/// Identifies a request that waits for its answer; the coordinator chooses the number.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Ticket(pub u64);

/// The current time by two clocks. Deadlines use the steady one, so that setting the system clock
/// ends no session.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Now {
    /// Milliseconds of a monotonic clock, for deadlines.
    pub steady_ms: i64,
    /// Milliseconds since the Unix epoch, for stored timestamps.
    pub wall_ms: i64,
}

impl Now {
    /// The deadline that is `ms` away.
    pub(self) fn after(self, ms: i64) -> i64 {
        self.steady_ms.saturating_add(ms)
    }
}

/// An action that a classic group asks of the coordinator.
#[derive(Clone, PartialEq, Debug)]
pub enum Effect {
    /// Answer a JoinGroup.
    JoinGroupReply(Ticket, JoinGroupReply),
    /// Answer a SyncGroup.
    SyncGroupReply(Ticket, SyncGroupReply),
    /// Write the group's current state to `__consumer_offsets`, then call [`ClassicGroup::stored`].
    Store,
}

/// The broker's settings for classic groups.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct ClassicGroupSettings {
    /// `group.min.session.timeout.ms`.
    pub min_session_timeout_ms: i32,
    /// `group.max.session.timeout.ms`.
    pub max_session_timeout_ms: i32,
    /// `group.initial.rebalance.delay.ms`: an empty group waits this long for further members.
    pub initial_rebalance_delay_ms: i32,
    /// `group.max.size`.
    pub max_size: usize,
}

impl Default for ClassicGroupSettings {
    fn default() -> ClassicGroupSettings {
        ClassicGroupSettings {
            min_session_timeout_ms: 6_000,
            max_session_timeout_ms: 1_800_000,
            initial_rebalance_delay_ms: 3_000,
            max_size: i32::MAX as usize,
        }
    }
}

/// A group of either protocol.
#[derive(Clone, Debug)]
pub enum Group {
    /// A share group (KIP-932).
    Share(ShareGroup),
    /// The classic protocol.
    Classic(ClassicGroup),
    /// The consumer protocol (KIP-848).
    Consumer(ConsumerGroup),
    /// The Streams protocol (KIP-1071).
    Streams(Box<StreamsGroup>),
}

impl Group {
    pub fn id(&self) -> &ByteString {
        match self {
            Group::Share(group) => group.id(),
            Group::Classic(group) => group.id(),
            Group::Consumer(group) => group.id(),
            Group::Streams(group) => group.id(),
        }
    }

    /// The group's protocol as ListGroups names it.
    pub fn kind(&self) -> &'static str {
        match self {
            Group::Share(_) => "share",
            Group::Classic(_) => "classic",
            Group::Consumer(_) => "consumer",
            Group::Streams(_) => "streams",
        }
    }

    /// `consumer`, `connect` or another protocol type; `None` before the first member.
    pub fn protocol_type(&self) -> Option<ByteString> {
        match self {
            Group::Share(_) => Some(ByteString::from_static("share")),
            Group::Classic(group) => group.protocol_type().cloned(),
            Group::Consumer(_) => Some(ByteString::from_static("consumer")),
            Group::Streams(_) => Some(ByteString::from_static("streams")),
        }
    }

    /// Kafka's name of the group's state.
    pub fn state_name(&self) -> &'static str {
        match self {
            Group::Share(group) => group.state_name(),
            Group::Classic(group) => group.state().name(),
            Group::Consumer(group) => group.state().name(),
            Group::Streams(group) => group.state_name(),
        }
    }

    pub fn member_count(&self) -> usize {
        match self {
            Group::Share(group) => group.members().len(),
            Group::Classic(group) => group.member_count(),
            Group::Consumer(group) => group.member_count(),
            Group::Streams(group) => group.member_count(),
        }
    }

    /// Whether the group has no members, not even one that was only sent its id (KIP-394).
    pub fn is_empty(&self) -> bool {
        match self {
            Group::Share(group) => group.members().is_empty(),
            Group::Classic(group) => group.is_empty(),
            Group::Consumer(group) => group.is_empty(),
            Group::Streams(group) => group.is_empty(),
        }
    }

    /// Whether the group has no members and no rebalance is running.
    pub fn is_idle(&self) -> bool {
        match self {
            // A share group never expires.
            Group::Share(_) => false,
            Group::Classic(group) => group.state() == ClassicGroupState::Empty && group.is_empty(),
            Group::Consumer(group) => group.is_empty(),
            Group::Streams(group) => group.is_empty(),
        }
    }

    /// Whether a member may be subscribed to this topic.
    pub fn is_subscribed(&self, topic: &str) -> bool {
        match self {
            Group::Share(_) => false,
            Group::Classic(group) => group.is_subscribed(topic),
            Group::Consumer(group) => group.is_subscribed(topic),
            Group::Streams(group) => group.is_subscribed(topic),
        }
    }

    /// The next time at which the coordinator has to call `on_time`.
    pub fn next_deadline(&self) -> Option<i64> {
        match self {
            Group::Share(group) => group.next_deadline(),
            Group::Classic(group) => group.next_deadline(),
            Group::Consumer(group) => group.next_deadline(),
            Group::Streams(group) => group.next_deadline(),
        }
    }

    /// Deletes the group.
    ///
    /// # Errors
    /// NON_EMPTY_GROUP while the group has members.
    pub fn delete(&mut self, now: Now) -> Result<(), ErrorCode> {
        match self {
            Group::Share(group) => group.check_deletion(),
            Group::Classic(group) => group.delete(now),
            Group::Consumer(group) if group.is_empty() => Ok(()),
            Group::Streams(group) if group.is_empty() => Ok(()),
            Group::Consumer(_) | Group::Streams(_) => Err(ErrorCode::NonEmptyGroup),
        }
    }

    /// The wall-clock time from which `offsets.retention.minutes` counts for an offset that was
    /// committed earlier. A classic group that lost its last member counts from then;
    /// `i64::MIN` means that only the commit's own time matters. `None` while the group rebalances:
    /// no offset expires.
    pub(self) fn retention_starts_at(&self) -> Option<i64> {
        match self {
            Group::Share(_) => None,
            Group::Classic(group) => match group.state() {
                ClassicGroupState::Empty if group.protocol_type().is_some() => {
                    Some(group.state_since())
                }
                ClassicGroupState::Empty | ClassicGroupState::Stable => Some(i64::MIN),
                _ => None,
            },
            Group::Consumer(_) | Group::Streams(_) => Some(i64::MIN),
        }
    }
}
