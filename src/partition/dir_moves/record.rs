//! Records the log directories of a single node's replicas in its own metadata. In a cluster,
//! `cluster::dir_assignments` reports them to the controller.

use std::sync::Arc;

use tokio::sync::mpsc;

use crate::meta::{Command, ReplicaDir};
use crate::quorum::MetadataStore;

/// Replicas in one command.
const AT_MOST: usize = 2000;

/// Runs until the broker stops. Directories that arrive meanwhile share the next command.
pub async fn record_dirs(
    store: Arc<dyn MetadataStore>,
    broker_id: i32,
    mut chosen: mpsc::UnboundedReceiver<ReplicaDir>,
) {
    let mut replicas = Vec::new();
    while chosen.recv_many(&mut replicas, AT_MOST).await > 0 {
        let replicas = std::mem::take(&mut replicas);
        if let Err(error) =
            store.submit(Command::AssignReplicasToDirs { broker_id, replicas }).await
        {
            tracing::warn!(%error, "cannot record the log directories of partitions");
        }
    }
}
