//! `klog tokens list`

use klog_client::DelegationToken;
use klog_console::admin_args::{Common, admin};
use klog_console::output::{Row, Rows, local_time};
use serde::Serialize;

use super::explain;

/// List the tokens that you may see, without their passwords
#[derive(clap::Args, Debug)]
#[command(after_long_help = "Examples:
  klog tokens list
  klog tokens list --format json")]
pub struct Args {
    #[command(flatten)]
    common: Common,
}

/// Times are in ms since 1970.
#[derive(Serialize)]
pub struct ListedToken {
    token: String,
    owner: String,
    renewers: Vec<String>,
    issued: i64,
    expires: i64,
    renewable_until: i64,
}

impl From<&DelegationToken> for ListedToken {
    fn from(token: &DelegationToken) -> ListedToken {
        ListedToken {
            token: token.id.clone(),
            owner: token.owner.to_string(),
            renewers: token.renewers.iter().map(ToString::to_string).collect(),
            issued: token.issued.0,
            expires: token.expires.0,
            renewable_until: token.renewable_until.0,
        }
    }
}

impl Row for ListedToken {
    const HEADER: &'static [&'static str] =
        &["token", "owner", "expires", "renewable until", "renewers"];
    const WIDE_ONLY: &'static [&'static str] = &["renewers", "renewable until"];

    fn cells(&self) -> Vec<String> {
        let [expires, until] = [self.expires, self.renewable_until].map(|ms| local_time(Some(ms)));
        let renewers = if self.renewers.is_empty() { "-".into() } else { self.renewers.join(" ") };
        vec![self.token.clone(), self.owner.clone(), expires, until, renewers]
    }
}

pub async fn run(args: Args) -> anyhow::Result<()> {
    let tokens = admin(&args.common).await?.list_tokens().await.map_err(explain)?;
    Rows::of(args.common.format, tokens.iter().map(ListedToken::from))?
        .finish_or(|| "no tokens yet: `klog tokens create` creates one".to_owned())
}
