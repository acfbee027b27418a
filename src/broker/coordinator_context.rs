//! The parts of a broker that the group coordinator and the transaction coordinator need, and a way
//! to append to the topics that hold their state.

use std::sync::Arc;

use super::coordinator_topic::CoordinatorTopic;
use super::led_partitions::{Leadership, PartitionsNow};
use super::partitions::{Partitions, Slot};
use super::unacknowledged::Unacknowledged;
use crate::base::{ErrorCode, Millis, Offset};
use crate::config::BrokerConfig;
use crate::log::VerificationGuard;
use crate::meta::Image;
use crate::os::Os;
use crate::quorum::MetadataStore;
use crate::record::{Batch, Checked};
use crate::replica::AppendError;

/// The parts of a broker that coordinators use.
#[derive(Clone, Debug)]
pub struct CoordinatorContext {
    pub config: Arc<BrokerConfig>,
    pub os: Os,
    pub partitions: Arc<Partitions>,
    pub metadata: Arc<dyn MetadataStore>,
}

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
pub fn append_error_code(error: &AppendError) -> ErrorCode {
    match error {
        AppendError::NotLeader => ErrorCode::NotCoordinator,
        _ => ErrorCode::CoordinatorNotAvailable,
    }
}

impl CoordinatorContext {
    /// The newest metadata image.
    pub fn image(&self) -> Arc<Image> {
        self.metadata.image()
    }

    /// The current time.
    pub fn now(&self) -> Millis {
        self.os.clock.now()
    }

    /// The partitions of a coordinator's topic that this broker leads now.
    pub fn partitions_now(&self, topic: CoordinatorTopic) -> PartitionsNow {
        let mut now = PartitionsNow::default();
        let Some(logs) = self.partitions.topic(topic.name()) else { return now };
        let image = self.image();
        let records = image.topic_by_id(logs.id).map_or(&[][..], |topic| &topic.partitions);
        now.count = logs.slots.len();
        for (index, slot) in (0..).zip(&logs.slots) {
            match slot {
                Slot::Online(partition) => now.led.extend(Leadership::of(partition)),
                Slot::Remote => {}
                Slot::Offline(_) => {
                    let record = records.iter().find(|record| record.partition_id == index);
                    if record.is_some_and(|record| record.leader == self.config.node_id) {
                        now.offline.push(index);
                    }
                }
            }
        }
        now
    }

    /// Whether this broker is a single node. It then knows every group and every transaction.
    pub fn is_single_node(&self) -> bool {
        self.config.cluster.is_none()
    }

    /// Appends a coordinator's batch, if the leadership in which the coordinator made its decision
    /// still holds. Returns the batch's offset, and the [`Durable`] to wait for before an answer that
    /// depends on it.
    ///
    /// # Errors
    /// `NotLeader` if it does not hold; `NotEnoughReplicas`; as [`Partitions::append`].
    pub fn append(
        &self,
        leadership: &Leadership,
        batch: &Batch,
        now: Millis,
        guard: Option<VerificationGuard>,
    ) -> Result<(Offset, Durable), AppendError> {
        let Leadership { partition, epoch } = leadership;
        partition.replica().require_min_isr()?;
        let checked = Checked { max_timestamp: now, decompressed_bytes: batch.size_in_bytes() };
        let appended =
            self.partitions.append_in_epoch(partition, *epoch, (batch, &checked), now, guard)?;
        Ok((appended.placed.base_offset, appended.unacknowledged(partition, true)))
    }
}
