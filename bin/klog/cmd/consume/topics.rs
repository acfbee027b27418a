//! Finds the topics and partitions that the arguments name, and the offsets to read.

use std::collections::HashMap;
use std::sync::Arc;

use anyhow::Context as _;
use klog_base::{Millis, Order as _, TopicName};
use klog_client::{Admin, ConsumerConfig, OffsetReset, OffsetSpec, Subscription, TopicListing};

use super::args::Args;
use super::range::{OffsetRange, OutOfRange, PartitionOffsets, range};
use crate::cluster::{self, Offsets, Partition};
use crate::connect::explain;
use crate::exit::Hint as _;
use crate::output::count;
use crate::values::{EndPosition, StartPosition};

/// The partitions that the arguments name.
///
/// # Errors
/// If a topic or partition does not exist, or no topic matches.
pub async fn partitions(args: &Args, admin: &Admin) -> anyhow::Result<Vec<Partition>> {
    let mut found = Vec::new();
    for topic in topics(args, admin).await? {
        found.extend(cluster::partitions_of(admin, &topic, &args.partition).await?);
    }
    Ok(found)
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
    if found.is_empty() && !args.end && args.until.is_none() {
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

/// The offsets to read of each partition, at the start of the command.
///
/// # Errors
/// If the offsets of a partition are unavailable, or `--from` names an offset out of range. Without
/// `--reset`, klog reads on if a record was deleted, or if another partition has the offset.
pub async fn start_ranges(
    args: &Args,
    admin: &Admin,
    config: &ConsumerConfig,
    partitions: &[Partition],
    now: Millis,
) -> anyhow::Result<HashMap<Partition, OffsetRange>> {
    let reset = args.explicit_reset.unwrap_or(OffsetReset::Error);
    let (mut found, out_of_range) = ranges(args, admin, config, reset, partitions, now).await?;
    let (deleted, future): (Vec<_>, Vec<_>) =
        out_of_range.into_iter().partition(|(_, error)| error.is_deleted());
    if args.explicit_reset.is_some() || (found.is_empty() && deleted.is_empty()) {
        refuse(deleted.into_iter().chain(future))?;
        return Ok(found);
    }
    for (missing, reset, place) in [
        (deleted, OffsetReset::Earliest, "the first record"),
        (future, OffsetReset::Latest, "the end"),
    ] {
        let Some(((topic, partition), error)) = missing.first() else { continue };
        let others = match missing.len() - 1 {
            0 => String::new(),
            others => format!(" (and {})", count(others, "other partition")),
        };
        tracing::warn!("{topic}[{partition}]{others}: {error}; reading from {place}");
        let missing: Vec<Partition> = missing.into_iter().map(|(partition, _)| partition).collect();
        found.extend(ranges(args, admin, config, reset, &missing, now).await?.0);
    }
    Ok(found)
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

/// The ranges of partitions, and those partitions that do not have the offset in `--from`.
type Ranges = (HashMap<Partition, OffsetRange>, Vec<(Partition, OutOfRange)>);

/// The offsets to read of each partition, where `reset` applies to an offset out of range.
///
/// # Errors
/// If the offsets of a partition are unavailable.
pub async fn ranges(
    args: &Args,
    admin: &Admin,
    config: &ConsumerConfig,
    reset: OffsetReset,
    partitions: &[Partition],
    now: Millis,
) -> anyhow::Result<Ranges> {
    let from = args.from.unwrap_or(StartPosition::Earliest);
    let until_is_future = future_until(args.until, now).is_some();
    let at = |at| cluster::offsets(admin, partitions, at, config.isolation);
    let earliest = at(OffsetSpec::Earliest).await?;
    let latest = at(OffsetSpec::Latest).await?;
    let from_time = match from {
        StartPosition::Time(when) => at(OffsetSpec::At(when.at(now))).await?,
        _ => Offsets::new(),
    };
    let until = if args.end { Some(EndPosition::End) } else { args.until };
    let until_time = match until {
        Some(EndPosition::Time(when)) => at(OffsetSpec::At(when.at(now))).await?,
        _ => Offsets::new(),
    };
    let (mut ranges, mut out_of_range) = (HashMap::new(), Vec::new());
    for partition in partitions {
        let offset = |found: &Offsets| found.get(partition).and_then(|found| found.offset);
        let known = PartitionOffsets {
            earliest: offset(&earliest).unwrap_or(0),
            latest: offset(&latest).unwrap_or(0),
            from_time: offset(&from_time),
            until_time: offset(&until_time),
        };
        match range(known, from, reset, until, until_is_future) {
            Ok(range) => {
                ranges.insert(partition.clone(), range);
            }
            Err(error) => out_of_range.push((partition.clone(), error)),
        }
    }
    Ok((ranges, out_of_range))
}

/// The time in `--until`, if it is in the future.
pub fn future_until(until: Option<EndPosition>, now: Millis) -> Option<Millis> {
    match until {
        Some(EndPosition::Time(when)) => Some(when.at(now)).filter(|until| *until > now),
        _ => None,
    }
}
