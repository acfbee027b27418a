//! Adds hints to the errors of the client library.

use std::error::Error;
use std::sync::Arc;

use klog_base::ErrorCode;
use klog_client::{
    AbortCause, ClientError, ConnectionError, ConsumeError, GroupError, ProduceError,
    TransactionError, Withheld,
};

use super::{Login, connected_servers, permissions};
use crate::exit::advise;
use crate::hints::ClusterOptions;
use crate::output::with_times;
use crate::security::protocol_hint;
use crate::{invocation, profile};

/// Adds a hint to an error of the client library.
pub fn explain(error: impl Into<Failure>) -> anyhow::Error {
    let failure: Failure = error.into();
    match failure.hint(&Login::current(), None) {
        Some(hint) => advise(failure.into_error(), hint),
        None => failure.into_error(),
    }
}

/// [`explain`] in a command with two clusters. `cluster` has the options for the one that failed,
/// and the request needs the permission for `operations`.
pub fn explain_at(
    error: Failure,
    cluster: &ClusterOptions,
    login: &Login,
    operations: &str,
) -> anyhow::Error {
    match error.hint(login, Some(operations)) {
        Some(hint) => advise(error.into_error(), cluster.add_to(&hint)),
        None => error.into_error(),
    }
}

/// An error of the client library.
pub enum Failure {
    /// From a request.
    Client(ClientError),
    /// From a sent record.
    Produce(ProduceError),
    /// From a consumer.
    Consume(ConsumeError),
    /// From a transaction.
    Transaction(TransactionError),
}

impl From<TransactionError> for Failure {
    fn from(error: TransactionError) -> Failure {
        Failure::Transaction(error)
    }
}

impl From<ClientError> for Failure {
    fn from(error: ClientError) -> Failure {
        Failure::Client(error)
    }
}

impl From<ProduceError> for Failure {
    fn from(error: ProduceError) -> Failure {
        match error {
            ProduceError::Client(error) => Failure::Client(error),
            ProduceError::Transaction(error) => Failure::Transaction(error),
            ProduceError::Refused {
                topic,
                partition,
                code: code @ ErrorCode::InvalidTimestamp,
                message: Some(message),
            } => {
                let message = Some(with_times(&message));
                Failure::Produce(ProduceError::Refused { topic, partition, code, message })
            }
            error => Failure::Produce(error),
        }
    }
}

impl From<ConsumeError> for Failure {
    fn from(error: ConsumeError) -> Failure {
        match error {
            ConsumeError::Client(error) => Failure::Client(error),
            error => Failure::Consume(error),
        }
    }
}

impl Failure {
    fn into_error(self) -> anyhow::Error {
        match self {
            Failure::Client(error) => error.into(),
            Failure::Produce(error) => error.into(),
            Failure::Consume(error) => error.into(),
            Failure::Transaction(error) => error.into(),
        }
    }

    /// The refused work, in the words of [`ClientError::Refused`].
    fn subject(&self) -> String {
        match self {
            Failure::Client(ClientError::Refused { what, .. })
            | Failure::Consume(ConsumeError::Group(GroupError::Client(ClientError::Refused {
                what,
                ..
            }))) => what.clone(),
            Failure::Produce(ProduceError::Refused { topic, partition, .. })
            | Failure::Consume(
                ConsumeError::Refused { topic, partition, .. }
                | ConsumeError::Group(GroupError::Offset { topic, partition, .. }),
            ) => format!("{topic}[{partition}]"),
            Failure::Consume(ConsumeError::Group(GroupError::Refused { group, .. })) => {
                format!("group {group}")
            }
            Failure::Transaction(
                TransactionError::Abortable { cause } | TransactionError::Fatal { cause, .. },
            ) => match &**cause {
                AbortCause::Record(cause) => Failure::from(cause.clone()).subject(),
                AbortCause::Refused(cause) => Failure::from(cause.clone()).subject(),
            },
            _ => String::new(),
        }
    }

    /// `operations` are those that the request needs the permission for, if the caller knows them.
    pub(super) fn hint(&self, login: &Login, operations: Option<&str>) -> Option<String> {
        let error: &(dyn Error + 'static) = match self {
            Failure::Client(error) => error,
            Failure::Produce(error) => error,
            Failure::Consume(error) => error,
            Failure::Transaction(error) => error,
        };
        if let Some(address) = advertised_address(error) {
            return Some(format!(
                "the cluster advertises {address} for this broker; if the broker runs, its advertised.listeners must name an address that this machine can reach, or -X klog.proxy or -X klog.address.map a tunnel"
            ));
        }
        let code = match self {
            Failure::Client(error) => match error {
                ClientError::Unreachable { cause: Some(cause), .. }
                | ClientError::Connection(cause)
                    if let Some(hint) = protocol_hint(cause) =>
                {
                    return Some(hint.to_owned());
                }
                ClientError::Unreachable { .. } => return Some(missing_broker()),
                ClientError::UnknownTopic { topic } => {
                    return Some(format!(
                        "`klog topics list` shows all topics; `klog topics create {topic}` creates this one"
                    ));
                }
                ClientError::UnknownPartition { topic, .. }
                    if invocation::current().command != "produce" =>
                {
                    return Some(format!("`klog topics describe {topic}` shows the partitions"));
                }
                ClientError::UnknownPartition { topic, .. } => {
                    return Some(format!(
                        "`klog topics alter {topic} --partitions N` adds partitions"
                    ));
                }
                ClientError::TimedOut { .. } => {
                    return Some("--timeout sets a longer limit".into());
                }
                error if error.withheld() == Some(Withheld::Absent) => {
                    return Some(Withheld::Absent.to_string());
                }
                error => error.code(),
            },
            Failure::Produce(ProduceError::TooLarge { limit, .. }) => {
                return Some(format!(
                    "raise the limit with -X {limit}=BYTES and the topic's max.message.bytes"
                ));
            }
            Failure::Produce(error) => error.code(),
            Failure::Consume(ConsumeError::Corrupt { offset, .. }) => {
                return Some(format!("-o {} continues after it", offset + 1));
            }
            Failure::Consume(ConsumeError::NoOffset { .. }) => {
                return Some("--reset earliest or --reset latest sets a start".into());
            }
            Failure::Consume(error) => error.code(),
            Failure::Transaction(error) => error.code(),
        };
        let code = code?;
        let denied = permissions::hint(code, &self.subject(), login, operations);
        denied.or_else(|| hint_for(code).map(str::to_owned))
    }
}

/// The hint if no broker answers. It names a choice of servers that is not on the command line.
fn missing_broker() -> String {
    let invocation = invocation::current();
    let start = "start a broker with `klog serve`";
    if !invocation.takes("bootstrap-server") {
        return format!("check the address, or {start}");
    }
    let hint = format!("{start}, or use another one with -b HOST:PORT");
    match invocation.uses_default_profile().then(profile::default) {
        Some(Ok(Some(name))) => format!("the default profile is {name}; {hint}"),
        _ => hint,
    }
}

/// The hint for an error code of a broker.
fn hint_for(code: ErrorCode) -> Option<&'static str> {
    match code {
        ErrorCode::MessageTooLarge | ErrorCode::RecordListTooLarge => {
            Some("`klog topics alter TOPIC -c max.message.bytes=N` allows larger batches")
        }
        ErrorCode::CoordinatorLoadInProgress => {
            Some("the broker has just started and still loads its groups: try again")
        }
        ErrorCode::InvalidReplicationFactor => Some(
            "a topic has at most one replica on each running broker; without a number of its own, it gets the brokers' default.replication.factor",
        ),
        ErrorCode::InvalidConfig => Some(
            "`klog topics configs TOPIC --all` and `klog groups configs GROUP --all` list all configs",
        ),
        ErrorCode::NotEnoughReplicas | ErrorCode::NotEnoughReplicasAfterAppend => {
            Some("`klog cluster` shows the missing replicas")
        }
        ErrorCode::KafkaStorageError => Some(
            "a disk is full or has failed, or a file is damaged; the broker's log names the cause",
        ),
        ErrorCode::InconsistentGroupProtocol => Some(
            "a share group needs --share; the members of other groups need a common --assignor",
        ),
        ErrorCode::FencedInstanceId | ErrorCode::UnreleasedInstanceId => Some(
            "another member of the group uses the same --static-id, or has crashed and its session has not expired",
        ),
        ErrorCode::InvalidSessionTimeout => {
            Some("the broker's group.*.session.timeout.ms limit -X session.timeout.ms=MS")
        }
        ErrorCode::InvalidProducerEpoch | ErrorCode::ProducerFenced => Some(
            "each producer needs its own id; -X transaction.timeout.ms=MS allows longer transactions",
        ),
        ErrorCode::InvalidTransactionTimeout => {
            Some("the broker's transaction.max.timeout.ms limits -X transaction.timeout.ms=MS")
        }
        ErrorCode::InvalidTimestamp => Some(
            "check the clocks; the topic's message.timestamp.before.max.ms and message.timestamp.after.max.ms set the limits",
        ),
        _ => None,
    }
}

/// The address behind an error, if it does not answer and a broker has named it.
fn advertised_address<'a>(error: &'a (dyn Error + 'static)) -> Option<&'a str> {
    let connection = |cause: &'a (dyn Error + 'static)| {
        let shared = || cause.downcast_ref::<Arc<ClientError>>().map(|shared| &**shared);
        match cause.downcast_ref::<ClientError>().or_else(shared) {
            Some(ClientError::Connection(cause)) => Some(cause),
            _ => cause.downcast_ref::<ConnectionError>(),
        }
    };
    let cause =
        std::iter::successors(Some(error), |error| (*error).source()).find_map(connection)?;
    let (ConnectionError::Connect { address, .. } | ConnectionError::Resolve { address, .. }) =
        cause
    else {
        return None;
    };
    let is_explained = cause.security().is_some() || protocol_hint(cause).is_some();
    (!is_explained && !connected_servers()?.contains(address)).then_some(address)
}
