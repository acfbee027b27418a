//! One replica of a partition: its log and its role. A leader knows how far each follower
//! is, and decides the high watermark and which replicas are in sync. A follower appends what its
//! leader has, and truncates what its leader never had.
//!
//! The module has no lock, no task, no socket and no clock. The controller decides who leads
//! ([`Assignment`]) and confirms each change of the in-sync replicas ([`IsrChange`]).

#![cfg_attr(not(test), warn(clippy::disallowed_methods, clippy::disallowed_types))]

mod append;
mod assignment;
mod comparison;
mod fate;
mod fetch;
mod follower;
mod future;
mod isr_change;
mod leader;
mod quota;
#[cfg(test)]
mod tests;

pub use self::fate::{Cause, Fate, Standing, Unopened};
pub use append::AppendError;
pub use assignment::Assignment;
pub use comparison::{Compared, Comparison};
pub use fetch::{Reader, check_epoch};
pub use follower::{Applied, ApplyError, FetchPosition, LeaderData};
pub use future::{CopyStep, FutureReplica, LogBounds};
pub use isr_change::{IsrAnswer, IsrChange};
pub use leader::{Followers, Leader, NotAReplica, ReplicaFetch, ReplicationLimits};
pub use quota::ReplicationQuota;

use klog_base::{ErrorCode, LeaderEpoch, Offset, Protection};
use klog_log::{Log, StorageError};

/// A replica of a partition.
#[derive(Debug)]
pub struct Replica {
    /// The id of this broker.
    id: i32,
    pub log: Log,
    role: Role,
    /// See [`Replica::doubt`].
    is_doubted: bool,
    /// The election that takes effect after a [`Comparison`].
    elected: Option<Assignment>,
    compared_in: Option<LeaderEpoch>,
}

#[derive(Debug)]
pub enum Role {
    Leader(Leader),
    /// Follows `leader`: -1 while there is none, and this broker during a [`Comparison`].
    Follower {
        leader: i32,
        epoch: LeaderEpoch,
        partition_epoch: i32,
    },
}

/// The effect of a decision of the controller.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Transition {
    /// The decision is older than the known one, or does not concern the role.
    None,
    /// This broker leads the partition from now on, or in a new epoch.
    Leads,
    /// This broker follows another leader, or the same one in a new epoch.
    Follows,
    /// This broker is elected, and leads after a [`Comparison`] with the other replicas.
    Compares,
}

impl Replica {
    /// A replica that follows nobody until its first assignment.
    ///
    /// The log has the last high watermark that is known from before the start. It may be behind,
    /// but not ahead: the other replicas may have replaced the records above it.
    pub fn new(id: i32, log: Log) -> Replica {
        let role =
            Role::Follower { leader: -1, epoch: LeaderEpoch::ZERO, partition_epoch: i32::MIN };
        Replica { id, log, role, is_doubted: false, elected: None, compared_in: None }
    }

    /// The id of this broker.
    pub fn id(&self) -> i32 {
        self.id
    }

    pub fn role(&self) -> &Role {
        &self.role
    }

    /// The leader's state, if this broker leads the partition.
    pub fn leader(&self) -> Option<&Leader> {
        match &self.role {
            Role::Leader(leader) => Some(leader),
            Role::Follower { .. } => None,
        }
    }

    pub fn leader_epoch(&self) -> LeaderEpoch {
        match &self.role {
            Role::Leader(leader) => leader.epoch(),
            Role::Follower { epoch, .. } => *epoch,
        }
    }

    /// Whether this leader serves nothing before it has read its manifest: its log has never had a
    /// record, but the bucket may have some, after a restore or the loss of a disk.
    #[inline]
    pub fn awaits_bucket(&self) -> bool {
        let log = &self.log;
        log.is_tiered()
            && log.end() == Offset::ZERO
            && self.leader().is_some_and(|leader| {
                let is_new = leader.epoch() == LeaderEpoch::ZERO
                    && !self.is_doubted
                    && log.config().tiering.source.is_none();
                !is_new && log.bucket_opened_in() != Some(leader.epoch())
            })
    }

    fn partition_epoch(&self) -> i32 {
        match &self.role {
            Role::Leader(leader) => leader.partition_epoch(),
            Role::Follower { partition_epoch, .. } => *partition_epoch,
        }
    }

    /// Applies a decision of the controller. `now_ms` is a steady clock.
    ///
    /// # Errors
    /// The disk failed. The replica has its old role then.
    pub fn assign(&mut self, new: &Assignment, now_ms: i64) -> Result<Transition, StorageError> {
        if new.partition_epoch < self.partition_epoch() {
            return Ok(Transition::None);
        }
        let is_new_epoch =
            new.leader_epoch > self.leader_epoch() || self.partition_epoch() == i32::MIN;
        self.elected = self.has_to_compare(new).then(|| new.clone());
        self.is_doubted &= new.leader == self.id || new.leader < 0 || !new.isr.contains(&self.id);
        if new.leader == self.id && self.elected.is_none() {
            let known = match &mut self.role {
                Role::Leader(leader) if !is_new_epoch => {
                    leader.update(new);
                    true
                }
                _ => false,
            };
            if !known {
                // A follower in a later epoch asks for the end of this one, also if it has no
                // records.
                self.log.begin_epoch(new.leader_epoch)?;
                self.role = Role::Leader(Leader::new(self.id, new, self.log.end(), now_ms));
            }
            match new.replicas == [self.id] {
                true => self.log.commit_to_end(),
                false => self.log.set_high_watermark(self.log.high_watermark()),
            }
            return Ok(if known { Transition::None } else { Transition::Leads });
        }
        let (was, leader) = match &self.role {
            Role::Leader(_) => (None, new.leader),
            Role::Follower { leader, .. } => (Some(*leader), new.leader),
        };
        self.log.set_high_watermark(self.log.high_watermark());
        if is_new_epoch && self.log.latest_epoch().is_none() {
            // Without epochs the leader cannot tell where the logs part.
            self.log.truncate_to(self.log.high_watermark())?;
        }
        self.role = Role::Follower {
            leader,
            epoch: new.leader_epoch,
            partition_epoch: new.partition_epoch,
        };
        let changed = is_new_epoch || was != Some(leader);
        Ok(match changed {
            true if leader == self.id => Transition::Compares,
            true => Transition::Follows,
            false => Transition::None,
        })
    }

    /// Raises the high watermark as far as the followers allow. Returns whether it rose.
    pub fn advance(&mut self, limits: &ReplicationLimits, followers: &impl Followers) -> bool {
        let Role::Leader(leader) = &self.role else { return false };
        if leader.is_alone() {
            return false; // the log's high watermark is its end
        }
        let (current, end) = (self.log.high_watermark(), self.log.end());
        let next = leader.high_watermark(end, current, limits, followers);
        if next > current {
            self.log.set_high_watermark(next);
        }
        next > current
    }

    /// Notes how far a follower is. The caller has found that its fetch offset is in this log and
    /// has not diverged.
    ///
    /// # Errors
    /// NOT_LEADER_OR_FOLLOWER; UNKNOWN_LEADER_EPOCH if the sender is no replica as far as this
    /// leader knows.
    pub fn fetched(&mut self, fetch: &ReplicaFetch) -> Result<(), ErrorCode> {
        let end = self.log.end();
        let Role::Leader(leader) = &mut self.role else {
            return Err(ErrorCode::NotLeaderOrFollower);
        };
        leader.fetched(fetch, end).map_err(|NotAReplica| ErrorCode::UnknownLeaderEpoch)
    }

    /// The next change of the in-sync replicas to ask the controller for, unless one is under way.
    pub fn next_isr_change(
        &mut self,
        limits: &ReplicationLimits,
        followers: &impl Followers,
    ) -> Option<IsrChange> {
        let (end, high_watermark) = (self.log.end(), self.log.high_watermark());
        let Role::Leader(leader) = &mut self.role else { return None };
        leader.next_change(end, high_watermark, limits, followers)
    }

    /// Takes the controller's answer to an [`IsrChange`].
    pub fn isr_answered(&mut self, asked: &IsrChange, answer: IsrAnswer) {
        if let Role::Leader(leader) = &mut self.role {
            leader.answered(asked, answer);
        }
    }

    /// Compares a reader's last epoch with this log (KIP-595). Returns the largest epoch up to it
    /// with its end offset, if the reader's log has parted from this one before `offset`.
    ///
    /// # Errors
    /// OFFSET_OUT_OF_RANGE: the epoch is above all known ones, or the offset below the log start.
    pub fn divergence(
        &self,
        last_epoch: LeaderEpoch,
        offset: Offset,
    ) -> Result<Option<(LeaderEpoch, Offset)>, ErrorCode> {
        let (epoch, end) = self.epoch_end(last_epoch).ok_or(ErrorCode::OffsetOutOfRange)?;
        if offset < self.log.start() {
            return Err(ErrorCode::OffsetOutOfRange);
        }
        let parted = epoch != last_epoch || end < offset;
        Ok((parted && !Protection::Divergence.is_off()).then_some((epoch, end)))
    }

    /// The largest epoch up to `wanted`, with its end offset. The leader's own epoch ends with the
    /// log; `None` if `wanted` is above it.
    pub fn epoch_end(&self, wanted: LeaderEpoch) -> Option<(LeaderEpoch, Offset)> {
        let (own, log) = (self.leader_epoch(), &self.log);
        match wanted.cmp(&own) {
            std::cmp::Ordering::Greater => None,
            std::cmp::Ordering::Equal => Some((wanted, log.end())),
            std::cmp::Ordering::Less => {
                let from_log_end = || (log.latest_epoch().unwrap_or(wanted), log.end());
                Some(log.epoch_end(wanted).unwrap_or_else(from_log_end))
            }
        }
    }
}
