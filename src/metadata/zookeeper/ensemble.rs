//! The address of a ZooKeeper, and why a cluster cannot be read there.

use super::old_cluster::InvalidZnode;

/// The servers of a ZooKeeper, as in `zookeeper.connect`: `host:port,host:port/chroot`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Ensemble(String);

impl Ensemble {
    /// Accepts what Kafka does: spaces after the commas, and a slash at the end.
    pub fn new(connect: &str) -> Ensemble {
        let text: String = connect.split_whitespace().collect();
        Ensemble(text.trim_end_matches('/').to_owned())
    }

    pub fn address(&self) -> &str {
        &self.0
    }

    /// The chroot is empty, or begins with a slash.
    #[cfg(feature = "zookeeper")]
    pub(super) fn servers_and_chroot(&self) -> (&str, &str) {
        self.0.split_at(self.0.find('/').unwrap_or(self.0.len()))
    }
}

/// The reason why a cluster cannot be read from ZooKeeper.
#[derive(Debug, thiserror::Error)]
pub enum ZooKeeperError {
    #[error("no ZooKeeper answers at {0}")]
    Unreachable(String),
    #[error("the ZooKeeper at {address} has no Kafka cluster below {chroot}")]
    NoCluster { address: String, chroot: String },
    /// The cargo feature `zookeeper` is off.
    #[error("this klog was built without ZooKeeper")]
    NotBuilt,
    #[cfg(feature = "zookeeper")]
    #[error("cannot read {path} in ZooKeeper")]
    Read { path: String, source: super::CallError },
    #[error(transparent)]
    Invalid(#[from] InvalidZnode),
}
