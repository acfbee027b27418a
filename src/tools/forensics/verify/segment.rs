//! Checks the batches of a segment, and its offset index and time index, in one pass.

use klog_log::file_names::{INDEX_SUFFIX, LOG_SUFFIX, TIME_INDEX_SUFFIX};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use super::batch_records;
use super::offset_index::OffsetIndexCheck;
use super::segment_report::{EpochMismatch, KEPT_AT_MOST, OffsetGap, SegmentReport};
use super::time_index::TimeIndexCheck;
use crate::finding::{FindingKind, Findings};
use crate::offset_order::{OrderedScan, Placement, SegmentBounds};
use crate::read_ahead::ReadAheadOptions;
use crate::salvage_scan::{Gap, SalvageScan, ScanItem, ScannedBatch};
use klog_base::Offset;
use klog_log::{LeaderEpochs, StorageError, path_in};
use klog_os::{Disk, DiskFile, OpenMode};
use klog_record::{BatchError, BatchHeader};

/// The segment to check.
#[derive(Clone, Copy)]
pub(crate) struct SegmentJob<'a> {
    pub disk: &'a dyn Disk,
    pub folder: &'a Path,
    pub bounds: SegmentBounds,
    /// True if another segment follows.
    pub sealed: bool,
    pub epochs: Option<&'a LeaderEpochs>,
    pub deep: bool,
    pub threads: usize,
    /// Called with the number of bytes processed since the last call.
    pub progress: &'a (dyn Fn(u64) + Sync),
}

/// Checks one segment and adds to `findings`.
pub(crate) fn check_segment(
    job: SegmentJob<'_>,
    findings: Findings,
) -> Result<SegmentReport, StorageError> {
    let path = path_in(job.folder, job.bounds.base, LOG_SUFFIX);
    let file = job.disk.open(&path, OpenMode::Read).map_err(StorageError::at("open", &path))?;
    let size = file.len().map_err(StorageError::at("stat", &path))?;
    let report = SegmentReport::new(path.clone(), job.bounds.base, size, findings);
    let offsets = side(job, INDEX_SUFFIX)?;
    let times = side(job, TIME_INDEX_SUFFIX)?;
    let pass = SegmentCheck { job, file: &file, report, damage: None };
    pass.run(size, offsets.as_ref(), times.as_ref()).map_err(StorageError::at("read", &path))
}

/// Checks the batches of a file that is not part of a log, and so has no indexes.
pub(crate) fn check_lone_segment(
    job: SegmentJob<'_>,
    path: &Path,
    findings: Findings,
) -> Result<SegmentReport, StorageError> {
    let file = job.disk.open(path, OpenMode::Read).map_err(StorageError::at("open", path))?;
    let size = file.len().map_err(StorageError::at("stat", path))?;
    let report = SegmentReport::new(path.into(), job.bounds.base, size, findings);
    let pass = SegmentCheck { job, file: &file, report, damage: None };
    pass.run(size, None, None).map_err(StorageError::at("read", path))
}

pub(super) fn open_if_there(
    disk: &dyn Disk,
    path: &Path,
) -> Result<Option<Arc<dyn DiskFile>>, StorageError> {
    match disk.open(path, OpenMode::Read) {
        Ok(file) => Ok(Some(file)),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        Err(error) => Err(StorageError::at("open", path)(error)),
    }
}

/// An index file; `None` if it is missing.
type OptionalFile = Option<(PathBuf, Arc<dyn DiskFile>)>;

fn side(job: SegmentJob<'_>, suffix: &str) -> Result<OptionalFile, StorageError> {
    let path = path_in(job.folder, job.bounds.base, suffix);
    Ok(open_if_there(job.disk, &path)?.map(|file| (path, file)))
}

/// Damage whose lost offsets are not known until the next batch.
struct PendingDamage {
    kind: FindingKind,
    position: u64,
    end: u64,
    expected: i64,
    detail: String,
}

struct SegmentCheck<'a> {
    job: SegmentJob<'a>,
    file: &'a Arc<dyn DiskFile>,
    report: SegmentReport,
    damage: Option<PendingDamage>,
}

impl SegmentCheck<'_> {
    fn run(
        mut self,
        size: u64,
        offsets: Option<&(PathBuf, Arc<dyn DiskFile>)>,
        times: Option<&(PathBuf, Arc<dyn DiskFile>)>,
    ) -> io::Result<SegmentReport> {
        let bounds = self.job.bounds;
        let findings = &mut self.report.findings;
        let open = |(path, file): &(PathBuf, Arc<dyn DiskFile>)| (path.clone(), file.clone());
        let (offsets, times) = (offsets.map(open), times.map(open));
        let offsets = offsets.as_ref();
        let mut by_offset = match offsets {
            Some((path, file)) => {
                Some(OffsetIndexCheck::new(path, &**file, bounds.base, findings)?)
            }
            None => None,
        };
        let mut by_time = match &times {
            Some((path, file)) => Some(TimeIndexCheck::new(path, &**file, bounds.base, findings)?),
            None => None,
        };
        self.missing_indexes(size, by_offset.is_some(), by_time.is_some());
        let content = if self.job.deep { i64::MIN..i64::MAX } else { 0..0 };
        let read_ahead = ReadAheadOptions { threads: self.job.threads, content };
        let scan = SalvageScan::ahead(self.file, 0, size, bounds.base, read_ahead);
        let mut ordered = OrderedScan::new(scan, bounds);
        loop {
            let expected = ordered.expected();
            let Some((item, order)) = ordered.next()? else { break };
            match item {
                ScanItem::Gap(gap) => {
                    (self.job.progress)(gap.end - gap.position);
                    if let Some(check) = &mut by_offset {
                        check.damaged(gap.position, gap.end);
                    }
                    if let Some(check) = &mut by_time {
                        check.damaged();
                    }
                    self.gap(&gap, expected);
                }
                ScanItem::Batch(scanned) => {
                    (self.job.progress)(scanned.found.size as u64);
                    let misplaced = order != Placement::InOrder;
                    if let Some(check) = by_time.as_mut().filter(|_| misplaced) {
                        check.damaged();
                    }
                    self.batch(&scanned, order, expected)?;
                    let findings = &mut self.report.findings;
                    if let Some(check) = &mut by_offset {
                        match misplaced {
                            true => check.damaged(scanned.found.position, scanned.found.end()),
                            false => check.batch(&scanned, findings)?,
                        }
                    }
                    if let Some(check) = by_time.as_mut().filter(|_| !misplaced) {
                        check.batch(&scanned, findings)?;
                    }
                }
            }
        }
        self.report.end = ordered.expected();
        self.report.tail_is_damaged = self.damage.is_some();
        self.report_damage(None);
        let findings = &mut self.report.findings;
        if let Some(check) = by_offset {
            check.end(size, findings)?;
        }
        if let Some(check) = by_time {
            check.end(self.job.sealed, findings)?;
        }
        Ok(self.report)
    }

    /// Reports missing index files of a sealed segment.
    fn missing_indexes(&mut self, size: u64, has_offsets: bool, has_times: bool) {
        if !self.job.sealed || size == 0 {
            return;
        }
        for (there, suffix) in [(has_offsets, INDEX_SUFFIX), (has_times, TIME_INDEX_SUFFIX)] {
            if !there {
                let path = path_in(self.job.folder, self.job.bounds.base, suffix);
                let detail = "missing index of a sealed segment".to_owned();
                self.report.findings.add(
                    &path,
                    FindingKind::MissingFile,
                    None,
                    self.job.bounds.base,
                    detail,
                );
            }
        }
    }

    fn gap(&mut self, gap: &Gap, expected: i64) {
        let kind = match gap.why {
            _ if gap.is_zero && gap.is_tail => FindingKind::TornTail,
            BatchError::Short { .. } if gap.is_tail => FindingKind::TornTail,
            BatchError::Crc { .. } => FindingKind::CrcMismatch,
            BatchError::Magic { .. } => FindingKind::BadMagic,
            _ => FindingKind::BadLength,
        };
        let zeros = if gap.is_zero { ", all zero" } else { "" };
        let bytes = gap.end - gap.position;
        let detail = format!("{}; {bytes} unreadable bytes{zeros}", gap.why);
        self.damaged(kind, (gap.position, gap.end), expected, detail);
    }

    /// Starts a damaged range. Adjacent ranges become separate findings, and each names the offsets
    /// lost in all of them.
    fn damaged(
        &mut self,
        kind: FindingKind,
        (position, end): (u64, u64),
        expected: i64,
        detail: String,
    ) {
        self.report.is_damaged = true;
        self.report_damage(None);
        self.damage = Some(PendingDamage { kind, position, end, expected, detail });
    }

    /// Reports the pending damage. `next` is the first offset of the next batch, `None` at the end
    /// of the segment.
    fn report_damage(&mut self, next: Option<i64>) {
        let Some(PendingDamage { kind, position, end, expected, detail }) = self.damage.take()
        else {
            return;
        };
        let limit = Some(self.job.bounds.limit).filter(|limit| *limit < i64::MAX);
        let is_last = end == self.report.size;
        let next = next.or(limit.filter(|_| is_last));
        let lost = match next {
            Some(next) if next > expected => format!("; lost offsets {expected} to {}", next - 1),
            None if is_last => format!("; lost offsets from {expected}"),
            _ => String::new(),
        };
        self.report.findings.add(&self.report.path, kind, position, expected, detail + &lost);
    }

    fn batch(&mut self, scanned: &ScannedBatch, order: Placement, expected: i64) -> io::Result<()> {
        let (position, first) = (scanned.found.position, scanned.first_offset());
        if let Err(why) = &scanned.crc {
            let detail = format!("{why}");
            self.damaged(
                FindingKind::CrcMismatch,
                (position, scanned.found.end()),
                expected,
                detail,
            );
            return Ok(());
        }
        if let Some(header) = &scanned.found.header {
            self.note_log_traits(header);
        }
        let last = scanned.found.last_offset;
        if let Placement::Misplaced { first: place } = order {
            self.report.is_damaged = true;
            let place = place.map_or(String::new(), |place| {
                format!(
                    "; the neighbouring batches leave room for {place} to {}",
                    place + (last - first)
                )
            });
            let detail = format!("offsets {first} to {last}, expected {expected}{place}");
            self.report_damage(None);
            self.report.findings.add(
                &self.report.path,
                FindingKind::OffsetOrder,
                position,
                expected,
                detail,
            );
            return Ok(());
        }
        let was_damaged = self.damage.is_some();
        self.report_damage(Some(first));
        if !was_damaged && first > expected && scanned.found.header.is_some() {
            self.add_offset_gap(OffsetGap { position, from: expected, to: first - 1 });
        }
        if let Some(header) = &scanned.found.header {
            self.epoch(position, header);
        }
        if self.job.deep {
            self.deep(scanned)?;
        }
        Ok(())
    }

    fn add_offset_gap(&mut self, gap: OffsetGap) {
        if self.report.offset_gaps.len() < KEPT_AT_MOST {
            self.report.offset_gaps.push(gap);
        }
    }

    /// Notes whether the log has producers and whether it was compacted.
    fn note_log_traits(&mut self, header: &BatchHeader) {
        self.report.has_producers |= header.has_producer_id();
        let is_full = i64::from(header.record_count) == i64::from(header.last_offset_delta) + 1;
        // A repair fills lost offsets with such batches.
        let is_filler = header.record_count == 0 && header.max_timestamp == -1;
        self.report.is_compacted |=
            (!is_full && !is_filler) || header.attributes.has_delete_horizon();
    }

    fn epoch(&mut self, position: u64, header: &BatchHeader) {
        let found = header.partition_leader_epoch;
        let first = self.report.epochs.map_or(found, |(first, _)| first);
        if let Some((_, before)) = self.report.epochs.filter(|_| self.job.epochs.is_none())
            && found < before
        {
            let (path, offset) = (&self.report.path, header.base_offset);
            let detail = format!("leader epoch {found} follows epoch {before}");
            self.report.findings.add(path, FindingKind::EpochOrder, position + 12, offset, detail);
        }
        self.report.epochs = Some((first, found));
        let Some(epochs) = self.job.epochs.filter(|_| found != -1) else { return };
        let of = |offset: i64| epochs.of(Offset::new(offset.max(0))).map(|epoch| epoch.get());
        let ends = [header.base_offset, header.last_offset()].map(|offset| (offset, of(offset)));
        let is_split = ends[0].1.is_some() && ends[0].1 != ends[1].1;
        for (offset, known) in ends {
            if let Some(known) = known.filter(|known| *known != found) {
                if self.report.other_epochs.len() < KEPT_AT_MOST {
                    let mismatch = EpochMismatch { position, offset, found, known, is_split };
                    self.report.other_epochs.push(mismatch);
                }
                break;
            }
        }
    }

    fn deep(&mut self, scanned: &ScannedBatch) -> io::Result<()> {
        if let Some((kind, detail)) = batch_records::check(scanned, scanned.content(&**self.file)?)
        {
            let (position, offset) = (scanned.found.position, scanned.first_offset());
            self.report.findings.add(&self.report.path, kind, position, offset, detail);
        }
        Ok(())
    }
}
