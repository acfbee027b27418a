//! The failures of a node that looks for its place.

use std::path::PathBuf;

use klog_net::ConnectionError;
use klog_quorum::JoinError;

use crate::joining::addresses::NoControllerPort;

/// The reason why a node cannot find its place in a cluster.
#[derive(Debug, thiserror::Error)]
pub enum JoiningError {
    #[error(transparent)]
    NoControllerPort(#[from] NoControllerPort),
    #[error("the list of peers has {peer} twice")]
    DuplicatePeer { peer: String },
    #[error("{problem}")]
    InvalidPeer { peer: String, problem: String },
    /// This node may be among the peers whose names do not resolve.
    #[error("cannot find the addresses of {}", hosts.join(", "))]
    UnresolvedPeers { hosts: Vec<String> },
    #[error("several of the peers are on this machine")]
    SeveralLocalPeers { first: String },
    #[error("cannot join the cluster at {address}")]
    Join { address: String, source: Box<JoinError> },
    #[error("{} belongs to cluster {own}, but the node at {address} to another cluster, {other}", folder.display())]
    OtherCluster { folder: PathBuf, own: String, address: String, other: String },
    #[error("cannot reserve a node id")]
    Reserve(#[source] ConnectionError),
}
