//! The client's errors: one type per kind of call, and [`Error`] that holds any of them.

mod consume;
mod operation;
mod produce;
#[cfg(test)]
mod tests;
mod transaction;
mod withheld;

pub use consume::{ConsumeError, GroupError};
pub use klog_net::ConnectionError;
pub use operation::ClientError;
pub use produce::ProduceError;
pub use withheld::Withheld;

pub use self::transaction::{AbortCause, ErrorClass, TransactionError};
use super::config::PropertyError;
use klog_base::{ErrorCode, InvalidTopicName};

/// Any error of the client. Each error type of this module converts into it, so `?` works for all
/// calls in a function that returns `Result<_, Error>`.
///
/// [`kind`](Error::kind) says what went wrong in general, [`code`](Error::code) is the broker's own
/// error code, and the variants hold the details.
///
/// ```
/// use klog_client::{Error, ErrorKind};
///
/// fn advice(error: &Error) -> &'static str {
///     match error.kind() {
///         ErrorKind::Unreachable => "is the broker running?",
///         ErrorKind::NotFound => "create the topic first",
///         _ if error.is_retriable() => "try again",
///         _ => "give up",
///     }
/// }
/// ```
#[derive(Debug, Clone, thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    #[error(transparent)]
    Client(#[from] ClientError),
    #[error(transparent)]
    Connection(#[from] ConnectionError),
    #[error(transparent)]
    Produce(#[from] ProduceError),
    #[error(transparent)]
    Consume(#[from] ConsumeError),
    #[error(transparent)]
    Group(#[from] GroupError),
    #[error(transparent)]
    Transaction(#[from] TransactionError),
    #[error(transparent)]
    TopicName(#[from] InvalidTopicName),
    /// Properties that no client config accepts.
    #[error("{}", .0.iter().map(ToString::to_string).collect::<Vec<_>>().join("; "))]
    Properties(Vec<PropertyError>),
}

/// The kind of an error, by the reaction that it calls for.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum ErrorKind {
    /// No broker could be reached, or the connection failed.
    Unreachable,
    /// The call did not succeed in time. A record may have been written all the same.
    TimedOut,
    /// The topic or the partition does not exist.
    NotFound,
    /// The record is larger than the producer, the topic or the broker allows.
    TooLarge,
    /// The partition has no offset to read from; `seek` to another one.
    OffsetOutOfRange,
    /// The batch at the position is damaged; `seek` past it.
    Corrupt,
    /// Another consumer or producer has taken over. Close this one; a new one may continue.
    Fenced,
    /// The transaction can only be aborted; the next one may succeed.
    Abortable,
    /// The broker refused for another reason, which [`Error::code`] names.
    Refused,
    /// The client, consumer or producer is closed.
    Closed,
    /// A name, a setting or the order of calls is wrong: correct the program or its config.
    Invalid,
}

impl Error {
    /// The kind of an error, by the reaction that it calls for.
    pub fn kind(&self) -> ErrorKind {
        match self {
            Error::Client(error) => of_client(error),
            Error::Connection(error) => of_connection(error),
            Error::Produce(error) => of_produce(error),
            Error::Consume(error) => of_consume(error),
            Error::Group(error) => of_group(error),
            Error::Transaction(error) => of_transaction(error),
            Error::TopicName(_) | Error::Properties(_) => ErrorKind::Invalid,
        }
    }

    /// The broker's error code, if a broker refused.
    pub fn code(&self) -> Option<ErrorCode> {
        match self {
            Error::Client(error) => error.code(),
            Error::Produce(error) => error.code(),
            Error::Consume(error) => error.code(),
            Error::Group(error) => error.code(),
            Error::Transaction(error) => error.code(),
            Error::Connection(_) | Error::TopicName(_) | Error::Properties(_) => None,
        }
    }

    /// Whether the same call may succeed later. A record that is sent again after
    /// [`ErrorKind::TimedOut`] may be written twice.
    pub fn is_retriable(&self) -> bool {
        match self {
            Error::Client(error) => error.retriable(),
            Error::Connection(error) => error.retriable(),
            Error::Produce(error) => error.retriable(),
            Error::Consume(error) => error.retriable(),
            Error::Group(error) => error.retriable(),
            Error::Transaction(error) => error.class() == ErrorClass::Retriable,
            Error::TopicName(_) | Error::Properties(_) => false,
        }
    }
}

impl From<PropertyError> for Error {
    fn from(error: PropertyError) -> Error {
        Error::Properties(vec![error])
    }
}

impl From<Vec<PropertyError>> for Error {
    fn from(errors: Vec<PropertyError>) -> Error {
        Error::Properties(errors)
    }
}

fn of_connection(error: &ConnectionError) -> ErrorKind {
    match error {
        ConnectionError::TimedOut { .. } => ErrorKind::TimedOut,
        ConnectionError::Resolve { .. }
        | ConnectionError::Connect { .. }
        | ConnectionError::SetupTimedOut { .. }
        | ConnectionError::Foreign { .. }
        | ConnectionError::Broken { .. }
        | ConnectionError::Closed { .. }
        | ConnectionError::Protocol { .. } => ErrorKind::Unreachable,
        ConnectionError::Unsupported { .. } => ErrorKind::Refused,
    }
}

fn of_client(error: &ClientError) -> ErrorKind {
    match error {
        ClientError::Unreachable { .. } => ErrorKind::Unreachable,
        ClientError::Connection(cause) => of_connection(cause),
        ClientError::TimedOut { .. } => ErrorKind::TimedOut,
        ClientError::Refused { code, .. } => of_code(*code),
        ClientError::UnknownTopic { .. } | ClientError::UnknownPartition { .. } => {
            ErrorKind::NotFound
        }
        ClientError::Closed => ErrorKind::Closed,
    }
}

fn of_produce(error: &ProduceError) -> ErrorKind {
    match error {
        ProduceError::TooLarge { .. } => ErrorKind::TooLarge,
        ProduceError::Blocked { cause: Some(cause), .. } => of_client(cause),
        ProduceError::Blocked { cause: None, .. } | ProduceError::TimedOut { .. } => {
            ErrorKind::TimedOut
        }
        ProduceError::Refused { code, .. } => of_code(*code),
        ProduceError::Client(cause) => of_client(cause),
        ProduceError::Aborted { .. } => ErrorKind::Abortable,
        ProduceError::Transaction(cause) => of_transaction(cause),
        ProduceError::Closed => ErrorKind::Closed,
    }
}

fn of_consume(error: &ConsumeError) -> ErrorKind {
    match error {
        ConsumeError::OffsetOutOfRange { .. }
        | ConsumeError::Truncated { .. }
        | ConsumeError::NoOffset { .. } => ErrorKind::OffsetOutOfRange,
        ConsumeError::Corrupt { .. } => ErrorKind::Corrupt,
        ConsumeError::Refused { code, .. } => of_code(*code),
        ConsumeError::Group(cause) => of_group(cause),
        ConsumeError::NotAssigned { .. } => ErrorKind::Invalid,
        ConsumeError::Client(cause) => of_client(cause),
    }
}

fn of_group(error: &GroupError) -> ErrorKind {
    match error {
        GroupError::NoGroup => ErrorKind::Invalid,
        GroupError::NotMember => ErrorKind::Fenced,
        GroupError::Refused { code, .. } | GroupError::Offset { code, .. } => of_code(*code),
        GroupError::Client(cause) => of_client(cause),
    }
}

fn of_transaction(error: &TransactionError) -> ErrorKind {
    match error {
        TransactionError::TimedOut { .. } => ErrorKind::TimedOut,
        TransactionError::Abortable { .. } => ErrorKind::Abortable,
        TransactionError::Fenced { .. } => ErrorKind::Fenced,
        TransactionError::Fatal { cause, .. } => match &**cause {
            AbortCause::Record(cause) => of_produce(cause),
            AbortCause::Refused(cause) => of_client(cause),
        },
        TransactionError::OutOfTurn { .. } | TransactionError::BadConfig(_) => ErrorKind::Invalid,
    }
}

fn of_code(code: ErrorCode) -> ErrorKind {
    use ErrorCode as E;
    match code {
        E::UnknownTopicOrPartition | E::UnknownTopicId => ErrorKind::NotFound,
        E::RequestTimedOut => ErrorKind::TimedOut,
        E::MessageTooLarge | E::RecordListTooLarge => ErrorKind::TooLarge,
        E::OffsetOutOfRange => ErrorKind::OffsetOutOfRange,
        E::CorruptMessage => ErrorKind::Corrupt,
        E::UnknownMemberId
        | E::IllegalGeneration
        | E::FencedInstanceId
        | E::FencedMemberEpoch
        | E::InvalidProducerEpoch
        | E::ProducerFenced => ErrorKind::Fenced,
        E::TransactionAbortable => ErrorKind::Abortable,
        _ => ErrorKind::Refused,
    }
}
