//! Errors that end a run, or that a run counts by kind.

use std::io;
use std::time::Duration;

use klog_client::{ClientError, ConsumeError, GroupError, ProduceError, TransactionError};

/// The [`kind`] of a record that has waited too long.
pub(super) const NOT_ACKNOWLEDGED: &str = "not-acknowledged";

/// Why a run ended early, or a record failed.
#[derive(Debug, thiserror::Error)]
pub enum Failure {
    /// The cluster or the topic failed.
    #[error(transparent)]
    Client(#[from] ClientError),
    /// A record was not written.
    #[error(transparent)]
    Produce(#[from] ProduceError),
    /// A transaction failed.
    #[error(transparent)]
    Transaction(#[from] TransactionError),
    /// A partition cannot be read.
    #[error(transparent)]
    Consume(#[from] ConsumeError),
    /// A consumer group refused a member.
    #[error(transparent)]
    Group(#[from] GroupError),
    /// The system refused a timer or a socket.
    #[error(transparent)]
    System(#[from] io::Error),
    /// Acknowledged records never reached a consumer.
    #[error("{count} records were acknowledged, but no consumer has received them")]
    NeverRead {
        /// The number of records.
        count: u64,
    },
    /// The producers have waited for the timeout of their client.
    #[error("the cluster has acknowledged no record for {0:?}")]
    NotAcknowledged(Duration),
    /// The consumers have waited for the timeout of their client.
    #[error("no record has arrived for {0:?}")]
    NotReceived(Duration),
    /// A run with a duration has ended without records, and without an answer of a leader.
    #[error("a leader of the topic has stopped answering")]
    LeaderSilent,
    /// The members of a group have waited for the timeout of their client.
    #[error("the group has assigned no partition within {0:?}")]
    NotAssigned(Duration),
    /// A producer or consumer task panicked.
    #[error("a producer or consumer of the load has crashed")]
    Crashed,
}

/// A short name for the statistics: Kafka's error code, or the client's reason.
pub(super) fn kind(error: &ProduceError) -> &'static str {
    match error {
        ProduceError::Refused { code, .. } => code.name(),
        ProduceError::TooLarge { .. } => "record-too-large",
        ProduceError::Blocked { .. } => "no-room",
        ProduceError::TimedOut { .. } => NOT_ACKNOWLEDGED,
        ProduceError::Client(error) => error.code().map_or("client", |code| code.name()),
        ProduceError::Aborted { .. } => "transaction-aborted",
        ProduceError::Transaction(error) => transaction_kind(error),
        ProduceError::Closed => "closed",
    }
}

/// [`kind`] for all records of a transaction.
pub(super) fn transaction_kind(error: &TransactionError) -> &'static str {
    error.code().map_or("transaction-failed", |code| code.name())
}
