//! The faults of a storm, and the one that lasts through the calm.
//!
//! Faults overlap freely, and each heals by itself after a while. A fault that takes data from a
//! node waits until the cluster is whole, because the cluster only promises to survive one.

mod calm;
mod drives;
mod membership;
mod mistakes;
mod network;
mod processes;

use std::rc::Rc;
use std::time::Duration;

use futures_util::future::LocalBoxFuture;
use tokio::time::sleep;

pub(super) use calm::calm;
pub(super) use drives::{back_up, replace_drives, restore};
pub(super) use processes::interrupt_start;

use super::health::{heal, page};
use super::node::Node;
use super::state::Cluster;
use super::{Load, Shape};
use crate::machine::{note, now_ms, pause, pick, reached, spawn};

/// What a fault needs, and what it does to the promises.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    Plain,
    /// Requests may take effect late.
    Delays,
    /// The node may lose data.
    Loses,
    /// As `Loses`, and no other fault is at work meanwhile.
    Alone,
}

macro_rules! faults {
    ($($(#[$doc:meta])* $fault:ident, $name:literal, $kind:ident, $cause:path;)*) => {
        #[derive(Clone, Copy, PartialEq, Eq, Debug)]
        pub enum Fault {
            $($(#[$doc])* $fault,)*
        }

        impl Fault {
            pub const ALL: [Fault; [$($name),*].len()] = [$(Fault::$fault),*];

            /// The name of the fault's count in a report.
            pub(super) fn name(self) -> &'static str {
                match self {
                    $(Fault::$fault => $name,)*
                }
            }

            fn kind(self) -> Kind {
                match self {
                    $(Fault::$fault => Kind::$kind,)*
                }
            }

            fn cause(self, cluster: Rc<Cluster>, node: Rc<Node>) -> LocalBoxFuture<'static, ()> {
                match self {
                    $(Fault::$fault => Box::pin(async move { $cause(&cluster, &node).await }),)*
                }
            }
        }
    };
}

faults! {
    Kill, "kills", Plain, processes::kill;
    KillAll, "kills of all nodes", Plain, processes::kill_all;
    KillClient, "killed clients", Plain, processes::kill_client;
    /// A client stops for longer than its session, as in a collection of garbage.
    PauseClient, "paused clients", Delays, processes::pause_client;
    RollingRestart, "rolling restarts", Plain, processes::restart_all;
    /// SIGSTOP
    Pause, "pauses", Delays, processes::stop_for_a_while;
    /// The node gets a tenth of a processor.
    Starve, "starved nodes", Delays, processes::starve;
    ClockStep, "clock steps", Plain, processes::step_clock;
    /// The node is cut off from the other nodes, and perhaps from the clients.
    Isolate, "isolated nodes", Delays, network::isolate;
    /// Random links fail, each in one direction or in both.
    CutLinks, "cut links", Delays, network::cut_links;
    BadNetwork, "bad networks", Delays, network::degrade;
    ResetConnections, "reset connections", Delays, network::reset_connections;
    /// A proxy delivers a request after its client has sent it again.
    LateRequest, "late requests", Delays, network::delay_any_requests;
    LateEnd, "late ends of transactions", Delays, network::delay_ends;
    UnknownName, "names without address", Plain, network::forget_name;
    /// Idle clients take all connections.
    Flood, "floods of connections", Delays, network::flood;
    BadBucket, "bad buckets", Plain, network::degrade_bucket;
    Stall, "stalled drives", Delays, drives::stall;
    FullDrive, "full drives", Plain, drives::fill;
    /// With `flush.messages=1`, any number of machines lose power.
    FlushedPowerCut, "power cuts with flushes", Plain, processes::cut_power_with_flushes;
    PowerCut, "power cuts", Loses, processes::cut_power;
    /// The other nodes are paused before the power cut, and this one after it.
    LastReplica, "power cuts of the last replica", Loses, processes::cut_power_of_last_replica;
    /// Reads, writes and syncs fail with EIO.
    FailingDrive, "failing drives", Loses, drives::break_drive;
    /// Indexes, snapshots and checkpoints are cut, zeroed or garbled.
    SideFiles, "damaged side files", Loses, drives::damage_side_files;
    BitFlip, "flipped bits", Loses, drives::flip_bit;
    EmptyDrives, "empty drives", Loses, drives::empty;
    /// The node starts without its volume, which returns later.
    Unmounted, "unmounted drives", Loses, drives::unmount;
    /// The folder of a partition, or of the metadata log.
    RemovedFolder, "removed folders", Loses, drives::remove_folder;
    Restore, "restored nodes", Loses, drives::roll_back;
    /// All brokers stop, and the restored one starts first.
    RestoreLastReplica, "restored last replicas", Alone, drives::roll_back_last_replica;
    /// A restored controller meets only the leader that it has helped to replace.
    RestoreBehindCut, "restores behind a cut", Alone, membership::restore_behind_cut;
    SwappedDrives, "swapped drives", Alone, membership::swap_drives;
    /// A copy of the node starts on another machine.
    Twin, "twins", Alone, membership::start_twin;
    /// The first node of `--controller-listen` starts on empty drives.
    EmptyFounder, "empty first nodes", Alone, mistakes::empty_first_node;
    ForeignDrives, "drives of other clusters", Alone, mistakes::start_on_foreign_drives;
    OtherVoters, "files with other voters", Alone, mistakes::list_other_voters;
    WrongBucket, "wrong buckets", Alone, mistakes::mistype_bucket;
    Grow, "added nodes", Plain, membership::grow;
    Shrink, "removed nodes", Alone, membership::shrink;
}

impl Fault {
    pub(super) fn delays(self) -> bool {
        self.kind() != Kind::Plain
    }

    /// Whether this cluster and this node can have the fault.
    fn applies(self, cluster: &Cluster, node: &Node) -> bool {
        let plan = &cluster.plan;
        // The first node of `--controller-listen` cannot know whose drives it should have. It founds
        // a new cluster if they are empty and it hears no other node.
        let is_founder = plan.shape == Shape::Joined && node.index == 0;
        let is_controller = plan.is_controller(node.index);
        match self {
            Fault::FlushedPowerCut => plan.flushes,
            Fault::LateEnd => {
                [Load::Transactions, Load::Copies].iter().any(|it| plan.loads.contains(it))
            }
            Fault::BadBucket | Fault::WrongBucket => plan.loads.contains(&Load::Tiered),
            Fault::EmptyDrives | Fault::Unmounted | Fault::RemovedFolder | Fault::ForeignDrives => {
                !is_founder
            }
            // Among four controllers it may be the observer, which no leader calls.
            Fault::EmptyFounder => is_founder && cluster.members().len() % 2 == 1,
            Fault::OtherVoters => {
                is_controller && matches!(plan.shape, Shape::Voters | Shape::Separate)
            }
            Fault::RestoreBehindCut => is_controller && plan.controllers == 3,
            Fault::Grow => plan.shape != Shape::Single && cluster.spare().is_some(),
            Fault::Shrink => !is_controller && cluster.brokers().len() > plan.replicas(),
            _ => true,
        }
    }
}

/// Causes faults for the time of the plan. Some are still at work afterwards.
pub(super) async fn storm(cluster: &Rc<Cluster>) {
    let end_ms = now_ms() + cluster.plan.storm_ms as i64;
    while now_ms() < end_ms && !cluster.plan.faults.is_empty() {
        pause(10, cluster.plan.lull_ms).await;
        let fault = pick(&cluster.plan.faults);
        let mut nodes = cluster.members();
        nodes.retain(|node| fault.applies(cluster, node));
        if nodes.is_empty() {
            continue;
        }
        let node = pick(&nodes);
        let loses = matches!(fault.kind(), Kind::Loses | Kind::Alone);
        if loses && !may_damage(cluster, &node, fault.kind()).await {
            continue;
        }
        note(format_args!("== {fault:?} at {}", node.name()));
        reached(fault.name());
        let delaying = fault.delays().then(|| cluster.delaying());
        let caused = fault.cause(cluster.clone(), node.clone());
        if fault.kind() == Kind::Alone {
            caused.await;
            continue;
        }
        cluster.open_faults.update(|count| count + 1);
        node.is_being_damaged.update(|is| is || loses);
        let cluster = cluster.clone();
        spawn(async move {
            caused.await;
            drop(delaying);
            note(format_args!("== {fault:?} at {} is over", node.name()));
            node.is_being_damaged.update(|is| is && !loses);
            cluster.open_faults.update(|count| count - 1);
        });
    }
}

/// Makes `node` the damaged one, if the cluster can survive that now.
async fn may_damage(cluster: &Rc<Cluster>, node: &Rc<Node>, kind: Kind) -> bool {
    if !cluster.plan.is_redundant(node.index) {
        return false;
    }
    if kind == Kind::Alone {
        until_healed(cluster).await;
    }
    if cluster.nodes.iter().any(|node| node.is_being_damaged.get()) {
        return false;
    }
    if kind == Kind::Alone || cluster.damaged.borrow().is_some() {
        let is_whole = async {
            while heal(cluster).await.is_err() {
                sleep(Duration::from_millis(250)).await;
            }
        };
        let patience = Duration::from_secs(if kind == Kind::Alone { 20 } else { 3 });
        if tokio::time::timeout(patience, is_whole).await.is_err() {
            return false;
        }
    }
    cluster.damaged.replace(Some(node.clone()));
    true
}

/// Also restarts the nodes that ask for it: a full drive that cannot store a truncation goes offline.
async fn until_healed(cluster: &Cluster) {
    while cluster.open_faults.get() > 0 {
        sleep(Duration::from_millis(100)).await;
    }
    for node in cluster.members().iter().filter(|_| cluster.plan.faults.contains(&Fault::FullDrive))
    {
        if page(node, "/healthz").await.is_err_and(|reason| reason.contains("restart klog")) {
            reached("restarts after a full drive");
            node.stop().await;
        }
    }
}

/// The time for which a fault lasts: often less than a timeout, and sometimes more than all.
async fn a_while() {
    pause(10, pick(&[1000, 5000, 5000, 15_000, 35_000])).await;
}
