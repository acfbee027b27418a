//! `klog topics offsets`

use klog_base::TopicName;
use klog_client::{Isolation, OffsetSpec};
use klog_console::admin_args::{Common, admin};
use klog_console::cluster::{self, partitions_of};
use klog_console::output::{Row, Rows};
use klog_console::values::{self, StartPosition};
use serde::Serialize;

/// Show the offsets of a topic at its start, its end or a time
#[derive(clap::Args, Debug)]
#[command(after_long_help = "Examples:
  klog topics offsets events
  klog topics offsets events --at -15m --format json")]
pub struct Args {
    /// The topic
    #[arg(value_name = "NAME", value_parser = values::topic)]
    name: TopicName,
    /// The position: earliest, latest, TIME
    ///
    /// TIME finds the first record of this time or later. It is like 18:00, "2026-01-31 18:00",
    /// -15m (ago) or @UNIX_MS.
    #[arg(long, value_name = "WHERE", default_value = "latest", value_parser = values::end_or_time, allow_hyphen_values = true)]
    at: StartPosition,
    #[command(flatten)]
    common: Common,
}

#[derive(Serialize)]
struct PartitionOffset {
    topic: String,
    partition: i32,
    offset: Option<i64>,
    timestamp: Option<i64>,
    leader_epoch: Option<i32>,
}

impl Row for PartitionOffset {
    const HEADER: &'static [&'static str] =
        &["topic", "partition", "offset", "timestamp", "leader_epoch"];
    const NUMBERS: &'static [&'static str] = &["partition", "offset", "timestamp", "leader_epoch"];
    const WIDE_ONLY: &'static [&'static str] = &["leader_epoch"];
}

pub async fn run(args: Args) -> anyhow::Result<()> {
    let admin = admin(&args.common).await?;
    let partitions = partitions_of(&admin, &args.name, &[]).await?;
    let at = match args.at {
        StartPosition::Earliest => OffsetSpec::Earliest,
        StartPosition::Time(when) => OffsetSpec::At(when.at(values::now())),
        // The parser accepts no other position.
        StartPosition::Latest
        | StartPosition::Stored
        | StartPosition::Offset(_)
        | StartPosition::Last(_) => OffsetSpec::Latest,
    };
    let found = cluster::offsets(&admin, &partitions, at, Isolation::ReadUncommitted).await?;
    let mut rows = Rows::new(args.common.format);
    for ((topic, partition), at) in found {
        let (topic, leader_epoch) = (topic.to_string(), at.leader_epoch);
        rows.push(PartitionOffset {
            topic,
            partition,
            offset: at.offset,
            timestamp: at.timestamp,
            leader_epoch,
        })?;
    }
    rows.finish()
}
