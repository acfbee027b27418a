//! The checks of a fetch, before any record is read.

use std::cmp::Ordering;

use super::{Replica, Role};
use klog_base::{ErrorCode, LeaderEpoch};

/// The sender of a fetch.
#[derive(Clone, Copy, Debug)]
pub enum Reader {
    Follower(i32),
    /// A consumer that reads only from leaders.
    OldConsumer,
    /// A consumer that may read from followers (KIP-392).
    Consumer,
}

/// Compares the leader epoch that a client knows with the replica's (KIP-320). -1: the client knows
/// none.
///
/// # Errors
/// FENCED_LEADER_EPOCH for an older epoch, UNKNOWN_LEADER_EPOCH for a newer one.
pub fn check_epoch(own: LeaderEpoch, known: i32) -> Result<(), ErrorCode> {
    match known.cmp(&own.get()) {
        _ if known < 0 => Ok(()),
        Ordering::Less => Err(ErrorCode::FencedLeaderEpoch),
        Ordering::Equal => Ok(()),
        Ordering::Greater => Err(ErrorCode::UnknownLeaderEpoch),
    }
}

impl Replica {
    /// Checks that this replica serves a reader that knows the leader epoch `known`.
    ///
    /// # Errors
    /// NOT_LEADER_OR_FOLLOWER; as [`check_epoch`].
    pub fn check_reader(&self, reader: Reader, known: i32) -> Result<(), ErrorCode> {
        check_epoch(self.leader_epoch(), known)?;
        match (&self.role, reader) {
            _ if self.awaits_bucket() => Err(ErrorCode::NotLeaderOrFollower),
            // The leader may not know the replica yet. As in Kafka, the error makes it retry.
            (Role::Leader(leader), Reader::Follower(id)) if !leader.has_follower(id) => match known
            {
                ..0 => Err(ErrorCode::NotLeaderOrFollower),
                _ => Err(ErrorCode::UnknownLeaderEpoch),
            },
            (Role::Leader(_), _) | (_, Reader::Consumer) => Ok(()),
            // An elected replica compares its log with this one before it leads.
            (Role::Follower { leader, .. }, Reader::Follower(id))
                if *leader == id && known >= 0 =>
            {
                Ok(())
            }
            _ => Err(ErrorCode::NotLeaderOrFollower),
        }
    }
}
