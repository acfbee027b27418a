//! Writes a clean copy of one segment, with all valid batches before and after damage.

use std::io::{self, IoSlice};
use std::path::Path;
use std::sync::Arc;

use super::header_recovery::recover_batch;
use super::{Change, LostOffsets};
use crate::offset_order::{OrderedScan, Placement, SegmentBounds};
use crate::salvage_scan::{Gap, SalvageScan, ScanItem, ScannedBatch};
use klog_base::Offset;
use klog_log::{LeaderEpochs, StorageError};
use klog_os::DiskFile;
use klog_record::layout::{CRC_AT, LEADER_EPOCH_AT};
use klog_record::{BatchHeader, filler_batch};

/// Bytes per read.
const PIECE: usize = 256 << 10;
/// Base offset, length, leader epoch and format: the fields that the checksum does not cover.
const BYTES_BEFORE_CRC: usize = CRC_AT;

pub(crate) struct SegmentSource<'a> {
    pub path: &'a Path,
    pub file: Arc<dyn DiskFile>,
    pub bounds: SegmentBounds,
    /// The highest offset that the log has certainly reached, even if its end is lost.
    pub known_end: i64,
    /// True if compaction may have removed offsets.
    pub compacted: bool,
    /// Lower offsets are deleted.
    pub log_start: i64,
    /// `None` if `leader-epoch-checkpoint` is damaged.
    pub epochs: Option<&'a LeaderEpochs>,
    /// Called with the number of bytes processed since the last call.
    pub progress: &'a (dyn Fn(u64) + Sync),
}

#[derive(Debug, Default)]
pub(crate) struct CopiedSegment {
    pub batches: u64,
    pub lost: Vec<LostOffsets>,
    pub changes: Vec<Change>,
    /// The offset after the last batch.
    pub end: i64,
}

/// A damaged range. The next batch determines which offsets are lost.
struct DamagedRange {
    position: u64,
    end: u64,
    detail: String,
}

struct SegmentCopier<'a> {
    source: &'a SegmentSource<'a>,
    out: Option<&'a dyn DiskFile>,
    written: u64,
    /// The next offset.
    expected: i64,
    epoch: i32,
    damage: Option<DamagedRange>,
    copied: CopiedSegment,
}

/// Copies the valid batches of a segment to `out`. Without `out`, only reports the result.
pub(crate) fn copy(
    source: &SegmentSource<'_>,
    out: Option<&dyn DiskFile>,
) -> Result<CopiedSegment, StorageError> {
    let fail = StorageError::at("copy", source.path);
    let epoch = source.epochs.and_then(|epochs| epochs.of(Offset::new(source.bounds.base.max(0))));
    let copy = SegmentCopier {
        source,
        out,
        written: 0,
        expected: source.bounds.base,
        epoch: epoch.map_or(0, |epoch| epoch.get()),
        damage: None,
        copied: CopiedSegment::default(),
    };
    copy.run().map_err(fail)
}

impl SegmentCopier<'_> {
    fn run(mut self) -> io::Result<CopiedSegment> {
        let SegmentSource { file, bounds, .. } = self.source;
        let size = file.len()?;
        let mut ordered =
            OrderedScan::new(SalvageScan::new(&**file, 0, size, bounds.base), *bounds);
        while let Some((item, order)) = ordered.next()? {
            match item {
                ScanItem::Gap(gap) => self.gap(&gap, ordered.peek_first())?,
                ScanItem::Batch(scanned) if self.belongs_at_known_end(&scanned, size) => {
                    self.batch(&scanned, Placement::Misplaced { first: Some(self.expected) })?;
                }
                ScanItem::Batch(scanned) => self.batch(&scanned, order)?,
            }
        }
        self.end(size)?;
        self.copied.end = self.expected;
        Ok(self.copied)
    }

    /// Whether this is the last batch of the log, its offsets are too high, and it would exactly
    /// fill the log up to its known end. No later batch can contradict these offsets.
    fn belongs_at_known_end(&self, scanned: &ScannedBatch, size: u64) -> bool {
        let SegmentSource { bounds, known_end, compacted, .. } = *self.source;
        let is_last = bounds.limit == i64::MAX && scanned.found.end() == size;
        let fills = |header: &BatchHeader| {
            known_end.checked_sub(self.expected) == Some(i64::from(header.last_offset_delta) + 1)
        };
        is_last
            && !compacted
            && self.damage.is_none()
            && scanned.first_offset() > self.expected
            && scanned.found.header.as_ref().is_some_and(fills)
    }

    fn batch(&mut self, scanned: &ScannedBatch, order: Placement) -> io::Result<()> {
        let (position, first, last) =
            (scanned.found.position, scanned.first_offset(), scanned.found.last_offset);
        (self.source.progress)(scanned.found.size as u64);
        if let Err(why) = &scanned.crc {
            self.damaged(position, scanned.found.end(), why.to_string());
            return Ok(());
        }
        let place = match order {
            Placement::InOrder => first,
            Placement::Misplaced { first: Some(place) } => {
                let last = place + (last - first);
                self.changed(
                    position,
                    place,
                    format!("offsets corrected: {place} to {last} instead of {first}"),
                );
                place
            }
            Placement::Misplaced { first: None } => {
                let detail = format!("dropped: offsets {first} to {last} are out of order");
                self.changed(position, first, detail);
                return Ok(());
            }
        };
        let is_old = scanned.found.header.is_none();
        self.close_gap(place, position, is_old)?;
        self.write_batch(scanned, place)?;
        self.copied.batches += 1;
        Ok(())
    }

    /// Writes a batch with first offset `place`.
    fn write_batch(&mut self, scanned: &ScannedBatch, place: i64) -> io::Result<()> {
        let mut head: [u8; BYTES_BEFORE_CRC] = [0; BYTES_BEFORE_CRC];
        head.copy_from_slice(&scanned.head[..BYTES_BEFORE_CRC]);
        let last = match &scanned.found.header {
            None => scanned.found.last_offset,
            Some(header) => {
                let last = place + i64::from(header.last_offset_delta);
                head[..8].copy_from_slice(&place.to_be_bytes());
                let epoch = self.epoch_at(
                    place,
                    last,
                    header.partition_leader_epoch,
                    scanned.found.position,
                );
                head[LEADER_EPOCH_AT..LEADER_EPOCH_AT + 4].copy_from_slice(&epoch.to_be_bytes());
                self.epoch = epoch;
                last
            }
        };
        self.write(&head)?;
        self.write_from(scanned.found.position + BYTES_BEFORE_CRC as u64, scanned.found.end())?;
        self.expected = last + 1;
        Ok(())
    }

    /// Returns the leader epoch for a batch. The epoch in the header is not covered by the
    /// checksum, so `leader-epoch-checkpoint` overrules it.
    fn epoch_at(&mut self, first: i64, last: i64, found: i32, position: u64) -> i32 {
        let of = |offset: i64| {
            let epochs = self.source.epochs?;
            epochs.of(Offset::new(offset.max(0))).map(|epoch| epoch.get())
        };
        match (of(first), of(last)) {
            (Some(known), Some(same)) if known == same && known != found && found >= 0 => {
                let detail = format!("leader epoch corrected from {found} to {known}");
                self.changed(position, first, detail);
                known
            }
            _ => found,
        }
    }

    fn gap(&mut self, gap: &Gap, next: Option<i64>) -> io::Result<()> {
        (self.source.progress)(gap.end - gap.position);
        let adjoins = self.damage.is_none();
        let limit = next.unwrap_or(self.source.bounds.limit);
        let room = (self.expected, limit);
        if let Some(scanned) =
            recover_batch(&*self.source.file, gap, room).map(|it| it.filter(|_| adjoins))?
        {
            let detail = "header corrected: length, format or offset was damaged".to_owned();
            self.changed(gap.position, self.expected, detail);
            let place = self.expected;
            self.write_batch(&scanned, place)?;
            self.copied.batches += 1;
            return Ok(());
        }
        let zeros = if gap.is_zero { " (zeros)" } else { "" };
        self.damaged(gap.position, gap.end, format!("{}{zeros}", gap.why));
        Ok(())
    }

    fn damaged(&mut self, position: u64, end: u64, detail: String) {
        match &mut self.damage {
            Some(damage) => damage.end = end,
            None => self.damage = Some(DamagedRange { position, end, detail }),
        }
    }

    fn changed(&mut self, position: u64, offset: i64, detail: String) {
        self.copied.changes.push(Change {
            file: self.source.path.into(),
            position,
            offset,
            detail,
        });
    }

    /// Reports the offsets that are missing before the batch at `position` with first offset
    /// `next`, and fills them.
    fn close_gap(&mut self, next: i64, position: u64, is_old: bool) -> io::Result<()> {
        let damage = self.damage.take();
        if next <= self.expected || (damage.is_none() && self.source.compacted) {
            if let Some(damage) = damage {
                // No offset is missing, so the damaged bytes were a duplicate.
                self.changed(
                    damage.position,
                    next,
                    format!(
                        "dropped {} damaged bytes; no offset is missing",
                        damage.end - damage.position
                    ),
                );
            }
            return Ok(());
        }
        // Formats 0 and 1 do not store the first offset of a compressed batch.
        if is_old && damage.is_none() {
            return Ok(());
        }
        let DamagedRange { position, end, detail } = damage.unwrap_or_else(|| DamagedRange {
            position,
            end: position,
            detail: "no batch contains these offsets".to_owned(),
        });
        self.report_lost(next - 1, (position, end), detail);
        if !is_old {
            self.fill_up_to(next)?;
        }
        Ok(())
    }

    fn report_lost(&mut self, last: i64, (position, end): (u64, u64), detail: String) {
        if last < self.source.log_start {
            return;
        }
        let first = self.expected.max(self.source.log_start);
        let file = self.source.path.into();
        self.copied.lost.push(LostOffsets { file, first, last: Some(last), position, end, detail });
    }

    /// Writes one filler batch for each leader epoch in the lost range.
    fn fill_up_to(&mut self, next: i64) -> io::Result<()> {
        while self.expected < next {
            let (epoch, until) = self.epoch_from(self.expected);
            self.epoch = epoch;
            let until = until.min(next);
            let batch = filler_batch(self.expected, until - 1, self.epoch);
            self.expected = until;
            self.write(&batch)?;
        }
        Ok(())
    }

    /// The leader epoch at `offset`, and the first offset of the next epoch.
    fn epoch_from(&self, offset: i64) -> (i32, i64) {
        let Some(epochs) = self.source.epochs else { return (self.epoch, i64::MAX) };
        let at = Offset::new(offset.max(0));
        let begins = epochs.entries().iter().find(|(_, start)| *start > at);
        let epoch = epochs.of(at).map_or(self.epoch, |epoch| epoch.get());
        (epoch, begins.map_or(i64::MAX, |(_, start)| start.get()))
    }

    /// Handles missing offsets between the last batch and the next segment, or the end of the log.
    fn end(&mut self, size: u64) -> io::Result<()> {
        let limit = self.source.bounds.limit;
        if limit < i64::MAX {
            return self.close_gap(limit, size, false);
        }
        let known = self.source.known_end;
        let in_reach = known - self.source.bounds.base <= i64::from(i32::MAX);
        if known > self.expected && in_reach {
            return self.close_gap(known, size, false);
        }
        if let Some(DamagedRange { position, end, detail }) = self.damage.take() {
            let (first, file) = (self.expected, self.source.path.into());
            self.copied.lost.push(LostOffsets { file, first, last: None, position, end, detail });
        }
        Ok(())
    }

    fn write_from(&mut self, mut position: u64, end: u64) -> io::Result<()> {
        if self.out.is_none() {
            self.written += end - position;
            return Ok(());
        }
        let mut buffer = vec![0; PIECE];
        while position < end {
            let length = usize::try_from(end - position).unwrap_or(usize::MAX).min(PIECE);
            self.source.file.read_exact_at(&mut buffer[..length], position)?;
            self.write(&buffer[..length])?;
            position += length as u64;
        }
        Ok(())
    }

    fn write(&mut self, bytes: &[u8]) -> io::Result<()> {
        if let Some(out) = self.out {
            out.write_all_at(&mut [IoSlice::new(bytes)], self.written)?;
        }
        self.written += bytes.len() as u64;
        Ok(())
    }
}
