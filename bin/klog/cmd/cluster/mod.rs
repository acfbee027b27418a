//! `klog cluster`

mod can_stop;
mod configs;
mod disks;
mod elect;
mod features;
mod moves;
mod quorum;
mod recover;
mod scrub;
mod status;

use std::time::Duration;

use clap::Subcommand;
use klog_console::admin_args::Common;
use klog_console::logging::LogArgs;
use klog_console::{named_configs, values};

/// Show the state of the cluster; change its nodes and settings
///
/// Without a command, klog shows the nodes, the active controller, and partitions that lack a leader
/// or a replica. The exit code is 1 if anything is wrong.
#[derive(clap::Args, Debug)]
#[command(args_conflicts_with_subcommands = true, after_long_help = status::HELP)]
pub struct Args {
    #[command(subcommand)]
    command: Option<Command>,
    /// Wait until nothing is wrong, for example between two restarts [default: 10m]
    #[arg(long, value_name = "DURATION", num_args = 0..=1, default_missing_value = "10m", value_parser = values::duration)]
    wait: Option<Duration>,
    /// Check that the quorum and all partitions survive a stop of this node now
    ///
    /// Otherwise klog lists what would stop, and the exit code is 1. With --wait, it waits until the node
    /// can stop.
    #[arg(long, value_name = "NODE", value_parser = clap::value_parser!(i32).range(0..))]
    can_stop: Option<i32>,
    #[command(flatten)]
    common: Common,
}

#[derive(Subcommand, Debug)]
enum Command {
    Configs(configs::Args),
    Features(features::Args),
    Quorum(quorum::Args),
    Move(moves::MoveArgs),
    Drain(moves::DrainArgs),
    Rebalance(moves::RebalanceArgs),
    Remove(moves::RemoveArgs),
    Elect(elect::Args),
    Recover(recover::Args),
    Disks(disks::Args),
    Telemetry(named_configs::TelemetryArgs),
    Scrub(scrub::Args),
}

pub async fn run(args: Args, log: &LogArgs) -> anyhow::Result<()> {
    match args.command {
        None => match args.can_stop {
            Some(node) => can_stop::run(&args.common, node, args.wait).await,
            None => status::run(&args.common, args.wait).await,
        },
        Some(Command::Configs(args)) => configs::run(args).await,
        Some(Command::Features(args)) => features::run(args).await,
        Some(Command::Quorum(args)) => quorum::run(args).await,
        Some(Command::Move(args)) => moves::move_topic(args, log).await,
        Some(Command::Drain(args)) => moves::drain(args, log).await,
        Some(Command::Rebalance(args)) => moves::rebalance(args, log).await,
        Some(Command::Remove(args)) => moves::remove(args, log).await,
        Some(Command::Elect(args)) => elect::run(args).await,
        Some(Command::Recover(args)) => recover::run(args).await,
        Some(Command::Disks(args)) => disks::run(args).await,
        Some(Command::Telemetry(args)) => named_configs::of_subscriptions(args).await,
        Some(Command::Scrub(args)) => scrub::run(args, log).await,
    }
}
