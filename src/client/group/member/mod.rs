//! The state of a member of a group: when it joins, which partitions it owns, and which it must
//! revoke. Pure. In the consumer protocol, a [`Reconciler`] drives a cooperative member, and the
//! generation is the member epoch.
//!
//! During a rebalance, the partitions that the program knows of (`owned`) differ from the
//! assignment that the coordinator sent (`target`). [`RebalanceEvent`]s tell the program about the
//! difference. The program confirms a revocation by asking for the next event, and keeps the
//! partitions until then.

mod reconciler;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use bytestring::ByteString;
use tokio::time::Instant;

use super::super::group_offsets::CommittedOffset;
use klog_base::{ErrorCode, TopicPartition};

pub(super) use reconciler::{MemberReport, Reconciler};

/// Longer than any wait of a member.
const FOREVER: Duration = Duration::from_secs(3600);

/// The first heartbeat of a generation comes after this fraction of the interval. The pause then
/// doubles until it is as long as the interval.
const FIRST_HEARTBEAT_DIVISOR: u32 = 32;
/// The minimum of the first pause. If members join one by one, a shorter pause would cause a
/// rebalance for each.
const MIN_HEARTBEAT_PAUSE: Duration = Duration::from_millis(20);

/// The next request of a member.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Step {
    /// JoinGroup, then SyncGroup.
    Join,
    Heartbeat,
    /// LeaveGroup.
    Leave,
    /// No request until this time, unless something changes.
    Wait(Instant),
    /// No request any more.
    Done,
}

/// A change of the program's partitions.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum RebalanceEvent {
    /// Additional partitions with their committed offsets. Empty if a rebalance added none.
    Assigned(Vec<(TopicPartition, Option<CommittedOffset>)>),
    /// The program must give up these partitions. Until it asks for the next event, it may still
    /// commit their offsets.
    Revoked(BTreeSet<TopicPartition>),
    /// Other members may already own these partitions.
    Lost(BTreeSet<TopicPartition>),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum MemberState {
    /// Joins as soon as revocations allow it.
    Unjoined,
    /// A JoinGroup or SyncGroup request is under way.
    Joining,
    /// In the group, with an assignment.
    Stable,
    /// Left after `max.poll.interval.ms`; joins again with the next poll.
    PollTimedOut,
    /// Refused by the coordinator for good.
    Failed,
    /// Closed by the program; leaves the group, or has left.
    Closing,
}

#[derive(Clone, Debug)]
pub(super) struct MemberConfig {
    /// Keeps its partitions during a rebalance (KIP-429).
    pub(super) cooperative: bool,
    /// Sends no request to leave, as a classic member with a `group.instance.id` (KIP-345).
    pub(super) is_static: bool,
    pub(super) heartbeat_interval: Duration,
    pub(super) max_poll_interval: Duration,
}

#[derive(Debug)]
pub(super) struct Member {
    config: MemberConfig,
    state: MemberState,
    /// Empty until the coordinator assigns one.
    pub(super) id: ByteString,
    /// −1 outside a generation.
    pub(super) generation: i32,
    target: BTreeSet<TopicPartition>,
    owned: BTreeSet<TopicPartition>,
    /// The part of `owned` that the program must give up.
    revoking: BTreeSet<TopicPartition>,
    /// Whether the program has received the [`RebalanceEvent::Revoked`] for `revoking`.
    is_revocation_announced: bool,
    lost: BTreeSet<TopicPartition>,
    /// The id and generation in which the member lost its partitions, until the next assignment.
    /// Transactions commit with these, so that the coordinator refuses offsets of lost partitions.
    pub(super) lost_as: Option<(ByteString, i32)>,
    /// Committed offsets of partitions that are in `target` but not yet in `owned`.
    committed: BTreeMap<TopicPartition, Option<CommittedOffset>>,
    /// Whether an `Assigned` event is due, even if it is empty.
    is_assignment_due: bool,
    rejoin: bool,
    claimed: BTreeSet<TopicPartition>,
    /// The last assignment with its generation, for sticky assignors.
    pub(super) last_assignment: (i32, BTreeSet<TopicPartition>),
    polled_at: Instant,
    polling: bool,
    retry_at: Option<Instant>,
    heartbeat_at: Instant,
    /// Time between the last heartbeat and the next.
    heartbeat_pause: Duration,
    /// The error code that ended the membership.
    pub(super) failed: Option<ErrorCode>,
}

impl Member {
    pub(super) fn new(config: MemberConfig, now: Instant) -> Member {
        Member {
            heartbeat_pause: config.heartbeat_interval,
            config,
            state: MemberState::Unjoined,
            id: ByteString::new(),
            generation: -1,
            target: BTreeSet::new(),
            owned: BTreeSet::new(),
            revoking: BTreeSet::new(),
            is_revocation_announced: false,
            lost: BTreeSet::new(),
            lost_as: None,
            committed: BTreeMap::new(),
            is_assignment_due: false,
            rejoin: false,
            claimed: BTreeSet::new(),
            last_assignment: (-1, BTreeSet::new()),
            polled_at: now,
            polling: false,
            retry_at: None,
            heartbeat_at: now,
            failed: None,
        }
    }

    /// Returns the request that is due now.
    pub(super) fn step(&mut self, now: Instant) -> Step {
        let poll_by = self.polled_at + self.config.max_poll_interval;
        if matches!(self.state, MemberState::Unjoined | MemberState::Stable)
            && !self.polling
            && now >= poll_by
        {
            tracing::warn!(
                after = ?self.config.max_poll_interval,
                "no poll within max.poll.interval.ms; leaving the group until the next poll",
            );
            self.lose_partitions();
            self.state = MemberState::PollTimedOut;
        }
        let idle = if self.polling { now + FOREVER } else { poll_by };
        match self.state {
            // Until the session expires, a static member's partitions stay reserved for it.
            MemberState::PollTimedOut if self.config.is_static => Step::Wait(now + FOREVER),
            MemberState::Closing if self.config.is_static => Step::Done,
            MemberState::PollTimedOut | MemberState::Closing if !self.id.is_empty() => Step::Leave,
            MemberState::Closing => Step::Done,
            MemberState::PollTimedOut | MemberState::Failed | MemberState::Joining => {
                Step::Wait(now + FOREVER)
            }
            MemberState::Unjoined | MemberState::Stable => {
                match self.retry_at.filter(|at| *at > now) {
                    Some(at) => Step::Wait(at),
                    None => self.step_as_member(now, idle),
                }
            }
        }
    }

    fn step_as_member(&mut self, now: Instant, idle: Instant) -> Step {
        if self.state == MemberState::Stable && self.rejoin && self.revoking.is_empty() {
            self.state = MemberState::Unjoined;
        }
        if self.state == MemberState::Unjoined {
            if !self.config.cooperative && !self.owned.is_empty() && !self.is_revocation_announced {
                self.revoking.clone_from(&self.owned);
            }
            if self.config.cooperative || self.owned.is_empty() {
                return Step::Join;
            }
        }
        if self.generation < 0 {
            return Step::Wait(idle);
        }
        if now < self.heartbeat_at {
            return Step::Wait(self.heartbeat_at.min(idle));
        }
        self.heartbeat_pause = (self.heartbeat_pause * 2).min(self.config.heartbeat_interval);
        self.heartbeat_at = now + self.heartbeat_pause;
        Step::Heartbeat
    }

    /// Starts a join, and returns the partitions to send as owned. `None` if the program has closed
    /// the member since [`Step::Join`].
    pub(super) fn on_join(&mut self) -> Option<BTreeSet<TopicPartition>> {
        if self.state != MemberState::Unjoined {
            return None;
        }
        self.state = MemberState::Joining;
        self.rejoin = false;
        if !self.config.cooperative {
            self.target.clear();
            self.committed.clear();
            self.is_assignment_due = false;
        }
        self.claimed = self.owned.union(&self.target).cloned().collect();
        Some(self.claimed.clone())
    }

    pub(super) fn is_joining(&self) -> bool {
        self.state == MemberState::Joining
    }

    /// Handles a successful JoinGroup response. SyncGroup is next.
    pub(super) fn on_joined(&mut self, id: ByteString, generation: i32) {
        (self.id, self.generation) = (id, generation);
    }

    /// Handles MEMBER_ID_REQUIRED: the member must join again with this id (KIP-394).
    pub(super) fn on_member_id(&mut self, id: ByteString) {
        self.id = id;
        self.set_state(MemberState::Unjoined);
    }

    /// Handles a successful SyncGroup response.
    pub(super) fn on_synced(&mut self, assignment: BTreeSet<TopicPartition>, now: Instant) {
        // Rebalances come in quick succession: members often start together, and partitions that a
        // cooperative member revokes are assigned in the next rebalance. So heartbeats begin at a
        // fast rate.
        let interval = self.config.heartbeat_interval;
        self.heartbeat_pause =
            (interval / FIRST_HEARTBEAT_DIVISOR).max(MIN_HEARTBEAT_PAUSE).min(interval);
        self.heartbeat_at = now + self.heartbeat_pause;
        self.retry_at = None;
        self.committed.retain(|key, _| assignment.contains(key));
        self.last_assignment = (self.generation, assignment.clone());
        if self.config.cooperative {
            let known = if self.is_revocation_announced {
                std::mem::take(&mut self.revoking)
            } else {
                BTreeSet::new()
            };
            self.revoking = self.owned.difference(&assignment).cloned().chain(known).collect();
            // Partitions that were taken away are assigned to others in another rebalance.
            self.rejoin |= self.claimed.difference(&assignment).next().is_some();
        }
        self.target = assignment;
        self.is_assignment_due = true;
        self.set_state(MemberState::Stable);
    }

    /// Handles the error code of a JoinGroup, SyncGroup, Heartbeat or OffsetCommit response.
    pub(super) fn on_refused(&mut self, code: ErrorCode, retry_at: Instant) {
        use ErrorCode as E;
        match code {
            E::RebalanceInProgress => self.set_state(MemberState::Unjoined),
            E::UnknownMemberId | E::IllegalGeneration => {
                self.lose_partitions();
                if code == E::UnknownMemberId {
                    self.id = ByteString::new();
                }
                self.set_state(MemberState::Unjoined);
            }
            code if code.is_retriable() => self.on_no_response(retry_at),
            code => {
                self.lose_partitions();
                self.failed = Some(code);
                self.set_state(MemberState::Failed);
            }
        }
    }

    /// Handles a request that got no response, or a retriable error: the member tries again at
    /// `retry_at`.
    pub(super) fn on_no_response(&mut self, retry_at: Instant) {
        self.retry_at = Some(retry_at);
        self.heartbeat_at = retry_at;
        if self.state == MemberState::Joining {
            self.state = MemberState::Unjoined;
        }
    }

    /// Handles a successful Heartbeat response.
    pub(super) fn on_heartbeat(&mut self) {
        self.retry_at = None;
    }

    /// Handles the end of LeaveGroup, successful or not.
    pub(super) fn on_left(&mut self) {
        self.id = ByteString::new();
        self.generation = -1;
    }

    /// Joins again as soon as possible, because the subscribed topics changed.
    pub(super) fn request_rebalance(&mut self) {
        self.rejoin = true;
    }

    /// Makes the next heartbeat due no later than `at`.
    pub(super) fn request_heartbeat(&mut self, at: Instant) {
        self.heartbeat_at = self.heartbeat_at.min(at);
    }

    /// Makes the member leave the group. A static member only stops.
    pub(super) fn close(&mut self) {
        self.state = MemberState::Closing;
    }

    /// Whether the next poll completes a revocation.
    pub(super) fn is_revoking(&self) -> bool {
        self.is_revocation_announced
    }

    pub(super) fn is_closing(&self) -> bool {
        self.state == MemberState::Closing
    }

    /// Whether the member cannot continue without a poll.
    pub(super) fn waits_for_poll(&self) -> bool {
        self.is_revocation_announced || self.state == MemberState::PollTimedOut
    }

    /// Starts a poll. Completes an announced revocation and returns its partitions.
    pub(super) fn on_poll(&mut self) -> BTreeSet<TopicPartition> {
        self.polling = true;
        if self.state == MemberState::PollTimedOut {
            self.state = MemberState::Unjoined;
        }
        if !self.is_revocation_announced {
            return BTreeSet::new();
        }
        self.is_revocation_announced = false;
        let given = std::mem::take(&mut self.revoking);
        self.owned.retain(|key| !given.contains(key));
        given
    }

    /// Ends a poll.
    pub(super) fn on_poll_end(&mut self, now: Instant) {
        (self.polling, self.polled_at) = (false, now);
    }

    /// The next change that the program must know of.
    pub(super) fn next_event(&mut self) -> Option<RebalanceEvent> {
        if !self.lost.is_empty() {
            return Some(RebalanceEvent::Lost(std::mem::take(&mut self.lost)));
        }
        if self.is_revocation_announced {
            return None;
        }
        if !self.revoking.is_empty() {
            self.is_revocation_announced = true;
            return Some(RebalanceEvent::Revoked(self.revoking.clone()));
        }
        if !self.is_assignment_due
            || self.target.difference(&self.owned).any(|k| !self.committed.contains_key(k))
        {
            return None;
        }
        (self.is_assignment_due, self.lost_as) = (false, None);
        let added = std::mem::take(&mut self.committed);
        self.owned.extend(added.keys().cloned());
        Some(RebalanceEvent::Assigned(added.into_iter().collect()))
    }

    /// Assigned partitions whose committed offsets are still to be fetched.
    pub(super) fn partitions_without_offset(&self) -> BTreeSet<TopicPartition> {
        let new = self.target.difference(&self.owned);
        new.filter(|key| !self.committed.contains_key(key)).cloned().collect()
    }

    /// Sets the committed offset of an assigned partition.
    pub(super) fn on_committed(
        &mut self,
        key: &TopicPartition,
        committed: Option<CommittedOffset>,
    ) {
        if self.target.contains(key) && !self.owned.contains(key) {
            self.committed.insert(key.clone(), committed);
        }
    }

    pub(super) fn owns(&self, key: &TopicPartition) -> bool {
        self.owned.contains(key)
    }

    #[cfg(test)]
    pub(super) fn next_event_is_loss(&self) -> bool {
        !self.lost.is_empty()
    }

    fn set_state(&mut self, state: MemberState) {
        if self.state != MemberState::Closing {
            self.state = state;
        }
    }

    /// Loses all partitions, and the generation.
    fn lose_partitions(&mut self) {
        if !self.owned.is_empty() {
            self.lost_as = Some((self.id.clone(), self.generation));
        }
        self.lose(&|_| true);
        (self.is_assignment_due, self.rejoin) = (false, false);
        self.generation = -1;
    }

    /// Loses partitions at once. A revocation that is already announced still completes with the
    /// next poll.
    fn lose(&mut self, is_lost: &dyn Fn(&TopicPartition) -> bool) {
        if !self.is_revocation_announced {
            self.revoking.retain(|key| !is_lost(key));
        }
        let lost = self.owned.iter().filter(|key| is_lost(key) && !self.revoking.contains(key));
        self.lost.extend(lost.cloned());
        self.owned.retain(|key| !is_lost(key));
        self.target.retain(|key| !is_lost(key));
        self.committed.retain(|key, _| !is_lost(key));
    }
}
