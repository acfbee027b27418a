//! `klog cluster quorum`

mod change;
mod list;

pub use self::change::removable;

use clap::ValueEnum;
use klog_client::{Admin, ClientError, ConnectionError, QuorumDescription};
use klog_console::admin_args::{Change, Common, admin};
use klog_console::connect::explain;
use klog_console::exit::{Hint as _, advise, usage};

use self::change::Voter;

/// Show the controllers; add or remove one
///
/// Without arguments, klog lists the nodes that read the metadata log, and how far each of them is
/// behind. The voters are the controllers that elect the active one.
#[derive(clap::Args, Debug)]
#[command(
    after_long_help = "A controller can be added while it runs as an observer. With controller.quorum.auto.join.enable=true
it adds itself. Stop a removed controller, or set this to false: else it comes back.

Examples:
  klog cluster quorum
  klog cluster quorum add 4@node4:9093
  klog cluster quorum remove 2 --dry-run"
)]
pub struct Args {
    /// What to change
    #[arg(value_enum, requires = "node", hide_possible_values = true, value_name = "add|remove")]
    action: Option<Action>,
    /// The controller's node id, or ID@HOST:PORT with its listener for controllers
    ///
    /// `add` needs the address if the active controller does not know it.
    #[arg(value_name = "NODE", value_parser = change::voter)]
    node: Option<Voter>,
    #[command(flatten)]
    change: Change,
    #[command(flatten)]
    common: Common,
}

#[derive(ValueEnum, Debug, Clone, Copy, PartialEq, Eq)]
enum Action {
    /// Make a running controller a voter
    Add,
    /// Take the vote of a controller away
    Remove,
}

pub async fn run(args: Args) -> anyhow::Result<()> {
    let admin = admin(&args.common).await?;
    let dry_run = args.change.dry_run;
    match (args.action, &args.node) {
        (Some(Action::Add), Some(node)) => {
            change::add(&admin, node, dry_run, args.common.format).await
        }
        (Some(Action::Remove), Some(node)) => {
            change::remove(&admin, node.id, dry_run, args.common.format).await
        }
        _ if dry_run => {
            Err(usage("nothing to change")).hint("`klog cluster quorum remove NODE --dry-run`")
        }
        _ => list::run(&admin, args.common.format).await,
    }
}

async fn describe(admin: &Admin) -> anyhow::Result<QuorumDescription> {
    admin.describe_quorum().await.map_err(|error| match error {
        ClientError::Connection(ConnectionError::Unsupported { .. }) => advise(
            error,
            "a cluster with ZooKeeper has no quorum, and a managed one does not offer this API: see `klog cluster`",
        ),
        error => explain(error),
    })
}
