//! Finds batches at the wrong place in a segment: duplicates, and batches of another segment. The
//! checksum does not cover a batch's offset, so the neighbouring batches decide which offset is
//! wrong.

use std::collections::VecDeque;
use std::io;

use super::salvage_scan::{SalvageScan, ScanItem, ScannedBatch};

/// Number of items to look ahead.
const AHEAD: usize = 4;

/// The place of a batch in the offset order.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Placement {
    /// Its offsets lie between those of its neighbours.
    InOrder,
    Misplaced {
        /// The correct first offset, if the neighbours leave a gap of exactly the batch's length.
        first: Option<i64>,
    },
}

/// The offsets that a segment may contain.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct SegmentBounds {
    pub base: i64,
    /// The base offset of the next segment.
    pub limit: i64,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
struct BatchOffsets {
    first: i64,
    last: i64,
    is_old: bool,
}

impl BatchOffsets {
    fn of(scanned: &ScannedBatch) -> BatchOffsets {
        let is_old = scanned.found.header.is_none();
        BatchOffsets { first: scanned.first_offset(), last: scanned.found.last_offset, is_old }
    }

    fn count(self) -> i64 {
        self.last.saturating_sub(self.first).saturating_add(1)
    }
}

/// A scan that also checks the order of offsets.
pub(crate) struct OrderedScan<'a> {
    scan: SalvageScan<'a>,
    ahead: VecDeque<ScanItem>,
    bounds: SegmentBounds,
    /// Last offset of the last batch in order; initially the offset before the segment.
    last: i64,
    /// True if damage follows that batch.
    after_damage: bool,
}

impl<'a> OrderedScan<'a> {
    /// `scan` must start at the beginning of the segment.
    pub(crate) fn new(scan: SalvageScan<'a>, bounds: SegmentBounds) -> OrderedScan<'a> {
        let last = bounds.base.saturating_sub(1);
        OrderedScan {
            scan: scan.below(bounds.limit),
            ahead: VecDeque::new(),
            bounds,
            last,
            after_damage: false,
        }
    }

    /// The offset after the last batch in order.
    pub(crate) fn expected(&self) -> i64 {
        self.last.saturating_add(1)
    }

    /// First offset of the next item, if it is a batch with a correct checksum.
    pub(crate) fn peek_first(&self) -> Option<i64> {
        match self.ahead.front() {
            Some(ScanItem::Batch(scanned)) if scanned.crc.is_ok() => Some(scanned.first_offset()),
            _ => None,
        }
    }

    /// Returns the next item. A batch with a wrong checksum counts as misplaced, because its
    /// offsets are unreliable.
    pub(crate) fn next(&mut self) -> io::Result<Option<(ScanItem, Placement)>> {
        while self.ahead.len() <= AHEAD {
            let Some(item) = self.scan.next()? else { break };
            self.ahead.push_back(item);
        }
        let Some(item) = self.ahead.pop_front() else { return Ok(None) };
        let order = match &item {
            ScanItem::Batch(scanned) if scanned.crc.is_ok() => {
                self.place(BatchOffsets::of(scanned))
            }
            ScanItem::Batch(_) | ScanItem::Gap(_) => Placement::Misplaced { first: None },
        };
        match (&item, order) {
            (ScanItem::Batch(scanned), Placement::InOrder) => {
                self.last = scanned.found.last_offset;
                self.after_damage = false;
            }
            (ScanItem::Batch(scanned), Placement::Misplaced { first: Some(first) }) => {
                self.last = first + BatchOffsets::of(scanned).count() - 1;
                self.after_damage = false;
            }
            (ScanItem::Batch(scanned), _) => self.after_damage |= scanned.crc.is_err(),
            (ScanItem::Gap(_), _) => self.after_damage = true,
        }
        Ok(Some((item, order)))
    }

    fn fits(&self, it: BatchOffsets) -> bool {
        let in_segment =
            it.last < self.bounds.limit && it.last - self.bounds.base <= i64::from(i32::MAX);
        it.first > self.last && it.last >= it.first && in_segment
    }

    fn place(&self, it: BatchOffsets) -> Placement {
        let mut behind = self.ahead.iter().filter_map(|item| match item {
            ScanItem::Batch(scanned) if scanned.crc.is_ok() => Some(BatchOffsets::of(scanned)),
            _ => None,
        });
        let (next, after) = (behind.next(), behind.next());
        let adjoins = matches!(
            self.ahead.front(),
            None | Some(ScanItem::Batch(ScannedBatch { crc: Ok(()), .. }))
        );
        if !self.fits(it) {
            return Placement::Misplaced {
                first: self.place_of(it, next.filter(|_| adjoins), adjoins),
            };
        }
        let Some(next) = next.filter(|next| next.first <= it.last && !it.is_old) else {
            return Placement::InOrder;
        };
        // The offsets of this batch or of the next one are wrong. This one is right if it directly
        // follows the previous batch, or if the next one cannot be right.
        if it.first == self.expected() || !self.fits(next) {
            return Placement::InOrder;
        }
        let goes_on = after.is_some_and(|after| {
            let behind = after.first - it.last - 1;
            behind == 0 || behind == next.count()
        });
        if goes_on {
            return Placement::InOrder;
        }
        let first = next.first - it.count();
        Placement::Misplaced { first: (adjoins && first > self.last).then_some(first) }
    }

    /// Returns the first offset that a misplaced batch must have had, if the neighbours leave no
    /// other possibility.
    fn place_of(&self, it: BatchOffsets, next: Option<BatchOffsets>, adjoins: bool) -> Option<i64> {
        if self.after_damage || it.is_old || it.last < it.first || !adjoins {
            return None;
        }
        let room = match next {
            Some(next) if self.fits(next) => next.first - self.expected(),
            Some(_) => return None,
            None if self.bounds.limit < i64::MAX => self.bounds.limit - self.expected(),
            // No batch limits the end of the log: a higher offset is wrong, a lower one is a
            // duplicate.
            None => return (it.first > self.last).then(|| self.expected()),
        };
        (room == it.count()).then(|| self.expected())
    }
}
