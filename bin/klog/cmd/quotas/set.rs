//! `klog quotas set`

use anyhow::Context as _;
use klog_config::nearest;
use klog_console::admin_args::{Change, Common, admin};
use klog_console::connect::explain;
use klog_console::output::Outcome;
use klog_console::values;
use klog_quota::QuotaKey;

use super::Quota;
use super::entity::EntityArgs;

/// Set quotas
///
/// Each broker grants its clients the whole limit. All clients of a user share the user's limit.
#[derive(clap::Args, Debug)]
#[command(after_long_help = "Examples:
  klog quotas set producer_byte_rate=1MiB consumer_byte_rate=2MiB --user alice
  klog quotas set request_percentage=50 --user-defaults
  klog quotas set connection_creation_rate=10 --ip-defaults")]
pub struct Args {
    /// The quotas; `klog quotas --help` lists them
    #[arg(required = true, value_name = "QUOTA=VALUE", value_parser = quota)]
    quotas: Vec<(QuotaKey, f64)>,
    #[command(flatten)]
    entity: EntityArgs,
    #[command(flatten)]
    change: Change,
    #[command(flatten)]
    common: Common,
}

pub async fn run(args: Args) -> anyhow::Result<()> {
    let entity = args.entity.required()?;
    let changes: Vec<(String, Option<f64>)> =
        args.quotas.iter().map(|(key, value)| (key.name().to_owned(), Some(*value))).collect();
    let admin = admin(&args.common).await?;
    let dry_run = args.change.dry_run;
    let altered = admin.alter_quotas(&entity, &changes, dry_run).await.map_err(explain);
    altered.with_context(|| format!("cannot set quotas for {entity}"))?;
    let mut outcome = Outcome::new(dry_run, args.common.format);
    for (key, value) in &changes {
        let text = format!("{key}={} for {entity}", value.unwrap_or_default());
        outcome.done(
            Quota::new(&entity, key, *value),
            format!("set {text}"),
            format!("set {text}"),
        )?;
    }
    Ok(())
}

/// Parses a quota with its value. Bytes may have a unit.
fn quota(text: &str) -> Result<(QuotaKey, f64), String> {
    let (name, value) = values::key_value(text)?;
    let key = key(&name)?;
    let value = match key {
        QuotaKey::ProducerByteRate | QuotaKey::ConsumerByteRate => values::size(&value)? as f64,
        _ => value.parse().map_err(|_| format!("{value} is not a number"))?,
    };
    key.check(value)?;
    Ok((key, value))
}

/// Parses the name of a quota.
pub fn key(name: &str) -> Result<QuotaKey, String> {
    QuotaKey::parse(name).ok_or_else(|| {
        match nearest(name, QuotaKey::ALL.map(QuotaKey::name).into_iter()) {
            Some(known) => format!("unknown quota {name}: did you mean {known}?"),
            None => format!("unknown quota {name}; `klog quotas --help` lists them"),
        }
    })
}
