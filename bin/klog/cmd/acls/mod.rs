//! `klog acls`

mod create;
mod delete;
mod explain;
mod list;
mod rule;

use clap::Subcommand;

/// List, create and delete ACLs, and explain what a user may do
#[derive(clap::Args, Debug)]
#[command(after_long_help = "Examples:
  klog acls create --allow User:alice --do read --on topic:orders --on 'group:billing-*'
  klog acls explain User:alice write topic:orders")]
pub struct Args {
    #[command(subcommand)]
    command: Command,
}

#[derive(Subcommand, Debug)]
enum Command {
    List(list::Args),
    Create(create::Args),
    Delete(delete::Args),
    Explain(explain::Args),
}

pub async fn run(args: Args) -> anyhow::Result<()> {
    match args.command {
        Command::List(args) => list::run(args).await,
        Command::Create(args) => create::run(args).await,
        Command::Delete(args) => delete::run(args).await,
        Command::Explain(args) => explain::run(args).await,
    }
}
