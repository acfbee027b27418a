//! `klog cluster rebalance`

use klog_console::admin_args::admin;
use klog_console::connect::explain;
use klog_console::logging::LogArgs;
use klog_console::moves::explain_move;
use klog_console::output::note;
use klog_placement::{Inventory, MovePlan};

use super::{MoveOptions, cancel};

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
    /// Undo all moves that are not complete
    #[arg(long, conflicts_with = "throttle")]
    cancel: bool,
    #[command(flatten)]
    options: MoveOptions,
}

pub async fn run(Args { cancel, options }: Args, log: &LogArgs) -> anyhow::Result<()> {
    let admin = admin(&options.common).await?;
    if cancel {
        return cancel::cancel(&admin, &options, None, &|_| true).await;
    }
    let command = options.command("klog cluster rebalance", log);
    let inventory = Inventory::take(&admin).await.map_err(explain)?;
    let plan = MovePlan::rebalance(&inventory).map_err(explain_move)?;
    if plan.moves.is_empty() {
        note("the cluster is even: nothing to move");
        return command.clean_up(&admin, None).await;
    }
    command.carry_out(&admin, &plan).await
}
