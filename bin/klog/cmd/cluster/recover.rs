//! `klog cluster recover`

use std::path::PathBuf;
use std::time::Duration;

use anyhow::anyhow;
use klog_base::quoted;
use klog_console::admin_args::Destroy;
use klog_console::exit::{advise, usage};
use klog_console::output::{message, note};
use klog_console::{tunnel, values};
use klog_log::LogDirError;
use klog_net::{Dialer, TunnelFault};
use klog_os::Os;
use klog_quorum::{Survivor, SurvivorError};
use tokio::time::timeout;

const TIMEOUT: Duration = Duration::from_secs(2);

/// Make a stopped controller the only one, after most others are lost for good
///
/// Stop all controllers first. If several are left, select the one whose metadata log ends last:
/// --dry-run shows it. Changes of topics, configs and users that only the others knew are lost. The
/// command touches no partition, and keeps a copy of the metadata log. Controllers that return later
/// follow this one, or stop if they know more. Run it on one node only.
#[derive(clap::Args, Debug)]
#[command(after_long_help = "Examples:
  klog cluster recover --data-dir /var/lib/klog --dry-run
  klog cluster recover --data-dir /var/lib/klog --yes
  klog cluster recover --data-dir /restored/klog --as-copy --yes
  klog cluster recover --data-dir /mnt/new/klog --moved")]
pub struct Args {
    /// The directory with the controller's metadata log
    #[arg(long, value_name = "DIR")]
    data_dir: PathBuf,
    /// Make restored directories a cluster of their own, which can run beside the original
    ///
    /// The copy gets a new cluster id, calls only the addresses that its nodes are given, and only reads
    /// the original's bucket. Run this on one restored controller, and start that one first: the other
    /// restored nodes join it.
    #[arg(long)]
    as_copy: bool,
    /// Confirm that this copied directory is the only one, and has not lost anything
    ///
    /// The controller then votes without waiting for all others. Never use this for a backup.
    #[arg(long, conflicts_with = "as_copy")]
    moved: bool,
    /// Also look for running controllers through klog.proxy or klog.address.map
    #[arg(short = 'X', long = "property", value_name = "KEY=VALUE", value_parser = values::key_value, conflicts_with_all = ["as_copy", "moved"])]
    properties: Vec<(String, String)>,
    #[command(flatten)]
    destroy: Destroy,
}

pub async fn run(args: Args) -> anyhow::Result<()> {
    if !args.properties.iter().all(|(name, _)| tunnel::is_property(name)) {
        return Err(usage("-X takes only klog.proxy and klog.address.map in this command"));
    }
    let dialer = tunnel::dialer(&args.properties)?;
    let survivor = match Survivor::open(&Os::real(), &args.data_dir) {
        Err(SurvivorError::Empty(_)) if args.as_copy => return mark_broker(&args),
        opened => opened.map_err(explain)?,
    };
    let (node, end, cluster) = (survivor.node(), survivor.end, survivor.cluster_id());
    message(format!("node {node} of cluster {cluster} has the metadata up to offset {end}"));
    match args {
        Args { as_copy: true, .. } => become_copy(survivor, &args).await,
        Args { moved: true, .. } => confirm_move(&survivor, &args),
        _ => take_over(survivor, &args, &dialer).await,
    }
}

fn explain(error: SurvivorError) -> anyhow::Error {
    match error {
        SurvivorError::Dir(LogDirError::InUse { .. }) => advise(error, "stop the node first"),
        SurvivorError::Empty(_) => advise(error, "--data-dir takes the directory of a controller"),
        error => error.into(),
    }
}

async fn become_copy(survivor: Survivor, args: &Args) -> anyhow::Result<()> {
    let (folder, original) = (quoted(&args.data_dir), survivor.cluster_id().to_owned());
    let action = format!("take {folder} out of cluster {original} for good, as a copy of it");
    if !survivor.memory()?.is_copy() {
        message(format!("{folder} does not look like a copy: it may be the original"));
    }
    if args.destroy.change.dry_run {
        message(format!("would {action}"));
        return Ok(());
    }
    args.destroy.confirm(&action).await?;
    let copy = survivor.become_copy()?;
    message(format!("{folder} is the first node of cluster {copy}, a copy of {original}"));
    note("start it, then the other restored nodes, and give them only each other's addresses");
    Ok(())
}

/// The files of a snapshot of a block device do not show that they are copies.
fn mark_broker(args: &Args) -> anyhow::Result<()> {
    let folder = quoted(&args.data_dir);
    if args.destroy.change.dry_run {
        message(format!("would let {folder} join a copy of its cluster"));
        return Ok(());
    }
    Survivor::mark_broker_as_copy(&Os::real(), &args.data_dir).map_err(explain)?;
    message(format!("{folder} has no metadata log; it may join a copy of its cluster"));
    Ok(())
}

fn confirm_move(survivor: &Survivor, args: &Args) -> anyhow::Result<()> {
    let (folder, mut memory) = (quoted(&args.data_dir), survivor.memory()?);
    if !memory.is_copy() || memory.is_recovered() {
        note(format!("{folder} votes already: nothing to do"));
    } else if args.destroy.change.dry_run {
        message(format!("would take {folder} for the original"));
    } else {
        memory.confirm();
        anyhow::ensure!(!survivor.memory()?.is_copy(), "cannot write to {folder}");
        message(format!("{folder} counts as the original; never start the old directory again"));
    }
    Ok(())
}

/// Whether a controller accepts a connection, directly or through the tunnel. A proxy that is down
/// or refuses this client proves nothing about the controller.
async fn answers(dialer: &Dialer, address: &str) -> anyhow::Result<bool> {
    if !dialer.is_direct(address) {
        match timeout(TIMEOUT, dialer.connect(address)).await {
            Ok(Ok(_)) => return Ok(true),
            Ok(Err(cause)) if TunnelFault::of(&cause).is_none_or(|it| it == TunnelFault::Proxy) => {
                anyhow::bail!("cannot determine whether a controller runs at {address}: {cause}");
            }
            Ok(Err(_)) | Err(_) => {}
        }
    }
    Ok(matches!(timeout(TIMEOUT, Dialer::default().connect(address)).await, Ok(Ok(_))))
}

async fn take_over(survivor: Survivor, args: &Args, dialer: &Dialer) -> anyhow::Result<()> {
    let node = survivor.node();
    if survivor.others.is_empty() {
        // The files of a rolled back block device do not show that they are copies.
        let dry_run = args.destroy.change.dry_run;
        if !dry_run {
            survivor.memory()?.set_recovered()?;
        }
        let begins = if dry_run { "would begin" } else { "begins" };
        note(format!(
            "node {node} is the only voter already; its next start {begins} a generation"
        ));
        return Ok(());
    }
    for (other, addresses) in &survivor.others {
        for address in addresses {
            if answers(dialer, address).await? {
                let error = anyhow!("controller {other} still answers at {address}");
                return Err(advise(
                    error,
                    "a majority of the controllers needs no recovery: start this node. Else stop all of them. To try a backup beside them, add --as-copy",
                ));
            }
        }
    }
    let others: Vec<String> = survivor.others.iter().map(|(id, _)| id.to_string()).collect();
    let action = format!(
        "make node {node} the only voter, and give up the metadata that only {} had",
        others.join(", ")
    );
    if args.destroy.change.dry_run {
        message(format!("would {action}"));
        return Ok(());
    }
    args.destroy.confirm(&action).await?;
    let copy = survivor.take_over()?;
    message(format!("node {node} is the only voter; {} has its old metadata log", quoted(&copy)));
    note(
        "start it, then the others; `klog cluster` then shows the partitions that need an election",
    );
    Ok(())
}
