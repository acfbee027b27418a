//! Operators who add, remove, copy and confuse nodes.

use std::rc::Rc;
use std::time::Duration;

use klog_client::{ClientConfig, NewTopic, ReplicaMove, TopicName};
use tokio::time::timeout;

use super::a_while;
use super::drives::{back_up, restore, take_down};
use super::network::Cuts;
use crate::cluster::health::{PATIENCE, check_whole, until_whole};
use crate::cluster::node::Node;
use crate::cluster::settings::address;
use crate::cluster::state::{Cluster, text, until};
use crate::cluster::{Invariant, Shape};
use crate::machine::{Machine, note, now_ms, pause, pick};

pub(super) async fn grow(cluster: &Rc<Cluster>, _: &Rc<Node>) {
    let mut spares = cluster.nodes.iter().filter(|it| !it.is_member.get() && !it.is_leaving.get());
    if let Some(spare) = spares.next().filter(|_| cluster.plan.shape != Shape::Single) {
        spare.is_member.set(true);
        spare.supervise(cluster);
    }
}

/// `klog cluster remove`, for a node that is only a broker.
pub(super) async fn shrink(cluster: &Rc<Cluster>, _: &Rc<Node>) {
    let brokers = cluster.brokers();
    let Some(node) = brokers.last().filter(|it| !cluster.plan.is_controller(it.index)) else {
        return;
    };
    let Some(id) = node.serving_id().filter(|_| brokers.len() > cluster.plan.replicas()) else {
        return;
    };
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
    if check_whole(cluster).await.is_err() {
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
    let config = ClientConfig {
        bootstrap: vec![address(node.index)],
        broker_address: Some(address(node.index)),
        ..ClientConfig::default()
    };
    let replication_factor = Some(cluster.plan.min_in_sync() as i16);
    let topic = NewTopic { replication_factor, ..NewTopic::new(name.clone()) };
    let client = klog_client::Client::connect(config).await.ok()?;
    let created =
        timeout(limit, klog_client::Admin::new(&client).create_topics(&[topic], false)).await;
    client.close();
    created.ok()?.ok()?.remove(0).1.ok().map(|_| name)
}

pub(super) async fn restore_behind_cut(cluster: &Rc<Cluster>, restored: &Rc<Node>) {
    let client = cluster.client().await;
    let Ok(quorum) = client.admin().describe_quorum().await else { return };
    let voters = quorum.voters.iter().filter_map(|voter| cluster.node_with_id(voter.id));
    let mut others = Vec::from_iter(voters.filter(|it| it.index != restored.index));
    others.sort_by_key(|node| node.serving_id() != Some(quorum.leader));
    let [old_leader, third] = &others[..] else { return };
    if old_leader.serving_id() != Some(quorum.leader) || !cluster.plan.is_broker(third.index) {
        return;
    }
    let backup = back_up(restored);
    let mut cuts = Cuts::default();
    cuts.both_ways(old_leader.machine.address, third.machine.address);
    let mut first_cut = Cuts::default();
    first_cut.both_ways(old_leader.machine.address, restored.machine.address);
    let mut created = Vec::from_iter(create_topic_at(cluster, third, Duration::from_secs(3)).await);
    cuts.both_ways(restored.machine.address, third.machine.address);
    let down = restored.kill();
    note(format_args!("restores {} after {created:?}", restored.name()));
    restore(restored, &backup);
    drop((first_cut, down));
    created.extend(create_topic_at(cluster, old_leader, Duration::from_secs(4)).await);
    drop(cuts);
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
