//! Starts of a node with the wrong drives or settings. The node refuses, or does no harm.

use std::rc::Rc;

use super::drives::{replace_drives, take_down};
use crate::cluster::health::{PATIENCE, until_whole};
use crate::cluster::node::Node;
use crate::cluster::settings::{CONTROLLER_PORT, host};
use crate::cluster::state::{Cluster, until};
use crate::cluster::{Invariant, Shape};
use crate::machine::{Machine, pause};

async fn cluster_id(cluster: &Cluster, node: &Node) -> Option<String> {
    cluster.client_of(node).await?.cluster_id()
}

pub(super) async fn empty_first_node(cluster: &Rc<Cluster>, first: &Rc<Node>) {
    let down = take_down(first).await;
    replace_drives(first);
    pause(10, 5000).await;
    drop(down);
    let ask = async || {
        let own = cluster_id(cluster, first).await;
        own.zip(cluster_id(cluster, &cluster.nodes[1]).await).ok_or("it does not".to_owned())
    };
    let (own, other) = until("the first node serves", PATIENCE, ask).await;
    Invariant::OneCluster.check(own == other, || "the first node has founded a cluster".into());
    until_whole(cluster).await;
}

/// Starts a node, which must not serve, and stops it again.
async fn require_refusal(cluster: &Cluster, node: &Rc<Node>, mistake: &str) {
    let process = node.start(&cluster.plan);
    pause(2000, 8000).await;
    let detail = || format!("{} serves with {mistake}", node.name());
    Invariant::OneCluster.check(node.serving_id().is_none(), detail);
    process.kill();
    node.refusals.take();
}

pub(super) async fn start_on_foreign_drives(cluster: &Rc<Cluster>, node: &Rc<Node>) {
    let stranger = Node::on(Machine::new("stranger", [10, 0, 0, 8], cluster.plan.drives), 0);
    let mut alone = (*cluster.plan).clone();
    alone.shape = Shape::Single;
    alone.loads.clear();
    stranger.overrides.replace(vec![("node.id", (node.index + 1).to_string())]);
    stranger.start(&Rc::new(alone));
    pause(1000, 1000).await;
    stranger.stop().await;
    let _down = take_down(node).await;
    node.machine.drives.swap(&stranger.machine.drives);
    require_refusal(cluster, node, "the drives of another cluster").await;
    node.machine.drives.swap(&stranger.machine.drives);
}

pub(super) async fn list_other_voters(cluster: &Rc<Cluster>, node: &Rc<Node>) {
    let _down = take_down(node).await;
    let only_itself = format!("{}@{}:{CONTROLLER_PORT}", node.index + 1, host(node.index));
    node.overrides.replace(vec![("controller.quorum.voters", only_itself)]);
    require_refusal(cluster, node, "itself as the only voter").await;
    node.overrides.take();
}

pub(super) async fn mistype_bucket(cluster: &Rc<Cluster>, node: &Rc<Node>) {
    node.overrides.replace(vec![("klog.remote.url", "s3://bucket/typo".into())]);
    node.stop().await;
    pause(8000, 25_000).await;
    let detail = || format!("{} has written to the wrong bucket", node.name());
    Invariant::OneCluster.check(!cluster.bucket.has_objects_in("typo"), detail);
    node.overrides.take();
    node.stop().await;
}
