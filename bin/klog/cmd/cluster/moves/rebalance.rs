//! `klog cluster rebalance`

use std::collections::BTreeMap;

use super::inventory::Inventory;
use super::plan::Plan;
use super::{MoveOptions, carry_out};
use crate::admin_args::admin;
use crate::cmd::cluster::placement::{self, Replicas};
use crate::logging::{LogArgs, wants_progress};
use crate::output::note;

/// Spread the replicas and preferred leaders of all topics evenly over nodes and racks
///
/// Each topic becomes even by itself, and so does the number of replicas on each node. klog moves as few
/// replicas as that needs, small ones first. `klog cluster elect` then moves the leaders at once.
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
    let (all, brokers) = (Vec::from_iter(&inventory.partitions), inventory.open_brokers(None));
    let mut load: BTreeMap<i32, usize> = BTreeMap::new();
    for broker in all.iter().flat_map(|(_, placed)| &placed.replicas.brokers) {
        *load.entry(*broker).or_default() += 1;
    }
    let mut plan = Plan::default();
    for topic in all.chunk_by(|(one, _), (other, _)| one.0 == other.0) {
        let replicas: Vec<Replicas> = topic.iter().map(|(_, it)| it.replicas.clone()).collect();
        for broker in replicas.iter().flat_map(|replicas| &replicas.brokers) {
            *load.entry(*broker).or_default() -= 1;
        }
        let spread = placement::spread(&replicas, |_| true, &brokers, &load)?;
        for ((partition, now), to) in topic.iter().zip(spread) {
            to.iter().for_each(|broker| *load.entry(*broker).or_default() += 1);
            plan.add(partition, now, to);
        }
    }
    Ok(plan)
}
