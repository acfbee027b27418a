//! Decisions on requests. They change nothing: each returns the next [`Transaction`], which the
//! caller writes first.

use super::{Transaction, TxnState, TxnVersion};
use klog_base::{ErrorCode, Protection, TopicPartition};

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct ProducerIdAndEpoch {
    pub id: i64,
    pub epoch: i16,
}

/// The reason why there is no decision.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Rejection {
    /// The error for the client.
    Code(ErrorCode),
    /// The caller has to repeat the request with a `new_producer_id`.
    NeedsProducerId,
}

impl From<ErrorCode> for Rejection {
    fn from(code: ErrorCode) -> Rejection {
        Rejection::Code(code)
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct InitRequest {
    pub timeout_ms: i32,
    /// The producer that the client already is, if it recovers from an error (KIP-360).
    pub current: Option<ProducerIdAndEpoch>,
    /// An unused producer id, if the last attempt asked for one.
    pub new_producer_id: Option<i64>,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub enum InitDecision {
    /// The client is the producer with this id and epoch.
    Ready(Transaction),
    /// The open transaction has to be aborted first; then the client has to retry
    /// (CONCURRENT_TRANSACTIONS).
    Aborts(Transaction),
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct EndRequest {
    pub producer: ProducerIdAndEpoch,
    pub commit: bool,
    pub version: TxnVersion,
    /// An unused producer id, if the last attempt asked for one.
    pub new_producer_id: Option<i64>,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub enum EndDecision {
    /// The transaction has ended this way already. The producer continues with the present id and
    /// epoch.
    Done,
    /// The caller has to write the markers, and then apply [`Transaction::complete`].
    Ends(Transaction),
}

impl Transaction {
    /// The producer that has the transactional id now.
    pub fn producer(&self) -> ProducerIdAndEpoch {
        ProducerIdAndEpoch { id: self.producer_id, epoch: self.epoch }
    }

    /// Assigns the transactional id to a producer, with an epoch that fences the previous one.
    /// `known` is the present state of the id.
    ///
    /// # Errors
    /// CONCURRENT_TRANSACTIONS while a transaction ends; PRODUCER_FENCED if another producer has
    /// taken over since (KIP-360).
    pub fn init(
        known: Option<&Transaction>,
        request: InitRequest,
        cluster: TxnVersion,
        now_ms: i64,
    ) -> Result<InitDecision, Rejection> {
        let Some(known) = known else {
            let id = request.new_producer_id.ok_or(Rejection::NeedsProducerId)?;
            let fresh = Transaction::fresh(id, request.timeout_ms, now_ms);
            return Ok(InitDecision::Ready(fresh.next_epoch(request, now_ms)?));
        };
        // The previous id with an exhausted epoch is a retry by a producer that missed its new id.
        let is_known = request.current.is_none_or(|current| {
            current.id == known.producer_id
                || (current.id == known.previous_producer_id
                    && current.epoch >= Transaction::LAST_EPOCH)
        });
        if !is_known {
            return Err(ErrorCode::ProducerFenced.into());
        }
        match known.state {
            TxnState::PrepareCommit | TxnState::PrepareAbort => {
                Err(ErrorCode::ConcurrentTransactions.into())
            }
            TxnState::Ongoing => Ok(InitDecision::Aborts(known.fence(cluster, now_ms))),
            TxnState::Empty | TxnState::CompleteCommit | TxnState::CompleteAbort => {
                let current = request.current.map(|current| current.epoch);
                let rotates = known.is_exhausted() && current.is_none_or(|it| it == known.epoch);
                if rotates {
                    let id = request.new_producer_id.ok_or(Rejection::NeedsProducerId)?;
                    return Ok(InitDecision::Ready(known.with_new_id(id, request, now_ms)));
                }
                Ok(InitDecision::Ready(known.next_epoch(request, now_ms)?))
            }
        }
    }

    fn next_epoch(&self, request: InitRequest, now_ms: i64) -> Result<Transaction, Rejection> {
        let (epoch, last_epoch) = match request.current {
            // A retry of an epoch bump whose reply was lost. `last_epoch` is −1 unless the producer
            // asked for the last bump.
            Some(current)
                if self.epoch != -1
                    && current.epoch != self.epoch
                    && current.epoch == self.last_epoch =>
            {
                (self.epoch, self.last_epoch)
            }
            Some(current) if self.epoch != -1 && current.epoch != self.epoch => {
                return Err(ErrorCode::ProducerFenced.into());
            }
            Some(_) => (self.epoch + 1, self.epoch),
            None => (self.epoch + 1, -1),
        };
        Ok(self.emptied(self.producer_id, epoch, last_epoch, request.timeout_ms, now_ms))
    }

    fn with_new_id(&self, id: i64, request: InitRequest, now_ms: i64) -> Transaction {
        let last_epoch = if request.current.is_some() { self.epoch } else { -1 };
        self.emptied(id, 0, last_epoch, request.timeout_ms, now_ms)
    }

    fn emptied(&self, id: i64, epoch: i16, last: i16, timeout_ms: i32, now_ms: i64) -> Transaction {
        let fresh = self.epoch == -1;
        let next = Transaction {
            previous_producer_id: if fresh { -1 } else { self.producer_id },
            epoch,
            last_epoch: last,
            client_version: self.client_version,
            ..Transaction::fresh(id, timeout_ms, now_ms)
        };
        next.assert_invariants();
        next
    }

    /// Aborts the open transaction because it timed out or a new producer took over. The epoch that
    /// fences the old producer is never assigned to another one.
    pub fn fence(&self, cluster: TxnVersion, now_ms: i64) -> Transaction {
        assert!(self.state == TxnState::Ongoing);
        let fenced =
            Transaction { epoch: self.epoch.saturating_add(1), last_epoch: -1, ..self.clone() };
        fenced.ending(TxnState::PrepareAbort, cluster, -1, now_ms)
    }

    /// Continues at a newer epoch that a partition's log has: a power cut took the records in
    /// between. The recorded transaction is over, and no epoch is assigned twice.
    pub fn recover_at_epoch(&self, epoch: i16, now_ms: i64) -> Transaction {
        assert!(epoch > self.epoch);
        let over = Transaction {
            state: TxnState::CompleteAbort,
            previous_producer_id: self.producer_id,
            next_producer_id: -1,
            epoch,
            last_epoch: -1,
            partitions: Default::default(),
            started_at: self.started_at.max(0),
            updated_at: now_ms,
            ..self.clone()
        };
        over.assert_invariants();
        over
    }

    /// Adds partitions to the transaction, and begins one if none is open. `None` if it has them
    /// already.
    ///
    /// # Errors
    /// INVALID_PRODUCER_ID_MAPPING, PRODUCER_FENCED; CONCURRENT_TRANSACTIONS while the previous
    /// transaction ends.
    pub fn add(
        &self,
        producer: ProducerIdAndEpoch,
        partitions: &[TopicPartition],
        version: TxnVersion,
        now_ms: i64,
    ) -> Result<Option<Transaction>, ErrorCode> {
        self.check_producer(producer)?;
        if self.state.is_ending() {
            return Err(ErrorCode::ConcurrentTransactions);
        }
        let is_open = self.state == TxnState::Ongoing;
        if is_open && partitions.iter().all(|partition| self.partitions.contains(partition)) {
            return Ok(None);
        }
        let mut next = Transaction {
            state: TxnState::Ongoing,
            previous_producer_id: self.producer_id,
            started_at: if is_open { self.started_at } else { now_ms },
            updated_at: now_ms,
            client_version: version,
            ..self.clone()
        };
        next.partitions.extend(partitions.iter().cloned());
        next.assert_invariants();
        Ok(Some(next))
    }

    /// Checks that the open transaction has a partition. The partition's leader asks this before it
    /// appends the transaction's first batch.
    ///
    /// # Errors
    /// As [`Transaction::add`]; TRANSACTION_ABORTABLE if the partition is not in the transaction.
    pub fn verify(
        &self,
        producer: ProducerIdAndEpoch,
        partition: &TopicPartition,
    ) -> Result<(), ErrorCode> {
        self.check_producer(producer)?;
        if self.state.is_ending() {
            return Err(ErrorCode::ConcurrentTransactions);
        }
        match self.partitions.contains(partition) {
            true => Ok(()),
            false => Err(ErrorCode::TransactionAbortable),
        }
    }

    fn check_producer(&self, producer: ProducerIdAndEpoch) -> Result<(), ErrorCode> {
        if self.producer_id != producer.id {
            return Err(ErrorCode::InvalidProducerIdMapping);
        }
        let is_fenced = self.epoch != producer.epoch && !Protection::Fencing.is_off();
        if is_fenced { Err(ErrorCode::ProducerFenced) } else { Ok(()) }
    }

    /// Ends the transaction.
    ///
    /// # Errors
    /// INVALID_PRODUCER_ID_MAPPING, PRODUCER_FENCED, INVALID_TXN_STATE; CONCURRENT_TRANSACTIONS
    /// while the transaction is ending already.
    pub fn end(&self, request: EndRequest, now_ms: i64) -> Result<EndDecision, Rejection> {
        match request.version {
            TxnVersion::V0 | TxnVersion::V1 => self.end_by_state(request, now_ms),
            TxnVersion::V2 => self.end_by_epoch(request, now_ms),
        }
    }

    fn end_by_state(&self, request: EndRequest, now_ms: i64) -> Result<EndDecision, Rejection> {
        self.check_producer(request.producer)?;
        match (self.state, request.commit) {
            (TxnState::Ongoing, commit) => {
                Ok(EndDecision::Ends(self.ending(prepared(commit), request.version, -1, now_ms)))
            }
            (TxnState::CompleteCommit, true) | (TxnState::CompleteAbort, false) => {
                Ok(EndDecision::Done)
            }
            (TxnState::PrepareCommit, true) | (TxnState::PrepareAbort, false) => {
                Err(ErrorCode::ConcurrentTransactions.into())
            }
            _ => Err(ErrorCode::InvalidTxnState.into()),
        }
    }

    /// With an epoch per transaction, the epoch of the previous transaction identifies a retry
    /// (KIP-890).
    fn end_by_epoch(&self, request: EndRequest, now_ms: i64) -> Result<EndDecision, Rejection> {
        let ProducerIdAndEpoch { id, epoch } = request.producer;
        let rotated =
            self.previous_producer_id == id && epoch == Self::LAST_EPOCH && self.epoch == 0;
        let again = self.epoch == epoch.saturating_add(1) && self.producer_id == id || rotated;
        if self.producer_id != id && !rotated {
            return Err(ErrorCode::InvalidProducerIdMapping.into());
        }
        let is_current = match self.state {
            TxnState::Empty | TxnState::Ongoing => epoch == self.epoch,
            TxnState::PrepareCommit | TxnState::PrepareAbort => again,
            TxnState::CompleteCommit | TxnState::CompleteAbort => again || epoch == self.epoch,
        };
        // The coordinator answers an EndTxn before its markers are written, with the next epoch.
        if self.state.is_ending() && epoch == self.epoch && self.client_version >= TxnVersion::V2 {
            return Err(ErrorCode::ConcurrentTransactions.into());
        }
        if !is_current {
            return Err(ErrorCode::ProducerFenced.into());
        }
        match (self.state, request.commit, again) {
            (TxnState::Ongoing, _, _)
            // An abort without a transaction still gives the producer its next epoch.
            | (TxnState::Empty, false, _)
            | (TxnState::CompleteCommit | TxnState::CompleteAbort, false, false) => {
                let next_id = match (self.is_exhausted(), request.new_producer_id) {
                    (false, _) => -1,
                    (true, spare) => spare.ok_or(Rejection::NeedsProducerId)?,
                };
                Ok(EndDecision::Ends(self.ending(prepared(request.commit), request.version, next_id, now_ms)))
            }
            (TxnState::CompleteCommit, true, true) | (TxnState::CompleteAbort, false, true) => {
                Ok(EndDecision::Done)
            }
            (TxnState::PrepareCommit, true, _) | (TxnState::PrepareAbort, false, _) => {
                Err(ErrorCode::ConcurrentTransactions.into())
            }
            _ => Err(ErrorCode::InvalidTxnState.into()),
        }
    }

    fn ending(&self, to: TxnState, version: TxnVersion, next_id: i64, now_ms: i64) -> Transaction {
        let bumps = version >= TxnVersion::V2;
        let next = Transaction {
            state: to,
            previous_producer_id: self.producer_id,
            next_producer_id: next_id,
            epoch: if bumps { self.epoch.saturating_add(1) } else { self.epoch },
            last_epoch: if bumps { self.epoch } else { self.last_epoch },
            started_at: if self.state == TxnState::Ongoing { self.started_at } else { now_ms },
            updated_at: now_ms,
            client_version: version,
            ..self.clone()
        };
        next.assert_invariants();
        next
    }

    /// The state after all markers are written.
    pub fn complete(&self, now_ms: i64) -> Transaction {
        assert!(self.state.is_ending());
        let commits = self.state.commits();
        let rotates = self.client_version >= TxnVersion::V2 && self.next_producer_id != -1;
        let next = Transaction {
            state: if commits { TxnState::CompleteCommit } else { TxnState::CompleteAbort },
            producer_id: if rotates { self.next_producer_id } else { self.producer_id },
            previous_producer_id: self.producer_id,
            next_producer_id: -1,
            epoch: if rotates { 0 } else { self.epoch },
            partitions: Default::default(),
            updated_at: now_ms,
            ..self.clone()
        };
        next.assert_invariants();
        next
    }
}

fn prepared(commit: bool) -> TxnState {
    if commit { TxnState::PrepareCommit } else { TxnState::PrepareAbort }
}
