//! The reasons why a node does not take its place in a cluster, or leaves it.

use std::path::PathBuf;

/// The reason why a node does not take its place in a cluster.
#[derive(Clone, Debug, thiserror::Error)]
pub enum IdentityError {
    #[error(
        "{folder} has no metadata, but node {by} of cluster {cluster_id} lists this address as a controller", folder = folder.display()
    )]
    Called { folder: PathBuf, by: i32, cluster_id: String },
    #[error(
        "controller.quorum.bootstrap.servers names another controller, {0}, but this node has no open listener for controllers"
    )]
    NoListener(String),
    #[error(
        "{folder} belongs to cluster {own}, but the node at {address} to another cluster, {other}", folder = folder.display()
    )]
    OtherCluster { folder: PathBuf, own: String, address: String, other: String },
    #[error(
        "the controllers do not know {partitions} of the partitions in {folder}: they have lost their metadata", folder = folder.display()
    )]
    Unknown {
        folder: PathBuf,
        partitions: usize,
        /// The file that shows the loss, if the controllers know this node.
        memory: Option<PathBuf>,
    },
    #[error("{folder} is retired: {reason}", folder = folder.display())]
    Retired {
        folder: PathBuf,
        reason: String,
        /// The file that keeps the directory out.
        mark: PathBuf,
    },
    #[error(
        "the history of this cluster has forked: {other} is the active controller of another branch than {folder}", folder = folder.display()
    )]
    OtherBranch { folder: PathBuf, other: String },
}
