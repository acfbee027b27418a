//! A consumer of partitions that the program assigns itself.
//!
//! A task per consumer fetches ahead, with one request per leader at a time, into a buffer of
//! limited size. [`poll`] takes records from that buffer, and checks and decompresses them on the
//! caller's thread. Positions are exact: they advance past gaps and transaction markers, so a
//! consumer reaches the end of a partition even if the last offset holds no record.
//!
//! [`poll`]: Consumer::poll

mod assignment;
mod fetch_plan;
mod fetch_session;
mod fetcher;
mod partition_state;
mod poll_timer;
mod subscription_state;
mod topic_discovery;

use std::sync::Arc;
use std::time::Duration;

use tokio::sync::Notify;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

pub use partition_state::{PositionReset, Watermarks};
pub(super) use subscription_state::InitialPosition;

use self::fetch_plan::FetchPlan;
use self::poll_timer::PollTimer;
use self::subscription_state::SubscriptionState;
use super::config::ConsumerConfig;
use super::error::{ClientError, ConsumeError};
use super::handle::{Client, Purpose};
use super::record::{ConsumedRecord, StartAt};
use klog_base::{TopicId, TopicName, TopicPartition};
use klog_os::sync::Mutex;

/// Reads assigned partitions. All methods take `&self`; use one `poll` at a time.
#[derive(Debug)]
pub struct Consumer {
    shared: Arc<ConsumerShared>,
    poll_timer: PollTimer,
    stop: CancellationToken,
}

/// Shared by `poll` and the fetching task.
#[derive(Debug)]
struct ConsumerShared {
    client: Client,
    config: ConsumerConfig,
    /// Separates this consumer's connections from others.
    purpose: Purpose,
    state: Mutex<SubscriptionState>,
    /// Locked after `state`.
    plan: Mutex<FetchPlan>,
    /// Wakes `poll`.
    records_ready: Notify,
    /// Wakes the fetching task.
    fetch_wakeup: Notify,
}

impl Drop for Consumer {
    fn drop(&mut self) {
        self.stop.cancel();
    }
}

impl Consumer {
    /// A consumer without partitions; [`Consumer::assign`] adds them.
    pub fn new(client: &Client, config: ConsumerConfig) -> Consumer {
        let shared = Arc::new(ConsumerShared {
            client: client.clone(),
            config,
            purpose: client.new_fetch_purpose(),
            state: Mutex::default(),
            plan: Mutex::default(),
            records_ready: Notify::new(),
            fetch_wakeup: Notify::new(),
        });
        let stop = CancellationToken::new();
        klog_os::spawn(fetcher::run(shared.clone(), stop.clone()));
        Consumer { shared, poll_timer: PollTimer::default(), stop }
    }

    /// Replaces the assignment with these partitions.
    pub fn assign(&self, partitions: &[(TopicName, i32, StartAt)]) {
        self.shared.client.track_or_create(partitions.iter().map(|(topic, _, _)| topic));
        self.shared.state.lock().assign(partitions);
        self.shared.fetch_wakeup.notify_one();
    }

    /// Replaces the assignment with all partitions of a topic. [`Consumer::follow`] adds partitions
    /// that the topic gains later.
    ///
    /// # Errors
    /// `UnknownTopic` if the topic does not exist and is not created on demand.
    pub async fn assign_topic(&self, topic: &TopicName, start: StartAt) -> Result<(), ClientError> {
        let client = &self.shared.client;
        client.track_or_create([topic]);
        let mut found = client.topics([topic].into_iter(), client.config().api_timeout).await;
        let unknown = || Err(ClientError::UnknownTopic { topic: topic.clone() });
        let found = found.remove(topic).unwrap_or_else(unknown)?;
        let partitions = (0..).take(found.partitions.len());
        self.assign(&partitions.map(|number| (topic.clone(), number, start)).collect::<Vec<_>>());
        Ok(())
    }

    /// Adds partitions to the assignment. Partitions that are assigned already start again.
    pub(super) fn add(
        &self,
        partitions: impl IntoIterator<Item = (TopicPartition, InitialPosition)>,
    ) {
        let partitions: Vec<(TopicPartition, InitialPosition)> = partitions.into_iter().collect();
        self.shared.client.track(partitions.iter().map(|(key, _)| &key.topic));
        let mut state = self.shared.state.lock();
        partitions.into_iter().for_each(|(key, start)| state.add(key, start));
        drop(state);
        self.shared.fetch_wakeup.notify_one();
    }

    /// Removes partitions from the assignment and drops their fetched records.
    pub(super) fn remove<'a>(&self, partitions: impl IntoIterator<Item = &'a TopicPartition>) {
        let mut state = self.shared.state.lock();
        partitions.into_iter().for_each(|key| state.remove(key));
        drop(state);
        self.shared.fetch_wakeup.notify_one();
    }

    /// The position of each partition that has one, with the epoch and topic of its last record.
    pub(super) fn positions(&self) -> Vec<(TopicPartition, i64, Option<i32>, TopicId)> {
        let state = self.shared.state.lock();
        let placed = state.partitions.iter().filter_map(|(key, part)| {
            Some((key.clone(), part.position?, part.read_epoch, part.read_topic_id))
        });
        placed.collect()
    }

    /// The topic of the last record read; zero if its id is unknown.
    pub(super) fn read_topic_id(&self, key: &TopicPartition) -> TopicId {
        self.shared.state.lock().partitions.get(key).map_or(TopicId::ZERO, |it| it.read_topic_id)
    }

    /// Continues at another position in a partition, and drops its fetched records.
    ///
    /// # Errors
    /// `NotAssigned`.
    pub fn seek(&self, topic: &TopicName, partition: i32, to: StartAt) -> Result<(), ConsumeError> {
        let key = TopicPartition::new(topic, partition);
        if !key.is_some_and(|key| self.shared.state.lock().seek(&key, to)) {
            return Err(ConsumeError::NotAssigned { topic: topic.clone(), partition });
        }
        self.shared.fetch_wakeup.notify_one();
        Ok(())
    }

    /// Makes `poll` skip these partitions until they are resumed. Fetched records are kept.
    pub fn pause(&self, partitions: &[(TopicName, i32)]) {
        self.set_paused(partitions, true);
    }

    /// Ends the pause of these partitions.
    pub fn resume(&self, partitions: &[(TopicName, i32)]) {
        self.set_paused(partitions, false);
    }

    fn set_paused(&self, partitions: &[(TopicName, i32)], paused: bool) {
        let mut state = self.shared.state.lock();
        for (topic, partition) in partitions {
            let Some(key) = TopicPartition::new(topic, *partition) else { continue };
            state.set_paused(key, paused);
        }
        drop(state);
        self.shared.fetch_wakeup.notify_one();
        self.shared.records_ready.notify_one();
    }

    /// Returns up to `max_poll_records` records as soon as there are any, in offset order per
    /// partition. Returns none after `max_wait`, or earlier if only positions moved, past markers
    /// or gaps.
    ///
    /// # Errors
    /// The error of one partition. Other partitions are not affected; call `poll` again to
    /// continue.
    pub async fn poll(&self, max_wait: Duration) -> Result<Vec<ConsumedRecord>, ConsumeError> {
        let give_up_at = Instant::now() + max_wait;
        let mut out = Vec::new();
        loop {
            let records_ready = self.shared.records_ready.notified();
            let moved = {
                let most = self.shared.config.max_poll_records;
                self.shared.state.lock().take(most, &self.shared.config, &mut out)?
            };
            if moved || !out.is_empty() {
                self.shared.fetch_wakeup.notify_one();
                return Ok(out);
            }
            if self.shared.client.is_closed() {
                return Err(ClientError::Closed.into());
            }
            tokio::select! {
                biased;
                () = records_ready => {}
                () = self.poll_timer.until(give_up_at) => return Ok(out),
            }
        }
    }

    /// The offset of the next record that `poll` returns. `None` if the partition is not assigned
    /// or its position is not known yet. A committed offset counts once the broker has confirmed
    /// that the log has it.
    pub fn position(&self, topic: &TopicName, partition: i32) -> Option<i64> {
        let state = self.shared.state.lock();
        let part = state.partitions.get(&TopicPartition::new(topic, partition)?)?;
        part.position.filter(|_| part.is_position_confirmed)
    }

    /// The positions that `auto.offset.reset` has moved since the last call, one for each
    /// partition. After a jump forwards, the consumer has skipped the records in between.
    pub fn take_resets(&self) -> Vec<PositionReset> {
        let resets = std::mem::take(&mut self.shared.state.lock().resets);
        let reset = |(key, (from, to)): (TopicPartition, (i64, i64))| {
            let (topic, partition) = key.into_parts();
            PositionReset { topic, partition, from, to }
        };
        resets.into_iter().map(reset).collect()
    }

    /// The partition's start and end offsets as of the last fetch; `None` before the first.
    pub fn watermarks(&self, topic: &TopicName, partition: i32) -> Option<Watermarks> {
        let state = self.shared.state.lock();
        let watermarks = state.partitions.get(&TopicPartition::new(topic, partition)?)?.watermarks;
        (watermarks.high_watermark >= 0).then_some(watermarks)
    }

    #[deprecated(note = "use Consumer::watermarks")]
    pub fn ends(&self, topic: &TopicName, partition: i32) -> Option<Watermarks> {
        self.watermarks(topic, partition)
    }

    /// Size of the fetched records that `poll` has not returned. May exceed `prefetch_bytes` by one
    /// response of each broker, and by the records of paused partitions.
    pub fn buffered_bytes(&self) -> usize {
        self.shared.state.lock().buffered
    }
}
