//! The transaction coordinator: passes requests and time to the state machine of the `txn` module,
//! stores its decisions in `__transaction_state`, and has the markers written that end transactions.
//! The coordinator owns the transactional ids of the partitions that this broker leads: it loads them when
//! it wins the leadership and drops them when it loses it.
//!
//! Each transactional id has its own lock, which is never held across an `.await` or while a
//! group's lock is requested. The outcome of a transaction is durable, by the rules of its topic,
//! before the first marker is written. The record that completes the transaction follows the last
//! marker.

mod append;
mod describe;
mod end;
mod expire;
mod finish;
mod init;
mod load;
mod loaded_partition;
mod markers;
mod orphaned;
mod partition;
mod remote_markers;
mod store;
mod trashed;

use std::sync::Arc;

use bytestring::ByteString;

pub use self::append::{Admission, PendingAdmission};
pub use self::describe::{ListedTransaction, TransactionFilter};
pub use self::markers::{Marker, MarkerWriter};

use self::partition::{CoordinatedTxn, SharedTxn, TxnPartition};
use self::remote_markers::RemoteMarkers;
use super::leadership::Durable;
use super::led_partitions::LedPartitions;
use super::producer_ids::ProducerIds;
use klog_base::{ErrorCode, TopicPartition};
use klog_image::TRANSACTION_VERSION_FEATURE;
use klog_interbroker::Peers;
use klog_partition::Storage;
use klog_txn::{ProducerIdAndEpoch, TxnVersion};

/// Transactional ids have to fit a record's key.
const ID_AT_MOST: usize = 32_000;

/// Coordinates the transactions of this broker's transactional ids.
pub struct TransactionCoordinator {
    storage: Arc<Storage>,
    markers: Arc<MarkerWriter>,
    producer_ids: Arc<ProducerIds>,
    /// The other brokers of the cluster, and the markers for them; `None` on a single node.
    peers: Option<Arc<Peers>>,
    remote_markers: Option<RemoteMarkers>,
    pub(super) partitions: LedPartitions<TxnPartition>,
}

impl std::fmt::Debug for TransactionCoordinator {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("TransactionCoordinator").finish_non_exhaustive()
    }
}

/// The transaction to which records or offsets belong.
#[derive(Clone, Debug)]
pub struct InTransaction {
    /// The transactional id.
    pub id: ByteString,
    pub producer: ProducerIdAndEpoch,
    /// The client's protocol. From [`TxnVersion::V2`] on, writing to a partition adds it to the
    /// transaction (KIP-890).
    pub version: TxnVersion,
}

/// The cluster's `transaction.version`.
pub(crate) fn txn_version(storage: &Storage) -> TxnVersion {
    let level = storage.image().features().get(TRANSACTION_VERSION_FEATURE).copied();
    TxnVersion::from_level(level.unwrap_or(0))
}

impl TransactionCoordinator {
    pub fn new(
        storage: Arc<Storage>,
        markers: Arc<MarkerWriter>,
        producer_ids: Arc<ProducerIds>,
        peers: Option<Arc<Peers>>,
    ) -> TransactionCoordinator {
        TransactionCoordinator {
            storage,
            markers,
            producer_ids,
            remote_markers: peers.clone().map(RemoteMarkers::new),
            peers,
            partitions: LedPartitions::default(),
        }
    }

    /// The partition that holds a transactional id.
    ///
    /// # Errors
    /// INVALID_REQUEST for an invalid id; as [`LedPartitions::find`].
    fn partition(&self, id: &str) -> Result<Arc<TxnPartition>, ErrorCode> {
        if id.is_empty() || id.len() > ID_AT_MOST {
            return Err(ErrorCode::InvalidRequest);
        }
        self.partitions.find_for_client(
            &self.storage,
            crate::topic::CoordinatorTopic::Transactions,
            id,
        )
    }

    /// Checks that this broker coordinates the transactional id.
    ///
    /// # Errors
    /// INVALID_REQUEST for an invalid id; NOT_COORDINATOR; COORDINATOR_NOT_AVAILABLE until
    /// `__transaction_state` exists; COORDINATOR_LOAD_IN_PROGRESS.
    pub fn check(&self, id: &str) -> Result<(), ErrorCode> {
        self.partition(id).map(drop)
    }

    /// # Errors
    /// POLICY_VIOLATION if the id is new and there are too many.
    fn find_or_create(
        &self,
        partition: &TxnPartition,
        id: &ByteString,
    ) -> Result<SharedTxn, ErrorCode> {
        if let Some(found) = partition.find(id) {
            return Ok(found);
        }
        let ids: usize = self.partitions.all().iter().map(|partition| partition.len()).sum();
        match ids < self.storage.config.max_transactional_ids {
            true => Ok(partition.create(id)),
            false => Err(ErrorCode::PolicyViolation),
        }
    }

    /// The cluster's `transaction.version`.
    fn version(&self) -> TxnVersion {
        txn_version(&self.storage)
    }

    /// Adds partitions to a transaction. The caller waits for [`Durable`] before it answers.
    ///
    /// # Errors
    /// As [`Transaction::add`](klog_txn::Transaction::add); INVALID_PRODUCER_ID_MAPPING for an
    /// unknown id; as [`TransactionCoordinator::check`].
    pub fn add(
        &self,
        transaction: &InTransaction,
        partitions: &[TopicPartition],
    ) -> Result<Durable, ErrorCode> {
        if self.owes_marker(&transaction.id, transaction.producer.id) {
            return Err(ErrorCode::ConcurrentTransactions);
        }
        let InTransaction { id, producer, version } = transaction;
        let partition = self.partition(id)?;
        let found = partition.find(id).ok_or(ErrorCode::InvalidProducerIdMapping)?;
        let mut coordinated = found.lock();
        let state = coordinated.state.as_ref().ok_or(ErrorCode::InvalidProducerIdMapping)?;
        match state.add(*producer, partitions, *version, self.storage.now().0)? {
            None => Ok(partition.leadership.until_committed()),
            Some(next) => self.store(&partition, id, &mut coordinated, next),
        }
    }

    /// Checks that a transaction has a partition. The caller waits for [`Durable`] before it
    /// answers.
    ///
    /// # Errors
    /// As [`Transaction::verify`](klog_txn::Transaction::verify); INVALID_PRODUCER_ID_MAPPING for
    /// an unknown id; as [`TransactionCoordinator::check`].
    pub fn verify(
        &self,
        transaction: &InTransaction,
        wanted: &TopicPartition,
    ) -> Result<Durable, ErrorCode> {
        let partition = self.partition(&transaction.id)?;
        let found = partition.find(&transaction.id);
        let found = found.ok_or(ErrorCode::InvalidProducerIdMapping)?;
        let coordinated = found.lock();
        let state = coordinated.state.as_ref().ok_or(ErrorCode::InvalidProducerIdMapping)?;
        state.verify(transaction.producer, wanted)?;
        Ok(partition.leadership.until_committed())
    }
}
