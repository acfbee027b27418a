//! The cluster's metadata as a pure state machine. [`Command::decide`] turns a command into
//! records, and [`Image::replay`] applies them. The module uses no clock and no disk: its caller
//! provides new ids and commits the records.
//!
//! The records are Kafka's own, so Kafka's tools can read klog's metadata log, and klog can take
//! over Kafka's. Known records that klog has no use for are stored and written back. Unknown
//! records are refused.

#![cfg_attr(not(test), warn(clippy::disallowed_methods, clippy::disallowed_types))]

mod acls;
mod cluster_command;
mod command;
mod configs;
mod controllers;
mod dir_assignments;
mod directories;
mod effective_configs;
mod elections;
mod features;
mod generation;
mod image;
mod internal_topics;
mod isr;
mod min_isr;
mod partitions;
mod placement;
mod quotas;
mod reassignment;
pub mod records;
mod registrations;
mod sessions;
mod stored;
#[cfg(test)]
mod tests;
mod tiering;
mod tokens;
mod topic_changes;
mod topics;
mod transition;
mod trash;
mod users;

pub use acls::AclCommand;
pub use cluster_command::{ClusterAnswer, ClusterCommand};
pub use command::{Answer, Command, Refused};
pub use configs::{
    ConfigOp, ConfigScope, MAX_CONFIG_BYTES, change_configs, check_new_topic, topic_defaults,
};
pub use directories::{DirLoad, ReplicaDir};
pub use effective_configs::{
    GROUP_RESOURCE, effective_config, group_config, share_group_config, verifies_transactions,
};
pub use features::{CHANGEABLE_VOTERS, FeatureChange, raises_kraft_version, remove_newer_fields};
pub use generation::{Fork, Generation};
pub use image::{ConfigResource, Image, ReplayError, ResourceKind, Topic};
pub use min_isr::cluster_min_isr;
pub use partitions::last_unclean_epoch;
pub use placement::RESERVATION_RACK;
pub use records::{MetadataRecord, RecordError};
pub use registrations::{BrokerChange, Joining, is_replica_offline, proven_epoch};
pub use sessions::{PROBE_MARK, Sessions, asks_for_probes};
pub use tiering::{Tiered, claimed_features};
pub use tokens::{NewToken, TokenChange, TokenRules, is_expired as is_token_expired};
pub use topic_changes::TopicChanges;
pub use topics::{MAX_NEW_PARTITIONS, MorePartitions, NewTopic};
pub use transition::{UNCLEAN_ELECTIONS, allows_unclean};
pub use trash::{TrashCommand, TrashTime, Trashed};
pub use users::scram_record;

/// The metadata.version of a new cluster: Kafka 4.4's.
pub const METADATA_VERSION: i16 = 33;

/// The oldest metadata.version that klog reads: the first one for production use of KRaft, in Kafka
/// 3.3.
pub const OLDEST_METADATA_VERSION: i16 = 7;

pub const METADATA_VERSION_FEATURE: &str = "metadata.version";

/// The level that enables the consumer protocol for groups (KIP-848). It is disabled at 0 or
/// without a level.
pub const GROUP_VERSION: i16 = 1;

pub const GROUP_VERSION_FEATURE: &str = "group.version";

/// The newest level of the transaction protocol: each transaction has its own epoch (KIP-890).
pub const TRANSACTION_VERSION: i16 = 2;

pub const TRANSACTION_VERSION_FEATURE: &str = "transaction.version";

/// Level 1 has share groups (KIP-932), and level 2 their dead letters (KIP-1191).
pub const SHARE_VERSION_FEATURE: &str = "share.version";

/// Level 1 enables Streams groups (KIP-1071).
pub const STREAMS_VERSION_FEATURE: &str = "streams.version";

/// Every supported feature: its name, its lowest and its highest level.
pub const FEATURES: [(&str, i16, i16); 6] = [
    (METADATA_VERSION_FEATURE, OLDEST_METADATA_VERSION, METADATA_VERSION),
    (GROUP_VERSION_FEATURE, 0, GROUP_VERSION),
    (SHARE_VERSION_FEATURE, 0, 2),
    (TRANSACTION_VERSION_FEATURE, 0, TRANSACTION_VERSION),
    (min_isr::ELR_FEATURE, 0, 1),
    (STREAMS_VERSION_FEATURE, 0, 1),
];

/// The features that a node of a cluster supports. A cluster that uses another one refuses klog. The
/// features for eligible leader replicas and for KRaft concern only the controllers, and a broker
/// reads their records.
pub const BROKER_FEATURES: [(&str, i16, i16); 7] = [
    FEATURES[0],
    FEATURES[1],
    FEATURES[2],
    FEATURES[3],
    FEATURES[4],
    FEATURES[5],
    ("kraft.version", 0, 1),
];

/// The features in a node's registration: those above, and one that tells klog from Apache Kafka.
pub const CLAIMED_FEATURES: [(&str, i16, i16); BROKER_FEATURES.len() + 1] = {
    let mut all = [(trash::TRASH_FEATURE, 0, 1); _];
    all.split_at_mut(BROKER_FEATURES.len()).0.copy_from_slice(&BROKER_FEATURES);
    all
};
