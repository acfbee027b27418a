//! `klog cluster drain`

use klog_client::{Admin, Reassignment};
use klog_console::admin_args::admin;
use klog_console::exit::advise;
use klog_console::logging::LogArgs;
use klog_console::moves::explain_move;
use klog_console::output::{count, note};
use klog_placement::{Inventory, MoveError, MovePlan};

use super::{MoveOptions, cancel};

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
        return cancel::cancel(&admin, options, None, &leaves).await;
    }
    let plan = plan(&admin, node).await.map_err(explain_move)?;
    let command = options.command(&format!("klog cluster drain {node}"), log);
    if plan.moves.is_empty() {
        note(format!("node {node} has no replicas"));
        return command.clean_up(&admin, None).await;
    }
    command.carry_out(&admin, &plan).await?;
    if options.change.dry_run {
        return Ok(());
    }
    let left = self::plan(&admin, node).await.map_err(explain_move)?.moves.len();
    if left > 0 {
        let error = anyhow::anyhow!("node {node} has got {} meanwhile", count(left, "new replica"));
        let hint = format!(
            "`klog cluster configs --node {node} -c 'cordoned.log.dirs=*'` keeps new ones away; then drain it again"
        );
        return Err(advise(error, hint));
    }
    note(format!("node {node} has no replicas left"));
    Ok(())
}

async fn plan(admin: &Admin, node: i32) -> Result<MovePlan, MoveError> {
    let inventory = Inventory::take(admin).await?;
    if !inventory.has_broker(node) {
        return Err(MoveError::UnknownBroker { id: node });
    }
    MovePlan::drain(&inventory, node)
}
