//! EndTxn.

use std::sync::Arc;

use bytestring::ByteString;

use super::{CoordinatedTxn, TransactionCoordinator, TxnPartition};
use crate::leadership::{Durable, until_durable};
use klog_base::{ErrorCode, Protection};
use klog_os::Instant;
use klog_txn::{EndDecision, EndRequest, ProducerIdAndEpoch, Rejection, TxnVersion};

impl TransactionCoordinator {
    /// Whether an EndTxn may be late, so that its connection has to close. A client that still waits
    /// for the answer asks again on a new one.
    pub fn is_late_end(&self, id: &ByteString, request: &EndRequest, connected: Instant) -> bool {
        let found = self.partition(id).ok().and_then(|partition| partition.find(id));
        found.is_some_and(|found| is_late(&found.lock(), request, connected))
    }

    /// Ends a transaction. Returns once the outcome is final, and tries to write all markers before
    /// that, so that the producer can begin the next transaction at once.
    ///
    /// # Errors
    /// As [`Transaction::end`](klog_txn::Transaction::end); INVALID_PRODUCER_ID_MAPPING for an
    /// unknown id; as [`TransactionCoordinator::check`].
    pub async fn end(
        self: &Arc<Self>,
        id: &ByteString,
        mut request: EndRequest,
        connected: Instant,
    ) -> Result<ProducerIdAndEpoch, ErrorCode> {
        let partition = self.partition(id)?;
        loop {
            match self.try_end(&partition, id, request, connected) {
                Err(Rejection::NeedsProducerId) => {
                    request.new_producer_id = Some(self.producer_ids.next().await?);
                }
                Err(Rejection::Code(code)) => return Err(code),
                Ok((next, ends, outcome_durable)) => {
                    until_durable(outcome_durable).await?;
                    if ends {
                        self.finish(&partition, id).await;
                    }
                    return Ok(next);
                }
            }
        }
    }

    /// Returns the producer's next id and epoch, and whether markers have to be written.
    fn try_end(
        &self,
        partition: &TxnPartition,
        id: &ByteString,
        request: EndRequest,
        connected: Instant,
    ) -> Result<(ProducerIdAndEpoch, bool, Durable), Rejection> {
        let found = partition.find(id).ok_or(ErrorCode::InvalidProducerIdMapping)?;
        let mut coordinated = found.lock();
        // The request may have become late while it waited for its turn.
        if is_late(&coordinated, &request, connected) {
            return Err(ErrorCode::ConcurrentTransactions.into());
        }
        // A fenced producer is refused below, and says nothing about the present one.
        if coordinated.state.as_ref().is_some_and(|state| state.producer() == request.producer) {
            coordinated.ends_since = Some((request.producer, connected));
        }
        let state = coordinated.state.as_ref().ok_or(ErrorCode::InvalidProducerIdMapping)?;
        let now = self.storage.now().0;
        match state.end(request, now)? {
            // This broker may not know of its successor yet, and the request may mean a transaction
            // that began there. Only the real coordinator can commit a record.
            EndDecision::Done if request.version < TxnVersion::V2 && self.peers.is_some() => {
                Ok((state.producer(), false, self.write_state(partition, id, Some(state))?))
            }
            EndDecision::Done => {
                Ok((state.producer(), false, partition.leadership.until_committed()))
            }
            EndDecision::Ends(next) => {
                let then = next.complete(now);
                let durable = self.store(partition, id, &mut coordinated, next)?;
                Ok((then.producer(), true, durable))
            }
        }
    }
}

/// Whether the producer may have repeated this request elsewhere, as a client does after it has given up
/// a connection that the network had cut. Only [`TxnVersion::V2`] gives each transaction an epoch of its
/// own; a late request of an older client would end the next transaction in the middle.
fn is_late(coordinated: &CoordinatedTxn, request: &EndRequest, connected: Instant) -> bool {
    let is_older = |(producer, since)| producer == request.producer && connected < since;
    request.version < TxnVersion::V2
        && !Protection::LateEnds.is_off()
        && coordinated.ends_since.is_some_and(is_older)
}
