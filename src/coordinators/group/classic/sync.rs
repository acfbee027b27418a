//! SyncGroup: the leader sends the assignments, and each member receives its own.

use bytes::Bytes;
use bytestring::ByteString;

use super::{ClassicGroup, ClassicGroupState};
use crate::{Effect, Now, Ticket};
use klog_base::{ErrorCode, HashMap};

#[derive(Clone, PartialEq, Debug)]
pub struct SyncGroup {
    pub member_id: ByteString,
    pub instance_id: Option<ByteString>,
    pub generation: i32,
    /// `None` before v5.
    pub protocol_type: Option<ByteString>,
    /// `None` before v5.
    pub protocol: Option<ByteString>,
    /// Assignments by member id; only the leader sends them.
    pub assignments: HashMap<ByteString, Bytes>,
}

#[derive(Clone, PartialEq, Debug, Default)]
pub struct SyncGroupReply {
    pub error: ErrorCode,
    pub protocol_type: Option<ByteString>,
    pub protocol: Option<ByteString>,
    /// The recipient's assignment.
    pub assignment: Bytes,
}

impl SyncGroupReply {
    pub fn failed(error: ErrorCode) -> SyncGroupReply {
        SyncGroupReply { error, ..SyncGroupReply::default() }
    }
}

impl ClassicGroup {
    /// Handles a SyncGroup. The reply follows as an [`Effect::SyncGroupReply`], now or later.
    pub fn sync(&mut self, sync: SyncGroup, ticket: Ticket, now: Now, out: &mut Vec<Effect>) {
        if let Err(error) = self.try_sync(sync, ticket, now, out) {
            out.push(Effect::SyncGroupReply(ticket, SyncGroupReply::failed(error)));
        }
        self.assert_state();
    }

    fn try_sync(
        &mut self,
        sync: SyncGroup,
        ticket: Ticket,
        now: Now,
        out: &mut Vec<Effect>,
    ) -> Result<(), ErrorCode> {
        self.check_member(&sync.member_id, sync.instance_id.as_ref())?;
        self.check_generation(sync.generation)?;
        let differs =
            |given: &Option<ByteString>, own: &Option<ByteString>| given.is_some() && given != own;
        if differs(&sync.protocol_type, &self.protocol_type)
            || differs(&sync.protocol, &self.protocol)
        {
            return Err(ErrorCode::InconsistentGroupProtocol);
        }
        match self.state {
            ClassicGroupState::Empty | ClassicGroupState::Dead => Err(ErrorCode::UnknownMemberId),
            ClassicGroupState::PreparingRebalance => Err(ErrorCode::RebalanceInProgress),
            ClassicGroupState::Stable => {
                let synced = self.synced(&sync.member_id);
                self.members
                    .get_mut(&sync.member_id)
                    .into_iter()
                    .for_each(|member| member.renew_session(now));
                out.push(Effect::SyncGroupReply(ticket, synced));
                Ok(())
            }
            ClassicGroupState::CompletingRebalance => {
                self.await_assignment(sync, ticket, out);
                Ok(())
            }
        }
    }

    fn await_assignment(&mut self, sync: SyncGroup, ticket: Ticket, out: &mut Vec<Effect>) {
        let leads = self.leader.as_ref() == Some(&sync.member_id);
        if let Some(member) = self.members.get_mut(&sync.member_id)
            && let Some(earlier) = member.syncing.replace(ticket)
        {
            out.push(Effect::SyncGroupReply(
                earlier,
                SyncGroupReply::failed(ErrorCode::RebalanceInProgress),
            ));
        }
        if leads && !self.storing {
            for member in self.members.values_mut() {
                member.assignment = sync.assignments.get(&member.id).cloned().unwrap_or_default();
            }
            self.storing = true;
            out.push(Effect::Store);
        }
    }

    /// Reports the outcome of [`Effect::Store`]. Members receive their assignments only once these
    /// are stored.
    pub fn stored(&mut self, done: Result<(), ErrorCode>, now: Now, out: &mut Vec<Effect>) {
        if self.state != ClassicGroupState::CompletingRebalance || !self.storing {
            return;
        }
        match done {
            Ok(()) => {
                let waiting: Vec<(ByteString, Ticket)> = self
                    .members
                    .values_mut()
                    .filter_map(|member| Some((member.id.clone(), member.syncing.take()?)))
                    .collect();
                self.transition_to(ClassicGroupState::Stable, now);
                for (id, ticket) in waiting {
                    self.members
                        .get_mut(&id)
                        .into_iter()
                        .for_each(|member| member.renew_session(now));
                    out.push(Effect::SyncGroupReply(ticket, self.synced(&id)));
                }
            }
            Err(error) => {
                self.storing = false;
                self.fail_pending_syncs(error, now, out);
                self.prepare_rebalance(now, out);
            }
        }
        self.assert_invariants();
    }

    fn synced(&self, id: &ByteString) -> SyncGroupReply {
        let assignment = self.members.get(id).map(|member| member.assignment.clone());
        SyncGroupReply {
            error: ErrorCode::None,
            protocol_type: self.protocol_type.clone(),
            protocol: self.protocol.clone(),
            assignment: assignment.unwrap_or_default(),
        }
    }

    /// Discards all assignments and answers every waiting SyncGroup with `error`.
    pub(super) fn fail_pending_syncs(&mut self, error: ErrorCode, now: Now, out: &mut Vec<Effect>) {
        if self.state != ClassicGroupState::CompletingRebalance {
            return;
        }
        for member in self.members.values_mut() {
            member.assignment = Bytes::new();
            if let Some(ticket) = member.syncing.take() {
                member.renew_session(now);
                out.push(Effect::SyncGroupReply(ticket, SyncGroupReply::failed(error)));
            }
        }
    }

    /// Removes members that have not sent a SyncGroup in time.
    pub(super) fn expire_pending_syncs(&mut self, now: Now, out: &mut Vec<Effect>) {
        let missing = self.members.values().filter(|member| member.syncing.is_none());
        let late: Vec<ByteString> = missing.map(|member| member.id.clone()).collect();
        late.iter().for_each(|id| self.drop_member(id));
        self.prepare_rebalance(now, out);
    }
}
