//! `klog groups reset`

use std::collections::BTreeSet;

use klog_client::{Admin, CommittedOffset, GroupOffsets, Isolation, OffsetSpec};

use super::commit::{self, How, LogEnds};
use crate::admin_args::{Change, Common, admin};
use crate::cluster::{self, Partition, partitions_of};
use crate::selection::{Selected, selected};
use crate::values::{self, ResetPosition};

/// Set the committed offsets of a group without members
#[derive(clap::Args, Debug)]
#[command(
    after_long_help = "Prints a line per partition, in JSON {\"group\",\"topic\",\"partition\",\"from\",\"to\",\"lag\",\"dry_run\"}:
  from  the previous committed offset; null if there was none
  to    the new committed offset, which the group reads next
  lag   records from there to the end of the log

An offset outside the log becomes the start or end of the log, with a warning.
klog creates a group that does not exist.

Examples:
  klog groups reset billing --topic orders --to -1h --dry-run
  klog groups reset billing --all-topics --to latest"
)]
pub struct Args {
    /// The group
    #[arg(value_name = "GROUP", value_parser = clap::builder::NonEmptyStringValueParser::new())]
    group: String,
    #[command(flatten)]
    which: Which,
    /// The new position: earliest, latest, OFFSET, TIME, +N, -N
    ///
    /// TIME finds the first record of this time or later, else the end. It is like 18:00,
    /// "2026-01-31 18:00", -15m (ago) or @UNIX_MS. +N and -N move the committed offset.
    #[arg(long, value_name = "WHERE", value_parser = values::reset_to, allow_hyphen_values = true)]
    to: ResetPosition,
    /// Create a share group, if the group does not exist
    #[arg(long)]
    share: bool,
    #[command(flatten)]
    change: Change,
    #[command(flatten)]
    common: Common,
}

#[derive(clap::Args, Debug)]
#[group(required = true, multiple = false)]
struct Which {
    /// A topic, or some of its partitions; may be given more than once
    #[arg(long, value_name = "T[:P,…]", value_parser = selected)]
    topic: Vec<Selected>,
    /// All partitions with a committed offset
    #[arg(long)]
    all_topics: bool,
}

pub async fn run(args: Args) -> anyhow::Result<()> {
    let admin = admin(&args.common).await?;
    let before = commit::idle_offsets(&admin, &args.group).await?;
    let partitions = partitions(&admin, &args, &before).await?;
    if partitions.is_empty() {
        anyhow::bail!("group {} has no committed offsets", args.group);
    }
    let ends = LogEnds::find(&admin, &partitions).await?;
    let wanted = targets(&admin, &args, &ends, &before, &partitions).await?;
    let how = How { share: args.share, dry_run: args.change.dry_run, format: args.common.format };
    commit::commit(&admin, &args.group, &ends, &before, wanted, how).await
}

async fn partitions(
    admin: &Admin,
    args: &Args,
    before: &GroupOffsets,
) -> anyhow::Result<Vec<Partition>> {
    if args.which.all_topics {
        // The group may have offsets of deleted topics.
        return cluster::existing(admin, before.keys().cloned().collect()).await;
    }
    let mut partitions = BTreeSet::new();
    for topic in &args.which.topic {
        partitions.extend(partitions_of(admin, &topic.topic, &topic.partitions).await?);
    }
    Ok(partitions.into_iter().collect())
}

/// The new offset of each partition, before it is clamped to the log.
async fn targets(
    admin: &Admin,
    args: &Args,
    ends: &LogEnds,
    before: &GroupOffsets,
    partitions: &[Partition],
) -> anyhow::Result<GroupOffsets> {
    let found = match args.to {
        ResetPosition::Time(when) => {
            let at = OffsetSpec::At(when.at(values::now()));
            cluster::offsets(admin, partitions, at, Isolation::ReadUncommitted).await?
        }
        _ => cluster::Offsets::new(),
    };
    let target = |partition: &Partition| -> anyhow::Result<i64> {
        let (first, end) = ends.of(partition);
        Ok(match args.to {
            ResetPosition::Earliest => first,
            ResetPosition::Latest => end,
            ResetPosition::Offset(offset) => offset,
            ResetPosition::By(count) => {
                let committed = before.get(partition).map(|committed| committed.offset);
                let (topic, number) = partition;
                let none =
                    || anyhow::anyhow!("{topic}[{number}] has no committed offset to count from");
                committed.ok_or_else(none)?.saturating_add(count)
            }
            // No record is that new.
            ResetPosition::Time(_) => {
                found.get(partition).and_then(|found| found.offset).unwrap_or(end)
            }
        })
    };
    let wanted = |partition: &Partition| -> anyhow::Result<(Partition, CommittedOffset)> {
        Ok((partition.clone(), CommittedOffset::at(target(partition)?)))
    };
    partitions.iter().map(wanted).collect()
}
