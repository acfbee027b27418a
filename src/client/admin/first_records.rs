//! Finds the first record in ranges of offsets. Its timestamp is the age of a group's oldest unread
//! record.

use std::collections::{BTreeMap, BTreeSet};

use tokio::time::Instant;

use super::super::config::ConsumerConfig;
use super::super::decode::{FirstRecordResult, first_record};
use super::super::error::ClientError;
use super::super::handle::Purpose;
use super::partitions::partition_error;
use super::{Admin, OffsetSpec};
use crate::config::Isolation;
use klog_base::{ErrorCode, Millis, TopicName, TopicPartition, group_by_topic};
use klog_wire::Records;
use klog_wire::fetch::{FetchPartition, FetchRequest, FetchTopic, PartitionData};

/// Last version of Fetch with topic names.
const BY_NAME: i16 = 12;
/// Small, because the first record is enough: the broker returns its batch completely.
const PARTITION_BYTES: i32 = 16 * 1024;
/// Most partitions in one request.
const AT_ONCE: usize = 1000;

/// A range of offsets in one partition.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct OffsetRange {
    pub topic: TopicName,
    pub partition: i32,
    /// The first offset.
    pub from: i64,
    /// The offset after the last one.
    pub end: i64,
}

/// Offset and timestamp of a record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FirstRecord {
    pub offset: i64,
    /// `None` if the record has no timestamp.
    pub timestamp: Option<Millis>,
}

type RangeResult = Result<Option<FirstRecord>, ClientError>;

/// The unfinished ranges of one partition, by the offset at which the search continues.
type PendingRanges = BTreeMap<i64, BTreeSet<OffsetRange>>;

impl Admin {
    /// Finds the first record in each range. `None` if the range has only markers and gaps, or its
    /// records are deleted. All ranges are searched together, so that a few requests serve
    /// thousands of groups.
    ///
    /// The result has each range once, in order.
    ///
    /// # Errors
    /// Per range, after retries within `api_timeout`.
    pub async fn first_records(
        &self,
        ranges: &[OffsetRange],
    ) -> BTreeMap<OffsetRange, RangeResult> {
        let give_up_at = Instant::now() + self.client.config().api_timeout;
        let (mut found, mut open) =
            (BTreeMap::new(), BTreeMap::<TopicPartition, PendingRanges>::new());
        for range in ranges {
            if range.from >= range.end {
                found.insert(range.clone(), Ok(None));
                continue;
            }
            let Some(key) = TopicPartition::new(&range.topic, range.partition) else {
                let what = format!("{}[{}]", range.topic, range.partition);
                let code = ErrorCode::UnknownTopicOrPartition;
                let cause = ClientError::Refused { what, code, message: None };
                found.insert(range.clone(), Err(cause));
                continue;
            };
            let pending = open.entry(key).or_default();
            pending.entry(range.from).or_default().insert(range.clone());
        }
        let mut failures = 0;
        while !open.is_empty() {
            let Err((key, cause)) = self.search_once(&mut open, &mut found).await else {
                failures = 0;
                continue;
            };
            self.client.refresh_metadata();
            if !self.client.pause_before_retry(&cause, &mut failures, give_up_at).await {
                // After a permanent error of one partition, continue with the others.
                let gone = match Instant::now() < give_up_at && !cause.retriable() {
                    true => open.remove_entry(&key).into_iter().collect(),
                    false => std::mem::take(&mut open),
                };
                let ranges = gone.into_values().flat_map(BTreeMap::into_values).flatten();
                found.extend(ranges.map(|range| (range, Err(cause.clone()))));
            }
        }
        found
    }

    /// Fetches each partition once, from its first unfinished offset.
    ///
    /// # Errors
    /// The last error, with a partition that it concerns. Its ranges stay unfinished. Also if no
    /// range made progress.
    async fn search_once(
        &self,
        open: &mut BTreeMap<TopicPartition, PendingRanges>,
        found: &mut BTreeMap<OffsetRange, RangeResult>,
    ) -> Result<(), (TopicPartition, ClientError)> {
        let Some(first) = open.keys().next().cloned() else { return Ok(()) };
        let partitions: Vec<_> = open.keys().cloned().map(TopicPartition::into_parts).collect();
        let (by_leader, leaderless) =
            self.by_leader(&partitions).await.map_err(|cause| (first.clone(), cause))?;
        let (mut failed, mut is_stuck) = (None, true);
        for ((topic, partition), result) in leaderless {
            failed = TopicPartition::new(&topic, partition).zip(result.err());
        }
        for (leader, keys) in by_leader {
            for keys in keys.chunks(AT_ONCE) {
                match self.fetch_some(leader, keys, open).await {
                    Ok(responses) => {
                        for (key, data) in responses {
                            let Some(ranges) = open.get_mut(&key) else { continue };
                            match self.search_batches(&key, data, ranges, found).await {
                                Ok(has_moved) => is_stuck &= !has_moved,
                                Err(cause) => failed = Some((key.clone(), cause)),
                            }
                            if ranges.is_empty() {
                                open.remove(&key);
                            }
                        }
                    }
                    Err(cause) => failed = keys.first().map(|key| (key.clone(), cause)),
                }
            }
        }
        match failed {
            Some(failed) => Err(failed),
            // A broker that throttles the client returns no data.
            None if is_stuck => {
                Err((first.clone(), partition_error(&first, ErrorCode::RequestTimedOut, None)))
            }
            None => Ok(()),
        }
    }

    /// Sends one Fetch that returns at once and opens no session.
    async fn fetch_some(
        &self,
        leader: i32,
        keys: &[TopicPartition],
        open: &BTreeMap<TopicPartition, PendingRanges>,
    ) -> Result<Vec<(TopicPartition, PartitionData)>, ClientError> {
        let partitions = keys.iter().map(|key| {
            let from = open.get(key).and_then(|ranges| ranges.keys().next());
            let partition = FetchPartition {
                partition: key.partition.get(),
                fetch_offset: from.copied().unwrap_or(0),
                partition_max_bytes: PARTITION_BYTES,
                ..FetchPartition::default()
            };
            (&key.topic, partition)
        });
        let topic = |(name, partitions): (&TopicName, _)| FetchTopic {
            topic: name.as_str().into(),
            partitions,
            ..FetchTopic::default()
        };
        let request = FetchRequest {
            max_wait_ms: 0,
            min_bytes: 1,
            max_bytes: i32::MAX,
            topics: group_by_topic(partitions).into_iter().map(topic).collect(),
            ..FetchRequest::default()
        };
        let connection = self.client.broker(leader, Purpose::General).await?;
        let version = connection.version_up_to::<FetchRequest>(BY_NAME)?;
        let timeout = self.client.config().request_timeout;
        let response = connection.call_at(&request, version, timeout).await?;
        ClientError::check(response.error_code, None, || format!("Fetch from broker {leader}"))?;
        let mut out = Vec::new();
        for topic in response.responses {
            let Ok(name) = TopicName::new(&topic.topic) else { continue };
            out.extend(topic.partitions.into_iter().filter_map(|data| {
                Some((TopicPartition::new(&name, data.partition_index)?, data))
            }));
        }
        Ok(out)
    }

    /// Searches the fetched batches. Returns whether any range is finished or has advanced.
    async fn search_batches(
        &self,
        key: &TopicPartition,
        data: PartitionData,
        open: &mut PendingRanges,
        found: &mut BTreeMap<OffsetRange, RangeResult>,
    ) -> Result<bool, ClientError> {
        let code = ErrorCode::from_wire(data.error_code);
        if code == ErrorCode::OffsetOutOfRange {
            return self.skip_deleted(key, open, found).await.map(|()| true);
        }
        code.ok().map_err(|code| partition_error(key, code, None))?;
        let batches = match data.records {
            Some(Records::Bytes(batches)) => batches,
            _ => bytes::Bytes::new(),
        };
        let config = ConsumerConfig::default();
        let is_first = open.keys().next().copied();
        if batches.is_empty() {
            // Only the first partition of a response may exceed the size limit. Without data, a
            // partition may have a large batch: fetch it again, unless this is the end.
            let is_at_end = is_first.is_none_or(|from| from >= data.high_watermark);
            let done = if is_at_end { std::mem::take(open) } else { PendingRanges::new() };
            found.extend(done.into_values().flatten().map(|range| (range, Ok(None))));
            return Ok(is_at_end);
        }
        for (from, ranges) in std::mem::take(open) {
            match first_record(key, batches.clone(), from, &config) {
                Ok(FirstRecordResult::Record(record)) => {
                    let timestamp = record.timestamp.map(Millis);
                    let first = FirstRecord { offset: record.offset, timestamp };
                    let of = |range: &OffsetRange| (first.offset < range.end).then_some(first);
                    found.extend(ranges.into_iter().map(|range| (range.clone(), Ok(of(&range)))));
                }
                Ok(FirstRecordResult::NoneBefore(next))
                    if next > from || is_first != Some(from) =>
                {
                    let (left, done): (BTreeSet<_>, BTreeSet<_>) =
                        ranges.into_iter().partition(|range| range.end > next);
                    found.extend(done.into_iter().map(|range| (range, Ok(None))));
                    if !left.is_empty() {
                        open.entry(next).or_default().extend(left);
                    }
                }
                // The batches are damaged or end before the requested offset. Another attempt finds
                // no more.
                Ok(FirstRecordResult::NoneBefore(_)) | Err(_) => {
                    let damaged = || partition_error(key, ErrorCode::CorruptMessage, None);
                    found.extend(ranges.into_iter().map(|range| (range, Err(damaged()))));
                }
            }
        }
        Ok(true)
    }

    /// Handles OFFSET_OUT_OF_RANGE: continues at the start of the log.
    async fn skip_deleted(
        &self,
        key: &TopicPartition,
        open: &mut PendingRanges,
        found: &mut BTreeMap<OffsetRange, RangeResult>,
    ) -> Result<(), ClientError> {
        let earliest = [(key.topic.clone(), key.partition.get(), OffsetSpec::Earliest)];
        let offsets = self.list_offsets(&earliest, Isolation::ReadUncommitted).await?;
        let start = offsets
            .into_iter()
            .next()
            .map_or(Ok(None), |(_, offsets)| offsets.map(|at| at.offset))?;
        let Some(start) = start.filter(|start| open.keys().next().is_some_and(|from| from < start))
        else {
            // The offset is at or after the end of the log: there are no records yet.
            found.extend(std::mem::take(open).into_values().flatten().map(|r| (r, Ok(None))));
            return Ok(());
        };
        let later = open.split_off(&start);
        let passed = std::mem::replace(open, later).into_values().flatten();
        for range in passed {
            match range.end > start {
                true => drop(open.entry(start).or_default().insert(range)),
                false => drop(found.insert(range, Ok(None))),
            }
        }
        Ok(())
    }
}
