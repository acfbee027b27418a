//! `klog transactions`

mod abort;
mod change;
mod describe;
mod hanging;
mod list;

use clap::Subcommand;

/// List, describe and abort transactions, and find hanging ones
#[derive(clap::Args, Debug)]
#[command(after_long_help = "Examples:
  klog transactions list --state Ongoing
  klog transactions hanging --topic orders")]
pub struct Args {
    #[command(subcommand)]
    command: Command,
}

#[derive(Subcommand, Debug)]
enum Command {
    List(list::Args),
    Describe(describe::Args),
    Hanging(hanging::Args),
    Abort(abort::Args),
}

pub async fn run(args: Args) -> anyhow::Result<()> {
    match args.command {
        Command::List(args) => list::run(args).await,
        Command::Describe(args) => describe::run(args).await,
        Command::Hanging(args) => hanging::run(args).await,
        Command::Abort(args) => abort::run(args).await,
    }
}
