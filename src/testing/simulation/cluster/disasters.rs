//! Losses that exceed a cluster's redundancy, each with its recipe from the manual. The records of
//! the survivors stay, and the new history gets no record of the old one mixed in.

use std::path::Path;
use std::rc::Rc;
use std::time::Duration;

use klog_client::TopicName;
use klog_log::file_names::RECOVERY_POINT_CHECKPOINT;
use klog_os::{Disk as _, Os};
use klog_quorum::Survivor;
use tokio::time::sleep;

use super::faults::{back_up, replace_drives, restore};
use super::health::{PATIENCE, check_whole, until_whole};
use super::loads::{Ledger, Topic, write_some};
use super::node::Node;
use super::settings::DATA;
use super::state::{Cluster, text, until};
use super::{Invariant, Shape};
use crate::machine::{Drive, Process, chance, note, pause, pick, reached};

/// Longer than `flush.ms`, and than the interval of the checkpoints.
const UNTIL_FLUSHED: Duration = Duration::from_secs(7);
const TOPIC: &str = "survivors";

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Disaster {
    /// All machines lose power under load.
    Blackout,
    /// All nodes are restored from backups of one time.
    Restore,
    /// Only the controllers are restored, and the brokers have seen a later history.
    RestoredControllers,
    /// All controllers but one lose their drives, and `klog cluster recover` goes on with that one.
    LostMajority,
    /// `klog cluster recover` runs on two controllers.
    RecoveredTwice,
    /// A leader's block device is rolled back, and nothing on it shows that.
    RolledBackLeader,
}

impl Disaster {
    pub const ALL: [Disaster; 6] = [
        Disaster::Blackout,
        Disaster::Restore,
        Disaster::RestoredControllers,
        Disaster::LostMajority,
        Disaster::RecoveredTwice,
        Disaster::RolledBackLeader,
    ];

    pub(super) fn name(self) -> &'static str {
        match self {
            Disaster::Blackout => "blackouts",
            Disaster::Restore => "restored clusters",
            Disaster::RestoredControllers => "restored quorums",
            Disaster::LostMajority => "recovered quorums",
            Disaster::RecoveredTwice => "forks",
            Disaster::RolledBackLeader => "rolled back leaders",
        }
    }

    pub(super) fn applies(self, cluster: &Cluster) -> bool {
        let shape = cluster.plan.shape;
        let has_three = cluster.members().len() == 3 && cluster.plan.controllers == 3;
        match self {
            Disaster::Blackout | Disaster::Restore => true,
            Disaster::RestoredControllers => shape == Shape::Separate,
            Disaster::LostMajority | Disaster::RecoveredTwice => {
                has_three && matches!(shape, Shape::Peers | Shape::Voters)
            }
            Disaster::RolledBackLeader => cluster.plan.controllers >= 3 && shape != Shape::Separate,
        }
    }

    pub(super) async fn strike(self, cluster: &Rc<Cluster>) {
        note(format_args!("== {self:?}"));
        reached(self.name());
        if self == Disaster::RolledBackLeader {
            return roll_back_leader(cluster).await;
        }
        let ledger = Ledger::create(cluster, Topic::new(TOPIC, 2)).await;
        write_some(cluster, &ledger).await;
        sleep(UNTIL_FLUSHED).await;
        match self {
            Disaster::Blackout => black_out(cluster, &ledger).await,
            Disaster::Restore => roll_back(cluster, &ledger, cluster.members()).await,
            Disaster::RestoredControllers => {
                let controllers = cluster.nodes[..cluster.plan.controllers].to_vec();
                roll_back(cluster, &ledger, controllers).await;
            }
            Disaster::LostMajority => lose_majority(cluster).await,
            Disaster::RecoveredTwice | Disaster::RolledBackLeader => fork(cluster).await,
        }
        if matches!(self, Disaster::LostMajority | Disaster::RecoveredTwice) {
            elect_until_whole(cluster).await;
        }
        until("the cluster is whole again", PATIENCE, async || check_whole(cluster).await).await;
        for _ in 0..3 {
            write_some(cluster, &ledger).await;
        }
    }
}

async fn black_out(cluster: &Rc<Cluster>, ledger: &Rc<Ledger>) {
    let flushed = ledger.len();
    write_some(cluster, ledger).await;
    let _down = Vec::from_iter(cluster.members().iter().map(Node::cut_power));
    if !cluster.plan.flushes {
        ledger.forget_from(flushed);
    }
    pause(100, 3000).await;
}

async fn roll_back(cluster: &Rc<Cluster>, ledger: &Rc<Ledger>, nodes: Vec<Rc<Node>>) {
    let saved = ledger.len();
    let down = if chance(500) { cluster.stop_all().await } else { Vec::new() };
    let backups = Vec::from_iter(nodes.iter().map(|node| back_up(node)));
    drop(down);
    // Each start of a broker takes another block of producer ids.
    for broker in cluster.brokers().iter().take(2) {
        until_whole(cluster).await;
        broker.stop().await;
        until_whole(cluster).await;
        write_some(cluster, ledger).await;
    }
    let _down = cluster.stop_all().await;
    sleep(UNTIL_FLUSHED).await;
    nodes.iter().zip(&backups).for_each(|(node, backup)| restore(node, backup));
    if nodes.len() == cluster.members().len() {
        ledger.forget_from(saved);
    }
}

async fn lose_majority(cluster: &Rc<Cluster>) {
    let mut lost = cluster.members();
    let mut down = Vec::from_iter(lost.iter().map(Node::kill));
    let survivor = lost.remove(pick(&[0, 1, 2]));
    let survivor_down = down.remove(survivor.index);
    lost.iter().for_each(|node| replace_drives(node));
    // The empty nodes neither found a cluster, nor elect the survivor.
    for started in [down, vec![survivor_down]] {
        drop(started);
        pause(10_000, 10_000).await;
        if let Some(node) = lost.iter().find(|node| node.serving_id().is_some()) {
            Invariant::OneCluster.broken(format!("{} serves after a lost majority", node.name()));
        }
    }
    let _down = Vec::from_iter(cluster.members().iter().map(Node::kill));
    recover(&survivor).await;
    survivor.start(&cluster.plan);
    pause(0, 3000).await;
    survivor.stop().await;
}

async fn fork(cluster: &Rc<Cluster>) {
    let _down = cluster.stop_all().await;
    let [first, second] = pick(&[[0, 1], [1, 2], [2, 0]]).map(|at| &cluster.nodes[at]);
    for node in [first, second] {
        recover(node).await;
        node.start(&cluster.plan);
        pause(8000, 8000).await;
    }
    let has_one = first.serving_id().is_some() && second.serving_id().is_none();
    Invariant::OneCluster.check(has_one, || "not only the first of two forks serves".into());
    second.kill();
    replace_drives(second);
    first.stop().await;
}

/// `klog cluster recover --yes`
async fn recover(node: &Node) {
    let command = async {
        let folder = format!("/d0{DATA}");
        let survivor = Survivor::open(&Os::current(), folder.as_ref());
        if let Err(error) = survivor.and_then(Survivor::take_over) {
            Invariant::Progress.broken(format!("klog cluster recover fails: {}", text(error)));
        }
    };
    Process::start(&node.machine, command).ended().await;
}

/// The end of the recipe: `klog cluster quorum add` where the voters were fixed, and
/// `klog cluster elect --unclean`.
async fn elect_until_whole(cluster: &Rc<Cluster>) {
    let recipe = async || {
        let Err(obstacle) = check_whole(cluster).await else { return Ok(()) };
        let client = cluster.client().await;
        let admin = client.admin();
        admin.elect_leaders(None, true).await.map_err(text)?;
        let quorum = admin.describe_quorum().await.map_err(text)?;
        let observers = quorum.observers.iter().filter(|_| cluster.plan.shape == Shape::Voters);
        for (id, directory) in observers.filter_map(|it| Some((it.id, it.directory_id?))) {
            let mut endpoints = quorum.voters[0].endpoints.clone();
            endpoints.iter_mut().for_each(|it| it.host = super::settings::host(id as usize - 1));
            admin.add_voter(id, directory, &endpoints).await.map_err(text)?;
        }
        Err(obstacle)
    };
    until("the recovered cluster is whole", PATIENCE, recipe).await;
}

/// The leader copies its records from the intact replica. If that is away, it keeps its records, and
/// the operator elects it later.
async fn roll_back_leader(cluster: &Rc<Cluster>) {
    let [leader, intact] = [1, 2].map(|at| &cluster.nodes[at]);
    let (one, other) = leader.serving_id().zip(intact.serving_id()).expect("the cluster is whole");
    // The topic has too few replicas for the checks of a whole cluster.
    cluster.damaged.replace(Some(leader.clone()));
    let ledger = Ledger::create(cluster, Topic::on_brokers(TOPIC, vec![one, other])).await;
    let segment = Path::new(DATA).join(format!("{TOPIC}-0/{:020}.log", 0));
    write_some(cluster, &ledger).await;
    let read = |drive: Drive| Some((drive.content.read(&segment).ok()??, drive));
    let (earlier, drive) = leader.drives().into_iter().find_map(read).expect("it has records");
    write_some(cluster, &ledger).await;
    sleep(UNTIL_FLUSHED).await;
    let intact_down = intact.stop().await;
    let down = leader.kill();
    let points = Path::new(DATA).join(RECOVERY_POINT_CHECKPOINT);
    for (path, bytes) in [(&segment, &earlier[..]), (&points, b"0\n0\n")] {
        drive.content.write(path, bytes).expect("a sound drive changes a file in place");
    }
    if chance(500) {
        drop(intact_down);
        pause(5000, 5000).await;
        drop(down);
        until("the cluster is whole again", PATIENCE, async || check_whole(cluster).await).await;
        return write_some(cluster, &ledger).await;
    }
    drop(down);
    pause(5000, 5000).await;
    // The election gives these records up.
    write_some(cluster, &Ledger::of(ledger.topic.clone())).await;
    drop(intact_down);
    pause(10_000, 10_000).await;
    let down = leader.stop().await;
    let topic = TopicName::new(TOPIC).expect("the name is valid");
    let elect = async || {
        let client = cluster.client().await;
        client.admin().elect_leaders(Some(&[(topic.clone(), 0)]), true).await.map_err(text)?;
        let described = client.admin().describe_topics(std::slice::from_ref(&topic)).await;
        let state = described.map_err(text)?.remove(0).1.map_err(text)?.partitions.remove(0);
        if state.leader == Some(other) { Ok(()) } else { Err(format!("{state:?}")) }
    };
    until("the intact replica leads", PATIENCE, elect).await;
    drop(down);
    until("the cluster is whole again", PATIENCE, async || check_whole(cluster).await).await;
}
