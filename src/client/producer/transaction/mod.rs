//! Transactions: records of several partitions and consumed offsets commit atomically (KIP-98).
//!
//! The [`TransactionManager`] decides which request is due, and whether a batch may be sent. A task
//! of its own sends the requests; the producer's background task sends the batches.

mod driver;
mod error_action;
mod manager;
#[cfg(test)]
mod manager_simulation;
#[cfg(test)]
mod manager_tests;
mod requests;

use std::sync::Arc;
use std::time::Duration;

use tokio::sync::Notify;
use tokio::time::Instant;

pub(super) use self::manager::DropPolicy;
pub use super::super::error::{AbortCause, ErrorClass, TransactionError};

use self::manager::{TransactionManager, TransactionVersion};
use super::super::config::{Acks, ProducerConfig};
use super::super::error::{ClientError, ProduceError};
use super::super::group_offsets::GroupOffsets;
use super::super::handle::Client;
use super::super::record::ProducerRecord;
use super::queue::{Batch, Queue};
use super::window::Window;
use super::{Delivery, Producer, ProducerShared, Totals, produce_request};
use klog_base::{ErrorCode, TopicPartition};
use klog_net::RequestConnection;
use klog_os::sync::{Mutex, RwLock, RwLockReadGuard};
use klog_wire::produce::ProduceRequest;

/// The group membership for which a transaction commits offsets. The coordinator refuses them once
/// the member has left that generation (KIP-447).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GroupMetadata {
    pub group_id: String,
    /// −1 for offsets without a member.
    pub generation: i32,
    /// Empty for offsets without a member.
    pub member_id: String,
    /// `group.instance.id` of a static member.
    pub instance_id: Option<String>,
}

impl GroupMetadata {
    /// Metadata for offsets without a member, which the coordinator accepts only while the group is
    /// empty.
    pub fn of(group_id: &str) -> GroupMetadata {
        let (group_id, member_id) = (group_id.to_owned(), String::new());
        GroupMetadata { group_id, generation: -1, member_id, instance_id: None }
    }
}

/// Shared by the program, the producer's background task and the driver.
#[derive(Debug)]
pub(super) struct Transaction {
    id: String,
    manager: Mutex<TransactionManager>,
    /// Whether records are accepted. Read-locked while a record is appended, so that the
    /// transaction does not end in between. Lock this before `manager`.
    open: RwLock<bool>,
    /// Wakes the driver.
    wakeup: Notify,
    /// Wakes callers that wait for a result.
    changed: Notify,
    /// The last error, for timeouts.
    last_error: Mutex<Option<Arc<ClientError>>>,
}

/// Sends records in transactions. All methods take `&self`; one transaction is open at a time.
///
/// The [class](TransactionError::class) of an error tells how to react. A producer that is dropped
/// during a transaction aborts it in the background. Without a tokio runtime the coordinator aborts
/// it after `transaction.timeout.ms`.
#[derive(Debug)]
pub struct TransactionalProducer {
    producer: Option<Producer>,
    transaction: Arc<Transaction>,
    /// Whether this producer only aborts the transaction of a dropped one.
    abandoned: bool,
}

impl TransactionalProducer {
    /// Initializes the transactional id. Fences any other producer with the same id, and waits up
    /// to `max.block.ms` until its open transaction is aborted.
    ///
    /// # Errors
    /// `BadConfig`; `TimedOut`; `Fatal` if the coordinator refuses.
    pub async fn init(
        client: &Client,
        config: ProducerConfig,
    ) -> Result<TransactionalProducer, TransactionError> {
        let id = config.transactional_id.clone().filter(|id| !id.is_empty());
        let id = id.ok_or(TransactionError::BadConfig("the config has no transactional id"))?;
        if !config.idempotent || config.acks != Acks::All {
            return Err(TransactionError::BadConfig("transactions need idempotence and acks=all"));
        }
        let transaction = Arc::new(Transaction {
            manager: Mutex::new(TransactionManager::new(id.clone())),
            id,
            open: RwLock::new(false),
            wakeup: Notify::new(),
            changed: Notify::new(),
            last_error: Mutex::default(),
        });
        let producer = Producer::within(client, config, Some(transaction.clone()));
        let stop = producer.stop.clone();
        klog_os::spawn(driver::run(producer.shared.clone(), transaction.clone(), stop));
        let taken =
            TransactionalProducer { producer: Some(producer), transaction, abandoned: false };
        taken.wait("initializing the transactional id", TransactionManager::is_settled).await?;
        Ok(taken)
    }

    /// Begins a transaction. Sends no request: the coordinator learns of it with the first record
    /// or offset.
    ///
    /// # Errors
    /// `OutOfTurn` if a transaction is open; the error that ended the producer.
    pub fn begin(&self) -> Result<(), TransactionError> {
        let mut open = self.transaction.open.write();
        self.transaction.manager.lock().begin()?;
        *open = true;
        Ok(())
    }

    /// Like [`Producer::send`], within the open transaction. If a record is refused or fails later,
    /// the transaction can only be aborted.
    ///
    /// # Errors
    /// As [`Producer::send`]; `Transaction` if no transaction is open, or if it can only be
    /// aborted.
    pub async fn send(&self, record: ProducerRecord) -> Result<Delivery, ProduceError> {
        let producer = self.producer()?;
        self.transaction.manager.lock().may_send()?;
        let sent = producer.send(record).await;
        if let Err(cause) = &sent {
            self.transaction.on_record_failed(cause);
            producer.shared.wakeup.notify_one();
        }
        sent
    }

    /// Commits a group's offsets as part of the transaction. [`GroupConsumer::group_metadata`]
    /// identifies the group member.
    ///
    /// # Errors
    /// `Abortable` if the member has lost its partitions; `TimedOut`, after which the offsets may
    /// or may not be part of the transaction; `OutOfTurn`; the error that ended the producer.
    ///
    /// [`GroupConsumer::group_metadata`]: crate::GroupConsumer::group_metadata
    pub async fn send_offsets(
        &self,
        offsets: GroupOffsets,
        group: &GroupMetadata,
    ) -> Result<(), TransactionError> {
        if offsets.is_empty() {
            return self.transaction.manager.lock().may_send();
        }
        let ticket = self.transaction.manager.lock().add_offsets(group.clone(), offsets)?;
        self.transaction.wakeup.notify_one();
        self.wait("adding offsets to the transaction", |manager| manager.are_offsets_in(ticket))
            .await
    }

    /// Delivers all records and commits the transaction. From then on consumers with
    /// `read_committed` see its records.
    ///
    /// # Errors
    /// `Abortable`: call [`Self::abort`]. `TimedOut`: the transaction may be committed or not; call
    /// `commit` again to continue. `Fenced` and `Fatal`: the producer cannot continue. The
    /// transaction is then not committed, unless an earlier call timed out.
    pub async fn commit(&self) -> Result<(), TransactionError> {
        self.end(true).await
    }

    /// Drops unsent records and aborts the transaction. Consumers with `read_committed` never see
    /// its records.
    ///
    /// # Errors
    /// `TimedOut`: call `abort` again to continue. `OutOfTurn`; the error that ended the producer.
    pub async fn abort(&self) -> Result<(), TransactionError> {
        self.end(false).await
    }

    async fn end(&self, commit: bool) -> Result<(), TransactionError> {
        {
            let mut open = self.transaction.open.write();
            self.transaction.manager.lock().end(commit)?;
            *open = false;
        }
        if let Some(producer) = &self.producer {
            producer.shared.start_flush();
        }
        self.transaction.wakeup.notify_one();
        let what = if commit { "the commit" } else { "the abort" };
        self.wait(what, TransactionManager::is_settled).await
    }

    /// Aborts an open transaction and closes the producer.
    ///
    /// # Errors
    /// Why the abort failed. The coordinator then aborts the transaction after
    /// `transaction.timeout.ms`.
    pub async fn close(mut self) -> Result<Totals, TransactionError> {
        let unfinished = self.transaction.manager.lock().is_unfinished();
        let aborted = if unfinished { self.abort().await } else { Ok(()) };
        let totals = match self.producer.take() {
            Some(producer) => producer.close().await,
            None => Totals::default(),
        };
        aborted.map(|()| totals)
    }

    /// Numbers of delivered and failed records over all transactions. Dropped records count as
    /// failed.
    pub fn totals(&self) -> Totals {
        self.producer.as_ref().map(Producer::totals).unwrap_or_default()
    }

    /// [`Producer::buffered_bytes`].
    pub fn buffered_bytes(&self) -> usize {
        self.producer.as_ref().map_or(0, Producer::buffered_bytes)
    }

    fn producer(&self) -> Result<&Producer, ProduceError> {
        self.producer.as_ref().ok_or(ProduceError::Closed)
    }

    /// Waits up to `max.block.ms` until `is_done`.
    async fn wait(
        &self,
        what: &'static str,
        is_done: impl Fn(&TransactionManager) -> Result<bool, TransactionError>,
    ) -> Result<(), TransactionError> {
        let after = self.producer.as_ref().map_or(Duration::ZERO, |p| p.shared.config.max_block);
        let give_up_at = Instant::now() + after;
        loop {
            let changed = self.transaction.changed.notified();
            if is_done(&self.transaction.manager.lock())? {
                return Ok(());
            }
            if tokio::time::timeout_at(give_up_at, changed).await.is_err() {
                let last = self.transaction.last_error.lock().clone();
                return Err(TransactionError::TimedOut { what, after, last });
            }
        }
    }
}

impl Drop for TransactionalProducer {
    fn drop(&mut self) {
        // A runtime that shuts down drops its tasks; this one must not start another then.
        if self.abandoned || !self.transaction.manager.lock().is_unfinished() {
            return;
        }
        let Some(producer) = self.producer.take() else { return };
        let Ok(runtime) = tokio::runtime::Handle::try_current() else { return };
        let transaction = self.transaction.clone();
        let left = TransactionalProducer { producer: Some(producer), transaction, abandoned: true };
        klog_os::spawn_on(&runtime, async move {
            if let Err(cause) = left.abort().await {
                tracing::debug!(%cause, "the coordinator will abort a dropped producer's transaction");
            }
        });
    }
}

impl Transaction {
    /// Keeps the transaction from ending while the guard lives.
    ///
    /// # Errors
    /// Why no transaction is open.
    pub(super) fn keep_open(&self) -> Result<RwLockReadGuard<'_, bool>, ProduceError> {
        let open = self.open.read();
        if !*open {
            self.manager.lock().may_send()?;
        }
        Ok(open)
    }

    /// Whether a partition's next batch may be sent. Sets producer id and epoch in its window.
    pub(super) fn may_send_batch(&self, queue: &Queue, window: &mut Window<Batch>) -> bool {
        let Some(key) = TopicPartition::new(&queue.topic, queue.partition) else { return false };
        let (identity, adds_partition) = self.manager.lock().identity_for(&key);
        if adds_partition {
            self.wakeup.notify_one();
        }
        identity.is_some_and(|identity| window.switch_identity(identity))
    }

    /// The version of Produce to use. If the cluster's `transaction.version` is 2, a leader that
    /// does not support it fails the producer.
    pub(super) fn produce_version(&self, connection: &RequestConnection) -> Option<i16> {
        let txn_version = self.manager.lock().txn_version();
        let version = match txn_version {
            TransactionVersion::V1 => {
                connection.version_up_to::<ProduceRequest>(produce_request::FIRST_FOR_TXN_V2 - 1)
            }
            TransactionVersion::V2 => connection.version::<ProduceRequest>(),
        };
        let version = version.ok()?;
        if txn_version == TransactionVersion::V2 && version < produce_request::FIRST_FOR_TXN_V2 {
            let (what, code) = ("transactions".to_owned(), ErrorCode::UnsupportedVersion);
            let message = Some(format!(
                "{} supports Produce only up to version {version}",
                connection.address()
            ));
            self.on_record_failed(&ClientError::Refused { what, code, message }.into());
            return None;
        }
        Some(version)
    }

    pub(super) fn drop_policy(&self) -> DropPolicy {
        self.manager.lock().drop_policy()
    }

    /// Handles a record that will not be written.
    pub(super) fn on_record_failed(&self, cause: &ProduceError) {
        let mut open = self.open.write();
        let mut manager = self.manager.lock();
        manager.on_record_failed(cause);
        *open = manager.is_open();
        drop(manager);
        drop(open);
        self.changed.notify_waiters();
    }

    /// Makes the driver check for a due request.
    pub(super) fn wake_driver(&self) {
        self.wakeup.notify_one();
    }

    /// Wakes everyone who waits for a change of the manager's state.
    fn notify_waiters(&self, producer: &ProducerShared) {
        {
            let mut open = self.open.write();
            *open = self.manager.lock().is_open();
        }
        self.changed.notify_waiters();
        producer.wakeup.notify_one();
    }

    fn note_error(&self, cause: &ClientError) {
        *self.last_error.lock() = Some(Arc::new(cause.clone()));
    }
}
