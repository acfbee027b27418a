//! `klog cluster scrub`

use std::time::Instant;

use klog_base::TopicName;
use klog_console::admin_args::{Common, admin};
use klog_console::connect::explain;
use klog_console::exit::advise;
use klog_console::logging::{LogArgs, wants_progress};
use klog_console::output::{Progress, Row, Rows, count};
use klog_console::{cluster, hidden, values};
use klog_survey::scrub::{self, Finding, is_compacted};
use serde::Serialize;

/// Compare the records of all replicas
///
/// Each broker reads all of its records and checks them against their checksums. klog's brokers
/// replace damaged files meanwhile.
#[derive(clap::Args, Debug)]
#[command(
    after_long_help = "Compacted topics may differ between replicas: their records are checked, but not compared.
The exit code is 1 if any replica differs or cannot be read.

Examples:
  klog cluster scrub
  klog cluster scrub events orders"
)]
pub struct Args {
    /// The topics [default: all]
    #[arg(value_name = "NAME", value_parser = values::topic)]
    names: Vec<TopicName>,
    #[command(flatten)]
    common: Common,
}

#[derive(Serialize)]
struct FindingRow(Finding);

impl Row for FindingRow {
    const HEADER: &'static [&'static str] = &["topic", "partition", "broker", "offset", "problem"];
    const NUMBERS: &'static [&'static str] = &["partition", "broker", "offset"];
}

pub async fn run(args: Args, log: &LogArgs) -> anyhow::Result<()> {
    let admin = admin(&args.common).await?;
    if args.names.is_empty() {
        hidden::omit_topics(&admin, "check").await?;
    }
    let names = match args.names.is_empty() {
        true => admin.list_topics().await.map_err(explain)?.into_iter().map(|it| it.name).collect(),
        false => args.names,
    };
    anyhow::ensure!(!names.is_empty(), "nothing was checked: the cluster shows no topic");
    let topics = cluster::describe(&admin, &names).await?;
    let mut rows = Rows::new(args.common.format);
    let (mut partitions, mut found) = (0, 0);
    let all: usize = topics.iter().map(|topic| topic.partitions.len()).sum();
    let (progress, begun) = (Progress::of_time(wants_progress(log), None), Instant::now());
    for topic in &topics {
        let is_compacted = is_compacted(&admin, &topic.name).await;
        for partition in &topic.partitions {
            partitions += 1;
            let (name, number) = (&topic.name, partition.partition);
            let show = |offset: i64| {
                let place =
                    || format!("partition {partitions} of {all}: {name}[{number}] at {offset}");
                progress.time_goes(begun.elapsed(), place);
            };
            let findings = scrub::partition(&admin, name, partition, is_compacted, show).await;
            for finding in findings.map_err(explain)? {
                found += 1;
                rows.push(FindingRow(finding))?;
            }
        }
    }
    progress.finish();
    rows.finish_or(|| format!("{}: all replicas are the same", count(partitions, "partition")))?;
    match found {
        0 => Ok(()),
        _ => Err(advise(
            anyhow::anyhow!("found {}", count(found, "problem")),
            "the log of the broker says more",
        )),
    }
}
