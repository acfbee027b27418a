//! `klog tokens`

mod change;
mod create;
mod list;

use clap::Subcommand;
use klog_base::ErrorCode;
use klog_client::ClientError;
use klog_console::exit::advise;

/// List, create, renew and expire delegation tokens
///
/// With a token, a job logs in as its owner without knowing the owner's password.
#[derive(clap::Args, Debug)]
#[command(after_long_help = "Examples:
  klog tokens create --max-life 12h
  klog tokens list")]
pub struct Args {
    #[command(subcommand)]
    command: Command,
}

#[derive(Subcommand, Debug)]
enum Command {
    List(list::Args),
    Create(create::Args),
    Renew(change::RenewArgs),
    Expire(change::ExpireArgs),
}

pub async fn run(args: Args) -> anyhow::Result<()> {
    match args.command {
        Command::List(args) => list::run(args).await,
        Command::Create(args) => create::run(args).await,
        Command::Renew(args) => change::renew(args).await,
        Command::Expire(args) => change::expire(args).await,
    }
}

/// Responses about tokens have no messages, so the hint names the cause.
fn explain(error: ClientError) -> anyhow::Error {
    let hint = match error.code() {
        Some(ErrorCode::DelegationTokenAuthDisabled) => {
            "tokens need delegation.token.secret.key, the same on all nodes"
        }
        Some(ErrorCode::DelegationTokenRequestNotAllowed) => {
            "log in with a password or a certificate: anonymous clients and tokens have no tokens"
        }
        Some(ErrorCode::DelegationTokenOwnerMismatch) => {
            "only a token's owner, its requester and its renewers may change it"
        }
        Some(ErrorCode::DelegationTokenAuthorizationFailed) => {
            &klog_console::connect::Login::current().grant("create-tokens", "user:User:OWNER")
        }
        Some(ErrorCode::DelegationTokenExpired) => "`klog tokens create` makes a new one",
        _ => return klog_console::connect::explain(error),
    };
    advise(error, hint)
}
