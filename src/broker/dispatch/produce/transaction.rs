//! Transactional batches of a Produce request. The coordinator has to know a partition before the
//! transaction's first append to it. Up to v11 the producer has sent AddPartitionsToTxn; from v12
//! on klog adds the request's partitions here (KIP-890).

use std::cell::Cell;

use klog_base::{ErrorCode, TopicPartition};
use klog_coordinator::{InTransaction, TxnRefusal};
use klog_txn::{ProducerIdAndEpoch, TxnVersion};

/// The coordinator's answer to adding all of a request's partitions to their transaction, cached for
/// the last producer in the request. Older clients' partitions are verified one by one.
#[derive(Debug, Default)]
pub(crate) struct AddedPartitions(Cell<Option<(ProducerIdAndEpoch, Result<(), ErrorCode>)>>);

impl AddedPartitions {
    pub(crate) fn get(&self, transaction: &InTransaction) -> Option<Result<(), ErrorCode>> {
        let cached = self.0.get().filter(|(producer, _)| *producer == transaction.producer);
        cached.map(|(_, answer)| answer)
    }

    pub(crate) fn set(&self, transaction: &InTransaction, answer: Result<(), ErrorCode>) {
        if transaction.version >= TxnVersion::V2 {
            self.0.set(Some((transaction.producer, answer)));
        }
    }
}

/// The version of the transaction protocol that the producer speaks.
pub(crate) fn transaction_version(version: i16) -> TxnVersion {
    if version >= 12 { TxnVersion::V2 } else { TxnVersion::V0 }
}

/// The partitions to verify or add: from v12 on all of the request's, so that the coordinator
/// writes only one record.
pub(crate) fn partitions_to_add(
    transaction: &InTransaction,
    partition: TopicPartition,
    others: impl Iterator<Item = TopicPartition>,
) -> Vec<TopicPartition> {
    let mut partitions = vec![partition];
    if transaction.version >= TxnVersion::V2 {
        partitions.extend(others);
    }
    partitions
}

/// Translates an error code for a producer of this version. Errors of the coordinator that the
/// producer would not retry become one that it does.
pub(crate) fn error_for_version(refusal: &TxnRefusal, version: i16) -> ErrorCode {
    let TxnRefusal::Coordinator(code) = refusal else { return refusal.code() };
    match code {
        ErrorCode::ProducerFenced => ErrorCode::InvalidProducerEpoch,
        ErrorCode::TransactionAbortable if version < 11 => ErrorCode::InvalidTxnState,
        ErrorCode::ConcurrentTransactions if version >= 12 => ErrorCode::ConcurrentTransactions,
        ErrorCode::ConcurrentTransactions
        | ErrorCode::CoordinatorLoadInProgress
        | ErrorCode::CoordinatorNotAvailable
        | ErrorCode::NotCoordinator => ErrorCode::NotEnoughReplicas,
        code => *code,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn coordinator_errors_fit_the_request_version() {
        let error_for_version =
            |code, version| error_for_version(&TxnRefusal::Coordinator(code), version);
        use ErrorCode::*;
        assert_eq!(error_for_version(TransactionAbortable, 10), InvalidTxnState);
        assert_eq!(error_for_version(TransactionAbortable, 11), TransactionAbortable);
        assert_eq!(error_for_version(ProducerFenced, 12), InvalidProducerEpoch);
        assert_eq!(error_for_version(InvalidProducerIdMapping, 9), InvalidProducerIdMapping);
        assert_eq!(error_for_version(ConcurrentTransactions, 11), NotEnoughReplicas);
        assert_eq!(error_for_version(ConcurrentTransactions, 12), ConcurrentTransactions);
    }
}
