//! Checks a partition: first its segments in parallel, then everything that concerns several files.

use klog_log::file_names::{LOG_SUFFIX, QUORUM_STATE, TXN_INDEX_SUFFIX};
use std::io;
use std::path::{Path, PathBuf};

use super::data_dir::DataDir;
use super::partition_files::PartitionFiles;
use super::producer_snapshots::{LogState, ProducerCheck};
use super::segment::{SegmentJob, check_segment};
use super::segment_report::SegmentReport;
use super::{Options, leader_epochs, metadata_snapshot, text_files};
use crate::cluster_metadata::METADATA_FOLDER;
use crate::finding::{Finding, FindingKind, Findings, restore_command};
use crate::offset_order::SegmentBounds;
use klog_base::{Order as _, TopicPartition, in_parallel, threads_each};
use klog_log::{LeaderEpochs, StorageError, path_in};
use klog_os::Disk;

/// Topics that are always compacted.
const COMPACTED: [&str; 3] = ["__consumer_offsets", "__transaction_state", "__share_group_state"];

#[derive(Debug)]
pub struct PartitionReport {
    pub findings: Vec<Finding>,
    /// True if offsets may be missing, because the log is compacted or might be.
    pub gaps_are_legal: bool,
    /// The offset after the last batch.
    pub end: i64,
}

/// A check in progress.
pub(crate) struct PartitionCheck<'a> {
    disk: &'a dyn Disk,
    folder: PathBuf,
    data_dir: &'a DataDir,
    name: Option<TopicPartition>,
    shape: PartitionFiles,
    epochs: Option<LeaderEpochs>,
    findings: Findings,
}

impl<'a> PartitionCheck<'a> {
    /// Reads the small files of partition `name`; the folder may have any name. `data_dir` must have
    /// been loaded before, so that its checkpoints are not newer than the log.
    pub(crate) fn new(
        disk: &'a dyn Disk,
        folder: &Path,
        name: Option<TopicPartition>,
        data_dir: &'a DataDir,
        mut findings: Findings,
    ) -> Result<PartitionCheck<'a>, StorageError> {
        let epochs = text_files::epochs(disk, folder, &mut findings)?;
        text_files::topic_id(disk, folder, data_dir.properties.is_some(), &mut findings)?;
        let shape = PartitionFiles::of(disk, folder)?;
        let folder = folder.to_path_buf();
        Ok(PartitionCheck { disk, folder, data_dir, name, shape, epochs, findings })
    }

    /// Checks all files.
    pub(crate) fn verify(mut self, options: Options<'_>) -> Result<PartitionReport, StorageError> {
        let reports = self.segments(options, |_| true)?;
        let log_start = self.name.as_ref().and_then(|name| self.data_dir.starts.get(name));
        let log_start = log_start.map_or(0, |start| start.get());
        let compacted = self.is_compacted(&reports);
        let knows = self.data_dir.is_data_dir || compacted;
        let gaps_are_legal = !knows || compacted;
        self.check_between_segments(&reports, log_start, gaps_are_legal);
        let (folder, known) = (&self.folder, self.epochs.as_ref());
        leader_epochs::check(self.disk, folder, &reports, known, &mut self.findings);
        self.unknown_files();
        self.missing_log(&reports, log_start);
        self.producers(&reports, compacted, log_start)?;
        if let Some(name) = &self.name {
            self.data_dir.check_checkpoints(name, &reports, &self.epochs, &mut self.findings);
        }
        if self.shape.has_quorum_state {
            text_files::json(self.disk, &self.folder.join(QUORUM_STATE), &mut self.findings)?;
        }
        let end = reports.last().map_or(0, |report| report.end);
        self.metadata_snapshots()?;
        let mut all = self.findings.into_sorted();
        for report in reports {
            all.extend(report.findings.into_sorted());
        }
        all.order_by(|a, b| (&a.file, a.position).cmp(&(&b.file, b.position)));
        Ok(PartitionReport { findings: all, gaps_are_legal, end })
    }

    /// Checks the metadata snapshots. A repair drops a damaged snapshot if the log also contains
    /// the records before it. Otherwise only a backup helps, and always for the snapshot at offset
    /// 0: no other file contains the first voters.
    fn metadata_snapshots(&mut self) -> Result<(), StorageError> {
        let (mut whole, mut wrong) = (Vec::new(), Vec::new());
        for (name, end, epoch) in &self.shape.metadata {
            let mut found = self.findings.new_like();
            let path = self.folder.join(name);
            metadata_snapshot::check(self.disk, &path, (Some(*end), *epoch), &mut found)?;
            match found.into_sorted() {
                sound if sound.is_empty() => whole.push(*end),
                found => wrong.push((name, *end, found)),
            }
        }
        let first = self.shape.bases.first().copied().unwrap_or(i64::MAX);
        let from_before = first == 0 || whole.iter().any(|end| first <= *end);
        for (name, end, found) in wrong {
            let fix = (end == 0 || !from_before)
                .then(|| restore_command(&format!("{METADATA_FOLDER}/{name}"), &self.folder));
            for finding in found {
                let fix = fix.clone().unwrap_or_else(|| finding.fix.clone());
                self.findings.push(Finding { fix, ..finding });
            }
        }
        Ok(())
    }

    /// Checks only the segment with base offset `base`, its offset index and its time index.
    pub(crate) fn segment(
        self,
        base: i64,
        options: Options<'_>,
    ) -> Result<Vec<Finding>, StorageError> {
        let reports = self.segments(options, |bounds| bounds.base == base)?;
        Ok(reports.into_iter().flat_map(|report| report.findings.into_sorted()).collect())
    }

    fn segments(
        &self,
        options: Options<'_>,
        wanted: impl Fn(&SegmentBounds) -> bool,
    ) -> Result<Vec<SegmentReport>, StorageError> {
        let segment_bounds = self.shape.segment_bounds();
        let chosen: Vec<_> =
            segment_bounds.iter().enumerate().filter(|(_, bounds)| wanted(bounds)).collect();
        let each = threads_each(options.threads, chosen.len());
        let jobs: Vec<SegmentJob<'_>> = chosen
            .into_iter()
            .map(|(at, bounds)| SegmentJob {
                disk: self.disk,
                folder: &self.folder,
                bounds: *bounds,
                sealed: at + 1 < segment_bounds.len(),
                epochs: self.epochs.as_ref(),
                deep: options.deep,
                threads: each,
                progress: options.progress,
            })
            .collect();
        let reports = in_parallel(options.threads, &jobs, |job| {
            check_segment(*job, self.findings.new_like())
        });
        let is_gone = |report: &Result<SegmentReport, StorageError>| {
            // Retention has deleted the segment since the listing.
            matches!(report, Err(error) if error.source.kind() == io::ErrorKind::NotFound)
        };
        reports.into_iter().filter(|report| !is_gone(report)).collect()
    }

    /// True if compaction may have removed records.
    fn is_compacted(&self, reports: &[SegmentReport]) -> bool {
        let by_name = self.name.as_ref().is_some_and(|name| {
            self.data_dir.cleaned.contains_key(name) || COMPACTED.contains(&name.topic.as_str())
        });
        by_name || self.shape.in_compaction || reports.iter().any(|report| report.is_compacted)
    }

    /// Reports missing offsets within and between segments.
    fn check_between_segments(
        &mut self,
        reports: &[SegmentReport],
        log_start: i64,
        gaps_are_legal: bool,
    ) {
        for (at, report) in reports.iter().enumerate() {
            let offset_gaps =
                report.offset_gaps.iter().filter(|gap| !gaps_are_legal && gap.to >= log_start);
            for gap in offset_gaps {
                let detail = format!(
                    "offsets {} to {} are missing, and the log is not compacted",
                    gap.from, gap.to
                );
                self.findings.add(
                    &report.path,
                    FindingKind::OffsetOrder,
                    gap.position,
                    gap.from,
                    detail,
                );
            }
            let Some(next) = reports.get(at + 1).map(|next| next.base) else { continue };
            if report.end >= next || report.tail_is_damaged || next <= log_start {
                continue;
            }
            let missing = report.end.max(report.base + 1)..next;
            let orphan = self.shape.orphans.iter().find(|(_, base)| missing.contains(base));
            let snapshot = self.shape.snapshots.iter().find(|offset| missing.contains(*offset));
            let gone = orphan.map(|(_, base)| base).or(snapshot.filter(|_| !gaps_are_legal));
            if let Some(base) = gone {
                let path = path_in(&self.folder, *base, LOG_SUFFIX);
                let detail = format!("the segment with offsets {base} to {} is missing", next - 1);
                self.findings.add(&path, FindingKind::MissingFile, None, *base, detail);
            } else if !gaps_are_legal {
                let detail = format!(
                    "the last offset is {}, but the next segment begins at offset {next}",
                    report.end - 1
                );
                self.findings.add(
                    &report.path,
                    FindingKind::OffsetOrder,
                    report.size,
                    report.end,
                    detail,
                );
            }
        }
    }

    /// Reports a log without segments, if other files show that it had some.
    fn missing_log(&mut self, reports: &[SegmentReport], log_start: i64) {
        let point = self.name.as_ref().and_then(|name| self.data_dir.recovery_point(name));
        let epochs = self.epochs.as_ref().and_then(|epochs| epochs.entries().last().copied());
        let begun = epochs.map(|(_, start)| start.get());
        let known =
            point.into_iter().chain(self.shape.snapshots.last().copied()).chain(begun).max();
        if let Some(end) = known.filter(|end| reports.is_empty() && *end > log_start) {
            let path = path_in(&self.folder, log_start, LOG_SUFFIX);
            let detail = format!("the log reached offset {end}, but has no segments");
            self.findings.add(&path, FindingKind::MissingFile, None, log_start, detail);
        }
    }

    fn unknown_files(&mut self) {
        let missing = |base: &i64| {
            let path = path_in(&self.folder, *base, LOG_SUFFIX);
            self.findings.has(&path, FindingKind::MissingFile)
        };
        let orphans: Vec<String> = self
            .shape
            .orphans
            .iter()
            .filter(|(_, base)| !missing(base))
            .map(|(name, _)| name.clone())
            .collect();
        for name in orphans {
            let path = self.folder.join(name);
            let detail = "the segment of this file is missing".to_owned();
            self.findings.add(&path, FindingKind::StrayFile, None, None, detail);
        }
        for name in std::mem::take(&mut self.shape.unknown) {
            let path = self.folder.join(name);
            let detail = "not a log file: no broker uses such a name".to_owned();
            self.findings.add(&path, FindingKind::StrayFile, None, None, detail);
        }
    }

    fn producers(
        &mut self,
        reports: &[SegmentReport],
        compacted: bool,
        log_start: i64,
    ) -> Result<(), StorageError> {
        let has_producers = reports.iter().any(|report| report.has_producers);
        if !has_producers && self.shape.snapshots.is_empty() && !self.has_txn_index()? {
            return Ok(());
        }
        let state = LogState {
            compacted,
            damaged: false,
            knows_open_txns: self.data_dir.knows_starts,
            log_start,
            clean: self.data_dir.clean,
        };
        ProducerCheck {
            disk: self.disk,
            folder: &self.folder,
            reports,
            snapshots: &self.shape.snapshots,
            state,
            findings: &mut self.findings,
        }
        .run()
    }

    fn has_txn_index(&self) -> Result<bool, StorageError> {
        let entries =
            self.disk.list(&self.folder).map_err(StorageError::at("list", &self.folder))?;
        Ok(entries.iter().any(|entry| entry.name.ends_with(TXN_INDEX_SUFFIX)))
    }
}
