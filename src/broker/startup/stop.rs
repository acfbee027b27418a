//! Stops the broker.

use std::net::SocketAddr;
use std::time::Duration;

use super::start::Broker;
use klog_dispatch::{Node, blocking_or_panic};
use klog_image::{BrokerChange, ClusterCommand, Command};
use klog_log::StorageError;
use klog_partition::close;
use klog_quorum::MetadataStore;

/// The longest wait for the last tasks of a stopped broker.
const TASKS_TIMEOUT: Duration = Duration::from_secs(1);

impl Broker {
    /// Stops the broker: refuses new connections, answers parked requests, flushes all logs and
    /// marks the log directories as cleanly stopped.
    ///
    /// # Errors
    /// The disk failed; the next start recovers.
    pub async fn shutdown(self) -> Result<(), StorageError> {
        self.stop(true).await
    }

    /// [`Self::shutdown`] of a broker whose whole cluster stops: it hands nothing over to others.
    ///
    /// # Errors
    /// The disk failed; the next start recovers.
    pub async fn shutdown_with_cluster(self) -> Result<(), StorageError> {
        self.stop(false).await
    }

    async fn stop(self, hands_over: bool) -> Result<(), StorageError> {
        if let Some(metrics) = &self.metrics {
            metrics.stopping().await;
        }
        let is_last = self.node.cluster.is_none() || self.node.is_last_broker();
        if let Some(cluster) = self.node.cluster.as_ref().filter(|_| hands_over && !is_last) {
            cluster.hand_over().await;
        }
        self.node.tasks.stop();
        self.node.server.close();
        self.node.server.drained().await;
        // A Kafka that starts on this directory next would mistake a registration that is not
        // fenced for another running broker.
        let Broker { node, store, metrics, addresses, .. } = self;
        let id = node.config.node_id;
        if let Some(store) =
            store.as_ref().filter(|store| is_last && store.active_epoch().is_some())
            && let Some(epoch) = store.image().broker(id).map(|own| own.broker_epoch)
        {
            let stop = ClusterCommand::ChangeBroker { id, epoch, change: BrokerChange::StopAsLast };
            if let Err(error) = store.submit(Command::Cluster(stop)).await {
                tracing::warn!(%error, "cannot record the controlled shutdown in the metadata");
            }
        }
        let storage = node.storage.clone();
        let closed =
            blocking_or_panic(move || close::close(&storage, store.as_deref(), hands_over)).await;
        if closed.is_ok() {
            log_stop(&node, &addresses);
        }
        // Tasks that are about to end hold the locks of the log directories.
        let released = tokio::time::timeout(TASKS_TIMEOUT, node.tasks.ended()).await.is_ok();
        tracing::debug!(released, "closed the log directories");
        if let Some(metrics) = metrics {
            metrics.stop().await;
        }
        closed
    }
}

/// Logs a clean stop. `klog serve` logs the start in the same form.
fn log_stop(node: &Node, addresses: &[SocketAddr]) {
    let dirs = node.config.log_dirs.iter().map(|dir| dir.display().to_string());
    let topics = node.image().topics().filter(|topic| !topic.name.is_internal()).count();
    let addresses = addresses.iter().map(ToString::to_string);
    tracing::info!(
        "klog {} stopped node {} with {topics} {} in {}, on {}",
        env!("CARGO_PKG_VERSION"),
        node.config.node_id,
        if topics == 1 { "topic" } else { "topics" },
        dirs.collect::<Vec<_>>().join(", "),
        addresses.collect::<Vec<_>>().join(", ")
    );
}
