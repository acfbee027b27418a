//! The topics in which coordinators store their state: `__consumer_offsets`,
//! `__transaction_state` and `__share_group_state`. All records of an id are in one partition, chosen as Kafka chooses it.

use std::sync::Arc;

use super::id_partitioner::IdPartitioner;
use klog_base::{Offset, PartitionIndex, TopicPartition};
use klog_config::{BrokerConfig, Topology};
use klog_image::{Image, NewTopic};
use klog_log::ReadError;
use klog_partition::Partition;
use klog_record::control::ControlRecord;
use klog_record::{
    Batch, BatchBuilder, BatchError, BatchOptions, BuildError, ReadRecordsError, Record,
    split_batches,
};
use klog_wire::EncodeError;

const READ_BYTES: usize = 4 << 20;
/// The limit for one decompressed batch of a coordinator's topic.
pub(crate) const DECOMPRESSED_AT_MOST: usize = 100 << 20;

/// The replicas of a partition, unless the config or the number of brokers says otherwise.
const MOST_REPLICAS: usize = 3;
/// The same for `min.insync.replicas` of `__transaction_state`.
const MIN_ISR: i32 = 2;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum CoordinatorTopic {
    /// `__consumer_offsets`, partitioned by group id.
    Offsets,
    /// `__transaction_state`, partitioned by transactional id.
    Transactions,
    /// `__share_group_state`, partitioned by group, topic and partition.
    Shares,
}

impl CoordinatorTopic {
    pub fn name(self) -> &'static str {
        match self {
            CoordinatorTopic::Offsets => "__consumer_offsets",
            CoordinatorTopic::Transactions => "__transaction_state",
            CoordinatorTopic::Shares => "__share_group_state",
        }
    }

    /// The wanted replicas of each of these topics.
    pub fn replicas(config: &BrokerConfig) -> Vec<(String, usize)> {
        let wanted = |configured: Option<i16>| {
            configured.and_then(|count| usize::try_from(count).ok()).unwrap_or(MOST_REPLICAS)
        };
        vec![
            (CoordinatorTopic::Offsets.name().into(), wanted(config.offsets_replication_factor)),
            (
                CoordinatorTopic::Transactions.name().into(),
                wanted(config.transactions_replication_factor),
            ),
            (CoordinatorTopic::Shares.name().into(), wanted(config.shares_replication_factor)),
        ]
    }

    /// The partition that an id belongs to; `None` if the topic does not exist.
    pub fn partition_for(self, image: &Image, id: &str) -> Option<TopicPartition> {
        let topic = image.topic(self.name())?;
        let index = IdPartitioner::new(topic.partitions.len())?.partition_for(id);
        Some(TopicPartition { topic: topic.name.clone(), partition: PartitionIndex::new(index) })
    }

    /// The broker that leads an id's partition; `None` if there is none.
    pub fn leader_for(self, image: &Image, id: &str) -> Option<i32> {
        let index = self.partition_for(image, id)?.partition.get();
        let mut partitions = image.topic(self.name())?.partitions.iter();
        let record = partitions.find(|record| record.partition_id == index)?;
        (record.leader >= 0).then_some(record.leader)
    }

    pub fn topic_spec(self, config: &BrokerConfig, image: &Image) -> NewTopic {
        let (partitions, segment_bytes, replicas) = match self {
            CoordinatorTopic::Offsets => (
                config.offsets_partitions,
                config.offsets_segment_bytes,
                config.offsets_replication_factor,
            ),
            CoordinatorTopic::Transactions => (
                config.transactions_partitions,
                config.transactions_segment_bytes,
                config.transactions_replication_factor,
            ),
            CoordinatorTopic::Shares => (
                config.shares_partitions,
                config.shares_segment_bytes,
                config.shares_replication_factor,
            ),
        };
        let is_compacted = self != CoordinatorTopic::Shares;
        let mut configs = vec![
            ("cleanup.policy".into(), if is_compacted { "compact" } else { "delete" }.into()),
            ("segment.bytes".into(), segment_bytes.to_string()),
            ("compression.type".into(), "producer".into()),
        ];
        if !is_compacted {
            configs
                .extend(["retention.ms", "retention.bytes"].map(|key| (key.into(), "-1".into())));
        }
        let brokers = image.brokers().filter(|broker| !broker.fenced).take(MOST_REPLICAS);
        let brokers = brokers.count() as i16;
        let mut replication_factor = 1;
        if config.topology() == Topology::BrokerOnly || brokers > 1 {
            replication_factor = replicas.unwrap_or(brokers);
            if self != CoordinatorTopic::Offsets {
                let set =
                    if is_compacted { config.transactions_min_isr } else { config.shares_min_isr };
                let min = set.unwrap_or(MIN_ISR);
                let min = min.min(i32::from(replication_factor)).to_string();
                configs.push(("min.insync.replicas".into(), min));
            }
        }
        NewTopic {
            name: self.name().into(),
            partitions,
            replication_factor,
            configs,
            ..NewTopic::default()
        }
    }
}

/// The reason why records do not form a valid batch.
#[derive(Debug, thiserror::Error)]
pub(crate) enum Unwritable {
    #[error(transparent)]
    Record(#[from] EncodeError),
    #[error(transparent)]
    Build(#[from] BuildError),
    #[error(transparent)]
    Batch(#[from] BatchError),
}

/// Builds a batch of the records that `fill` appends. `None` if `fill` returns false.
pub(crate) fn build(
    options: BatchOptions,
    fill: impl FnOnce(&mut BatchBuilder) -> Result<bool, Unwritable>,
) -> Result<Option<Batch>, Unwritable> {
    let mut builder = BatchBuilder::new(options);
    if !fill(&mut builder)? {
        return Ok(None);
    }
    Ok(Some(Batch::new(builder.build()?)?))
}

/// The reason why a partition cannot be loaded.
#[derive(Debug, thiserror::Error)]
pub(crate) enum LoadError<E: std::error::Error> {
    #[error(transparent)]
    Log(#[from] ReadError),
    #[error("cannot read: {0}")]
    Io(#[from] std::io::Error),
    #[error(transparent)]
    Batch(#[from] BatchError),
    #[error(transparent)]
    Records(#[from] ReadRecordsError),
    #[error("the record at offset {offset}: {source}")]
    Record { offset: i64, source: E },
    #[error("this broker lost the leadership, or won it again")]
    Superseded,
}

/// Passes every batch of a partition to `handle`. Blocking.
///
/// # Errors
/// See [`LoadError`]. An error of `handle` ends the reading.
pub(crate) fn read_all<E: std::error::Error>(
    partition: &Arc<Partition>,
    handle: impl FnMut(&Batch) -> Result<(), LoadError<E>>,
) -> Result<(), LoadError<E>> {
    let (from, end) = {
        let log = partition.log();
        (log.start(), log.end())
    };
    read_between(partition, from, end, handle)
}

/// Passes batches to `handle`, from the one that contains `from` up to the offset `end`, exclusive.
/// Blocking.
///
/// # Errors
/// See [`LoadError`]. An error of `handle` ends the reading.
pub(crate) fn read_between<E: std::error::Error>(
    partition: &Arc<Partition>,
    mut from: Offset,
    end: Offset,
    mut handle: impl FnMut(&Batch) -> Result<(), LoadError<E>>,
) -> Result<(), LoadError<E>> {
    while from < end {
        let slice = partition.read(|log| log.slice(from, end, READ_BYTES, true))?;
        if slice.bytes == 0 {
            break;
        }
        for stretch in &slice.slices {
            for batch in split_batches(stretch.read()?) {
                let batch = batch?;
                batch.check_crc()?;
                from = from.max(Offset::new(batch.header().last_offset() + 1));
                handle(&batch)?;
            }
        }
    }
    Ok(())
}

/// Whether a transaction marker commits; `None` for any other control record.
pub(crate) fn marker_commits(record: &Record) -> Option<bool> {
    match ControlRecord::parse(record.key.as_ref(), record.value.as_ref()) {
        Ok(ControlRecord::Commit { .. }) => Some(true),
        Ok(ControlRecord::Abort { .. }) => Some(false),
        _ => None,
    }
}
