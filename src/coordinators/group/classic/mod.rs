//! A group of the classic protocol, in which members exchange JoinGroup, SyncGroup, Heartbeat and
//! LeaveGroup with the coordinator, and the leader among them assigns the partitions. This file has
//! the group's state and timers; each request has a file of its own.

mod heartbeat;
mod join;
mod leave;
mod member;
#[cfg(test)]
mod random_tests;
mod sync;
#[cfg(test)]
pub(super) mod tests;

use std::collections::BTreeMap;

use bytes::Bytes;
use bytestring::ByteString;

use super::offsets::Committer;
use super::records::{ClassicGroupRecord, StoredMember};
use super::{ClassicGroupSettings, Effect, Now};
use klog_base::{Cursor, ErrorCode, HashMap};

pub use join::{JoinGroup, JoinGroupReply, JoinedMember};
pub use leave::LeavingMember;
pub(crate) use member::ClassicMember;
pub use sync::{SyncGroup, SyncGroupReply};

/// The state of a classic group, by Kafka's names.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ClassicGroupState {
    /// The group has no members, but may have offsets.
    Empty,
    /// The coordinator waits for members to rejoin.
    PreparingRebalance,
    /// The coordinator waits for the leader's assignment.
    CompletingRebalance,
    /// All members have their assignments.
    Stable,
    /// The group was deleted.
    Dead,
}

impl ClassicGroupState {
    pub fn name(self) -> &'static str {
        match self {
            ClassicGroupState::Empty => "Empty",
            ClassicGroupState::PreparingRebalance => "PreparingRebalance",
            ClassicGroupState::CompletingRebalance => "CompletingRebalance",
            ClassicGroupState::Stable => "Stable",
            ClassicGroupState::Dead => "Dead",
        }
    }
}

/// The part of a rebalance in which members join.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
struct JoinPhase {
    pub deadline: i64,
    /// Set if the group was empty: for how many ms new members may still extend the phase. Such a
    /// phase never ends before its deadline.
    pub extendable_ms: Option<i64>,
    /// Whether a new member joined since the deadline was set.
    pub has_new_members: bool,
}

/// A member, for DescribeGroups.
#[derive(Clone, PartialEq, Debug)]
pub struct ClassicMemberDescription {
    pub id: ByteString,
    pub instance_id: Option<ByteString>,
    pub client_id: ByteString,
    pub host: ByteString,
    /// The member's subscription for the group's protocol.
    pub metadata: Bytes,
    pub assignment: Bytes,
}

/// A group, for DescribeGroups.
#[derive(Clone, PartialEq, Debug)]
pub struct ClassicGroupDescription {
    pub state: ClassicGroupState,
    /// `consumer`, `connect` or another protocol type.
    pub protocol_type: ByteString,
    /// The assignor that the members agreed on; empty unless the group is stable.
    pub protocol: ByteString,
    /// Sorted by id.
    pub members: Vec<ClassicMemberDescription>,
}

#[derive(Clone, PartialEq, Debug)]
pub struct ClassicGroup {
    pub(super) id: ByteString,
    config: ClassicGroupSettings,
    state: ClassicGroupState,
    state_since: i64,
    pub(super) generation: i32,
    pub(super) protocol_type: Option<ByteString>,
    pub(super) protocol: Option<ByteString>,
    leader: Option<ByteString>,
    pub(super) members: BTreeMap<ByteString, ClassicMember>,
    static_members: HashMap<ByteString, ByteString>,
    /// Member ids that were handed out but have not joined yet, with their expiry (KIP-394).
    pending_members: BTreeMap<ByteString, i64>,
    /// Set while members join.
    join: Option<JoinPhase>,
    /// Set while the leader's assignment is awaited: the deadline for every SyncGroup.
    sync_deadline: Option<i64>,
    /// Whether the leader's assignment is being stored.
    storing: bool,
}

impl ClassicGroup {
    pub fn new(id: ByteString, config: ClassicGroupSettings, now: Now) -> ClassicGroup {
        ClassicGroup {
            id,
            config,
            state: ClassicGroupState::Empty,
            state_since: now.wall_ms,
            generation: 0,
            protocol_type: None,
            protocol: None,
            leader: None,
            members: BTreeMap::new(),
            static_members: HashMap::default(),
            pending_members: BTreeMap::new(),
            join: None,
            sync_deadline: None,
            storing: false,
        }
    }

    /// Restores a stored group. Every member's session starts again in full.
    pub fn load(
        id: ByteString,
        config: ClassicGroupSettings,
        stored: &ClassicGroupRecord,
        now: Now,
    ) -> ClassicGroup {
        let mut group = ClassicGroup::new(id, config, now);
        let ClassicGroupRecord {
            protocol_type,
            generation,
            protocol,
            leader,
            state_since,
            members,
        } = stored;
        group.generation = *generation;
        group.protocol_type = Some(protocol_type.clone()).filter(|name| !name.is_empty());
        group.protocol = protocol.clone();
        group.leader = leader.clone();
        group.state_since = *state_since;
        for stored in members {
            let member = stored.to_member(protocol.as_ref(), now);
            if let Some(instance) = &member.instance_id {
                group.static_members.insert(instance.clone(), member.id.clone());
            }
            group.members.insert(member.id.clone(), member);
        }
        group.state = if group.members.is_empty() {
            ClassicGroupState::Empty
        } else {
            ClassicGroupState::Stable
        };
        group.assert_invariants();
        group
    }

    /// The group's state as stored in `__consumer_offsets`.
    pub fn to_record(&self) -> ClassicGroupRecord {
        let protocol = self.protocol.as_deref().unwrap_or_default();
        ClassicGroupRecord {
            protocol_type: self.protocol_type.clone().unwrap_or_default(),
            generation: self.generation,
            protocol: self.protocol.clone(),
            leader: self.leader.clone(),
            state_since: self.state_since,
            members: self
                .members
                .values()
                .map(|member| StoredMember::of(member, protocol))
                .collect(),
        }
    }

    pub fn id(&self) -> &ByteString {
        &self.id
    }

    pub fn state(&self) -> ClassicGroupState {
        self.state
    }

    /// `consumer`, `connect` or another protocol type; `None` before the first member.
    pub fn protocol_type(&self) -> Option<&ByteString> {
        self.protocol_type.as_ref()
    }

    /// The number of the last completed rebalance.
    pub fn generation(&self) -> i32 {
        self.generation
    }

    pub fn member_count(&self) -> usize {
        self.members.len()
    }

    /// Whether the group has no members, not even one that was only sent its id (KIP-394).
    pub fn is_empty(&self) -> bool {
        self.members.is_empty() && self.pending_members.is_empty()
    }

    /// The time of the last change of state, in ms since the Unix epoch.
    pub fn state_since(&self) -> i64 {
        self.state_since
    }

    pub fn describe(&self) -> ClassicGroupDescription {
        let stable = self.state == ClassicGroupState::Stable;
        let protocol = self.protocol.clone().filter(|_| stable).unwrap_or_default();
        let members = self.members.values().map(|member| ClassicMemberDescription {
            id: member.id.clone(),
            instance_id: member.instance_id.clone(),
            client_id: member.client_id.clone(),
            host: member.host.clone(),
            metadata: if stable { member.metadata(&protocol) } else { Bytes::new() },
            assignment: if stable { member.assignment.clone() } else { Bytes::new() },
        });
        let members = members.collect();
        let protocol_type = self.protocol_type.clone().unwrap_or_default();
        ClassicGroupDescription { state: self.state, protocol_type, protocol, members }
    }

    /// Whether a member may be subscribed to this topic. A member that is not a consumer, or whose
    /// subscription is malformed, counts as subscribed to every topic.
    pub fn is_subscribed(&self, topic: &str) -> bool {
        let protocol = self.protocol.as_deref().unwrap_or_default();
        let is_consumer = self.protocol_type.as_deref() == Some("consumer");
        self.members.values().any(|member| {
            let topics = subscribed_topics(member.metadata(protocol)).filter(|_| is_consumer);
            topics.is_none_or(|topics| topics.iter().any(|other| &**other == topic))
        })
    }

    /// Checks the sender of an OffsetCommit. An empty group accepts any commit without a
    /// generation: consumers that assign partitions to themselves send these. A transactional
    /// commit may omit the member.
    ///
    /// # Errors
    /// UNKNOWN_MEMBER_ID, FENCED_INSTANCE_ID, ILLEGAL_GENERATION; REBALANCE_IN_PROGRESS until the
    /// new assignments are known.
    pub fn check_commit(&mut self, by: &Committer, now: Now) -> Result<(), ErrorCode> {
        if self.state == ClassicGroupState::Dead {
            return Err(ErrorCode::CoordinatorNotAvailable);
        }
        if by.generation < 0 && self.state == ClassicGroupState::Empty {
            return Ok(());
        }
        if by.is_anonymous() {
            return if by.transactional { Ok(()) } else { Err(ErrorCode::UnknownMemberId) };
        }
        if !klog_base::Protection::Zombies.is_off() {
            self.check_member(&by.member_id, by.instance_id.as_ref())?;
            self.check_generation(by.generation)?;
        }
        if self.state == ClassicGroupState::CompletingRebalance && !by.transactional {
            return Err(ErrorCode::RebalanceInProgress);
        }
        if let Some(member) = self.members.get_mut(&by.member_id).filter(|_| !by.transactional) {
            member.renew_session(now);
        }
        Ok(())
    }

    /// Checks that the member exists and that no newer member has taken its `group.instance.id`.
    fn check_member(
        &self,
        member: &ByteString,
        instance: Option<&ByteString>,
    ) -> Result<(), ErrorCode> {
        if self.state == ClassicGroupState::Dead {
            return Err(ErrorCode::CoordinatorNotAvailable);
        }
        if let Some(instance) = instance {
            return match self.static_members.get(instance) {
                Some(current) if current == member => Ok(()),
                Some(_) => Err(ErrorCode::FencedInstanceId),
                None => Err(ErrorCode::UnknownMemberId),
            };
        }
        if self.members.contains_key(member) { Ok(()) } else { Err(ErrorCode::UnknownMemberId) }
    }

    fn check_generation(&self, generation: i32) -> Result<(), ErrorCode> {
        if generation == self.generation { Ok(()) } else { Err(ErrorCode::IllegalGeneration) }
    }

    /// Deletes the group.
    ///
    /// # Errors
    /// NON_EMPTY_GROUP while the group has members.
    pub fn delete(&mut self, now: Now) -> Result<(), ErrorCode> {
        if self.state != ClassicGroupState::Empty || !self.is_empty() {
            return Err(ErrorCode::NonEmptyGroup);
        }
        self.transition_to(ClassicGroupState::Dead, now);
        Ok(())
    }

    fn transition_to(&mut self, state: ClassicGroupState, now: Now) {
        self.state = state;
        self.state_since = now.wall_ms;
        if state != ClassicGroupState::PreparingRebalance {
            self.join = None;
        }
        if state != ClassicGroupState::CompletingRebalance {
            self.sync_deadline = None;
            self.storing = false;
        }
    }

    /// The next time at which [`ClassicGroup::on_time`] has something to do.
    pub fn next_deadline(&self) -> Option<i64> {
        let sessions = self.members.values().filter(|member| !member.awaits_reply());
        let sessions = sessions.map(|member| member.deadline);
        let phase = self.join.map(|join| join.deadline).into_iter().chain(self.sync_deadline);
        sessions.chain(self.pending_members.values().copied()).chain(phase).min()
    }

    /// Removes members whose session expired, and ends the phases of a rebalance that are over.
    pub fn on_time(&mut self, now: Now, out: &mut Vec<Effect>) {
        self.pending_members.retain(|_, lapses| *lapses > now.steady_ms);
        let silent =
            |member: &&ClassicMember| !member.awaits_reply() && member.deadline <= now.steady_ms;
        let expired: Vec<ByteString> =
            self.members.values().filter(silent).map(|member| member.id.clone()).collect();
        for id in &expired {
            self.remove_member(id, now, out);
        }
        if self.sync_deadline.is_some_and(|deadline| deadline <= now.steady_ms) && !self.storing {
            self.expire_pending_syncs(now, out);
        }
        self.try_complete_join(now, out);
        self.assert_invariants();
    }

    /// Asserts the invariants that cost the same for any number of members. Runs after each
    /// request.
    fn assert_state(&self) {
        assert_eq!(self.join.is_some(), self.state == ClassicGroupState::PreparingRebalance);
        assert_eq!(
            self.sync_deadline.is_some(),
            self.state == ClassicGroupState::CompletingRebalance
        );
        assert!(self.state != ClassicGroupState::Empty || self.members.is_empty());
        assert!(self.state != ClassicGroupState::Stable || !self.members.is_empty());
        assert!(self.leader.as_ref().is_none_or(|leader| self.members.contains_key(leader)));
    }

    /// Asserts all invariants. Too slow to run after each request of a group with thousands of
    /// members.
    fn assert_invariants(&self) {
        self.assert_state();
        assert!(self.static_members.values().all(|id| self.members.contains_key(id)));
        assert!(self.members.values().all(|member| {
            member.joining.is_none() || self.state == ClassicGroupState::PreparingRebalance
        }));
        assert!(self.members.values().all(|member| {
            member.syncing.is_none() || self.state == ClassicGroupState::CompletingRebalance
        }));
    }
}

/// Reads the topics, which come first in every version of `ConsumerProtocolSubscription`.
fn subscribed_topics(metadata: Bytes) -> Option<Vec<ByteString>> {
    let mut input = Cursor::new(metadata);
    input.i16().ok()?;
    let count = usize::try_from(input.i32().ok()?).ok()?;
    let mut topics = Vec::new();
    for _ in 0..count {
        let length = usize::try_from(input.i16().ok()?).ok()?;
        topics.push(ByteString::try_from(input.take(length).ok()?).ok()?);
    }
    Some(topics)
}
