//! Reads one partition for a fetch.

use std::sync::Arc;

use super::FetchOptions;
use super::preferred_replica::preferred_replica;
use super::prepare::Preparation;
use crate::{Node, partition_lookup};
use klog_base::{ErrorCode, LeaderEpoch, Offset, Protection};
use klog_log::{AbortedTxn, LogSlice, Read};
use klog_partition::{FetchPosition, Partition, PartitionKey};
use klog_remote::RemoteBatches;
use klog_replica::{Reader, Replica, ReplicaFetch};
use klog_wire::Records;
use klog_wire::fetch::{AbortedTransaction, EpochEndOffset, PartitionData};

/// The first version in which consumers may read from followers.
const FOLLOWERS_SERVE_FROM: i16 = 11;

/// The data of one partition.
pub(crate) struct PartitionRead {
    pub data: PartitionData,
    /// Without ranges of files if the records come from the bucket, and are in `data`.
    pub slice: LogSlice,
    /// Whether the bytes count for `leader.replication.throttled.rate`.
    pub is_throttled: bool,
    /// Whether there is nothing to read or report before the partition's next change.
    pub is_settled: bool,
}

impl PartitionRead {
    /// Data without records.
    pub(crate) fn empty(data: PartitionData) -> PartitionRead {
        PartitionRead { data, slice: LogSlice::default(), is_throttled: false, is_settled: false }
    }
}

/// The reason why a partition was not read.
pub(crate) enum NotRead {
    Refused(ErrorCode),
    /// The partition needs this preparation.
    Prepare(Preparation),
}

impl From<ErrorCode> for NotRead {
    fn from(code: ErrorCode) -> NotRead {
        NotRead::Refused(code)
    }
}

pub(crate) fn find(
    node: &Node,
    key: &PartitionKey,
    options: &FetchOptions,
) -> Result<Arc<Partition>, ErrorCode> {
    let topic = match options.uses_topic_ids() {
        true => node.partitions.topic_by_id(key.topic_id),
        false => node.partitions.topic(&key.topic),
    };
    match &topic {
        Some(topic) => options.access.check(&topic.name)?,
        None if !options.uses_topic_ids() => options.access.check(&key.topic)?,
        None => return Err(options.access.unknown_id()),
    }
    partition_lookup::find(topic.as_ref(), key.partition, options.unknown())
}

pub(crate) fn read(
    node: &Node,
    partition: &Arc<Partition>,
    position: &FetchPosition,
    options: &FetchOptions,
    left: usize,
    is_empty: bool,
) -> Result<PartitionRead, NotRead> {
    let index = partition.id.partition.get();
    // Under this lock the epoch does not change any more.
    let mut replica = partition.replica();
    if partition.is_deleted() {
        return Err(options.unknown().into());
    }
    let is_follower = options.follower.is_some();
    let reader = match options.follower {
        Some(follower) => Reader::Follower(follower.id),
        None if options.version >= FOLLOWERS_SERVE_FROM => Reader::Consumer,
        None => Reader::OldConsumer,
    };
    replica.check_reader(reader, position.leader_epoch)?;
    let log = &replica.log;
    let (high_watermark, stable) = (log.high_watermark(), log.last_stable_offset());
    let mut data = PartitionData {
        partition_index: index,
        high_watermark: high_watermark.get(),
        last_stable_offset: stable.get(),
        log_start_offset: log.first_offset().get(),
        aborted_transactions: None,
        records: Some(Records::Bytes(Default::default())),
        ..Default::default()
    };
    let from = Offset::from_wire(position.offset).ok_or(ErrorCode::OffsetOutOfRange)?;
    if from < log.start() && log.is_tiered() {
        if is_follower {
            return Err(ErrorCode::OffsetMovedToTieredStorage.into());
        }
        if log.is_remote(from) {
            drop(replica);
            let max_bytes = usize::try_from(position.max_bytes).unwrap_or(0).min(left);
            return read_remote(node, partition, (data, from), options, (max_bytes, is_empty));
        }
    }
    if options.version >= 12
        && let Some(last) = LeaderEpoch::from_wire(position.last_epoch)
        && let Some((epoch, end)) = replica.divergence(last, from)?
    {
        data.diverging_epoch =
            EpochEndOffset { epoch: epoch.get(), end_offset: end.get(), ..Default::default() };
        return Ok(PartitionRead::empty(data));
    }
    if let (false, Some(leader)) = (is_follower, replica.leader())
        && let consumer = (&*options.rack, from)
        && let Some(id) = preferred_replica(node, leader, consumer)
    {
        data.preferred_read_replica = id;
        return Ok(PartitionRead::empty(data));
    }
    let (is_throttled, has_to_wait) = throttle(node, &replica, index, options);
    let max_bytes = match has_to_wait {
        true => 0,
        false => usize::try_from(position.max_bytes).unwrap_or(0).min(left),
    };
    // With read_committed, the first open transaction ends the visible part of the log.
    let bound = match options.read_committed {
        _ if is_follower => log.end(),
        true => stable,
        false => high_watermark,
    };
    if !options.is_loaded
        && let Some(prefetch) = log.prefetch(from, max_bytes)
    {
        return Err(NotRead::Prepare(Preparation::Load(prefetch)));
    }
    let read = log.slice(from, bound, max_bytes, is_empty && !has_to_wait).and_then(|read| {
        read.and_then(|slice| match options.read_committed {
            true => Ok(log.aborted(from, &slice)?.map(|aborted| (slice, Some(aborted)))),
            false => Ok(Read::Data((slice, None))),
        })
    });
    match read {
        Ok(Read::Data((slice, aborted))) => {
            if let Some(follower) = options.follower.filter(|_| replica.leader().is_some()) {
                let fetch = ReplicaFetch {
                    replica: follower.id,
                    broker_epoch: follower.broker_epoch,
                    offset: from,
                    log_start: Offset::from_wire(position.log_start),
                    at_ms: follower.at_ms,
                };
                node.partitions.fetched(partition, &mut replica, &fetch)?;
                partition.follower_fetched();
                data.high_watermark = replica.log.high_watermark().get();
            }
            let is_settled = slice.bytes == 0
                && from >= bound
                && options.follower.is_none_or(|follower| has_everything(&replica, follower.id));
            drop(replica);
            let aborted = aborted.filter(|_| !Protection::AbortedLists.is_off());
            data.aborted_transactions =
                aborted.map(|aborted| aborted.into_iter().map(transaction).collect());
            Ok(PartitionRead { data, slice, is_throttled, is_settled })
        }
        Ok(Read::CheckFirst(check)) => {
            drop(replica);
            Err(NotRead::Prepare(Preparation::Check(partition.clone(), check)))
        }
        Err(error) => {
            drop(replica);
            partition.read_failed(&error);
            Err(error.code().into())
        }
    }
}

fn transaction(aborted: AbortedTxn) -> AbortedTransaction {
    let AbortedTxn { producer_id, first_offset, .. } = aborted;
    AbortedTransaction { producer_id, first_offset, ..Default::default() }
}

/// Takes records from the cache of the bucket. Until they are loaded, the partition has none.
#[cold]
fn read_remote(
    node: &Node,
    partition: &Arc<Partition>,
    (mut data, from): (PartitionData, Offset),
    options: &FetchOptions,
    limits: (usize, bool),
) -> Result<PartitionRead, NotRead> {
    let tiering = node.tiering.as_ref().ok_or(ErrorCode::KafkaStorageError)?;
    let RemoteBatches { records, aborted } =
        tiering.try_read(partition, from, limits)?.unwrap_or_default();
    let mut slice = LogSlice::default();
    slice.bytes = records.len();
    data.records = Some(Records::Bytes(records));
    data.aborted_transactions =
        options.read_committed.then(|| aborted.into_iter().map(transaction).collect());
    Ok(PartitionRead { slice, ..PartitionRead::empty(data) })
}

/// Whether a follower at the end of the log is in sync, and all records are committed.
fn has_everything(replica: &Replica, follower: i32) -> bool {
    let is_in_sync = replica.leader().is_some_and(|leader| leader.isr().contains(&follower));
    is_in_sync && replica.log.high_watermark() == replica.log.end()
}

/// Whether the partition is throttled, and whether this follower has to wait for it now. In-sync
/// replicas never wait, because producers wait for them.
fn throttle(
    node: &Node,
    replica: &Replica,
    partition: i32,
    options: &FetchOptions,
) -> (bool, bool) {
    let (Some(follower), Some(cluster)) = (&options.follower, &node.cluster) else {
        return (false, false);
    };
    let is_throttled = replica.log.config().leader_throttled.contains(partition, replica.id());
    let is_in_sync = || replica.leader().is_some_and(|it| it.may_be_in_sync(follower.id));
    let has_to_wait = is_throttled && !is_in_sync() && cluster.quotas().leader.wait().is_some();
    (is_throttled, has_to_wait)
}
