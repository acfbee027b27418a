//! Errors of transactions, in classes that tell the program how to react.

use std::sync::Arc;
use std::time::Duration;

use super::{ClientError, ProduceError};
use klog_base::ErrorCode;

/// Why a call of a transactional producer failed. [`Self::class`] tells how to react.
#[derive(Debug, Clone, thiserror::Error)]
pub enum TransactionError {
    /// The call took longer than `max.block.ms`. Call it again to continue.
    #[error("{what} did not finish within {after:?}")]
    TimedOut {
        /// The operation.
        what: &'static str,
        after: Duration,
        /// The last error of a request.
        #[source]
        last: Option<Arc<ClientError>>,
    },
    /// The transaction must be aborted: a record was not written, or the consumer has lost its
    /// partitions.
    #[error("the transaction can only be aborted")]
    Abortable {
        /// The first error.
        #[source]
        cause: Arc<AbortCause>,
    },
    /// Another producer uses the transactional id, or the coordinator aborted the transaction after
    /// `transaction.timeout.ms`. Brokers use the same codes for both.
    #[error(
        "another producer uses transactional id {transactional_id}, or its transaction timed out: {code}"
    )]
    Fenced {
        transactional_id: String,
        /// PRODUCER_FENCED or INVALID_PRODUCER_EPOCH.
        code: ErrorCode,
    },
    /// The coordinator refused for good, or lacks a required feature.
    #[error("this producer can no longer use transactional id {transactional_id}")]
    Fatal {
        transactional_id: String,
        #[source]
        cause: Arc<AbortCause>,
    },
    /// The call is not allowed in the producer's current state.
    #[error("cannot {what}: {state}")]
    OutOfTurn {
        /// The operation.
        what: &'static str,
        /// The producer's state.
        state: &'static str,
    },
    /// The config is not valid for transactions.
    #[error("{0}")]
    BadConfig(&'static str),
}

/// The error that made a transaction fail.
#[derive(Debug, Clone, thiserror::Error)]
pub enum AbortCause {
    /// A record was not delivered.
    #[error(transparent)]
    Record(ProduceError),
    /// A coordinator refused a request.
    #[error(transparent)]
    Refused(ClientError),
}

/// How to react to a [`TransactionError`]. The classes follow KIP-1050.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ErrorClass {
    /// Make the same call again.
    Retriable,
    /// Abort the transaction. The producer can begin a new one.
    Abortable,
    /// Close this producer. A new one with the same transactional id can continue from the last
    /// committed offsets.
    Fatal,
    /// Correct the program or its config.
    Misuse,
}

impl TransactionError {
    /// How to react to this error.
    pub fn class(&self) -> ErrorClass {
        match self {
            TransactionError::TimedOut { .. } => ErrorClass::Retriable,
            TransactionError::Abortable { .. } => ErrorClass::Abortable,
            TransactionError::Fenced { .. } | TransactionError::Fatal { .. } => ErrorClass::Fatal,
            TransactionError::OutOfTurn { .. } | TransactionError::BadConfig(_) => {
                ErrorClass::Misuse
            }
        }
    }

    /// The broker's error code, if a broker refused.
    pub fn code(&self) -> Option<ErrorCode> {
        match self {
            TransactionError::Fenced { code, .. } => Some(*code),
            TransactionError::Abortable { cause } | TransactionError::Fatal { cause, .. } => {
                match &**cause {
                    AbortCause::Record(cause) => cause.code(),
                    AbortCause::Refused(cause) => cause.code(),
                }
            }
            TransactionError::TimedOut { last, .. } => last.as_ref().and_then(|last| last.code()),
            TransactionError::OutOfTurn { .. } | TransactionError::BadConfig(_) => None,
        }
    }
}
