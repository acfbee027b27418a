//! `klog users list`

use klog_console::admin_args::{Common, admin};
use klog_console::connect::explain;
use klog_console::output::{Row, Rows};
use serde::Serialize;

/// List the users that log in with SCRAM
///
/// The accounts of PLAIN are in the brokers' configuration.
#[derive(clap::Args, Debug)]
#[command(after_long_help = "Examples:
  klog users list
  klog users list --format json")]
pub struct Args {
    #[command(flatten)]
    common: Common,
}

#[derive(Serialize)]
struct ListedUser {
    user: String,
    mechanism: &'static str,
    iterations: i32,
}

impl Row for ListedUser {
    const HEADER: &'static [&'static str] = &["user", "mechanism", "iterations"];
    const NUMBERS: &'static [&'static str] = &["iterations"];
}

pub async fn run(args: Args) -> anyhow::Result<()> {
    let users = admin(&args.common).await?.list_users().await.map_err(explain)?;
    let mut rows = Rows::new(args.common.format);
    for user in users {
        let (mechanism, iterations) = (user.mechanism.name(), user.iterations);
        rows.push(ListedUser { user: user.name, mechanism, iterations })?;
    }
    rows.finish_or(|| "no users yet: `klog users create NAME` creates one".to_owned())
}
