//! `klog tokens create`

use std::time::Duration;

use anyhow::Context as _;
use klog_apply::acl_syntax::principal;
use klog_auth::Principal;
use klog_console::admin_args::{Change, Common, admin};
use klog_console::output::{ListFormat, Outcome, Stdout, local_time, note};
use klog_console::values;
use serde::Serialize;

use super::explain;
use super::list::ListedToken;

/// Create a token, and print the client properties that log in with it
///
/// The properties contain the token's password. Add bootstrap.servers and security.protocol.
#[derive(clap::Args, Debug)]
#[command(after_long_help = "Examples:
  klog tokens create > job.properties
  klog tokens create --owner User:etl --renewer User:scheduler --max-life 12h --format json")]
pub struct Args {
    /// The user that the token logs in as [default: you]
    #[arg(long, value_name = "PRINCIPAL", value_parser = principal)]
    owner: Option<Principal>,
    /// Another user that may renew the token; may be given more than once
    #[arg(long = "renewer", value_name = "PRINCIPAL", value_parser = principal)]
    renewers: Vec<Principal>,
    /// How long the token can be renewed [default: as long as the brokers allow]
    #[arg(long, value_name = "DURATION", value_parser = values::duration)]
    max_life: Option<Duration>,
    #[command(flatten)]
    change: Change,
    #[command(flatten)]
    common: Common,
}

#[derive(Serialize)]
struct CreatedToken<'a> {
    #[serde(flatten)]
    token: ListedToken,
    password: &'a str,
}

pub async fn run(args: Args) -> anyhow::Result<()> {
    let mut outcome = Outcome::new(args.change.dry_run, args.common.format);
    if args.change.dry_run {
        let owner = args.owner.as_ref().map(ToString::to_string);
        let would = format!("create a token for {}", owner.as_deref().unwrap_or("your user"));
        return outcome.done(serde_json::json!({ "owner": owner }), would, String::new());
    }
    let admin = admin(&args.common).await?;
    let created = admin.create_token(args.owner.as_ref(), &args.renewers, args.max_life).await;
    let token = created.map_err(explain).context("cannot create the token")?;
    let (id, password) = (&token.id, token.password());
    let password = password.expose();
    if args.common.format == ListFormat::Json {
        let created = CreatedToken { token: (&token).into(), password };
        return outcome.done(created, String::new(), String::new());
    }
    note(format!(
        "created token {id} for {}; it expires at {}",
        token.owner,
        local_time(Some(token.expires.0))
    ));
    let properties = format!(
        "sasl.mechanism=SCRAM-SHA-256\nsasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required \
         username=\"{id}\" password=\"{password}\" tokenauth=\"true\";\n"
    );
    Stdout::new().print(properties)
}
