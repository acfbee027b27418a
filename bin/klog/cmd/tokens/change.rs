//! `klog tokens renew` and `klog tokens expire`

use std::time::Duration;

use anyhow::Context as _;
use klog_client::{Admin, DelegationToken};
use klog_console::admin_args::{Change, Common, Destroy, admin};
use klog_console::exit::Hint as _;
use klog_console::output::{Outcome, local_time};
use klog_console::values;
use serde::Serialize;

use super::explain;

/// Make a token valid for longer
#[derive(clap::Args, Debug)]
#[command(after_long_help = "Examples:
  klog tokens renew 5kq0uQ7dRy2cXbLmT3vN8w
  klog tokens renew 5kq0uQ7dRy2cXbLmT3vN8w --for 2h")]
pub struct RenewArgs {
    /// The token's id
    #[arg(allow_hyphen_values = true)]
    token: String,
    /// How long it is valid from now on [default: the brokers' delegation.token.expiry.time.ms]
    #[arg(long = "for", value_name = "DURATION", value_parser = values::duration)]
    period: Option<Duration>,
    #[command(flatten)]
    change: Change,
    #[command(flatten)]
    common: Common,
}

/// Expire a token; connections that have logged in with it remain
#[derive(clap::Args, Debug)]
#[command(after_long_help = "Examples:
  klog tokens expire 5kq0uQ7dRy2cXbLmT3vN8w
  klog tokens expire 5kq0uQ7dRy2cXbLmT3vN8w --in 10m --yes")]
pub struct ExpireArgs {
    /// The token's id
    #[arg(allow_hyphen_values = true)]
    token: String,
    /// Let it expire after this time [default: at once]
    #[arg(long = "in", value_name = "DURATION", value_parser = values::duration)]
    period: Option<Duration>,
    #[command(flatten)]
    destroy: Destroy,
    #[command(flatten)]
    common: Common,
}

/// The JSON line of a change; `Outcome` adds `dry_run`.
#[derive(Serialize)]
struct TokenChange<'a> {
    token: &'a str,
    change: &'static str,
    /// `None` with `--dry-run`.
    expires: Option<i64>,
}

pub async fn renew(args: RenewArgs) -> anyhow::Result<()> {
    let admin = admin(&args.common).await?;
    let (token, id) = (find(&admin, &args.token).await?, &args.token);
    let mut expires = None;
    if !args.change.dry_run {
        let renewed = admin.renew_token(&token, args.period).await;
        expires = Some(renewed.map_err(explain).context("cannot renew the token")?.0);
    }
    Outcome::new(args.change.dry_run, args.common.format).done(
        TokenChange { token: id, change: "renew", expires },
        format!("renew token {id}"),
        format!("renewed token {id} until {}", local_time(expires)),
    )
}

pub async fn expire(args: ExpireArgs) -> anyhow::Result<()> {
    let admin = admin(&args.common).await?;
    let (token, id) = (find(&admin, &args.token).await?, &args.token);
    let (action, dry_run) =
        (format!("expire token {id} of {}", token.owner), args.destroy.change.dry_run);
    let mut expires = None;
    if !dry_run {
        args.destroy.confirm(&action).await?;
        let expired = admin.expire_token(&token, args.period).await;
        expires = Some(expired.map_err(explain).context("cannot expire the token")?.0);
    }
    let did = match args.period {
        Some(_) => format!("token {id} expires at {}", local_time(expires)),
        None => format!("expired token {id}"),
    };
    Outcome::new(dry_run, args.common.format).done(
        TokenChange { token: id, change: "expire", expires },
        action,
        did,
    )
}

async fn find(admin: &Admin, id: &str) -> anyhow::Result<DelegationToken> {
    let found =
        admin.list_tokens().await.map_err(explain)?.into_iter().find(|token| token.id == id);
    let found = found.with_context(|| format!("token {id} does not exist, or you may not see it"));
    found.hint("`klog tokens list` shows your tokens")
}
