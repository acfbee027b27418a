//! `klog groups configs` and `klog cluster telemetry`: the configs of a group, and of a subscription to
//! the metrics of clients.

use clap::builder::NonEmptyStringValueParser;
use klog_client::{ConfigChange, ConfigOwner, ConfigSource};
use klog_survey::queues::QueueConfigs;
use serde::Serialize;

use crate::admin_args::{Change, Common, admin};
use crate::connect::explain;
use crate::output::{Outcome, Row, Rows};
use crate::{config_keys, values};

/// Show or change the configs of groups
///
/// A group need not exist yet.
#[derive(clap::Args, Debug)]
#[command(after_long_help = "Examples:
  klog groups configs workers --all
  klog groups configs workers -c share.auto.offset.reset=earliest")]
pub struct GroupArgs {
    /// The group; without it, klog shows all that have configs
    #[arg(value_name = "GROUP", value_parser = NonEmptyStringValueParser::new())]
    name: Option<String>,
    #[command(flatten)]
    options: Options,
}

/// Show or change which metrics clients push to the brokers
///
/// A subscription has the configs `metrics`, `interval.ms` and `match`. It ends with its last config.
#[derive(clap::Args, Debug)]
#[command(after_long_help = "Examples:
  klog cluster telemetry
  klog cluster telemetry producers -c metrics=org.apache.kafka.producer. -c interval.ms=30000")]
pub struct TelemetryArgs {
    /// The subscription; without it, klog shows all
    #[arg(value_name = "NAME", value_parser = NonEmptyStringValueParser::new())]
    name: Option<String>,
    #[command(flatten)]
    options: Options,
}

#[derive(clap::Args, Debug)]
struct Options {
    /// Set a config
    #[arg(short = 'c', long = "config", value_name = "KEY=VALUE", value_parser = values::config, requires = "name")]
    set: Vec<(String, String)>,
    /// Return a config to its default
    #[arg(long, value_name = "KEY", requires = "name")]
    unset: Vec<String>,
    /// Also show the defaults
    #[arg(long, conflicts_with_all = ["set", "unset"])]
    all: bool,
    #[command(flatten)]
    change: Change,
    #[command(flatten)]
    common: Common,
}

#[derive(Serialize)]
struct Config<'a> {
    name: &'a str,
    key: String,
    value: Option<String>,
}

impl Row for Config<'_> {
    const HEADER: &'static [&'static str] = &["name", "key", "value"];
}

pub async fn of_groups(args: GroupArgs) -> anyhow::Result<()> {
    run(ConfigOwner::Group, args.name, args.options).await
}

pub async fn of_subscriptions(args: TelemetryArgs) -> anyhow::Result<()> {
    run(ConfigOwner::Subscription, args.name, args.options).await
}

async fn run(kind: ConfigOwner, name: Option<String>, options: Options) -> anyhow::Result<()> {
    let Options { set, unset, all, change: Change { dry_run }, common } = options;
    let admin = admin(&common).await?;
    if let Some(name) = name.as_ref().filter(|_| !unset.is_empty()) {
        let described = admin.describe_configs_of(kind, name).await.unwrap_or_default();
        unset
            .iter()
            .try_for_each(|key| config_keys::check_unset_for_owner(kind, key, &described))?;
    }
    let set = set.iter().map(|(key, value)| config_keys::change(key, Some(value)));
    let unset = unset.iter().map(|key| config_keys::change(key, None));
    let changes = Vec::from_iter(set.chain(unset));
    if let Some(name) = name.as_ref().filter(|_| !changes.is_empty()) {
        admin.alter_configs_of((kind, name), &changes, dry_run).await.map_err(explain)?;
        if matches!(kind, ConfigOwner::Group)
            && changes.iter().any(|it| it.name.starts_with("errors.deadletterqueue."))
            && let Ok(configs) = QueueConfigs::read(&admin, name).await
        {
            klog_queue::configs::check_dead_letters(&admin, name, &configs).await;
        }
        let mut outcome = Outcome::new(dry_run, common.format);
        for ConfigChange { name: key, value, .. } in changes {
            let text = match &value {
                Some(value) => format!("set {key}={value} for {name}"),
                None => format!("unset {key} for {name}"),
            };
            outcome.done(Config { name, key, value }, text.clone(), text)?;
        }
        return Ok(());
    }
    let names = match name {
        Some(name) => vec![name],
        None => admin.list_config_owners(kind).await.map_err(explain)?,
    };
    let mut rows = Rows::new(common.format);
    for name in &names {
        let configs = admin.describe_configs_of(kind, name).await.map_err(explain)?;
        for config in
            configs.into_iter().filter(|it| all || matches!(it.source, ConfigSource::Other(_)))
        {
            rows.push(Config { name, key: config.name, value: config.value })?;
        }
    }
    rows.finish_or(|| "no config is set: -c KEY=VALUE sets one".to_owned())
}
