//! Reads a segment file batch by batch, and continues after damage. Uses bounded memory.

use std::io;
use std::sync::Arc;

use super::batch_content::{BatchContent, UnreadableRecords};
use super::next_batch::{self, OffsetRange};
use super::read_ahead::{ReadAhead, ReadAheadOptions};
use klog_log::{ChecksumScan, FileBatch, ScanError};
use klog_os::DiskFile;
use klog_record::{BatchError, BatchHeader, HEADER_LEN, Prefix};

/// A batch in a file.
#[derive(Clone, Debug)]
pub struct ScannedBatch {
    /// Position, size and header.
    pub found: FileBatch,
    /// The header. Formats 0 and 1: the first bytes of the message, padded with zeros.
    pub head: [u8; HEADER_LEN],
    /// The result of the checksum test. The length of a batch with a wrong checksum is still
    /// reliable: it leads to the next batch or to the end of the file.
    pub crc: Result<(), BatchError>,
    /// The decoded records, if they were read ahead.
    pub(super) content: Option<Box<Result<BatchContent, UnreadableRecords>>>,
}

impl ScannedBatch {
    /// First offset; formats 0 and 1 store only the last offset, which is returned for them.
    pub fn first_offset(&self) -> i64 {
        self.found.first_offset()
    }
}

/// A byte range without a readable batch.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Gap {
    pub position: u64,
    /// Position of the next batch, or end of the file.
    pub end: u64,
    /// The error at the first byte.
    pub why: BatchError,
    /// True if no batch follows.
    pub is_tail: bool,
    /// True if all bytes are zero, which a file system leaves behind if a write never reached the
    /// disk.
    pub is_zero: bool,
}

/// The next part of a file.
#[derive(Clone, Debug)]
pub enum ScanItem {
    /// A batch, possibly with a wrong checksum.
    Batch(ScannedBatch),
    /// A range without a readable batch.
    Gap(Gap),
}

impl ScanItem {
    pub fn position(&self) -> u64 {
        match self {
            ScanItem::Batch(scanned) => scanned.found.position,
            ScanItem::Gap(gap) => gap.position,
        }
    }

    pub fn end(&self) -> u64 {
        match self {
            ScanItem::Batch(scanned) => scanned.found.end(),
            ScanItem::Gap(gap) => gap.end,
        }
    }
}

/// Iterates over all batches of a segment file, including those after damage.
///
/// After a damaged batch, the scan continues where its length leads, if a batch begins there.
/// Otherwise it searches for the next header with a valid length and checksum. A batch found by
/// searching must have higher offsets than the batches before it, because a record's value can
/// contain a whole batch.
pub struct SalvageScan<'a> {
    file: &'a dyn DiskFile,
    scan: ChecksumScan<'a>,
    ahead: Option<ReadAhead>,
    end: u64,
    /// The offset after the last batch.
    expected: i64,
    /// `expected` before the last batch, whose own offset may be damaged.
    floor: i64,
    /// First offset of the next segment.
    limit: i64,
}

impl<'a> SalvageScan<'a> {
    /// Scans `file` from `position` to `end`; `base` is the lowest valid offset.
    pub fn new(file: &'a dyn DiskFile, position: u64, end: u64, base: i64) -> SalvageScan<'a> {
        let scan = ChecksumScan::new(file, position, end);
        SalvageScan { file, scan, ahead: None, end, expected: base, floor: base, limit: i64::MAX }
    }

    /// Like [`SalvageScan::new`], but other threads read the file ahead.
    pub fn ahead(
        file: &'a Arc<dyn DiskFile>,
        position: u64,
        end: u64,
        base: i64,
        read_ahead: ReadAheadOptions,
    ) -> SalvageScan<'a> {
        let ahead = ReadAhead::new(file.clone(), position, end, read_ahead);
        SalvageScan { ahead: Some(ahead), ..SalvageScan::new(&**file, position, end, base) }
    }

    /// Limits the valid offsets to those below `limit`.
    #[must_use]
    pub fn below(self, limit: i64) -> SalvageScan<'a> {
        SalvageScan { limit, ..self }
    }

    pub fn position(&self) -> u64 {
        self.scan.position()
    }

    /// Returns `None` at the end.
    #[expect(clippy::should_implement_trait, reason = "each step may fail")]
    pub fn next(&mut self) -> io::Result<Option<ScanItem>> {
        let position = self.scan.position();
        if let Some(scanned) = self.ahead.as_mut().and_then(|ahead| ahead.next(position)) {
            self.note(&scanned.found);
            self.scan.jump(scanned.found.end());
            return Ok(Some(ScanItem::Batch(scanned)));
        }
        match self.scan.next() {
            Ok(None) => Ok(None),
            Ok(Some(found)) => {
                self.note(&found);
                let head = self.head(&found)?;
                Ok(Some(ScanItem::Batch(ScannedBatch { found, head, crc: Ok(()), content: None })))
            }
            Err(ScanError::Io(error)) => Err(error),
            Err(ScanError::Batch(why)) => {
                if let Some(scanned) = self.with_wrong_crc(position, &why)? {
                    self.scan.jump(scanned.found.end());
                    return Ok(Some(ScanItem::Batch(scanned)));
                }
                self.gap(position, why).map(|gap| Some(ScanItem::Gap(gap)))
            }
        }
    }

    /// Updates the expected offset. The checksum does not cover offsets, so after two offsets in
    /// the wrong order either may be damaged.
    fn note(&mut self, found: &FileBatch) {
        let first = found.first_offset();
        let after = found.last_offset.saturating_add(1);
        if first >= self.expected && after <= self.limit {
            (self.floor, self.expected) = (self.expected, after);
        } else if after <= self.limit {
            self.expected = after.max(self.floor);
        }
    }

    fn head(&mut self, found: &FileBatch) -> io::Result<[u8; HEADER_LEN]> {
        let mut head = [0; HEADER_LEN];
        let wanted = found.size.min(HEADER_LEN);
        match found.header {
            Some(header) => head = header.to_bytes(),
            None => self.file.read_exact_at(&mut head[..wanted], found.position)?,
        }
        Ok(head)
    }

    /// Returns the batch at `position` if only its checksum is wrong, so that its length leads to
    /// the next batch or to the end.
    fn with_wrong_crc(
        &mut self,
        position: u64,
        why: &BatchError,
    ) -> io::Result<Option<ScannedBatch>> {
        if !matches!(why, BatchError::Crc { .. }) {
            return Ok(None);
        }
        let mut head = [0; HEADER_LEN];
        let left = usize::try_from(self.end - position).unwrap_or(usize::MAX);
        let wanted = left.min(HEADER_LEN);
        self.file.read_exact_at(&mut head[..wanted], position)?;
        let Ok(prefix) = Prefix::parse(&head[..wanted]) else { return Ok(None) };
        let header = (prefix.magic >= 2).then(|| BatchHeader::parse(&head)).transpose();
        let Ok(header) = header else { return Ok(None) };
        let last_offset = header.map_or(prefix.offset, |header| header.last_offset());
        let found = FileBatch { position, size: prefix.size, last_offset, header };
        let wanted = self.wanted(self.floor);
        let follows = found.end() == self.end
            || next_batch::is_whole_batch_at(self.file, found.end(), self.end, wanted)?
            // The next batch is damaged too, but its base offset continues this one.
            || next_batch::is_header_at(self.file, found.end(), self.end, last_offset.saturating_add(1))?;
        Ok(follows.then_some(ScannedBatch { found, head, crc: Err(why.clone()), content: None }))
    }

    fn wanted(&self, first: i64) -> OffsetRange {
        OffsetRange { first, limit: self.limit }
    }

    /// Returns the range from `position` to the next batch.
    fn gap(&mut self, position: u64, why: BatchError) -> io::Result<Gap> {
        let next = self.resume(position)?;
        let end = next.unwrap_or(self.end);
        let is_zero = next_batch::is_zero(self.file, position, end)?;
        self.scan.jump(end);
        Ok(Gap { position, end, why, is_tail: next.is_none(), is_zero })
    }

    /// Searches for the next batch after `position`. If the offset of the previous batch may be
    /// damaged, a batch with a lower offset counts too, provided that another batch follows it or
    /// that there is no better match.
    fn resume(&self, position: u64) -> io::Result<Option<u64>> {
        let low = self.wanted(self.floor);
        let found = next_batch::next_batch(self.file, position + 1, self.end, low)?;
        let Some(at) = found.filter(|_| self.floor < self.expected) else { return Ok(found) };
        let mut scan = ChecksumScan::new(self.file, at, self.end);
        let is_low = matches!(scan.peek()?, Some(first) if first < self.expected);
        if !is_low || !matches!(scan.next(), Ok(Some(_))) {
            return Ok(Some(at));
        }
        let end = scan.position();
        if end == self.end || next_batch::is_whole_batch_at(self.file, end, self.end, low)? {
            return Ok(Some(at));
        }
        let high = self.wanted(self.expected);
        Ok(next_batch::next_batch(self.file, at + 1, self.end, high)?.or(Some(at)))
    }
}
