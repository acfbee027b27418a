//! `klog cluster remove`

use klog_client::Admin;
use klog_placement::{Inventory, MovePlan, Removal};

use super::MoveOptions;
use crate::admin_args::admin;
use crate::cmd::cluster::quorum;
use crate::connect::explain;
use crate::logging::LogArgs;
use crate::moves::explain_move;
use crate::output::{message, note};

/// Remove a node from the cluster, whether it runs or not
///
/// klog keeps new partitions away from the node, moves its replicas to the others, takes its vote among
/// the controllers, and removes its registration. After an interruption, the same command goes on.
#[derive(clap::Args, Debug)]
#[command(after_long_help = "Examples:
  klog cluster remove 3 --dry-run
  klog cluster remove 3 --throttle 50MB")]
pub struct Args {
    /// The node's id
    #[arg(value_name = "NODE", value_parser = clap::value_parser!(i32).range(0..))]
    node: i32,
    #[command(flatten)]
    options: MoveOptions,
}

pub async fn run(Args { node, options }: Args, log: &LogArgs) -> anyhow::Result<()> {
    let (admin, dry_run) = (admin(&options.common).await?, options.change.dry_run);
    let inventory = Inventory::take(&admin).await.map_err(explain)?;
    let removal = Removal::of(&admin, &inventory, node).await.map_err(explain_move)?;
    // Nothing changes unless all steps are possible.
    let mut plan = MovePlan::drain(&inventory, node).map_err(explain_move)?;
    if removal.is_voter {
        quorum::removable(&admin, node).await?;
    }
    if !dry_run {
        set_cordon(&admin, &removal, true).await;
    }
    let command = options.command(&format!("klog cluster remove {node}"), log);
    while !plan.moves.is_empty() {
        command.carry_out(&admin, &plan).await?;
        if dry_run {
            break;
        }
        // New topics may have got replicas meanwhile.
        let inventory = Inventory::take(&admin).await.map_err(explain)?;
        plan = MovePlan::drain(&inventory, node).map_err(explain_move)?;
    }
    if dry_run {
        let vote = if removal.is_voter { " from the voters, and" } else { "" };
        note(format!("would remove node {node}{vote} from the cluster"));
        return Ok(());
    }
    // A later node may get the same id.
    set_cordon(&admin, &removal, false).await;
    let voter = if removal.is_voter { Some(quorum::removable(&admin, node).await?) } else { None };
    removal.finish(&admin, voter).await.map_err(explain_move)?;
    note(format!(
        "node {node} is removed{}",
        if removal.is_running { ": stop it now" } else { "" }
    ));
    Ok(())
}

/// A failure is no error: without a cordon, new replicas are moved in a further round.
async fn set_cordon(admin: &Admin, removal: &Removal, is_cordoned: bool) {
    if let Err(error) = removal.set_cordon(admin, is_cordoned).await {
        message(format!("cannot change cordoned.log.dirs of node {}: {error}", removal.node));
    }
}
