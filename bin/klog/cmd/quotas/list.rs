//! `klog quotas list`

use klog_console::admin_args::{Common, admin};
use klog_console::connect::explain;
use klog_console::output::Rows;

use super::Quota;
use super::entity::EntityArgs;

/// List quotas
///
/// Several quotas may match a client. The broker uses the first one that exists: user and client id, user
/// and each client id, user; the same for each user; client id, each client id.
#[derive(clap::Args, Debug)]
#[command(after_long_help = "Examples:
  klog quotas list
  klog quotas list --user alice
  klog quotas list --format json")]
pub struct Args {
    #[command(flatten)]
    entity: EntityArgs,
    #[command(flatten)]
    common: Common,
}

pub async fn run(args: Args) -> anyhow::Result<()> {
    let wanted = args.entity.entity();
    let quotas = admin(&args.common).await?.list_quotas().await.map_err(explain)?;
    let mut rows = Rows::new(args.common.format);
    for quota in quotas {
        let pairs = quota.entity.pairs();
        if wanted.iter().flat_map(|wanted| wanted.pairs()).all(|pair| pairs.contains(&pair)) {
            rows.push(Quota::new(&quota.entity, &quota.key, Some(quota.value)))?;
        }
    }
    rows.finish_or(|| match wanted {
        None => "no quotas yet: `klog quotas set` sets one".to_owned(),
        Some(wanted) => format!("no quotas for {wanted}: `klog quotas list` shows all"),
    })
}
