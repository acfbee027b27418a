//! Consumers that read as fast as possible.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use tokio_util::sync::CancellationToken;

use super::clock::Clock;
use super::failure::Failure;
use super::meter::Meter;
use super::run::Run;
use super::schedule::RunLength;
use klog_base::TopicName;
use klog_client::{
    Acknowledgement, Admin, Client, ConsumedRecord, Consumer, ConsumerConfig, GroupConsumer,
    GroupEvent, OffsetSpec, ShareConfig, ShareConsumer, StartAt, Subscription,
};

/// How long a poll waits for records. Each consumer checks after a poll whether it is done.
const POLL_TIMEOUT: Duration = Duration::from_millis(100);

/// A load of consumers.
#[derive(Clone, Debug)]
pub struct ConsumeLoad {
    /// The topic to read.
    pub topic: TopicName,
    /// The number of its partitions.
    pub partitions: i32,
    /// The config of each consumer. With a group id, they join the group. Without one, each reads
    /// some of the partitions from the first record.
    pub consumer: ConsumerConfig,
    /// When the run ends. Without records and duration: at the end that the topic has at the start.
    pub length: RunLength,
}

/// Starts one consumer per client.
///
/// # Errors
/// If the end offsets are unavailable, or a consumer cannot join the group.
pub async fn consume(clients: &[Client], load: &ConsumeLoad) -> Result<Run, Failure> {
    let condition = StopCondition::new(&clients[0], load).await?;
    let mut readers = Vec::with_capacity(clients.len());
    for (number, client) in clients.iter().enumerate() {
        readers.push(Reader::open(client, load, number, clients.len())?);
    }
    Ok(start(readers, load, condition))
}

/// Starts one member of a share group per client. Each accepts all its records. A group that has never
/// read the topic begins at the first record.
///
/// # Errors
/// If the end offsets are unavailable, or the group is no share group.
pub async fn consume_shared(
    clients: &[Client],
    load: &ConsumeLoad,
    group: &str,
) -> Result<Run, Failure> {
    let condition = StopCondition::new(&clients[0], load).await?;
    let first = |partition| (load.topic.clone(), partition, OffsetSpec::Earliest);
    let partitions = (0..load.partitions).map(first).collect();
    Admin::new(&clients[0]).begin_share_topics(group, partitions).await?;
    let mut config = ShareConfig::default();
    config.max_records = load.consumer.max_poll_records;
    let member = |client| {
        let topics = std::slice::from_ref(&load.topic);
        let member = Box::new(ShareConsumer::subscribe(client, group, topics, config.clone()));
        Reader::Shared { member, admin: Admin::new(client), group: group.to_owned() }
    };
    Ok(start(clients.iter().map(member).collect(), load, condition))
}

fn start(readers: Vec<Reader>, load: &ConsumeLoad, condition: StopCondition) -> Run {
    let condition = Arc::new(condition);
    let mut run = Run::start(load.length.warm_up);
    for reader in readers {
        let clock = run.clock();
        let until = load.length.duration.map(|duration| clock.measured_from + duration);
        let worker = Worker {
            reader,
            topic: load.topic.clone(),
            condition: condition.clone(),
            until,
            clock,
            meter: run.meter(),
            stop: run.stopped(),
        };
        run.spawn(worker.read());
    }
    run
}

/// The partitions of consumer `number`, if `among` consumers share them.
pub(super) fn partitions_of(
    partitions: i32,
    number: usize,
    among: usize,
) -> impl Iterator<Item = i32> {
    (0..partitions).skip(number).step_by(among)
}

/// The size of key and value.
pub(super) fn bytes_of(record: &ConsumedRecord) -> usize {
    let length = |bytes: &Option<bytes::Bytes>| bytes.as_ref().map_or(0, bytes::Bytes::len);
    length(&record.key) + length(&record.value)
}

/// Determines when the consumers have read enough.
#[derive(Default)]
struct StopCondition {
    /// The number of records left to read; `None`: no limit.
    left: Option<AtomicU64>,
    /// The end offsets of unfinished partitions; `None`: the ends do not matter.
    ends: Option<Mutex<BTreeMap<i32, i64>>>,
}

impl StopCondition {
    async fn new(client: &Client, load: &ConsumeLoad) -> Result<StopCondition, Failure> {
        let left = load.length.records.map(AtomicU64::new);
        if left.is_some() || load.length.duration.is_some() {
            return Ok(StopCondition { left, ends: None });
        }
        let latest = |partition| (load.topic.clone(), partition, OffsetSpec::Latest);
        let wanted: Vec<_> = (0..load.partitions).map(latest).collect();
        let mut ends = BTreeMap::new();
        let found = Admin::new(client).list_offsets(&wanted, load.consumer.isolation).await?;
        for ((_, partition), end) in found {
            ends.insert(partition, end?.offset.unwrap_or(0));
        }
        // A consumer has no position in a partition without records.
        ends.retain(|_, end| *end > 0);
        Ok(StopCondition { left, ends: Some(Mutex::new(ends)) })
    }

    /// Takes up to `records` records off the limit, and returns how many count.
    fn claim(&self, records: usize) -> usize {
        let Some(left) = &self.left else { return records };
        let records = records as u64;
        let before = left.fetch_update(Ordering::AcqRel, Ordering::Acquire, |left| {
            Some(left.saturating_sub(records))
        });
        before.unwrap_or(0).min(records) as usize
    }

    /// Whether all is read. Updates the ends with the positions in the partitions.
    fn is_met(&self, position: impl Fn(i32) -> Option<i64>) -> bool {
        if self.left.as_ref().is_some_and(|left| left.load(Ordering::Acquire) == 0) {
            return true;
        }
        self.ends.as_ref().is_some_and(|ends| {
            let mut ends = ends.lock();
            ends.retain(|partition, end| position(*partition).is_none_or(|at| at < *end));
            ends.is_empty()
        })
    }
}

enum Reader {
    Plain(Consumer),
    Member(Box<GroupConsumer>),
    Shared { member: Box<ShareConsumer>, admin: Admin, group: String },
}

impl Reader {
    fn open(
        client: &Client,
        load: &ConsumeLoad,
        number: usize,
        among: usize,
    ) -> Result<Reader, Failure> {
        let config = load.consumer.clone();
        if config.group.id.is_some() {
            let topics = Subscription::Topics([load.topic.clone()].into());
            return Ok(Reader::Member(Box::new(GroupConsumer::new(client, config, topics)?)));
        }
        let consumer = Consumer::new(client, config);
        let from_first = |partition| (load.topic.clone(), partition, StartAt::Earliest);
        let own: Vec<_> = partitions_of(load.partitions, number, among).map(from_first).collect();
        consumer.assign(&own);
        Ok(Reader::Plain(consumer))
    }

    async fn poll(&mut self) -> Result<Vec<ConsumedRecord>, Failure> {
        Ok(match self {
            Reader::Plain(consumer) => consumer.poll(POLL_TIMEOUT).await?,
            Reader::Member(member) => match member.poll(POLL_TIMEOUT).await? {
                GroupEvent::Records(records) => records,
                GroupEvent::Assigned(_) | GroupEvent::Revoked(_) | GroupEvent::Lost(_) => {
                    Vec::new()
                }
            },
            Reader::Shared { member, .. } => {
                let held = member.poll(POLL_TIMEOUT).await?;
                held.iter().for_each(|record| member.acknowledge(record, Acknowledgement::Accept));
                held.into_iter().map(|held| held.record).collect()
            }
        })
    }

    async fn close(self) -> Result<(), Failure> {
        match self {
            Reader::Plain(_) => Ok(()),
            Reader::Member(member) => Ok(member.close().await?),
            Reader::Shared { member, .. } => Ok(member.close().await?),
        }
    }
}

/// One consumer of the load.
struct Worker {
    reader: Reader,
    topic: TopicName,
    condition: Arc<StopCondition>,
    until: Option<Instant>,
    clock: Clock,
    meter: Arc<Meter>,
    stop: CancellationToken,
}

impl Worker {
    async fn read(mut self) -> Result<(), Failure> {
        while !self.stop.is_cancelled() && self.until.is_none_or(|until| Instant::now() < until) {
            let records = self.reader.poll().await?;
            self.count(&records);
            if self.is_done(records.is_empty()).await? {
                break;
            }
            // A poll with prefetched records never yields the thread.
            tokio::task::yield_now().await;
        }
        self.reader.close().await
    }

    /// Only the brokers know the position of a share group, so an idle member asks them.
    async fn is_done(&self, is_idle: bool) -> Result<bool, Failure> {
        let consumer = match &self.reader {
            Reader::Plain(consumer) => consumer,
            Reader::Member(member) => member.reader(),
            Reader::Shared { admin, group, .. } if is_idle && self.condition.ends.is_some() => {
                let offsets = admin.list_share_offsets(group).await?;
                return Ok(self.condition.is_met(|partition| {
                    let offset = offsets.get(&(self.topic.clone(), partition))?;
                    // Kafka's stored start trails.
                    if offset.lag == Some(0) { Some(i64::MAX) } else { offset.start }
                }));
            }
            Reader::Shared { .. } => return Ok(self.condition.is_met(|_| None)),
        };
        Ok(self.condition.is_met(|partition| consumer.position(&self.topic, partition)))
    }

    fn count(&self, records: &[ConsumedRecord]) {
        let now = Instant::now();
        if records.is_empty() {
            return;
        }
        if now < self.clock.measured_from {
            self.meter.lock().warm_up_records += records.len() as u64;
            return;
        }
        let counted = &records[..self.condition.claim(records.len())];
        let bytes: usize = counted.iter().map(bytes_of).sum();
        self.meter.lock().records(counted.len() as u64, bytes as u64, now);
    }
}
