//! `klog cluster recover`

use std::path::PathBuf;
use std::time::Duration;

use anyhow::anyhow;
use klog_base::quoted;
use klog_log::LogDirError;
use klog_os::Os;
use klog_quorum::{Survivor, SurvivorError};
use tokio::net::TcpStream;

use crate::admin_args::Destroy;
use crate::exit::advise;
use crate::output::{message, note};

const TIMEOUT: Duration = Duration::from_secs(2);

/// Make a stopped controller the only one, after most others are lost for good
///
/// Stop all controllers first. If several are left, select the one whose metadata log ends last:
/// --dry-run shows it. Changes of topics, configs and users that only the others knew are lost. The
/// command touches no partition, and keeps a copy of the metadata log. Controllers that return later
/// follow this one, or stop if they know more.
#[derive(clap::Args, Debug)]
#[command(after_long_help = "Examples:
  klog cluster recover --data-dir /var/lib/klog --dry-run
  klog cluster recover --data-dir /var/lib/klog --yes")]
pub struct Args {
    /// The directory with the controller's metadata log
    #[arg(long, value_name = "DIR")]
    data_dir: PathBuf,
    #[command(flatten)]
    destroy: Destroy,
}

pub async fn run(args: Args) -> anyhow::Result<()> {
    let survivor = Survivor::open(&Os::real(), &args.data_dir).map_err(|error| match error {
        SurvivorError::Dir(LogDirError::InUse { .. }) => advise(error, "stop the node first"),
        SurvivorError::Empty(_) => advise(error, "--data-dir takes the directory of a controller"),
        error => error.into(),
    })?;
    let (node, end) = (survivor.node(), survivor.end);
    message(format!(
        "node {node} of cluster {} has the metadata up to offset {end}",
        survivor.cluster_id
    ));
    if survivor.others.is_empty() {
        note(format!("node {node} is the only voter already: nothing to do"));
        return Ok(());
    }
    for (other, addresses) in &survivor.others {
        for address in addresses {
            if let Ok(Ok(_)) = tokio::time::timeout(TIMEOUT, TcpStream::connect(address)).await {
                let error = anyhow!("controller {other} still answers at {address}");
                return Err(advise(
                    error,
                    "a majority of the controllers needs no recovery: start this node. Else stop all of them",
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
