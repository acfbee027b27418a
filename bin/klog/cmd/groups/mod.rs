//! `klog groups`

mod change;
mod commit;
mod delete;
mod delete_offsets;
mod describe;
mod export;
mod import;
mod list;
mod matching;
mod members;
mod offset_csv;
mod offset_line;
mod offsets;
mod refusal;
mod reset;
mod share;
mod state;

use clap::Subcommand;
use klog_client::Admin;
use klog_console::{cluster, named_configs};

/// List, describe, reset and delete consumer groups
#[derive(clap::Args, Debug)]
#[command(after_long_help = "Examples:
  klog groups list --lag
  klog groups describe billing
  klog groups reset billing --topic orders --to -1h --dry-run")]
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

pub async fn run(args: Args) -> anyhow::Result<()> {
    match args.command {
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

/// The answer to a question about all groups if the cluster lists none.
async fn none_seen(admin: &Admin) -> &'static str {
    if cluster::is_restricted(admin).await {
        return "no groups that this user may describe";
    }
    "no groups yet: `klog consume TOPIC -g GROUP` creates one"
}
