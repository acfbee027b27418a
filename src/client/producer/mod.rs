//! A producer: collects records in batches per partition, and sends the batches in a background
//! task.
//!
//! [`Producer::send`] returns when the record is in a batch. The returned [`Delivery`] is a future
//! with the result.
//! The records of a partition are written in the order of `send`. With idempotence (the default)
//! each is written once, even if connections break. Every record is delivered or fails within
//! `delivery.timeout.ms`.

mod delivery;
mod partition_sender;
mod produce_request;
mod queue;
mod sender;
mod shared;
mod split;
mod topic_queues;
pub(super) mod transaction;
mod window;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};
use std::time::Duration;

use tokio::sync::{Notify, Semaphore};
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

pub use delivery::Delivery;

use self::queue::{AppendContext, AppendResult, Queue, record_size};
use self::topic_queues::TopicQueues;
use self::transaction::{Transaction, TransactionError};
use super::config::ProducerConfig;
use super::error::{ClientError, ProduceError};
use super::handle::Client;
use super::partitioner::PartitionChoice;
use super::record::{ProducerRecord, RecordMetadata};
use klog_base::TopicName;
use klog_os::sync::{Mutex, RwLock};
use klog_record::HEADER_LEN;

/// How long `send` waits for newer metadata if a record names a partition that the topic does not
/// have: the topic may have gained it since the last refresh.
const GROWTH_SEEN_WITHIN: Duration = Duration::from_secs(3);

/// Sends records to any topic of a cluster. All methods take `&self`; share the producer by
/// reference or in an `Arc`.
///
/// Dropping the producer fails undelivered records. [`Producer::close`] delivers them first.
#[derive(Debug)]
pub struct Producer {
    shared: Arc<ProducerShared>,
    stop: CancellationToken,
}

impl Drop for Producer {
    fn drop(&mut self) {
        self.shared.closed.store(true, Ordering::Release);
        self.stop.cancel();
    }
}

/// Numbers of delivered and failed records over all topics.
#[derive(Clone, Debug, Default)]
pub struct Totals {
    /// Acknowledged records; with acks=0, records sent.
    pub delivered: u64,
    /// Records that failed after `send` had accepted them.
    pub failed: u64,
    /// The error of the first failed record.
    pub first_error: Option<ProduceError>,
}

/// Shared by the callers of `send` and the background task.
#[derive(Debug)]
struct ProducerShared {
    client: Client,
    config: ProducerConfig,
    /// Has a permit per free byte of the buffer.
    memory: Semaphore,
    topics: RwLock<BTreeMap<TopicName, Arc<TopicQueues>>>,
    /// Queues that the background task must look at.
    inbox: Mutex<Vec<Arc<Queue>>>,
    wakeup: Notify,
    sender_count: AtomicUsize,
    next_batch: AtomicU64,
    /// Batches that are not complete, by number. The value counts the parts of a split batch.
    unfinished: Mutex<BTreeMap<u64, u32>>,
    finished: Notify,
    /// Batches up to this number are sent without `linger.ms`.
    flush_up_to: AtomicU64,
    /// Callers of `send` that wait for buffer space. While there are any, batches are sent without
    /// `linger.ms`.
    waiting_for_room: AtomicUsize,
    totals: Mutex<Totals>,
    closed: AtomicBool,
    transaction: Option<Arc<Transaction>>,
}

impl Producer {
    /// A producer that shares the client's connections and metadata. If the config has a
    /// transactional id, `send` fails: use [`TransactionalProducer`](super::TransactionalProducer)
    /// instead.
    pub fn new(client: &Client, config: ProducerConfig) -> Producer {
        Producer::within(client, config, None)
    }

    fn within(
        client: &Client,
        config: ProducerConfig,
        transaction: Option<Arc<Transaction>>,
    ) -> Producer {
        let shared = Arc::new(ProducerShared {
            client: client.clone(),
            memory: Semaphore::new(config.buffer_bytes.min(Semaphore::MAX_PERMITS)),
            config,
            topics: RwLock::default(),
            inbox: Mutex::default(),
            wakeup: Notify::new(),
            sender_count: AtomicUsize::new(0),
            next_batch: AtomicU64::new(1),
            unfinished: Mutex::default(),
            finished: Notify::new(),
            flush_up_to: AtomicU64::new(0),
            waiting_for_room: AtomicUsize::new(0),
            totals: Mutex::default(),
            closed: AtomicBool::new(false),
            transaction,
        });
        let stop = CancellationToken::new();
        klog_os::spawn(sender::Sender::new(shared.clone()).run(stop.clone()));
        Producer { shared, stop }
    }

    /// Adds a record to a batch. Waits up to `max.block.ms` for the topic's metadata and for buffer
    /// space.
    ///
    /// # Errors
    /// `TooLarge`, `Blocked`, `Closed`, and `Client` if the partition does not exist. The record is
    /// not sent then.
    pub async fn send(&self, record: ProducerRecord) -> Result<Delivery, ProduceError> {
        if let Some(sent) = self.try_send(&record) {
            return sent;
        }
        let size = record_size(&record);
        let topic = match self.shared.known_topic(&record.topic) {
            Some(topic) => topic,
            None => self.shared.find_topic(&record).await?,
        };
        let mut grant = BufferReservation { memory: &self.shared.memory, bytes: 0 };
        let grown_by = Instant::now() + GROWTH_SEEN_WITHIN.min(self.shared.config.max_block);
        loop {
            let appended = self.shared.append(&topic, &record, size, &mut grant.bytes);
            if let Err(cause) = &appended
                && is_unknown_partition(cause)
                && self.shared.wait_for_new_partitions(grown_by).await
            {
                continue;
            }
            match appended? {
                AppendResult::Appended { delivery, .. } => return Ok(delivery),
                AppendResult::BufferFull { bytes } => {
                    let more = bytes.saturating_sub(grant.bytes);
                    self.shared.wait_for_room(more).await?;
                    grant.bytes += more;
                }
                AppendResult::NeedsNewBatch => {}
            }
        }
    }

    /// Sends one record and waits until it is written. To send many records, call `send` for all of
    /// them first, and then await the deliveries: so they share batches.
    ///
    /// # Errors
    /// As [`Producer::send`] and its [`Delivery`].
    pub async fn send_and_wait(
        &self,
        record: ProducerRecord,
    ) -> Result<RecordMetadata, ProduceError> {
        self.send(record).await?.await
    }

    /// Like [`Producer::send`], but returns `None` instead of waiting. The record is not sent then.
    ///
    /// # Errors
    /// As `send`.
    pub fn try_send(&self, record: &ProducerRecord) -> Option<Result<Delivery, ProduceError>> {
        let size = record_size(record);
        if let Err(error) = self.shared.check_size(size) {
            return Some(Err(error));
        }
        let topic = self.shared.known_topic(&record.topic)?;
        match self.shared.append(&topic, record, size, &mut 0) {
            Ok(AppendResult::Appended { delivery, .. }) => Some(Ok(delivery)),
            Ok(AppendResult::BufferFull { .. } | AppendResult::NeedsNewBatch) => None,
            // the topic may have gained the partition
            Err(error) if is_unknown_partition(&error) => None,
            Err(error) => Some(Err(error)),
        }
    }

    /// Sends all batches at once and waits until every record is delivered or has failed, at most
    /// `delivery.timeout.ms`. [`Producer::totals`] has the failures.
    pub async fn flush(&self) {
        let last = self.shared.start_flush();
        loop {
            let finished = self.shared.finished.notified();
            let oldest = self.shared.unfinished.lock().first_key_value().map(|(n, _)| *n);
            if oldest.is_none_or(|number| number > last) || self.stop.is_cancelled() {
                return;
            }
            finished.await;
        }
    }

    /// Rejects new records, delivers the accepted ones, and closes the producer.
    pub async fn close(self) -> Totals {
        self.shared.closed.store(true, Ordering::Release);
        self.flush().await;
        self.totals()
    }

    /// The numbers of delivered and failed records so far.
    pub fn totals(&self) -> Totals {
        self.shared.totals.lock().clone()
    }

    /// Used bytes of the buffer, at most `buffer.memory`.
    pub fn buffered_bytes(&self) -> usize {
        self.shared.config.buffer_bytes.saturating_sub(self.shared.memory.available_permits())
    }
}

impl ProducerShared {
    /// Ends lingering for all records appended so far; returns the number of the last batch.
    fn start_flush(&self) -> u64 {
        let last = self.next_batch.load(Ordering::Acquire);
        self.flush_up_to.fetch_max(last, Ordering::AcqRel);
        self.wakeup.notify_one();
        last
    }

    fn check_size(&self, size: usize) -> Result<(), ProduceError> {
        if self.closed.load(Ordering::Acquire) {
            return Err(ProduceError::Closed);
        }
        if self.config.transactional_id.is_some() && self.transaction.is_none() {
            let what = "a config with a transactional id needs a TransactionalProducer";
            return Err(TransactionError::BadConfig(what).into());
        }
        let bytes = size + HEADER_LEN;
        let (max, limit) = self.config.record_limit();
        if bytes > max { Err(ProduceError::TooLarge { bytes, max, limit }) } else { Ok(()) }
    }

    fn known_topic(&self, name: &TopicName) -> Option<Arc<TopicQueues>> {
        self.topics.read().get(name).cloned()
    }

    /// The topic of a record. A record for a given partition expects its topic to exist, so it
    /// creates the topic only if the client's config says so.
    async fn find_topic(&self, record: &ProducerRecord) -> Result<Arc<TopicQueues>, ProduceError> {
        let (name, started) = (&record.topic, Instant::now());
        let create = record.partition.is_none();
        let found = self.client.topic_or_create(name, create, self.config.max_block).await;
        let found = found.map_err(|cause| match cause {
            permanent if !permanent.retriable() => ProduceError::Client(permanent),
            cause => ProduceError::Blocked {
                what: "no broker described the topic",
                after: started.elapsed(),
                cause: Some(cause),
            },
        })?;
        let mut topics = self.topics.write();
        let topic =
            topics.entry(name.clone()).or_insert_with(|| Arc::new(TopicQueues::new(name.clone())));
        topic.grow(found.partitions.len(), &self.sender_count);
        Ok(topic.clone())
    }

    /// Chooses the partition and appends the record to its queue.
    fn append(
        &self,
        topic: &TopicQueues,
        record: &ProducerRecord,
        size: usize,
        granted: &mut usize,
    ) -> Result<AppendResult, ProduceError> {
        // Keeps the transaction from ending before the record is in a batch.
        let _open =
            self.transaction.as_ref().map(|transaction| transaction.keep_open()).transpose()?;
        let timestamp = record.timestamp.unwrap_or_else(|| klog_os::wall_clock().0);
        let number = || {
            let mut unfinished = self.unfinished.lock();
            let number = self.next_batch.fetch_add(1, Ordering::AcqRel);
            unfinished.insert(number, 1);
            number
        };
        let context = AppendContext { config: &self.config, memory: &self.memory, number: &number };
        let queues = topic.queues();
        let count = queues.len();
        let choice = match record.partition {
            Some(partition) => {
                PartitionChoice::Partition(u32::try_from(partition).unwrap_or(u32::MAX))
            }
            None => self.config.partitioner.choose_for_record(record, count as u32),
        };
        let queue = match choice {
            PartitionChoice::Partition(index) => queues.get(index as usize).ok_or_else(|| {
                let partition = index.try_into().unwrap_or(-1);
                ClientError::UnknownPartition { topic: record.topic.clone(), partition, count }
            })?,
            PartitionChoice::Sticky => {
                let sticky = topic.sticky(count);
                let queue = &queues[sticky];
                let appended =
                    queue.append(record, timestamp, size, granted, count == 1, &context)?;
                match appended {
                    // A new batch would begin: change to another partition instead.
                    AppendResult::NeedsNewBatch => {
                        &queues[topic.next_sticky_partition(&self.client.cluster(), count)]
                    }
                    appended => return Ok(self.notify_sender(queue, appended)),
                }
            }
        };
        let appended = queue.append(record, timestamp, size, granted, true, &context)?;
        Ok(self.notify_sender(queue, appended))
    }

    /// Tells the background task about a new batch.
    fn notify_sender(&self, queue: &Arc<Queue>, appended: AppendResult) -> AppendResult {
        if matches!(appended, AppendResult::Appended { wake: true, .. }) {
            self.inbox.lock().push(queue.clone());
            self.wakeup.notify_one();
        }
        appended
    }

    /// Waits for buffer space and takes it from the semaphore.
    async fn wait_for_room(&self, bytes: usize) -> Result<(), ProduceError> {
        let waiting = WaitCounter::new(&self.waiting_for_room);
        self.wakeup.notify_one();
        let after = self.config.max_block;
        let got = tokio::time::timeout(after, self.memory.acquire_many(bytes as u32)).await;
        drop(waiting);
        match got {
            Ok(Ok(permit)) => {
                permit.forget();
                Ok(())
            }
            Ok(Err(_)) => Err(ProduceError::Closed),
            Err(_) => {
                let what = "no buffer space was free";
                Err(ProduceError::Blocked { what, after, cause: None })
            }
        }
    }
}

/// Whether the record names a partition that is missing from the topic's metadata.
fn is_unknown_partition(error: &ProduceError) -> bool {
    matches!(error, ProduceError::Client(ClientError::UnknownPartition { .. }))
}

/// Buffer space that one `send` has acquired and not used yet. Returned on drop, also if the call
/// is cancelled.
struct BufferReservation<'a> {
    memory: &'a Semaphore,
    bytes: usize,
}

impl Drop for BufferReservation<'_> {
    fn drop(&mut self) {
        self.memory.add_permits(self.bytes);
    }
}

/// Counts a waiting caller until dropped.
struct WaitCounter<'a>(&'a AtomicUsize);

impl<'a> WaitCounter<'a> {
    fn new(count: &'a AtomicUsize) -> WaitCounter<'a> {
        count.fetch_add(1, Ordering::AcqRel);
        WaitCounter(count)
    }
}

impl Drop for WaitCounter<'_> {
    fn drop(&mut self) {
        self.0.fetch_sub(1, Ordering::AcqRel);
    }
}
