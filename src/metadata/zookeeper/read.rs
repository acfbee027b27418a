//! Reads the znodes of a cluster. Changes nothing.

use std::time::Duration;

use super::client::{CallError, Patience, ZooKeeperClient};
use super::old_cluster::{OldCluster, Znodes};
use super::{Ensemble, ZooKeeperError};
use klog_base::TopicId;

/// The znodes that a takeover needs, with all below them.
const ROOTS: [&str; 8] = [
    "/admin/delete_topics",
    "/brokers/ids",
    "/brokers/topics",
    "/cluster/id",
    "/config",
    "/delegation_token/tokens",
    "/kafka-acl",
    "/kafka-acl-extended",
];
const PRODUCER_IDS: &str = "/latest_producer_id_block";
const SESSION: Duration = Duration::from_secs(10);
/// Reads that wait for their answers together.
const READS: usize = 500;

/// Reads a cluster once. `new_id` makes random ids, for topics and ACLs that have none.
///
/// # Errors
/// See [`ZooKeeperError`].
pub async fn read(
    ensemble: &Ensemble,
    new_id: impl FnMut() -> TopicId,
) -> Result<OldCluster, ZooKeeperError> {
    let client = ZooKeeperClient::connect(ensemble, SESSION, Patience::OneRound).await;
    let client = client.map_err(|_| ZooKeeperError::Unreachable(ensemble.address().to_owned()))?;
    let mut znodes = Znodes::default();
    let mut level: Vec<String> = ROOTS.map(str::to_owned).to_vec();
    level.push(PRODUCER_IDS.to_owned());
    while !level.is_empty() {
        let mut below = Vec::new();
        for some in level.chunks(READS) {
            below.extend(read_some(&client, some, &mut znodes).await?);
        }
        level = below;
    }
    if !znodes.contains("/cluster/id") {
        let (address, chroot) = ensemble.servers_and_chroot();
        let chroot = if chroot.is_empty() { "/" } else { chroot };
        let (address, chroot) = (address.to_owned(), chroot.to_owned());
        return Err(ZooKeeperError::NoCluster { address, chroot });
    }
    Ok(OldCluster::new(&znodes, new_id)?)
}

/// Reads these znodes, and returns the paths of their children.
async fn read_some(
    client: &ZooKeeperClient,
    paths: &[String],
    znodes: &mut Znodes,
) -> Result<Vec<String>, ZooKeeperError> {
    // Each request is sent when its future is made.
    let requests: Vec<_> =
        paths.iter().map(|path| (client.get_data(path), client.get_children(path))).collect();
    let mut below = Vec::new();
    for (path, (data, children)) in paths.iter().zip(requests) {
        let failed = |source| ZooKeeperError::Read { path: path.clone(), source };
        let znode = match data.await {
            Ok(found) => found,
            Err(CallError::NoNode) => continue,
            Err(CallError::NoAuth) if path.starts_with("/kafka-acl") => {
                return Err(failed(CallError::NoAuth));
            }
            // Kafka hides passwords from other clients.
            Err(CallError::NoAuth) => {
                znodes.hidden.push(path.clone());
                continue;
            }
            Err(error) => return Err(failed(error)),
        };
        znodes.insert(path, znode);
        match children.await {
            Ok(names) => below.extend(names.iter().map(|name| format!("{path}/{name}"))),
            Err(CallError::NoNode) => {}
            Err(error) => return Err(failed(error)),
        }
    }
    Ok(below)
}
