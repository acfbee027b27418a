//! Holds the records that a share group has given to klog, and counts their outcomes.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

use klog_base::{TopicName, count};
use klog_client::{
    Acknowledgement, Admin, Client, ConsumeError, Isolation, ShareConfig, ShareConsumer,
    ShareRecord,
};
use klog_survey::queues::QueueConfigs;

use crate::QueueError;
use crate::share_group::{GroupStart, ShareGroup};

/// klog looks for signals and for the end of the queue this often.
pub const POLL: Duration = Duration::from_millis(250);
/// With -e, klog looks for the cause after this time without a record.
const STALL: Duration = Duration::from_secs(3);
/// Kafka's default of `share.delivery.count.limit`.
const DELIVERY_LIMIT: u16 = 5;

/// The records that a member asks for, and its end.
pub struct MemberOptions {
    pub topics: Vec<TopicName>,
    pub start: GroupStart,
    /// The isolation that the group must have.
    pub isolation: Option<Isolation>,
    /// The member ends after so many records.
    pub count: Option<u64>,
    /// The member ends when the group has finished all records.
    pub stops_when_done: bool,
    /// The member ends after this time without a record.
    pub idle: Option<Duration>,
    /// Whether a [`Worker`](crate::Worker) gets the records.
    pub has_worker: bool,
}

pub struct ShareMember {
    pub(crate) group: ShareGroup,
    consumer: ShareConsumer,
    /// The records that -n still allows.
    pub left: u64,
    stops_when_done: bool,
    /// `--idle`, and when the member last finished a record.
    idle: Option<(Duration, Instant)>,
    /// The records without an acknowledgement.
    held: VecDeque<ShareRecord>,
    renewed: Instant,
    idle_since: Option<Instant>,
    tally: Tally,
}

/// The outcomes of a member's records.
#[derive(Default)]
pub struct Tally {
    pub accepted: u64,
    pub rejected: u64,
    pub released: u64,
    pub given_up: u64,
    /// Deleted before the group had finished them.
    pub lost: u64,
    /// Rejected or given up, and kept by no dead-letter topic.
    pub dropped: u64,
}

impl ShareMember {
    pub async fn join(
        client: &Client,
        group: &str,
        options: &MemberOptions,
    ) -> Result<ShareMember, QueueError> {
        let group = ShareGroup::prepare(Admin::new(client), group, options).await?;
        let mut config = ShareConfig::default();
        config.is_limit_exact = options.has_worker || options.count.is_some();
        Ok(ShareMember {
            consumer: ShareConsumer::subscribe(client, &group.id, &group.topics, config),
            group,
            left: options.count.unwrap_or(u64::MAX),
            stops_when_done: options.stops_when_done,
            idle: options.idle.map(|idle| (idle, Instant::now())),
            held: VecDeque::new(),
            renewed: Instant::now(),
            idle_since: None,
            tally: Tally::default(),
        })
    }

    /// Takes up to `most` records. `None` at the end of the queue.
    pub async fn take(
        &mut self,
        most: usize,
        wait: Duration,
    ) -> Result<Option<Vec<ShareRecord>>, QueueError> {
        let left = usize::try_from(self.left).unwrap_or(usize::MAX);
        self.consumer.set_max_records(most.min(left));
        let mut records = self.consumer.poll(wait).await.map_err(|error| match error {
            ConsumeError::Client(error) => QueueError::refused(&self.group.id, error),
            other => QueueError::Consume(other),
        })?;
        if let lost @ 1.. = self.consumer.take_lost() {
            let (id, records) = (&self.group.id, count(lost, "record"));
            tracing::warn!("group {id} has lost up to {records} to retention or a trim");
            self.tally.lost = self.tally.lost.saturating_add(lost);
        }
        if self.held.is_empty() {
            self.renewed = Instant::now();
        }
        self.held.extend(records.iter().cloned());
        if !self.held.is_empty() {
            self.idle_since = None;
        } else if self.stops_when_done && self.is_done().await? {
            return Ok(None);
        }
        if self.has_idled().await? {
            return Ok(None);
        }
        records.truncate(left);
        self.left -= records.len() as u64;
        Ok(Some(records))
    }

    /// Whether -e or --idle is given.
    pub(crate) fn ends_by_itself(&self) -> bool {
        self.stops_when_done || self.idle.is_some()
    }

    async fn has_idled(&mut self) -> Result<bool, QueueError> {
        let Some((idle, since)) = &mut self.idle else { return Ok(false) };
        if !self.held.is_empty() || since.elapsed() < *idle {
            return Ok(false);
        }
        // The question fails if the brokers are down.
        let is_done = self.group.is_done().await?;
        Ok(is_done || self.consumer.lock_duration().is_some())
    }

    async fn is_done(&mut self) -> Result<bool, QueueError> {
        let is_done = self.group.is_done().await?;
        let has_fetched = self.consumer.lock_duration().is_some();
        if !is_done
            && has_fetched
            && self.idle_since.get_or_insert_with(Instant::now).elapsed() >= STALL
        {
            self.idle_since = None;
            self.group.check_dead_letters().await?;
        }
        Ok(is_done)
    }

    /// Accepts the records that were taken first, with the next commit.
    pub fn accept_first(&mut self, records: usize) {
        for record in self.held.drain(..records) {
            self.consumer.acknowledge(&record, Acknowledgement::Accept);
        }
        if records > 0 {
            self.restart_idle_time();
        }
    }

    fn restart_idle_time(&mut self) {
        if let Some((_, since)) = &mut self.idle {
            *since = Instant::now();
        }
    }

    /// Stores and counts the outcome of a record.
    pub(crate) async fn settle(&mut self, record: &ShareRecord, outcome: Acknowledgement) {
        self.held.retain(|it| it != record);
        self.restart_idle_time();
        self.consumer.acknowledge(record, outcome);
        let is_stored = self.commit().await;
        match outcome {
            Acknowledgement::Accept if is_stored => self.tally.accepted += 1,
            Acknowledgement::Reject if is_stored => self.tally.rejected += 1,
            _ => self.tally.release(&self.group, record, true),
        }
    }

    /// Whether the group gives this record up if it is released.
    pub(crate) fn is_last_attempt(&self, record: &ShareRecord) -> bool {
        is_last_attempt(&self.group, record)
    }

    /// Renews the locks of all held records, once a third of their time has passed.
    pub async fn keep_locks(&mut self) {
        if self.renewed.elapsed() >= self.consumer.lock_duration().unwrap_or(POLL) / 3 {
            self.renewed = Instant::now();
            // A refused renewal must not fail other acknowledgements.
            self.commit().await;
            self.held.iter().for_each(|it| self.consumer.acknowledge(it, Acknowledgement::Renew));
            self.commit().await;
        }
    }

    /// Returns whether the brokers have stored the acknowledgements.
    pub async fn commit(&mut self) -> bool {
        let committed = self.consumer.commit().await;
        if let Err(error) = &committed {
            tracing::warn!("cannot acknowledge records, so they may come again: {error}");
        }
        committed.is_ok()
    }

    /// Gives the held records back, and leaves the group. `report` gets the final tally.
    ///
    /// # Errors
    /// If records remain unfinished despite their verdict.
    pub async fn leave(self, report: impl FnOnce(&Tally)) -> Result<(), QueueError> {
        let ShareMember { group, consumer, held, mut tally, .. } = self;
        let closed = consumer.give_back().await;
        for record in &held {
            tally.release(&group, record, !matches!(closed, Ok(true)));
        }
        let failed = tally.rejected + tally.given_up;
        tally.dropped = if group.has_dead_letters() { 0 } else { failed };
        report(&tally);
        closed?;
        if failed > 0 && group.has_dead_letters() {
            group.check_dead_letters().await?;
        }
        Ok(())
    }
}

impl Tally {
    fn release(&mut self, group: &ShareGroup, record: &ShareRecord, counts: bool) {
        if counts && is_last_attempt(group, record) {
            tracing::warn!("{} is given up after {} attempts", place(record), record.deliveries);
            self.given_up += 1;
        } else {
            self.released += 1;
        }
    }
}

fn is_last_attempt(group: &ShareGroup, record: &ShareRecord) -> bool {
    let limit = group.configs.as_ref().and_then(QueueConfigs::delivery_limit);
    record.deliveries >= limit.unwrap_or(DELIVERY_LIMIT)
}

pub(crate) fn place(ShareRecord { record, .. }: &ShareRecord) -> String {
    format!("{}[{}] offset {}", record.topic, record.partition, record.offset)
}
