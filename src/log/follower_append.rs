//! Appending batches as a follower: unchanged, with the offsets and epochs that the leader gave
//! them. One system call writes all batches that fit into a segment.

use std::io::IoSlice;
use std::ops::Range;

use bytes::Bytes;

use super::Log;
use super::append::Unwritten;
use super::error::{AppendError, StorageError};
use super::producer::TxnMarker;
use super::scan::FileBatch;
use klog_base::{LeaderEpoch, Millis, Offset};
use klog_record::{Batch, BatchError, BatchHeader, Checksum, Prefix};

/// The result of [`Log::append_as_follower`].
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct FollowerAppend {
    /// The new end of the log, from which the follower continues to fetch.
    pub end: Offset,
    pub appended_batches: u64,
    /// `flush.messages` is reached, or a segment was sealed.
    pub flush_due: bool,
}

impl Log {
    /// Appends the records of a Fetch response from the leader to the page cache.
    ///
    /// The last batch may be incomplete and is then ignored. So are all batches from the first one
    /// on whose epoch is above `max_epoch`, the leader epoch of the request: a slow response may
    /// contain batches that another leader wrote later (KAFKA-18723).
    ///
    /// Offsets may have gaps, because the leader's log may be compacted. The first batch of an empty
    /// log may begin below its end, if the leader's log starts within that batch (KAFKA-6975).
    ///
    /// # Errors
    /// `Damaged`, `OutOfPlace` and `OldEpoch` for bytes that no leader should send; nothing was
    /// appended. After `Storage` the log may have a part of the batches: continue at its end.
    pub fn append_as_follower(
        &mut self,
        records: Bytes,
        max_epoch: LeaderEpoch,
        now: Millis,
    ) -> Result<FollowerAppend, AppendError> {
        self.require_online()?;
        let batches = self.check_fetched(&records, max_epoch)?;
        let segments = self.segments.len();
        if let Some(first) = batches.first() {
            // The transactions of pending verifications may have ended under another leader.
            self.verifications.clear();
            let start = self.start;
            if first.first_offset() < self.end.get() {
                self.truncate_fully_to(Offset::new(first.first_offset()), now)?;
            }
            self.append_fetched(&records, &batches, now)?;
            if self.start < start {
                self.raise_start(start)?;
            }
            self.assert_invariants();
        }
        Ok(FollowerAppend {
            end: self.end,
            appended_batches: batches.len() as u64,
            flush_due: self.unflushed() >= self.config.flush_messages
                || self.segments.len() > segments,
        })
    }

    /// Checks the whole batches in `records` up to `max_epoch`. Their positions are those in
    /// `records`.
    fn check_fetched(
        &self,
        records: &Bytes,
        max_epoch: LeaderEpoch,
    ) -> Result<Vec<FileBatch>, AppendError> {
        let (mut batches, mut position) = (Vec::<FileBatch>::new(), 0);
        let mut end = self.end;
        // An epoch without records may be unknown to the new leader.
        let known = self.epochs.entries().iter().rfind(|(_, start)| *start < end);
        let mut latest = known.map(|(epoch, _)| *epoch);
        while let Some(batch) = next_batch(records, position)? {
            let epoch = leader_epoch(&batch);
            if epoch > Some(max_epoch) {
                break;
            }
            let (first, last) = (batch.first_offset(), batch.last_offset);
            let is_first = batches.is_empty() && self.start == self.end;
            let follows = first >= end.get() || (is_first && first >= 0);
            if !follows || last < first.max(end.get()) || last == i64::MAX {
                return Err(AppendError::OutOfPlace { first, last, end });
            }
            if let (Some(got), Some(latest)) = (epoch, latest)
                && got < latest
            {
                return Err(AppendError::OldEpoch { got, latest });
            }
            (end, latest) = (Offset::new(last + 1), latest.max(epoch));
            position += batch.size;
            batches.push(batch);
        }
        Ok(batches)
    }

    fn append_fetched(
        &mut self,
        records: &Bytes,
        mut batches: &[FileBatch],
        now: Millis,
    ) -> Result<(), AppendError> {
        while !batches.is_empty() {
            let count = self.make_room_for(batches, now)?;
            let (fitting, rest) = batches.split_at(count);
            self.write_fetched(records, fitting)?;
            batches = rest;
        }
        Ok(())
    }

    /// Returns how many of the batches go into the active segment. Rolls if none would.
    fn make_room_for(&mut self, batches: &[FileBatch], now: Millis) -> Result<usize, AppendError> {
        let mut before = Unwritten::default();
        for (count, batch) in batches.iter().enumerate() {
            // Compaction may leave gaps that are too long for the offsets in an index.
            let is_far = |base: i64| batch.last_offset - base > i64::from(i32::MAX);
            let is_due = self.is_roll_due((batch.size, batch.summary()), before, now)
                || is_far(self.active().base);
            if is_due && count > 0 {
                return Ok(count);
            }
            if is_due {
                let is_far = is_far(self.end.get());
                let base = if is_far { Offset::new(batch.first_offset()) } else { self.end };
                self.roll_to(base)?;
            }
            before.bytes += batch.size as u64;
            before.first_timestamp.get_or_insert(batch.timestamp());
        }
        Ok(batches.len())
    }

    /// Writes batches to the active segment, and applies them to epochs and producer states.
    fn write_fetched(&mut self, records: &Bytes, batches: &[FileBatch]) -> Result<(), AppendError> {
        self.note_fetched_epochs(batches)?;
        let bytes = &records[range_of(batches)];
        let appended = batches.iter().map(|batch| (batch.size, batch.summary()));
        let begin = self.end;
        self.write_to_active(&mut [IoSlice::new(bytes)], appended).inspect_err(|_| {
            self.epochs.truncate_from_end(begin);
        })?;
        self.appended_bytes += bytes.len() as u64;
        for batch in batches {
            self.end = Offset::new(batch.last_offset + 1);
            self.note_fetched_producer(records, batch);
        }
        Ok(())
    }

    /// Saves new epochs before their first record, all together.
    fn note_fetched_epochs(&mut self, batches: &[FileBatch]) -> Result<(), StorageError> {
        let was_empty = self.epochs.entries().is_empty();
        let (mut end, mut new) = (self.end, 0);
        for batch in batches {
            // Compaction may have removed the first records of an epoch. Offsets without a record
            // count to the next one, so that a replica which has other records there removes them.
            let start = std::mem::replace(&mut end, Offset::new(batch.last_offset + 1));
            if let Some(epoch) = leader_epoch(batch) {
                new += usize::from(self.epochs.note(epoch, start));
            }
        }
        let is_first = was_empty && new == 1 && self.end == Offset::ZERO;
        self.save_noted_epochs(new > 0, is_first, self.end)
    }

    /// Adds a batch to the producer states, without checks of its sequence: the leader has made them.
    fn note_fetched_producer(&mut self, records: &Bytes, batch: &FileBatch) {
        let Some(header) = &batch.header else { return };
        if !header.is_control() {
            self.producers.note(header, header.base_offset, header.max_timestamp);
            return;
        }
        let batch = Batch::new(records.slice(range_of(std::slice::from_ref(batch))));
        if let Ok(Some(marker)) = batch.and_then(|batch| TxnMarker::read(&batch)) {
            self.complete_txn(&marker);
        }
    }
}

fn leader_epoch(batch: &FileBatch) -> Option<LeaderEpoch> {
    LeaderEpoch::from_wire(batch.header?.partition_leader_epoch)
}

/// The range of neighbouring batches in a Fetch response.
pub(super) fn range_of(batches: &[FileBatch]) -> Range<usize> {
    let begin = batches.first().map_or(0, |first| first.position);
    begin as usize..batches.last().map_or(0, FileBatch::end) as usize
}

/// The batch at `position`, after its checksum is verified. `None` if it is incomplete.
pub(super) fn next_batch(
    records: &Bytes,
    position: usize,
) -> Result<Option<FileBatch>, AppendError> {
    let rest = &records[position..];
    let prefix = match Prefix::parse(rest) {
        Ok(prefix) if prefix.size <= rest.len() => prefix,
        Ok(_) | Err(BatchError::Short { .. }) => return Ok(None),
        Err(source) => {
            let offset = rest.first_chunk().map_or(-1, |offset| i64::from_be_bytes(*offset));
            return Err(AppendError::Damaged { offset, source });
        }
    };
    let damaged = |source| AppendError::Damaged { offset: prefix.offset, source };
    let batch = &rest[..prefix.size];
    let header = (prefix.magic >= 2).then(|| BatchHeader::parse(batch)).transpose();
    let header = header.map_err(damaged)?;
    let mut sum = Checksum::of(batch).map_err(damaged)?;
    sum.update(batch);
    sum.finish().map_err(damaged)?;
    let last_offset = header.map_or(prefix.offset, |header| header.last_offset());
    let position = position as u64;
    Ok(Some(FileBatch { position, size: prefix.size, last_offset, header }))
}
