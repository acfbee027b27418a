//! The failures of laying out a cluster.

use std::io;
use std::path::PathBuf;

use klog_log::StorageError;

use crate::joining::addresses::NoControllerPort;

/// The reason why a folder cannot hold the requested nodes.
#[derive(Debug, thiserror::Error)]
pub enum LayoutError {
    #[error("{} holds a cluster of {nodes} nodes, not a single one", folder.display())]
    HoldsCluster { folder: PathBuf, nodes: u16 },
    #[error("{} holds a single node, not a cluster", folder.display())]
    HoldsSingleNode { folder: PathBuf },
    #[error("{} holds a cluster of {nodes} nodes", folder.display())]
    OtherSize { folder: PathBuf, nodes: u16 },
    #[error("{} already holds a cluster with ports of its own", folder.display())]
    OtherPorts { folder: PathBuf },
    #[error("the nodes need one listener for clients, but listeners has several")]
    SeveralListeners,
    #[error("{} has no listener for controllers", file.display())]
    NoControllerListener { file: PathBuf },
    #[error("cannot read {}", file.display())]
    Read { file: PathBuf, source: io::Error },
    #[error("cannot write {}", file.display())]
    Write { file: PathBuf, source: io::Error },
    #[error("cannot create a cluster in {}", folder.display())]
    Create { folder: PathBuf, source: Box<LayoutError> },
    #[error("the ports end at 65535")]
    PortsExhausted,
    #[error(transparent)]
    NoControllerPort(#[from] NoControllerPort),
    /// The system offers no free port.
    #[error(transparent)]
    Bind(io::Error),
    #[error(transparent)]
    Format(#[from] StorageError),
}
