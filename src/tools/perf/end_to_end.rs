//! Measures the time from when a record is due until a consumer has it.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use super::clock::Clock;
use super::consume::{bytes_of, partitions_of};
use super::due_header::DueHeader;
use super::failure::Failure;
use super::meter::Meter;
use super::produce::{self, ProduceLoad};
use super::run::Run;
use klog_base::TopicName;
use klog_client::{Client, ClientError, ConsumedRecord, Consumer, ConsumerConfig, StartAt};

/// How long a poll waits for records. Each consumer checks after a poll whether it is done.
const POLL_TIMEOUT: Duration = Duration::from_millis(20);

/// A load of producers and consumers.
#[derive(Clone, Debug)]
pub struct EndToEndLoad {
    /// The producers. Each record gets a header of 25 bytes with the time at which it was due.
    pub produce: ProduceLoad,
    /// The number of partitions. Each consumer reads some of them, from their ends.
    pub partitions: i32,
    /// The config of the consumers. They never join a group.
    pub consumer: ConsumerConfig,
}

/// Starts one producer or consumer per client.
///
/// # Errors
/// If the end offsets are unavailable, the coordinator refuses a transactional id, or the system
/// has no timer left.
pub async fn end_to_end(
    producers: &[Client],
    consumers: &[Client],
    load: &EndToEndLoad,
) -> Result<Run, Failure> {
    let topic = &load.produce.topic;
    let mut readers = Vec::with_capacity(consumers.len());
    for (number, client) in consumers.iter().enumerate() {
        let own: Vec<i32> = partitions_of(load.partitions, number, consumers.len()).collect();
        readers.push(at_end(client, load.consumer.clone(), topic, &own).await?);
    }
    let opened = produce::open(producers, &load.produce).await?;
    let timeout = consumers.first().map_or(POLL_TIMEOUT, |client| client.config().api_timeout);
    let mut run = Run::new(Instant::now(), load.produce.length);
    let (header, unread) = (DueHeader::new(run.clock()), Arc::<UnreadCount>::default());
    produce::start(&mut run, opened, &load.produce, Some((header, &unread)))?;
    for consumer in readers {
        let (clock, meter) = (run.clock(), run.meter());
        run.spawn(
            Reader { consumer, header, unread: unread.clone(), clock, meter, timeout }.read(),
        );
    }
    Ok(run)
}

/// Opens a consumer and waits until it has found the ends of its partitions.
async fn at_end(
    client: &Client,
    config: ConsumerConfig,
    topic: &TopicName,
    partitions: &[i32],
) -> Result<Consumer, Failure> {
    let consumer = Consumer::new(client, config);
    let latest = |partition: &i32| (topic.clone(), *partition, StartAt::Latest);
    consumer.assign(&partitions.iter().map(latest).collect::<Vec<_>>());
    let after = client.config().api_timeout;
    let deadline = Instant::now() + after;
    while partitions.iter().any(|partition| consumer.position(topic, *partition).is_none()) {
        consumer.poll(POLL_TIMEOUT).await?;
        if Instant::now() >= deadline {
            let what = "finding the end of the topic";
            return Err(ClientError::TimedOut { what, after, last: None }.into());
        }
    }
    Ok(consumer)
}

/// Counts the records that were delivered and not read yet.
#[derive(Default)]
pub(super) struct UnreadCount {
    delivered: AtomicU64,
    read: AtomicU64,
    active_producers: AtomicUsize,
}

impl UnreadCount {
    /// Writes off the unread records: returns their number, and counts them as read.
    fn write_off(&self) -> u64 {
        let delivered = self.delivered.load(Ordering::Acquire);
        delivered.saturating_sub(self.read.fetch_max(delivered, Ordering::AcqRel))
    }

    /// Whether the consumers have read all records.
    fn is_complete(&self) -> bool {
        let delivered = self.delivered.load(Ordering::Acquire);
        self.is_produced() && self.read.load(Ordering::Acquire) >= delivered
    }

    /// Whether all producers have ended.
    fn is_produced(&self) -> bool {
        self.active_producers.load(Ordering::Acquire) == 0
    }
}

/// Marks a producer as active until it is dropped.
pub(super) struct ActiveProducer(Arc<UnreadCount>);

impl ActiveProducer {
    pub(super) fn new(unread: &Arc<UnreadCount>) -> ActiveProducer {
        unread.active_producers.fetch_add(1, Ordering::AcqRel);
        ActiveProducer(unread.clone())
    }

    /// Adds delivered records.
    pub(super) fn delivered(&self, records: u64) {
        self.0.delivered.fetch_add(records, Ordering::AcqRel);
    }
}

impl Drop for ActiveProducer {
    fn drop(&mut self) {
        self.0.active_producers.fetch_sub(1, Ordering::AcqRel);
    }
}

/// One consumer of the load.
struct Reader {
    consumer: Consumer,
    header: DueHeader,
    unread: Arc<UnreadCount>,
    clock: Clock,
    meter: Arc<Meter>,
    /// How long a delivered record may take to arrive.
    timeout: Duration,
}

impl Reader {
    /// Reads until all delivered records have arrived.
    async fn read(self) -> Result<(), Failure> {
        let mut deadline = None;
        while !self.unread.is_complete() {
            let records = self.consumer.poll(POLL_TIMEOUT).await?;
            let now = Instant::now();
            self.count(&records, now);
            if !records.is_empty() || !self.unread.is_produced() {
                deadline = None;
            } else if now >= *deadline.get_or_insert(now + self.timeout) {
                let count = self.unread.write_off();
                if count > 0 {
                    self.meter.lock().failed_with(
                        "never-read",
                        count,
                        Failure::NeverRead { count },
                    );
                }
            }
            tokio::task::yield_now().await;
        }
        Ok(())
    }

    fn count(&self, records: &[ConsumedRecord], now: Instant) {
        let mut read = 0;
        let mut counts = self.meter.lock();
        for record in records {
            if let Some(due) = self.header.decode(record) {
                counts.done(self.clock, due, now, bytes_of(record));
                read += 1;
            }
        }
        self.unread.read.fetch_add(read, Ordering::AcqRel);
    }
}
