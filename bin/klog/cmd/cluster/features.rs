//! `klog cluster features`

use std::collections::BTreeMap;

use anyhow::Context as _;
use klog_base::ErrorCode;
use klog_client::{Admin, FeatureDowngrade, FeatureUpdate, Features};
use klog_console::admin_args::{Change, Common, admin};
use klog_console::connect::explain;
use klog_console::exit::{Hint as _, advise, usage};
use klog_console::omissions;
use klog_console::output::{ListFormat, Outcome, Row, Rows};
use serde::Serialize;

/// Show the levels of the cluster's features; change them
///
/// A feature changes how the nodes of a cluster work together. After an upgrade of all nodes, a higher
/// level enables what is new.
#[derive(clap::Args, Debug)]
#[command(
    after_long_help = "Raise metadata.version only once you are sure to keep the new release: a lower level may not be
possible later.

Examples:
  klog cluster features
  klog cluster features --set metadata.version=30 --dry-run"
)]
pub struct Args {
    /// Set the level of a feature, 0 disables it; may be given more than once
    #[arg(long, value_name = "NAME=LEVEL", value_parser = level)]
    set: Vec<(String, i16)>,
    #[command(flatten)]
    change: Change,
    #[command(flatten)]
    common: Common,
}

fn level(text: &str) -> Result<(String, i16), String> {
    let (name, level) = text.split_once('=').unwrap_or((text, ""));
    match level.parse().ok().filter(|level: &i16| *level >= 0) {
        Some(level) if !name.is_empty() => Ok((name.to_owned(), level)),
        _ => Err("write it as NAME=LEVEL, for example metadata.version=30".to_owned()),
    }
}

#[derive(Serialize)]
struct Feature {
    feature: String,
    /// The finalized level; `None` if the feature is disabled.
    level: Option<i16>,
    /// The levels that the brokers support.
    lowest: Option<i16>,
    highest: Option<i16>,
}

impl Row for Feature {
    const HEADER: &'static [&'static str] = &["feature", "level", "lowest", "highest"];
    const NUMBERS: &'static [&'static str] = &["level", "lowest", "highest"];
}

pub async fn run(args: Args) -> anyhow::Result<()> {
    let dry_run = args.change.dry_run;
    if args.set.is_empty() && dry_run {
        return Err(usage("nothing to change")).hint("--set NAME=LEVEL");
    }
    let admin = admin(&args.common).await?;
    let features = features(&admin).await?;
    if !args.set.is_empty() {
        return set(&admin, &args.set, &features, dry_run, args.common.format).await;
    }
    Rows::of(args.common.format, features.into_values())?
        .finish_or(|| "the cluster has no features".to_owned())
}

/// The features by name. The levels are those that all brokers support.
async fn features(admin: &Admin) -> anyhow::Result<BTreeMap<String, Feature>> {
    let mut of_brokers: Vec<Features> = Vec::new();
    for broker in admin.describe_cluster().await.map_err(explain)?.brokers {
        match admin.describe_features_of(broker.id).await {
            Ok(features) => of_brokers.push(features),
            Err(error) => {
                let context = format!("node {} does not report its features", broker.id);
                omissions::add(explain(error).context(context));
            }
        }
    }
    // The broker with the newest metadata knows the present levels.
    let newest = of_brokers.iter().max_by_key(|features| features.epoch);
    let newest = newest.context("no broker reports its features")?;
    let finalized: BTreeMap<&str, i16> =
        newest.finalized.iter().map(|(name, level)| (name.as_str(), *level)).collect();
    let mut out: BTreeMap<String, Feature> = BTreeMap::new();
    for name in finalized.keys().copied().chain(names(&of_brokers)) {
        let ranges = of_brokers.iter().map(|broker| {
            let range = broker.supported.iter().find(|(supported, ..)| supported == name);
            range.map(|(_, lowest, highest)| (*lowest, *highest))
        });
        let common = ranges.reduce(|a, b| {
            let ((low_a, high_a), (low_b, high_b)) = a.zip(b)?;
            Some((low_a.max(low_b), high_a.min(high_b)))
        });
        let common = common.flatten();
        out.insert(
            name.to_owned(),
            Feature {
                feature: name.to_owned(),
                level: finalized.get(name).copied(),
                lowest: common.map(|(lowest, _)| lowest),
                highest: common.map(|(_, highest)| highest),
            },
        );
    }
    Ok(out)
}

fn names(of_brokers: &[Features]) -> impl Iterator<Item = &str> {
    of_brokers.iter().flat_map(|broker| &broker.supported).map(|(name, ..)| name.as_str())
}

/// The JSON line of a change; `Outcome` adds `dry_run`.
#[derive(Serialize)]
struct FeatureChange<'a> {
    feature: &'a str,
    change: &'static str,
    from: Option<i16>,
    level: i16,
}

async fn set(
    admin: &Admin,
    wanted: &[(String, i16)],
    features: &BTreeMap<String, Feature>,
    dry_run: bool,
    format: ListFormat,
) -> anyhow::Result<()> {
    let now = |name: &str| features.get(name).and_then(|feature| feature.level);
    let update = |(name, level): &(String, i16)| {
        let is_lower = now(name).is_some_and(|now| *level < now);
        let downgrade = if is_lower { FeatureDowngrade::Safe } else { FeatureDowngrade::Refused };
        FeatureUpdate { name: name.clone(), level: *level, downgrade }
    };
    let updates: Vec<FeatureUpdate> = wanted.iter().map(update).collect();
    let updated = admin.update_features(&updates, dry_run).await;
    updated
        .map_err(|error| match error.code() {
            Some(code) if code != ErrorCode::ClusterAuthorizationFailed => {
                advise(error, "`klog cluster features` shows the levels that all brokers support")
            }
            _ => explain(error),
        })
        .context("cannot change the features")?;
    let mut outcome = Outcome::new(dry_run, format);
    for (name, level) in wanted {
        let from = now(name);
        let was = from.map_or("disabled".to_owned(), |level| level.to_string());
        outcome.done(
            FeatureChange { feature: name, change: "set", from, level: *level },
            format!("set {name}={level} (now {was})"),
            format!("set {name}={level} (was {was})"),
        )?;
    }
    Ok(())
}
