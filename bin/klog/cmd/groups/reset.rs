//! `klog groups reset`

use std::collections::BTreeSet;

use anyhow::Context as _;
use klog_client::{Admin, CommittedOffset, GroupOffsets, Isolation, OffsetSpec};
use klog_console::admin_args::{Change, Common, Destroy, admin, can_ask};
use klog_console::cluster::{self, Partition, partitions_of};
use klog_console::connect::explain;
use klog_console::exit::advise;
use klog_console::output::note;
use klog_console::selection::{Selected, selected};
use klog_console::values::{self, ResetPosition};
use klog_console::{hidden, omissions};

use super::commit::{self, How, LogEnds, Plan};
use super::matching::{self, Groups};
use super::share;

/// Set the committed offsets of groups without members
#[derive(clap::Args, Debug)]
#[command(
    after_long_help = "Prints a line per partition, in JSON {\"group\",\"topic\",\"partition\",\"from\",\"to\",\"lag\",\"dry_run\"}:
  from  the previous committed offset; null if there was none
  to    the new committed offset, which the group reads next
  lag   records from there to the end of the log

An offset outside the log becomes the start or end of the log, with a warning.
klog creates a group that does not exist. A pattern only selects groups with offsets of the topics.

Examples:
  klog groups reset billing --topic orders --to -1h --dry-run
  klog groups reset billing --all-topics --to latest
  klog groups reset 'billing-.*' --topic orders --to yesterday"
)]
pub struct Args {
    /// The groups, or regular expressions with *, +, ?, | or [
    #[arg(required = true, value_name = "GROUP", value_parser = clap::builder::NonEmptyStringValueParser::new())]
    groups: Vec<String>,
    #[command(flatten)]
    which: Which,
    /// The new position: earliest, latest, OFFSET, TIME, +N, -N
    ///
    /// TIME finds the first record of this time or later, else the end. It is like 18:00, today,
    /// "2026-01-31 18:00", -15m (ago) or @UNIX_MS. +N and -N move the committed offset.
    #[arg(long, value_name = "WHERE", value_parser = values::reset_to, allow_hyphen_values = true)]
    to: ResetPosition,
    /// Create a share group, if the group does not exist
    #[arg(long)]
    share: bool,
    /// Do not ask on a terminal before resetting the groups of a pattern
    #[arg(short, long, display_order = 601)]
    yes: bool,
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
    let Groups { named, matched, patterns } = matching::resolve(&admin, &args.groups).await?;
    for pattern in &patterns {
        hidden::omit_matching_groups(&admin, pattern).await;
    }
    let mut plans = Vec::new();
    for group in named.into_iter().chain(readers(&admin, &args, matched).await) {
        match plan(&admin, &args, group).await {
            Ok(plan) => plans.push(plan),
            Err(error) => omissions::add(error),
        }
    }
    let ends = plans.iter().flat_map(|plan| plan.wanted.keys().map(|it| plan.ends.of(it).1));
    let Some(end) = ends.max() else { return Ok(()) };
    if let ResetPosition::Offset(offset) = args.to {
        values::check_offset("--to", offset, end)?;
    }
    if matches!(args.to, ResetPosition::Time(time) if time.is_future()) {
        tracing::warn!("the time of --to is in the future: the group skips all older records");
    }
    let dry_run = args.change.dry_run;
    if !patterns.is_empty() && !dry_run && can_ask() {
        let groups = Vec::from_iter(plans.iter().map(|plan| plan.group.as_str())).join(", ");
        let consent = Destroy { change: args.change.clone(), yes: args.yes };
        consent.confirm(&format!("reset the offsets of {groups}")).await?;
    }
    let how = How { share: args.share, dry_run, format: args.common.format };
    commit::commit(&admin, plans, how).await
}

/// The groups of a pattern that have offsets of the topics. The others would gain a false lag.
async fn readers(admin: &Admin, args: &Args, matched: Vec<String>) -> Vec<String> {
    let Which { topic: topics, all_topics } = &args.which;
    let is_meant = |(name, _): &Partition| *all_topics || topics.iter().any(|it| it.topic == *name);
    let mut readers = Vec::new();
    for group in &matched {
        match share::offsets(admin, group, false).await {
            Ok(offsets) if offsets.keys().any(is_meant) => readers.push(group.clone()),
            Ok(_) => note(format!("group {group} has no offsets to reset")),
            Err(error) => omissions::add(explain(error).context(format!("cannot reset {group}"))),
        }
    }
    if readers.is_empty() && !matched.is_empty() {
        let error = anyhow::anyhow!("no matching group has offsets to reset");
        omissions::add(advise(error, "name a group to give it its first offsets"));
    }
    readers
}

async fn plan(admin: &Admin, args: &Args, group: String) -> anyhow::Result<Plan> {
    let before = commit::idle_offsets(admin, &group).await?;
    let partitions = partitions(admin, args, &before).await?;
    anyhow::ensure!(!partitions.is_empty(), "group {group} has no committed offsets");
    let ends = LogEnds::find(admin, &partitions).await?;
    let wanted = targets(admin, args, &ends, &before, &partitions).await;
    let wanted = wanted.with_context(|| format!("cannot reset {group}"))?;
    Ok(Plan { group, before, wanted, ends })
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
