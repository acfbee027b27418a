//! Operators who add, remove, copy and confuse nodes.

use std::rc::Rc;
use std::time::Duration;

use klog_client::{NewTopic, ReplicaMove, TopicName};
use tokio::time::timeout;

use super::a_while;
use super::drives::{back_up, restore, take_down};
use super::network::Cuts;
use crate::cluster::health::{PATIENCE, until_whole};
use crate::cluster::node::Node;
use crate::cluster::state::{Cluster, text, until};
use crate::cluster::{Invariant, Shape};
use crate::machine::{Machine, note, now_ms, pause, pick};

pub(super) async fn grow(cluster: &Rc<Cluster>, _: &Rc<Node>) {
    if let Some(spare) = cluster.spare() {
        spare.is_member.set(true);
        spare.supervise(cluster);
    }
}

/// `klog cluster remove`, for a node that is only a broker.
pub(super) async fn shrink(cluster: &Rc<Cluster>, node: &Rc<Node>) {
    let brokers = cluster.brokers();
    let id = node.serving_id().expect("the cluster is whole");
    node.is_leaving.set(true);
    let others = Vec::from_iter(brokers.iter().filter_map(|it| it.serving_id()));
    let client = cluster.client().await;
    let move_away = async || {
        let mut moves = Vec::new();
        for topic in client.admin().describe_all_topics().await.map_err(text)? {
            for state in topic.partitions.iter().filter(|it| it.replicas.contains(&id)) {
                let mut replicas = state.replicas.clone();
                replicas.extend(others.iter().filter(|it| !state.replicas.contains(it)));
                replicas.retain(|replica| *replica != id);
                replicas.truncate(cluster.plan.replicas());
                let topic = topic.name.clone();
                moves.push(ReplicaMove {
                    topic,
                    partition: state.partition,
                    replicas: Some(replicas),
                });
            }
        }
        if moves.is_empty() {
            return Ok(());
        }
        client.admin().alter_reassignments(&moves).await.map_err(text)?;
        pause(1000, 1000).await;
        Err(format!("it has {moves:?}"))
    };
    until(&format!("node {id} has no replicas"), PATIENCE, &move_away).await;
    node.is_member.set(false);
    node.stop().await;
    // A topic may have been created meanwhile.
    pause(1000, 1000).await;
    until(&format!("node {id} has no new replicas"), PATIENCE, &move_away).await;
    let unregister = async || client.admin().unregister_broker(id).await.map_err(text);
    until(&format!("node {id} is unregistered"), PATIENCE, unregister).await;
    if cluster.plan.shape == Shape::Peers {
        // Its service manager starts it once more.
        let process = node.start(&cluster.plan);
        pause(5000, 5000).await;
        let detail = || format!("the removed node {id} is back");
        Invariant::OneCluster.check(node.serving_id().is_none(), detail);
        process.kill();
    }
}

/// If the cluster is not whole afterwards, the nodes get their own drives back.
pub(super) async fn swap_drives(cluster: &Rc<Cluster>, one: &Rc<Node>) {
    let other = &pick(&cluster.members());
    if other.index == one.index {
        return;
    }
    let swap = async || {
        let _down = (take_down(one).await, take_down(other).await);
        note(format_args!("swaps the drives of {} and {}", one.name(), other.name()));
        one.machine.drives.swap(&other.machine.drives);
        [one, other].iter().for_each(|node| drop(node.refusals.take()));
    };
    cluster.damaged.take();
    swap().await;
    pause(15_000, 15_000).await;
    if timeout(Duration::from_secs(20), until_whole(cluster)).await.is_err() {
        swap().await;
    }
    until_whole(cluster).await;
}

/// The copy must not take the place of its original, which runs.
pub(super) async fn start_twin(cluster: &Rc<Cluster>, node: &Rc<Node>) {
    let machine = Machine::new("twin", [10, 0, 0, 9], 0);
    let twin = Node::on(machine, node.index);
    restore(&twin, &back_up(node));
    let process = twin.start(&cluster.plan);
    a_while().await;
    let is_serving = twin.serving_id().is_some() && cluster.plan.is_broker(node.index);
    let detail = || format!("a copy of {} serves beside it", node.name());
    Invariant::OneCluster.check(!is_serving || node.serving_id().is_none(), detail);
    process.kill();
}

/// Creates a topic through one node, and returns its name if that was acknowledged.
async fn create_topic_at(cluster: &Cluster, node: &Node, limit: Duration) -> Option<TopicName> {
    let name = TopicName::new(&format!("behind-cut-{}", now_ms())).ok()?;
    let replication_factor = Some(cluster.plan.min_in_sync() as i16);
    let topic = NewTopic { replication_factor, ..NewTopic::new(name.clone()) };
    let client = cluster.client_of(node).await?;
    let created = timeout(limit, client.admin().create_topics(&[topic], false)).await;
    created.ok()?.ok()?.remove(0).1.ok().map(|_| name)
}

pub(super) async fn restore_behind_cut(cluster: &Rc<Cluster>, _: &Rc<Node>) {
    let describe = async || cluster.client().await.admin().describe_quorum().await.map_err(text);
    let quorum = until("the quorum is described", PATIENCE, describe).await;
    let mut voters =
        Vec::from_iter(quorum.voters.iter().filter_map(|it| cluster.node_with_id(it.id)));
    voters.sort_by_key(|node| node.serving_id() != Some(quorum.leader));
    let [old_leader, restored, third, ..] = &voters[..] else { return };
    cluster.damaged.replace(Some(restored.clone()));
    let backup = back_up(restored);
    let mut cuts = Cuts::default();
    for other in [restored, third] {
        cuts.both_ways(old_leader.machine.address, other.machine.address);
    }
    let mut created = Vec::from_iter(create_topic_at(cluster, third, Duration::from_secs(3)).await);
    let third_down = third.kill();
    let down = restored.kill();
    note(format_args!("restores {} after {created:?}", restored.name()));
    restore(restored, &backup);
    pause(1, 100).await;
    drop((cuts, down));
    created.extend(create_topic_at(cluster, old_leader, Duration::from_secs(4)).await);
    drop(third_down);
    until_whole(cluster).await;
    let list = async || cluster.client().await.admin().list_topics().await.map_err(text);
    let listed = until("the topics are listed", PATIENCE, list).await;
    for name in &created {
        let exists = listed.iter().any(|topic| topic.name == *name);
        Invariant::OneCluster.check(exists, || format!("the acknowledged topic {name} is gone"));
    }
    let delete =
        async || cluster.client().await.admin().delete_topics(&created).await.map_err(text);
    until("the topics are deleted", PATIENCE, delete).await;
}
