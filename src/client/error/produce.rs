use std::sync::Arc;
use std::time::Duration;

use super::operation::{BrokerMessage, ClientError};
use super::transaction::{ErrorClass, TransactionError};
use klog_base::{ErrorCode, TopicName};

/// Why a record was not delivered.
#[derive(Debug, Clone, thiserror::Error)]
pub enum ProduceError {
    /// The record is larger than `max.request.size` or `buffer.memory`.
    #[error("the record has {bytes} bytes, `{limit}` allows {max}")]
    TooLarge {
        /// Size of a batch with this record alone.
        bytes: usize,
        max: usize,
        /// The property that sets the limit.
        limit: &'static str,
    },
    /// `send` waited in vain, at most for `max.block.ms`: for room in the buffer, or for the topic.
    #[error("{}", blocked(what, *after, cause.as_ref()))]
    Blocked {
        what: &'static str,
        /// How long `send` waited.
        after: Duration,
        #[source]
        cause: Option<ClientError>,
    },
    /// The record was not acknowledged within `delivery.timeout.ms`.
    #[error("{topic}[{partition}] did not acknowledge the record within {after:?}{}", if *.sent { "; it may have been written" } else { "" })]
    TimedOut {
        topic: TopicName,
        partition: i32,
        after: Duration,
        /// Whether the record was sent at least once, and so may have been written.
        sent: bool,
        /// The error of the last attempt.
        #[source]
        last: Option<Arc<ClientError>>,
    },
    /// The broker refused the record.
    #[error("{topic}[{partition}] refused the record: {code}{}", BrokerMessage(message))]
    Refused { topic: TopicName, partition: i32, code: ErrorCode, message: Option<String> },
    /// The topic cannot be written to, or has no partition of the number that the record or the
    /// partitioner names.
    #[error(transparent)]
    Client(#[from] ClientError),
    /// The transaction was aborted before the record was sent.
    #[error("the record for {topic}[{partition}] was not sent: its transaction is aborted")]
    Aborted { topic: TopicName, partition: i32 },
    /// The transaction accepts no records.
    #[error(transparent)]
    Transaction(#[from] TransactionError),
    /// The producer was closed before the record was delivered.
    #[error("the producer is closed")]
    Closed,
}

impl ProduceError {
    /// Whether sending the record again may succeed. After `TimedOut` with `sent`, that may write
    /// it twice.
    pub fn retriable(&self) -> bool {
        match self {
            ProduceError::Blocked { .. } | ProduceError::TimedOut { .. } => true,
            ProduceError::Refused { code, .. } => code.is_retriable(),
            ProduceError::Client(cause) => cause.retriable(),
            ProduceError::Transaction(cause) => cause.class() == ErrorClass::Retriable,
            ProduceError::TooLarge { .. } | ProduceError::Aborted { .. } | ProduceError::Closed => {
                false
            }
        }
    }

    /// The broker's error code, if a broker refused.
    pub fn code(&self) -> Option<ErrorCode> {
        match self {
            ProduceError::Refused { code, .. } => Some(*code),
            ProduceError::TimedOut { last: Some(last), .. } => last.code(),
            ProduceError::Client(cause) => cause.code(),
            ProduceError::Transaction(cause) => cause.code(),
            _ => None,
        }
    }
}

fn blocked(what: &str, after: Duration, cause: Option<&ClientError>) -> String {
    match cause {
        Some(ClientError::UnknownTopic { topic }) => {
            format!("topic {topic} was not found within {after:.1?}")
        }
        _ => format!("{what} within {after:.1?}"),
    }
}
