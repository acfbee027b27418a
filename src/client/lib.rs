//! A client for Apache Kafka and klog: connect a [`Client`] first, then make the others from it.
//!
//! | to | use |
//! |---|---|
//! | write records | [`Producer`] |
//! | write records and offsets, all or none | [`TransactionalProducer`] |
//! | read partitions of your choice | [`Consumer`] |
//! | share topics with the other members of a group | [`GroupConsumer`] |
//! | create, describe and delete topics, groups and configs | [`Admin`] |
//!
//! The [crate's page](crate) has an example of each of the first steps.
//!
//! **Settings** are plain structs with Kafka's defaults: [`ClientConfig`], [`ProducerConfig`],
//! [`ConsumerConfig`]. Each can also be read from the properties of Java's clients and librdkafka,
//! for example with [`ProducerConfig::from_properties`].
//!
//! **Errors** have one type per kind of call, with the details. All of them convert into [`Error`],
//! for functions that make several kinds of calls.
//!
//! **TLS and SASL** are part of [`ClientConfig::security`].
//!
//! The client spawns each background task on the caller's tokio runtime; [`runtime`] makes one of a
//! suitable size. It logs through `tracing`, reads no files except for certificates and logins, and
//! reports each record that it could not deliver.

#![cfg_attr(not(test), warn(clippy::disallowed_methods, clippy::disallowed_types))]

mod admin;
pub mod assignor;
mod cluster;
mod config;
mod connections;
mod consumer;
mod coordinator;
mod decode;
mod deprecated;
mod endpoint;
mod error;
mod group;
mod group_offsets;
mod handle;
mod list_offsets;
mod metadata;
#[cfg(test)]
mod mock_broker;
mod outage;
mod partitioner;
mod producer;
mod random;
mod record;
mod route;
mod runtime;
mod share;
mod subscription;

pub use admin::{
    ActiveProducer, Admin, BatchChecksum, BrokerInfo, ClientQuota, ClusterDescription,
    ConfigChange, ConfigEntry, ConfigOp, ConfigOwner, ConfigResource, ConfigSource, CreatedTopic,
    DelegationToken, DeletedTopic, FeatureDowngrade, FeatureUpdate, Features, FencedProducer,
    FirstRecord, GroupDescription, GroupListing, GroupMember, GroupState, GroupType, ListedOffset,
    LogDir, LogDirPartition, MemberAssignment, NewTopic, OffsetRange, OffsetSpec, OpenTransaction,
    PartitionDescription, QuorumDescription, QuorumEndpoint, QuorumReplica, Reassignment,
    RegisteredBroker, ReplicaBatches, ReplicaMove, ScramUser, ShareOffset, TopicDescription,
    TopicListing, TransactionDescription, TransactionFilter, TransactionListing, TransactionState,
    Trash,
};
pub use assignor::Assignor;
pub use config::{
    Acks, AddressFamily, ClientConfig, Compression, ConsumerConfig, GroupConfig, GroupProtocol,
    Isolation, OffsetReset, ProducerConfig, PropertyError, Role, parse_bootstrap_servers,
    parse_properties, shared_properties,
};
pub use consumer::{Consumer, PositionReset, Watermarks};
#[allow(deprecated)]
pub use deprecated::{Choice, Ends, Polled, Routed, Share};
pub use error::{
    ClientError, ConnectionError, ConsumeError, Error, ErrorKind, GroupError, ProduceError,
    Withheld,
};
pub use group::{GroupConsumer, GroupEvent};
pub use group_offsets::{CommittedOffset, GroupOffsets};
pub use handle::Client;
pub use partitioner::{
    Crc32Partitioner, DefaultPartitioner, PartitionChoice, Partitioner, PartitionerInput,
    RandomPartitioner, RoundRobinPartitioner, StickyPartitioner, by_name as partitioner_by_name,
    murmur2,
};
pub use producer::transaction::{
    AbortCause, ErrorClass, GroupMetadata, TransactionError, TransactionalProducer,
};
pub use producer::{Delivery, Producer, Totals};
pub use record::{ConsumedRecord, Header, ProducerRecord, RecordMetadata, StartAt};
pub use runtime::runtime;
pub use share::{Acknowledgement, ShareConfig, ShareConsumer, ShareRecord};
pub use subscription::Subscription;

pub use bytes::Bytes;
pub use bytestring::ByteString;

pub use klog_auth::{SaslCredentials, SaslMechanism};
pub use klog_base::{ErrorCode, InvalidTopicName, Millis, Secret, TopicId, TopicName};
pub use klog_net::{
    Dialer, OAuthSettings, OAuthTokens, OAuthUrl, RenewingLogin, Security, SecurityError, Tls,
    TlsSettings, TlsSource, TlsVersion,
};
pub use klog_record::TimestampType;
