//! Counts what a mirror has copied, for the progress line and the final table.

use std::collections::{BTreeMap, BTreeSet};

use klog_base::TopicName;
use serde::Serialize;

use super::topic::{Groups, Piece, Positions, Topic};
use crate::cluster::Partition;
use crate::output::{ListFormat, Progress, Row, Rows, count, size};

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
        let numbers = [self.partitions as u64, self.records, self.bytes, self.groups as u64];
        [self.topic.clone()].into_iter().chain(numbers.map(|it| it.to_string())).collect()
    }
}

/// The numbers of a piece, which the target has taken.
pub struct PieceCount {
    partition: Partition,
    records: u64,
    bytes: u64,
    next: i64,
}

pub struct Report {
    topics: BTreeMap<TopicName, Copied>,
    /// The position and the end of each partition.
    ranges: BTreeMap<Partition, (i64, i64)>,
    /// The sum of the ranges.
    behind: i64,
    records: u64,
    progress: Progress,
}

impl Report {
    pub fn new(shows_progress: bool) -> Report {
        let progress = Progress::bytes(shows_progress, None);
        Report { topics: BTreeMap::new(), ranges: BTreeMap::new(), behind: 0, records: 0, progress }
    }

    pub fn count(piece: &Piece) -> PieceCount {
        let (records, bytes) = (piece.records(), piece.bytes());
        PieceCount { partition: piece.partition.clone(), records, bytes, next: piece.next }
    }

    pub fn on_survey(&mut self, topics: &[Topic], positions: &Positions) {
        for topic in topics {
            let copied = self.topics.entry(topic.name.clone()).or_default();
            (copied.topic, copied.partitions) = (topic.name.to_string(), topic.partitions.len());
        }
        let extents = topics.iter().flat_map(Topic::extents);
        let range = |(key, it): (Partition, super::topic::Extent)| {
            let position = *positions.get(&key)?;
            Some((key, (position.min(it.end), it.end)))
        };
        self.ranges = extents.filter_map(range).collect();
        self.behind = self.ranges.values().map(|(position, end)| end - position).sum();
        self.show(0);
    }

    pub fn on_copied(&mut self, piece: PieceCount) {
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

    fn show(&self, bytes: u64) {
        let text = || format!("{}, {} behind", count(self.records, "record"), self.behind);
        self.progress.advance_to(bytes, text);
    }

    pub fn on_groups(&mut self, groups: &Groups, refused: &[(String, String)]) {
        self.topics.values_mut().for_each(|copied| copied.groups = 0);
        for (_, offsets) in groups.iter().filter(|it| refused.iter().all(|(of, _)| of != it.0)) {
            for topic in offsets.keys().map(|(topic, _)| topic).collect::<BTreeSet<_>>() {
                self.topics.entry(topic.clone()).and_modify(|copied| copied.groups += 1);
            }
        }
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
        let mut rows = Rows::new(format);
        self.topics.into_values().try_for_each(|copied| rows.push(copied))?;
        rows.finish_or(|| "the source has no topics that you may see".to_owned())
    }
}
