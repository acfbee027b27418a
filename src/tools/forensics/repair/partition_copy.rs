//! Writes a clean copy of a partition: first the segments, then all other files by opening the copy
//! as a broker does.

use klog_log::file_names::{
    LEADER_EPOCH_CHECKPOINT, LOG_SUFFIX, PARTITION_METADATA, PRODUCER_SNAPSHOT_SUFFIX,
    QUORUM_STATE, SWAP_SUFFIX,
};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use super::file_copy::{copy, copy_modified_time, link_or_copy};
use super::segment_copy::{self, CopiedSegment};
use super::swapped_segments::match_segments_to_names;
use super::{Change, LostOffsets, Options, RepairError, RepairedPartition, topic_id};
use crate::file_kind::FileKind;
use crate::finding::{Finding, FindingKind};
use crate::offset_order::SegmentBounds;
use crate::verify::{self, DataDir, partition_from_path, read_text};
use klog_base::{Order as _, PartitionIndex, TopicName, TopicPartition};
use klog_config::TopicConfig;
use klog_log::{
    FileCache, LeaderEpochs, Log, RecoveryStart, StorageError, file_name, path_in,
    read_producer_snapshot,
};
use klog_os::{Disk, OpenMode, Os};

pub(crate) struct PartitionSource<'a> {
    pub os: &'a Os,
    pub folder: PathBuf,
    pub data_dir: &'a DataDir,
    pub findings: Vec<Finding>,
    /// The offset after the last sound batch.
    pub end: i64,
    options: Options<'a>,
    /// Base offset and path, in offset order.
    segments: Vec<(i64, PathBuf)>,
    snapshots: Vec<i64>,
    compacted: bool,
    log_start: i64,
    /// Segment files that were swapped with each other.
    swapped: Vec<Change>,
}

impl<'a> PartitionSource<'a> {
    /// Verifies the partition in `folder` and lists its files.
    pub(crate) fn load(
        os: &'a Os,
        folder: &Path,
        data_dir: &'a DataDir,
        options: Options<'a>,
    ) -> Result<PartitionSource<'a>, StorageError> {
        let disk = &*os.disk;
        let quiet: &(dyn Fn(u64) + Sync) = &|_| {};
        let verify_options =
            verify::Options { deep: false, threads: options.threads, progress: quiet };
        let verify::PartitionReport { findings, gaps_are_legal, end } =
            verify::check_partition(disk, folder, data_dir, verify_options)?;
        let mut segments = Vec::new();
        let mut snapshots = Vec::new();
        for entry in disk.list(folder).map_err(StorageError::at("list", folder))? {
            match FileKind::of(&entry.name) {
                FileKind::Segment { base } => segments.push((base, folder.join(&entry.name))),
                FileKind::ProducerSnapshot { offset } => snapshots.push(offset),
                FileKind::Leftover { suffix: SWAP_SUFFIX, of } => {
                    // A crash interrupted the compaction before this file replaced the original.
                    if let FileKind::Segment { base } = *of {
                        segments.push((base, folder.join(&entry.name)));
                    }
                }
                _ => {}
            }
        }
        segments.order();
        segments.dedup_by_key(|(base, _)| *base);
        let swapped = match_segments_to_names(disk, &mut segments)?;
        snapshots.order();
        let name = partition_from_path(folder);
        let start = name.as_ref().and_then(|name| data_dir.starts.get(name));
        let log_start = start.map_or(0, |start| start.get());
        let folder = folder.to_path_buf();
        Ok(PartitionSource {
            os,
            folder,
            data_dir,
            findings,
            end,
            options,
            segments,
            snapshots,
            compacted: gaps_are_legal,
            log_start,
            swapped,
        })
    }

    fn disk(&self) -> &'a dyn Disk {
        &*self.os.disk
    }

    /// Findings that only a backup can fix.
    pub(crate) fn left(&self) -> Vec<Finding> {
        self.findings.iter().filter(|it| it.needs_backup()).cloned().collect()
    }

    /// Damaged metadata snapshots that the log does not need.
    fn dropped(&self) -> impl Iterator<Item = Change> {
        let files: BTreeMap<&PathBuf, i64> = self
            .findings
            .iter()
            .filter(|it| !it.needs_backup())
            .filter_map(|it| match FileKind::of(&it.file.file_name()?.to_string_lossy()) {
                FileKind::MetadataSnapshot { end, .. } => Some((&it.file, end)),
                _ => None,
            })
            .collect();
        let detail = "damaged snapshot dropped: the log still contains its records";
        files.into_iter().map(move |(file, offset)| Change {
            file: file.clone(),
            position: 0,
            offset,
            detail: detail.to_owned(),
        })
    }

    /// `leader-epoch-checkpoint`, unless it has a finding.
    fn epochs(&self) -> Result<Option<LeaderEpochs>, StorageError> {
        let path = self.folder.join(LEADER_EPOCH_CHECKPOINT);
        let is_wrong = self.findings.iter().any(|it| it.file == path);
        if is_wrong { Ok(None) } else { LeaderEpochs::load(path, self.disk()) }
    }

    /// The highest offset that the log has certainly reached, according to the recovery point and
    /// the producer snapshots.
    fn known_end(&self) -> i64 {
        let point =
            partition_from_path(&self.folder).and_then(|name| self.data_dir.recovery_point(&name));
        let is_whole = |offset: &&i64| {
            let path = path_in(&self.folder, **offset, PRODUCER_SNAPSHOT_SUFFIX);
            read_producer_snapshot(self.disk(), &path).is_ok_and(|known| known.is_some())
        };
        let snapshot = self.snapshots.iter().rev().find(is_whole).copied();
        point.into_iter().chain(snapshot).max().unwrap_or(0)
    }

    /// True if the segment is sealed and has no findings.
    fn is_sound(&self, at: usize) -> bool {
        let (_, path) = &self.segments[at];
        let wrong = |it: &Finding| it.file == *path;
        let a_segment_is_missing = self.findings.iter().any(|it| {
            it.kind == FindingKind::MissingFile
                && it.file.extension().is_some_and(|end| end == "log")
        });
        let is_sealed = at + 1 < self.segments.len();
        is_sealed && !a_segment_is_missing && !self.findings.iter().any(wrong)
    }
}

/// Writes a clean copy of the partition into the new folder `target`. Without `target`, only
/// reports the result.
pub(crate) fn copy_partition(
    source: &PartitionSource<'_>,
    target: Option<&PathBuf>,
) -> Result<RepairedPartition, RepairError> {
    let disk = source.disk();
    let mut repaired = RepairedPartition::untouched(&source.folder, 0);
    if let Some(target) = target {
        disk.create_dir_all(target).map_err(StorageError::at("create", target))?;
    }
    repaired.changes.clone_from(&source.swapped);
    repaired.changes.extend(source.dropped());
    repaired.left = source.left();
    let epochs = source.epochs()?;
    for at in 0..source.segments.len() {
        let copied = copy_segment(source, at, epochs.as_ref(), target)?;
        repaired.batches += copied.batches;
        repaired.lost.extend(copied.lost);
        repaired.changes.extend(copied.changes);
        repaired.end = copied.end;
    }
    let known_end = source.known_end();
    if source.segments.is_empty() && known_end > source.log_start {
        repaired.lost.push(whole_log_lost(source, known_end));
        if let Some(target) = target {
            write_filler_segment(source, epochs.as_ref(), target)?;
        }
    }
    if let Some(target) = target {
        copy_side_files(source, epochs.is_some(), target)?;
        disk.sync_dir(target).map_err(StorageError::at("fsync", target))?;
        repaired.end = make_side_files(source, target)?;
    }
    Ok(repaired)
}

/// The loss if all segments are missing.
fn whole_log_lost(source: &PartitionSource<'_>, end: i64) -> LostOffsets {
    let file = path_in(&source.folder, source.log_start, LOG_SUFFIX);
    let detail = "all segments are missing".to_owned();
    LostOffsets { file, first: source.log_start, last: Some(end - 1), position: 0, end: 0, detail }
}

/// Writes a segment of filler batches, so that new records do not reuse the lost offsets.
fn write_filler_segment(
    source: &PartitionSource<'_>,
    epochs: Option<&LeaderEpochs>,
    target: &Path,
) -> Result<(), StorageError> {
    let base = source.log_start;
    let path = path_in(target, base, LOG_SUFFIX);
    let file = source.disk().open(&path, OpenMode::Create);
    let file = file.map_err(StorageError::at("create", &path))?;
    // The file is still empty, so the copy finds all offsets missing.
    let empty = segment_copy::SegmentSource {
        path: &path,
        file: file.clone(),
        bounds: SegmentBounds { base, limit: i64::MAX },
        known_end: source.known_end().min(base.saturating_add(i64::from(i32::MAX))),
        compacted: false,
        log_start: base,
        epochs,
        progress: &|_| {},
    };
    segment_copy::copy(&empty, Some(&*file))?;
    file.sync_all().map_err(StorageError::at("fsync", &path))
}

fn copy_segment(
    source: &PartitionSource<'_>,
    at: usize,
    epochs: Option<&LeaderEpochs>,
    target: Option<&PathBuf>,
) -> Result<CopiedSegment, RepairError> {
    let disk = source.disk();
    let (base, path) = &source.segments[at];
    let limit = source.segments.get(at + 1).map_or(i64::MAX, |(next, _)| *next);
    let file = disk.open(path, OpenMode::Read).map_err(StorageError::at("open", path))?;
    let from = segment_copy::SegmentSource {
        path,
        file: file.clone(),
        bounds: SegmentBounds { base: *base, limit },
        known_end: source.known_end(),
        compacted: source.compacted,
        log_start: source.log_start,
        epochs,
        progress: source.options.progress,
    };
    let Some(target) = target else { return Ok(segment_copy::copy(&from, None)?) };
    let new = path_in(target, *base, LOG_SUFFIX);
    if source.is_sound(at) {
        link_or_copy(disk, path, &new)?;
        return Ok(segment_copy::copy(&from, None)?);
    }
    let out = disk.open(&new, OpenMode::Create).map_err(StorageError::at("create", &new))?;
    let copied = segment_copy::copy(&from, Some(&*out))?;
    copy_modified_time(&*file, path, &*out, &new)?;
    out.sync_all().map_err(StorageError::at("fsync", &new))?;
    Ok(copied)
}

/// Copies the files that cannot be rebuilt from batches: topic id, leader epochs, the producer
/// snapshot at the first segment, and metadata snapshots.
fn copy_side_files(
    source: &PartitionSource<'_>,
    with_epochs: bool,
    target: &Path,
) -> Result<(), RepairError> {
    let disk = source.disk();
    let put = |name: &str, bytes: &[u8]| {
        let path = target.join(name);
        let written = disk.write(&path, bytes).and_then(|file| file.sync_all());
        written.map_err(StorageError::at("write", path))
    };
    if let Some(text) = topic_id::text_for(disk, &source.folder, &source.data_dir.folder)? {
        put(PARTITION_METADATA, &text)?;
    }
    let epochs = with_epochs.then(|| LEADER_EPOCH_CHECKPOINT.to_owned());
    let first = source.segments.first().map_or(0, |(base, _)| *base);
    let snapshot = file_name(first, PRODUCER_SNAPSHOT_SUFFIX);
    let named = |name: &String| {
        let path = source.folder.join(name);
        source.findings.iter().any(|it| it.file == path)
    };
    let others = [snapshot, QUORUM_STATE.to_owned()].into_iter().filter(|name| !named(name));
    for name in epochs.into_iter().chain(others) {
        if let Some(bytes) = read_text(disk, &source.folder.join(&name))? {
            put(&name, &bytes)?;
        }
    }
    for entry in disk.list(&source.folder).map_err(StorageError::at("list", &source.folder))? {
        if !matches!(FileKind::of(&entry.name), FileKind::MetadataSnapshot { .. }) {
            continue;
        }
        let (from, to) = (source.folder.join(&entry.name), target.join(&entry.name));
        match source.findings.iter().find(|it| it.file == from) {
            None => link_or_copy(disk, &from, &to)?,
            // The user restores this file from a backup. A hard link would let that overwrite the
            // original.
            Some(finding) if finding.needs_backup() => copy(disk, &from, &to)?,
            Some(_) => {}
        }
    }
    Ok(())
}

/// Opens and closes the copy as a broker would, which creates the missing files. Returns the end
/// offset.
fn make_side_files(source: &PartitionSource<'_>, target: &Path) -> Result<i64, RepairError> {
    let files = Arc::new(FileCache::new(source.os.disk.clone(), 64));
    // Compaction allows gaps between offsets.
    let config = Arc::new(TopicConfig { compact: true, ..TopicConfig::default() });
    // Keep all batches, including those below the log start offset.
    let opening = RecoveryStart::default();
    let partition = partition_from_path(&source.folder).unwrap_or_else(nameless);
    let (mut log, _) = Log::open(source.os, &files, target.into(), partition, config, opening)?;
    // The check of the transaction index needs the snapshots.
    log.complete_snapshots()?;
    log.check_all()?;
    log.close()?;
    let end = log.end().get();
    source.disk().sync_dir(target).map_err(StorageError::at("fsync", target))?;
    Ok(end)
}

/// Only for messages, as a folder may have any name.
fn nameless() -> TopicPartition {
    let topic = TopicName::new("log").expect("a topic's name");
    TopicPartition { topic, partition: PartitionIndex::new(0) }
}
