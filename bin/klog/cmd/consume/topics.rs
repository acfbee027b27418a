//! Finds the topics and partitions that the arguments name, and the offsets to read.

use std::collections::HashMap;
use std::ops::Range;
use std::sync::Arc;

use anyhow::Context as _;
use klog_base::{Millis, Order as _, TopicName};
use klog_client::{
    Admin, Client, ConsumerConfig, Isolation, OffsetReset, OffsetSpec, Subscription, TopicListing,
};
use klog_console::cluster::{self, Offsets, Partition};
use klog_console::connect::explain;
use klog_console::exit::Hint as _;
use klog_console::output::{count, note};
use klog_console::values::{self, EndPosition, StartPosition};

use super::args::Args;
use super::range::{OffsetRange, OutOfRange, PartitionOffsets, range};
use super::tail;

/// After the end of a time range, klog searches so many offsets for records that arrived late. The
/// partitions share them.
const LATE_OFFSETS: usize = 200_000;

/// The ranges of partitions, and those partitions that do not have the offset in `--from`.
type Ranges = (HashMap<Partition, OffsetRange>, Vec<(Partition, OutOfRange)>);

/// Applies the arguments to a cluster.
#[derive(Clone)]
pub struct Planner {
    pub args: Args,
    pub client: Client,
    pub admin: Admin,
    pub config: ConsumerConfig,
    /// The start of the command.
    pub now: Millis,
}

impl Planner {
    pub fn new(args: &Args, client: Client, config: ConsumerConfig) -> Planner {
        let admin = Admin::new(&client);
        Planner { args: args.clone(), client, admin, config, now: values::now() }
    }

    /// The partitions that the arguments name.
    ///
    /// # Errors
    /// If a topic or partition does not exist, or no topic matches.
    pub async fn partitions(&self) -> anyhow::Result<Vec<Partition>> {
        let mut found = Vec::new();
        for topic in topics(&self.args, &self.admin).await? {
            found.extend(cluster::partitions_of(&self.admin, &topic, &self.args.partition).await?);
        }
        Ok(found)
    }

    /// The timestamps to print, if `--until` is a time. A group would commit the other records
    /// unprinted, so it stops at the first record after the range.
    pub fn times(&self) -> Option<Range<i64>> {
        let Some(EndPosition::Time(until)) = self.args.until else { return None };
        let from = match self.args.from {
            Some(StartPosition::Time(from)) => from.at(self.now).0,
            _ => i64::MIN,
        };
        self.config.group.id.is_none().then(|| from..until.at(self.now).0)
    }

    /// The offsets to read of each partition, at the start of the command.
    ///
    /// # Errors
    /// If the offsets of a partition are unavailable, or `--from` names an offset out of range.
    /// Without `--reset`, klog reads on if a record was deleted, or if another partition has the
    /// offset.
    pub async fn start_ranges(
        &self,
        partitions: &[Partition],
    ) -> anyhow::Result<HashMap<Partition, OffsetRange>> {
        // Looked up first: only a transaction can keep a later end below these.
        let mut high_watermarks = Offsets::new();
        if self.args.is_bounded() && self.config.isolation == Isolation::ReadCommitted {
            let all = Isolation::ReadUncommitted;
            high_watermarks =
                cluster::offsets(&self.admin, partitions, OffsetSpec::Latest, all).await?;
        }
        let reset = self.args.explicit_reset.unwrap_or(OffsetReset::Error);
        let (mut found, out_of_range) = self.ranges(reset, partitions, self.now).await?;
        let ends = found.values().map(|range| range.log_end);
        let end = ends.chain(out_of_range.iter().map(|(_, error)| error.latest)).max().unwrap_or(0);
        if let Some(StartPosition::Offset(offset)) = self.args.from {
            values::check_offset("-o", offset, end)?;
        }
        if let Some(EndPosition::Offset(offset)) = self.args.until {
            values::check_offset("--until", offset, end)?;
        }
        let (mut deleted, mut future): (Vec<_>, Vec<_>) =
            out_of_range.into_iter().partition(|(_, error)| error.is_deleted());
        if self.args.explicit_reset.is_some() || (found.is_empty() && deleted.is_empty()) {
            refuse(deleted.drain(..).chain(future.drain(..)))?;
        }
        for (missing, reset, place) in [
            (deleted, OffsetReset::Earliest, "the first record"),
            (future, OffsetReset::Latest, "the end"),
        ] {
            let Some((first, error)) = missing.first() else { continue };
            tracing::warn!("{}: {error}; reading from {place}", and_others(first, missing.len()));
            let missing: Vec<Partition> = missing.into_iter().map(|(it, _)| it).collect();
            found.extend(self.ranges(reset, &missing, self.now).await?.0);
        }
        if self.times().is_some() && future_until(self.args.until, self.now).is_none() {
            extend_for_late_records(&mut found);
        }
        warn_of_transactions(&found, &high_watermarks);
        Ok(found)
    }

    /// The offsets to read of each partition, where `reset` applies to an offset out of range.
    ///
    /// # Errors
    /// If the offsets of a partition are unavailable.
    pub async fn ranges(
        &self,
        reset: OffsetReset,
        partitions: &[Partition],
        now: Millis,
    ) -> anyhow::Result<Ranges> {
        let args = &self.args;
        let default = args.tail.map_or(StartPosition::Earliest, |_| StartPosition::Latest);
        let from = args.from.unwrap_or(default);
        let until = if args.end { Some(EndPosition::End) } else { args.until };
        let until_is_future = future_until(args.until, now).is_some();
        let at = async |at| {
            let found =
                cluster::offsets(&self.admin, partitions, at, self.config.isolation).await?;
            let found = found.into_iter().filter_map(|(it, found)| Some((it, found.offset?)));
            anyhow::Ok(found.collect::<HashMap<Partition, i64>>())
        };
        let earliest = at(OffsetSpec::Earliest).await?;
        let latest = at(OffsetSpec::Latest).await?;
        let log = |it: &Partition| *earliest.get(it).unwrap_or(&0)..*latest.get(it).unwrap_or(&0);
        let from_found = match from {
            StartPosition::Time(when) => at(OffsetSpec::At(when.at(now))).await?,
            StartPosition::Last(wanted) => {
                let logs = partitions.iter().map(|it| (it.clone(), log(it))).collect();
                tail::starts_of_last(self, logs, wanted).await?
            }
            _ => HashMap::new(),
        };
        let until_time = match until {
            Some(EndPosition::Time(when)) => at(OffsetSpec::At(when.at(now))).await?,
            _ => HashMap::new(),
        };
        let mut ranges = Ranges::default();
        for partition in partitions {
            let known = PartitionOffsets {
                earliest: log(partition).start,
                latest: log(partition).end,
                from_found: from_found.get(partition).copied(),
                until_time: until_time.get(partition).copied(),
            };
            match range(known, from, reset, until, until_is_future) {
                Ok(range) => drop(ranges.0.insert(partition.clone(), range)),
                Err(error) => ranges.1.push((partition.clone(), error)),
            }
        }
        Ok(ranges)
    }
}

/// Moves the ends of time ranges on, as far as [`LATE_OFFSETS`] allows.
fn extend_for_late_records(ranges: &mut HashMap<Partition, OffsetRange>) {
    let share = (LATE_OFFSETS / ranges.len().max(1)) as i64;
    let mut unsearched = 0;
    for range in ranges.values_mut() {
        let end = range.end.unwrap_or(range.log_end).saturating_add(share).min(range.log_end);
        range.end = Some(end);
        unsearched = (range.log_end - end).saturating_add(unsearched);
    }
    if unsearched > 0 {
        note(format!(
            "the last {} are not searched for records that arrived late; -e with --where on .timestamp searches all",
            count(unsearched as u64, "offset")
        ));
    }
}

/// Warns if an open transaction ends a range before the high watermark.
fn warn_of_transactions(ranges: &HashMap<Partition, OffsetRange>, high_watermarks: &Offsets) {
    let hidden = high_watermarks.iter().filter_map(|(partition, high_watermark)| {
        let range = ranges.get(partition)?;
        let is_cut = range.end == Some(range.log_end) && high_watermark.offset > range.end;
        is_cut.then_some((partition, range.log_end))
    });
    let hidden: Vec<_> = hidden.collect();
    if let Some((first, offset)) = hidden.first() {
        tracing::warn!(
            "{}: an open transaction hides the records from offset {offset} on; `klog transactions list` shows it, and --isolation read_uncommitted reads them",
            and_others(first, hidden.len())
        );
    }
}

/// Names the `first` of `all` partitions: `t[0] (and 2 other partitions)`.
pub fn and_others((topic, number): &Partition, all: usize) -> String {
    match all - 1 {
        0 => format!("{topic}[{number}]"),
        others => format!("{topic}[{number}] (and {})", count(others, "other partition")),
    }
}

async fn topics(args: &Args, admin: &Admin) -> anyhow::Result<Vec<TopicName>> {
    if !args.regex {
        return args.topic_names();
    }
    let listed = admin.list_topics().await.map_err(explain)?;
    let matches = matcher(args)?;
    let matching = listed.iter().filter(|topic| matches(topic));
    let mut found: Vec<TopicName> = matching.map(|topic| topic.name.clone()).collect();
    found.order();
    if found.is_empty() && !args.is_bounded() && args.idle.is_none() {
        tracing::warn!("no topic matches {} yet; waiting for one", args.topics.join(" or "));
    } else if found.is_empty() {
        let error = anyhow::anyhow!("no topic matches {}", args.topics.join(" or "));
        return Err(error).hint("`klog topics list` shows all topics");
    }
    Ok(found)
}

/// A subscription to the topics that the arguments name. With -r it includes later topics that
/// match.
///
/// # Errors
/// A usage error for an invalid topic name or regular expression.
pub fn subscription(args: &Args) -> anyhow::Result<Subscription> {
    Ok(match args.regex {
        true => Subscription::Matching(Arc::new(matcher(args)?)),
        false => Subscription::Topics(args.topic_names()?),
    })
}

/// Tests whether -r selects a topic.
///
/// # Errors
/// A usage error for an invalid regular expression.
fn matcher(args: &Args) -> anyhow::Result<impl Fn(&TopicListing) -> bool + Send + Sync + use<>> {
    let patterns = args.patterns()?;
    Ok(move |topic: &TopicListing| {
        patterns.iter().any(|pattern| {
            let wants_internal = pattern.as_str().contains("__");
            pattern.is_match(&topic.name) && (wants_internal || !topic.internal)
        })
    })
}

/// Fails for the first partition that does not have the offset in `--from`.
///
/// # Errors
/// If there is such a partition.
pub fn refuse(
    out_of_range: impl IntoIterator<Item = (Partition, OutOfRange)>,
) -> anyhow::Result<()> {
    let Some(((topic, partition), error)) = out_of_range.into_iter().next() else { return Ok(()) };
    Err(error)
        .with_context(|| format!("cannot read {topic}[{partition}]"))
        .hint("-o earliest reads all records, -o -10 the last 10 of each partition")
}

/// The time in `--until`, if it is in the future.
pub fn future_until(until: Option<EndPosition>, now: Millis) -> Option<Millis> {
    match until {
        Some(EndPosition::Time(when)) => Some(when.at(now)).filter(|until| *until > now),
        _ => None,
    }
}
