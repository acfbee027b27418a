//! `klog cluster rebalance`

use super::inventory::Inventory;
use super::plan::Plan;
use super::{MoveOptions, carry_out};
use crate::admin_args::admin;
use crate::cmd::cluster::placement::{self, Replicas};
use crate::logging::{LogArgs, wants_progress};
use crate::output::note;

/// Spread replicas, preferred leaders and bytes evenly over nodes and racks
///
/// Each topic becomes even by itself, and so does the number of replicas on each node. klog moves as few
/// replicas as that needs, small ones first. Nodes whose bytes differ by more than a tenth swap large
/// replicas for small ones. `klog cluster elect` then moves the leaders at once.
#[derive(clap::Args, Debug)]
#[command(after_long_help = "Examples:
  klog cluster rebalance --dry-run
  klog cluster rebalance --throttle 50MB")]
pub struct Args {
    #[command(flatten)]
    options: MoveOptions,
}

pub async fn run(Args { options }: Args, log: &LogArgs) -> anyhow::Result<()> {
    let admin = admin(&options.common).await?;
    let plan = plan(&Inventory::take(&admin).await?)?;
    if plan.moves.is_empty() {
        note("the cluster is even: nothing to move");
        return Ok(());
    }
    let again = format!("klog cluster rebalance{}", options.again());
    carry_out(&admin, plan, &options, wants_progress(log), again).await
}

fn plan(inventory: &Inventory) -> anyhow::Result<Plan> {
    let all = Vec::from_iter(&inventory.partitions);
    let topics = all.chunk_by(|(one, _), (other, _)| one.0 == other.0);
    let topics: Vec<Vec<Replicas>> =
        topics.map(|topic| topic.iter().map(|(_, it)| it.replicas.clone()).collect()).collect();
    let placed = placement::rebalance(&topics, &inventory.open_brokers(None))?;
    let mut plan = Plan::default();
    all.into_iter().zip(placed).for_each(|((partition, now), to)| plan.add(partition, now, to));
    Ok(plan)
}
