//! `klog groups`

mod change;
mod commit;
mod delete;
mod delete_offsets;
mod describe;
mod export;
mod import;
mod list;
mod members;
mod offset_line;
mod offsets;
mod refusal;
mod reset;
mod share;
mod state;

use clap::Subcommand;

use crate::admin_args;
use crate::logging::LogArgs;
use crate::named_configs;

/// List, describe, reset and delete consumer groups
#[derive(clap::Args, Debug)]
#[command(
    arg_required_else_help = true,
    disable_help_subcommand = true,
    after_long_help = "Examples:
  klog groups list --lag
  klog groups describe billing
  klog groups reset billing --topic orders --to -1h --dry-run"
)]
pub struct Args {
    #[command(subcommand)]
    command: Command,
}

#[derive(Subcommand, Debug)]
enum Command {
    List(list::Args),
    Describe(describe::Args),
    Reset(reset::Args),
    Delete(delete::Args),
    DeleteOffsets(delete_offsets::Args),
    Configs(named_configs::GroupArgs),
    Export(export::Args),
    Import(import::Args),
}

pub fn run(args: Args, log: &LogArgs) -> anyhow::Result<()> {
    admin_args::run(log, dispatch(args.command))
}

async fn dispatch(command: Command) -> anyhow::Result<()> {
    match command {
        Command::List(args) => list::run(args).await,
        Command::Describe(args) => describe::run(args).await,
        Command::Reset(args) => reset::run(args).await,
        Command::Delete(args) => delete::run(args).await,
        Command::DeleteOffsets(args) => delete_offsets::run(args).await,
        Command::Configs(args) => named_configs::of_groups(args).await,
        Command::Export(args) => export::run(args).await,
        Command::Import(args) => import::run(args).await,
    }
}
