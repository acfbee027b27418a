//! Appending as the leader.

use super::{Replica, Role};
use klog_base::{ErrorCode, LeaderEpoch};
use klog_log::{self as log, Log};

/// Why records were not appended, or not acknowledged.
#[derive(Debug, thiserror::Error)]
pub enum AppendError {
    /// Another broker leads the partition, or none does.
    #[error("this broker does not lead the partition")]
    NotLeader,
    #[error("{in_sync} replicas are in sync, but min.insync.replicas is {min}")]
    NotEnoughReplicas { in_sync: usize, min: i32 },
    /// Replicas left after the append. The records may be lost, or committed later.
    #[error("the records were appended, but fewer than min.insync.replicas replicas are in sync")]
    NotEnoughReplicasAfterAppend,
    /// The in-sync replicas did not get the records in time.
    #[error("the replicas did not acknowledge the records in time")]
    TimedOut,
    #[error(transparent)]
    Log(#[from] log::AppendError),
}

impl AppendError {
    /// The error code for a producer.
    pub fn code(&self) -> ErrorCode {
        match self {
            AppendError::NotLeader => ErrorCode::NotLeaderOrFollower,
            AppendError::NotEnoughReplicas { .. } => ErrorCode::NotEnoughReplicas,
            AppendError::NotEnoughReplicasAfterAppend => ErrorCode::NotEnoughReplicasAfterAppend,
            AppendError::TimedOut => ErrorCode::RequestTimedOut,
            AppendError::Log(error) => error.code(),
        }
    }
}

impl Replica {
    /// Appends as the leader, in its epoch.
    ///
    /// # Errors
    /// `NotLeader`, or the error of `append`.
    pub fn append<T>(
        &mut self,
        append: impl FnOnce(&mut Log, LeaderEpoch) -> Result<T, log::AppendError>,
    ) -> Result<T, AppendError> {
        let Role::Leader(leader) = &self.role else { return Err(AppendError::NotLeader) };
        if self.awaits_bucket() {
            return Err(AppendError::NotLeader);
        }
        Ok(append(&mut self.log, leader.epoch())?)
    }

    /// Checks that records can be committed: `min.insync.replicas` replicas are in sync.
    ///
    /// # Errors
    /// `NotLeader`; `NotEnoughReplicas`.
    pub fn require_min_isr(&self) -> Result<(), AppendError> {
        let Role::Leader(leader) = &self.role else { return Err(AppendError::NotLeader) };
        let min = self.log.config().min_insync_replicas;
        match leader.has_min_isr(min) {
            true => Ok(()),
            false => Err(AppendError::NotEnoughReplicas { in_sync: leader.isr().len(), min }),
        }
    }
}

impl Replica {
    /// The answer to a producer with `acks=all` whose records are in the log.
    ///
    /// # Errors
    /// `NotEnoughReplicasAfterAppend`; `NotLeader`.
    pub fn acknowledgement(&self) -> Result<(), AppendError> {
        self.require_min_isr().map_err(|error| match error {
            AppendError::NotEnoughReplicas { .. } => AppendError::NotEnoughReplicasAfterAppend,
            other => other,
        })
    }
}
