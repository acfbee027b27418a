//! LeaveGroup, and the removal of members for any other reason.

use bytestring::ByteString;

use super::{ClassicGroup, ClassicGroupState};
use crate::{Effect, JoinGroupReply, Now, SyncGroupReply};
use klog_base::ErrorCode;

/// A member named in a LeaveGroup.
#[derive(Clone, PartialEq, Debug)]
pub struct LeavingMember {
    /// Empty if the request gives only the `group.instance.id`.
    pub member_id: ByteString,
    /// The `group.instance.id` of a static member (KIP-345).
    pub instance_id: Option<ByteString>,
}

impl ClassicGroup {
    /// Handles one member of a LeaveGroup.
    ///
    /// # Errors
    /// UNKNOWN_MEMBER_ID, FENCED_INSTANCE_ID.
    pub fn leave(
        &mut self,
        leaving: &LeavingMember,
        now: Now,
        out: &mut Vec<Effect>,
    ) -> Result<(), ErrorCode> {
        let LeavingMember { member_id, instance_id } = leaving;
        if instance_id.is_none() && self.pending_members.remove(member_id).is_some() {
            self.try_complete_join(now, out);
            return Ok(());
        }
        let by_instance = instance_id.as_ref().filter(|_| member_id.is_empty());
        let id = by_instance
            .and_then(|instance| self.static_members.get(instance))
            .unwrap_or(member_id)
            .clone();
        self.check_member(&id, instance_id.as_ref())?;
        self.remove_member(&id, now, out);
        self.assert_invariants();
        Ok(())
    }

    /// Removes a member and starts a rebalance among the others.
    pub(super) fn remove_member(&mut self, id: &ByteString, now: Now, out: &mut Vec<Effect>) {
        let Some(member) = self.members.get(id) else { return };
        if let Some(ticket) = member.joining {
            let unknown = JoinGroupReply::failed(ErrorCode::UnknownMemberId, id.clone());
            out.push(Effect::JoinGroupReply(ticket, unknown));
        }
        if let Some(ticket) = member.syncing {
            let unknown = SyncGroupReply::failed(ErrorCode::UnknownMemberId);
            out.push(Effect::SyncGroupReply(ticket, unknown));
        }
        self.drop_member(id);
        match self.state {
            ClassicGroupState::Stable | ClassicGroupState::CompletingRebalance => {
                self.prepare_rebalance(now, out)
            }
            ClassicGroupState::Empty
            | ClassicGroupState::PreparingRebalance
            | ClassicGroupState::Dead => {}
        }
        self.try_complete_join(now, out);
    }

    /// Removes a member without a reply or a rebalance.
    pub(super) fn drop_member(&mut self, id: &ByteString) {
        let Some(member) = self.members.remove(id) else { return };
        if let Some(instance) = member.instance_id {
            self.static_members.remove(&instance);
        }
        if self.leader.as_ref() == Some(id) {
            // As in Kafka, a group with members always has a leader, even one that has not
            // rejoined.
            self.leader = self.members.keys().next().cloned();
        }
    }

    /// Answers every waiting request with REBALANCE_IN_PROGRESS: the group changes its protocol.
    pub fn ask_all_to_rejoin(&mut self, now: Now) -> Vec<Effect> {
        let mut out = Vec::new();
        self.fail_pending_syncs(ErrorCode::RebalanceInProgress, now, &mut out);
        for member in self.members.values_mut() {
            if let Some(ticket) = member.joining.take() {
                let id = member.id.clone();
                let rejoin = JoinGroupReply::failed(ErrorCode::RebalanceInProgress, id);
                out.push(Effect::JoinGroupReply(ticket, rejoin));
            }
        }
        out
    }
}
