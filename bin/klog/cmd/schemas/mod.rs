//! `klog schemas`

mod config;
mod delete;
mod read;
mod submit;
mod takeover;

use clap::Subcommand;
use klog_console::output::ListFormat;
use klog_console::schemas::{RegistryOnlyArgs, no_registry};
use klog_registry::client::RegistryClient;

/// List, register and check the schemas in a schema registry
///
/// Works with every registry that has Confluent's REST API.
#[derive(clap::Args, Debug)]
#[command(after_long_help = "Examples:
  klog schemas register orders-value order.avsc --registry http://127.0.0.1:8081
  klog schemas list --profile production")]
pub struct Args {
    #[command(subcommand)]
    command: Command,
}

#[derive(Subcommand, Debug)]
enum Command {
    List(read::ListArgs),
    Get(read::GetArgs),
    Register(submit::RegisterArgs),
    Check(submit::CheckArgs),
    Delete(delete::Args),
    Config(config::Args),
    CheckTakeover(takeover::Args),
}

/// Options of every subcommand.
#[derive(clap::Args, Debug)]
struct Common {
    /// How to print the result
    #[arg(long, value_enum, default_value = "table", display_order = 700)]
    format: ListFormat,
    #[command(flatten)]
    connection: RegistryOnlyArgs,
}

impl Common {
    fn registry(&self) -> anyhow::Result<RegistryClient> {
        self.connection.client()?.ok_or_else(|| no_registry("this command"))
    }
}

pub async fn run(args: Args) -> anyhow::Result<()> {
    match args.command {
        Command::List(args) => read::list(args).await,
        Command::Get(args) => read::get(args).await,
        Command::Register(args) => submit::register(args).await,
        Command::Check(args) => submit::check(args).await,
        Command::Delete(args) => delete::run(args).await,
        Command::Config(args) => config::run(args).await,
        Command::CheckTakeover(args) => takeover::run(args).await,
    }
}
