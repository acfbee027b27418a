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
    GroupEvent, Isolation, OffsetSpec, ShareConfig, ShareConsumer, StartAt, Subscription,
};

/// How long a poll waits for records. Each consumer checks after a poll whether it is done.
const POLL_TIMEOUT: Duration = Duration::from_millis(100);
/// The pause between two checks for a first assignment.
const JOIN_CHECK: Duration = Duration::from_millis(1);
/// How long a member of a failed test tries to leave its group.
const LEAVE_TIMEOUT: Duration = Duration::from_secs(1);
/// How long the leaders may take to answer after the duration.
const LEADER_TIMEOUT: Duration = Duration::from_secs(3);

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
/// As [`Consumers::open`] and [`Consumers::join`].
pub async fn consume(clients: &[Client], load: &ConsumeLoad) -> Result<Run, Failure> {
    let mut consumers = Consumers::open(clients, load).await?;
    consumers.join().await?;
    Ok(consumers.start())
}

/// Starts one member of a share group per client.
///
/// # Errors
/// As [`Consumers::open_shared`] and [`Consumers::join`].
pub async fn consume_shared(
    clients: &[Client],
    load: &ConsumeLoad,
    group: &str,
) -> Result<Run, Failure> {
    let mut consumers = Consumers::open_shared(clients, load, group).await?;
    consumers.join().await?;
    Ok(consumers.start())
}

/// The consumers of a load, before its clock starts.
pub struct Consumers {
    /// Each with the records that it has received while it joined its group.
    readers: Vec<(Reader, Vec<ConsumedRecord>)>,
    client: Client,
    load: ConsumeLoad,
    condition: StopCondition,
    /// The longest wait for an assignment, and for a record in a run without a duration.
    timeout: Duration,
    /// The start of the poll that brought the first assignment.
    assigned_at: Option<Instant>,
}

impl Consumers {
    /// Opens one consumer per client.
    ///
    /// # Errors
    /// If the end offsets are unavailable, or the config is not valid for a group.
    pub async fn open(clients: &[Client], load: &ConsumeLoad) -> Result<Consumers, Failure> {
        let condition = StopCondition::new(&clients[0], load).await?;
        let open = |(number, client)| Reader::open(client, load, number, clients.len());
        let readers = clients.iter().enumerate().map(open).collect::<Result<_, _>>()?;
        Ok(Consumers::new(readers, &clients[0], load, condition))
    }

    /// Opens one member of a share group per client. Each accepts all its records. A group that has
    /// never read the topic begins at the first record.
    ///
    /// # Errors
    /// If the end offsets are unavailable, or the group is no share group.
    pub async fn open_shared(
        clients: &[Client],
        load: &ConsumeLoad,
        group: &str,
    ) -> Result<Consumers, Failure> {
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
        Ok(Consumers::new(clients.iter().map(member).collect(), &clients[0], load, condition))
    }

    fn new(
        readers: Vec<Reader>,
        client: &Client,
        load: &ConsumeLoad,
        condition: StopCondition,
    ) -> Consumers {
        Consumers {
            readers: readers.into_iter().map(|reader| (reader, Vec::new())).collect(),
            client: client.clone(),
            load: load.clone(),
            condition,
            timeout: client.config().api_timeout,
            assigned_at: None,
        }
    }

    /// Waits until the group assigns a partition to one of the consumers, and returns the length of
    /// the wait; `None` without a group.
    ///
    /// # Errors
    /// If the group refuses a member, or assigns nothing within the timeout of the clients.
    pub async fn join(&mut self) -> Result<Option<Duration>, Failure> {
        if self.readers.iter().all(|(reader, _)| matches!(reader, Reader::Plain(_))) {
            return Ok(None);
        }
        let began = Instant::now();
        while began.elapsed() < self.timeout {
            for (reader, received) in &mut self.readers {
                let polled_at = Instant::now();
                let (is_assigned, records) = reader.poll(Duration::ZERO).await?;
                received.extend(records);
                if is_assigned {
                    self.assigned_at = Some(polled_at);
                    return Ok(Some(polled_at - began));
                }
            }
            tokio::time::sleep(JOIN_CHECK).await;
        }
        Err(Failure::NotAssigned(self.timeout))
    }

    /// Leaves the group without a run, so that the next test need not wait for these members.
    pub async fn leave(self) {
        for (reader, _) in self.readers {
            reader.leave().await;
        }
    }

    /// Starts to read. After [`Self::join`], the clock runs from the first assignment.
    pub fn start(self) -> Run {
        let started = self.assigned_at.unwrap_or_else(Instant::now);
        let condition = Arc::new(self.condition);
        let last_record = Arc::new(Mutex::new(started));
        let mut run = Run::new(started, self.load.length);
        for (reader, received) in self.readers {
            let worker = Worker {
                reader,
                client: self.client.clone(),
                partitions: self.load.partitions,
                topic: self.load.topic.clone(),
                condition: condition.clone(),
                last_record: last_record.clone(),
                timeout: self.timeout,
                clock: run.clock(),
                meter: run.meter(),
                stop: run.stopped(),
            };
            worker.count(&received);
            run.spawn(worker.read());
        }
        run
    }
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

    /// Returns whether this poll shows an assignment of a group, and the records.
    async fn poll(&mut self, wait: Duration) -> Result<(bool, Vec<ConsumedRecord>), Failure> {
        Ok(match self {
            Reader::Plain(consumer) => (false, consumer.poll(wait).await?),
            Reader::Member(member) => match member.poll(wait).await? {
                GroupEvent::Records(records) => (false, records),
                GroupEvent::Assigned(partitions) => (!partitions.is_empty(), Vec::new()),
                GroupEvent::Revoked(_) | GroupEvent::Lost(_) => (false, Vec::new()),
            },
            Reader::Shared { member, .. } => {
                let held = member.poll(wait).await?;
                held.iter().for_each(|record| member.acknowledge(record, Acknowledgement::Accept));
                // The response to the first fetch has the duration of locks.
                let has_fetched = member.lock_duration().is_some();
                (has_fetched, held.into_iter().map(|held| held.record).collect())
            }
        })
    }

    /// Closes the consumer after a failure, which the cluster may not have survived.
    async fn leave(self) {
        let _ = tokio::time::timeout(LEAVE_TIMEOUT, self.close()).await; // else its session expires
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
    client: Client,
    partitions: i32,
    topic: TopicName,
    condition: Arc<StopCondition>,
    /// When any consumer of the load has last received a record.
    last_record: Arc<Mutex<Instant>>,
    timeout: Duration,
    clock: Clock,
    meter: Arc<Meter>,
    stop: CancellationToken,
}

impl Worker {
    async fn read(mut self) -> Result<(), Failure> {
        let until = self.clock.until;
        while !self.stop.is_cancelled() && until.is_none_or(|until| Instant::now() < until) {
            let (_, records) = self.reader.poll(POLL_TIMEOUT).await?;
            self.count(&records);
            if self.is_done(records.is_empty()).await? {
                break;
            }
            if until.is_none() && self.last_record.lock().elapsed() >= self.timeout {
                self.reader.leave().await;
                return Err(Failure::NotReceived(self.timeout));
            }
            // A poll with prefetched records never yields the thread.
            tokio::task::yield_now().await;
        }
        let is_idle = self.last_record.lock().elapsed() >= POLL_TIMEOUT;
        if is_idle
            && until.is_some_and(|until| Instant::now() >= until)
            && let Err(failure) = self.check_leaders().await
        {
            self.reader.leave().await;
            return Err(failure);
        }
        self.reader.close().await
    }

    /// A poll returns nothing at the end of a topic, and also while its leaders are down.
    async fn check_leaders(&self) -> Result<(), Failure> {
        let latest = |partition| (self.topic.clone(), partition, OffsetSpec::Latest);
        let wanted = Vec::from_iter((0..self.partitions).map(latest));
        let admin = Admin::new(&self.client);
        let ends = admin.list_offsets(&wanted, Isolation::ReadUncommitted);
        let ends = tokio::time::timeout(LEADER_TIMEOUT, ends).await;
        for (_, end) in ends.map_err(|_| Failure::LeaderSilent)?? {
            end?;
        }
        Ok(())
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
        *self.last_record.lock() = now;
        if now < self.clock.measured_from {
            self.meter.lock().warm_up_records += records.len() as u64;
            return;
        }
        let counted = &records[..self.condition.claim(records.len())];
        let bytes: usize = counted.iter().map(bytes_of).sum();
        self.meter.lock().records(counted.len() as u64, bytes as u64, now);
    }
}
