//! The loop of a mirror: survey the source, copy to its ends, store the groups, and start again
//! after a transient failure.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use anyhow::anyhow;
use klog_base::{TopicId, TopicName};
use serde::Serialize;

use super::Args;
use super::failure::{Transient, is_outage, note_once};
use super::report::Report;
use super::sides::{self, Access, Place, Source, Target};
use super::topic::{Piece, Positions, Topic, named};
use crate::exit::{Hint as _, advise};
use crate::output::{Row, Rows, count};
use klog_base::{printable_message};

/// With `--follow`, the time between two looks at topics and groups.
const SURVEY_INTERVAL: Duration = Duration::from_secs(2);
/// How long a read waits for new records.
const WAIT: Duration = Duration::from_millis(200);
const FIRST_PAUSE: Duration = Duration::from_millis(50);
const LONGEST_PAUSE: Duration = Duration::from_secs(2);

/// Decides whether to try again after a failure, and pauses.
pub struct Retries {
    /// `None` retries for ever.
    limit: Option<Duration>,
    failing_since: Option<Instant>,
    pause: Duration,
    reported: String,
}

impl Retries {
    pub fn new(args: &Args) -> Retries {
        let limit = (!args.follow).then(|| args.timeout.unwrap_or(Duration::from_secs(30)));
        Retries { limit, failing_since: None, pause: FIRST_PAUSE, reported: String::new() }
    }

    fn on_progress(&mut self) {
        (self.failing_since, self.pause) = (None, FIRST_PAUSE);
        self.reported.clear();
    }

    /// # Errors
    /// `error`, unless it is transient and there is time left.
    pub async fn on_failure(&mut self, error: anyhow::Error) -> anyhow::Result<()> {
        let Some(Transient(cause)) = error.downcast_ref() else { return Err(error) };
        let failing = self.failing_since.get_or_insert_with(Instant::now).elapsed();
        if self.limit.is_some_and(|limit| failing >= limit) {
            return Err(error).hint("the same command continues; --timeout sets a longer limit");
        }
        // New topics and moved leaders fail for a moment, which is no news.
        if failing >= Duration::from_secs(1) && self.reported != *cause {
            tracing::warn!("{}; retrying", printable_message(cause));
            self.reported.clone_from(cause);
        } else {
            tracing::debug!("{}; retrying", printable_message(cause));
        }
        tokio::time::sleep(self.pause).await;
        self.pause = (self.pause * 2).min(LONGEST_PAUSE);
        Ok(())
    }
}

struct Mirror<'a> {
    args: &'a Args,
    report: &'a mut Report,
    retries: Retries,
    /// The ids of the topics on the target cluster, as this process first saw them.
    target_ids: BTreeMap<TopicName, TopicId>,
}

pub async fn run(args: &Args, report: &mut Report) -> anyhow::Result<()> {
    let (from, to) = loop {
        match sides::connect(args).await {
            // Each attempt has waited for the brokers, and has said so.
            Err(error) if args.follow && is_outage(&error) => tokio::time::sleep(WAIT).await,
            connected => break connected?,
        }
    };
    let mut mirror = Mirror { args, report, retries: Retries::new(args), target_ids: [].into() };
    while let Err(error) = mirror.attempt(&from, &to).await {
        mirror.retries.on_failure(error).await?;
    }
    Ok(())
}

impl Mirror<'_> {
    async fn attempt(&mut self, from: &Place, to: &Place) -> anyhow::Result<()> {
        let args = self.args;
        let mut source = Source::open(from)?;
        // A mistyped pattern should neither change the target nor stop a running mirror.
        let (mut topics, mut groups) = source.survey(&args.patterns, args.groups).await?;
        require_topics(args, &topics)?;
        let mut target = Target::open(to, args, &source, Access::Write).await?;
        loop {
            if let Target::Cluster(writer) = &target {
                writer
                    .check_ids(&topics, &self.target_ids, matches!(from, Place::Cluster(_)))
                    .await?;
            }
            let mut positions = target.prepare(&topics).await?;
            if let Target::Cluster(writer) = &target {
                self.target_ids.extend(writer.topic_ids());
            }
            let skipped = check_positions(args, &topics, &mut positions)?;
            target.write(skipped).await?;
            self.copy(&mut source, &mut target, &topics, positions).await?;
            let translated = target.translate_groups(groups);
            let refused = target.store_groups(&translated).await?;
            self.report.on_groups(&translated, &refused);
            self.retries.on_progress();
            if !args.follow {
                note_open_transactions(&topics);
                return require_groups(&refused);
            }
            for (group, cause) in refused {
                note_once(format!("cannot move group {group} on the target: {cause}"));
            }
            (topics, groups) = source.survey(&args.patterns, args.groups).await?;
        }
    }

    /// Copies up to the ends of the topics, or with `--follow` until the next survey is due.
    async fn copy(
        &mut self,
        source: &mut Source,
        target: &mut Target,
        topics: &[Topic],
        mut positions: Positions,
    ) -> anyhow::Result<()> {
        let ends: Positions =
            topics.iter().flat_map(Topic::extents).map(|(key, it)| (key, it.end)).collect();
        self.report.on_survey(topics, &positions);
        let started = Instant::now();
        // The source reads a round while the target writes the one before.
        let (mut waiting, mut handed_over) = (Vec::<Piece>::new(), Vec::new());
        loop {
            if !self.args.follow {
                positions.retain(|partition, at| ends.get(partition).is_some_and(|end| *at < *end));
            } else if started.elapsed() >= SURVEY_INTERVAL {
                positions.clear();
            } else if positions.is_empty() {
                tokio::time::sleep(SURVEY_INTERVAL).await;
            }
            let is_idle = waiting.is_empty() && handed_over.is_empty();
            if positions.is_empty() && is_idle {
                return target.flush().await;
            }
            let wait = if is_idle { WAIT } else { Duration::ZERO };
            let counts = waiting.iter().map(Report::count).collect();
            let (read, ()) =
                tokio::try_join!(source.read(&positions, wait), target.write(waiting))?;
            for count in std::mem::replace(&mut handed_over, counts) {
                self.report.on_copied(count);
                self.retries.on_progress();
            }
            positions.extend(read.iter().map(|piece| (piece.partition.clone(), piece.next)));
            waiting = read;
        }
    }
}

/// Refuses a pattern that selects nothing, unless its topics may still come.
pub fn require_topics(args: &Args, topics: &[Topic]) -> anyhow::Result<()> {
    let selects_nothing = |it: &&regex::Regex| !topics.iter().any(|topic| it.is_match(&topic.name));
    let Some(pattern) = args.patterns.iter().find(selects_nothing) else { return Ok(()) };
    let typed = pattern.as_str().strip_prefix("^(?:").and_then(|it| it.strip_suffix(")$"));
    let text = format!("no topic of the source matches {}", typed.unwrap_or_default());
    if args.follow {
        note_once(format!("{text} yet"));
        return Ok(());
    }
    Err(anyhow!(text)).hint("a pattern is a regular expression for the whole name: 'orders.*'")
}

/// Checks that the source still has the next record of each partition. Returns an empty piece for
/// each loss that the user accepts, so that the target remembers it.
fn check_positions(
    args: &Args,
    topics: &[Topic],
    positions: &mut Positions,
) -> anyhow::Result<Vec<Piece>> {
    let mut skipped = Vec::new();
    for (partition, extent) in topics.iter().flat_map(Topic::extents) {
        let Some(position) = positions.get_mut(&partition) else { continue };
        let name = named(&partition);
        if *position > extent.high_watermark {
            let error = anyhow!(
                "{name} ends at offset {} on the source, but was copied up to {position}",
                extent.high_watermark
            );
            let hint = "the source has lost records, or is an older backup; the target has them";
            return Err(advise(error, hint));
        }
        if *position < extent.start {
            let last = extent.start - 1;
            let text = format!(
                "the source has deleted offsets {position} to {last} of {name} \
                 before they were copied"
            );
            if !args.accept_loss {
                return Err(anyhow!(text)).hint("--accept-loss continues without these records");
            }
            tracing::warn!("{text}; continuing behind them");
            *position = extent.start;
            skipped.push(Piece { partition, batches: Vec::new(), next: extent.start });
        }
    }
    Ok(skipped)
}

fn note_open_transactions(topics: &[Topic]) {
    let extents = topics.iter().flat_map(Topic::extents);
    let open: Vec<_> = extents.filter(|(_, it)| it.end < it.high_watermark).collect();
    if let Some((first, _)) = open.first() {
        note_once(format!(
            "records behind an open transaction are not copied yet, in {} such as {}",
            count(open.len(), "partition"),
            named(first)
        ));
    }
}

fn require_groups(refused: &[(String, String)]) -> anyhow::Result<()> {
    if refused.is_empty() {
        return Ok(());
    }
    let causes = refused.iter().map(|(group, cause)| format!("group {group}: {cause}"));
    let causes = anyhow!(causes.collect::<Vec<_>>().join("; "));
    let what = format!("copied all records, but not {}", count(refused.len(), "group"));
    Err(causes.context(what)).hint("remove the cause on the target, and run the command again")
}

#[derive(Serialize)]
struct Planned {
    topic: String,
    /// `create`, `add partitions`, `continue` or `none`.
    change: &'static str,
    partitions: usize,
    /// Includes markers, aborted records and the gaps of compaction.
    offsets: i64,
    groups: usize,
    dry_run: bool,
}

impl Row for Planned {
    const HEADER: &'static [&'static str] = &["topic", "change", "partitions", "offsets", "groups"];
    const NUMBERS: &'static [&'static str] = &["partitions", "offsets", "groups"];

    fn cells(&self) -> Vec<String> {
        let numbers =
            [self.partitions.to_string(), self.offsets.to_string(), self.groups.to_string()];
        [self.topic.clone(), self.change.to_owned()].into_iter().chain(numbers).collect()
    }
}

/// `--dry-run`
pub async fn show_plan(args: &Args) -> anyhow::Result<()> {
    let (from, to) = sides::connect(args).await?;
    let mut retries = Retries::new(args);
    let planned = loop {
        match plan(args, &from, &to).await {
            Ok(planned) => break planned,
            Err(error) => retries.on_failure(error).await?,
        }
    };
    let mut rows = Rows::new(args.format);
    planned.into_iter().try_for_each(|row| rows.push(row))?;
    rows.finish_or(|| "the source has no topics".to_owned())
}

async fn plan(args: &Args, from: &Place, to: &Place) -> anyhow::Result<Vec<Planned>> {
    let mut source = Source::open(from)?;
    let mut target = Target::open(to, args, &source, Access::Inspect).await?;
    let (topics, groups) = source.survey(&args.patterns, args.groups).await?;
    require_topics(args, &topics)?;
    if let Target::Cluster(writer) = &target {
        writer.check_ids(&topics, &[].into(), matches!(from, Place::Cluster(_))).await?;
    }
    let mut positions = target.prepare(&topics).await?;
    check_positions(args, &topics, &mut positions)?;
    let row = |topic: &Topic| {
        let known = topic.extents().filter(|(key, _)| positions.contains_key(key)).count();
        let left =
            topic.extents().map(|(key, it)| it.end - positions.get(&key).unwrap_or(&it.start));
        let offsets = left.map(|left| left.max(0)).sum();
        let change = match (known, offsets) {
            (0, _) => "create",
            _ if known < topic.partitions.len() => "add partitions",
            (_, 0) => "none",
            _ => "continue",
        };
        let groups =
            groups.values().filter(|it| it.keys().any(|(of, _)| *of == topic.name)).count();
        let partitions = topic.partitions.len();
        Planned {
            topic: topic.name.to_string(),
            change,
            partitions,
            offsets,
            groups,
            dry_run: true,
        }
    };
    Ok(topics.iter().map(row).collect())
}
