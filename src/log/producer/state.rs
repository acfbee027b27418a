//! The state of idempotent producers (KIP-98): epoch, last five batches, and open transaction.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use super::TxnMarker;
use super::transactions::EndTxn;
use super::verification_guard::VerificationState;
use crate::error::AppendError;
use klog_base::{Offset, ProducerId, Protection};
use klog_record::BatchHeader;

/// Batches remembered per producer: the most that a client has in flight.
const REMEMBERED: usize = 5;

/// A batch that a producer appended.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct BatchMetadata {
    pub last_sequence: i32,
    pub last_offset: i64,
    /// Last offset minus first offset.
    pub offset_delta: i32,
    /// The largest timestamp in the batch.
    pub timestamp: i64,
}

impl BatchMetadata {
    fn of(header: &BatchHeader, base_offset: i64, timestamp: i64) -> BatchMetadata {
        BatchMetadata {
            last_sequence: header.last_sequence(),
            last_offset: base_offset + i64::from(header.last_offset_delta),
            offset_delta: header.last_offset_delta,
            timestamp,
        }
    }

    /// Sequence numbers wrap at `i32::MAX`.
    pub fn first_sequence(&self) -> i32 {
        let first = i64::from(self.last_sequence) - i64::from(self.offset_delta);
        (if first < 0 { first + (1 << 31) } else { first }) as i32
    }

    pub fn first_offset(&self) -> i64 {
        self.last_offset - i64::from(self.offset_delta)
    }
}

/// The state of one producer in a partition.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ProducerStateEntry {
    /// The newest epoch.
    pub epoch: i16,
    /// The last batches of `epoch`, oldest first; at most five.
    pub batches: VecDeque<BatchMetadata>,
    /// Timestamp of the last batch or marker.
    pub last_timestamp: i64,
    /// The epoch of the coordinator that wrote the last marker; -1 without a marker.
    pub coordinator_epoch: i32,
    /// The first offset of the open transaction.
    pub transaction_start: Option<i64>,
}

impl ProducerStateEntry {
    /// -1 before the first batch.
    pub fn last_sequence(&self) -> i32 {
        self.batches.back().map_or(-1, |batch| batch.last_sequence)
    }
}

/// The producers of a partition, by id.
#[derive(Clone, Debug, Default)]
pub struct ProducerStates {
    by_id: BTreeMap<i64, ProducerStateEntry>,
    /// Open transactions: first offset and producer id.
    open: BTreeSet<(i64, i64)>,
}

impl ProducerStates {
    /// The remembered batch that has the same sequence numbers.
    pub fn duplicate(&self, header: &BatchHeader) -> Option<BatchMetadata> {
        let producer = self.by_id.get(&header.producer_id)?;
        let same = |batch: &&BatchMetadata| {
            batch.first_sequence() == header.base_sequence
                && batch.last_sequence == header.last_sequence()
        };
        let comparable = producer.epoch == header.producer_epoch && header.base_sequence >= 0;
        let comparable = comparable && !Protection::Duplicates.is_off();
        producer.batches.iter().find(same).filter(|_| comparable).copied()
    }

    /// Whether the producer has an open transaction in this epoch.
    pub fn is_open(&self, header: &BatchHeader) -> bool {
        let producer = self.by_id.get(&header.producer_id);
        producer.is_some_and(|producer| {
            producer.epoch == header.producer_epoch && producer.transaction_start.is_some()
        })
    }

    /// The first offset of the producer's open transaction, in any epoch.
    pub fn started(&self, id: i64) -> Option<i64> {
        self.by_id.get(&id)?.transaction_start
    }

    /// # Errors
    /// `Fenced` if the producer has written with a newer epoch.
    pub fn check_epoch(&self, header: &BatchHeader) -> Result<(), AppendError> {
        let Some(id) = ProducerId::from_wire(header.producer_id) else { return Ok(()) };
        let (got, current) = match self.by_id.get(&id.get()) {
            Some(producer) => (header.producer_epoch, producer.epoch),
            None => return Ok(()),
        };
        let is_fenced = got < current && !Protection::Fencing.is_off();
        if is_fenced { Err(AppendError::Fenced { id, got, current }) } else { Ok(()) }
    }

    /// Checks that a batch which is not a duplicate continues its producer's sequence and
    /// transaction (Kafka's `ProducerAppendInfo.appendDataBatch`). `awaited` is the producer's
    /// pending verification.
    ///
    /// Only coordinators write batches without a sequence; clients may not.
    ///
    /// # Errors
    /// `Fenced` for an older epoch; `OutOfOrder` for a gap or a forgotten duplicate;
    /// `OutsideTransaction` for a non-transactional batch while a transaction is open.
    pub fn check(
        &self,
        header: &BatchHeader,
        awaited: Option<&VerificationState>,
    ) -> Result<(), AppendError> {
        let Some(id) = ProducerId::from_wire(header.producer_id) else { return Ok(()) };
        self.check_epoch(header)?;
        let producer = self.by_id.get(&id.get());
        let got = header.base_sequence;
        if got >= 0 {
            let same_epoch = producer.filter(|known| known.epoch == header.producer_epoch);
            let last = same_epoch.map_or(-1, ProducerStateEntry::last_sequence);
            let nothing_known = producer.is_none_or(|known| known.batches.is_empty());
            let follows = producer.is_none()
                || got == last.wrapping_add(1).max(0)
                || Protection::Fencing.is_off();
            // Otherwise the last batch decides alone: a lower sequence was a late copy of an old one.
            let admitted = !nothing_known || awaited.is_none_or(|awaited| awaited.admits(got));
            if !(follows && admitted || Protection::Duplicates.is_off()) {
                return Err(AppendError::OutOfOrder { id, got, last });
            }
        }
        let open = producer.is_some_and(|known| known.transaction_start.is_some());
        if open && !header.is_transactional() {
            return Err(AppendError::OutsideTransaction { id });
        }
        Ok(())
    }

    /// Checks a marker against its producer's state (Kafka's
    /// `ProducerAppendInfo.appendEndTxnMarker`).
    ///
    /// Since transaction version 2 (KIP-890), the epoch of a marker is newer than that of its
    /// transaction, so a late marker cannot end the next one. A repeated marker is accepted.
    ///
    /// # Errors
    /// `Fenced` for an older epoch of the producer; `CoordinatorFenced` for an older one of the
    /// coordinator.
    pub fn check_end(&self, end: &EndTxn) -> Result<(), AppendError> {
        let id = ProducerId::from_wire(end.producer_id)
            .ok_or(AppendError::NotInTransaction { producer_id: end.producer_id })?;
        let Some(producer) = self.by_id.get(&id.get()) else { return Ok(()) };
        let (got, current) = (end.producer_epoch, producer.epoch);
        let again = got == current && (producer.transaction_start.is_none() || got == i16::MAX);
        if got < current || (end.bumps_epoch() && got == current && !again) {
            return Err(AppendError::Fenced { id, got, current });
        }
        let (got, current) = (end.coordinator_epoch, producer.coordinator_epoch);
        if got < current {
            return Err(AppendError::CoordinatorFenced { id, got, current });
        }
        Ok(())
    }

    /// Adds a data batch that was written at `base_offset`.
    pub fn note(&mut self, header: &BatchHeader, base_offset: i64, timestamp: i64) {
        if header.producer_id < 0 {
            return;
        }
        let producer = self.entry_for_epoch(header.producer_id, header.producer_epoch, timestamp);
        let begins = header.is_transactional() && producer.transaction_start.is_none();
        if begins {
            producer.transaction_start = Some(base_offset);
        }
        if producer.batches.len() == REMEMBERED {
            producer.batches.pop_front();
        }
        producer.batches.push_back(BatchMetadata::of(header, base_offset, timestamp));
        if begins {
            self.open.insert((base_offset, header.producer_id));
        }
    }

    /// Applies a marker. Returns the first offset of the transaction that it ends, if one was open.
    pub fn end(&mut self, ended: &TxnMarker) -> Option<i64> {
        if ended.producer_id < 0 {
            return None;
        }
        let producer =
            self.entry_for_epoch(ended.producer_id, ended.producer_epoch, ended.timestamp);
        if let Some(epoch) = ended.coordinator_epoch {
            producer.coordinator_epoch = epoch;
        }
        let start = producer.transaction_start.take()?;
        self.open.remove(&(start, ended.producer_id));
        Some(start)
    }

    /// Returns the producer after a write with `epoch`. A new epoch starts without batches.
    fn entry_for_epoch(&mut self, id: i64, epoch: i16, timestamp: i64) -> &mut ProducerStateEntry {
        let producer = self.by_id.entry(id).or_insert_with(|| ProducerStateEntry {
            epoch,
            batches: VecDeque::new(),
            last_timestamp: timestamp,
            coordinator_epoch: -1,
            transaction_start: None,
        });
        if producer.epoch != epoch {
            producer.epoch = epoch;
            producer.batches.clear();
        }
        producer.last_timestamp = timestamp;
        producer
    }

    /// Producers with an open transaction, in order of its first offset.
    pub fn open(&self) -> impl Iterator<Item = (i64, &ProducerStateEntry)> {
        self.open.iter().filter_map(|(_, id)| Some((*id, self.by_id.get(id)?)))
    }

    /// The first offset of the earliest open transaction.
    pub fn first_open(&self) -> Option<i64> {
        self.open.first().map(|(start, _)| *start)
    }

    /// Adds a batch from before the producer's last known one. Call this in order of offset.
    pub fn restore_earlier_batch(&mut self, header: &BatchHeader) {
        let Some(producer) = self.by_id.get_mut(&header.producer_id) else { return };
        let Some(last) = producer.batches.back().copied() else { return };
        let known = header.last_offset() >= last.last_offset;
        if header.is_control() || header.producer_epoch != producer.epoch || known {
            return;
        }
        producer.batches.pop_back();
        producer.batches.push_back(BatchMetadata::of(
            header,
            header.base_offset,
            header.max_timestamp,
        ));
        producer.batches.push_back(last);
        if producer.batches.len() > REMEMBERED {
            producer.batches.pop_front();
        }
    }

    /// Producers with a single known batch, as after loading one of Kafka's snapshots.
    pub fn ids_with_one_batch(&self) -> BTreeSet<i64> {
        let lone = self.by_id.iter().filter(|(_, producer)| producer.batches.len() == 1);
        lone.map(|(id, _)| *id).collect()
    }

    /// Removes producers without an open transaction that have not written since `limit`.
    pub fn expire(&mut self, limit: i64) {
        self.by_id.retain(|_, producer| {
            producer.transaction_start.is_some() || producer.last_timestamp >= limit
        });
    }

    /// In ascending order of id.
    pub fn iter(&self) -> impl Iterator<Item = (i64, &ProducerStateEntry)> {
        self.by_id.iter().map(|(id, producer)| (*id, producer))
    }

    /// Adds an entry of a snapshot. Entries of the same epoch add up to at most five batches; an
    /// entry of another epoch replaces earlier ones.
    pub(crate) fn restore(&mut self, id: i64, mut producer: ProducerStateEntry) {
        let known = self.by_id.remove(&id);
        if let Some(start) = known.as_ref().and_then(|known| known.transaction_start) {
            self.open.remove(&(start, id));
        }
        if let Some(known) = known.filter(|known| known.epoch == producer.epoch) {
            let mut batches = known.batches;
            batches.extend(producer.batches);
            batches.drain(..batches.len().saturating_sub(REMEMBERED));
            producer.batches = batches;
        }
        if let Some(start) = producer.transaction_start {
            self.open.insert((start, id));
        }
        self.by_id.insert(id, producer);
    }
}

/// The base offset in the response to a duplicate batch.
pub(crate) fn first_offset(batch: &BatchMetadata) -> Offset {
    Offset::new(batch.first_offset().max(0))
}

#[cfg(test)]
#[path = "state_tests.rs"]
mod tests;
