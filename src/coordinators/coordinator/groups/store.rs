//! Appends records of groups to `__consumer_offsets`.

use bytestring::ByteString;

use super::{GroupCoordinator, OffsetsTransaction};
use crate::leadership::{Durable, Leadership, TxnRefusal, append_error_code, begin_verification};
use crate::topic::build;
use klog_base::{ErrorCode, Millis, with_causes};
use klog_group::CoordinatorRecord;
use klog_log::{Verification, VerificationGuard};
use klog_record::{Batch, BatchOptions, BatchProducer};
use klog_replica::AppendError;
use klog_txn::TxnVersion;

/// The position of appended records.
pub(crate) struct AppendedRecords {
    /// The offset of the first record; −1 if there was none.
    pub at: i64,
    /// To wait for before an answer that depends on the records.
    pub durable: Durable,
}

impl GroupCoordinator {
    /// Appends records of a group, if the leadership still holds. The caller waits for [`Durable`]
    /// before it answers.
    ///
    /// # Errors
    /// NOT_COORDINATOR if this broker lost the leadership; COORDINATOR_NOT_AVAILABLE if the disk
    /// failed.
    pub(super) fn store_records(
        &self,
        leadership: &Leadership,
        id: &str,
        records: &[CoordinatorRecord],
    ) -> Result<Durable, ErrorCode> {
        Ok(self.append_records(leadership, id, records)?.durable)
    }

    /// As [`GroupCoordinator::store_records`], but also returns the position of the records.
    ///
    /// # Errors
    /// As [`GroupCoordinator::store_records`].
    pub(super) fn append_records(
        &self,
        leadership: &Leadership,
        id: &str,
        records: &[CoordinatorRecord],
    ) -> Result<AppendedRecords, ErrorCode> {
        let now = self.storage.now();
        let Some(batch) = build_batch(id, records, BatchOptions::default(), now)? else {
            return Ok(AppendedRecords { at: -1, durable: None });
        };
        let appended = self.append_batch(leadership, id, &batch, now, None);
        appended.map_err(|error| append_error_code(&error))
    }

    /// Appends offsets that take effect when their transaction commits. They have no sequence
    /// number, as the coordinator writes them and not the producer. Asks the transaction's
    /// coordinator first if the partition has no batch of the transaction yet.
    ///
    /// # Errors
    /// Those of the coordinator; as [`GroupCoordinator::store_records`].
    pub(super) fn append_pending_offsets(
        &self,
        leadership: &Leadership,
        id: &ByteString,
        records: &[CoordinatorRecord],
        transaction: &OffsetsTransaction<'_>,
    ) -> Result<AppendedRecords, ErrorCode> {
        let OffsetsTransaction { producer, version, guard, admit } = transaction;
        let now = self.storage.now();
        let options = BatchOptions {
            producer: BatchProducer { id: producer.id, epoch: producer.epoch, base_sequence: -1 },
            transactional: true,
            ..BatchOptions::default()
        };
        let Some(batch) = build_batch(id, records, options, now)? else {
            return Ok(AppendedRecords { at: -1, durable: None });
        };
        let partition = &leadership.partition;
        let guard = match guard {
            Some(guard) => Some(*guard),
            None => match begin_verification(partition, &batch, *version >= TxnVersion::V2)? {
                Verification::Open => None,
                Verification::Needed(guard) => {
                    admit(partition.id.clone(), guard)?;
                    Some(guard)
                }
            },
        };
        let appended = self.append_batch(leadership, id, &batch, now, guard);
        appended.map_err(|error| TxnRefusal::Append(error).into())
    }

    fn append_batch(
        &self,
        leadership: &Leadership,
        id: &str,
        batch: &Batch,
        now: Millis,
        guard: Option<VerificationGuard>,
    ) -> Result<AppendedRecords, AppendError> {
        let appended = leadership.append(&self.storage, batch, now, guard);
        let (at, durable) = appended.inspect_err(|error| {
            tracing::debug!(
                group = id,
                partition = %leadership.partition.id,
                %error,
                "could not write a group's records"
            );
        })?;
        Ok(AppendedRecords { at: at.get(), durable })
    }
}

fn build_batch(
    id: &str,
    records: &[CoordinatorRecord],
    options: BatchOptions,
    now: Millis,
) -> Result<Option<Batch>, ErrorCode> {
    let built = build(options, |builder| {
        for record in records {
            let (key, value) = record.encode()?;
            builder.append(now.0, Some(&key), value.as_deref(), [])?;
        }
        Ok(!records.is_empty())
    });
    built.map_err(|error| {
        tracing::error!(group = id, error = %with_causes(&error), "cannot encode a group's records");
        ErrorCode::UnknownServerError
    })
}
