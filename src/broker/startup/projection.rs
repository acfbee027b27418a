//! Keeps the znodes in ZooKeeper up to date (`klog.zookeeper.projection`). An unreachable ZooKeeper
//! delays nothing else.

use std::sync::Arc;
use std::time::Duration;

use klog_base::with_causes;
use klog_config::Topology;
use klog_dispatch::Node;
use klog_quorum::ControllerStore;
use klog_zookeeper::{Ensemble, Projection, ProjectionError};

/// The pause before the next attempt after a failure.
const PAUSE: Duration = Duration::from_secs(2);

/// Starts the task of a node. `store` is that of a controller.
pub(crate) fn start(node: &Arc<Node>, store: Option<Arc<ControllerStore>>) {
    if !node.config.zookeeper_projection {
        return;
    }
    let (node, ensemble) = (node.clone(), Ensemble::new(&node.config.zookeeper_connect));
    node.tasks.clone().spawn(async move {
        let mut has_failed = false;
        loop {
            let error = follow(&node, store.as_deref(), &ensemble, &mut has_failed).await;
            if let Err(error) = error
                && !std::mem::replace(&mut has_failed, true)
            {
                let (zookeeper, error) = (ensemble.address(), with_causes(&error));
                tracing::warn!(
                    zookeeper,
                    error,
                    "cannot update ZooKeeper; klog continues without it, and retries"
                );
            }
            tokio::time::sleep(PAUSE).await;
        }
    });
}

/// Follows the metadata until the session ends.
async fn follow(
    node: &Node,
    store: Option<&ControllerStore>,
    ensemble: &Ensemble,
    has_failed: &mut bool,
) -> Result<(), ProjectionError> {
    let id = node.config.node_id;
    let now = || node.os.clock.now().0;
    let mut projection = Projection::connect(ensemble, &node.cluster_id).await?;
    let mut changes = node.store.changes();
    let mut terms = store.map(ControllerStore::terms);
    if node.config.topology() != Topology::ControllerOnly {
        projection.show_broker(id, &node.image(), now()).await?;
    }
    loop {
        let is_active = store.is_some_and(|store| store.active_epoch().is_some());
        projection.show_controller(id, is_active, now()).await?;
        projection.write(&node.image()).await?;
        if std::mem::take(has_failed) {
            tracing::info!(zookeeper = ensemble.address(), "ZooKeeper is up to date again");
        }
        let next_term = async {
            match &mut terms {
                Some(terms) => drop(terms.changed().await),
                None => std::future::pending().await,
            }
        };
        tokio::select! {
            biased;
            () = projection.ended() => return Ok(()),
            () = next_term => {}
            changed = changes.changed() => if changed.is_err() { return Ok(()) },
        }
    }
}
