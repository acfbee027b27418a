//! Collects records in batches: per partition one open batch and a queue of full ones.
//!
//! Appending takes one lock and allocates only when it opens a batch.

use std::collections::VecDeque;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use bytes::Bytes;
use tokio::sync::Semaphore;
use tokio::time::Instant;

use super::super::config::{Compression, ProducerConfig};
use super::super::error::ProduceError;
use super::super::record::ProducerRecord;
use super::delivery::{BatchOutcome, Delivery};
use klog_base::TopicName;
use klog_os::sync::Mutex;
use klog_record::{BatchBuilder, BatchOptions, BuildError, Codec, HEADER_LEN};

/// Buffer space that a new batch reserves at first.
const FIRST_RESERVATION: usize = 1024;

/// The batches of one partition. Shared by the callers of `send` and the background task.
#[derive(Debug)]
pub(super) struct Queue {
    pub(super) topic: TopicName,
    pub(super) partition: i32,
    /// Index of the partition's [`PartitionSender`](super::partition_sender::PartitionSender).
    pub(super) sender_index: usize,
    /// Whether the queue is in the background task's inbox.
    pub(super) listed: AtomicBool,
    batches: Mutex<Batches>,
}

#[derive(Debug, Default)]
struct Batches {
    filling: Option<OpenBatch>,
    full: VecDeque<Batch>,
}

#[derive(Debug)]
struct OpenBatch {
    builder: BatchBuilder,
    outcome: Arc<BatchOutcome>,
    opened_at: Instant,
    number: u64,
    reserved: usize,
}

/// A complete batch without its producer id, epoch and sequence.
#[derive(Debug)]
pub(super) struct Batch {
    pub(super) bytes: Bytes,
    pub(super) count: u32,
    pub(super) outcome: Arc<BatchOutcome>,
    /// The index of its first record in `outcome`.
    pub(super) first: u32,
    pub(super) opened_at: Instant,
    /// Numbers batches over all partitions in the order in which they were opened.
    pub(super) number: u64,
    /// Buffer space to release when the batch is complete.
    pub(super) reserved: usize,
    pub(super) attempts: u32,
    /// The error if compression failed; `bytes` is empty then.
    pub(super) unbuilt: Option<BuildError>,
}

pub(super) enum AppendResult {
    /// The record is in a batch. `wake`: the background task must look at the queue.
    Appended { delivery: Delivery, wake: bool },
    /// The record is not appended; so many more bytes of buffer space are needed.
    BufferFull { bytes: usize },
    /// The record is not appended, because it needs a new batch and `may_open` is false.
    NeedsNewBatch,
}

/// The producer's part in an append.
pub(super) struct AppendContext<'a> {
    pub(super) config: &'a ProducerConfig,
    pub(super) memory: &'a Semaphore,
    /// Returns the number of a new batch and registers it as unfinished.
    pub(super) number: &'a dyn Fn() -> u64,
}

impl Queue {
    pub(super) fn new(topic: TopicName, partition: i32, sender_index: usize) -> Queue {
        let (listed, batches) = (AtomicBool::new(false), Mutex::default());
        Queue { topic, partition, sender_index, listed, batches }
    }

    /// Appends one record of size `size` ([`record_size`]). `granted` is buffer space that the
    /// caller has acquired already. Without `may_open`, the record is only appended to the open
    /// batch.
    ///
    /// # Errors
    /// `TooLarge` for a record that no batch can hold.
    pub(super) fn append(
        &self,
        record: &ProducerRecord,
        timestamp: i64,
        size: usize,
        granted: &mut usize,
        may_open: bool,
        context: &AppendContext<'_>,
    ) -> Result<AppendResult, ProduceError> {
        let mut batches = self.batches.lock();
        let limit = context.config.batch_bytes;
        let fits = |f: &OpenBatch| f.builder.estimated_size() + size <= limit;
        let mut wake = false;
        if !batches.filling.as_ref().is_some_and(fits) {
            if !may_open {
                return Ok(AppendResult::NeedsNewBatch);
            }
            let wanted = (HEADER_LEN + size).max(FIRST_RESERVATION.min(limit));
            if !reserve(context.memory, granted, wanted) {
                return Ok(AppendResult::BufferFull { bytes: wanted });
            }
            wake = true;
            if let Some(filling) = batches.filling.take() {
                batches.full.push_back(filling.seal());
            }
            batches.filling = Some(self.open(wanted, (context.number)(), context.config));
        }
        let Some(filling) = batches.filling.as_mut() else {
            return Ok(AppendResult::NeedsNewBatch);
        };
        let needed = filling.builder.estimated_size() + size;
        if needed > filling.reserved {
            let more = needed.max(filling.reserved * 2).min(limit.max(needed)) - filling.reserved;
            if !reserve(context.memory, granted, more) {
                return Ok(AppendResult::BufferFull { bytes: more });
            }
            filling.reserved += more;
        }
        let headers = record.headers.iter().map(|(k, v)| (k.as_bytes().as_ref(), v.as_deref()));
        let index = filling
            .builder
            .append(timestamp, record.key.as_deref(), record.value.as_deref(), headers)
            .map_err(|_| too_large(size, i32::MAX as usize))?;
        let delivery = Delivery::new(filling.outcome.clone(), index as u32, timestamp);
        wake = wake && !self.listed.swap(true, Ordering::AcqRel);
        Ok(AppendResult::Appended { delivery, wake })
    }

    fn open(&self, reserved: usize, number: u64, config: &ProducerConfig) -> OpenBatch {
        let (codec, level) = codec(config.compression);
        let transactional = config.transactional_id.is_some();
        let options = BatchOptions { codec, level, transactional, ..BatchOptions::default() };
        OpenBatch {
            builder: BatchBuilder::with_capacity(
                options,
                reserved.max(config.batch_bytes.min(1 << 16)),
            ),
            outcome: Arc::new(BatchOutcome::new(self.topic.clone(), self.partition)),
            opened_at: Instant::now(),
            number,
            reserved,
        }
    }

    /// Takes the next batch to send: a full one, or the open one if `linger.ms` has passed or its
    /// number is at most `flush_up_to`.
    pub(super) fn take(
        &self,
        now: Instant,
        config: &ProducerConfig,
        flush_up_to: u64,
    ) -> Option<Batch> {
        let mut batches = self.batches.lock();
        if let Some(batch) = batches.full.pop_front() {
            return Some(batch);
        }
        let due = |f: &mut OpenBatch| f.number <= flush_up_to || now >= f.opened_at + config.linger;
        let filling = batches.filling.take_if(due)?;
        Some(filling.seal())
    }

    /// The time from which [`Self::take`] returns a batch; `None` if the queue is empty.
    pub(super) fn due_at(&self, config: &ProducerConfig) -> Option<Instant> {
        let batches = self.batches.lock();
        let full = batches.full.front().map(|b| b.opened_at);
        full.or_else(|| batches.filling.as_ref().map(|f| f.opened_at + config.linger))
    }

    /// When the oldest batch was opened.
    pub(super) fn oldest(&self) -> Option<Instant> {
        let batches = self.batches.lock();
        let full = batches.full.front().map(|b| b.opened_at);
        full.or_else(|| batches.filling.as_ref().map(|f| f.opened_at))
    }

    pub(super) fn is_empty(&self) -> bool {
        let batches = self.batches.lock();
        batches.filling.is_none() && batches.full.is_empty()
    }
}

impl OpenBatch {
    /// Compresses the batch and computes its checksum.
    fn seal(self) -> Batch {
        let count = self.builder.record_count() as u32;
        let bytes = self.builder.build();
        Batch {
            bytes: bytes.clone().unwrap_or_default(),
            count,
            outcome: self.outcome,
            first: 0,
            opened_at: self.opened_at,
            number: self.number,
            reserved: self.reserved,
            attempts: 0,
            unbuilt: bytes.err(),
        }
    }
}

/// Takes buffer space from `granted`, or else from the semaphore.
fn reserve(memory: &Semaphore, granted: &mut usize, bytes: usize) -> bool {
    if *granted >= bytes {
        *granted -= bytes;
        return true;
    }
    match memory.try_acquire_many((bytes - *granted) as u32) {
        Ok(permit) => {
            permit.forget();
            *granted = 0;
            true
        }
        Err(_) => false,
    }
}

/// An upper bound of the bytes that a record adds to a batch.
pub(super) fn record_size(record: &ProducerRecord) -> usize {
    let headers = record.headers.iter().map(|(k, v)| (k.as_bytes().as_ref(), v.as_deref()));
    BatchBuilder::record_size_bound(record.key.as_deref(), record.value.as_deref(), headers)
}

pub(super) fn too_large(bytes: usize, max: usize) -> ProduceError {
    ProduceError::TooLarge { bytes, max, limit: "max.request.size" }
}

pub(super) fn codec(compression: Compression) -> (Codec, Option<i32>) {
    match compression {
        Compression::None => (Codec::None, None),
        Compression::Gzip(level) => (Codec::Gzip, level),
        Compression::Snappy => (Codec::Snappy, None),
        Compression::Lz4(level) => (Codec::Lz4, level),
        Compression::Zstd(level) => (Codec::Zstd, level),
    }
}
