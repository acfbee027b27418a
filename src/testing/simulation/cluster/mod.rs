//! Whole clusters: one to five real nodes, driven by klog's own client, on simulated machines.
//!
//! The seed draws a [`Plan`]. The cluster forms, the loads begin, and then comes a storm of faults.
//! In the calm after it, one node stays broken where the cluster has to survive that, and all loads
//! must make progress. Then everything heals, the loads compare their histories with what the cluster
//! has, and the replicas are compared on the disks. Some runs end with a disaster and its recipe.

mod disasters;
mod faults;
mod health;
mod invariant;
mod loads;
mod node;
mod plan;
mod rare_paths;
mod replicas;
mod settings;
mod state;

use std::rc::Rc;
use std::time::Duration;

use futures_util::future::{join, join_all};
use klog_base::Protection;
use klog_client::{FeatureDowngrade, FeatureUpdate};
use tokio::time::sleep;

pub use disasters::Disaster;
pub use faults::Fault;
pub use invariant::Invariant;
pub use loads::Load;
pub use plan::{Plan, Shape};
pub use rare_paths::all_events;

use crate::machine::{self, note, pause};
use crate::{Report, Trace};
use state::{Cluster, Phase, text, until};

/// Runs a plan. The seed decides all that the plan leaves open.
pub fn run(seed: u64, plan: Plan, trace: Trace) -> Report {
    Protection::switch_off(plan.without);
    let report = machine::run(seed, trace, rare_paths::LOG_LINES, direct(plan));
    Protection::switch_off(None);
    report
}

async fn direct(plan: Plan) {
    note(format_args!("{plan:?}"));
    let cluster = Cluster::new(plan);
    form(&cluster).await;
    let loads = cluster.plan.loads.iter().map(|load| load.run(cluster.clone()));
    join(join_all(loads), disturb(&cluster)).await;
    replicas::compare(&cluster).await;
    if let Some(disaster) = cluster.plan.disaster.filter(|it| it.applies(&cluster)) {
        disaster.strike(&cluster).await;
        let ledgers = cluster.ledgers.borrow().clone();
        for ledger in ledgers {
            ledger.verify(&cluster).await;
        }
        replicas::compare(&cluster).await;
    }
    cluster.stop_all().await;
}

/// Starts the nodes at different times.
async fn form(cluster: &Rc<Cluster>) {
    for node in cluster.members() {
        node.supervise(cluster);
        pause(0, 1500).await;
        if cluster.plan.faults.contains(&Fault::Kill) {
            faults::interrupt_start(cluster).await;
        }
    }
    if cluster.plan.shape == Shape::Peers && !cluster.plan.faults.contains(&Fault::Kill) {
        require_first_voters(cluster).await;
    }
    health::until_whole(cluster).await;
    if cluster.plan.has_old_transactions {
        let name = "transaction.version".to_owned();
        let update = [FeatureUpdate { name, level: 1, downgrade: FeatureDowngrade::Safe }];
        let downgrade = async || {
            cluster.client().await.admin().update_features(&update, false).await.map_err(text)
        };
        until("transaction.version is 1", health::PATIENCE, downgrade).await;
    }
}

/// A new cluster serves only once it survives the loss of a node.
async fn require_first_voters(cluster: &Cluster) {
    if let Ok(quorum) = cluster.client().await.admin().describe_quorum().await {
        let detail = || format!("a new cluster serves with {} voters", quorum.voters.len());
        Invariant::Progress.check(quorum.voters.len() >= cluster.plan.controllers, detail);
    }
}

async fn disturb(cluster: &Rc<Cluster>) {
    // The loads register in their first turn.
    sleep(Duration::from_millis(1)).await;
    cluster.until_progress("before any fault", health::PATIENCE).await;
    cluster.enter(Phase::Storm);
    faults::storm(cluster).await;
    cluster.enter(Phase::Calm);
    faults::calm(cluster).await;
    health::until_whole(cluster).await;
    cluster.until_progress("after all faults have healed", health::PATIENCE).await;
    cluster.damaged.take();
    cluster.enter(Phase::Drain);
}
