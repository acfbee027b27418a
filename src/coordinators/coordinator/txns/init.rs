//! InitProducerId with a transactional id.

use std::sync::Arc;

use bytestring::ByteString;

use super::{TransactionCoordinator, TxnPartition};
use crate::leadership::{Durable, until_durable};
use klog_base::ErrorCode;
use klog_txn::{InitDecision, InitRequest, ProducerIdAndEpoch, Rejection, Transaction};

impl TransactionCoordinator {
    /// Assigns a transactional id to a producer. The previous producer is fenced, and its open
    /// transaction aborted.
    ///
    /// # Errors
    /// As [`Transaction::init`]; INVALID_TRANSACTION_TIMEOUT; POLICY_VIOLATION if there are too
    /// many ids; as [`TransactionCoordinator::check`].
    pub async fn init(
        self: &Arc<Self>,
        id: &ByteString,
        timeout_ms: i32,
        current: Option<ProducerIdAndEpoch>,
    ) -> Result<ProducerIdAndEpoch, ErrorCode> {
        let partition = self.partition(id)?;
        if !(1..=self.storage.config.transaction_max_timeout_ms).contains(&timeout_ms) {
            return Err(ErrorCode::InvalidTransactionTimeout);
        }
        let mut request = InitRequest { timeout_ms, current, new_producer_id: None };
        let mut aborted = false;
        loop {
            match self.try_init(&partition, id, request) {
                Err(Rejection::NeedsProducerId) => {
                    request.new_producer_id = Some(self.producer_ids.next().await?);
                }
                Err(Rejection::Code(code)) => return Err(code),
                Ok((InitDecision::Ready(next), durable)) => {
                    until_durable(durable).await?;
                    tracing::debug!(
                        transactional_id = %id,
                        producer_id = next.producer_id,
                        epoch = next.epoch,
                        "initialized a transactional producer"
                    );
                    return Ok(next.producer());
                }
                // If the abort completes quickly, the client need not retry.
                Ok((InitDecision::Aborts(_), _)) => {
                    let done = self.finish(&partition, id).await;
                    if !done || std::mem::replace(&mut aborted, true) {
                        return Err(ErrorCode::ConcurrentTransactions);
                    }
                }
            }
        }
    }

    fn try_init(
        &self,
        partition: &TxnPartition,
        id: &ByteString,
        request: InitRequest,
    ) -> Result<(InitDecision, Durable), Rejection> {
        let found = self.find_or_create(partition, id)?;
        let mut coordinated = found.lock();
        if coordinated.deleted {
            return Err(ErrorCode::ConcurrentTransactions.into());
        }
        let (version, now) = (self.version(), self.storage.now().0);
        let decision = Transaction::init(coordinated.state.as_ref(), request, version, now)?;
        let (InitDecision::Ready(next) | InitDecision::Aborts(next)) = &decision;
        let durable = self.store(partition, id, &mut coordinated, next.clone())?;
        Ok((decision, durable))
    }
}
