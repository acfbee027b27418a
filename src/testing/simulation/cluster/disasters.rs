//! Losses that exceed a cluster's redundancy, each with its recipe from the manual. The records of
//! the survivors stay, and the new history gets no record of the old one mixed in.

use std::rc::Rc;
use std::time::Duration;

use klog_os::Os;
use klog_quorum::Survivor;
use tokio::time::sleep;

use super::faults::{back_up, replace_drives, restore};
use super::health::{PATIENCE, check_whole};
use super::loads::{Ledger, Topic, write_some};
use super::node::Node;
use super::settings::DATA;
use super::state::{Cluster, text, until};
use super::{Invariant, Shape};
use crate::machine::{Process, chance, note, pause, pick, reached};

/// Longer than `flush.ms`, and than the interval of the checkpoints.
const UNTIL_FLUSHED: Duration = Duration::from_secs(7);

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Disaster {
    /// All machines lose power under load.
    Blackout,
    /// All nodes are restored from backups of one time.
    Restore,
    /// All controllers but one lose their drives, and `klog cluster recover` goes on with that one.
    LostMajority,
}

impl Disaster {
    pub const ALL: [Disaster; 3] = [Disaster::Blackout, Disaster::Restore, Disaster::LostMajority];

    pub(super) fn name(self) -> &'static str {
        match self {
            Disaster::Blackout => "blackouts",
            Disaster::Restore => "restored clusters",
            Disaster::LostMajority => "recovered quorums",
        }
    }

    pub(super) async fn strike(self, cluster: &Rc<Cluster>) {
        let is_small = cluster.plan.shape == Shape::Peers && cluster.members().len() == 3;
        if self == Disaster::LostMajority && !is_small {
            return;
        }
        note(format_args!("== {self:?}"));
        reached(self.name());
        let ledger = Ledger::create(cluster, Topic::new("survivors", 2)).await;
        write_some(cluster, &ledger).await;
        sleep(UNTIL_FLUSHED).await;
        let kept = ledger.len();
        match self {
            Disaster::Blackout => {
                write_some(cluster, &ledger).await;
                let _down = Vec::from_iter(cluster.members().iter().map(Node::cut_power));
                if !cluster.plan.flushes {
                    ledger.forget_from(kept);
                }
                pause(100, 3000).await;
            }
            Disaster::Restore => {
                let down = if chance(500) { cluster.stop_all().await } else { Vec::new() };
                let backups = Vec::from_iter(cluster.members().iter().map(|it| back_up(it)));
                drop(down);
                until("the cluster is whole", PATIENCE, async || check_whole(cluster).await).await;
                write_some(cluster, &ledger).await;
                let _down = cluster.stop_all().await;
                sleep(UNTIL_FLUSHED).await;
                cluster.members().iter().zip(&backups).for_each(|(node, it)| restore(node, it));
                ledger.forget_from(kept);
            }
            Disaster::LostMajority => {
                let members = cluster.members();
                let _down = Vec::from_iter(members.iter().map(Node::kill));
                let survivor = pick(&members);
                let lost = members.iter().filter(|node| node.index != survivor.index);
                lost.for_each(|node| replace_drives(node));
                Process::start(&survivor.machine, async { recover() }).ended().await;
            }
        }
        let recipe = async || {
            let Err(obstacle) = check_whole(cluster).await else { return Ok(()) };
            if self == Disaster::LostMajority {
                let client = cluster.client().await;
                client.admin().elect_leaders(None, true).await.map_err(text)?;
            }
            Err(obstacle)
        };
        until("the cluster is whole after its disaster", PATIENCE, recipe).await;
        write_some(cluster, &ledger).await;
        ledger.verify(cluster).await;
    }
}

/// `klog cluster recover --yes`
fn recover() {
    let folder = format!("/d0{DATA}");
    let recovered = Survivor::open(&Os::current(), folder.as_ref()).and_then(Survivor::take_over);
    if let Err(error) = recovered {
        Invariant::Progress.broken(format!("klog cluster recover fails: {}", text(error)));
    }
}
