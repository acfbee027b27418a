//! `klog quotas unset`

use anyhow::Context as _;
use klog_console::admin_args::{Change, Common, admin};
use klog_console::connect::explain;
use klog_console::exit::advise;
use klog_console::omissions;
use klog_console::output::Outcome;
use klog_quota::QuotaKey;

use super::Quota;
use super::entity::EntityArgs;
use super::set::key;

/// Remove quotas
///
/// Removes all quotas of exactly these clients, or only the named ones.
#[derive(clap::Args, Debug)]
#[command(after_long_help = "Examples:
  klog quotas unset producer_byte_rate --user alice
  klog quotas unset --user alice --client-id billing --dry-run")]
pub struct Args {
    /// The quotas [default: all]
    #[arg(value_name = "QUOTA", value_parser = key)]
    quotas: Vec<QuotaKey>,
    #[command(flatten)]
    entity: EntityArgs,
    #[command(flatten)]
    change: Change,
    #[command(flatten)]
    common: Common,
}

pub async fn run(args: Args) -> anyhow::Result<()> {
    let entity = args.entity.required()?;
    let admin = admin(&args.common).await?;
    let known = admin.list_quotas().await.map_err(explain)?;
    let is_named = |key: &String| {
        args.quotas.is_empty() || args.quotas.iter().any(|named| named.name() == *key)
    };
    let known = known.into_iter().filter(|quota| quota.entity == entity && is_named(&quota.key));
    let changes: Vec<(String, Option<f64>)> = known.map(|quota| (quota.key, None)).collect();
    if changes.is_empty() {
        let error = anyhow::anyhow!("there is no such quota for {entity}");
        return Err(advise(error, "`klog quotas list` shows all"));
    }
    for key in args.quotas.iter().filter(|key| changes.iter().all(|(set, _)| set != key.name())) {
        omissions::add(anyhow::anyhow!("there is no quota {} for {entity}", key.name()));
    }
    let dry_run = args.change.dry_run;
    let altered = admin.alter_quotas(&entity, &changes, dry_run).await.map_err(explain);
    altered.with_context(|| format!("cannot remove quotas for {entity}"))?;
    let mut outcome = Outcome::new(dry_run, args.common.format);
    for (key, _) in &changes {
        let text = format!("{key} for {entity}");
        let would = format!("remove {text}");
        outcome.done(Quota::new(&entity, key, None), would, format!("removed {text}"))?;
    }
    Ok(())
}
