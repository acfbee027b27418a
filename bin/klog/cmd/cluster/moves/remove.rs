//! `klog cluster remove`

use anyhow::Context as _;
use klog_client::{Admin, ConfigChange, ConfigOp, ConfigResource};

use super::drain::moves_off;
use super::inventory::Inventory;
use super::{MoveOptions, carry_out};
use crate::admin_args::admin;
use crate::cmd::cluster::quorum;
use crate::connect::explain;
use crate::exit::advise;
use crate::logging::{LogArgs, wants_progress};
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
    let inventory = Inventory::take(&admin).await?;
    let is_voter =
        admin.describe_quorum().await.map_err(explain)?.voters.iter().any(|it| it.id == node);
    let registered = inventory.brokers.iter().find(|broker| broker.info.id == node);
    if !is_voter && !inventory.has_broker(node) {
        let error = anyhow::anyhow!("there is no node with the id {node}");
        return Err(advise(error, "`klog cluster` shows all nodes"));
    }
    // Nothing changes unless all steps are possible.
    let mut plan = moves_off(&inventory, node)?;
    if is_voter {
        quorum::removable(&admin, node).await?;
    }
    let runs = registered.is_some_and(|broker| !broker.fenced);
    if runs && !dry_run {
        cordon(&admin, node, ConfigOp::Set).await;
    }
    let again = format!("klog cluster remove {node}{}", options.again());
    while !plan.moves.is_empty() {
        carry_out(&admin, plan, &options, wants_progress(log), again.clone()).await?;
        if dry_run {
            break;
        }
        // New topics may have got replicas meanwhile.
        plan = moves_off(&Inventory::take(&admin).await?, node)?;
    }
    if dry_run {
        let vote = if is_voter { " from the voters, and" } else { "" };
        note(format!("would remove node {node}{vote} from the cluster"));
        return Ok(());
    }
    if runs {
        // A later node may get the same id.
        cordon(&admin, node, ConfigOp::Delete).await;
    }
    if is_voter {
        let directory = quorum::removable(&admin, node).await?;
        let removed = admin.remove_voter(node, directory).await.map_err(explain);
        removed.with_context(|| format!("cannot remove node {node} from the voters"))?;
    }
    if registered.is_some() {
        let removed = admin.unregister_broker(node).await.map_err(explain);
        removed.with_context(|| format!("cannot remove the registration of node {node}"))?;
    }
    // Only controllers have such a registration, and clusters before Kafka 4.4 keep it.
    if let Err(error) = admin.unregister_controller(node).await {
        tracing::debug!(%error, "node {node} was not unregistered as a controller");
    }
    note(format!("node {node} is removed{}", if runs { ": stop it now" } else { "" }));
    Ok(())
}

/// Brokers before Kafka 4.3 know no cordons. Their new replicas are moved in a further round.
async fn cordon(admin: &Admin, node: i32, op: ConfigOp) {
    let value = matches!(op, ConfigOp::Set).then(|| "*".to_owned());
    let change = ConfigChange { name: "cordoned.log.dirs".into(), op, value };
    let changed =
        admin.alter_configs(&[(ConfigResource::Broker(Some(node)), vec![change])], false).await;
    if let Err(error) = changed.and_then(|all| all.into_iter().try_for_each(|(_, changed)| changed))
    {
        message(format!("cannot change cordoned.log.dirs of node {node}: {error}"));
    }
}
