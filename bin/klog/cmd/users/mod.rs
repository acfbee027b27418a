//! `klog users`

mod create;
mod delete;
mod list;
mod password;

use clap::Subcommand;
use klog_client::SaslMechanism;
use serde::Serialize;

/// List, create and delete the users that log in with SCRAM
#[derive(clap::Args, Debug)]
#[command(after_long_help = "Examples:
  klog users create alice
  klog users list")]
pub struct Args {
    #[command(subcommand)]
    command: Command,
}

#[derive(Subcommand, Debug)]
enum Command {
    List(list::Args),
    Create(create::Args),
    Delete(delete::Args),
}

pub async fn run(args: Args) -> anyhow::Result<()> {
    match args.command {
        Command::List(args) => list::run(args).await,
        Command::Create(args) => create::run(args).await,
        Command::Delete(args) => delete::run(args).await,
    }
}

/// The JSON line of a change; `Outcome` adds `dry_run`.
#[derive(Serialize)]
struct UserChange<'a> {
    user: &'a str,
    mechanism: &'static str,
    /// `create`, `replace` or `delete`.
    change: &'static str,
}

/// The mechanisms with users in the metadata.
const MECHANISMS: [SaslMechanism; 2] = [SaslMechanism::ScramSha256, SaslMechanism::ScramSha512];

/// Parses a mechanism, for example `SCRAM-SHA-512`.
fn mechanism(text: &str) -> Result<SaslMechanism, String> {
    let known = MECHANISMS.into_iter().find(|one| one.name().eq_ignore_ascii_case(text));
    known.ok_or_else(|| "must be SCRAM-SHA-256 or SCRAM-SHA-512".to_owned())
}
