//! `klog topics configs`

use klog_base::TopicName;
use klog_client::ConfigResource;
use klog_config::TOPIC_KEYS;
use klog_console::admin_args::{Common, admin};
use klog_console::connect::explain;
use klog_console::output::{Row, Rows};
use klog_console::{config_keys, values};
use serde::Serialize;

use super::explain_topic;

/// Show the configs of a topic
#[derive(clap::Args, Debug)]
#[command(after_long_help = "Examples:
  klog topics configs events
  klog topics configs events --all --wide")]
pub struct Args {
    /// The topic
    #[arg(value_name = "NAME", value_parser = values::topic)]
    name: TopicName,
    /// Also show defaults
    #[arg(long)]
    all: bool,
    #[command(flatten)]
    common: Common,
}

#[derive(Serialize)]
struct Config {
    topic: String,
    key: String,
    value: Option<String>,
    source: &'static str,
    documentation: Option<String>,
}

impl Row for Config {
    const HEADER: &'static [&'static str] = &["topic", "key", "value", "source", "documentation"];
    const TEXT: &'static [&'static str] = &["value", "documentation"];
    const WIDE_ONLY: &'static [&'static str] = &["documentation"];
}

pub async fn run(args: Args) -> anyhow::Result<()> {
    let admin = admin(&args.common).await?;
    let name = &args.name;
    let mut rows = Rows::new(args.common.format);
    let topic = ConfigResource::Topic(name.to_string());
    let described = admin.describe_configs(&[topic], true).await.map_err(explain)?;
    let mut configs = Vec::new();
    for (_, described) in described {
        configs.extend(described.map_err(|error| explain_topic(name, error))?);
    }
    for config in configs {
        let source = config_keys::source(config.source, "broker");
        if args.all || source == "topic" {
            // Other brokers may have no documentation, or a longer one.
            let known = TOPIC_KEYS.iter().find(|key| key.name == config.name);
            let documentation = known.map(|key| key.doc.to_owned());
            rows.push(Config {
                topic: name.to_string(),
                key: config.name,
                value: config.value,
                source,
                documentation: documentation.or(config.documentation),
            })?;
        }
    }
    rows.finish_or(|| {
        format!("{name} has no configs of its own: `klog topics configs {name} --all` shows the defaults")
    })
}
