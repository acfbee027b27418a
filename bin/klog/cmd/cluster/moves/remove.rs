//! `klog cluster remove`

use klog_client::{Admin, ConfigResource};
use klog_console::admin_args::admin;
use klog_console::connect::explain;
use klog_console::logging::LogArgs;
use klog_console::moves::explain_move;
use klog_console::output::{message, note};
use klog_placement::{Inventory, MovePlan, Removal};
use klog_survey::settings;

use super::{MoveOptions, cancel};
use crate::cmd::cluster::quorum;

/// Remove a node from the cluster, whether it runs or not
///
/// klog keeps new partitions away from the node, moves its replicas to the others, takes it out of
/// the quorum, and removes its registration. After an interruption, the same command continues. A
/// removed node of --peers or --join does not start again with its directory.
#[derive(clap::Args, Debug)]
#[command(after_long_help = "Examples:
  klog cluster remove 3 --dry-run
  klog cluster remove 3 --throttle 50MB")]
pub struct Args {
    /// The node's id
    #[arg(value_name = "NODE", value_parser = clap::value_parser!(i32).range(0..))]
    node: i32,
    /// Keep the node: undo moves that are not complete, and let it get new replicas again
    #[arg(long, conflicts_with = "throttle")]
    cancel: bool,
    #[command(flatten)]
    options: MoveOptions,
}

pub async fn run(Args { node, cancel, options }: Args, log: &LogArgs) -> anyhow::Result<()> {
    let (admin, dry_run) = (admin(&options.common).await?, options.change.dry_run);
    let inventory = Inventory::take(&admin).await.map_err(explain)?;
    let removal = Removal::of(&admin, &inventory, node).await.map_err(explain_move)?;
    if cancel {
        if !dry_run {
            removal.set_cordon(&admin, false).await.map_err(explain)?;
        }
        return cancel::cancel(&admin, &options, None, &|it| it.removing.contains(&node)).await;
    }
    // Nothing changes unless all steps are possible.
    let mut plan = MovePlan::remove(&inventory, node).map_err(explain_move)?;
    if removal.is_voter {
        quorum::removable(&admin, node).await?;
    }
    // Without a cordon, new replicas are moved in a further round.
    if !dry_run && let Err(error) = removal.set_cordon(&admin, true).await {
        message(format!("cannot change cordoned.log.dirs of node {node}: {error}"));
    }
    let command = options.command(&format!("klog cluster remove {node}"), log);
    while !plan.moves.is_empty() {
        command.carry_out(&admin, &plan).await?;
        if dry_run {
            break;
        }
        // New topics may have got replicas meanwhile.
        let inventory = Inventory::take(&admin).await.map_err(explain)?;
        plan = MovePlan::remove(&inventory, node).map_err(explain_move)?;
    }
    if dry_run {
        let vote = if removal.is_voter { " from the voters, and" } else { "" };
        note(format!("would remove node {node}{vote} from the cluster"));
        return Ok(());
    }
    command.clean_up(&admin, None).await?;
    let voter = if removal.is_voter { Some(quorum::removable(&admin, node).await?) } else { None };
    removal.finish(&admin, voter).await.map_err(explain_move)?;
    note(format!(
        "node {node} is removed{}",
        if removal.is_running { ": stop it now" } else { "" }
    ));
    note_default_replicas(&admin, node).await;
    Ok(())
}

/// New topics are refused while the default has more replicas than there are brokers.
async fn note_default_replicas(admin: &Admin, removed: i32) {
    const KEY: &str = "default.replication.factor";
    let mut brokers = admin.describe_brokers().await.unwrap_or_default();
    brokers.retain(|broker| broker.info.id != removed);
    let asked = brokers.iter().find(|broker| !broker.fenced);
    let asked = asked.map(|broker| ConfigResource::Broker(Some(broker.info.id)));
    for configs in settings::configs(admin, asked.into_iter()).await.into_values().flatten() {
        let replicas = settings::value(&configs, KEY).and_then(|value| value.parse().ok());
        if let Some(replicas) = replicas.filter(|replicas: &usize| *replicas > brokers.len()) {
            let left = brokers.len();
            message(format!(
                "{KEY} is {replicas}, but {left} are left of the brokers: create topics with -r {left}, or restart the nodes with --set {KEY}={left}"
            ));
        }
    }
}
