//! `klog cluster configs`

use anyhow::Context as _;
use klog_client::{Admin, ConfigResource, ConfigSource};
use klog_console::admin_args::{Change, Common, Destroy, admin, can_ask};
use klog_console::connect::explain;
use klog_console::exit::{Hint as _, advise, usage};
use klog_console::output::{ListFormat, Outcome, Row, Rows, note};
use klog_console::{config_keys, values};
use klog_survey::settings;
use serde::Serialize;

/// Show the configs of the nodes; change them while they run
///
/// Without --node, the configs that are set for all nodes at run time.
#[derive(clap::Args, Debug)]
#[command(
    after_long_help = "A config that is set for one node overrides the one for all nodes, and both override the node's
file. Some configs can only be set in the file.

Examples:
  klog cluster configs --node 1
  klog cluster configs -c log.retention.ms=86400000
  klog cluster configs --node 2 --unset log.cleaner.threads --dry-run"
)]
pub struct Args {
    /// Only this node [default: the configs for all nodes]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(i32).range(0..))]
    node: Option<i32>,
    /// Also show the node's defaults
    #[arg(long, requires = "node", conflicts_with_all = ["set", "unset"])]
    all: bool,
    /// Set a config; may be given more than once
    #[arg(short = 'c', long = "config", alias = "set", value_name = "KEY=VALUE", value_parser = values::config)]
    set: Vec<(String, String)>,
    /// Remove a config that was set at run time; may be given more than once
    #[arg(long, value_name = "KEY")]
    unset: Vec<String>,
    /// Do not ask on a terminal before a change that deletes records
    #[arg(short, long, display_order = 601)]
    yes: bool,
    #[command(flatten)]
    change: Change,
    #[command(flatten)]
    common: Common,
}

#[derive(Serialize)]
struct Config {
    /// `None` for the configs of all nodes.
    node: Option<i32>,
    key: String,
    /// `None` for a secret.
    value: Option<String>,
    source: &'static str,
    /// Whether a change needs a restart.
    read_only: bool,
    documentation: Option<String>,
}

impl Row for Config {
    const HEADER: &'static [&'static str] =
        &["node", "key", "value", "source", "read_only", "documentation"];
    const NUMBERS: &'static [&'static str] = &["node"];
    const TEXT: &'static [&'static str] = &["value", "documentation"];
    const WIDE_ONLY: &'static [&'static str] = &["documentation", "read_only", "node"];
}

pub async fn run(args: Args) -> anyhow::Result<()> {
    let set = args.set.iter().map(|(key, value)| (key.clone(), Some(value.clone())));
    let unset = args.unset.iter().map(|key| (key.clone(), None));
    let changes: Vec<(String, Option<String>)> = set.chain(unset).collect();
    if changes.is_empty() && args.change.dry_run {
        return Err(usage("nothing to change")).hint("-c KEY=VALUE or --unset KEY");
    }
    let admin = admin(&args.common).await?;
    if let Some(node) = args.node {
        check_node(&admin, node).await?;
    }
    if changes.is_empty() {
        return list(&admin, args.node, args.all, args.common.format).await;
    }
    confirm(&admin, &args, &changes).await?;
    change(&admin, args.node, &changes, args.change.dry_run, args.common.format).await
}

/// Refuses mistyped keys, names the changes that delete records, and asks on a terminal.
async fn confirm(
    admin: &Admin,
    args: &Args,
    changes: &[(String, Option<String>)],
) -> anyhow::Result<()> {
    let found = settings::configs(admin, [ConfigResource::Broker(args.node)].into_iter()).await;
    let configs = found.into_values().flatten().next().unwrap_or_default();
    for (key, to) in changes {
        config_keys::check_for_broker(key, to.is_none(), &configs)?;
    }
    let mut risky = Vec::new();
    for (key, to) in changes {
        if let Some(loss) = klog_apply::loss(key, settings::value(&configs, key), to.as_deref()) {
            note(format!("the change of {key} {loss}"));
            risky.push(key.as_str());
        }
    }
    if risky.is_empty() || args.change.dry_run || !can_ask() {
        return Ok(());
    }
    let consent = Destroy { change: args.change.clone(), yes: args.yes };
    consent.confirm(&format!("change {}", risky.join(", "))).await
}

/// Only a running broker tells and changes its configs.
async fn check_node(admin: &Admin, node: i32) -> anyhow::Result<()> {
    let brokers = admin.describe_cluster().await.map_err(explain)?.brokers;
    if brokers.iter().any(|broker| broker.id == node) {
        return Ok(());
    }
    let error = anyhow::anyhow!("no broker with the id {node} is running");
    Err(advise(error, "`klog cluster` shows all nodes"))
}

async fn list(
    admin: &Admin,
    node: Option<i32>,
    all: bool,
    format: ListFormat,
) -> anyhow::Result<()> {
    let mut rows = Rows::new(format);
    let described = admin.describe_configs(&[ConfigResource::Broker(node)], true).await;
    for (_, configs) in described.map_err(explain)? {
        for config in configs.map_err(explain)? {
            if !all && config.source == ConfigSource::Default {
                continue;
            }
            // Other brokers may have no documentation, or a longer one.
            let mut keys = klog_config::BrokerConfig::own_keys();
            let known = keys.find(|key| key.name == config.name).map(|key| key.doc.to_owned());
            rows.push(Config {
                node,
                key: config.name,
                value: config.value,
                source: config_keys::source(config.source, "node"),
                read_only: config.read_only,
                documentation: known.or(config.documentation),
            })?;
        }
    }
    rows.finish_or(|| match node {
        None => {
            "no config is set for all nodes: `klog cluster configs --node N` shows those of a node"
                .into()
        }
        Some(node) => format!("node {node} has only defaults: --all shows them"),
    })
}

/// The JSON line of a change; `Outcome` adds `dry_run`.
#[derive(Serialize)]
struct ClusterConfigChange<'a> {
    node: Option<i32>,
    /// `set` or `unset`.
    change: &'static str,
    key: &'a str,
    value: Option<&'a str>,
}

async fn change(
    admin: &Admin,
    node: Option<i32>,
    changes: &[(String, Option<String>)],
    dry_run: bool,
    format: ListFormat,
) -> anyhow::Result<()> {
    let wanted = changes.iter().map(|(key, value)| config_keys::change(key, value.as_deref()));
    let wanted = [(ConfigResource::Broker(node), wanted.collect())];
    let place = node.map_or("all nodes".to_owned(), |node| format!("node {node}"));
    for (_, changed) in admin.alter_configs(&wanted, dry_run).await.map_err(explain)? {
        let id = node.map_or("N".to_owned(), |node| node.to_string());
        let refused = |error: klog_client::ClientError| {
            if error.withheld().is_some() {
                return explain(error);
            }
            advise(
                explain(error),
                format!("`klog cluster configs --node {id} --all` lists all configs"),
            )
        };
        changed
            .map_err(refused)
            .with_context(|| format!("cannot change the configs of {place}"))?;
    }
    let mut outcome = Outcome::new(dry_run, format);
    for (key, value) in changes {
        let (change, what) = match value {
            Some(value) => ("set", format!("set {key}={value}")),
            None => ("unset", format!("unset {key}")),
        };
        let done = ClusterConfigChange { node, change, key, value: value.as_deref() };
        outcome.done(done, format!("{what} for {place}"), format!("{what} for {place}"))?;
    }
    Ok(())
}
