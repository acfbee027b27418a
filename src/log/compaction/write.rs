//! The second pass of compaction: writing the remaining records to new files. Small segments are
//! merged.

use std::io::IoSlice;
use std::ops::Range;
use std::path::PathBuf;
use std::sync::Arc;

use super::plan::{CleanPlan, KeyOffsets, SourceReader, SourceSegment};
use super::{CleanError, Throttle};
use crate::error::StorageError;
use crate::file_names::{
    CLEANED_SUFFIX, INDEX_SUFFIX, LOG_SUFFIX, PRODUCER_SNAPSHOT_SUFFIX, TIME_INDEX_SUFFIX,
    TXN_INDEX_SUFFIX, path_in,
};
use crate::producer::snapshot;
use crate::segment::{BatchSummary, Segment};
use crate::truncation_count::SeenTruncations;
use klog_base::Millis;
use klog_os::DiskFile;
use klog_record::{
    Batch, BatchHeader, FilterError, FilterOptions, FilteredBatch, MAX_DECOMPRESSED_BYTES,
    filter_records, set_delete_horizon, without_records,
};

/// Bytes per write.
const WRITE_BYTES: usize = 1 << 20;

/// A compacted segment whose files have temporary names. The files are durable.
#[derive(Debug)]
pub struct CleanedSegment {
    /// Base offset and version of each segment that it replaces.
    pub(super) replaces: Vec<(i64, u32)>,
    pub(super) segment: Segment,
    pub(super) has_transactions: bool,
    pub(super) truncations: SeenTruncations,
}

impl CleanPlan {
    /// The groups of segments that are merged into one each, in order of offset (Kafka's
    /// `Cleaner.groupSegmentsBySize`).
    pub fn groups(&self, mapped: &KeyOffsets) -> Vec<Range<usize>> {
        let touched = self.sources.partition_point(|source| source.base < mapped.end().get());
        let mut groups: Vec<Range<usize>> = Vec::new();
        let (mut bytes, mut index_bytes) = (0, 0);
        for (at, source) in self.sources[..touched].iter().enumerate() {
            (bytes, index_bytes) = (bytes + source.size, index_bytes + source.index_bytes);
            let fits = |group: &Range<usize>| {
                bytes <= self.segment_bytes
                    && index_bytes <= self.segment_index_bytes
                    && source.next - self.sources[group.start].base <= i64::from(i32::MAX)
            };
            match groups.last_mut().filter(|group| fits(group)) {
                Some(group) => group.end = at + 1,
                None => {
                    groups.push(at..at + 1);
                    (bytes, index_bytes) = (source.size, source.index_bytes);
                }
            }
        }
        groups
    }

    /// Compacts a group of segments; `None` if nothing changes. Call this for all groups in order.
    /// Blocking.
    ///
    /// # Errors
    /// See [`CleanError`]. The new files are removed.
    pub fn clean(
        &self,
        group: &Range<usize>,
        mapped: &mut KeyOffsets,
        pace: &mut Throttle<'_>,
    ) -> Result<Option<CleanedSegment>, CleanError> {
        let sources = &self.sources[group.clone()];
        let cleaned = self.write(sources, mapped, pace).map_err(|error| self.stopped_or(error));
        if matches!(cleaned, Ok(Some(_))) {
            return cleaned;
        }
        // Because of these files, recovery would undo the replacement of the next group.
        let removed = self.remove_cleaned_files(sources[0].base);
        cleaned.and_then(|_| removed.map(|()| None))
    }

    /// Removes the files of a compacted segment that will not be used.
    pub fn discard(&self, cleaned: &CleanedSegment) {
        // The next compaction or start removes remaining files.
        let _ = self.remove_cleaned_files(cleaned.segment.base);
    }

    fn remove_cleaned_files(&self, base: i64) -> Result<(), CleanError> {
        for suffix in SUFFIXES {
            let path = self.cleaned_path(base, suffix);
            self.disk.remove_if_there(&path).map_err(StorageError::at("remove", path))?;
        }
        Ok(())
    }

    fn cleaned_path(&self, base: i64, suffix: &str) -> PathBuf {
        path_in(&self.folder, base, &format!("{suffix}{CLEANED_SUFFIX}"))
    }

    fn write(
        &self,
        sources: &[SourceSegment],
        mapped: &mut KeyOffsets,
        pace: &mut Throttle<'_>,
    ) -> Result<Option<CleanedSegment>, CleanError> {
        let base = sources[0].base;
        let mut out = SegmentWriter::create(self, base)?;
        let mut changed = sources.len() > 1;
        let last_full = sources.iter().rposition(|source| source.size > 0);
        let snapshot = path_in(&self.folder, base, PRODUCER_SNAPSHOT_SUFFIX);
        mapped.carried.begin_group(snapshot::read(&*self.disk, &snapshot)?);
        for (at, source) in sources.iter().enumerate() {
            let mut reader = SourceReader::new(source);
            while let Some((found, batch)) = reader.next()? {
                let ends_group = Some(at) == last_full && found.end() == source.size;
                let kept = self.keep(&batch, ends_group, mapped).map_err(|error| {
                    reader.unfit(found.position, batch.header().base_offset, error)
                })?;
                changed |= kept != FilteredBatch::Unchanged;
                let bytes = match kept {
                    FilteredBatch::Unchanged => {
                        mapped.carried.kept(&batch);
                        batch.bytes().clone()
                    }
                    FilteredBatch::Rewritten(bytes) => {
                        Batch::new(bytes.clone())
                            .into_iter()
                            .for_each(|it| mapped.carried.kept(&it));
                        bytes
                    }
                    FilteredBatch::Removed => continue,
                };
                if out.segment.size + bytes.len() as u64 > i32::MAX as u64 {
                    return Err(reader.unfit(
                        found.position,
                        batch.header().base_offset,
                        "the remaining records do not fit into a segment",
                    ));
                }
                out.push(&bytes, self.index_interval_bytes)?;
                if !pace((found.size + bytes.len()) as u64) {
                    return Err(CleanError::Stopped);
                }
            }
        }
        if !changed {
            return Ok(None);
        }
        let entries = mapped.carried.entries();
        let has_transactions = !entries.is_empty();
        entries.iter().for_each(|entry| out.segment.txn_index.push(*entry));
        let modified = sources[sources.len() - 1].modified()?;
        let mut segment = out.finish(self, modified)?;
        segment.txn_index_state.last_stable_at_end = sources[sources.len() - 1].last_stable_at_end;
        self.disk.sync_dir(&self.folder).map_err(StorageError::at("fsync", &self.folder))?;
        let replaces = sources.iter().map(|source| (source.base, source.version)).collect();
        let truncations = self.truncations.clone();
        Ok(Some(CleanedSegment { replaces, segment, has_transactions, truncations }))
    }

    /// Compacts one batch.
    fn keep(
        &self,
        batch: &Batch,
        ends_group: bool,
        mapped: &mut KeyOffsets,
    ) -> Result<FilteredBatch, FilterError> {
        let header = batch.header();
        let keep_empty = ends_group || self.is_remembered(header);
        if header.is_control() {
            return self.keep_control(batch, keep_empty, mapped);
        }
        mapped.carried.read(header);
        let horizon = header.attributes.has_delete_horizon().then_some(header.base_timestamp);
        let aborted = self.aborted.hold(header);
        let retention = FilterOptions { delete_horizon: self.delete_horizon, keep_empty };
        filter_records(batch, MAX_DECOMPRESSED_BYTES, retention, |record| {
            !aborted && mapped.keeps(record, horizon, self.now)
        })
    }

    /// Compacts a control batch. The marker of a transaction is removed after all batches of the
    /// transaction, and after its own delete horizon: a consumer that has read some of the batches
    /// must see the marker.
    fn keep_control(
        &self,
        batch: &Batch,
        keep_empty: bool,
        mapped: &mut KeyOffsets,
    ) -> Result<FilteredBatch, FilterError> {
        let header = batch.header();
        if !header.has_producer_id() || !mapped.carried.is_obsolete_marker(header) {
            return Ok(FilteredBatch::Unchanged);
        }
        let horizon = header.attributes.has_delete_horizon().then_some(header.base_timestamp);
        let is_empty = header.record_count == 0;
        match horizon {
            _ if is_empty && keep_empty => Ok(FilteredBatch::Unchanged),
            _ if is_empty => Ok(FilteredBatch::Removed),
            None => {
                let dated = set_delete_horizon(batch, self.delete_horizon, MAX_DECOMPRESSED_BYTES)?;
                Ok(FilteredBatch::Rewritten(dated))
            }
            Some(horizon) if horizon > self.now => Ok(FilteredBatch::Unchanged),
            Some(_) if keep_empty => Ok(FilteredBatch::Rewritten(without_records(batch))),
            Some(_) => Ok(FilteredBatch::Removed),
        }
    }
}

/// The suffixes of a segment's files. `.log` is last, because its presence means that the segment
/// exists.
pub(super) const SUFFIXES: [&str; 4] =
    [INDEX_SUFFIX, TIME_INDEX_SUFFIX, TXN_INDEX_SUFFIX, LOG_SUFFIX];

/// Writes a compacted segment under temporary names.
struct SegmentWriter {
    file: Arc<dyn DiskFile>,
    path: PathBuf,
    segment: Segment,
    buffer: Vec<u8>,
    written: u64,
}

impl SegmentWriter {
    fn create(plan: &CleanPlan, base: i64) -> Result<SegmentWriter, StorageError> {
        let path = plan.cleaned_path(base, LOG_SUFFIX);
        let file = plan.disk.write(&path, &[]).map_err(StorageError::at("create", &path))?;
        let segment = Segment::with_suffix(&plan.folder, base, CLEANED_SUFFIX);
        Ok(SegmentWriter { file, path, segment, buffer: Vec::new(), written: 0 })
    }

    fn push(&mut self, bytes: &[u8], interval: u32) -> Result<(), CleanError> {
        if let Ok(header) = BatchHeader::parse(bytes) {
            let last_offset = header.last_offset();
            // As in recovery, a batch without records has no timestamp.
            let timestamp = if header.record_count > 0 { header.max_timestamp } else { -1 };
            let position = self.segment.size;
            self.segment.note(
                position,
                bytes.len(),
                BatchSummary { last_offset, timestamp },
                interval,
            );
        }
        self.buffer.extend_from_slice(bytes);
        if self.buffer.len() >= WRITE_BYTES { Ok(self.flush()?) } else { Ok(()) }
    }

    fn flush(&mut self) -> Result<(), StorageError> {
        let parts = &mut [IoSlice::new(&self.buffer)];
        self.file
            .write_all_at(parts, self.written)
            .map_err(StorageError::at("write", &self.path))?;
        self.written += self.buffer.len() as u64;
        self.buffer.clear();
        Ok(())
    }

    /// `modified` is the file's new modification time: the age of records without timestamps counts
    /// from it, and compaction must not make them younger.
    fn finish(mut self, plan: &CleanPlan, modified: Millis) -> Result<Segment, StorageError> {
        self.flush()?;
        self.file.set_modified(modified).map_err(StorageError::at("date", &self.path))?;
        self.file.sync_all().map_err(StorageError::at("fsync", &self.path))?;
        self.segment.finish(&*plan.disk)?;
        self.segment.txn_index.sync_any(&*plan.disk)?;
        self.segment.offset_index.sync(&*plan.disk)?;
        self.segment.time_index.sync(&*plan.disk)?;
        Ok(self.segment)
    }
}
