//! How a transactional producer reacts to error codes; the same as Kafka's producer. Pure.

use klog_base::ErrorCode;

/// The requests of a transaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum RequestKind {
    /// InitProducerId.
    Init,
    /// AddPartitionsToTxn.
    AddPartitions,
    /// AddOffsetsToTxn.
    AddOffsets,
    /// TxnOffsetCommit.
    CommitOffsets,
    /// EndTxn.
    End,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum ErrorAction {
    /// Send the request again.
    Retry,
    /// Look up the coordinator and send the request again.
    FindCoordinator,
    /// Abort the transaction.
    Abort,
    /// Fail the producer.
    Fatal,
}

/// The reaction to an error code in the response to `api`.
pub(super) fn action_for(api: RequestKind, code: ErrorCode) -> ErrorAction {
    use ErrorCode as E;
    match (api, code) {
        (_, E::NotCoordinator | E::CoordinatorNotAvailable)
        | (RequestKind::CommitOffsets, E::RequestTimedOut) => ErrorAction::FindCoordinator,
        (_, code) if code.is_retriable() => ErrorAction::Retry,
        (RequestKind::Init, _) => ErrorAction::Fatal,
        (_, E::TransactionAbortable) => ErrorAction::Abort,
        (
            RequestKind::AddPartitions | RequestKind::AddOffsets | RequestKind::End,
            E::UnknownProducerId,
        ) => ErrorAction::Abort,
        (RequestKind::AddOffsets | RequestKind::CommitOffsets, E::GroupAuthorizationFailed) => {
            ErrorAction::Abort
        }
        // Another member owns the partitions now (KIP-447).
        (
            RequestKind::CommitOffsets,
            E::FencedInstanceId | E::UnknownMemberId | E::IllegalGeneration,
        ) => ErrorAction::Abort,
        (
            RequestKind::AddPartitions,
            E::InvalidProducerEpoch
            | E::ProducerFenced
            | E::TransactionalIdAuthorizationFailed
            | E::InvalidTxnState
            | E::InvalidProducerIdMapping,
        ) => ErrorAction::Fatal,
        // The remaining codes concern one partition.
        (RequestKind::AddPartitions, _) => ErrorAction::Abort,
        (RequestKind::AddOffsets | RequestKind::CommitOffsets | RequestKind::End, _) => {
            ErrorAction::Fatal
        }
    }
}

/// The most severe of a response's error codes, with the reaction to it. `None` without an error.
pub(super) fn most_severe(
    api: RequestKind,
    codes: impl IntoIterator<Item = ErrorCode>,
) -> Option<(ErrorAction, ErrorCode)> {
    // OPERATION_NOT_ATTEMPTED means that another partition has the actual error.
    let rank = |code: ErrorCode| (code != ErrorCode::OperationNotAttempted, action_for(api, code));
    let wrong = codes.into_iter().filter(|code| !code.is_none());
    wrong.max_by_key(|code| rank(*code)).map(|code| (action_for(api, code), code))
}

/// Whether this error of a record fails the producer, not only the transaction.
pub(super) fn is_fatal_to_records(code: ErrorCode) -> bool {
    use ErrorCode as E;
    matches!(
        code,
        E::ClusterAuthorizationFailed
            | E::TransactionalIdAuthorizationFailed
            | E::ProducerFenced
            | E::UnsupportedVersion
            | E::InvalidProducerIdMapping
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    const APIS: [RequestKind; 5] = [
        RequestKind::Init,
        RequestKind::AddPartitions,
        RequestKind::AddOffsets,
        RequestKind::CommitOffsets,
        RequestKind::End,
    ];

    /// The codes with this reaction, out of those that coordinators send.
    fn codes(api: RequestKind, wanted: ErrorAction) -> Vec<ErrorCode> {
        use ErrorCode as E;
        let sent = [
            E::UnknownTopicOrPartition,
            E::RequestTimedOut,
            E::CoordinatorLoadInProgress,
            E::CoordinatorNotAvailable,
            E::NotCoordinator,
            E::ConcurrentTransactions,
            E::IllegalGeneration,
            E::UnknownMemberId,
            E::FencedInstanceId,
            E::TopicAuthorizationFailed,
            E::GroupAuthorizationFailed,
            E::TransactionalIdAuthorizationFailed,
            E::InvalidProducerEpoch,
            E::ProducerFenced,
            E::InvalidTxnState,
            E::InvalidProducerIdMapping,
            E::UnknownProducerId,
            E::TransactionAbortable,
            E::UnknownServerError,
        ];
        sent.into_iter().filter(|code| action_for(api, *code) == wanted).collect()
    }

    #[test]
    fn error_actions_match_kafkas_producer() {
        use ErrorCode as E;
        for api in APIS {
            let moved = codes(api, ErrorAction::FindCoordinator);
            assert!(moved.ends_with(&[E::CoordinatorNotAvailable, E::NotCoordinator]), "{api:?}");
            let again = codes(api, ErrorAction::Retry);
            assert!(again.contains(&E::ConcurrentTransactions), "{api:?}");
            assert!(codes(api, ErrorAction::Fatal).contains(&E::ProducerFenced), "{api:?}");
        }
        assert_eq!(codes(RequestKind::Init, ErrorAction::Abort), []);
        assert_eq!(
            codes(RequestKind::AddPartitions, ErrorAction::Fatal),
            [
                E::TransactionalIdAuthorizationFailed,
                E::InvalidProducerEpoch,
                E::ProducerFenced,
                E::InvalidTxnState,
                E::InvalidProducerIdMapping
            ]
        );
        assert_eq!(
            codes(RequestKind::AddOffsets, ErrorAction::Abort),
            [E::GroupAuthorizationFailed, E::UnknownProducerId, E::TransactionAbortable]
        );
        assert_eq!(
            codes(RequestKind::CommitOffsets, ErrorAction::Abort),
            [
                E::IllegalGeneration,
                E::UnknownMemberId,
                E::FencedInstanceId,
                E::GroupAuthorizationFailed,
                E::TransactionAbortable
            ]
        );
        assert_eq!(
            codes(RequestKind::End, ErrorAction::Abort),
            [E::UnknownProducerId, E::TransactionAbortable]
        );
    }

    #[test]
    fn most_severe_error_code_counts() {
        use ErrorCode as E;
        let of =
            |codes: &[ErrorCode]| most_severe(RequestKind::AddPartitions, codes.iter().copied());
        assert_eq!(of(&[E::None, E::None]), None);
        assert_eq!(
            of(&[E::OperationNotAttempted, E::TopicAuthorizationFailed, E::OperationNotAttempted]),
            Some((ErrorAction::Abort, E::TopicAuthorizationFailed))
        );
        assert_eq!(
            of(&[E::ConcurrentTransactions, E::ProducerFenced]),
            Some((ErrorAction::Fatal, E::ProducerFenced))
        );
        assert_eq!(
            of(&[E::UnknownTopicOrPartition, E::OperationNotAttempted]),
            Some((ErrorAction::Retry, E::UnknownTopicOrPartition))
        );
    }
}
