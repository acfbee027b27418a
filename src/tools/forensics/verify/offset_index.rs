//! Checks the offset index of a segment against its batches, in one pass over both.

use std::cmp::Ordering;
use std::collections::VecDeque;
use std::io;
use std::path::Path;

use crate::finding::{FindingKind, Findings};
use crate::index_entries::{IndexEntries, check_length};
use crate::salvage_scan::ScannedBatch;
use klog_log::{IndexEntry as _, OffsetEntry};
use klog_os::DiskFile;

/// A check in progress.
pub(crate) struct OffsetIndexCheck<'a> {
    path: &'a Path,
    entries: IndexEntries<'a, OffsetEntry>,
    base: i64,
    /// The last correct entry.
    before: Option<OffsetEntry>,
    /// An entry whose offset lies after its batch, with its position and the last offset so far.
    /// Older Kafka versions store the last offset of the whole append, so a later batch may match.
    open: Option<(OffsetEntry, u64, i64)>,
    /// Damaged ranges of the segment; entries may point into them.
    damaged: VecDeque<(u64, u64)>,
}

/// Number of damaged ranges that are remembered.
const MAX_DAMAGED: usize = 1024;

impl<'a> OffsetIndexCheck<'a> {
    pub(crate) fn new(
        path: &'a Path,
        file: &'a dyn DiskFile,
        base: i64,
        findings: &mut Findings,
    ) -> io::Result<OffsetIndexCheck<'a>> {
        check_length::<OffsetEntry>(path, file, FindingKind::IndexEntry, findings)?;
        let entries = IndexEntries::new(file)?;
        Ok(OffsetIndexCheck {
            path,
            entries,
            base,
            before: None,
            open: None,
            damaged: VecDeque::new(),
        })
    }

    /// Adds a damaged range of the segment.
    pub(crate) fn damaged(&mut self, from: u64, to: u64) {
        if self.damaged.len() == MAX_DAMAGED {
            self.damaged.pop_front();
        }
        self.damaged.push_back((from, to));
        // The batch of the open entry may have been in this range.
        self.open = None;
    }

    /// Adds the next batch. If its checksum is wrong, its offsets are ignored.
    pub(crate) fn batch(&mut self, it: &ScannedBatch, findings: &mut Findings) -> io::Result<()> {
        let (position, last) = (it.found.position, it.found.last_offset);
        self.skip_before(position, findings)?;
        if let Some((entry, ..)) = self.open {
            let wanted = self.offset_of(entry);
            if last == wanted {
                (self.open, self.before) = (None, Some(entry));
            }
        }
        let base = self.base;
        let is_its = |entry: OffsetEntry| {
            let wanted = base + i64::from(entry.relative_offset);
            (u64::from(entry.position), wanted) == (position, last)
        };
        for _ in 0..self.entries.count_before(is_its) {
            self.skip_out_of_order(findings)?;
        }
        let Some(entry) = self.entries.peek()? else { return Ok(()) };
        if u64::from(entry.position) != position {
            return Ok(());
        }
        self.report_unmatched(findings);
        let at = self.entries.position();
        self.entries.skip();
        let wanted = self.offset_of(entry);
        match last.cmp(&wanted) {
            _ if it.crc.is_err() => {}
            Ordering::Equal => self.before = Some(entry),
            Ordering::Less => self.open = Some((entry, at, last)),
            Ordering::Greater => self.report_misplaced(entry, at, last, findings),
        }
        Ok(())
    }

    /// Reports an entry with a higher position than a correct entry that follows it.
    fn skip_out_of_order(&mut self, findings: &mut Findings) -> io::Result<()> {
        if let Some((at, entry)) = self.entries.next()? {
            let (offset, there) = (self.offset_of(entry), entry.position);
            let detail = format!(
                "offset {offset} at byte {there} comes before a correct entry with a lower position"
            );
            findings.add(self.path, FindingKind::IndexEntry, at, offset, detail);
        }
        Ok(())
    }

    /// Reports entries that point before `position`, where no batch begins.
    fn skip_before(&mut self, position: u64, findings: &mut Findings) -> io::Result<()> {
        while let Some(entry) = self.entries.peek()? {
            let (there, at) = (u64::from(entry.position), self.entries.position());
            let ascends = self.before.is_none_or(|before| entry.follows(before));
            if ascends && there >= position {
                break;
            }
            self.entries.skip();
            let offset = self.offset_of(entry);
            let in_hole = self.damaged.iter().any(|(from, to)| (*from..*to).contains(&there));
            if !ascends {
                let before = self.before.map_or(0, |before| before.position);
                let detail = format!(
                    "offset {offset} at byte {there} follows an entry for byte {before}; entries must ascend"
                );
                findings.add(self.path, FindingKind::IndexEntry, at, offset, detail);
                continue;
            }
            self.report_unmatched(findings);
            if !in_hole {
                let detail =
                    format!("offset {offset} points to byte {there}, where no batch begins");
                findings.add(self.path, FindingKind::IndexEntry, at, offset, detail);
            }
        }
        Ok(())
    }

    /// Reports the open entry, because no later batch can match it.
    fn report_unmatched(&mut self, findings: &mut Findings) {
        if let Some((entry, at, last)) = self.open.take() {
            self.report_misplaced(entry, at, last, findings);
        }
    }

    fn report_misplaced(&self, entry: OffsetEntry, at: u64, last: i64, findings: &mut Findings) {
        let wanted = self.offset_of(entry);
        let there = entry.position;
        let detail = format!(
            "offset {wanted} points to byte {there}, but the batch there ends with offset {last}"
        );
        findings.add(self.path, FindingKind::IndexEntry, at, wanted, detail);
    }

    fn offset_of(&self, entry: OffsetEntry) -> i64 {
        self.base + i64::from(entry.relative_offset)
    }

    /// Finishes the check at the end of the segment.
    pub(crate) fn end(mut self, size: u64, findings: &mut Findings) -> io::Result<()> {
        self.skip_before(size, findings)?;
        self.report_unmatched(findings);
        while let Some(entry) = self.entries.peek()? {
            let (at, there) = (self.entries.position(), entry.position);
            let offset = self.offset_of(entry);
            let detail = format!(
                "offset {offset} points to byte {there}, but the segment ends at byte {size}"
            );
            findings.add(self.path, FindingKind::IndexEntry, at, offset, detail);
            self.entries.skip();
        }
        Ok(())
    }
}
