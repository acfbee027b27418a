//! The state machine of a transactional producer: requests to the coordinators, the producer epoch,
//! and the end of transactions. Pure.
//!
//! The cluster's `transaction.txn_version` decides the protocol. With versions 0 and 1 the client adds
//! each partition to the transaction before its first batch (AddPartitionsToTxn, AddOffsetsToTxn),
//! and the epoch only changes after a failure (InitProducerId, KIP-360). With version 2 brokers add
//! partitions themselves, and each transaction ends with a new epoch (EndTxn, KIP-890).
//!
//! Only one request is in flight at a time. A transaction ends only when none of its batches is in
//! flight.

mod responses;
mod step;

use std::collections::{BTreeSet, VecDeque};
use std::sync::Arc;

use super::super::super::error::ProduceError;
use super::super::super::group_offsets::GroupOffsets;
use super::super::window::ProducerIdAndEpoch;
use super::error_action::is_fatal_to_records;
use super::{AbortCause, GroupMetadata, TransactionError};
use klog_base::{ErrorCode, TopicPartition};

pub(in super::super) use step::DropPolicy;
pub(super) use step::{CoordinatorFeatures, NextAction, Step, StepResult, TransactionVersion};

#[derive(Clone, Debug)]
enum ManagerState {
    /// Before the first successful InitProducerId.
    Unready,
    /// Between transactions.
    Ready,
    Open,
    /// `ended`: only a new epoch is still needed.
    Ending {
        commit: bool,
        ended: bool,
    },
    MustAbort(Arc<AbortCause>),
    Failed(TransactionError),
}

/// Offsets to commit within the transaction.
#[derive(Debug)]
struct Offsets {
    ticket: u64,
    group: GroupMetadata,
    offsets: GroupOffsets,
    added: bool,
}

#[derive(Debug)]
pub(super) struct TransactionManager {
    id: String,
    state: ManagerState,
    identity: Option<ProducerIdAndEpoch>,
    txn_version: TransactionVersion,
    /// The coordinator's current features. The next transaction uses them.
    latest: CoordinatorFeatures,
    /// Partitions to add to the transaction.
    wanted: BTreeSet<TopicPartition>,
    added: BTreeSet<TopicPartition>,
    offsets: VecDeque<Offsets>,
    last_ticket: u64,
    /// Whether the coordinator may know of this transaction.
    started: bool,
    /// Whether the response to AddPartitionsToTxn or AddOffsetsToTxn was lost.
    lost_response: bool,
    /// Whether a new epoch is needed after this transaction.
    needs_new_epoch: bool,
}

impl TransactionManager {
    pub(super) fn new(id: String) -> TransactionManager {
        let latest =
            CoordinatorFeatures { txn_version: TransactionVersion::V1, can_bump_epoch: false };
        TransactionManager {
            id,
            state: ManagerState::Unready,
            identity: None,
            txn_version: latest.txn_version,
            latest,
            wanted: BTreeSet::new(),
            added: BTreeSet::new(),
            offsets: VecDeque::new(),
            last_ticket: 0,
            started: false,
            lost_response: false,
            needs_new_epoch: false,
        }
    }

    /// Updates the coordinator's features.
    pub(super) fn observe(&mut self, latest: CoordinatorFeatures) {
        self.latest = latest;
    }

    /// The protocol version of the current or next transaction.
    pub(super) fn txn_version(&self) -> TransactionVersion {
        self.txn_version
    }

    /// Whether records and offsets are accepted.
    pub(super) fn is_open(&self) -> bool {
        matches!(self.state, ManagerState::Open)
    }

    /// Whether the program must still commit or abort.
    pub(super) fn is_unfinished(&self) -> bool {
        matches!(self.state, ManagerState::Open | ManagerState::MustAbort(_))
    }

    /// Whether InitProducerId or the end of the transaction is complete.
    ///
    /// # Errors
    /// The error that prevents it.
    pub(super) fn is_settled(&self) -> Result<bool, TransactionError> {
        match &self.state {
            ManagerState::Ready => Ok(true),
            ManagerState::MustAbort(_) | ManagerState::Failed(_) => {
                self.check_open("continue").map(|()| false)
            }
            ManagerState::Unready | ManagerState::Open | ManagerState::Ending { .. } => Ok(false),
        }
    }

    /// Begins a transaction.
    ///
    /// # Errors
    /// `OutOfTurn`, or the error that ended the producer.
    pub(super) fn begin(&mut self) -> Result<(), TransactionError> {
        match self.state {
            ManagerState::Ready => {
                self.state = ManagerState::Open;
                Ok(())
            }
            ManagerState::Open => Err(out_of_turn("begin a transaction", "a transaction is open")),
            _ => self.check_open("begin a transaction"),
        }
    }

    /// Checks that a record may be sent now.
    ///
    /// # Errors
    /// The reason why not.
    pub(super) fn may_send(&self) -> Result<(), TransactionError> {
        self.check_open("send")
    }

    /// Checks that a transaction is open; `what` is for the error message.
    fn check_open(&self, what: &'static str) -> Result<(), TransactionError> {
        match &self.state {
            ManagerState::Open => Ok(()),
            ManagerState::Unready => {
                Err(out_of_turn(what, "the transactional id is not initialized"))
            }
            ManagerState::Ready => Err(out_of_turn(what, "no transaction is open")),
            ManagerState::Ending { commit: true, .. } => {
                Err(out_of_turn(what, "the transaction is being committed"))
            }
            ManagerState::Ending { commit: false, .. } => {
                Err(out_of_turn(what, "the transaction is being aborted"))
            }
            ManagerState::MustAbort(cause) => {
                Err(TransactionError::Abortable { cause: cause.clone() })
            }
            ManagerState::Failed(cause) => Err(cause.clone()),
        }
    }

    /// Adds offsets to the transaction. Pass the returned ticket to [`Self::are_offsets_in`].
    ///
    /// # Errors
    /// As [`Self::may_send`].
    pub(super) fn add_offsets(
        &mut self,
        group: GroupMetadata,
        offsets: GroupOffsets,
    ) -> Result<u64, TransactionError> {
        self.check_open("send offsets")?;
        self.last_ticket += 1;
        let ticket = self.last_ticket;
        self.offsets.push_back(Offsets { ticket, group, offsets, added: false });
        Ok(ticket)
    }

    /// Whether the group coordinator has accepted the offsets.
    ///
    /// # Errors
    /// The error that prevents it.
    pub(super) fn are_offsets_in(&self, ticket: u64) -> Result<bool, TransactionError> {
        match &self.state {
            ManagerState::MustAbort(_) | ManagerState::Failed(_) => {
                self.check_open("send offsets").map(|()| false)
            }
            _ => Ok(self.offsets.iter().all(|waiting| waiting.ticket != ticket)),
        }
    }

    /// Starts to commit or abort. Repeated calls with the same `commit` have no effect.
    ///
    /// # Errors
    /// `Abortable` for a commit that is impossible; `OutOfTurn`; the error that ended the producer.
    pub(super) fn end(&mut self, commit: bool) -> Result<(), TransactionError> {
        match self.state {
            ManagerState::Open | ManagerState::MustAbort(_) if !commit => {
                self.wanted.clear();
                self.offsets.clear();
            }
            ManagerState::Open => {}
            ManagerState::Ending { commit: aim, .. } if aim == commit => return Ok(()),
            _ => return self.check_open(if commit { "commit" } else { "abort" }),
        }
        self.state = ManagerState::Ending { commit, ended: false };
        Ok(())
    }

    /// The producer id and epoch for a partition's next batch; `None` if the batch must wait. Also
    /// returns whether a new partition must be added to the transaction.
    pub(super) fn identity_for(
        &mut self,
        key: &TopicPartition,
    ) -> (Option<ProducerIdAndEpoch>, bool) {
        match self.state {
            ManagerState::Open
            | ManagerState::MustAbort(_)
            | ManagerState::Ending { ended: false, .. } => {}
            ManagerState::Unready
            | ManagerState::Ready
            | ManagerState::Ending { .. }
            | ManagerState::Failed(_) => {
                return (None, false);
            }
        }
        if self.txn_version == TransactionVersion::V2 {
            self.started = true;
            return (self.identity, false);
        }
        if self.added.contains(key) {
            return (self.identity, false);
        }
        let goes_on =
            matches!(self.state, ManagerState::Open | ManagerState::Ending { commit: true, .. });
        (None, goes_on && self.wanted.insert(key.clone()))
    }

    /// Which batches the background task must drop.
    pub(super) fn drop_policy(&self) -> DropPolicy {
        match self.state {
            ManagerState::MustAbort(_) | ManagerState::Ending { commit: false, .. } => {
                DropPolicy::Unsent
            }
            ManagerState::Failed(_) => DropPolicy::All,
            _ => DropPolicy::None,
        }
    }

    /// Handles a record that will not be written.
    pub(super) fn on_record_failed(&mut self, cause: &ProduceError) {
        match cause {
            // the client itself caused these
            ProduceError::Aborted { .. } | ProduceError::Transaction(_) | ProduceError::Closed => {}
            cause if cause.code().is_some_and(is_fatal_to_records) => {
                self.fail(AbortCause::Record(cause.clone()));
            }
            cause => self.must_abort(AbortCause::Record(cause.clone()), true),
        }
    }

    /// `gap`: the sequence numbers cannot continue in this epoch.
    fn must_abort(&mut self, cause: AbortCause, gap: bool) {
        if matches!(
            self.state,
            ManagerState::Failed(_) | ManagerState::Unready | ManagerState::Ready
        ) {
            return;
        }
        if gap && self.txn_version == TransactionVersion::V1 {
            if !self.latest.can_bump_epoch {
                return self.fail(cause);
            }
            self.needs_new_epoch = true;
        }
        if matches!(
            self.state,
            ManagerState::Open | ManagerState::Ending { commit: true, ended: false }
        ) {
            tracing::debug!(transactional_id = self.id, %cause, "the transaction must be aborted");
            self.state = ManagerState::MustAbort(Arc::new(cause));
        }
    }

    fn fail(&mut self, cause: AbortCause) {
        if matches!(self.state, ManagerState::Failed(_)) {
            return;
        }
        let transactional_id = self.id.clone();
        let code = match &cause {
            AbortCause::Record(cause) => cause.code(),
            AbortCause::Refused(cause) => cause.code(),
        };
        self.state = ManagerState::Failed(match code {
            Some(code @ (ErrorCode::ProducerFenced | ErrorCode::InvalidProducerEpoch)) => {
                TransactionError::Fenced { transactional_id, code }
            }
            _ => TransactionError::Fatal { transactional_id, cause: Arc::new(cause) },
        });
    }

    /// The request that is due now. `incomplete`: batches of the transaction are unfinished.
    pub(super) fn step(&mut self, incomplete: bool) -> Option<Step> {
        let ManagerState::Ending { commit, ended } = self.state else {
            return match self.state {
                ManagerState::Unready => Some(Step::Init { current: None }),
                ManagerState::Open => self.next_addition(),
                _ => None,
            };
        };
        let current = self.identity;
        if ended {
            return Some(Step::Init { current });
        }
        if commit && let Some(step) = self.next_addition() {
            return Some(step);
        }
        let producer = current.filter(|_| !incomplete)?;
        // If the response to an AddPartitionsToTxn was lost, the request may have started a
        // transaction, or may arrive late and start the next one. A new epoch invalidates it.
        self.needs_new_epoch |= self.lost_response && self.latest.can_bump_epoch;
        if self.started || self.lost_response {
            return Some(Step::End { producer, commit });
        }
        self.complete(); // the coordinator knows of no transaction
        self.needs_epoch_request().then_some(Step::Init { current })
    }

    /// The next request that adds partitions or offsets to the transaction.
    fn next_addition(&mut self) -> Option<Step> {
        let producer = self.identity?;
        if !self.wanted.is_empty() {
            let partitions = self.wanted.iter().cloned().collect();
            return Some(Step::AddPartitions { producer, partitions });
        }
        let next = self.offsets.front()?;
        let group = next.group.clone();
        if self.txn_version == TransactionVersion::V1 && !next.added {
            return Some(Step::AddOffsets { producer, group });
        }
        self.started = true;
        Some(Step::CommitOffsets { producer, group, offsets: next.offsets.clone() })
    }

    fn assert_invariants(&self) {
        assert!(self.identity.is_some());
        assert!(!self.needs_new_epoch);
    }
}

fn out_of_turn(what: &'static str, state: &'static str) -> TransactionError {
    TransactionError::OutOfTurn { what, state }
}
