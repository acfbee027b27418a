//! Clusters of Apache Kafka 2 and 3 whose metadata is in ZooKeeper: [`read`] reads it once, and
//! [`OldCluster`] has it as records of the metadata log. [`Projection`] writes klog's metadata as such
//! clusters had it, for tools that still read ZooKeeper.
//!
//! Without the cargo feature `zookeeper`, nothing connects to ZooKeeper.

#[cfg(feature = "zookeeper")]
mod client;
mod configs;
mod ensemble;
mod old_cluster;
#[cfg(feature = "zookeeper")]
mod projection;
#[cfg(feature = "zookeeper")]
mod read;
mod topics;
mod users;
#[cfg(feature = "zookeeper")]
mod znodes;

#[cfg(feature = "zookeeper")]
pub use client::CallError;
pub use ensemble::{Ensemble, ZooKeeperError};
pub use old_cluster::{InvalidZnode, OldCluster, Znode, Znodes};
#[cfg(feature = "zookeeper")]
pub use projection::{Projection, ProjectionError};
#[cfg(feature = "zookeeper")]
pub use read::read;

/// Fails, because this klog was built without ZooKeeper.
///
/// # Errors
/// `NotBuilt`.
#[cfg(not(feature = "zookeeper"))]
pub async fn read(
    _: &Ensemble,
    _: impl FnMut() -> klog_base::TopicId,
) -> Result<OldCluster, ZooKeeperError> {
    Err(ZooKeeperError::NotBuilt)
}
