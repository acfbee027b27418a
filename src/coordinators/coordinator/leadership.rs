//! Appends of a coordinator to a partition that this broker leads, and the wait for their commit.

use std::sync::Arc;

use klog_base::{ErrorCode, LeaderEpoch, Millis, Offset};
use klog_log::{self as log, Verification, VerificationGuard};
use klog_partition::{Partition, Storage, Unacknowledged};
use klog_record::{Batch, Checked};
use klog_replica::AppendError;

/// The records that a request has to wait for before it is answered; `None` if it need not wait.
pub type Durable = Option<Unacknowledged>;

/// Waits until the records are on all in-sync replicas, and on disk if their topic's
/// `flush.messages` asks for that.
///
/// # Errors
/// NOT_COORDINATOR if this broker lost the partition's leadership; COORDINATOR_NOT_AVAILABLE if the
/// disk failed.
pub async fn until_durable(durable: Durable) -> Result<(), ErrorCode> {
    let Some(records) = durable else { return Ok(()) };
    records.acknowledged().await.map_err(|error| append_error_code(&error))
}

/// The error for a client that asked a coordinator, and not for this partition.
pub(crate) fn append_error_code(error: &AppendError) -> ErrorCode {
    match error {
        AppendError::NotLeader => ErrorCode::NotCoordinator,
        _ => ErrorCode::CoordinatorNotAvailable,
    }
}

/// This broker's leadership of a partition, in one leader epoch. A coordinator's decisions hold only
/// in the epoch in which it made them.
#[derive(Clone, Debug)]
pub struct Leadership {
    pub partition: Arc<Partition>,
    pub epoch: LeaderEpoch,
}

impl Leadership {
    /// The present leadership; `None` if this broker does not lead the partition.
    pub fn of(partition: &Arc<Partition>) -> Option<Leadership> {
        let epoch = partition.replica().leader()?.epoch();
        Some(Leadership { partition: partition.clone(), epoch })
    }

    pub fn index(&self) -> i32 {
        self.partition.id.partition.get()
    }

    pub fn is_empty(&self) -> bool {
        let log = self.partition.log();
        log.start() == log.end()
    }

    /// The records that an answer with the partition's state has to wait for: those above the high
    /// watermark, and those that wait for their flush, may be lost.
    pub fn until_committed(&self) -> Durable {
        let replica = self.partition.replica();
        let up_to = replica.log.end();
        let leads = replica.leader().is_some_and(|leader| leader.epoch() == self.epoch);
        let flush = replica.log.unflushed() >= replica.log.config().flush_messages;
        if leads && replica.log.high_watermark() >= up_to && !flush {
            return None;
        }
        let (partition, epoch) = (self.partition.clone(), self.epoch);
        Some(Unacknowledged { partition, up_to, epoch, flush, replicate: true })
    }

    /// Appends a coordinator's batch, if the leadership in which the coordinator made its decision
    /// still holds. Returns the batch's offset, and the [`Durable`] to wait for before an answer that
    /// depends on it.
    ///
    /// # Errors
    /// `NotLeader` if it does not hold; `NotEnoughReplicas`; as [`Partitions::append`].
    pub fn append(
        &self,
        storage: &Storage,
        batch: &Batch,
        now: Millis,
        guard: Option<VerificationGuard>,
    ) -> Result<(Offset, Durable), AppendError> {
        let Leadership { partition, epoch } = self;
        partition.replica().require_min_isr()?;
        let checked = Checked { max_timestamp: now, decompressed_bytes: batch.size_in_bytes() };
        let appended =
            storage.partitions.append_in_epoch(partition, *epoch, (batch, &checked), now, guard)?;
        Ok((appended.placed.base_offset, appended.unacknowledged(partition, true)))
    }

    pub fn is(&self, other: &Leadership) -> bool {
        Arc::ptr_eq(&self.partition, &other.partition) && self.epoch == other.epoch
    }
}

/// The reason why a transaction's batch was not appended.
#[derive(Debug, thiserror::Error)]
pub enum TxnRefusal {
    #[error("the transaction's coordinator answered {}", .0.name())]
    Coordinator(ErrorCode),
    #[error(transparent)]
    Append(#[from] AppendError),
}

impl TxnRefusal {
    /// The original code, for the producer.
    pub fn code(&self) -> ErrorCode {
        match self {
            TxnRefusal::Coordinator(code) => *code,
            TxnRefusal::Append(error) => error.code(),
        }
    }
}

/// The code for a client that did not choose the partition: the broken log is the coordinator's.
impl From<TxnRefusal> for ErrorCode {
    fn from(refusal: TxnRefusal) -> ErrorCode {
        match refusal {
            TxnRefusal::Append(AppendError::Log(
                log::AppendError::Storage(_) | log::AppendError::Offline { .. },
            )) => ErrorCode::CoordinatorNotAvailable,
            TxnRefusal::Append(AppendError::NotLeader) => ErrorCode::NotCoordinator,
            other => other.code(),
        }
    }
}

/// Returns whether the partition's leader has to ask the transaction's coordinator before it appends
/// this batch.
///
/// # Errors
/// See [`TxnRefusal`].
pub fn begin_verification(
    partition: &Partition,
    batch: &Batch,
    bumps_epoch: bool,
) -> Result<Verification, TxnRefusal> {
    let verification = partition.log().begin_verification(batch.header(), bumps_epoch);
    Ok(verification.map_err(AppendError::from)?)
}
