//! Loading one segment. Below the recovery point, its index files are trusted; above it, all
//! batches are scanned up to the first invalid one.

use std::path::PathBuf;

use super::truncate::Corruption;
use super::{RecoveryReport, RecoveryStart};
use crate::Log;
use crate::check::UncheckedRanges;
use crate::error::{OpenError, ReadError, StorageError};
use crate::index::{Index, OffsetEntry, TimeEntry, TxnIndexEntry, TxnIndexState};
use crate::scan::{BatchVerifier, FileBatch, HeaderScan};
use crate::segment::{Segment, TimestampOffset};
use klog_base::Offset;
use klog_record::BatchHeader;

impl Log {
    /// Loads a segment and verifies its batches from the recovery point on. Returns the first
    /// corruption.
    pub(super) fn load_segment(
        &mut self,
        base: i64,
        next: Option<i64>,
        recovery: RecoveryStart,
        recovered: &mut RecoveryReport,
    ) -> Result<(Segment, Option<Corruption>), OpenError> {
        let disk = self.os.disk.clone();
        let mut segment = Segment::empty(&self.folder, base);
        let file = segment.file(&self.files)?;
        let size = file.len().map_err(StorageError::at("stat", &**segment.path()))?;
        let point = recovery.recovery_point.unwrap_or_default().get();
        // If the recovery point is exactly the end of the segment, its indexes may not have been on
        // disk.
        let sound = next.filter(|next| recovery.clean || *next < point);
        if let Some(next) = sound
            && let Some(segment) = self.load_sealed(base, size, recovered)?
        {
            // A segment that compaction has emptied has no entry in its time index either.
            let is_lost = size == 0 && segment.max_timestamp.timestamp >= 0;
            self.end = Offset::new(if is_lost { base } else { next });
            let fault = is_lost.then(|| Corruption {
                path: segment.path().clone(),
                position: 0,
                size,
                detail: format!(
                    "the file is empty, but its time index is not: offsets up to {} are missing",
                    next - 1
                ),
            });
            return Ok((segment, fault));
        }
        let trusted = if sound.is_some() { i64::MAX } else { recovery.trusted() };
        let from = if sound.is_some() {
            0
        } else {
            self.load_indexes(&mut segment, size, recovery, recovered)?
        };
        let compacted = self.config.compact || self.was_compacted;
        let bounds = ScanBounds { from, size, next, trusted, recovery, compacted };
        let fault = self.scan_segment(&mut segment, bounds, recovered)?;
        self.load_txn_index(&mut segment, next.is_some() && fault.is_none())?;
        match next {
            _ if fault.is_some() => {}
            Some(_) => segment.seal_recovered(&*disk)?,
            None if recovery.clean => {}
            None => segment.truncate_indexes(&*disk)?,
        }
        Ok((segment, fault))
    }

    /// Loads a sealed segment without reading its batches; `None` if an index file is missing or
    /// has a wrong length.
    fn load_sealed(
        &self,
        base: i64,
        size: u64,
        recovered: &mut RecoveryReport,
    ) -> Result<Option<Segment>, StorageError> {
        let disk = &*self.os.disk;
        let mut segment = Segment::empty(&self.folder, base);
        segment.offset_index = Index::sealed(segment.offset_index.path().into());
        segment.time_index = Index::sealed(segment.time_index.path().into());
        segment.txn_index = Index::sealed(segment.txn_index.path().into());
        segment.txn_index_state = TxnIndexState::found();
        let invalid = match (
            segment.offset_index.is_plausible(disk)?,
            segment.time_index.is_plausible(disk)?,
        ) {
            (true, true) => None,
            (false, _) => Some(segment.offset_index.path()),
            (_, false) => Some(segment.time_index.path()),
        };
        if let Some(file) = invalid {
            recovered.rebuilt.push(file.to_path_buf());
            return Ok(None);
        }
        segment.size = size;
        segment.unchecked = UncheckedRanges::below(size);
        segment.mark_indexes_unverified();
        if let Some(last) = segment.time_index.with(disk, |entries| entries.last())? {
            let offset = base + i64::from(last.relative_offset);
            segment.max_timestamp = TimestampOffset { timestamp: last.timestamp, offset };
        }
        Ok(Some(segment))
    }

    /// Loads the transaction index. A check will verify it before it is used.
    fn load_txn_index(&self, segment: &mut Segment, sealed: bool) -> Result<(), StorageError> {
        segment.txn_index_state = TxnIndexState::found();
        let path: PathBuf = segment.txn_index.path().into();
        if sealed {
            segment.txn_index = Index::sealed(path);
        } else if let Some(mut found) = Index::<TxnIndexEntry>::load(path, self.disk())? {
            // The truncated tail may have contained markers.
            let end = self.end.get();
            found.keep_while(|entry| entry.aborted.last_offset < end);
            segment.txn_index = found;
        }
        Ok(())
    }

    /// Loads the indexes of a segment up to the recovery point. Returns the position from which to
    /// scan.
    fn load_indexes(
        &self,
        segment: &mut Segment,
        size: u64,
        recovery: RecoveryStart,
        recovered: &mut RecoveryReport,
    ) -> Result<u64, OpenError> {
        if recovery.fsync_failed {
            return Ok(0);
        }
        let disk = &*self.os.disk;
        let offsets = Index::<OffsetEntry>::load(segment.offset_index.path().into(), disk)?;
        let times = Index::<TimeEntry>::load(segment.time_index.path().into(), disk)?;
        let is_first = offsets.is_none();
        let (Some(mut offsets), Some(mut times)) = (offsets, times) else {
            if size > 0 && recovery.clean {
                let (by_offset, by_time) = (segment.offset_index.path(), segment.time_index.path());
                recovered.rebuilt.push(if is_first { by_offset } else { by_time }.to_path_buf());
            }
            return Ok(0);
        };
        let base = segment.base;
        let bound = recovery.trusted().saturating_sub(base);
        let keep =
            |offset: u32, position: u32| i64::from(offset) < bound && u64::from(position) < size;
        offsets.keep_while(|entry| keep(entry.relative_offset, entry.position));
        times.keep_while(|entry| i64::from(entry.relative_offset) < bound);
        let last = offsets.with(disk, |entries| entries.last())?;
        (segment.offset_index, segment.time_index) = (offsets, times);
        let Some(last) = last else { return Ok(0) };
        segment.size = size;
        let from = self.resume_position(segment, last)?;
        segment.size = 0;
        let Some(from) = from else {
            recovered.rebuilt.push(segment.offset_index.path().to_path_buf());
            *segment = Segment::empty(&self.folder, base);
            return Ok(0);
        };
        segment.mark_indexes_unverified();
        segment.max_timestamp_is_verified = true;
        Ok(from)
    }

    /// Scans a segment from `bounds.from` to its end or to the first corruption. Batches at or
    /// above `bounds.trusted` are read whole and their checksums verified.
    fn scan_segment(
        &mut self,
        segment: &mut Segment,
        bounds: ScanBounds,
        recovered: &mut RecoveryReport,
    ) -> Result<Option<Corruption>, OpenError> {
        let (path, file) = (segment.path().clone(), segment.file(&self.files)?);
        let mut scan = HeaderScan::new(file.clone(), &path, bounds.from, bounds.size);
        let mut verifier = BatchVerifier::new(file, path.clone(), bounds.recovery.fsync_failed);
        let mut position = bounds.from;
        let mut expected = None;
        let mut unchecked = bounds.size;
        segment.size = bounds.from;
        let detail = loop {
            let found = match scan.next() {
                Ok(None) => break bounds.gap(expected.unwrap_or(segment.base)),
                Ok(Some(found)) => found,
                Err(ReadError::Damaged { source, .. }) => break Some(source.to_string()),
                Err(ReadError::Storage(error)) => return Err(error.into()),
                Err(error) => break Some(error.to_string()),
            };
            if let Some(detail) = bounds.out_of_order(segment.base, &found, expected) {
                break Some(detail);
            }
            if found.last_offset >= bounds.trusted {
                if let Err(error) = verifier.check(&found)? {
                    break Some(error.to_string());
                }
                recovered.checked_bytes += found.size as u64;
                recovered.markers +=
                    u64::from(found.header.as_ref().is_some_and(BatchHeader::is_control));
                unchecked = unchecked.min(found.position);
            }
            (expected, position) = (Some(found.last_offset + 1), found.end());
            self.note(segment, &found);
        };
        segment.unchecked = UncheckedRanges::below(unchecked.min(segment.size));
        let end = expected.unwrap_or(segment.base).max(0);
        self.end = Offset::new(if detail.is_some() { end } else { bounds.next.unwrap_or(end) });
        let fault = |detail| Corruption { path: path.clone(), position, size: bounds.size, detail };
        Ok(detail.map(fault))
    }

    fn note(&self, segment: &mut Segment, found: &FileBatch) {
        let interval = self.config.index_interval_bytes;
        segment.note(found.position, found.size, found.summary(), interval);
    }
}

/// The range of a scan, and how far the data is trusted.
#[derive(Clone, Copy)]
struct ScanBounds {
    from: u64,
    size: u64,
    next: Option<i64>,
    trusted: i64,
    recovery: RecoveryStart,
    /// Compaction may have removed records.
    compacted: bool,
}

impl ScanBounds {
    /// Describes what is wrong with the offsets of a batch, if its first offset should be
    /// `expected`.
    fn out_of_order(&self, first: i64, found: &FileBatch, expected: Option<i64>) -> Option<String> {
        let base = found.first_offset();
        // The record just below the recovery point was on disk, so a gap must not include it.
        let below = expected.unwrap_or(base) < self.trusted && self.trusted != i64::MAX;
        let jumps = self.next.is_none() && below && self.trusted <= base;
        let expected = expected.unwrap_or(first);
        let wrong = base < expected
            || jumps
            || found.last_offset < base
            || found.last_offset - first > i64::from(i32::MAX)
            || self.next.is_some_and(|next| found.last_offset >= next);
        wrong.then(|| format!("found offsets {base} to {}, expected {expected}", found.last_offset))
    }

    /// Describes the gap between `end`, where the batches of this segment end, and the next
    /// segment. A power cut may have shortened this file, or removed the name of a segment in
    /// between. Below the log start offset, gaps are allowed.
    fn gap(&self, end: i64) -> Option<String> {
        let next = self.next.filter(|next| end < *next && *next > self.recovery.log_start.get())?;
        let checked =
            !self.compacted && self.trusted != i64::MAX && self.recovery.recovery_point.is_some();
        checked.then(|| format!("the next segment begins at offset {next}"))
    }
}
