//! Appended records that a client may not hear of yet.

use std::sync::Arc;
use std::time::Duration;

use super::local::Partition;
use klog_base::{LeaderEpoch, Offset};
use klog_replica::AppendError;

/// Records that are not on disk although `flush.messages` asks for it, or not on all in-sync
/// replicas.
#[derive(Clone, Debug)]
pub struct Unacknowledged {
    pub partition: Arc<Partition>,
    /// The offset after the last record.
    pub up_to: Offset,
    /// The epoch in which the records were appended.
    pub epoch: LeaderEpoch,
    /// Whether to wait for the disk.
    pub flush: bool,
    /// Whether to wait for the in-sync replicas.
    pub replicate: bool,
}

impl Unacknowledged {
    /// Waits until the records count as acknowledged.
    ///
    /// # Errors
    /// The disk failed, or this broker lost the partition's leadership. The records may survive all
    /// the same.
    pub async fn acknowledged(&self) -> Result<(), AppendError> {
        if self.flush {
            self.partition.durable(self.up_to).await?;
        }
        if self.replicate {
            self.partition.committed(self.up_to, self.epoch).await?;
        }
        Ok(())
    }

    /// Like [`Unacknowledged::acknowledged`], for at most `timeout`.
    ///
    /// # Errors
    /// `TimedOut`, too.
    pub async fn acknowledged_within(&self, timeout: Duration) -> Result<(), AppendError> {
        if !self.replicate {
            return self.acknowledged().await;
        }
        let done = klog_os::within(timeout, std::pin::pin!(self.acknowledged())).await;
        done.unwrap_or(Err(AppendError::TimedOut))
    }
}
