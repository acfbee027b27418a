//! `klog perf-test consume`

use std::path::PathBuf;
use std::time::Duration;

use klog_base::{TopicName, printable_message};
use klog_client::{ClientConfig, ConsumerConfig, Isolation, OffsetReset, Role};
use klog_console::client_args::ClientArgs;
use klog_console::connect::Properties;
use klog_console::output::{ListFormat, message, note};
use klog_console::signals::Signals;
use klog_console::values;
use klog_perf::{ConsumeLoad, Consumers, RunLength};

use super::args::{describe_length, named};
use super::report::{Test, carry_out, explained};
use super::{clients, topic};

/// Records that one poll returns at most.
pub const POLL_RECORDS: usize = 20_000;

/// Measure reading, as fast as possible
///
/// Without --records and --duration, klog reads up to the end that the topic has at the start. Like
/// any consumer, klog decompresses the records and verifies their checksums. There are no
/// latencies, because the time at which a record became readable is unknown.
#[derive(clap::Args, Debug)]
#[command(after_long_help = "Examples:
  klog perf-test consume --topic load
  klog perf-test consume --topic load --consumers 3 -g readers --duration 30s
  klog perf-test consume --topic load --consumers 8 -g workers --share")]
pub struct Args {
    /// The topic to read
    #[arg(long, value_name = "NAME", value_parser = values::topic)]
    topic: TopicName,

    /// Stop after N records
    ///
    /// If the topic has fewer, klog waits for more, each time for up to --timeout.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..))]
    records: Option<u64>,

    /// Stop after this time
    #[arg(long, value_name = "DURATION", value_parser = values::duration)]
    duration: Option<Duration>,

    /// Exclude this time at the start from the results
    #[arg(long, value_name = "DURATION", default_value = "0s", value_parser = values::duration)]
    warmup: Duration,

    /// The number of consumers, each with its own connections
    #[arg(long, value_name = "N", default_value = "1", value_parser = clap::value_parser!(u16).range(1..))]
    consumers: u16,

    /// Read as members of this group, from its committed offsets
    ///
    /// The members commit their offsets, and the clock starts with the first assignment. Without a
    /// group, each consumer reads some of the partitions from the first record, and commits nothing.
    #[arg(short, long, value_name = "GROUP", value_parser = clap::builder::NonEmptyStringValueParser::new())]
    group: Option<String>,

    /// Take records as from a queue: GROUP is a share group
    ///
    /// The members accept every record. A group that has never read the topic begins at the first
    /// record.
    #[arg(long, requires = "group")]
    share: bool,

    /// The output format
    #[arg(long, value_enum, default_value = "table", display_order = 700)]
    format: ListFormat,

    /// Write an HTML page with charts
    ///
    /// The page shows the throughput over time, the settings and this machine. It is one file
    /// without external content.
    #[arg(long, value_name = "FILE", display_order = 702)]
    html: Option<PathBuf>,

    #[command(flatten)]
    client: ClientArgs,
}

pub async fn run(args: Args, signals: &mut Signals, shown: bool) -> anyhow::Result<()> {
    let mut properties = Properties::gather(&args.client, Role::Consumer)?;
    if let Some(group) = &args.group {
        properties.set("group.id", group);
    }
    let (client, consumer) = configs(&properties, &args.client)?;
    let group = consumer.group.id.clone();
    let is_typed =
        args.group.is_some() || args.client.properties.iter().any(|(name, _)| name == "group.id");
    if let Some(group) = group.as_ref().filter(|_| !is_typed) {
        message(printable_message(&format!(
            "reading as group {group}, from group.id in the properties file or profile: the test moves its offsets; -g selects another group"
        )));
    }
    let clients = clients::connect(&client, args.consumers, signals).await?;
    let length = RunLength { warm_up: args.warmup, records: args.records, duration: args.duration };
    let prepared = async {
        let partitions = topic::require(&clients[0], &args.topic).await?;
        let load = ConsumeLoad { topic: args.topic.clone(), partitions, consumer, length };
        let consumers = match args.group.as_deref().filter(|_| args.share) {
            Some(group) => Consumers::open_shared(&clients, &load, group).await,
            None => Consumers::open(&clients, &load).await,
        };
        Ok((consumers.map_err(explained)?, partitions))
    };
    let (mut consumers, partitions) = clients::until_signal(signals, prepared).await?;
    let joined = async { consumers.join().await.map_err(explained) };
    let join_time = match clients::until_signal(signals, joined).await {
        Ok(time) => time,
        Err(error) => {
            consumers.leave().await;
            return Err(error);
        }
    };
    let run = consumers.start();
    if let Some(seconds) = join_time.map(|time| time.as_secs_f64()) {
        note(format!("joining the group took {seconds:.1} s, which the results leave out"));
    }
    let mut settings = vec![
        named("servers", client.bootstrap.join(", ")),
        named("topic", &args.topic),
        named("partitions", partitions),
        named("consumers", args.consumers),
        named("group", group.as_deref().unwrap_or("none")),
    ];
    settings.extend(args.share.then(|| named("type of the group", "share")));
    settings.extend(describe_length(length));
    let (format, html) = (args.format, args.html);
    let test = Test { name: "consume", rate: None, length, join_time, format, html, settings };
    carry_out(test, run, None, signals, shown).await
}

/// Reads the properties, with the defaults of `klog consume`.
///
/// # Errors
/// A usage error.
pub fn configs(
    properties: &Properties,
    client: &ClientArgs,
) -> anyhow::Result<(ClientConfig, ConsumerConfig)> {
    let (config, mut consumer) =
        properties.configs(Role::Consumer, client.timeout(), ConsumerConfig::from_properties)?;
    if !properties.has("isolation.level") {
        consumer.isolation = Isolation::ReadCommitted;
    }
    if !properties.has("auto.offset.reset") {
        consumer.offset_reset = OffsetReset::Earliest;
    }
    if !properties.has("max.poll.records") {
        consumer.max_poll_records = POLL_RECORDS;
    }
    Ok((config, consumer))
}
