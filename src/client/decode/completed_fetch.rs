//! Turns fetched batches into records: checks, decompresses and filters them, and advances the
//! position. Pure.

use std::collections::VecDeque;

use bytes::Bytes;

use super::super::config::{ConsumerConfig, Isolation};
use super::super::error::ConsumeError;
use super::super::record::{ConsumedRecord, Header};
use klog_base::{HashSet, TopicPartition};
use klog_record::{
    Batch, BatchHeader, Batches, RecordIter, TimestampType, check_crc, records, split_fetched,
};

/// The data of one partition from one fetch, and how much of it is read.
#[derive(Debug)]
pub(crate) struct CompletedFetch {
    batches: Batches,
    /// (first offset, producer id) of aborted transactions, by first offset.
    aborted: VecDeque<(i64, i64)>,
    aborting: HashSet<i64>,
    current_batch: Option<CurrentBatch>,
    pub(crate) bytes: usize,
}

#[derive(Debug)]
struct CurrentBatch {
    records: RecordIter,
    next_offset: i64,
    leader_epoch: Option<i32>,
    timestamp_type: TimestampType,
}

impl CompletedFetch {
    pub(crate) fn new(bytes: Bytes, mut aborted: Vec<(i64, i64)>) -> CompletedFetch {
        aborted.sort_unstable();
        CompletedFetch {
            bytes: bytes.len(),
            batches: split_fetched(bytes),
            aborted: aborted.into(),
            aborting: HashSet::default(),
            current_batch: None,
        }
    }

    /// Appends up to `most` records at or after `position` to `out`, and advances the position past
    /// them, and past gaps, control batches and aborted records. Returns true when all data is
    /// read.
    ///
    /// # Errors
    /// `Corrupt`; `position` is then that of the damaged batch or record.
    pub(crate) fn read(
        &mut self,
        key: &TopicPartition,
        position: &mut i64,
        most: usize,
        config: &ConsumerConfig,
        out: &mut Vec<ConsumedRecord>,
    ) -> Result<bool, ConsumeError> {
        let full = out.len().saturating_add(most);
        loop {
            if self.read_batch(key, position, full, out)? {
                return Ok(false);
            }
            match self.batches.next() {
                None => return Ok(true),
                Some(Err(cause)) => return Err(corrupt(key, *position, cause.to_string())),
                Some(Ok(batch)) => self.begin(key, position, config, &batch)?,
            }
        }
    }

    /// Reads the current batch; returns true if `out` is full before its end.
    fn read_batch(
        &mut self,
        key: &TopicPartition,
        position: &mut i64,
        full: usize,
        out: &mut Vec<ConsumedRecord>,
    ) -> Result<bool, ConsumeError> {
        let Some(current_batch) = &mut self.current_batch else { return Ok(false) };
        while out.len() < full {
            let Some(next) = current_batch.records.next() else {
                *position = (*position).max(current_batch.next_offset);
                self.current_batch = None;
                return Ok(false);
            };
            let record = next.map_err(|cause| corrupt(key, *position, cause.to_string()))?;
            if record.offset < *position {
                continue; // the fetch began within the batch
            }
            *position = record.offset + 1;
            let header = |h: klog_record::Header| Header { key: h.key, value: h.value };
            out.push(ConsumedRecord {
                topic: key.topic.clone(),
                partition: key.partition.get(),
                offset: record.offset,
                timestamp: Some(record.timestamp).filter(|t| *t != -1),
                timestamp_type: current_batch.timestamp_type,
                leader_epoch: current_batch.leader_epoch,
                key: record.key,
                value: record.value,
                headers: record.headers.into_iter().map(header).collect(),
            });
        }
        Ok(true)
    }

    /// Opens a batch for reading, or skips it.
    fn begin(
        &mut self,
        key: &TopicPartition,
        position: &mut i64,
        config: &ConsumerConfig,
        batch: &Batch,
    ) -> Result<(), ConsumeError> {
        let header = *batch.header();
        let next_offset = header.last_offset().saturating_add(1);
        let committed = config.isolation == Isolation::ReadCommitted;
        let passed = next_offset <= *position;
        // A marker before the position still ends its transaction.
        if passed && !(committed && header.is_control()) {
            return Ok(());
        }
        if config.check_crcs {
            check_crc(batch.bytes())
                .map_err(|e| corrupt(key, header.base_offset, e.to_string()))?;
        }
        let aborted = committed && self.is_aborted(&header, batch);
        if header.is_control() || aborted {
            *position = next_offset.max(*position);
            return Ok(());
        }
        let records = records(batch, config.max_decompressed_bytes)
            .map_err(|e| corrupt(key, header.base_offset, e.to_string()))?;
        let leader_epoch = Some(header.partition_leader_epoch).filter(|e| *e >= 0);
        let timestamp_type = header.timestamp_type();
        self.current_batch =
            Some(CurrentBatch { records, next_offset, leader_epoch, timestamp_type });
        Ok(())
    }

    /// Whether the batch belongs to an aborted transaction. First moves the transactions that begin
    /// before the batch's end from the list to `aborting`, whatever the batch is: otherwise a
    /// marker could end a transaction that is not yet in `aborting`, and the producer's next one
    /// with it.
    fn is_aborted(&mut self, header: &BatchHeader, batch: &Batch) -> bool {
        while let Some((first, producer)) = self.aborted.front().copied() {
            if first > header.last_offset() {
                break;
            }
            self.aborting.insert(producer);
            self.aborted.pop_front();
        }
        if header.is_control() {
            if Self::is_abort(batch) {
                self.aborting.remove(&header.producer_id);
            }
            return false;
        }
        header.is_transactional() && self.aborting.contains(&header.producer_id)
    }

    fn is_abort(batch: &Batch) -> bool {
        let first = records(batch, 1 << 20).ok().and_then(|mut all| all.next()?.ok());
        let key = first.and_then(|record| record.key);
        // Key of a control record: version, then type; type 0 is an abort marker.
        key.is_some_and(|key| key.get(2..4) == Some(&[0, 0]))
    }
}

fn corrupt(key: &TopicPartition, offset: i64, detail: String) -> ConsumeError {
    ConsumeError::Corrupt {
        topic: key.topic.clone(),
        partition: key.partition.get(),
        offset,
        detail,
    }
}

#[cfg(test)]
#[path = "completed_fetch_tests.rs"]
mod tests;
