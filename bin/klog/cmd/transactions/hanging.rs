//! `klog transactions hanging`

use std::time::Duration;

use klog_base::{Millis, TopicName};
use klog_client::{Admin, OpenTransaction};
use klog_console::admin_args::{Common, admin};
use klog_console::cluster::{self, Partition};
use klog_console::connect::explain;
use klog_console::exit::advise;
use klog_console::hints::ClusterOptions;
use klog_console::output::{ListFormat, Row, Rows, message};
use klog_console::{hidden, values};
use serde::Serialize;

/// Find hanging transactions, which block consumers forever
///
/// A hanging transaction is open in a partition, but its coordinator does not know it. Consumers
/// with read_committed stop at its first record. klog prints the commands that abort the
/// transactions on stderr.
#[derive(clap::Args, Debug)]
#[command(after_long_help = "Prints a line per transaction and partition:
  start_offset  offset of the first record
  idle_ms       time since the last record

Examples:
  klog transactions hanging
  klog transactions hanging --topic orders --max-timeout 1h --format json")]
pub struct Args {
    /// Only check the replicas of this broker
    #[arg(long, value_name = "N")]
    broker: Option<i32>,
    /// Only check this topic
    #[arg(long, value_name = "T", value_parser = values::topic)]
    topic: Option<TopicName>,
    /// Ignore transactions that may still be in progress, up to this age
    ///
    /// The brokers' `transaction.max.timeout.ms` limits every transaction.
    #[arg(long, value_name = "DURATION", default_value = "15m", value_parser = values::duration)]
    max_timeout: Duration,
    #[command(flatten)]
    common: Common,
}

#[derive(Serialize)]
struct HangingTransaction {
    topic: String,
    partition: i32,
    producer_id: i64,
    producer_epoch: i32,
    coordinator_epoch: Option<i32>,
    start_offset: Option<i64>,
    last_timestamp: i64,
    idle_ms: u64,
    abort: String,
}

impl Row for HangingTransaction {
    const HEADER: &'static [&'static str] = &[
        "topic",
        "partition",
        "producer_id",
        "producer_epoch",
        "coordinator_epoch",
        "start_offset",
        "last_timestamp",
        "idle_ms",
    ];
    const NUMBERS: &'static [&'static str] = Self::HEADER.split_at(1).1;
    const WIDE_ONLY: &'static [&'static str] =
        &["coordinator_epoch", "producer_epoch", "last_timestamp"];
}

fn row(open: &OpenTransaction, now: Millis) -> HangingTransaction {
    let cluster = ClusterOptions::current();
    let (topic, partition, producer) = (&open.topic, open.partition, &open.producer);
    let id = producer.producer_id;
    HangingTransaction {
        topic: topic.to_string(),
        partition,
        producer_id: id,
        producer_epoch: producer.producer_epoch,
        coordinator_epoch: producer.coordinator_epoch,
        start_offset: producer.transaction_start,
        last_timestamp: producer.last_timestamp,
        idle_ms: u64::try_from(open.idle_for(now).as_millis()).unwrap_or(u64::MAX),
        abort: format!(
            "klog transactions abort --topic {topic} --partition {partition} --producer-id {id}{}{}",
            cluster.servers, cluster.properties
        ),
    }
}

pub async fn run(args: Args) -> anyhow::Result<()> {
    let admin = admin(&args.common).await?;
    let partitions = partitions(&admin, args.topic.as_ref(), args.broker).await?;
    if let Some(broker) = args.broker.filter(|_| partitions.is_empty()) {
        let error = anyhow::anyhow!("nothing was checked: broker {broker} has no such replica");
        return Err(advise(error, "`klog cluster` shows all nodes"));
    }
    let now = values::now();
    let max_timeout = i64::try_from(args.max_timeout.as_millis()).unwrap_or(i64::MAX);
    let idle_since = Millis(now.0.saturating_sub(max_timeout));
    let open = admin.open_transactions(&partitions, args.broker, idle_since).await;
    let hanging = admin.hanging_transactions(open.map_err(explain)?).await.map_err(explain)?;
    let (mut rows, mut commands) = (Rows::new(args.common.format), Vec::new());
    for transaction in &hanging {
        let row = row(transaction, now);
        commands.push(row.abort.clone());
        rows.push(row)?;
    }
    rows.finish_or(|| "no transaction hangs".to_owned())?;
    if args.common.format != ListFormat::Json && !commands.is_empty() {
        message("to abort the hanging transactions:");
        commands.iter().for_each(|command| message(format!("  {command}")));
    }
    Ok(())
}

/// All partitions, restricted to a topic and to the replicas of a broker.
async fn partitions(
    admin: &Admin,
    topic: Option<&TopicName>,
    broker: Option<i32>,
) -> anyhow::Result<Vec<Partition>> {
    let topics: Vec<TopicName> = match topic {
        Some(topic) => vec![topic.clone()],
        None => {
            hidden::omit_topics(admin, "check").await?;
            let listed = admin.list_topics().await.map_err(explain)?;
            listed.into_iter().map(|topic| topic.name).collect()
        }
    };
    let mut out = Vec::new();
    for described in cluster::describe(admin, &topics).await? {
        let is_replica = |replicas: &[i32]| broker.is_none_or(|broker| replicas.contains(&broker));
        let wanted =
            described.partitions.iter().filter(|partition| is_replica(&partition.replicas));
        out.extend(wanted.map(|partition| (described.name.clone(), partition.partition)));
    }
    Ok(out)
}
