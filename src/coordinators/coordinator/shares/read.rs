//! Reads the batches that a share group may get next.

use bytes::{Bytes, BytesMut};

use crate::leadership::Leadership;
use klog_base::{ErrorCode, Offset, TopicId};
use klog_log::{AbortedTxn, Log, LogSlice, Read, ReadError};
use klog_partition::{Slot, Storage};
use klog_record::{BatchHeader, split_batches};
use klog_remote::RemoteBatches;
use klog_share::{Acquired, LogBatch};

/// A partition that this broker leads.
pub(super) fn led(storage: &Storage, topic: TopicId, index: i32) -> Result<Leadership, ErrorCode> {
    let topic = storage.partitions.topic_by_id(topic).ok_or(ErrorCode::UnknownTopicId)?;
    match usize::try_from(index).ok().and_then(|at| topic.slots.get(at)) {
        Some(Slot::Online(partition)) if !partition.is_damaged() => {
            Leadership::of(partition).ok_or(ErrorCode::NotLeaderOrFollower)
        }
        Some(Slot::Online(_) | Slot::Offline(_)) => Err(ErrorCode::KafkaStorageError),
        Some(Slot::Remote) => Err(ErrorCode::NotLeaderOrFollower),
        None => Err(ErrorCode::UnknownTopicOrPartition),
    }
}

/// The end of what a group may read.
pub(super) fn bound(log: &Log, read_committed: bool) -> Offset {
    if read_committed { log.last_stable_offset() } else { log.high_watermark() }
}

/// Batches of the log, and the aborted transactions that the group skips.
pub(super) struct Found(LogSlice, Vec<AbortedTxn>);

/// Finds at least one batch, if there is one.
pub(super) fn find(
    log: &Log,
    from: Offset,
    max_bytes: usize,
    read_committed: bool,
) -> Result<Read<Found>, ReadError> {
    log.slice(from, bound(log, read_committed), max_bytes, true)?.and_then(|slice| {
        Ok(match read_committed {
            true => log.aborted(from, &slice)?.map(|aborted| Found(slice, aborted)),
            false => Read::Data(Found(slice, Vec::new())),
        })
    })
}

/// Batches in memory.
pub(super) struct Batches {
    pub bytes: Bytes,
    pub all: Vec<LogBatch>,
    /// The position behind each batch.
    ends: Vec<usize>,
}

impl Found {
    pub(crate) fn read(self) -> Result<Batches, ErrorCode> {
        let Found(slice, aborted) = self;
        let parts: Result<Vec<Bytes>, _> = slice.slices.iter().map(|part| part.read()).collect();
        let bytes = match parts.map_err(|_| ErrorCode::KafkaStorageError)?.as_slice() {
            [only] => only.clone(),
            parts => BytesMut::from_iter(parts.iter().flatten()).freeze(),
        };
        Batches::split(bytes, &aborted)
    }
}

impl Batches {
    /// Batches from the bucket.
    pub(crate) fn of_bucket(
        found: RemoteBatches,
        read_committed: bool,
    ) -> Result<Batches, ErrorCode> {
        Batches::split(found.records, if read_committed { &found.aborted } else { &[] })
    }

    fn split(bytes: Bytes, aborted: &[AbortedTxn]) -> Result<Batches, ErrorCode> {
        let is_aborted = |header: &BatchHeader| {
            let mut own = aborted.iter().filter(|it| it.producer_id == header.producer_id);
            header.is_transactional()
                && own.any(|it| (it.first_offset..=it.last_offset).contains(&header.base_offset))
        };
        let (mut all, mut ends) = (Vec::new(), Vec::new());
        for batch in split_batches(bytes.clone()) {
            let batch = batch.map_err(|_| ErrorCode::CorruptMessage)?;
            let header = batch.header();
            let is_visible = !header.is_control() && !is_aborted(header);
            all.push(LogBatch {
                first: header.base_offset,
                last: header.last_offset(),
                is_visible,
            });
            ends.push(ends.last().unwrap_or(&0) + batch.size_in_bytes());
        }
        Ok(Batches { bytes, all, ends })
    }

    /// The batches from the first acquired record to the last one.
    pub(crate) fn with(&self, acquired: &[Acquired]) -> Bytes {
        let Some((first, last)) = acquired.first().zip(acquired.last()) else {
            return Bytes::new();
        };
        let index = |offset: i64| self.all.partition_point(|batch| batch.last < offset);
        let from = index(first.first).checked_sub(1).map_or(0, |before| self.ends[before]);
        self.bytes.slice(from..self.ends[index(last.last)])
    }
}
