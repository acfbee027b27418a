use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use klog_base::{ErrorCode, TopicName};
use klog_net::{ConnectionError, SecurityError};

/// Why an operation on the cluster failed.
#[derive(Debug, Clone, thiserror::Error)]
pub enum ClientError {
    /// No known broker answers.
    #[error("no broker answers at {addresses}")]
    Unreachable {
        addresses: String,
        /// The error of the last address tried.
        #[source]
        cause: Option<ConnectionError>,
    },
    /// The connection to one broker failed.
    #[error(transparent)]
    Connection(#[from] ConnectionError),
    /// The operation did not succeed in time, with all its retries.
    #[error("{what} was not done within {after:?}")]
    TimedOut {
        what: &'static str,
        after: Duration,
        /// The error of the last attempt.
        #[source]
        last: Option<Arc<ClientError>>,
    },
    /// The broker refused.
    #[error("{what}: {code}{}", BrokerMessage(message))]
    Refused {
        /// The operation, or the topic that it was for.
        what: String,
        code: ErrorCode,
        message: Option<String>,
    },
    #[error("topic {topic} does not exist")]
    UnknownTopic { topic: TopicName },
    #[error("topic {topic} has no partition {partition}; it has {count}")]
    UnknownPartition {
        topic: TopicName,
        partition: i32,
        /// How many partitions the topic has.
        count: usize,
    },
    #[error("the client is closed")]
    Closed,
}

/// The broker's explanation, if it sent one, to follow its error code.
pub(super) struct BrokerMessage<'a>(pub(super) &'a Option<String>);

impl fmt::Display for BrokerMessage<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.0 {
            Some(text) if !text.is_empty() => write!(f, ": {text}"),
            _ => Ok(()),
        }
    }
}

impl ClientError {
    /// Whether the same operation may succeed later.
    pub fn retriable(&self) -> bool {
        match self {
            ClientError::Connection(cause) => cause.retriable(),
            ClientError::Refused { code, .. } => code.is_retriable(),
            ClientError::Unreachable { .. } | ClientError::TimedOut { .. } => true,
            ClientError::UnknownTopic { .. } => true,
            ClientError::UnknownPartition { .. } | ClientError::Closed => false,
        }
    }

    /// Whether further attempts to connect are in vain: the listener speaks another protocol, or
    /// refuses this client. Some listeners only close the connection, which a broker that stops also
    /// does; `attempts` in a row tell them apart.
    pub(crate) fn is_foreign(&self, attempts: u32) -> bool {
        let cause = match self {
            ClientError::Unreachable { cause: Some(cause), .. }
            | ClientError::Connection(cause) => cause,
            _ => return false,
        };
        let by_security = |cause: &SecurityError| {
            let is_deferred = matches!(cause, SecurityError::LoginDeferred(_));
            !cause.retriable() || (attempts >= 3 && !is_deferred)
        };
        matches!(cause, ConnectionError::Foreign { .. })
            || cause.security().is_some_and(by_security)
    }

    /// The broker's error code, if a broker refused.
    pub fn code(&self) -> Option<ErrorCode> {
        match self {
            ClientError::Refused { code, .. } => Some(*code),
            ClientError::TimedOut { last: Some(last), .. } => last.code(),
            _ => None,
        }
    }

    /// `Ok` for NONE, else `Refused`.
    pub(crate) fn check(
        code: i16,
        message: Option<&str>,
        what: impl FnOnce() -> String,
    ) -> Result<(), ClientError> {
        ErrorCode::from_wire(code).ok().map_err(|code| ClientError::Refused {
            what: what(),
            code,
            message: message.map(str::to_owned),
        })
    }
}
