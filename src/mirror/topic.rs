//! What passes from a source to a target: topics, their batches, and the offsets of groups.

use std::collections::BTreeMap;

use klog_base::{TopicId, TopicName};
use klog_client::GroupOffsets;
use klog_record::Batch;

/// A topic-partition.
pub type Partition = (TopicName, i32);

/// The bytes of one read from the source. A few such rounds are in memory at a time.
pub const ROUND_BYTES: usize = 4 << 20;

/// A topic of the source.
#[derive(Clone, Debug)]
pub struct Topic {
    pub name: TopicName,
    /// Tells a topic from a later one of the same name. Zero before Kafka 2.8.
    pub id: TopicId,
    pub replication_factor: usize,
    /// The configs that are set on the topic itself; `None` without the right to read them.
    pub configs: Option<BTreeMap<String, String>>,
    /// Whether records may be missing between others. True if the configs do not say.
    pub may_be_compacted: bool,
    pub partitions: Vec<Extent>,
}

/// The offsets of a partition.
#[derive(Clone, Copy, Debug)]
pub struct Extent {
    pub start: i64,
    /// The last stable offset: the end of what can be copied.
    pub end: i64,
    /// Beyond `end` while a transaction is open.
    pub high_watermark: i64,
}

impl Topic {
    pub fn extents(&self) -> impl Iterator<Item = (Partition, Extent)> {
        (0..).zip(&self.partitions).map(|(number, extent)| ((self.name.clone(), number), *extent))
    }
}

/// For each partition, the next offset to read from the source.
pub type Positions = BTreeMap<Partition, i64>;

/// Committed offsets by group.
pub type Groups = BTreeMap<String, GroupOffsets>;

/// Consecutive committed batches of a partition, with the offsets of the source.
#[derive(Debug)]
pub struct Piece {
    pub partition: Partition,
    /// None of them is empty, and none has a record below the offset that was asked for.
    pub batches: Vec<Batch>,
    /// The offset behind the batches, and behind the markers and aborted records that follow.
    pub next: i64,
}

impl Piece {
    pub fn records(&self) -> u64 {
        self.batches.iter().map(|batch| u64::from(batch.header().record_count.unsigned_abs())).sum()
    }

    pub fn bytes(&self) -> u64 {
        self.batches.iter().map(|batch| batch.size_in_bytes() as u64).sum()
    }
}

/// `orders-3`, as Kafka names a partition.
pub fn named((topic, number): &Partition) -> String {
    format!("{topic}-{number}")
}

/// The bytes to read from each of so many partitions.
pub fn bytes_per_partition(partitions: usize) -> usize {
    (ROUND_BYTES / partitions.max(1)).max(512 << 10)
}

/// The positions from another first one in each round, so that the partitions take turns when a
/// round is too small for all of them.
pub fn in_turn(positions: &Positions, round: usize) -> impl Iterator<Item = (&Partition, &i64)> {
    let served = ROUND_BYTES / bytes_per_partition(positions.len());
    // A stride that shares a factor with the number of partitions could skip some for ever.
    let first = (round.wrapping_mul(served) + round / positions.len().max(1))
        .checked_rem(positions.len())
        .unwrap_or(0);
    positions.iter().skip(first).chain(positions.iter().take(first))
}
