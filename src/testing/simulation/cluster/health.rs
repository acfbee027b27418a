//! The operator's view of a cluster: the pages of its nodes, and the state of its partitions.

use std::rc::Rc;
use std::time::Duration;

use klog_client::QuorumReplica;
use klog_os::Socket;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::time::timeout;

use super::faults::replace_drives;
use super::node::Node;
use super::replicas::check_segments;
use super::settings::METRICS_PORT;
use super::state::{Cluster, text, until};
use crate::machine::{note, reached};

/// The longest wait for anything in a cluster whose faults allow it.
pub(super) const PATIENCE: Duration = Duration::from_secs(180);
const PAGE_TIME: Duration = Duration::from_secs(5);
/// A voter fetches more often.
const SILENT_MS: i64 = 2000;
/// After so many failed starts, the operator looks at a node.
const REFUSALS: u32 = 4;

/// The text of a page with the status 200, or else the reason.
pub(super) async fn page(node: &Node, path: &str) -> Result<String, String> {
    let get = async {
        let mut socket = Socket::connect((node.machine.address, METRICS_PORT).into()).await?;
        socket.write_all(format!("GET {path} HTTP/1.1\r\nHost: node\r\n\r\n").as_bytes()).await?;
        let mut response = String::new();
        socket.read_to_string(&mut response).await.map(|_| response)
    };
    let failed = |reason: &str| format!("{path} of {}: {}", node.name(), reason.trim());
    let response = timeout(PAGE_TIME, get).await.map_err(|_| failed("no answer"))?;
    let response = response.map_err(|error| failed(&text(error)))?;
    let (head, body) = response.split_once("\r\n\r\n").ok_or_else(|| failed("no answer"))?;
    if head.starts_with("HTTP/1.1 200") { Ok(body.to_owned()) } else { Err(failed(body)) }
}

/// Whether every node is ready, and every replica is in sync. Then any node may lose its data.
pub(super) async fn check_whole(cluster: &Cluster) -> Result<(), String> {
    for node in cluster.members() {
        if node.serving_id().is_none() {
            return Err(format!("{} does not serve: {}", node.name(), node.refusals.borrow().1));
        }
    }
    for node in cluster.members() {
        page(&node, "/readyz").await?;
        if node.has_damaged_segment.get() {
            check_segments(&node)?;
            node.has_damaged_segment.set(false);
        }
    }
    let client = cluster.client().await;
    let quorum = client.admin().describe_quorum().await.map_err(text)?;
    if quorum.voters.len() < cluster.plan.controllers.min(3) {
        return Err(format!("only {} controllers vote", quorum.voters.len()));
    }
    let last_fetch = |voter: &QuorumReplica| voter.last_fetch.unwrap_or(0);
    let newest = quorum.voters.iter().map(last_fetch).max().unwrap_or(0);
    if let Some(silent) = quorum.voters.iter().find(|it| newest - last_fetch(it) > SILENT_MS) {
        return Err(format!("the voter {} does not fetch", silent.id));
    }
    for topic in client.admin().describe_all_topics().await.map_err(text)? {
        let mut partitions = topic.partitions.iter();
        if let Some(partition) =
            partitions.find(|it| it.leader.is_none() || it.isr.len() < it.replicas.len())
        {
            return Err(format!("{} has {partition:?}", topic.name));
        }
    }
    Ok(())
}

/// Waits until the cluster is whole. Only a node that has lost data may refuse to start, and it then
/// gets empty drives.
pub(super) async fn until_whole(cluster: &Rc<Cluster>) {
    until("the cluster is whole", PATIENCE, async || heal(cluster).await).await;
}

pub(super) async fn heal(cluster: &Rc<Cluster>) -> Result<(), String> {
    let damaged = cluster.damaged.borrow().clone();
    if let Some(node) = damaged.filter(|node| node.refusals.borrow().0 > REFUSALS) {
        let (_, reason) = node.refusals.take();
        if !reason.is_empty() {
            note(format_args!("replaces the drives of {}, which refuses to start", node.name()));
            reached("refusals repaired");
            let _down = node.kill();
            replace_drives(&node);
        }
    }
    check_whole(cluster).await
}
