//! The model: appended batches, how much of them is durable, and the log start offset.

use std::collections::{BTreeMap, VecDeque};

use bytes::Bytes;
use klog_record::Batch;

/// A batch as the log stores it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct StoredBatch {
    pub batch: Batch,
}

impl StoredBatch {
    pub fn new(bytes: Bytes) -> StoredBatch {
        StoredBatch { batch: Batch::new(bytes).expect("a batch") }
    }

    pub fn base(&self) -> i64 {
        self.batch.header().base_offset
    }

    pub fn last(&self) -> i64 {
        self.batch.header().last_offset()
    }
}

/// The expected state of a log.
#[derive(Debug, Default)]
pub struct History {
    /// All batches that may still be in the log, in order of offset.
    pub stored: Vec<StoredBatch>,
    /// Batches whose append failed since the last start. Their data may have reached the disk.
    pub failed: Vec<StoredBatch>,
    /// All records below this offset are durable.
    pub synced: i64,
    /// The log start offset.
    pub start: i64,
    /// The log start offset in the last checkpoint that is certainly on disk.
    pub checkpointed_start: i64,
}

impl History {
    /// The batches in the producer states: the last five of each producer's newest epoch, as (last
    /// sequence, last offset).
    pub fn remembered(&self) -> BTreeMap<i64, (i16, VecDeque<(i32, i64)>)> {
        let mut out: BTreeMap<i64, (i16, VecDeque<(i32, i64)>)> = BTreeMap::new();
        for stored in &self.stored {
            let header = stored.batch.header();
            if header.producer_id < 0 {
                continue;
            }
            let known = out.entry(header.producer_id).or_default();
            if known.0 != header.producer_epoch {
                *known = (header.producer_epoch, VecDeque::new());
            }
            if header.is_control() {
                continue;
            }
            known.1.push_back((header.last_sequence(), stored.last()));
            if known.1.len() > 5 {
                known.1.pop_front();
            }
        }
        out
    }
}
