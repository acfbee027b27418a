//! Shows files without batches: producer snapshots, checkpoints, topic ids and properties.

use std::path::Path;

use anyhow::Context as _;
use klog_base::TopicId;
use klog_console::output::{Row, local_time, or_dash};
use klog_forensics::FileKind;
use klog_log::{
    Checkpoint, SnapshotEntry, read_epochs, read_offsets, snapshot_entries, topic_id_in,
};
use klog_os::{Disk, Os};
use serde::Serialize;
use serde_json::Value;

use super::file_listing::FileListing;
use super::{index, sources};

/// Shows a file by its kind.
pub fn file(os: &Os, path: &Path, listing: &mut FileListing) -> anyhow::Result<()> {
    if index::file(os, path, listing)? {
        return Ok(());
    }
    let disk = &*os.disk;
    match sources::kind_of(path) {
        FileKind::ProducerSnapshot { .. } => producers(disk, path, listing),
        FileKind::LeaderEpochs => epochs(disk, path, listing),
        FileKind::Checkpoint(_) => offsets(disk, path, listing),
        FileKind::PartitionMetadata => topic_id(disk, path, listing),
        FileKind::MetaProperties => properties(disk, path, listing),
        FileKind::QuorumState | FileKind::CleanShutdown => json(disk, path, listing),
        _ => Err(sources::unknown_file(path)),
    }
}

fn read(disk: &dyn Disk, path: &Path) -> anyhow::Result<Vec<u8>> {
    let bytes = disk.read(path).with_context(|| format!("cannot read {}", path.display()))?;
    bytes.with_context(|| format!("{} does not exist", path.display()))
}

/// Reports a damaged file.
fn damaged(path: &Path, listing: &mut FileListing, why: &str) {
    tracing::warn!("{}: {why}", path.display());
    listing.damage(path, 0);
}

#[derive(Serialize)]
struct ProducerRow {
    file: String,
    producer_id: i64,
    producer_epoch: i16,
    first_sequence: Option<i32>,
    last_sequence: Option<i32>,
    first_offset: Option<i64>,
    last_offset: Option<i64>,
    offset_delta: i32,
    timestamp: i64,
    coordinator_epoch: Option<i32>,
    transaction_start: Option<i64>,
}

impl ProducerRow {
    fn of(file: &str, entry: &SnapshotEntry) -> ProducerRow {
        let batch = entry.batch();
        ProducerRow {
            file: file.to_owned(),
            producer_id: entry.producer_id,
            producer_epoch: entry.producer_epoch,
            first_sequence: batch.map(|it| it.first_sequence()).filter(|it| *it >= 0),
            last_sequence: Some(entry.last_sequence).filter(|it| *it >= 0),
            first_offset: batch.map(|it| it.first_offset()).filter(|it| *it >= 0),
            last_offset: Some(entry.last_offset).filter(|it| *it >= 0),
            offset_delta: entry.offset_delta,
            timestamp: entry.timestamp,
            coordinator_epoch: Some(entry.coordinator_epoch).filter(|it| *it >= 0),
            transaction_start: Some(entry.transaction_start).filter(|it| *it >= 0),
        }
    }
}

impl Row for ProducerRow {
    const HEADER: &'static [&'static str] = &[
        "producer_id",
        "epoch",
        "last_sequence",
        "last_offset",
        "delta",
        "timestamp",
        "coordinator_epoch",
        "open_from",
    ];
    const NUMBERS: &'static [&'static str] = &[
        "producer_id",
        "epoch",
        "last_sequence",
        "last_offset",
        "delta",
        "coordinator_epoch",
        "open_from",
    ];
    fn cells(&self) -> Vec<String> {
        vec![
            self.producer_id.to_string(),
            self.producer_epoch.to_string(),
            or_dash(&self.last_sequence),
            or_dash(&self.last_offset),
            self.offset_delta.to_string(),
            local_time(Some(self.timestamp).filter(|at| *at >= 0)),
            or_dash(&self.coordinator_epoch),
            or_dash(&self.transaction_start),
        ]
    }
    fn plain(&self) -> Vec<String> {
        let mut cells = self.cells();
        cells[5] = self.timestamp.to_string();
        [vec![self.file.clone()], cells].concat()
    }
}

fn producers(disk: &dyn Disk, path: &Path, listing: &mut FileListing) -> anyhow::Result<()> {
    let entries = snapshot_entries(read(disk, path)?.into());
    let mut rows = listing.rows(path)?;
    let file = path.display().to_string();
    rows.extend(entries.iter().flatten().map(|entry| ProducerRow::of(&file, entry)))?;
    rows.flush()?;
    let Err(why) = entries else {
        return rows.finish_or(|| "no producers".to_owned());
    };
    damaged(path, listing, &why.to_string());
    Ok(())
}

#[derive(Serialize)]
struct EpochRow {
    file: String,
    epoch: i32,
    start_offset: i64,
}

impl Row for EpochRow {
    const HEADER: &'static [&'static str] = &["epoch", "start_offset"];
    const NUMBERS: &'static [&'static str] = Self::HEADER;
    fn plain(&self) -> Vec<String> {
        [vec![self.file.clone()], self.cells()].concat()
    }
}

fn epochs(disk: &dyn Disk, path: &Path, listing: &mut FileListing) -> anyhow::Result<()> {
    let read = read_epochs(disk, path)?;
    let mut rows = listing.rows(path)?;
    let file = path.display().to_string();
    let entries = checked(read, path, listing);
    for (epoch, start) in entries {
        let (epoch, start_offset) = (epoch.get(), start.get());
        rows.push(EpochRow { file: file.clone(), epoch, start_offset })?;
    }
    rows.finish()
}

/// Reports a damaged checkpoint and returns its default value.
fn checked<T: Default>(read: Checkpoint<T>, path: &Path, listing: &mut FileListing) -> T {
    if let Checkpoint::Damaged(why) = &read {
        damaged(path, listing, &format!("unreadable: {why}"));
    }
    read.or_default()
}

#[derive(Serialize)]
struct CheckpointRow {
    file: String,
    topic: String,
    partition: i32,
    offset: i64,
}

impl Row for CheckpointRow {
    const HEADER: &'static [&'static str] = &["topic", "partition", "offset"];
    const NUMBERS: &'static [&'static str] = &["partition", "offset"];
    fn plain(&self) -> Vec<String> {
        [vec![self.file.clone()], self.cells()].concat()
    }
}

fn offsets(disk: &dyn Disk, path: &Path, listing: &mut FileListing) -> anyhow::Result<()> {
    let read = read_offsets(disk, path)?;
    let mut rows = listing.rows(path)?;
    let file = path.display().to_string();
    for (at, offset) in checked(read, path, listing) {
        rows.push(CheckpointRow {
            file: file.clone(),
            topic: at.topic.to_string(),
            partition: at.partition.get(),
            offset: offset.get(),
        })?;
    }
    rows.finish()
}

#[derive(Serialize)]
struct Property {
    file: String,
    key: String,
    value: Value,
}

impl Row for Property {
    const HEADER: &'static [&'static str] = &["key", "value"];
    fn cells(&self) -> Vec<String> {
        let value = match &self.value {
            Value::String(text) => text.clone(),
            other => other.to_string(),
        };
        vec![self.key.clone(), value]
    }
    fn plain(&self) -> Vec<String> {
        [vec![self.file.clone()], self.cells()].concat()
    }
}

fn pairs(
    path: &Path,
    listing: &mut FileListing,
    pairs: impl IntoIterator<Item = (String, Value)>,
) -> anyhow::Result<()> {
    let mut rows = listing.rows(path)?;
    let file = path.display().to_string();
    rows.extend(pairs.into_iter().map(|(key, value)| Property { file: file.clone(), key, value }))?;
    rows.finish()
}

fn topic_id(disk: &dyn Disk, path: &Path, listing: &mut FileListing) -> anyhow::Result<()> {
    let bytes = read(disk, path)?;
    let id: Option<TopicId> = topic_id_in(&bytes);
    if id.is_none() {
        damaged(path, listing, "unreadable topic id");
    }
    let found = String::from_utf8_lossy(&bytes).into_owned();
    let found = found.lines().filter_map(|line| line.split_once(": "));
    let found: Vec<_> = found.map(|(key, value)| (key.to_owned(), value.into())).collect();
    pairs(path, listing, found)
}

fn properties(disk: &dyn Disk, path: &Path, listing: &mut FileListing) -> anyhow::Result<()> {
    let bytes = read(disk, path)?;
    let text = String::from_utf8_lossy(&bytes).into_owned();
    let lines = text.lines().filter(|line| !line.starts_with('#') && !line.trim().is_empty());
    let mut found = Vec::new();
    for line in lines {
        match line.split_once('=') {
            Some((key, value)) => {
                let value = value.trim().replace("\\=", "=").replace("\\:", ":");
                found.push((key.trim().to_owned(), value.into()));
            }
            None => damaged(path, listing, &format!("{line:?} is not a property")),
        }
    }
    pairs(path, listing, found)
}

fn json(disk: &dyn Disk, path: &Path, listing: &mut FileListing) -> anyhow::Result<()> {
    let bytes = read(disk, path)?;
    // Older Kafka versions write an empty `.kafka_cleanshutdown`.
    if bytes.is_empty() {
        return pairs(path, listing, []);
    }
    match serde_json::from_slice::<serde_json::Map<String, Value>>(&bytes) {
        Ok(found) => pairs(path, listing, found),
        Err(why) => {
            damaged(path, listing, &why.to_string());
            Ok(())
        }
    }
}
