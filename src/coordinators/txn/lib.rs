//! The transaction coordinator as a pure state machine (KIP-98, KIP-360, KIP-890): the
//! current producer of a transactional id, the partitions in its transaction, and the outcome.
//! Pure: no clock, no log, no socket.
//!
//! A [`Transaction`] is the newest record of its id in `__transaction_state`. A request is decided
//! against it but does not change it: the decision is the next `Transaction`. The caller first
//! writes that ([`encode`]) and only then replaces the present one, so no request sees a state that
//! a restart would not find ([`decode`]).

#![cfg_attr(not(test), warn(clippy::disallowed_methods, clippy::disallowed_types))]

mod decisions;
#[cfg(test)]
mod random_tests;
mod records;
mod state;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;

use klog_base::TopicPartition;

pub use decisions::{
    EndDecision, EndRequest, InitDecision, InitRequest, ProducerIdAndEpoch, Rejection,
};
pub use records::{RecordError, decode, encode, stored, tombstone};
pub use state::TxnState;

/// The levels of the `transaction.version` feature, and the client protocols that belong to them.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum TxnVersion {
    /// The protocol of Kafka 0.11 and later.
    V0,
    /// The same protocol; records in `__transaction_state` have tagged fields.
    V1,
    /// KIP-890 part 2: producing to a partition adds it to the transaction, and each transaction
    /// has its own epoch.
    V2,
}

impl TxnVersion {
    pub fn level(self) -> i16 {
        match self {
            TxnVersion::V0 => 0,
            TxnVersion::V1 => 1,
            TxnVersion::V2 => 2,
        }
    }

    /// An unknown level counts as the newest known one.
    pub fn from_level(level: i16) -> TxnVersion {
        match level {
            ..=0 => TxnVersion::V0,
            1 => TxnVersion::V1,
            2.. => TxnVersion::V2,
        }
    }
}

/// The state of a transactional id.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Transaction {
    pub producer_id: i64,
    /// The producer's id before the last change; −1 if none.
    pub previous_producer_id: i64,
    /// The producer's id after this transaction, if its epochs are exhausted; −1 otherwise.
    pub next_producer_id: i64,
    /// −1 before the first epoch is assigned.
    pub epoch: i16,
    /// The previous epoch, if the producer itself requested the new one, else −1. Not stored.
    pub last_epoch: i16,
    /// `transaction.timeout.ms` of the producer.
    pub timeout_ms: i32,
    pub state: TxnState,
    /// The partitions in the transaction; empty once it is complete.
    pub partitions: BTreeSet<TopicPartition>,
    /// Start of the transaction, in ms since the Unix epoch; −1 if there was none.
    pub started_at: i64,
    /// Time of the last change, in ms since the Unix epoch.
    pub updated_at: i64,
    /// The client's protocol at the last change.
    pub client_version: TxnVersion,
}

impl Transaction {
    /// The last epoch that a producer gets. One more remains for the coordinator to fence with.
    pub const LAST_EPOCH: i16 = i16::MAX - 1;

    /// The state of a new transactional id.
    pub fn fresh(producer_id: i64, timeout_ms: i32, now_ms: i64) -> Transaction {
        Transaction {
            producer_id,
            previous_producer_id: -1,
            next_producer_id: -1,
            epoch: -1,
            last_epoch: -1,
            timeout_ms,
            state: TxnState::Empty,
            partitions: BTreeSet::new(),
            started_at: -1,
            updated_at: now_ms,
            client_version: TxnVersion::V0,
        }
    }

    /// Whether the producer needs a new id for its next epoch.
    pub fn is_exhausted(&self) -> bool {
        self.epoch >= Self::LAST_EPOCH
    }

    /// Whether the transaction is open for longer than `transaction.timeout.ms`.
    pub fn is_overdue(&self, now_ms: i64) -> bool {
        self.state == TxnState::Ongoing
            && self.started_at.saturating_add(i64::from(self.timeout_ms)) < now_ms
    }

    /// Whether the id is idle since `expiration_ms` and can be forgotten.
    pub fn is_expired(&self, now_ms: i64, expiration_ms: i64) -> bool {
        let at_rest = matches!(
            self.state,
            TxnState::Empty | TxnState::CompleteCommit | TxnState::CompleteAbort
        );
        at_rest && self.updated_at <= now_ms.saturating_sub(expiration_ms)
    }

    fn assert_invariants(&self) {
        assert!(self.producer_id >= 0);
        assert!(self.epoch >= 0);
        assert!(
            self.state == TxnState::Ongoing || self.state.is_ending() || self.partitions.is_empty()
        );
        assert!(self.state == TxnState::Empty || self.started_at >= 0);
        assert!(self.next_producer_id == -1 || self.state.is_ending());
    }
}
