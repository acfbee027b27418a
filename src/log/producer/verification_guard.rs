//! Verification of a transaction's first batch (KIP-890).
//!
//! The broker asks the transaction coordinator whether the partition belongs to the transaction.
//! The guard that is issued meanwhile becomes void once the transaction may have ended, so a late
//! batch cannot leave a hanging transaction.
//!
//! Like Kafka's `VerificationStateEntry`, but with an entry per epoch: a refused producer with a
//! newer epoch does not block the current one.

use std::collections::BTreeMap;

use super::transactions::EndTxn;
use crate::Log;
use crate::error::AppendError;
use klog_base::Millis;
use klog_record::BatchHeader;

/// Largest number of pending verifications. Another one replaces the oldest.
const AWAITED_AT_MOST: usize = 4096;

/// Permits the first batch of a transaction, until the transaction may have ended.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct VerificationGuard(u64);

/// Whether the coordinator has to confirm a batch's transaction.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Verification {
    /// The transaction is open, or the batch is a duplicate or not transactional.
    Open,
    /// Ask the coordinator, then append the batch with this guard.
    Needed(VerificationGuard),
}

/// A pending verification (Kafka's `VerificationStateEntry`).
#[derive(Clone, Copy, Debug)]
pub struct VerificationState {
    guard: VerificationGuard,
    /// The lowest sequence number that the producer has sent. If a higher one were written first,
    /// this one could never follow.
    lowest_sequence: i32,
    /// The producer's epoch increases with each transaction, and its sequence starts at 0 again.
    bumps_epoch: bool,
    since: i64,
}

impl VerificationState {
    /// Whether a batch that begins with `sequence` may be the first one of a producer of which no
    /// batch is remembered.
    pub fn admits(&self, sequence: i32) -> bool {
        sequence <= self.lowest_sequence && (sequence == 0 || !self.bumps_epoch)
    }
}

/// Pending verifications by producer id and epoch. In memory only.
#[derive(Debug, Default)]
pub(crate) struct VerificationStates {
    awaited: BTreeMap<(i64, i16), VerificationState>,
    guards: u64,
}

impl VerificationStates {
    fn begin(&mut self, header: &BatchHeader, bumps_epoch: bool, now: Millis) -> VerificationGuard {
        let key = (header.producer_id, header.producer_epoch);
        if self.awaited.len() >= AWAITED_AT_MOST && !self.awaited.contains_key(&key) {
            let oldest = self.awaited.iter().min_by_key(|(_, awaited)| awaited.guard);
            if let Some(oldest) = oldest.map(|(key, _)| *key) {
                self.awaited.remove(&oldest);
            }
        }
        let guards = &mut self.guards;
        let awaited = self.awaited.entry(key).or_insert_with(|| {
            *guards += 1;
            let lowest_sequence = header.base_sequence;
            VerificationState {
                guard: VerificationGuard(*guards),
                lowest_sequence,
                bumps_epoch,
                since: now.0,
            }
        });
        awaited.lowest_sequence = awaited.lowest_sequence.min(header.base_sequence);
        awaited.guard
    }

    fn of(&self, header: &BatchHeader) -> Option<&VerificationState> {
        self.awaited.get(&(header.producer_id, header.producer_epoch))
    }

    /// Removes verifications up to the epoch of an appended batch: they are complete or fenced.
    pub(crate) fn appended(&mut self, header: &BatchHeader) {
        self.forget(header.producer_id, header.producer_epoch);
    }

    /// Removes verifications of the transaction that a marker has ended. If markers have the epoch
    /// of the next transaction, verifications of that epoch belong to the next one and stay. The
    /// largest epoch has no next one.
    pub(crate) fn ended(&mut self, end: &EndTxn) {
        let has_next = end.bumps_epoch() && end.producer_epoch < i16::MAX;
        let up_to = if has_next { end.producer_epoch.saturating_sub(1) } else { i16::MAX };
        self.forget(end.producer_id, up_to);
    }

    fn forget(&mut self, producer_id: i64, up_to: i16) {
        let waits = self.awaited.range((producer_id, i16::MIN)..=(producer_id, up_to));
        let waits: Vec<(i64, i16)> = waits.map(|(key, _)| *key).collect();
        for key in &waits {
            self.awaited.remove(key);
        }
    }

    /// Removes all verifications. Guards that were issued before stay void.
    pub(crate) fn clear(&mut self) {
        self.awaited.clear();
    }

    /// Removes verifications that began before `limit`.
    pub(crate) fn expire(&mut self, limit: i64) {
        self.awaited.retain(|_, awaited| awaited.since >= limit);
    }
}

impl Log {
    /// Returns whether the coordinator has to confirm the transaction of a batch first.
    ///
    /// `bumps_epoch`: the producer's epoch increases with each transaction (Produce v12, KIP-890).
    /// Concurrent batches of the same producer and epoch share a guard.
    ///
    /// # Errors
    /// `Fenced` if a newer epoch has written; `NotInTransaction` for a transactional batch without
    /// producer id.
    pub fn begin_verification(
        &mut self,
        header: &BatchHeader,
        bumps_epoch: bool,
    ) -> Result<Verification, AppendError> {
        if header.is_transactional() && !header.has_producer_id() {
            return Err(AppendError::NotInTransaction { producer_id: header.producer_id });
        }
        self.producers.check_epoch(header)?;
        let known = self.producers.duplicate(header).is_some();
        if known || self.producers.is_open(header) || !header.is_transactional() {
            return Ok(Verification::Open);
        }
        let now = self.os.clock.now();
        Ok(Verification::Needed(self.verifications.begin(header, bumps_epoch, now)))
    }

    /// Checks that a batch which is not a duplicate fits its producer's history and transaction.
    pub(crate) fn check_producer(
        &self,
        header: &BatchHeader,
        guard: Option<VerificationGuard>,
    ) -> Result<(), AppendError> {
        let producer_id = header.producer_id;
        if header.is_transactional() && header.is_control() {
            // Markers go through [`Log::append_marker`].
            return Err(AppendError::NotInTransaction { producer_id });
        }
        let awaited = self.verifications.of(header);
        if header.is_transactional() && !self.producers.is_open(header) {
            self.producers.check_epoch(header)?;
            match (guard, awaited) {
                (Some(guard), Some(awaited)) if guard == awaited.guard => {}
                (Some(_), _) => return Err(AppendError::GuardVoid { producer_id }),
                (None, _) => return Err(AppendError::NotInTransaction { producer_id }),
            }
        }
        self.producers.check(header, awaited)
    }
}

#[cfg(test)]
#[path = "verification_guard_tests.rs"]
mod tests;
