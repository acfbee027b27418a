//! JoinGroup: a rebalance waits until all members have joined, then starts a new generation.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use bytestring::ByteString;

use super::{ClassicGroup, ClassicGroupState, ClassicMember, JoinPhase, SyncGroupReply};
use crate::{Effect, Now, Ticket};
use klog_base::ErrorCode;

#[derive(Clone, PartialEq, Debug)]
pub struct JoinGroup {
    /// Empty for a new member.
    pub member_id: ByteString,
    /// The id for a new member. The caller makes sure that it is unique.
    pub new_member_id: ByteString,
    pub instance_id: Option<ByteString>,
    pub client_id: ByteString,
    pub host: ByteString,
    pub rebalance_timeout_ms: i32,
    pub session_timeout_ms: i32,
    /// `consumer`, `connect` or another protocol type.
    pub protocol_type: ByteString,
    /// The supported assignors, by preference, each with the member's subscription.
    pub protocols: Vec<(ByteString, Bytes)>,
    /// Whether a new member first receives its id and has to join again with it (KIP-394, v4 and
    /// later).
    pub requires_known_member_id: bool,
    /// Whether the client understands `skip_assignment` (v9 and later).
    pub supports_skipping_assignment: bool,
}

/// A member, as the leader learns of it.
#[derive(Clone, PartialEq, Debug)]
pub struct JoinedMember {
    pub id: ByteString,
    pub instance_id: Option<ByteString>,
    /// The member's subscription for the chosen protocol.
    pub metadata: Bytes,
}

#[derive(Clone, PartialEq, Debug, Default)]
pub struct JoinGroupReply {
    pub error: ErrorCode,
    /// −1 with an error.
    pub generation: i32,
    pub protocol_type: Option<ByteString>,
    /// The assignor that the members agreed on.
    pub protocol: Option<ByteString>,
    pub leader: ByteString,
    pub member_id: ByteString,
    /// Tells a static member that returns as leader to keep the present assignments.
    pub skip_assignment: bool,
    /// All members; empty unless the recipient is the leader.
    pub members: Vec<JoinedMember>,
}

impl JoinGroupReply {
    pub fn failed(error: ErrorCode, member_id: ByteString) -> JoinGroupReply {
        JoinGroupReply { error, generation: -1, member_id, ..JoinGroupReply::default() }
    }
}

impl ClassicGroup {
    /// Handles a JoinGroup. The reply follows as an [`Effect::JoinGroupReply`], now or later.
    pub fn join(&mut self, join: JoinGroup, ticket: Ticket, now: Now, out: &mut Vec<Effect>) {
        let member_id = join.member_id.clone();
        if let Err(refusal) = self.try_join(join, ticket, now, out) {
            out.push(Effect::JoinGroupReply(ticket, refusal.into_answer(member_id)));
        }
        self.assert_state();
    }

    fn try_join(
        &mut self,
        join: JoinGroup,
        ticket: Ticket,
        now: Now,
        out: &mut Vec<Effect>,
    ) -> Result<(), Refusal> {
        let sessions = self.config.min_session_timeout_ms..=self.config.max_session_timeout_ms;
        if !sessions.contains(&join.session_timeout_ms) {
            return Err(ErrorCode::InvalidSessionTimeout.into());
        }
        if self.state == ClassicGroupState::Dead {
            return Err(ErrorCode::CoordinatorNotAvailable.into());
        }
        if !self.is_consistent(&join) {
            return Err(ErrorCode::InconsistentGroupProtocol.into());
        }
        if join.member_id.is_empty() {
            self.join_new_member(join, ticket, now, out)
        } else {
            self.join_existing_member(join, ticket, now, out)
        }
    }

    /// Whether all members, this one included, support a common protocol.
    fn is_consistent(&self, join: &JoinGroup) -> bool {
        if join.protocol_type.is_empty() || join.protocols.is_empty() {
            return false;
        }
        let mut others = self.members.values().filter(|member| {
            member.id != join.member_id
                && (join.instance_id.is_none() || member.instance_id != join.instance_id)
        });
        let same_type =
            self.members.is_empty() || self.protocol_type.as_ref() == Some(&join.protocol_type);
        let first = others.next();
        let Some(first) = first else { return same_type };
        let rest: Vec<&ClassicMember> = others.collect();
        let by_all = |name: &ByteString| {
            first.supports(name) && rest.iter().all(|member| member.supports(name))
        };
        same_type && join.protocols.iter().any(|(name, _)| by_all(name))
    }

    fn join_new_member(
        &mut self,
        join: JoinGroup,
        ticket: Ticket,
        now: Now,
        out: &mut Vec<Effect>,
    ) -> Result<(), Refusal> {
        let known =
            join.instance_id.as_ref().and_then(|instance| self.static_members.get(instance));
        if let Some(old) = known.cloned() {
            self.replace_static_member(old, join, ticket, now, out);
            return Ok(());
        }
        self.check_size()?;
        let id = join.new_member_id.clone();
        if join.requires_known_member_id && join.instance_id.is_none() {
            self.pending_members.insert(id.clone(), now.after(i64::from(join.session_timeout_ms)));
            return Err(Refusal { error: ErrorCode::MemberIdRequired, member_id: Some(id) });
        }
        self.add_member(id, join, ticket, now, out);
        Ok(())
    }

    /// Checks `group.max.size`. A member that was only sent its id (KIP-394) does not count.
    fn check_size(&self) -> Result<(), Refusal> {
        match self.members.len() < self.config.max_size {
            true => Ok(()),
            false => Err(ErrorCode::GroupMaxSizeReached.into()),
        }
    }

    fn join_existing_member(
        &mut self,
        join: JoinGroup,
        ticket: Ticket,
        now: Now,
        out: &mut Vec<Effect>,
    ) -> Result<(), Refusal> {
        if self.pending_members.remove(&join.member_id).is_some() {
            self.check_size()?;
            if join.instance_id.is_some() {
                return Err(ErrorCode::UnknownMemberId.into());
            }
            self.add_member(join.member_id.clone(), join, ticket, now, out);
            return Ok(());
        }
        self.check_member(&join.member_id, join.instance_id.as_ref())?;
        let member = &self.members[&join.member_id];
        let is_leader = self.leader.as_ref() == Some(&join.member_id);
        let same = member.protocols == join.protocols;
        match self.state {
            ClassicGroupState::CompletingRebalance if same => {}
            ClassicGroupState::Stable if same && !is_leader => {}
            _ => {
                self.rejoin(join, ticket, now, out);
                return Ok(());
            }
        }
        // The member missed the reply for this generation, so it gets it again.
        let id = join.member_id.clone();
        self.members.get_mut(&id).into_iter().for_each(|member| member.renew_session(now));
        out.push(Effect::JoinGroupReply(ticket, self.joined(&id)));
        Ok(())
    }

    fn rejoin(&mut self, join: JoinGroup, ticket: Ticket, now: Now, out: &mut Vec<Effect>) {
        let Some(member) = self.members.get_mut(&join.member_id) else { return };
        if let Some(previous) = member.joining.take() {
            let lost = JoinGroupReply::failed(ErrorCode::UnknownMemberId, join.member_id.clone());
            out.push(Effect::JoinGroupReply(previous, lost));
        }
        member.rebalance_timeout_ms = join.rebalance_timeout_ms;
        member.session_timeout_ms = join.session_timeout_ms;
        member.protocols = join.protocols;
        member.client_id = join.client_id;
        member.host = join.host;
        member.renew_session(now);
        self.prepare_rebalance(now, out);
        self.await_join(&join.member_id, ticket);
        self.try_complete_join(now, out);
    }

    fn add_member(
        &mut self,
        id: ByteString,
        join: JoinGroup,
        ticket: Ticket,
        now: Now,
        out: &mut Vec<Effect>,
    ) {
        if let Some(instance) = &join.instance_id {
            self.static_members.insert(instance.clone(), id.clone());
        }
        if self.members.is_empty() {
            self.protocol_type = Some(join.protocol_type);
        }
        let mut member = ClassicMember {
            id: id.clone(),
            instance_id: join.instance_id,
            client_id: join.client_id,
            host: join.host,
            rebalance_timeout_ms: join.rebalance_timeout_ms,
            session_timeout_ms: join.session_timeout_ms,
            protocols: join.protocols,
            ..ClassicMember::default()
        };
        member.renew_session(now);
        self.members.insert(id.clone(), member);
        if let Some(phase) = &mut self.join {
            phase.has_new_members = true;
        }
        self.prepare_rebalance(now, out);
        self.await_join(&id, ticket);
        self.try_complete_join(now, out);
    }

    /// Gives the membership of a static member to its successor, which joined with the same
    /// `group.instance.id` (KIP-345).
    fn replace_static_member(
        &mut self,
        old: ByteString,
        join: JoinGroup,
        ticket: Ticket,
        now: Now,
        out: &mut Vec<Effect>,
    ) {
        let Some(mut member) = self.members.remove(&old) else { return };
        let id = join.new_member_id.clone();
        if let Some(previous) = member.joining.take() {
            let fenced = JoinGroupReply::failed(ErrorCode::FencedInstanceId, old.clone());
            out.push(Effect::JoinGroupReply(previous, fenced));
        }
        if let Some(previous) = member.syncing.take() {
            out.push(Effect::SyncGroupReply(
                previous,
                SyncGroupReply::failed(ErrorCode::FencedInstanceId),
            ));
        }
        let chosen = self.protocol.clone().unwrap_or_default();
        let same = member.metadata(&chosen)
            == join
                .protocols
                .iter()
                .find(|(name, _)| *name == chosen)
                .map(|(_, metadata)| metadata.clone())
                .unwrap_or_default();
        let was_leader = self.leader.as_ref() == Some(&old);
        if was_leader {
            self.leader = Some(id.clone());
        }
        if let Some(instance) = &join.instance_id {
            self.static_members.insert(instance.clone(), id.clone());
        }
        member.id = id.clone();
        member.client_id = join.client_id;
        member.host = join.host;
        member.rebalance_timeout_ms = join.rebalance_timeout_ms;
        member.session_timeout_ms = join.session_timeout_ms;
        member.protocols = join.protocols;
        member.renew_session(now);
        self.members.insert(id.clone(), member);
        let keeps_assignments = self.state == ClassicGroupState::Stable
            && same
            && self.select_protocol() == self.protocol;
        if keeps_assignments && (!was_leader || join.supports_skipping_assignment) {
            out.push(Effect::Store);
            let mut joined = self.joined(&id);
            joined.skip_assignment = was_leader;
            out.push(Effect::JoinGroupReply(ticket, joined));
            return;
        }
        self.prepare_rebalance(now, out);
        self.await_join(&id, ticket);
        self.try_complete_join(now, out);
    }

    fn await_join(&mut self, id: &ByteString, ticket: Ticket) {
        if let Some(member) = self.members.get_mut(id) {
            member.joining = Some(ticket);
        }
    }

    /// Starts a rebalance, unless one is waiting for members already.
    pub(crate) fn prepare_rebalance(&mut self, now: Now, out: &mut Vec<Effect>) {
        if self.state == ClassicGroupState::PreparingRebalance {
            return;
        }
        let was_empty = self.state == ClassicGroupState::Empty;
        self.fail_pending_syncs(ErrorCode::RebalanceInProgress, now, out);
        self.transition_to(ClassicGroupState::PreparingRebalance, now);
        let longest = self.longest_rebalance_ms();
        let delay = i64::from(self.config.initial_rebalance_delay_ms);
        self.join = Some(match was_empty {
            true => JoinPhase {
                deadline: now.after(delay.min(longest)),
                extendable_ms: Some((longest - delay).max(0)),
                has_new_members: false,
            },
            false => JoinPhase {
                deadline: now.after(longest),
                extendable_ms: None,
                has_new_members: false,
            },
        });
    }

    fn longest_rebalance_ms(&self) -> i64 {
        self.members
            .values()
            .map(|member| i64::from(member.rebalance_timeout_ms))
            .max()
            .unwrap_or(0)
    }

    /// Ends the join phase once all members have joined or its time is over.
    pub(super) fn try_complete_join(&mut self, now: Now, out: &mut Vec<Effect>) {
        let Some(phase) = self.join else { return };
        let over = phase.deadline <= now.steady_ms;
        let all_there = self.pending_members.is_empty()
            && self.members.values().all(|member| member.joining.is_some());
        if !over && (phase.extendable_ms.is_some() || !all_there) {
            return;
        }
        if let (Some(left), true) =
            (phase.extendable_ms.filter(|left| *left > 0), phase.has_new_members)
        {
            let more = i64::from(self.config.initial_rebalance_delay_ms).min(left);
            if more > 0 {
                self.join = Some(JoinPhase {
                    deadline: now.after(more),
                    extendable_ms: Some(left - more),
                    has_new_members: false,
                });
                return;
            }
        }
        self.complete_join(now, out);
    }

    fn complete_join(&mut self, now: Now, out: &mut Vec<Effect>) {
        // Members that have not rejoined are removed. A static member stays until its session ends.
        let is_late =
            |member: &&ClassicMember| member.joining.is_none() && member.instance_id.is_none();
        let late: Vec<ByteString> =
            self.members.values().filter(is_late).map(|member| member.id.clone()).collect();
        late.iter().for_each(|id| self.drop_member(id));
        let here =
            |id: &ByteString| self.members.get(id).is_some_and(|member| member.joining.is_some());
        if !self.leader.as_ref().is_some_and(here) {
            let next = self.members.values().find(|member| member.joining.is_some());
            self.leader = next.map(|member| member.id.clone());
        }
        if self.leader.is_none() && !self.members.is_empty() {
            // Only absent static members are left: wait for them once more.
            let deadline = now.after(self.longest_rebalance_ms().max(1));
            self.join = Some(JoinPhase { deadline, extendable_ms: None, has_new_members: false });
            return;
        }
        self.generation = self.generation.checked_add(1).unwrap_or(1);
        if self.members.is_empty() {
            self.protocol = None;
            self.transition_to(ClassicGroupState::Empty, now);
            out.push(Effect::Store);
            return;
        }
        self.protocol = self.select_protocol();
        self.transition_to(ClassicGroupState::CompletingRebalance, now);
        self.sync_deadline = Some(now.after(self.longest_rebalance_ms()));
        let ids: Vec<ByteString> = self.members.keys().cloned().collect();
        for id in ids {
            let joined = self.joined(&id);
            let Some(member) = self.members.get_mut(&id) else { continue };
            if let Some(ticket) = member.joining.take() {
                member.renew_session(now);
                out.push(Effect::JoinGroupReply(ticket, joined));
            }
        }
    }

    /// The protocol that all members support and most of them prefer.
    fn select_protocol(&self) -> Option<ByteString> {
        let mut votes: BTreeMap<&ByteString, usize> = BTreeMap::new();
        let first = self.members.values().next()?;
        let common: BTreeSet<&ByteString> = first
            .protocols
            .iter()
            .map(|(name, _)| name)
            .filter(|name| self.members.values().all(|member| member.supports(name)))
            .collect();
        for member in self.members.values() {
            let choice =
                member.protocols.iter().map(|(name, _)| name).find(|name| common.contains(name));
            *votes.entry(choice?).or_default() += 1;
        }
        votes.into_iter().max_by_key(|(_, votes)| *votes).map(|(name, _)| name.clone())
    }

    fn joined(&self, id: &ByteString) -> JoinGroupReply {
        let leads = self.leader.as_ref() == Some(id);
        let protocol = self.protocol.as_deref().unwrap_or_default();
        let member = |member: &ClassicMember| JoinedMember {
            id: member.id.clone(),
            instance_id: member.instance_id.clone(),
            metadata: member.metadata(protocol),
        };
        JoinGroupReply {
            error: ErrorCode::None,
            generation: self.generation,
            protocol_type: self.protocol_type.clone(),
            protocol: self.protocol.clone(),
            leader: self.leader.clone().unwrap_or_default(),
            member_id: id.clone(),
            skip_assignment: false,
            members: if leads { self.members.values().map(member).collect() } else { Vec::new() },
        }
    }
}

struct Refusal {
    error: ErrorCode,
    /// Sent with MEMBER_ID_REQUIRED: the id with which to join again.
    member_id: Option<ByteString>,
}

impl Refusal {
    fn into_answer(self, asked_as: ByteString) -> JoinGroupReply {
        JoinGroupReply::failed(self.error, self.member_id.unwrap_or(asked_as))
    }
}

impl From<ErrorCode> for Refusal {
    fn from(error: ErrorCode) -> Refusal {
        Refusal { error, member_id: None }
    }
}
