//! `klog cluster drain`

use klog_client::{Admin, Reassignment};

use super::inventory::Inventory;
use super::plan::Plan;
use super::{MoveOptions, cancel, carry_out};
use crate::admin_args::admin;
use crate::cmd::cluster::placement::{self, Replicas};
use crate::exit::advise;
use crate::logging::{LogArgs, wants_progress};
use crate::output::{count, note};

/// Move all replicas off a node, so that it can be removed
///
/// The other nodes get the replicas, evenly over racks and nodes. The node may be stopped already.
#[derive(clap::Args, Debug)]
#[command(
    after_long_help = "New topics may still get replicas on the node. With cordoned.log.dirs=* it gets none.

Examples:
  klog cluster drain 3 --dry-run
  klog cluster drain 3 --throttle 50MB
  klog cluster drain 3 --cancel"
)]
pub struct Args {
    /// The node's id
    #[arg(value_name = "NODE", value_parser = clap::value_parser!(i32).range(0..))]
    node: i32,
    /// Undo moves that are not complete
    #[arg(long, conflicts_with = "throttle")]
    cancel: bool,
    #[command(flatten)]
    options: MoveOptions,
}

pub async fn run(args: Args, log: &LogArgs) -> anyhow::Result<()> {
    let (node, options) = (args.node, &args.options);
    let admin = admin(&options.common).await?;
    if args.cancel {
        let leaves = |it: &Reassignment| it.removing.contains(&node);
        return cancel::cancel(&admin, options, leaves).await;
    }
    let plan = plan(&admin, node).await?;
    if plan.moves.is_empty() {
        note(format!("node {node} has no replicas"));
        return Ok(());
    }
    let again = format!("klog cluster drain {node}{}", options.again());
    carry_out(&admin, plan, options, wants_progress(log), again).await?;
    if options.change.dry_run {
        return Ok(());
    }
    let left = self::plan(&admin, node).await?.moves.len();
    if left > 0 {
        let error = anyhow::anyhow!("node {node} has got {} meanwhile", count(left, "new replica"));
        let hint = format!(
            "`klog cluster configs --node {node} --set 'cordoned.log.dirs=*'` keeps new ones away; then drain it again"
        );
        return Err(advise(error, hint));
    }
    note(format!("node {node} has no replicas left"));
    Ok(())
}

async fn plan(admin: &Admin, node: i32) -> anyhow::Result<Plan> {
    let inventory = Inventory::take(admin).await?;
    if !inventory.has_broker(node) {
        let error = anyhow::anyhow!("there is no broker with the id {node}");
        return Err(advise(error, "`klog cluster` shows all nodes"));
    }
    moves_off(&inventory, node)
}

/// The moves that leave no replica on a node.
pub(super) fn moves_off(inventory: &Inventory, node: i32) -> anyhow::Result<Plan> {
    let all: Vec<_> = inventory.partitions.iter().collect();
    let replicas: Vec<Replicas> = all.iter().map(|(_, placed)| placed.replicas.clone()).collect();
    let brokers = inventory.open_brokers(Some(node));
    let after = placement::drain(&replicas, &brokers).map_err(|error| {
        let (topic, number) = all[error.partition].0;
        let fewer = error.brokers.max(1);
        let hint = format!("start another node first, or `klog topics alter {topic} -r {fewer}`");
        let what = format!("{topic}[{number}] cannot leave node {node}");
        advise(anyhow::Error::from(error).context(what), hint)
    })?;
    let mut plan = Plan::default();
    for ((partition, now), to) in all.into_iter().zip(after) {
        let is_here = now.replicas.brokers.contains(&node);
        if is_here || now.moves_from.as_ref().is_some_and(|from| from.contains(&node)) {
            plan.add(partition, now, to);
        }
    }
    Ok(plan)
}
