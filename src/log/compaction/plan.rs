//! The first pass of compaction: finding the last record of each key.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use super::offset_map::{OffsetMap, SLOT_BYTES};
use super::txn_metadata::{AbortedTxns, CleanedTxnMetadata};
use super::{CleanError, DirtyRange, Throttle};
use crate::Log;
use crate::check::{Interrupt, Read};
use crate::error::{ReadError, StorageError};
use crate::scan::{FileBatch, HeaderScan};
use crate::truncation_count::SeenTruncations;
use klog_base::{HashMap, HashSet, Millis, Offset};
use klog_os::{Disk, DiskFile, FileSlice};
use klog_record::{Batch, BatchHeader, MAX_DECOMPRESSED_BYTES, Record, records};

/// Limits for the table of keys.
#[derive(Clone, Copy, Debug)]
pub struct CleanLimits {
    pub map_bytes: u64,
    /// How full the table may get, from 0 to 1.
    pub load_factor: f64,
}

/// A segment to be compacted. Holds its file open.
#[derive(Clone, Debug)]
pub(super) struct SourceSegment {
    pub base: i64,
    pub next: i64,
    pub size: u64,
    pub index_bytes: u64,
    pub version: u32,
    pub last_stable_at_end: i64,
    pub path: Arc<Path>,
    file: Arc<dyn DiskFile>,
}

impl SourceSegment {
    /// Modification time of the file.
    pub(crate) fn modified(&self) -> Result<Millis, StorageError> {
        self.file.modified().map_err(StorageError::at("stat", &*self.path))
    }
}

/// All that compaction needs to know about a log. Needs no lock.
#[derive(Debug)]
pub struct CleanPlan {
    pub(super) disk: Arc<dyn Disk>,
    pub(super) folder: PathBuf,
    pub(super) from: i64,
    /// The segments up to the end of the dirty range, in order of offset.
    pub(super) sources: Vec<SourceSegment>,
    pub(super) segment_bytes: u64,
    pub(super) segment_index_bytes: u64,
    pub(super) index_interval_bytes: u32,
    pub(super) delete_horizon: i64,
    pub(super) now: i64,
    pub(super) aborted: AbortedTxns,
    /// The last offsets of batches in the producer states. These batches must remain.
    remembered: HashSet<i64>,
    /// Epochs of producers without a remembered batch. Their last markers must remain.
    marked: HashMap<i64, i16>,
    pub(super) truncations: SeenTruncations,
}

/// The last offset of each key in the dirty range.
pub struct KeyOffsets {
    keys: OffsetMap,
    /// Records at or above this offset are not in `keys` and remain.
    end: i64,
    /// Transaction state that is passed from group to group.
    pub(super) carried: CleanedTxnMetadata,
}

impl KeyOffsets {
    /// The offset up to which the log is compacted after all groups are replaced.
    pub fn end(&self) -> Offset {
        Offset::new(self.end)
    }
}

impl Log {
    /// Prepares compaction of `dirty_range`.
    ///
    /// # Errors
    /// `Storage` for a failed file operation.
    pub fn clean_plan(
        &self,
        dirty_range: &DirtyRange,
        now: Millis,
    ) -> Result<Read<CleanPlan>, ReadError> {
        Read::from_result(self.prepare_clean(dirty_range, now))
    }

    fn prepare_clean(&self, dirty_range: &DirtyRange, now: Millis) -> Result<CleanPlan, Interrupt> {
        self.remove_cleaned_files()?;
        let mut sources = Vec::new();
        for (at, segment) in self.segments[..self.segments.len() - 1].iter().enumerate() {
            let next = self.segments[at + 1].base;
            if next > dirty_range.to.get() {
                break;
            }
            sources.push(SourceSegment {
                base: segment.base,
                next,
                size: segment.size,
                index_bytes: segment
                    .offset_index
                    .with(self.disk(), |entries| entries.len() as u64 * 8)?,
                version: segment.version,
                last_stable_at_end: segment.txn_index_state.last_stable_at_end,
                path: segment.path().clone(),
                file: segment.file(&self.files)?,
            });
        }
        let remembered = self.producers().flat_map(|(_, producer)| &producer.batches);
        let marked = self.producers().filter(|(_, producer)| producer.batches.is_empty());
        Ok(CleanPlan {
            disk: self.os.disk.clone(),
            folder: self.folder.clone(),
            from: dirty_range.from.get(),
            sources,
            segment_bytes: u64::from(self.config.segment_bytes),
            segment_index_bytes: u64::from(self.config.segment_index_bytes),
            index_interval_bytes: self.config.index_interval_bytes,
            delete_horizon: now.0.saturating_add(self.config.delete_retention_ms),
            now: now.0,
            aborted: self.aborted_below(dirty_range.to.get())?,
            remembered: remembered.map(|batch| batch.last_offset).collect(),
            marked: marked.map(|(id, producer)| (id, producer.epoch)).collect(),
            truncations: self.truncations.seen(),
        })
    }
}

impl Log {
    /// The aborted transactions that began below `to`. All of them are complete.
    fn aborted_below(&self, to: i64) -> Result<AbortedTxns, Interrupt> {
        let mut entries = Vec::new();
        for (at, segment) in self.segments.iter().enumerate() {
            self.require_txn_index_check(at, segment.base)?;
            entries.extend(segment.aborted_from(self.disk(), i64::MIN)?);
            if segment.txn_index_state.last_stable_at_end >= to {
                break;
            }
        }
        Ok(AbortedTxns::new(entries.into_iter()))
    }
}

impl CleanPlan {
    /// Reads the dirty segments and records the last offset of each key, until the table is full.
    /// Blocking.
    pub fn build_offset_map(
        &self,
        limits: &CleanLimits,
        pace: &mut Throttle<'_>,
    ) -> Result<KeyOffsets, CleanError> {
        self.map_offsets(limits, pace).map_err(|error| self.stopped_or(error))
    }

    /// A truncation stops compaction, which then may have read anything.
    pub(super) fn stopped_or(&self, error: CleanError) -> CleanError {
        if self.truncations.is_outdated() { CleanError::Stopped } else { error }
    }

    fn map_offsets(
        &self,
        limits: &CleanLimits,
        pace: &mut Throttle<'_>,
    ) -> Result<KeyOffsets, CleanError> {
        let room = (limits.map_bytes / SLOT_BYTES) as f64 * limits.load_factor;
        let dirty = || self.sources.iter().filter(|source| source.next > self.from);
        let offsets: i64 = dirty().map(|source| source.next - source.base).sum();
        let most = (room as u64).clamp(1, u64::try_from(offsets).unwrap_or(1).max(1));
        let mut keys =
            OffsetMap::new(usize::try_from(most).unwrap_or(usize::MAX), limits.load_factor);
        let mut end = self.from;
        for source in dirty() {
            let mut reader = SourceReader::new(source);
            while let Some((found, batch)) = reader.next()? {
                if !pace(found.size as u64) {
                    return Err(CleanError::Stopped);
                }
                let skip = batch.header().is_control() || self.aborted.hold(batch.header());
                for record in if skip { Vec::new() } else { reader.records(&found, &batch)? } {
                    let Some(key) = record.key.as_deref().filter(|_| record.offset >= self.from)
                    else {
                        continue;
                    };
                    if !keys.put(key, record.offset) {
                        return Ok(KeyOffsets {
                            keys,
                            end,
                            carried: CleanedTxnMetadata::default(),
                        });
                    }
                    end = end.max(record.offset + 1);
                }
                end = end.max(found.last_offset + 1);
            }
            end = end.max(source.next);
        }
        Ok(KeyOffsets { keys, end, carried: CleanedTxnMetadata::default() })
    }

    /// Whether the producer states refer to this batch.
    pub(super) fn is_remembered(&self, header: &BatchHeader) -> bool {
        let marked = header.is_control()
            && self.marked.get(&header.producer_id) == Some(&header.producer_epoch);
        header.has_producer_id() && (marked || self.remembered.contains(&header.last_offset()))
    }
}

impl KeyOffsets {
    /// Whether a record remains (Kafka's `Cleaner.shouldRetainRecord`): it is the last one of its
    /// key, and not a tombstone past its delete horizon.
    pub(super) fn keeps(&self, record: &Record, horizon: Option<i64>, now: i64) -> bool {
        if record.offset >= self.end {
            return true;
        }
        let Some(key) = &record.key else { return false };
        let is_last = self.keys.get(key).is_none_or(|last| record.offset >= last);
        is_last && (record.value.is_some() || horizon.is_none_or(|horizon| now < horizon))
    }
}

/// Reads the batches of a segment and verifies their checksums.
pub(super) struct SourceReader<'a> {
    source: &'a SourceSegment,
    scan: HeaderScan<'a>,
    expected: i64,
}

impl<'a> SourceReader<'a> {
    pub(crate) fn new(source: &'a SourceSegment) -> SourceReader<'a> {
        let scan = HeaderScan::new(source.file.clone(), &source.path, 0, source.size);
        SourceReader { source, scan, expected: source.base }
    }

    pub(crate) fn next(&mut self) -> Result<Option<(FileBatch, Batch)>, CleanError> {
        let found = match self.scan.next() {
            Ok(None) => return Ok(None),
            Ok(Some(found)) => found,
            Err(ReadError::Storage(error)) => return Err(error.into()),
            Err(ReadError::Damaged { position, source, .. }) => {
                return Err(self.unfit(position, self.expected, source));
            }
            Err(error) => return Err(self.unfit(0, self.expected, error)),
        };
        let Some(header) = found.header else {
            let detail = "the message has format 0 or 1, which klog does not compact; Kafka does";
            return Err(self.unfit(found.position, found.last_offset, detail));
        };
        if header.base_offset < self.expected || header.last_offset() >= self.source.next {
            let detail =
                format!("found offsets {} to {}", header.base_offset, header.last_offset());
            return Err(self.unfit(found.position, self.expected, detail));
        }
        self.expected = header.last_offset() + 1;
        let slice =
            FileSlice { file: self.source.file.clone(), position: found.position, len: found.size };
        let bytes = slice.read().map_err(StorageError::at("read", &*self.source.path))?;
        let batch = Batch::new(bytes).and_then(|batch| batch.check_crc().map(|()| batch));
        let batch = batch.map_err(|error| self.unfit(found.position, header.base_offset, error))?;
        Ok(Some((found, batch)))
    }

    pub(crate) fn records(
        &self,
        found: &FileBatch,
        batch: &Batch,
    ) -> Result<Vec<Record>, CleanError> {
        let base = batch.header().base_offset;
        let read = records(batch, MAX_DECOMPRESSED_BYTES).and_then(Iterator::collect);
        read.map_err(|error| self.unfit(found.position, base, error))
    }

    pub(crate) fn unfit(&self, position: u64, offset: i64, detail: impl ToString) -> CleanError {
        let (file, detail) = (self.source.path.to_path_buf(), detail.to_string());
        CleanError::Unfit { file, position, offset, detail }
    }
}
