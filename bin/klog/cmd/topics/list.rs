//! `klog topics list`

use klog_base::Order as _;
use klog_console::admin_args::{Common, admin};
use klog_console::connect::explain;
use klog_console::output::{Row, Rows};
use klog_console::values;
use regex::Regex;
use serde::Serialize;

use super::{known_id, none_seen};

/// List topics
#[derive(clap::Args, Debug)]
#[command(after_long_help = "Examples:
  klog topics list
  klog topics list 'orders-.*' --format json")]
pub struct Args {
    /// Only topics whose whole name matches this regular expression
    #[arg(value_name = "PATTERN", value_parser = values::whole_name)]
    pattern: Option<Regex>,
    /// Also list Kafka's internal topics
    #[arg(long)]
    internal: bool,
    #[command(flatten)]
    common: Common,
}

#[derive(Serialize)]
struct ListedTopic {
    name: String,
    id: Option<String>,
    partitions: usize,
    replication_factor: usize,
    internal: bool,
}

impl Row for ListedTopic {
    const HEADER: &'static [&'static str] =
        &["name", "id", "partitions", "replication_factor", "internal"];
    const NUMBERS: &'static [&'static str] = &["partitions", "replication_factor"];
    const WIDE_ONLY: &'static [&'static str] = &["id", "internal"];
}

pub async fn run(args: Args) -> anyhow::Result<()> {
    let admin = admin(&args.common).await?;
    let mut topics = admin.list_topics().await.map_err(explain)?;
    topics.retain(|topic| args.internal || !topic.internal);
    let answer = match &args.pattern {
        _ if topics.is_empty() => &none_seen(&admin).await?,
        Some(pattern) => {
            topics.retain(|topic| pattern.is_match(&topic.name));
            "no topic matches: `klog topics list` shows all"
        }
        None => "",
    };
    topics.order_by(|a, b| a.name.cmp(&b.name));
    let rows = topics.into_iter().map(|topic| ListedTopic {
        name: topic.name.to_string(),
        id: known_id(topic.id),
        partitions: topic.partitions,
        replication_factor: topic.replication_factor,
        internal: topic.internal,
    });
    Rows::of(args.common.format, rows)?.finish_or(|| answer.to_owned())
}
