//! What passes from a source to a target: topics, their batches, and the offsets of groups.

use std::collections::BTreeMap;

use klog_base::{TopicId, TopicName};
use klog_client::GroupOffsets;
use klog_record::Batch;

/// A topic-partition.
pub type Partition = (TopicName, i32);

/// The bytes of one read from the source. A few such rounds are in memory at a time.
pub(crate) const ROUND_BYTES: usize = 4 << 20;

/// The configs that decide which records a topic accepts and keeps. A copy gets their values, wherever
/// the source has them from.
pub(crate) const CARRIED: [&str; 7] = [
    "cleanup.policy",
    "delete.retention.ms",
    "max.message.bytes",
    "message.timestamp.after.max.ms",
    "min.compaction.lag.ms",
    "retention.bytes",
    "retention.ms",
];

/// A config of share groups.
pub(crate) const DEAD_LETTER_TOPIC: &str = "errors.deadletterqueue.topic.name";

/// A topic of the source.
#[derive(Clone, Debug)]
pub struct Topic {
    pub name: TopicName,
    /// Tells a topic from a later one of the same name. Zero before Kafka 2.8.
    pub id: TopicId,
    pub replication_factor: usize,
    /// The configs that are set on the topic itself; `None` without the right to read them.
    pub configs: Option<BTreeMap<String, String>>,
    /// The values of [`CARRIED`] that apply by the defaults of the brokers.
    pub inherited: BTreeMap<String, String>,
    /// Whether records may be missing between others. True if the configs do not say.
    pub may_be_compacted: bool,
    /// Whether a schema registry keeps its state in the topic.
    pub holds_schemas: bool,
    /// When the offsets of its groups were read from their cluster, if that is known.
    pub groups_ms: Option<i64>,
    pub partitions: Vec<Extent>,
}

/// The offsets of a partition.
#[derive(Clone, Copy, Debug)]
pub struct Extent {
    pub start: i64,
    /// The offset at which a new copy begins.
    pub from: i64,
    /// The end of what can be copied: the last stable offset, or the end of the job's time range.
    pub end: i64,
    /// Whether `end` is that of the time range.
    pub is_cut: bool,
    /// Beyond `end` while a transaction is open.
    pub high_watermark: i64,
}

impl Extent {
    pub fn new(start: i64, end: i64, high_watermark: i64) -> Extent {
        Extent { start, from: start, end, is_cut: false, high_watermark }
    }

    /// The offsets that wait for the end of an open transaction.
    pub fn unstable(&self) -> i64 {
        if self.is_cut { 0 } else { self.high_watermark - self.end }
    }
}

impl Topic {
    /// The value that applies, if it is known.
    pub fn config(&self, key: &str) -> Option<&str> {
        let own = self.configs.as_ref().and_then(|configs| configs.get(key));
        own.or_else(|| self.inherited.get(key)).map(String::as_str)
    }

    /// Whether `cleanup.policy` has this word. True if the configs are hidden.
    pub(crate) fn has_policy(&self, word: &str) -> bool {
        self.configs.is_none() || self.config("cleanup.policy").unwrap_or("delete").contains(word)
    }

    /// `None` if time deletes no record, or the configs do not say.
    pub fn retention_ms(&self) -> Option<i64> {
        self.config("retention.ms")?.parse().ok().filter(|ms| *ms >= 0 && self.has_policy("delete"))
    }

    pub fn extents(&self) -> impl Iterator<Item = (Partition, Extent)> {
        (0..).zip(&self.partitions).map(|(number, extent)| ((self.name.clone(), number), *extent))
    }
}

/// For each partition, the next offset to read from the source.
pub type Positions = BTreeMap<Partition, i64>;

/// The committed offsets of a group. Those of a share group are its first unfinished records.
#[derive(Debug, Default)]
pub struct Group {
    pub is_share: bool,
    pub offsets: GroupOffsets,
    /// The configs that are set on a share group; `None` if they are unknown.
    pub configs: Option<BTreeMap<String, String>>,
}

impl Group {
    /// Whether Apache Kafka has this config too.
    pub(crate) fn is_portable(key: &str) -> bool {
        !key.starts_with("klog.")
    }
}

/// By id.
pub type Groups = BTreeMap<String, Group>;

pub(crate) fn has_offset(groups: &Groups, id: &str, partition: &Partition) -> bool {
    groups.get(id).is_some_and(|group| group.offsets.contains_key(partition))
}

/// Consecutive committed batches of a partition, with the offsets of the source.
#[derive(Debug)]
pub(crate) struct Piece {
    pub partition: Partition,
    /// None of them is empty, and none has a record below the offset that was asked for.
    pub batches: Vec<Batch>,
    /// The offset behind the batches, and behind the markers and aborted records that follow.
    pub next: i64,
}

impl Piece {
    pub(crate) fn records(&self) -> u64 {
        self.batches.iter().map(|batch| u64::from(batch.header().record_count.unsigned_abs())).sum()
    }

    pub(crate) fn bytes(&self) -> u64 {
        self.batches.iter().map(|batch| batch.size_in_bytes() as u64).sum()
    }
}

pub(crate) fn now_ms() -> i64 {
    std::time::SystemTime::UNIX_EPOCH.elapsed().map_or(0, |since| since.as_millis() as i64)
}

/// `orders-3`, as Kafka names a partition.
pub(crate) fn named((topic, number): &Partition) -> String {
    format!("{topic}-{number}")
}

/// The bytes to read from each of so many partitions.
pub(crate) fn bytes_per_partition(partitions: usize) -> usize {
    (ROUND_BYTES / partitions.max(1)).max(512 << 10)
}

/// The positions from another first one in each round, so that the partitions take turns when a
/// round is too small for all of them.
pub(crate) fn in_turn(
    positions: &Positions,
    round: usize,
) -> impl Iterator<Item = (&Partition, &i64)> {
    let served = ROUND_BYTES / bytes_per_partition(positions.len());
    // A stride that shares a factor with the number of partitions could skip some for ever.
    let first = (round.wrapping_mul(served) + round / positions.len().max(1))
        .checked_rem(positions.len())
        .unwrap_or(0);
    positions.iter().skip(first).chain(positions.iter().take(first))
}
