//! `klog topics alter`

use anyhow::Context as _;
use klog_base::TopicName;
use klog_client::{Admin, ConfigResource, ConfigSource};
use klog_console::admin_args::{Change, Common, Destroy, admin, can_ask};
use klog_console::connect::explain;
use klog_console::exit::{Ended, Hint as _, usage};
use klog_console::moves::resize;
use klog_console::output::{Outcome, count, note};
use klog_console::{cluster, config_keys, omissions, values};
use klog_survey::settings;

use super::change::TopicChange;
use super::matching::{NameOrPattern, Purpose, name_or_pattern, resolve};
use super::{explain_topic, untiering};

/// Change the configs of a topic or its number of replicas, or add partitions
#[derive(clap::Args, Debug)]
#[command(after_long_help = "Examples:
  klog topics alter events -c retention.ms=1d --unset segment.bytes
  klog topics alter events --partitions 12
  klog topics alter events -r 3")]
pub struct Args {
    /// The topic, or a regular expression with *, +, ?, | or [
    #[arg(value_name = "NAME", value_parser = name_or_pattern)]
    name: NameOrPattern,
    /// Set a topic config; may be given more than once
    #[arg(short, long = "config", value_name = "KEY=VALUE", value_parser = values::config)]
    configs: Vec<(String, String)>,
    /// Reset a topic config to its default; may be given more than once
    #[arg(long, value_name = "KEY")]
    unset: Vec<String>,
    /// Add partitions up to this number; they cannot be removed
    ///
    /// New records of a key may go to another partition than earlier ones.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(i32).range(1..))]
    partitions: Option<i32>,
    /// Give each partition this number of replicas, and wait until they are in sync
    #[arg(
        short,
        long,
        value_name = "N",
        value_parser = clap::value_parser!(u16).range(1..),
        conflicts_with_all = ["configs", "unset", "partitions"]
    )]
    replication_factor: Option<u16>,
    /// Throttle the copies of new replicas to this rate, in bytes per second
    #[arg(long, value_name = "SIZE", value_parser = values::rate, requires = "replication_factor")]
    throttle: Option<u64>,
    /// Do not ask before a change that deletes records, or that concerns a pattern
    ///
    /// Without a terminal, only a pattern and the end of tiered storage need this option.
    #[arg(short, long, display_order = 601)]
    yes: bool,
    #[command(flatten)]
    change: Change,
    #[command(flatten)]
    common: Common,
}

pub async fn run(args: Args) -> anyhow::Result<()> {
    let set = |(key, value): &(String, String)| (key.clone(), Some(value.clone()));
    let unset = |key: &String| (key.clone(), None);
    let changes: Vec<(String, Option<String>)> =
        args.configs.iter().map(set).chain(args.unset.iter().map(unset)).collect();
    if changes.is_empty() && args.partitions.is_none() && args.replication_factor.is_none() {
        return Err(usage("nothing to change"))
            .hint("-c KEY=VALUE, --unset KEY, --partitions N or -r N");
    }
    config_keys::check_for_topic(&args.configs)?;
    let admin = admin(&args.common).await?;
    let names = resolve(&admin, std::slice::from_ref(&args.name), Purpose::Change).await?;
    if names.is_empty() {
        return Ok(());
    }
    confirm(&admin, &args, &names, &changes).await?;
    let mut outcome = Outcome::new(args.change.dry_run, args.common.format);
    for name in &names {
        match alter(&admin, &args, (name, &changes), &mut outcome).await {
            Err(error) if error.is::<Ended>() => return Err(error),
            Err(error) => omissions::add(error),
            Ok(()) => {}
        }
    }
    Ok(())
}

/// Refuses to unset unknown keys, names the changes that delete records, and asks on a terminal. A
/// pattern always needs consent.
async fn confirm(
    admin: &Admin,
    args: &Args,
    names: &[TopicName],
    changes: &[(String, Option<String>)],
) -> anyhow::Result<()> {
    let resources = names.iter().map(|name| ConfigResource::Topic(name.to_string()));
    let mut asks = matches!(args.name, NameOrPattern::Pattern(_));
    for (resource, configs) in
        settings::configs(admin, resources.filter(|_| !changes.is_empty())).await
    {
        for key in &args.unset {
            config_keys::check_unset_for_topic(key, configs.as_deref().unwrap_or_default())?;
        }
        let (ConfigResource::Topic(name), Ok(configs)) = (resource, configs) else { continue };
        let is_own =
            |key: &str| configs.iter().any(|it| it.name == key && it.source == ConfigSource::Topic);
        for (key, to) in changes.iter().filter(|(key, to)| to.is_some() || is_own(key)) {
            if let Some(loss) = klog_apply::loss(key, settings::value(&configs, key), to.as_deref())
            {
                let ms =
                    to.as_ref().filter(|_| key == "retention.ms").and_then(|it| it.parse().ok());
                let kept = ms.map(|ms| format!("; {key} becomes {}", klog_base::ms_text(ms)));
                note(format!("the change of {key} for {name} {loss}{}", kept.unwrap_or_default()));
                asks |= can_ask();
            }
        }
    }
    if !asks || args.change.dry_run {
        return Ok(());
    }
    let names = Vec::from_iter(names.iter().map(TopicName::as_str)).join(", ");
    let consent = Destroy { change: Change { dry_run: false }, yes: args.yes };
    consent.confirm(&format!("change {names}")).await
}

async fn alter(
    admin: &Admin,
    args: &Args,
    (name, changes): (&TopicName, &[(String, Option<String>)]),
    outcome: &mut Outcome,
) -> anyhow::Result<()> {
    let dry_run = args.change.dry_run;
    if let Some(replicas) = args.replication_factor {
        let wanted = (replicas.into(), args.throttle);
        return resize(admin, name, wanted, dry_run, &args.common).await;
    }
    if !changes.is_empty() {
        if untiering::is_asked_for(changes) {
            // The broker's objections come first.
            alter_configs(admin, name, changes, true).await?;
            untiering::check(admin, name, changes, args.yes).await?;
        }
        alter_configs(admin, name, changes, dry_run).await?;
        for (key, value) in changes {
            let (change, what) = match value {
                Some(value) => ("set", format!("set {key}={value}")),
                None => ("unset", format!("unset {key}")),
            };
            let done = TopicChange {
                key: Some(key),
                value: value.as_deref(),
                ..TopicChange::new(name, change)
            };
            outcome.done(done, format!("{what} of {name}"), what)?;
        }
    }
    if let Some(number) = args.partitions {
        let existing = cluster::partitions_of(admin, name, &[]).await?.len();
        if usize::try_from(number).is_ok_and(|number| number <= existing) {
            let existing = count(existing, "partition");
            anyhow::bail!("{name} already has {existing}; partitions can only be added");
        }
        let wanted = [(name.clone(), number)];
        for (_, added) in admin.create_partitions(&wanted, dry_run).await.map_err(explain)? {
            let failed = || format!("cannot add partitions to {name}");
            added.map_err(|e| explain_topic(name, e)).with_context(failed)?;
        }
        let value = number.to_string();
        outcome.done(
            TopicChange { value: Some(&value), ..TopicChange::new(name, "partitions") },
            format!("add partitions to {name}, up to {number}"),
            format!("{name} has {number} partitions"),
        )?;
    }
    Ok(())
}

async fn alter_configs(
    admin: &Admin,
    name: &TopicName,
    changes: &[(String, Option<String>)],
    dry_run: bool,
) -> anyhow::Result<()> {
    let wanted = changes.iter().map(|(key, value)| config_keys::change(key, value.as_deref()));
    let topic = ConfigResource::Topic(name.to_string());
    let wanted = [(topic, wanted.collect())];
    for (_, altered) in admin.alter_configs(&wanted, dry_run).await.map_err(explain)? {
        let failed = || format!("cannot change the configs of {name}");
        altered.map_err(|e| explain_topic(name, e)).with_context(failed)?;
    }
    Ok(())
}
