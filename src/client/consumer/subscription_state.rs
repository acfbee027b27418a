//! A consumer's partitions and their positions. Pure: receives the results of requests.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::ops::Bound::{Excluded, Unbounded};
use std::sync::Arc;

use bytes::Bytes;
use tokio::time::{Duration, Instant};

use super::super::cluster::{Cluster, Topic};
use super::super::config::{ConsumerConfig, OffsetReset};
use super::super::decode::CompletedFetch;
use super::super::error::{ClientError, ConsumeError};
use super::super::record::{ConsumedRecord, StartAt};
use super::assignment::Assignment;
use super::fetch_session::PartitionRequest;
use super::partition_state::{FetchState, PartitionState, Watermarks};
use klog_base::{ErrorCode, TopicName, TopicPartition};
use klog_record::split_fetched;

/// How long metadata may lack a partition before `poll` returns an error.
const UNKNOWN_FOR: Duration = Duration::from_secs(5);
/// The pause before a partition is fetched again after a retriable error.
pub(super) const RETRY: Duration = Duration::from_millis(100);

#[derive(Debug, Default)]
pub(super) struct SubscriptionState {
    pub(super) partitions: Assignment,
    pub(super) errors: VecDeque<ConsumeError>,
    /// For each partition whose position was reset: the first old position, and the last new one.
    pub(super) resets: BTreeMap<TopicPartition, (i64, i64)>,
    /// Bytes fetched and not yet read.
    pub(super) buffered: usize,
    /// Whether partitions of deleted topics are removed, as for a pattern subscription. Otherwise
    /// `poll` returns an error.
    pub(super) drops_deleted_topics: bool,
    generation: u64,
    /// The generation of the metadata that the partitions have seen.
    seen: u64,
    /// The partitions that need to see the metadata again: new ones, and those that lack a leader
    /// or a position.
    unresolved: BTreeSet<TopicPartition>,
    /// Includes each partition that has fetched records and is not paused.
    readable: BTreeSet<TopicPartition>,
    paused: BTreeSet<TopicPartition>,
    /// The partition that the last `poll` read first. Rotates, so that no partition starves.
    read_first: Option<TopicPartition>,
}

/// The start of a new partition.
#[derive(Clone, Copy, Debug)]
pub(crate) struct InitialPosition {
    /// `None`: the partition needs a `seek`, and `poll` returns an error until then.
    pub(crate) at: Option<StartAt>,
    pub(crate) epoch: Option<i32>,
    /// Whether this is a group's committed offset, which the log may no longer have.
    pub(crate) is_committed: bool,
}

/// The data of a partition in a Fetch response.
pub(super) struct FetchedPartition {
    pub(super) records: Bytes,
    pub(super) aborted: Vec<(i64, i64)>,
    pub(super) watermarks: Watermarks,
}

impl SubscriptionState {
    /// Replaces the assignment. A negative partition number is reported by the next `poll`.
    pub(super) fn assign(&mut self, partitions: &[(TopicName, i32, StartAt)]) {
        self.partitions.clear();
        self.paused.clear();
        self.buffered = 0;
        for (topic, partition, at) in partitions {
            let start = InitialPosition { at: Some(*at), epoch: None, is_committed: false };
            match TopicPartition::new(topic, *partition) {
                Some(key) => self.add(key, start),
                None => {
                    let (topic, partition) = (topic.clone(), *partition);
                    self.errors.push_back(ConsumeError::NotAssigned { topic, partition });
                }
            }
        }
    }

    /// Adds a partition, or starts it again.
    pub(super) fn add(&mut self, key: TopicPartition, start: InitialPosition) {
        self.remove(&key);
        let mut part =
            PartitionState::new(start.at.unwrap_or(StartAt::Latest), self.next_generation());
        if start.at.is_none() {
            part.fetch_state = FetchState::NoPosition;
        }
        part.is_position_confirmed = !start.is_committed;
        part.read_epoch = start.epoch;
        part.last_epoch = start.epoch.unwrap_or(-1);
        self.unresolved.insert(key.clone());
        self.partitions.insert(key, part);
    }

    pub(super) fn remove(&mut self, key: &TopicPartition) {
        let freed = self.partitions.remove(key).map_or(0, |part| part.buffered);
        self.buffered -= freed;
        self.paused.remove(key);
    }

    fn next_generation(&mut self) -> u64 {
        self.generation += 1;
        self.generation
    }

    /// Returns false if the partition is not assigned.
    pub(super) fn seek(&mut self, key: &TopicPartition, to: StartAt) -> bool {
        let generation = self.next_generation();
        let Some(part) = self.partitions.get_mut(key) else { return false };
        let is_answered = |error: &ConsumeError| match error {
            ConsumeError::NoOffset { topic, partition } => {
                (topic, *partition) == (&key.topic, key.partition.get())
            }
            _ => false,
        };
        self.errors.retain(|error| !is_answered(error));
        self.buffered -= part.buffered;
        let (paused, watermarks) = (part.paused, part.watermarks);
        *part = PartitionState { paused, watermarks, ..PartitionState::new(to, generation) };
        self.unresolved.insert(key.clone());
        true
    }

    /// Appends up to `most` fetched records to `out`. Returns whether any position moved.
    ///
    /// # Errors
    /// The oldest error, once all records before it are returned. The other partitions continue.
    pub(super) fn take(
        &mut self,
        most: usize,
        config: &ConsumerConfig,
        out: &mut Vec<ConsumedRecord>,
    ) -> Result<bool, ConsumeError> {
        let mut moved = false;
        let mut next = self.readable_after(self.read_first.as_ref());
        self.read_first.clone_from(&next);
        for _ in 0..self.readable.len() {
            let Some(key) = next.filter(|_| out.len() < most) else { break };
            next = self.readable_after(Some(&key));
            let Some(part) = self.partitions.get_mut(&key).filter(|part| !part.paused) else {
                self.readable.remove(&key);
                continue;
            };
            let before = part.position;
            let read = part.read(&key, most, config, out);
            moved |= part.position != before;
            match read {
                Ok(freed) => self.buffered -= freed,
                Err(cause) => {
                    self.buffered -= std::mem::take(&mut part.buffered);
                    part.completed_fetches.clear();
                    part.fetch_from = part.position.unwrap_or(part.fetch_from);
                    part.generation = self.generation + 1;
                    self.generation += 1;
                    part.retry_at = Some(Instant::now() + Duration::from_secs(1));
                    self.errors.push_back(cause);
                }
            }
            if part.buffered == 0 {
                self.readable.remove(&key);
            }
        }
        match self.errors.pop_front() {
            Some(cause) if out.is_empty() => Err(cause),
            Some(cause) => {
                self.errors.push_front(cause); // the records come first
                Ok(moved)
            }
            None => Ok(moved),
        }
    }

    /// The readable partition after `key`, or else the first.
    fn readable_after(&self, key: Option<&TopicPartition>) -> Option<TopicPartition> {
        let later = key.and_then(|key| self.readable.range((Excluded(key), Unbounded)).next());
        later.or(self.readable.first()).cloned()
    }

    /// Whether the partitions that are not paused have this many bytes buffered.
    pub(super) fn has_readable(&self, bytes: usize) -> bool {
        let paused = self.paused.iter().filter_map(|key| Some(self.partitions.get(key)?.buffered));
        self.buffered >= bytes && self.buffered - paused.sum::<usize>() >= bytes
    }

    /// Stops or resumes the reading of a partition.
    pub(super) fn set_paused(&mut self, key: TopicPartition, paused: bool) {
        let Some(part) = self.partitions.get_mut(&key) else { return };
        part.paused = paused;
        if paused {
            self.paused.insert(key);
        } else {
            self.paused.remove(&key);
            self.readable.insert(key);
        }
    }

    /// Applies new metadata: changed leaders, and recreated or deleted topics. Returns whether a
    /// partition is missing or has no leader.
    pub(super) fn on_cluster(
        &mut self,
        cluster: &Cluster,
        config: &ConsumerConfig,
        now: Instant,
    ) -> bool {
        let mut keys = std::mem::take(&mut self.unresolved);
        if std::mem::replace(&mut self.seen, cluster.generation) != cluster.generation {
            keys.extend(self.partitions.iter().map(|(key, _)| key.clone()));
        }
        let (mut unknown, mut gone) = (false, Vec::new());
        for key in keys {
            let generation = self.next_generation();
            let Some(part) = self.partitions.get_mut(&key) else { continue };
            if part.fetch_state == FetchState::NoPosition && !part.is_delayed(now) {
                part.retry_at = Some(now + Duration::from_secs(1));
                let (topic, partition) = key.clone().into_parts();
                self.errors.push_back(ConsumeError::NoOffset { topic, partition });
            }
            let topic = cluster.topic(&key.topic).filter(|t| t.error.is_none());
            let exists = topic
                .is_some_and(|t| (0..t.partitions.len() as i32).contains(&key.partition.get()));
            let leader = cluster.leader(&key.topic, key.partition.get());
            part.leader = leader.filter(|_| exists).map(|(leader, _)| leader);
            if part.leader.is_none() || part.fetch_state == FetchState::NoPosition {
                self.unresolved.insert(key.clone());
            }
            match topic.filter(|_| exists) {
                Some(topic) => {
                    part.unknown_since = None;
                    let buffered = part.buffered;
                    let error = part.on_topic(&key, topic, config, generation);
                    self.buffered -= buffered - part.buffered;
                    self.errors.extend(error);
                    if leader.is_none() {
                        unknown = true;
                        if part.outage.should_report(now, UNKNOWN_FOR) {
                            tracing::warn!(
                                "{}[{}] has no leader; retrying",
                                key.topic,
                                key.partition.get()
                            );
                        }
                    }
                }
                None => {
                    unknown = true;
                    let since = *part.unknown_since.get_or_insert(now);
                    if now >= since + UNKNOWN_FOR && self.drops_deleted_topics {
                        gone.push(key);
                    } else if now >= since + UNKNOWN_FOR {
                        part.unknown_since = Some(now);
                        self.errors.push_back(unknown_partition(&key, topic));
                    }
                }
            }
        }
        for key in gone {
            tracing::info!(
                "{}[{}] was deleted; the consumer no longer reads it",
                key.topic,
                key.partition.get()
            );
            self.remove(&key);
        }
        unknown
    }

    /// Adds fetched data, unless a seek came in between.
    pub(super) fn on_fetched(
        &mut self,
        key: &TopicPartition,
        asked: &PartitionRequest,
        fetched: FetchedPartition,
    ) {
        let Some(part) = self.partitions.get_mut(key) else { return };
        if part.fetch_state != FetchState::Fetching
            || part.fetch_from != asked.fetch_offset
            || part.topic_id != asked.topic_id
        {
            return;
        }
        part.watermarks = fetched.watermarks;
        part.is_position_confirmed = true;
        part.retry_at = None;
        if part.outage.end() {
            tracing::warn!("{}[{}] can be read again", key.topic, key.partition.get());
        }
        let mut next = part.fetch_from;
        for batch in split_fetched(fetched.records.clone()) {
            let Ok(batch) = batch else { break }; // `read` reports the error
            next = next.max(batch.header().last_offset().saturating_add(1));
            part.last_epoch = batch.header().partition_leader_epoch;
        }
        if fetched.records.is_empty() {
            return;
        }
        if next == part.fetch_from {
            // No complete new batch: `read` reports the reason. Pause instead of fetching in a
            // tight loop.
            part.retry_at = Some(Instant::now() + RETRY);
        }
        part.fetch_from = next;
        let completed_fetch = CompletedFetch::new(fetched.records, fetched.aborted);
        part.buffered += completed_fetch.bytes;
        self.buffered += completed_fetch.bytes;
        part.completed_fetches.push_back(completed_fetch);
        self.readable.insert(key.clone());
    }

    /// Fetches from a closer replica until `until`, or until that fails (KIP-392).
    pub(super) fn set_preferred_replica(
        &mut self,
        key: &TopicPartition,
        replica: i32,
        until: Instant,
    ) {
        if let Some(part) = self.partitions.get_mut(key) {
            part.preferred_replica = Some((replica, until));
        }
    }

    /// Fetches from the leader again, which may name another replica. Returns whether a replica was
    /// preferred.
    pub(super) fn clear_preferred_replica(&mut self, key: &TopicPartition) -> bool {
        self.partitions.get_mut(key).is_some_and(|part| part.preferred_replica.take().is_some())
    }

    /// Handles OFFSET_OUT_OF_RANGE.
    pub(super) fn on_out_of_range(
        &mut self,
        key: &TopicPartition,
        asked: &PartitionRequest,
        config: &ConsumerConfig,
    ) {
        let generation = self.next_generation();
        let Some(part) = self.partitions.get_mut(key) else { return };
        if part.fetch_from != asked.fetch_offset || part.fetch_state != FetchState::Fetching {
            return;
        }
        if !part.completed_fetches.is_empty() {
            // Buffered records come first; then the fetch is repeated.
            part.retry_at = Some(Instant::now() + RETRY);
            return;
        }
        let lost = part.position;
        self.errors.extend(part.reset(key, config, generation));
        part.lost = lost;
    }

    /// Sets the position that ListOffsets found.
    pub(super) fn on_found(&mut self, key: &TopicPartition, generation: u64, offset: i64) {
        let Some(part) = self.partitions.get_mut(key) else { return };
        // A lookup may be repeated while the first one is under way.
        if part.generation == generation && matches!(part.fetch_state, FetchState::AwaitReset(_)) {
            part.lookup_pending = false;
            part.fetch_state = FetchState::Fetching;
            part.lost = None;
            if let Some(from) = part.reset_from.take() {
                self.resets.entry(key.clone()).or_insert((from, offset)).1 = offset;
            }
            part.is_position_confirmed = true;
            (part.position, part.fetch_from) = (Some(offset), offset);
            part.retry_at = None;
        }
    }

    /// Compares the position with the end of the last epoch read. Continues at that end if the log
    /// was truncated.
    pub(super) fn on_validated(
        &mut self,
        key: &TopicPartition,
        generation: u64,
        end: i64,
        config: &ConsumerConfig,
    ) {
        let next_generation = self.next_generation();
        let Some(part) = self.partitions.get_mut(key) else { return };
        if part.generation != generation || part.fetch_state != FetchState::AwaitValidation {
            return;
        }
        part.lookup_pending = false;
        part.fetch_state = FetchState::Fetching;
        let position = part.position.unwrap_or(0);
        if end < 0 || end >= part.fetch_from {
            return;
        }
        self.buffered -= std::mem::take(&mut part.buffered);
        part.completed_fetches.clear();
        part.generation = next_generation;
        part.last_epoch = -1;
        if end >= position {
            part.fetch_from = position; // only fetched records are gone
            return;
        }
        (part.position, part.fetch_from) = (Some(end), end);
        if config.offset_reset != OffsetReset::Error {
            let TopicPartition { topic, partition } = key;
            tracing::warn!(
                "{topic}[{partition}] was truncated to offset {end}, before the position \
                 {position}; reading on from {end}"
            );
        } else {
            let (topic, partition) = key.clone().into_parts();
            let cause =
                ConsumeError::Truncated { topic, partition, offset: position, diverges_at: end };
            self.errors.push_back(cause);
        }
    }

    /// Schedules another attempt after an error from the leader, and logs one that lasts.
    pub(super) fn refused(
        &mut self,
        key: &TopicPartition,
        code: Option<ErrorCode>,
        until: Instant,
    ) {
        let Some(part) = self.partitions.get_mut(key) else { return };
        if part.outage.should_report(Instant::now(), UNKNOWN_FOR) {
            let why = code.map_or_else(String::new, |code| format!(": {code}"));
            tracing::warn!("{}[{}] cannot be read{why}; retrying", key.topic, key.partition.get());
        }
        self.delay(key, until);
    }

    /// Schedules another attempt.
    pub(super) fn delay(&mut self, key: &TopicPartition, until: Instant) {
        if let Some(part) = self.partitions.get_mut(key) {
            part.lookup_pending = false;
            part.retry_at = Some(until);
        }
    }
}

fn unknown_partition(key: &TopicPartition, topic: Option<&Arc<Topic>>) -> ConsumeError {
    let topic_name = key.topic.clone();
    ConsumeError::Client(match topic {
        None => ClientError::UnknownTopic { topic: topic_name },
        Some(topic) => {
            let count = topic.partitions.len();
            ClientError::UnknownPartition {
                topic: topic_name,
                partition: key.partition.get(),
                count,
            }
        }
    })
}
