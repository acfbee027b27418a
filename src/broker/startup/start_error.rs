//! The reasons why a broker does not start.

use std::path::PathBuf;

use super::identity_error::IdentityError;
use super::metrics::TokenError;
use super::takeover::TakeoverError;
use klog_config::{ConfigError, IgnoredProtections};
use klog_connections::ListenerTlsError;
use klog_interbroker::RegisterError;
use klog_log::file_names::META_PROPERTIES;
use klog_log::{LogDirError, MetaProperties, StorageError};
use klog_net::BindError;
use klog_quorum::{StartError as MetadataError, SubmitError, SurvivorError};

/// The reason why a broker does not start.
#[derive(Debug, thiserror::Error)]
pub enum StartError {
    /// The settings of listeners with SASL are not valid.
    #[error("{}", .0.iter().map(ToString::to_string).collect::<Vec<_>>().join("; "))]
    Sasl(Vec<ConfigError>),
    /// A log directory cannot be used.
    #[error(transparent)]
    Dir(#[from] LogDirError),
    /// A log directory belongs to another cluster or node.
    #[error("{folder} belongs to node {node_id} of cluster {cluster_id}, not to node {wanted_node} of cluster {wanted_cluster}", folder = folder.display())]
    Foreign {
        folder: PathBuf,
        /// The node in its `meta.properties`.
        node_id: i32,
        /// The cluster in its `meta.properties`.
        cluster_id: String,
        /// The id of this node.
        wanted_node: i32,
        /// The cluster of the other directories.
        wanted_cluster: String,
    },
    /// A log directory has partitions but no `meta.properties`.
    #[error("{file} is missing, but {folder} holds {partitions} partitions", file = folder.join(META_PROPERTIES).display(), folder = folder.display())]
    Unnamed {
        folder: PathBuf,
        /// The number of its partition folders, including the metadata log's.
        partitions: usize,
        /// Suitable content for the missing file, if there is no copy of it. The cluster id is that
        /// of the other directories, or a new one.
        properties: MetaProperties,
    },
    /// There are partitions, but no metadata log that assigns them to topics.
    #[error("the metadata log {folder} is missing, but {holder} holds {partitions} partitions", folder = folder.display(), holder = holder.display())]
    NoMetadata {
        /// The expected folder of the metadata log.
        folder: PathBuf,
        /// A log directory with partitions.
        holder: PathBuf,
        /// The number of its partitions.
        partitions: usize,
    },
    /// The node would found a second cluster, or lose its data to one.
    #[error(transparent)]
    Identity(#[from] IdentityError),
    #[error("cannot join the copy of this node's cluster")]
    Copy(#[from] SurvivorError),
    /// The cluster of a Kafka with ZooKeeper cannot be taken over.
    #[error("cannot take over the Kafka cluster in zookeeper.connect")]
    Takeover(#[from] TakeoverError),
    /// The node would drop a protection.
    #[error(transparent)]
    Unprotected(#[from] IgnoredProtections),
    /// The metadata cannot be loaded.
    #[error("cannot load the cluster's metadata")]
    Metadata(#[from] MetadataError),
    /// The broker cannot be registered in the metadata.
    #[error("cannot register this broker in the cluster's metadata")]
    Register(#[from] SubmitError),
    /// The controllers have not accepted this broker.
    #[error("cannot join the cluster")]
    Join(#[from] RegisterError),
    /// The broker cannot listen on an address.
    #[error(transparent)]
    Bind(#[from] BindError),
    /// A certificate or another setting of TLS is not usable.
    #[error(transparent)]
    Tls(#[from] ListenerTlsError),
    /// The broker cannot listen on the address for metrics.
    #[error("cannot serve metrics")]
    Metrics(#[source] BindError),
    /// The token for the metrics cannot be read.
    #[error("cannot serve metrics")]
    MetricsToken(#[from] TokenError),
    /// The settings of the bucket are not usable.
    #[error(transparent)]
    Bucket(#[from] klog_remote::RemoteError),
    #[error(
        "this node has replicas of the tiered topic {0}, and needs klog.remote.url to read their older records"
    )]
    NoBucket(klog_base::TopicName),
    #[error("cannot start the threads for tiered storage")]
    Threads(#[source] std::io::Error),
    /// The broker cannot listen on the address of the schema registry.
    #[error("cannot serve the schema registry")]
    Registry(#[source] BindError),
    /// The disk failed.
    #[error(transparent)]
    Storage(#[from] StorageError),
}
