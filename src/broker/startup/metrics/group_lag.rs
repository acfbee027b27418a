//! The lag of groups, in records and in time. The time needs a look into the log for each
//! partition with lag whose group has moved since the last scrape, up to a limit.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use bytestring::ByteString;

use klog_base::{HashMap, Millis, Offset, TopicId, TopicPartition};
use klog_config::ShareReset;
use klog_dispatch::Node;
use klog_image::share_group_config;
use klog_os::Instant;
use klog_partition::{Partition, Slot, TopicLogs};

/// The most log lookups per scrape.
const MAX_LOOKUPS: usize = 20_000;
/// The most time for log lookups per scrape.
const MAX_LOOKUP_TIME: Duration = Duration::from_secs(2);

/// A group and a topic that it reads.
pub(crate) type GroupTopic = (ByteString, ByteString);

/// The lag of a group in a topic.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(crate) struct Lag {
    /// Records, summed over all partitions.
    pub records: u64,
    /// The age in ms of the oldest unread batch in any partition.
    pub ms: u64,
}

impl Lag {
    /// Adds the lag of another partition, topic or group.
    pub(crate) fn add(&mut self, other: Lag) {
        self.records += other.records;
        self.ms = self.ms.max(other.ms);
    }
}

/// Timestamps of the first unread batches, by topic, partition and offset.
type BatchTimes = HashMap<(TopicId, i32, Offset), Option<Millis>>;

/// The batch times from the last scrape: a group that has not moved needs no new lookup.
#[derive(Debug, Default)]
pub(crate) struct LagCache {
    times: BatchTimes,
    /// The index of the group to begin with: the first one that the last scrape did not finish.
    begin: usize,
}

/// Statistics of all groups at one moment.
#[derive(Debug, Default)]
pub(crate) struct GroupStats {
    /// The number of groups by state.
    pub states: BTreeMap<&'static str, u64>,
    /// The number of groups by type.
    pub types: BTreeMap<&'static str, u64>,
    /// The number of members in all groups.
    pub members: u64,
    /// The lag by group and topic.
    pub lags: BTreeMap<GroupTopic, Lag>,
    /// Partitions with lag whose batch time is unknown.
    pub unknown: u64,
}

/// Collects the statistics of all groups. Blocking.
pub(crate) fn collect(node: &Node, cache: &mut LagCache) -> GroupStats {
    let mut stats = GroupStats::default();
    let mut lookup = LagLookup {
        now: node.now(),
        remaining: MAX_LOOKUPS,
        deadline: Instant::now() + MAX_LOOKUP_TIME,
        cached: std::mem::take(&mut cache.times),
        used: BatchTimes::default(),
    };
    let mut groups = node.groups.all();
    let begin = cache.begin.checked_rem(groups.len()).unwrap_or(0);
    groups.rotate_left(begin);
    let mut unfinished = None;
    for (at, found) in groups.into_iter().enumerate() {
        let is_share = found.lock().group.kind() == "share";
        let (id, committed): (ByteString, Vec<(TopicPartition, i64)>) = {
            let coordinated = found.lock();
            *stats.states.entry(coordinated.group.state_name()).or_default() += 1;
            *stats.types.entry(coordinated.group.kind()).or_default() += 1;
            stats.members += coordinated.group.member_count() as u64;
            let offsets = coordinated.offsets.iter();
            let offsets = offsets.map(|(place, committed)| (place.clone(), committed.offset));
            (coordinated.group.id().clone(), offsets.collect())
        };
        for of_topic in committed.chunk_by(|(one, _), (other, _)| one.topic == other.topic) {
            let name = &of_topic[0].0.topic;
            let Some(topic) = node.partitions.topic(name) else { continue };
            let mut lag = Lag::default();
            for (at, offset) in of_topic {
                let Some(partition) = online(&topic, at.partition.get()) else { continue };
                match lookup.lag(&topic, partition, *offset) {
                    (records, Some(ms)) => lag.add(Lag { records, ms }),
                    (records, None) => {
                        stats.unknown += 1;
                        lag.records += records;
                    }
                }
            }
            stats.lags.insert((id.clone(), name.as_str().into()), lag);
        }
        if is_share {
            add_new_partitions(node, &id, &mut lookup, &mut stats);
        }
        if lookup.is_exhausted() {
            unfinished.get_or_insert(begin + at);
        }
    }
    for (key, start, finished) in node.share_states.coordinator.positions() {
        let Some(topic) = node.partitions.topic_by_id(key.topic_id) else { continue };
        let Some(partition) = online(&topic, key.partition) else { continue };
        let (records, ms) = lookup.lag(&topic, partition, start);
        let records = records.saturating_sub(u64::try_from(finished).unwrap_or(0));
        stats.unknown += u64::from(ms.is_none());
        let lag = stats.lags.entry((key.group, topic.name.as_str().into())).or_default();
        lag.add(Lag { records, ms: ms.unwrap_or(0) });
    }
    *cache = LagCache { times: lookup.used, begin: unfinished.unwrap_or(0) };
    stats
}

/// Adds the partitions that a share group will read from their start, once a member joins.
fn add_new_partitions(
    node: &Node,
    id: &ByteString,
    lookup: &mut LagLookup,
    stats: &mut GroupStats,
) {
    let Ok((group, ..)) = node.groups.share_group(id) else { return };
    if matches!(share_group_config(&node.config, &node.image(), id).reset, ShareReset::Latest) {
        return;
    }
    for (topic, begun) in group.initialized() {
        let Some(topic) = node.partitions.topic_by_id(topic) else { continue };
        let new = (0..topic.slots.len() as i32).filter(|at| !begun.contains(at));
        for partition in new.filter_map(|at| online(&topic, at)) {
            let start = partition.log().first_offset().get();
            let (records, ms) = lookup.lag(&topic, partition, start);
            stats.unknown += u64::from(ms.is_none());
            let lag = stats.lags.entry((id.clone(), topic.name.as_str().into())).or_default();
            lag.add(Lag { records, ms: ms.unwrap_or(0) });
        }
    }
}

fn online(topic: &TopicLogs, partition: i32) -> Option<&Arc<Partition>> {
    match topic.slots.get(usize::try_from(partition).ok()?)? {
        Slot::Online(partition) => Some(partition),
        Slot::Offline(_) | Slot::Remote => None,
    }
}

/// Looks up batch times, within the limits of one scrape.
struct LagLookup {
    now: Millis,
    remaining: usize,
    deadline: Instant,
    cached: BatchTimes,
    /// The batch times that this scrape used, for the next cache.
    used: BatchTimes,
}

impl LagLookup {
    /// Returns the number of records from `committed` to the log end, and the age in ms of the
    /// first batch among them; `None` if the age is unknown.
    fn lag(
        &mut self,
        topic: &TopicLogs,
        partition: &Partition,
        committed: i64,
    ) -> (u64, Option<u64>) {
        let log = partition.log();
        let (start, end) = (log.start(), log.end());
        let is_remote = log.first_offset() < start && committed < start.get();
        drop(log);
        let records = u64::try_from(end.get().saturating_sub(committed)).unwrap_or(0);
        if records == 0 {
            return (0, Some(0));
        }
        // A scrape sends no request to the bucket.
        if is_remote {
            return (records, None);
        }
        let from = Offset::from_wire(committed).unwrap_or_default().max(start);
        let key = (topic.id, partition.id.partition.get(), from);
        let time = match self.cached.get(&key) {
            Some(time) => *time,
            None if self.is_exhausted() => return (records, None),
            None => {
                self.remaining -= 1;
                let Ok(time) = partition.log().time_at(from) else { return (records, None) };
                time
            }
        };
        self.used.insert(key, time);
        let age = time.map(|time| u64::try_from(self.now.0.saturating_sub(time.0)).unwrap_or(0));
        (records, age)
    }

    fn is_exhausted(&self) -> bool {
        self.remaining == 0 || Instant::now() >= self.deadline
    }
}
