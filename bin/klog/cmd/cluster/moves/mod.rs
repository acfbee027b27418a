//! Moves replicas between brokers: `klog cluster move`, `drain`, `rebalance` and `remove`.

mod cancel;
mod copied;
mod dirs;
mod drain;
mod execute;
mod inventory;
mod plan;
mod rebalance;
mod remove;
mod resize;
mod throttle;
mod topic;

use klog_client::Admin;

pub use self::drain::{Args as DrainArgs, run as drain};
use self::execute::Execution;
use self::plan::Plan;
pub use self::rebalance::{Args as RebalanceArgs, run as rebalance};
pub use self::remove::{Args as RemoveArgs, run as remove};
pub use self::resize::resize;
pub use self::topic::{Args as MoveArgs, run as move_topic};
use crate::admin_args::{Change, Common};
use crate::values;

/// Options of all these commands.
#[derive(clap::Args, Debug)]
struct MoveOptions {
    /// Throttle replication to this rate, in bytes per second, from and to each node: 10MB, 64MiB
    ///
    /// The limit applies until all of the partitions have moved. In-sync replicas have no limit.
    #[arg(long, value_name = "SIZE", value_parser = rate)]
    throttle: Option<u64>,
    #[command(flatten)]
    change: Change,
    #[command(flatten)]
    common: Common,
}

impl MoveOptions {
    /// The options that a repeated command needs.
    fn again(&self) -> String {
        self.throttle.map_or(String::new(), |rate| format!(" --throttle {rate}"))
    }
}

fn rate(text: &str) -> Result<u64, String> {
    match values::size(text)? {
        0 => Err("nothing would be copied".to_owned()),
        rate => Ok(rate),
    }
}

/// Shows a plan, carries it out, and waits until it is done. `again` is the command that continues after
/// an interruption.
async fn carry_out(
    admin: &Admin,
    plan: Plan,
    options: &MoveOptions,
    shows_progress: bool,
    again: String,
) -> anyhow::Result<()> {
    plan.print(options.change.dry_run, options.common.format)?;
    if options.change.dry_run {
        return Ok(());
    }
    Execution { admin, plan, throttle: options.throttle, shows_progress, again }.run().await
}
