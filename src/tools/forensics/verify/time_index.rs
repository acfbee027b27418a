//! Checks the time index of a segment against its batches, in one pass over both.

use std::io;
use std::path::Path;

use crate::finding::{FindingKind, Findings};
use crate::index_entries::{IndexEntries, check_length};
use crate::salvage_scan::ScannedBatch;
use klog_log::{IndexEntry as _, TimeEntry};
use klog_os::DiskFile;
use klog_record::BatchHeader;

/// A check in progress.
pub(crate) struct TimeIndexCheck<'a> {
    path: &'a Path,
    entries: IndexEntries<'a, TimeEntry>,
    base: i64,
    /// The last correct entry.
    before: Option<TimeEntry>,
    /// Timestamp of the last entry, correct or not.
    newest: i64,
    /// Last offset of the previous batch.
    last: i64,
    after_damage: bool,
    max_timestamp: i64,
    max_timestamp_offset: i64,
}

impl<'a> TimeIndexCheck<'a> {
    pub(crate) fn new(
        path: &'a Path,
        file: &'a dyn DiskFile,
        base: i64,
        findings: &mut Findings,
    ) -> io::Result<TimeIndexCheck<'a>> {
        check_length::<TimeEntry>(path, file, FindingKind::TimeindexEntry, findings)?;
        Ok(TimeIndexCheck {
            path,
            entries: IndexEntries::new(file)?,
            base,
            before: None,
            newest: -1,
            last: base - 1,
            after_damage: false,
            max_timestamp: -1,
            max_timestamp_offset: base,
        })
    }

    /// Notes a damaged range: entries that point into it cannot be checked.
    pub(crate) fn damaged(&mut self) {
        self.after_damage = true;
    }

    /// Adds the next batch in offset order.
    pub(crate) fn batch(&mut self, it: &ScannedBatch, findings: &mut Findings) -> io::Result<()> {
        let Some(header) = it.found.header else {
            // The largest timestamp of a compressed batch in format 0 or 1 is unknown.
            self.damaged();
            return Ok(());
        };
        let last = it.found.last_offset;
        self.skip_out_of_order(&header, findings)?;
        while let Some((entry, at)) = self.ascending(last, findings)? {
            let offset = self.offset_of(entry);
            let timestamp = entry.timestamp;
            let detail = if offset < header.base_offset {
                if self.after_damage {
                    continue;
                }
                format!("no batch contains offset {offset}")
            } else if timestamp != header.max_timestamp {
                let found = header.max_timestamp;
                format!(
                    "timestamp {timestamp} for offset {offset}, but the largest timestamp in that batch is {found}"
                )
            } else if timestamp < self.max_timestamp {
                let (max_timestamp, before) = (self.max_timestamp, self.max_timestamp_offset);
                format!(
                    "timestamp {timestamp} is not the largest up to offset {offset}: the batch that ends with offset {before} has {max_timestamp}"
                )
            } else {
                self.before = Some(entry);
                continue;
            };
            findings.add(self.path, FindingKind::TimeindexEntry, at, offset, detail);
        }
        if header.record_count > 0 && header.max_timestamp > self.max_timestamp {
            (self.max_timestamp, self.max_timestamp_offset) = (header.max_timestamp, last);
        }
        (self.last, self.after_damage) = (last, false);
        Ok(())
    }

    /// Reports entries with a larger timestamp than a correct entry that follows them.
    fn skip_out_of_order(
        &mut self,
        header: &BatchHeader,
        findings: &mut Findings,
    ) -> io::Result<()> {
        let (base, in_it) = (self.base, header.base_offset..=header.last_offset());
        let is_its = |entry: TimeEntry| {
            let offset = base + i64::from(entry.relative_offset);
            entry.timestamp == header.max_timestamp && in_it.contains(&offset)
        };
        self.entries.peek()?;
        for _ in 0..self.entries.count_before(is_its) {
            let Some((at, entry)) = self.entries.next()? else { break };
            let (timestamp, offset) = (entry.timestamp, base + i64::from(entry.relative_offset));
            let detail = format!(
                "timestamp {timestamp} at offset {offset} comes before a correct entry with a smaller timestamp"
            );
            findings.add(self.path, FindingKind::TimeindexEntry, at, offset, detail);
        }
        Ok(())
    }

    /// Returns the next entry up to offset `last` and its position. Reports entries that do not
    /// ascend.
    fn ascending(
        &mut self,
        last: i64,
        findings: &mut Findings,
    ) -> io::Result<Option<(TimeEntry, u64)>> {
        while let Some(entry) = self.entries.peek()? {
            let offset = self.offset_of(entry);
            let ascends = self.before.is_none_or(|before| entry.follows(before));
            if ascends && offset > last {
                break;
            }
            let at = self.entries.position();
            self.entries.skip();
            if ascends {
                self.newest = entry.timestamp;
                return Ok(Some((entry, at)));
            }
            let before = self.before.map_or(-1, |before| before.timestamp);
            let detail = format!(
                "timestamp {} at offset {offset} follows timestamp {before}; entries must ascend",
                entry.timestamp
            );
            findings.add(self.path, FindingKind::TimeindexEntry, at, offset, detail);
        }
        Ok(None)
    }

    fn offset_of(&self, entry: TimeEntry) -> i64 {
        self.base + i64::from(entry.relative_offset)
    }

    /// Finishes the check. The last entry of a `sealed` segment must hold the largest timestamp.
    pub(crate) fn end(mut self, sealed: bool, findings: &mut Findings) -> io::Result<()> {
        let end = self.last;
        while let Some((entry, at)) = self.ascending(i64::MAX, findings)? {
            let offset = self.offset_of(entry);
            if !self.after_damage {
                let detail = format!(
                    "no batch contains offset {offset}: the segment ends with offset {end}"
                );
                findings.add(self.path, FindingKind::TimeindexEntry, at, offset, detail);
            }
        }
        let newest = self.newest;
        if sealed && self.max_timestamp > newest {
            let (max_timestamp, at) = (self.max_timestamp, self.max_timestamp_offset);
            let detail = format!(
                "the last entry must have the largest timestamp, {max_timestamp}, but has {newest}"
            );
            findings.add(
                self.path,
                FindingKind::TimeindexEntry,
                self.entries.position(),
                at,
                detail,
            );
        }
        Ok(())
    }
}
