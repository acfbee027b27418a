//! Prints the progress line of a mirror, and the tables of a copy, a plan and a comparison.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use anyhow::anyhow;
use klog_base::{TopicName, printable_message, with_causes};
use klog_console::exit::Hint as _;
use klog_console::output::{ListFormat, Progress, Row, Rows, count, note, size};
use klog_mirror::{
    Compared, CopyObserver, Extent, Groups, MirrorError, Partition, PieceCount, PlannedChange,
    PlannedTopic, Positions, RefusedGroups, Topic,
};
use serde::Serialize;

const LAG_INTERVAL: Duration = Duration::from_secs(60);

#[derive(Default, Serialize)]
struct Copied {
    topic: String,
    partitions: usize,
    records: u64,
    bytes: u64,
    groups: usize,
}

impl Row for Copied {
    const HEADER: &'static [&'static str] = &["topic", "partitions", "records", "bytes", "groups"];
    const NUMBERS: &'static [&'static str] = &["partitions", "records", "bytes", "groups"];

    fn cells(&self) -> Vec<String> {
        let mut cells = self.plain();
        cells[3] = size(self.bytes);
        cells
    }

    fn plain(&self) -> Vec<String> {
        self.fields()
    }
}

/// Counts the copied records and groups.
pub struct Report {
    topics: BTreeMap<TopicName, Copied>,
    /// The position and the end of each partition.
    ranges: BTreeMap<Partition, (i64, i64)>,
    /// The sum of the ranges.
    behind: i64,
    records: u64,
    progress: Progress,
    /// When the lag was last logged, in a mirror that follows without a progress line.
    logged: Option<Instant>,
    /// The failures that were logged.
    skipped: BTreeSet<String>,
}

impl Report {
    pub fn new(shows_progress: bool, follows: bool) -> Report {
        let progress = Progress::bytes(shows_progress, None);
        let (logged, (topics, ranges, skipped)) =
            ((follows && !shows_progress).then(Instant::now), Default::default());
        Report { topics, ranges, behind: 0, records: 0, progress, logged, skipped }
    }

    fn show(&self, bytes: u64) {
        let text = || format!("{}, {} behind", count(self.records, "record"), self.behind);
        self.progress.advance_to(bytes, text);
    }

    /// Prints a row per topic; after a failure, only if something was copied.
    ///
    /// # Errors
    /// If stdout cannot be written.
    pub fn print(self, format: ListFormat, is_complete: bool) -> anyhow::Result<()> {
        self.progress.finish();
        if !is_complete && self.records == 0 {
            return Ok(());
        }
        Rows::of(format, self.topics.into_values())?
            .finish_or(|| "the source has no topics that you may see".to_owned())
    }
}

impl CopyObserver for Report {
    fn on_survey(&mut self, topics: &[Topic], positions: &Positions) {
        for topic in topics {
            let copied = self.topics.entry(topic.name.clone()).or_default();
            (copied.topic, copied.partitions) = (topic.name.to_string(), topic.partitions.len());
        }
        let extents = topics.iter().flat_map(Topic::extents);
        let range = |(key, it): (Partition, Extent)| {
            let position = *positions.get(&key)?;
            Some((key, (position.min(it.end), it.end)))
        };
        self.ranges = extents.filter_map(range).collect();
        self.behind = self.ranges.values().map(|(position, end)| end - position).sum();
        self.show(0);
        if let Some(logged) = self.logged.as_mut().filter(|at| at.elapsed() >= LAG_INTERVAL) {
            *logged = Instant::now();
            let (copied, failed) = (count(self.records, "record"), self.skipped.len());
            note(format!("{copied} copied, {} behind, {failed} left out", self.behind));
        }
    }

    fn on_skipped(&mut self, failures: &[&MirrorError]) {
        for failure in failures.iter().map(|it| with_causes(*it)) {
            if self.skipped.insert(failure.clone()) {
                tracing::error!("{}; continuing with the others", printable_message(&failure));
            }
        }
    }

    fn on_copied(&mut self, piece: PieceCount) {
        if let Some(copied) = self.topics.get_mut(&piece.partition.0) {
            copied.records += piece.records;
            copied.bytes += piece.bytes;
        }
        if let Some((position, end)) = self.ranges.get_mut(&piece.partition) {
            let next = piece.next.min(*end);
            self.behind -= next - std::mem::replace(position, next);
        }
        self.records += piece.records;
        self.show(piece.bytes);
    }

    fn on_groups(&mut self, groups: &Groups, refused: &RefusedGroups) {
        self.topics.values_mut().for_each(|copied| copied.groups = 0);
        for (_, group) in groups.iter().filter(|it| refused.0.iter().all(|(of, _)| of != it.0)) {
            for topic in group.offsets.keys().map(|(topic, _)| topic).collect::<BTreeSet<_>>() {
                self.topics.entry(topic.clone()).and_modify(|copied| copied.groups += 1);
            }
        }
    }
}

#[derive(Serialize)]
struct Planned {
    topic: String,
    change: &'static str,
    partitions: usize,
    offsets: i64,
    groups: usize,
    dry_run: bool,
}

impl Row for Planned {
    const HEADER: &'static [&'static str] = &["topic", "change", "partitions", "offsets", "groups"];
    const NUMBERS: &'static [&'static str] = &["partitions", "offsets", "groups"];
}

/// Prints the result of `--dry-run`.
///
/// # Errors
/// If stdout cannot be written.
pub fn print_plan(planned: Vec<PlannedTopic>, format: ListFormat) -> anyhow::Result<()> {
    let mut rows = Rows::new(format);
    for PlannedTopic { topic, change, partitions, offsets, groups } in planned {
        let change = match change {
            PlannedChange::Create => "create",
            PlannedChange::AddPartitions => "add partitions",
            PlannedChange::Continue => "continue",
            PlannedChange::None => "none",
        };
        let topic = topic.to_string();
        rows.push(Planned { topic, change, partitions, offsets, groups, dry_run: true })?;
    }
    rows.finish_or(|| "the source has no topics".to_owned())
}

#[derive(Serialize)]
struct ComparedRow(Compared);

impl Row for ComparedRow {
    const HEADER: &'static [&'static str] =
        &["topic", "equal", "cleaned", "pending", "different", "detail"];
    const NUMBERS: &'static [&'static str] = &["equal", "cleaned", "pending", "different"];

    fn is_bad(&self) -> bool {
        self.0.pending > 0 || self.0.different > 0
    }
}

/// Prints the result of `--verify`.
///
/// # Errors
/// If the sides differ, or stdout cannot be written.
pub fn print_comparison(compared: Vec<Compared>, format: ListFormat) -> anyhow::Result<()> {
    let compared = Vec::from_iter(compared.into_iter().map(ComparedRow));
    let bad = compared.iter().filter(|row| row.is_bad()).count();
    let hint = match compared.iter().any(|row| row.0.different > 0) {
        true => "the column detail names the first difference of each topic",
        false => "the same command without --verify copies the pending records",
    };
    Rows::of(format, compared)?.finish()?;
    match bad {
        0 => Ok(()),
        _ => Err(anyhow!("the sides differ in {}", count(bad, "topic"))).hint(hint),
    }
}
