//! The steps that remove a node from the cluster, before and after its replicas move away.

use klog_base::{ErrorCode, TopicId};
use klog_client::{Admin, ClientError, ConfigChange, ConfigOp, ConfigResource};

use crate::error::MoveError;
use crate::inventory::Inventory;

/// A node that is to leave, with its roles in the cluster.
#[derive(Debug)]
pub struct Removal {
    pub node: i32,
    pub is_voter: bool,
    /// Whether the node is an unfenced broker.
    pub is_running: bool,
    is_registered: bool,
}

impl Removal {
    /// # Errors
    /// If the node is neither a broker nor a voter, or no broker answers.
    pub async fn of(admin: &Admin, inventory: &Inventory, node: i32) -> Result<Removal, MoveError> {
        let is_voter = admin.describe_quorum().await?.voters.iter().any(|it| it.id == node);
        if !is_voter && !inventory.has_broker(node) {
            return Err(MoveError::UnknownNode { id: node });
        }
        let registered = inventory.brokers.iter().find(|broker| broker.info.id == node);
        let is_running = registered.is_some_and(|broker| !broker.fenced);
        Ok(Removal { node, is_voter, is_running, is_registered: registered.is_some() })
    }

    /// Keeps new replicas away from the node, or allows them again. A stopped node needs no cordon.
    ///
    /// # Errors
    /// Brokers before Kafka 4.3 know no cordons.
    pub async fn set_cordon(&self, admin: &Admin, is_cordoned: bool) -> Result<(), ClientError> {
        if !self.is_running {
            return Ok(());
        }
        let op = if is_cordoned { ConfigOp::Set } else { ConfigOp::Delete };
        let value = is_cordoned.then(|| "*".to_owned());
        let change = ConfigChange { name: "cordoned.log.dirs".into(), op, value };
        let changes = [(ConfigResource::Broker(Some(self.node)), vec![change])];
        admin.alter_configs(&changes, false).await?.into_iter().try_for_each(|(_, changed)| changed)
    }

    /// Removes the node's vote and its registrations. `voter` is its directory id in the quorum.
    ///
    /// # Errors
    /// If the controller refuses.
    pub async fn finish(&self, admin: &Admin, voter: Option<TopicId>) -> Result<(), MoveError> {
        let node = self.node;
        if let Some(directory) = voter {
            match admin.remove_voter(node, directory).await {
                // The active controller may resign before it answers, and the request is repeated.
                Err(error)
                    if error.code() == Some(ErrorCode::VoterNotFound)
                        && admin.describe_quorum().await?.voters.iter().all(|it| it.id != node) => {
                }
                removed => removed.map_err(|source| MoveError::VoterNotRemoved { node, source })?,
            }
        }
        // A later node may get the same id. Not before: the node would get replicas again.
        if let Err(error) = self.set_cordon(admin, false).await {
            tracing::debug!(%error, "cannot remove the cordon of node {node}");
        }
        if self.is_registered {
            let removed = admin.unregister_broker(node).await;
            removed.map_err(|source| MoveError::NotUnregistered { node, source })?;
        }
        // Only controllers have such a registration, and clusters before Kafka 4.4 keep it.
        if let Err(error) = admin.unregister_controller(node).await {
            tracing::debug!(%error, "node {node} was not unregistered as a controller");
        }
        Ok(())
    }
}
