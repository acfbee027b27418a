//! Members of the classic protocol in a consumer group, during a migration between the two
//! protocols (KIP-848). JoinGroup, SyncGroup and Heartbeat become steps of the consumer protocol; a
//! member's generation is its epoch.

use bytes::Bytes;
use bytestring::ByteString;

use super::member::{ClassicMemberInfo, ConsumerMemberMetadata, MemberState};
use super::topic_ids::{by_id, by_name};
use super::{ConsumerGroup, ConsumerGroupRecord, ConsumerMember, Topics};
use crate::assignor::PartitionsById;
use crate::{
    ClassicGroupSettings, JoinGroup, JoinGroupReply, LeavingMember, Now, SyncGroup, SyncGroupReply,
};
use klog_assignment::protocol::{Assignment, CONSUMER, Subscription};
use klog_base::ErrorCode;

impl ConsumerGroup {
    /// Handles a JoinGroup. The records in `out` have to be stored before the reply is sent.
    pub fn join(
        &mut self,
        join: JoinGroup,
        bounds: &ClassicGroupSettings,
        topics: &dyn Topics,
        now: Now,
        out: &mut Vec<ConsumerGroupRecord>,
    ) -> JoinGroupReply {
        let sent_id = join.member_id.clone();
        match self.try_join(join, bounds, topics, now, out) {
            Ok(joined) => joined,
            Err((code, id)) => JoinGroupReply::failed(code, id.unwrap_or(sent_id)),
        }
    }

    fn try_join(
        &mut self,
        join: JoinGroup,
        bounds: &ClassicGroupSettings,
        topics: &dyn Topics,
        now: Now,
        out: &mut Vec<ConsumerGroupRecord>,
    ) -> Result<JoinGroupReply, (ErrorCode, Option<ByteString>)> {
        let fail = |code| (code, None);
        let sessions = bounds.min_session_timeout_ms..=bounds.max_session_timeout_ms;
        if !sessions.contains(&join.session_timeout_ms) {
            return Err(fail(ErrorCode::InvalidSessionTimeout));
        }
        let subscription =
            self.parse_subscription(&join).ok_or(fail(ErrorCode::InconsistentGroupProtocol))?;
        let is_new = join.member_id.is_empty();
        if is_new && join.requires_known_member_id && join.instance_id.is_none() {
            return Err((ErrorCode::MemberIdRequired, Some(join.new_member_id)));
        }
        let id = if is_new { join.new_member_id.clone() } else { join.member_id.clone() };
        let is_new_member = self
            .find_or_add_classic_member(&id, is_new, join.instance_id.as_ref(), out)
            .map_err(fail)?;
        let before = self.persisted.members.get(&id).map(|member| member.metadata.topics.clone());
        let metadata = ConsumerMemberMetadata {
            instance_id: join.instance_id,
            rack_id: subscription.rack_id,
            client_id: join.client_id,
            host: join.host,
            topics: subscription.topics,
            pattern: None,
            rebalance_timeout_ms: join.rebalance_timeout_ms,
            assignor: None,
            classic: Some(ClassicMemberInfo {
                session_timeout_ms: join.session_timeout_ms,
                protocols: join.protocols,
            }),
        };
        let changed = is_new_member || before.as_ref() != Some(&metadata.topics);
        let protocol = metadata.classic.as_ref().and_then(|classic| classic.protocols.first());
        let protocol = protocol.map(|(name, _)| name.clone());
        if self.persisted.members.get(&id).is_none_or(|member| member.metadata != metadata) {
            self.persist(ConsumerGroupRecord::Member(id.clone(), Some(metadata)), out);
            self.drop_unused_patterns(out);
        }
        let owned = by_id(&subscription.owned, topics);
        let done = self
            .update_member(&id, changed, Some(&owned), true, topics, now, out)
            .map_err(|refused| fail(refused.code))?;
        self.await_sync(&id, now);
        Ok(JoinGroupReply {
            error: ErrorCode::None,
            generation: done.epoch,
            protocol_type: Some(CONSUMER.into()),
            protocol,
            // There is no leader: the coordinator computes the assignments.
            leader: ByteString::new(),
            member_id: id,
            skip_assignment: false,
            members: Vec::new(),
        })
    }

    /// Reads the subscription in a JoinGroup. `None` if the client is not a consumer, if the
    /// subscription is malformed, or if no assignor is common to all classic members.
    fn parse_subscription(&self, join: &JoinGroup) -> Option<Subscription> {
        if join.protocol_type != CONSUMER {
            return None;
        }
        let others: Vec<&ClassicMemberInfo> = self
            .persisted
            .members
            .iter()
            .filter(|(id, _)| **id != join.member_id)
            .filter_map(|(_, member)| member.metadata.classic.as_ref())
            .collect();
        let by_all = |name: &ByteString| {
            others.iter().all(|other| other.protocols.iter().any(|(can, _)| can == name))
        };
        if !join.protocols.iter().any(|(name, _)| by_all(name)) {
            return None;
        }
        Subscription::read(join.protocols.first()?.1.clone()).ok()
    }

    /// Finds the member, or checks that a new one may join. Returns whether the member is new.
    fn find_or_add_classic_member(
        &mut self,
        id: &ByteString,
        is_new: bool,
        instance: Option<&ByteString>,
        out: &mut Vec<ConsumerGroupRecord>,
    ) -> Result<bool, ErrorCode> {
        let holder = instance.and_then(|instance| self.static_members.get(instance)).cloned();
        if let Some(holder) = holder.filter(|holder| holder != id) {
            if !is_new {
                return Err(ErrorCode::FencedInstanceId);
            }
            // A static member that returns takes over its previous membership.
            let Some(old) = self.persisted.members.get(&holder) else { return Ok(true) };
            let old = ConsumerMember::clone(old);
            self.move_member(&holder, id, old, out);
            return Ok(false);
        }
        if self.persisted.members.contains_key(id) {
            return Ok(false);
        }
        if !is_new && instance.is_some() {
            return Err(ErrorCode::UnknownMemberId);
        }
        self.check_new(id).map_err(|refused| refused.code)
    }

    fn await_sync(&mut self, id: &ByteString, now: Now) {
        let Some(deadline) = self.rebalance_deadline(id, now) else { return };
        if let Some(deadlines) = self.deadlines.get_mut(id) {
            (deadlines.rebalance, deadlines.sync) = (None, Some(deadline));
        }
    }

    fn await_join(&mut self, id: &ByteString, now: Now) {
        let Some(deadline) = self.rebalance_deadline(id, now) else { return };
        if let Some(deadlines) = self.deadlines.get_mut(id) {
            deadlines.rebalance.get_or_insert(deadline);
        }
    }

    /// Handles a SyncGroup: returns the member's assignment.
    pub fn sync(&mut self, sync: &SyncGroup, topics: &dyn Topics, now: Now) -> SyncGroupReply {
        self.try_sync(sync, topics, now).unwrap_or_else(SyncGroupReply::failed)
    }

    fn try_sync(
        &mut self,
        sync: &SyncGroup,
        topics: &dyn Topics,
        now: Now,
    ) -> Result<SyncGroupReply, ErrorCode> {
        let id = &sync.member_id;
        let member = self.check_classic_member(id, sync.instance_id.as_ref(), sync.generation)?;
        let revokes = member.current.state == MemberState::UnrevokedPartitions;
        let behind = self.persisted.epoch > member.current.epoch && !revokes;
        let protocols = member.metadata.classic.iter().flat_map(|classic| &classic.protocols);
        let (protocol, protocol_metadata) =
            protocols.into_iter().next().cloned().unwrap_or_default();
        if sync.protocol_type.as_ref().is_some_and(|given| *given != CONSUMER)
            || sync.protocol.as_ref().is_some_and(|given| *given != protocol)
        {
            return Err(ErrorCode::InconsistentGroupProtocol);
        }
        let assignment = encode_assignment(protocol_metadata, &member.current.partitions(), topics);
        if behind {
            self.await_join(id, now);
            return Err(ErrorCode::RebalanceInProgress);
        }
        self.renew_session(id, now);
        if let Some(deadlines) = self.deadlines.get_mut(id) {
            deadlines.sync = None;
        }
        Ok(SyncGroupReply {
            error: ErrorCode::None,
            protocol_type: Some(CONSUMER.into()),
            protocol: Some(protocol),
            assignment,
        })
    }

    /// Handles a Heartbeat of a classic member.
    ///
    /// # Errors
    /// REBALANCE_IN_PROGRESS asks the member to rejoin: there is a new epoch, the member has to
    /// revoke partitions, or partitions that it waits for are free. UNKNOWN_MEMBER_ID,
    /// ILLEGAL_GENERATION, FENCED_INSTANCE_ID.
    pub fn classic_heartbeat(
        &mut self,
        id: &ByteString,
        instance: Option<&ByteString>,
        generation: i32,
        topics: &dyn Topics,
        now: Now,
        out: &mut Vec<ConsumerGroupRecord>,
    ) -> Result<(), ErrorCode> {
        self.check_classic_member(id, instance, generation)?;
        self.renew_session(id, now);
        self.refresh_topics(id, false, topics, now, out);
        let member = self.check_classic_member(id, instance, generation)?;
        let rejoins = member.current.epoch < self.persisted.epoch
            || match member.current.state {
                MemberState::UnrevokedPartitions => true,
                MemberState::UnreleasedPartitions => !self.waits_for_others(id, member),
                MemberState::Stable | MemberState::Unknown(_) => false,
            };
        if rejoins {
            self.await_join(id, now);
            return Err(ErrorCode::RebalanceInProgress);
        }
        Ok(())
    }

    fn waits_for_others(&self, id: &ByteString, member: &ConsumerMember) -> bool {
        member.target.iter().any(|(topic, partitions)| {
            partitions.iter().any(|partition| {
                let owner = self.owners.get(&(*topic, *partition));
                owner.is_some_and(|owner| owner != id)
            })
        })
    }

    /// Handles one member of a LeaveGroup, which an operator may send too.
    ///
    /// # Errors
    /// UNKNOWN_MEMBER_ID, FENCED_INSTANCE_ID.
    pub fn classic_leave(
        &mut self,
        leaving: &LeavingMember,
        out: &mut Vec<ConsumerGroupRecord>,
    ) -> Result<(), ErrorCode> {
        let id = match &leaving.instance_id {
            Some(instance) => {
                let holder = self.static_members.get(instance).ok_or(ErrorCode::UnknownMemberId)?;
                if !leaving.member_id.is_empty() && leaving.member_id != *holder {
                    return Err(ErrorCode::FencedInstanceId);
                }
                holder.clone()
            }
            None => leaving.member_id.clone(),
        };
        if !self.persisted.members.contains_key(&id) {
            return Err(ErrorCode::UnknownMemberId);
        }
        self.remove(&[id], out);
        Ok(())
    }

    /// Finds a classic member and checks its generation.
    fn check_classic_member(
        &self,
        id: &ByteString,
        instance: Option<&ByteString>,
        generation: i32,
    ) -> Result<&ConsumerMember, ErrorCode> {
        if let Some(instance) = instance {
            match self.static_members.get(instance) {
                Some(holder) if holder == id => {}
                Some(_) => return Err(ErrorCode::FencedInstanceId),
                None => return Err(ErrorCode::UnknownMemberId),
            }
        }
        let member =
            self.persisted.members.get(id).filter(|member| member.metadata.classic.is_some());
        let member = member.ok_or(ErrorCode::UnknownMemberId)?;
        match member.current.epoch == generation {
            true => Ok(member),
            false => Err(ErrorCode::IllegalGeneration),
        }
    }
}

/// The member's metadata for this protocol and its target assignment, both encoded for classic
/// clients.
pub(super) fn encode_target(
    member: &ConsumerMember,
    protocol: &ByteString,
    topics: &dyn Topics,
) -> (Bytes, Bytes) {
    let protocols = member.metadata.classic.iter().flat_map(|classic| &classic.protocols);
    let found = protocols.into_iter().find(|(name, _)| name == protocol);
    let protocol_metadata = found.map(|(_, metadata)| metadata.clone()).unwrap_or_default();
    let assignment = encode_assignment(protocol_metadata.clone(), &member.target, topics);
    (protocol_metadata, assignment)
}

/// Encodes an assignment in the version of the consumer protocol that the member uses.
fn encode_assignment(
    protocol_metadata: Bytes,
    partitions: &PartitionsById,
    topics: &dyn Topics,
) -> Bytes {
    let version =
        Subscription::read(protocol_metadata).map_or(0, |subscription| subscription.version);
    let partitions = by_name(partitions, topics);
    Assignment { partitions, ..Assignment::default() }.write(version)
}
