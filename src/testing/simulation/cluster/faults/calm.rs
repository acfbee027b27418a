//! The calm after a storm. One node stays broken, because a cluster that only works once everything
//! has healed is of little use.

use std::rc::Rc;
use std::time::Duration;

use tokio::time::sleep;

use super::network::Cuts;
use super::until_healed;
use crate::cluster::Invariant;
use crate::cluster::health::{PATIENCE, page};
use crate::cluster::node::Node;
use crate::cluster::state::Cluster;
use crate::machine::{note, now_ms, pick, reached};

/// The time that clients get, after a session, to find the new leaders.
const DISCOVERY: Duration = Duration::from_secs(15);

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Lasting {
    Killed,
    Silent,
    /// Cut off from the other nodes, but not from the clients.
    Isolated,
    Stalled,
}

/// Returns after all faults have healed.
pub(in crate::cluster) async fn calm(cluster: &Rc<Cluster>) {
    let damaged = cluster.damaged.borrow().clone().filter(|node| node.is_member.get());
    let node = damaged.unwrap_or_else(|| pick(&cluster.members()));
    if !cluster.plan.is_dispensable(node.index) {
        return until_healed(cluster).await;
    }
    let plan = &cluster.plan;
    let lasting = if plan.checks(Invariant::FaultContained) || plan.checks(Invariant::TrueHealth) {
        until_healed(cluster).await;
        pick(&[Lasting::Isolated, Lasting::Stalled])
    } else {
        pick(&[Lasting::Killed, Lasting::Silent])
    };
    note(format_args!("== {} stays {lasting:?}", node.name()));
    reached("calms with a broken node");
    let _delaying = (lasting != Lasting::Killed).then(|| cluster.delaying());
    let down = (lasting == Lasting::Killed).then(|| node.kill());
    let is_cut_off = matches!(lasting, Lasting::Silent | Lasting::Isolated);
    let mut cuts = if is_cut_off { Cuts::around(cluster, &node) } else { Cuts::default() };
    if lasting == Lasting::Silent {
        cuts.both_ways(node.machine.address, cluster.clients.address);
        cuts.both_ways(node.machine.address, crate::machine::OPERATOR.into());
    }
    let stall =
        |is_stalled| node.drives().iter().for_each(|it| it.change(|it| it.is_stalled = is_stalled));
    if lasting == Lasting::Stalled {
        stall(true);
    }
    until_healed(cluster).await;
    if matches!(lasting, Lasting::Isolated | Lasting::Stalled) {
        require_containment(cluster, &node, lasting).await;
    } else {
        let when = format!("without {}", node.name());
        tokio::select! {
            biased;
            () = cluster.until_progress(&when, PATIENCE) => {}
            () = until_needed(cluster, &node) => reached("waits for the last leader"),
        }
    }
    stall(false);
    drop((down, cuts));
    // A node that was cut off could not be asked.
    until_healed(cluster).await;
}

/// Returns if a partition rightly waits for the broken node: no other one can prove its records.
async fn until_needed(cluster: &Cluster, broken: &Node) {
    let members = cluster.members();
    let is_doubtful = members.iter().any(|it| it.index != broken.index && it.is_unproven.get());
    loop {
        sleep(Duration::from_secs(20)).await;
        let topics = cluster.client().await.admin().describe_all_topics().await.unwrap_or_default();
        let mut partitions = topics.iter().flat_map(|topic| &topic.partitions);
        if is_doubtful && partitions.any(|partition| partition.leader.is_none()) {
            return;
        }
    }
}

async fn require_containment(cluster: &Cluster, node: &Node, lasting: Lasting) {
    sleep(Duration::from_millis(cluster.plan.session_ms())).await;
    let since_ms = now_ms();
    sleep(DISCOVERY).await;
    if cluster.plan.checks(Invariant::FaultContained) {
        let mut stuck = cluster.stuck_since(since_ms);
        stuck.retain(|work| work.starts_with("writes"));
        let detail =
            || format!("{} is {lasting:?}, and holds up {}", node.name(), stuck.join(", "));
        Invariant::FaultContained.check(stuck.is_empty(), detail);
    }
    if cluster.plan.checks(Invariant::TrueHealth) && node.serving_id().is_some() {
        let path = if lasting == Lasting::Stalled { "/healthz" } else { "/readyz" };
        if let Ok(page) = page(node, path).await {
            let detail = format!("{} is {lasting:?}, and {path} says {page}", node.name());
            Invariant::TrueHealth.broken(detail);
        }
        if let Err(reason) = page(node, "/metrics").await {
            Invariant::TrueHealth.broken(reason);
        }
    }
}
