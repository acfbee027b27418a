//! The client's names and errors, as programs of other projects use them. This file compiles with every later version of klog.

#![allow(deprecated, unused_imports, reason = "old names stay, and importing one is the test")]

use klog::client::{
    AbortCause, Acks, ActiveProducer, AddressFamily, Admin, Assignor, BrokerInfo, Choice, Client,
    ClientConfig, ClientError, ClusterDescription, CommittedOffset, Compression, ConfigChange,
    ConfigEntry, ConfigOp, ConfigResource, ConfigSource, ConnectionError, ConsumeError,
    ConsumedRecord, Consumer, ConsumerConfig, Crc32Partitioner, CreatedTopic, DefaultPartitioner,
    Delivery, Ends, Error, ErrorClass, ErrorKind, FeatureDowngrade, FeatureUpdate, Features,
    FencedProducer, GroupConfig, GroupConsumer, GroupDescription, GroupError, GroupListing,
    GroupMember, GroupMetadata, GroupOffsets, GroupState, GroupType, Header, Isolation,
    ListedOffset, LogDir, LogDirPartition, NewTopic, OffsetReset, OffsetSpec, OpenTransaction,
    PartitionDescription, Partitioner, Polled, ProduceError, Producer, ProducerConfig,
    ProducerRecord, PropertyError, QuorumDescription, QuorumEndpoint, QuorumReplica,
    RandomPartitioner, Reassignment, RecordMetadata, RegisteredBroker, ReplicaMove, Role,
    RoundRobinPartitioner, Routed, Share, StartAt, StickyPartitioner, Subscription,
    TopicDescription, TopicListing, Totals, TransactionDescription, TransactionError,
    TransactionFilter, TransactionListing, TransactionState, TransactionalProducer, assignor,
    murmur2, parse_properties, partitioner_by_name, runtime,
};

/// The details of an error, without a wildcard: a new variant would break such programs.
fn about_connection(error: &ConnectionError) -> String {
    match error {
        ConnectionError::Resolve { address, cause } => format!("{address}{cause:?}"),
        ConnectionError::Connect { address, cause } => format!("{address}{cause}"),
        ConnectionError::SetupTimedOut { address, after, connected } => {
            format!("{address}{after:?}{connected}")
        }
        ConnectionError::Foreign { address, protocol } => format!("{address}{protocol}"),
        ConnectionError::Broken { address, cause } => format!("{address}{cause}"),
        ConnectionError::Closed { address } => address.clone(),
        ConnectionError::TimedOut { address, api, after } => format!("{address}{api}{after:?}"),
        ConnectionError::Protocol { address, detail } => format!("{address}{detail}"),
        ConnectionError::Unsupported { address, api } => format!("{address}{api}"),
    }
}

fn about_client(error: &ClientError) -> String {
    match error {
        ClientError::Unreachable { addresses, cause } => {
            format!("{addresses}{:?}", cause.as_ref().map(about_connection))
        }
        ClientError::Connection(cause) => about_connection(cause),
        ClientError::TimedOut { what, after, last } => format!("{what}{after:?}{last:?}"),
        ClientError::Refused { what, code, message } => format!("{what}{code}{message:?}"),
        ClientError::UnknownTopic { topic } => topic.to_string(),
        ClientError::UnknownPartition { topic, partition, count } => {
            format!("{topic}{partition}{count}")
        }
        ClientError::Closed => String::new(),
    }
}

fn about_produce(error: &ProduceError) -> String {
    match error {
        ProduceError::TooLarge { bytes, max, limit } => format!("{bytes}{max}{limit}"),
        ProduceError::Blocked { what, after, cause } => {
            format!("{what}{after:?}{:?}", cause.as_ref().map(about_client))
        }
        ProduceError::TimedOut { topic, partition, after, sent, last } => {
            format!("{topic}{partition}{after:?}{sent}{last:?}")
        }
        ProduceError::Refused { topic, partition, code, message } => {
            format!("{topic}{partition}{code}{message:?}")
        }
        ProduceError::Client(cause) => about_client(cause),
        ProduceError::Aborted { topic, partition } => format!("{topic}{partition}"),
        ProduceError::Transaction(cause) => about_transaction(cause),
        ProduceError::Closed => String::new(),
    }
}

fn about_consume(error: &ConsumeError) -> String {
    match error {
        ConsumeError::OffsetOutOfRange { topic, partition, offset } => {
            format!("{topic}{partition}{offset}")
        }
        ConsumeError::Truncated { topic, partition, offset, diverges_at } => {
            format!("{topic}{partition}{offset}{diverges_at}")
        }
        ConsumeError::Corrupt { topic, partition, offset, detail } => {
            format!("{topic}{partition}{offset}{detail}")
        }
        ConsumeError::Refused { topic, partition, code } => format!("{topic}{partition}{code}"),
        ConsumeError::NoOffset { topic, partition }
        | ConsumeError::NotAssigned { topic, partition } => format!("{topic}{partition}"),
        ConsumeError::Group(cause) => about_group(cause),
        ConsumeError::Client(cause) => about_client(cause),
    }
}

fn about_group(error: &GroupError) -> String {
    match error {
        GroupError::NoGroup | GroupError::NotMember => String::new(),
        GroupError::Refused { group, code } => format!("{group}{code}"),
        GroupError::Offset { topic, partition, code } => format!("{topic}{partition}{code}"),
        GroupError::Client(cause) => about_client(cause),
    }
}

fn about_transaction(error: &TransactionError) -> String {
    match error {
        TransactionError::TimedOut { what, after, last } => format!("{what}{after:?}{last:?}"),
        TransactionError::Abortable { cause } => about_cause(cause),
        TransactionError::Fenced { transactional_id, code } => format!("{transactional_id}{code}"),
        TransactionError::Fatal { transactional_id, cause } => {
            format!("{transactional_id}{}", about_cause(cause))
        }
        TransactionError::OutOfTurn { what, state } => format!("{what}{state}"),
        TransactionError::BadConfig(what) => (*what).to_owned(),
    }
}

fn about_cause(cause: &AbortCause) -> String {
    match cause {
        AbortCause::Record(cause) => about_produce(cause),
        AbortCause::Refused(cause) => about_client(cause),
    }
}

#[test]
fn every_error_converts_into_one_type_with_its_details() {
    let closed = || ClientError::Closed;
    let errors: [(Error, String); 5] = [
        (closed().into(), about_client(&closed())),
        (ProduceError::Closed.into(), about_produce(&ProduceError::Closed)),
        (ConsumeError::Client(closed()).into(), about_consume(&closed().into())),
        (GroupError::Client(closed()).into(), about_group(&closed().into())),
        (ProduceError::Client(closed()).into(), about_produce(&closed().into())),
    ];
    for (error, details) in errors {
        assert_eq!((error.kind(), error.code(), details), (ErrorKind::Closed, None, String::new()));
        assert!(!error.is_retriable());
    }
}
