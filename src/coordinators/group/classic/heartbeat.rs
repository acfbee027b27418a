//! Heartbeat: keeps a member's session open, and tells it to rejoin when a rebalance starts.

use bytestring::ByteString;

use super::{ClassicGroup, ClassicGroupState};
use crate::Now;
use klog_base::ErrorCode;

impl ClassicGroup {
    /// Handles a Heartbeat.
    ///
    /// # Errors
    /// REBALANCE_IN_PROGRESS asks the member to rejoin; UNKNOWN_MEMBER_ID, ILLEGAL_GENERATION,
    /// FENCED_INSTANCE_ID.
    pub fn heartbeat(
        &mut self,
        member: &ByteString,
        instance: Option<&ByteString>,
        generation: i32,
        now: Now,
    ) -> Result<(), ErrorCode> {
        self.check_member(member, instance)?;
        self.check_generation(generation)?;
        self.members.get_mut(member).into_iter().for_each(|member| member.renew_session(now));
        match self.state {
            ClassicGroupState::PreparingRebalance => Err(ErrorCode::RebalanceInProgress),
            _ => Ok(()),
        }
    }
}
