//! `klog groups import`

use std::collections::BTreeSet;

use klog_base::TopicName;
use klog_client::{Admin, GroupOffsets};
use klog_console::admin_args::{Change, Common, admin};
use klog_console::cluster::Partition;
use klog_console::connect::explain;
use klog_console::exit::advise;
use klog_console::omissions;
use klog_console::output::count;

use super::commit::{self, How, LogEnds, Plan};
use super::offset_line;

/// Commit offsets from JSON lines or Kafka's CSV on stdin
#[derive(clap::Args, Debug)]
#[command(
    after_long_help = "A line of stdin is {\"topic\",\"partition\",\"offset\"}, with optional \"leader_epoch\" and \"metadata\".
klog ignores other fields, so the offsets of one group can be imported into another.
The CSV of `kafka-consumer-groups --reset-offsets --export` has [GROUP,]TOPIC,PARTITION,OFFSET. From a
file with several groups, klog takes the rows of GROUP.
klog checks all lines before the first commit. It skips topics that do not exist, and then exits with 1.
The group must have no members. The output is that of `klog groups reset`.

Examples:
  klog groups import billing < billing.jsonl
  klog groups import billing < offsets.csv
  klog groups export billing | klog groups import billing-copy --dry-run"
)]
pub struct Args {
    /// The group
    #[arg(value_name = "GROUP", value_parser = clap::builder::NonEmptyStringValueParser::new())]
    group: String,
    /// Create a share group; the default if the lines come from one
    #[arg(long)]
    share: bool,
    #[command(flatten)]
    change: Change,
    #[command(flatten)]
    common: Common,
}

pub async fn run(args: Args) -> anyhow::Result<()> {
    let (mut wanted, is_share) = read_stdin(args.group.clone()).await?;
    anyhow::ensure!(!wanted.is_empty(), "stdin has no offsets");
    let admin = admin(&args.common).await?;
    skip_missing_topics(&admin, &mut wanted).await?;
    let before = commit::idle_offsets(&admin, &args.group).await?;
    let partitions: Vec<Partition> = wanted.keys().cloned().collect();
    let ends = LogEnds::find(&admin, &partitions).await?;
    let share = args.share || is_share;
    let how = How { share, dry_run: args.change.dry_run, format: args.common.format };
    commit::commit(&admin, vec![Plan { group: args.group, before, wanted, ends }], how).await
}

/// Removes offsets of deleted topics: an export may be older than the deletion.
async fn skip_missing_topics(admin: &Admin, wanted: &mut GroupOffsets) -> anyhow::Result<()> {
    let named: BTreeSet<TopicName> = wanted.keys().map(|(topic, _)| topic.clone()).collect();
    let listed = admin.list_topics().await.map_err(explain)?;
    let existing: BTreeSet<TopicName> = listed.into_iter().map(|topic| topic.name).collect();
    let missing: Vec<&TopicName> = named.difference(&existing).collect();
    if missing.len() == named.len() {
        let names: Vec<&str> = missing.iter().map(|topic| topic.as_str()).collect();
        let error = anyhow::anyhow!("none of the topics exists: {}", names.join(", "));
        return Err(advise(error, "`klog topics list` shows all topics"));
    }
    for topic in missing {
        let before = wanted.len();
        wanted.retain(|(name, _), _| name != topic);
        let skipped = count(before - wanted.len(), "offset");
        omissions::add(anyhow::anyhow!("topic {topic} does not exist: skipped {skipped}"));
    }
    Ok(())
}

/// Reads stdin in its own thread, so that Ctrl-C ends the command meanwhile.
async fn read_stdin(group: String) -> anyhow::Result<(GroupOffsets, bool)> {
    let (sender, receiver) = tokio::sync::oneshot::channel();
    std::thread::Builder::new().name("stdin".into()).spawn(move || {
        let _ = sender.send(offset_line::read_all(std::io::stdin().lock(), &group));
    })?;
    receiver.await?
}
