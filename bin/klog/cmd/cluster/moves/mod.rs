//! Moves replicas between brokers: `klog cluster move`, `drain`, `rebalance` and `remove`.

mod cancel;
mod dirs;
mod drain;
mod rebalance;
mod remove;
mod topic;

pub use self::drain::{Args as DrainArgs, run as drain};
pub use self::rebalance::{Args as RebalanceArgs, run as rebalance};
pub use self::remove::{Args as RemoveArgs, run as remove};
pub use self::topic::{Args as MoveArgs, run as move_topic};
use klog_console::admin_args::{Change, Common};
use klog_console::logging::{LogArgs, wants_progress};
use klog_console::moves::MoveCommand;
use klog_console::values;

/// Options of all these commands.
#[derive(clap::Args, Debug)]
struct MoveOptions {
    /// Throttle replication to this rate, in bytes per second, from and to each node: 10MB, 64MiB
    ///
    /// The limit applies until all of the partitions have moved. In-sync replicas have no limit.
    #[arg(long, value_name = "SIZE", value_parser = values::rate)]
    throttle: Option<u64>,
    #[command(flatten)]
    change: Change,
    #[command(flatten)]
    common: Common,
}

impl MoveOptions {
    /// `words` are the command line without these options.
    fn command(&self, words: &str, log: &LogArgs) -> MoveCommand {
        let throttle = self.throttle.map_or(String::new(), |rate| format!(" --throttle {rate}"));
        MoveCommand {
            dry_run: self.change.dry_run,
            format: self.common.format,
            throttle: self.throttle,
            shows_progress: wants_progress(log),
            timeout: self.common.client.timeout,
            again: format!("{words}{throttle}"),
            undo: format!("{} --cancel", words.split(" --").next().unwrap_or(words)),
        }
    }
}
