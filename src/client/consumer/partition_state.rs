//! A consumer's state in one partition.

use std::collections::VecDeque;

use tokio::time::{Duration, Instant};

use super::super::cluster::Topic;
use super::super::config::{ConsumerConfig, Isolation};
use super::super::decode::CompletedFetch;
use super::super::error::ConsumeError;
use super::super::outage::OutageReporter;
use super::super::record::{ConsumedRecord, StartAt};
use klog_base::{TopicId, TopicName, TopicPartition};

/// The next request that a partition needs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum FetchState {
    /// ListOffsets, to find the position.
    AwaitReset(StartAt),
    /// OffsetForLeaderEpoch, to detect truncation (KIP-320).
    AwaitValidation,
    /// None until a `seek`: the partition has no position, and `auto.offset.reset` is `none`.
    NoPosition,
    /// Fetch.
    Fetching,
}

#[derive(Debug)]
pub(super) struct PartitionState {
    pub(super) fetch_state: FetchState,
    /// Whether a ListOffsets or OffsetForLeaderEpoch request is under way.
    pub(super) lookup_pending: bool,
    /// The offset that `poll` returns next.
    pub(super) position: Option<i64>,
    /// Whether the log is known to have this offset, or to end there.
    pub(super) is_position_confirmed: bool,
    /// The epoch of the last record that `poll` returned.
    pub(super) read_epoch: Option<i32>,
    /// The topic of the last records that `poll` returned. It differs from `topic_id` after the
    /// topic was recreated.
    pub(super) read_topic_id: TopicId,
    pub(super) fetch_from: i64,
    /// Epoch of the last fetched batch; −1 for none.
    pub(super) last_epoch: i32,
    /// The leader's node id, as the metadata tell.
    pub(super) leader: Option<i32>,
    /// The replica that the leader wants the consumer to read from, and until when (KIP-392).
    pub(super) preferred_replica: Option<(i32, Instant)>,
    /// The position that was outside the log, until the new position is found.
    pub(super) lost: Option<i64>,
    /// The position before `auto.offset.reset` was applied, until the new position is found.
    pub(super) reset_from: Option<i64>,
    /// The leader epoch for which the position was last validated.
    pub(super) leader_epoch: i32,
    pub(super) topic_id: TopicId,
    pub(super) paused: bool,
    /// Changes with each seek, so that responses to earlier requests are ignored.
    pub(super) generation: u64,
    pub(super) completed_fetches: VecDeque<CompletedFetch>,
    pub(super) buffered: usize,
    pub(super) retry_at: Option<Instant>,
    pub(super) unknown_since: Option<Instant>,
    pub(super) outage: OutageReporter,
    pub(super) watermarks: Watermarks,
}

/// A partition's start and end offsets as of the last fetch; −1 if unknown.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Watermarks {
    /// The first offset in the log.
    pub log_start: i64,
    /// The end of the records that all in-sync replicas have.
    pub high_watermark: i64,
    /// The end of the records whose transactions are complete.
    pub last_stable: i64,
}

/// A jump of a position by `auto.offset.reset`: the log has lost the offset, or the topic was
/// recreated.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct PositionReset {
    /// The topic.
    pub topic: TopicName,
    /// The partition.
    pub partition: i32,
    /// The offset that the consumer was to read next.
    pub from: i64,
    /// The offset at which the consumer continues.
    pub to: i64,
}

impl PartitionState {
    pub(super) fn new(start: StartAt, generation: u64) -> PartitionState {
        let offset = match start {
            StartAt::Offset(offset) => Some(offset.max(0)),
            _ => None,
        };
        PartitionState {
            fetch_state: offset.map_or(FetchState::AwaitReset(start), |_| FetchState::Fetching),
            lookup_pending: false,
            position: offset,
            is_position_confirmed: true,
            read_epoch: None,
            read_topic_id: TopicId::ZERO,
            fetch_from: offset.unwrap_or(0),
            last_epoch: -1,
            leader: None,
            preferred_replica: None,
            lost: None,
            reset_from: None,
            leader_epoch: -1,
            topic_id: TopicId::ZERO,
            paused: false,
            generation,
            completed_fetches: VecDeque::new(),
            buffered: 0,
            retry_at: None,
            unknown_since: None,
            outage: OutageReporter::default(),
            watermarks: Watermarks { log_start: -1, high_watermark: -1, last_stable: -1 },
        }
    }

    /// Whether the partition waits before its next attempt.
    pub(super) fn is_delayed(&self, now: Instant) -> bool {
        self.retry_at.is_some_and(|at| at > now)
    }

    /// Whether a ListOffsets or OffsetForLeaderEpoch request is due.
    pub(super) fn needs_lookup(&self, now: Instant) -> bool {
        matches!(self.fetch_state, FetchState::AwaitReset(_) | FetchState::AwaitValidation)
            && !self.lookup_pending
            && !self.is_delayed(now)
    }

    /// Whether the last fetch reached the end of the partition.
    pub(super) fn at_end(&self, config: &ConsumerConfig) -> bool {
        let end = match config.isolation {
            Isolation::ReadUncommitted => self.watermarks.high_watermark,
            Isolation::ReadCommitted => self.watermarks.last_stable,
        };
        end >= 0 && self.fetch_from >= end
    }

    /// Reads fetched records; returns the number of buffered bytes that are now free.
    pub(super) fn read(
        &mut self,
        key: &TopicPartition,
        most: usize,
        config: &ConsumerConfig,
        out: &mut Vec<ConsumedRecord>,
    ) -> Result<usize, ConsumeError> {
        let mut freed = 0;
        while let Some(completed_fetch) = self.completed_fetches.front_mut() {
            let position = self.position.get_or_insert(0);
            let left = most.saturating_sub(out.len());
            let before = out.len();
            let done = left != 0 && completed_fetch.read(key, position, left, config, out)?;
            self.read_epoch = out[before..].last().map_or(self.read_epoch, |r| r.leader_epoch);
            self.read_topic_id = self.topic_id;
            if !done {
                break;
            }
            freed += completed_fetch.bytes;
            self.buffered -= completed_fetch.bytes;
            self.completed_fetches.pop_front();
        }
        Ok(freed)
    }

    pub(super) fn on_topic(
        &mut self,
        key: &TopicPartition,
        topic: &Topic,
        config: &ConsumerConfig,
        generation: u64,
    ) -> Option<ConsumeError> {
        let recreated = !self.topic_id.is_zero() && self.topic_id != topic.id;
        self.topic_id = topic.id;
        if self.read_topic_id.is_zero() {
            self.read_topic_id = topic.id;
        }
        let epoch =
            topic.partitions.get(key.partition.get() as usize).map_or(-1, |p| p.leader_epoch);
        let changed = epoch > self.leader_epoch;
        if recreated {
            self.leader_epoch = epoch;
            return self.reset(key, config, generation);
        }
        if changed {
            self.leader_epoch = epoch;
            self.preferred_replica = None;
            if self.fetch_state == FetchState::Fetching
                && self.last_epoch >= 0
                && self.last_epoch < epoch
            {
                (self.fetch_state, self.lookup_pending, self.generation) =
                    (FetchState::AwaitValidation, false, generation);
            }
        }
        None
    }

    /// Resets the position as `auto.offset.reset` says. Returns an error if that is `none`.
    pub(super) fn reset(
        &mut self,
        key: &TopicPartition,
        config: &ConsumerConfig,
        generation: u64,
    ) -> Option<ConsumeError> {
        self.completed_fetches.clear();
        self.buffered = 0;
        self.generation = generation;
        self.lookup_pending = false;
        self.last_epoch = -1;
        self.preferred_replica = None;
        let Some(start) = config.offset_reset.start() else {
            let (topic, partition) = key.clone().into_parts();
            self.retry_at = Some(Instant::now() + Duration::from_secs(1));
            let offset = self.position.unwrap_or(-1);
            return Some(ConsumeError::OffsetOutOfRange { topic, partition, offset });
        };
        tracing::info!(
            topic = &*key.topic,
            partition = key.partition.get(),
            ?start,
            "position reset"
        );
        self.fetch_state = FetchState::AwaitReset(start);
        self.reset_from = self.position;
        None
    }
}
