//! The configuration of brokers, topics and groups, with Kafka's names: types, defaults,
//! documentation and checks. Pure: this module parses text and never opens a file.
//!
//! [`parse_yaml`] and [`parse_properties`] turn a file into [`Entry`]s, and [`BrokerConfig::load`]
//! turns these into a [`BrokerConfig`]. klog refuses an invalid value and never repairs it.

#![cfg_attr(not(test), warn(clippy::disallowed_methods, clippy::disallowed_types))]

mod authorization;
mod broker;
mod broker_values;
mod check;
mod client_metrics_keys;
mod cluster;
#[cfg(test)]
mod cluster_tests;
mod dynamic;
mod group_keys;
mod kafka_broker_keys;
mod key;
mod key_table;
mod listener;
mod load;
mod metrics;
#[cfg(test)]
mod page_tests;
mod prefix;
mod problem;
mod quotas;
mod refused_keys;
mod registry;
mod remote;
mod security;
mod security_keys;
mod security_protocol;
mod share_group;
mod spec;
mod stored;
mod streams_group;
#[cfg(test)]
mod tests;
mod text;
mod throttled_replicas;
mod topic;
mod topic_keys;
mod unused_keys;
mod unused_topic_keys;
mod value;

pub use authorization::STANDARD_AUTHORIZER;
pub use broker::BrokerConfig;
pub use client_metrics_keys::{
    CLIENT_METRICS_KEYS, DEFAULT_PUSH_INTERVAL_MS, client_metrics_key, client_patterns,
};
pub use cluster::{ClusterConfig, QuorumConfig, ReplicaSelector, Topology};
pub use dynamic::{CORDONED_LOG_DIRS, check_dynamic};
pub use group_keys::{ConsumerGroupConfig, GROUP_KEYS, group_key};
pub use kafka_broker_keys::{KAFKA_BROKER_KEYS, KafkaBrokerKey, Update, kafka_broker_key};
pub use key::{Key, Kind};
pub use listener::Listener;
pub use load::{Entry, Loaded};
pub use metrics::MetricsSecurity;
pub use problem::{ConfigError, Source};
pub use quotas::QuotaConfig;
pub use remote::{BucketUrl, REMOTE_STORAGE_ENABLE, RESTORE_FROM, RemoteConfig, TopicTiering};
pub use security::SecurityConfig;
pub use security_keys::SECURITY_KEYS;
pub use security_protocol::SecurityProtocol;
pub use share_group::{
    DEAD_LETTER_COPIES, DEAD_LETTER_TOPIC, DEAD_LETTERS_ENABLED, ShareGroupConfig, ShareReset,
};
pub use spec::{KeySpec, Valid};
pub use stored::IgnoredProtections;
pub use streams_group::StreamsGroupConfig;
pub use text::{parse_properties, parse_yaml};
pub use throttled_replicas::ThrottledReplicas;
pub use topic::{CompressionType, TopicConfig};
pub use topic_keys::{TOPIC_KEYS, broker_key, topic_key};
pub use unused_topic_keys::{UNUSED_TOPIC_KEYS, unused_topic_key};
pub use value::nearest;
