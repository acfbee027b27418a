//! Moves a [`Member`] towards the assignment that the coordinator sends in the consumer protocol
//! (KIP-848). Pure.
//!
//! The coordinator gives a partition to another member once a heartbeat omits the partition. So
//! heartbeats list a revoked partition until the program has committed and polled again.

use std::collections::{BTreeMap, BTreeSet};

use bytestring::ByteString;
use tokio::time::Instant;

use super::{Member, MemberState};
use klog_base::{ErrorCode, TopicId, TopicName, TopicPartition, millis};
use klog_wire::consumer_group_heartbeat::ConsumerGroupHeartbeatResponse;

/// The member epoch of a heartbeat that joins the group.
const JOIN: i32 = 0;

/// The parts of a heartbeat that a member sends only after a change or an error.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(in crate::group) struct MemberReport {
    pub topics: BTreeSet<TopicName>,
    pub owned: BTreeSet<(TopicId, i32)>,
}

#[derive(Debug, Default)]
pub(in crate::group) struct Reconciler {
    /// The member keeps its id when it joins again (KIP-1082).
    member_id: ByteString,
    /// Includes topics that have left the subscription, because the member may still own them.
    topic_ids: BTreeMap<TopicName, TopicId>,
    assignment: BTreeSet<(TopicId, i32)>,
    /// Whether the member has had an assignment, even an empty one, since it joined.
    is_synced: bool,
    reported: Option<MemberReport>,
}

impl Reconciler {
    pub(crate) fn new(member_id: ByteString) -> Reconciler {
        Reconciler { member_id, ..Reconciler::default() }
    }

    /// Learns a topic's id. The partitions of a recreated topic are lost, not revoked: a commit of
    /// their offsets would skip records of the new topic.
    pub(crate) fn on_topic(&mut self, member: &mut Member, topic: &TopicName, id: TopicId) {
        if self.topic_ids.insert(topic.clone(), id).is_some_and(|known| known != id) {
            member.lose(&|key| key.topic == *topic);
        }
    }

    /// Applies the assignment, and makes a heartbeat due if the coordinator lacks a change. Returns
    /// false if the assignment has an unknown topic id.
    pub(crate) fn reconcile(
        &mut self,
        member: &mut Member,
        topics: &BTreeSet<TopicName>,
        now: Instant,
    ) -> bool {
        // A heartbeat reports a changed subscription.
        member.rejoin = false;
        if member.state != MemberState::Stable {
            return true;
        }
        let mut target = BTreeSet::new();
        for (topic, id) in &self.topic_ids {
            let partitions = self.assignment.range((*id, 0)..=(*id, i32::MAX));
            target.extend(partitions.filter_map(|(_, at)| TopicPartition::new(topic, *at)));
        }
        let is_resolved = target.len() == self.assignment.len();
        if !is_resolved {
            // A program that reads to the end must not mistake a part for the whole assignment.
            target.retain(|key| member.target.contains(key));
        }
        let has_changed = target != member.target || (is_resolved && !self.is_synced);
        // An announced revocation must not grow without an event.
        if has_changed && !member.is_revocation_announced {
            self.is_synced = true;
            member.on_synced(target, now);
        }
        if self.reported != Some(self.report(member, topics)) {
            member.request_heartbeat(now);
        }
        is_resolved
    }

    fn report(&self, member: &Member, topics: &BTreeSet<TopicName>) -> MemberReport {
        let mut owned = self.assignment.clone();
        for key in member.owned.iter().chain(&member.target) {
            owned.extend(self.topic_ids.get(&key.topic).map(|id| (*id, key.partition.get())));
        }
        MemberReport { topics: topics.clone(), owned }
    }

    /// Starts a heartbeat. Returns the member epoch, and the report unless the coordinator has it.
    pub(crate) fn on_request(
        &mut self,
        member: &mut Member,
        topics: &BTreeSet<TopicName>,
    ) -> (i32, Option<MemberReport>) {
        if member.on_join().is_some() {
            member.id = self.member_id.clone();
            self.assignment.clear();
            (self.is_synced, self.reported) = (false, None);
        }
        let report = Some(self.report(member, topics));
        let is_news = std::mem::replace(&mut self.reported, report.clone()) != report;
        (member.generation.max(JOIN), report.filter(|_| is_news))
    }

    /// Handles a successful heartbeat.
    pub(crate) fn on_response(
        &mut self,
        member: &mut Member,
        response: ConsumerGroupHeartbeatResponse,
        now: Instant,
    ) {
        // A refused commit may have ended the membership in the meantime.
        if !matches!(member.state, MemberState::Joining | MemberState::Stable) {
            return;
        }
        if let Some(id) = response.member_id.filter(|id| !id.is_empty()) {
            self.member_id = id;
        }
        member.on_joined(self.member_id.clone(), response.member_epoch);
        member.on_heartbeat();
        member.state = MemberState::Stable;
        let interval = millis(response.heartbeat_interval_ms.max(1));
        member.config.heartbeat_interval = interval;
        member.request_heartbeat(now + interval);
        if let Some(assignment) = response.assignment {
            self.assignment.clear();
            for topic in assignment.topic_partitions {
                self.assignment.extend(topic.partitions.iter().map(|at| (topic.topic_id, *at)));
            }
        }
    }

    /// Handles a heartbeat that the coordinator has refused with `code`, or has not answered.
    pub(crate) fn on_error(
        &mut self,
        member: &mut Member,
        code: Option<ErrorCode>,
        retry_at: Instant,
    ) {
        use ErrorCode as E;
        self.reported = None;
        // For a join, GROUP_ID_NOT_FOUND means a group of another type.
        let is_group_gone = code == Some(E::GroupIdNotFound) && !member.is_joining();
        match code {
            _ if member.state == MemberState::Failed => {}
            Some(E::FencedMemberEpoch) => member.on_refused(E::IllegalGeneration, retry_at),
            _ if is_group_gone => member.on_refused(E::UnknownMemberId, retry_at),
            // A member that owns partitions cannot join again, as a classic one would.
            None | Some(E::RebalanceInProgress) => {}
            Some(code) => member.on_refused(code, retry_at),
        }
        member.on_no_response(retry_at);
    }
}

#[cfg(test)]
#[path = "reconciler_tests.rs"]
mod tests;
