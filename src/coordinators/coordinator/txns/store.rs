//! Writes the state of transactions to `__transaction_state`.

use bytestring::ByteString;

use super::{CoordinatedTxn, TransactionCoordinator, TxnPartition};
use crate::leadership::{Durable, append_error_code};
use crate::topic::build;
use klog_base::{ErrorCode, with_causes};
use klog_record::BatchOptions;
use klog_txn::{Transaction, encode, tombstone};

impl TransactionCoordinator {
    /// Writes the next state of a transaction, and replaces the present one after that. The caller
    /// waits for [`Durable`] before it answers.
    ///
    /// # Errors
    /// NOT_COORDINATOR if this broker lost the leadership; COORDINATOR_NOT_AVAILABLE if the disk
    /// failed. Nothing has changed then.
    pub(super) fn store(
        &self,
        partition: &TxnPartition,
        id: &ByteString,
        coordinated: &mut CoordinatedTxn,
        next: Transaction,
    ) -> Result<Durable, ErrorCode> {
        let durable = self.write_state(partition, id, Some(&next))?;
        if next.state.is_ending() {
            coordinated.outcome_durable = durable.clone();
            partition.unfinished.lock().insert(id.clone());
        }
        coordinated.state = Some(next);
        Ok(durable)
    }

    /// Writes the state of a transactional id, or its tombstone.
    pub(super) fn write_state(
        &self,
        partition: &TxnPartition,
        id: &ByteString,
        transaction: Option<&Transaction>,
    ) -> Result<Durable, ErrorCode> {
        let now = self.storage.now();
        let batch = build(BatchOptions::default(), |builder| {
            match transaction {
                Some(transaction) => {
                    let (key, value) = encode(id, transaction, self.version())?;
                    builder.append(now.0, Some(&key), Some(&value), [])?;
                }
                None => {
                    builder.append(now.0, Some(&tombstone(id)?), None, [])?;
                }
            }
            Ok(true)
        });
        let batch = match batch {
            Ok(Some(batch)) => batch,
            Ok(None) => return Ok(None),
            Err(error) => {
                tracing::error!(
                    transactional_id = %id,
                    error = %with_causes(&error),
                    "cannot encode the state of a transaction"
                );
                return Err(ErrorCode::UnknownServerError);
            }
        };
        let appended = partition.leadership.append(&self.storage, &batch, now, None);
        let (_, durable) = appended.map_err(|error| {
            tracing::debug!(
                transactional_id = %id,
                partition = %partition.leadership.partition.id,
                %error,
                "could not write the state of a transaction"
            );
            append_error_code(&error)
        })?;
        Ok(durable)
    }
}
