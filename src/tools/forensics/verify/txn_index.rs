//! Checks the transaction index of a segment against its abort markers.

use std::collections::BTreeMap;
use std::io;
use std::path::Path;

use super::producer_snapshots::LogState;
use crate::finding::{FindingKind, Findings};
use crate::index_entries::{IndexEntries, check_length};
use crate::offset_order::SegmentBounds;
use klog_log::{IndexEntry as _, TxnIndexEntry};
use klog_os::DiskFile;

/// `expected` contains the entries according to the markers; the flag is true if the transaction has
/// records in this segment. The log begins at offset `first`. The index of an active segment may
/// lack its last entries.
pub(crate) fn check_index(
    path: &Path,
    index: Option<&dyn DiskFile>,
    expected: &[(TxnIndexEntry, bool)],
    (bounds, first, is_active): (SegmentBounds, i64, bool),
    state: LogState,
    findings: &mut Findings,
) -> io::Result<()> {
    let by_marker: BTreeMap<i64, TxnIndexEntry> =
        expected.iter().map(|(entry, _)| (entry.aborted.last_offset, *entry)).collect();
    let mut present = BTreeMap::new();
    let mut check = TxnIndexCheck { path, bounds, first, by_marker: &by_marker, state, findings };
    if let Some(index) = index {
        check.entries(index, &mut present)?;
    }
    let newest = present.last_key_value().map_or(-1, |(last, ())| *last);
    let wanted = |(entry, has_data): &&(TxnIndexEntry, bool)| {
        let last = entry.aborted.last_offset;
        let written = !is_active || last < newest;
        let is_left = entry.aborted.first_offset >= state.log_start;
        written && is_left && (*has_data || !state.compacted) && !present.contains_key(&last)
    };
    let missing = expected.iter().filter(wanted).map(|(entry, _)| entry.aborted);
    for aborted in missing {
        let (kind, found) = match index {
            Some(_) => (FindingKind::TxnindexEntry, "no entry"),
            None => (FindingKind::MissingFile, "missing index"),
        };
        let detail = format!(
            "{found} for the transaction of producer {} that began at offset {} and was aborted at {}",
            aborted.producer_id, aborted.first_offset, aborted.last_offset
        );
        findings.add(path, kind, None, aborted.last_offset, detail);
        if index.is_none() {
            break;
        }
    }
    Ok(())
}

struct TxnIndexCheck<'a> {
    path: &'a Path,
    bounds: SegmentBounds,
    first: i64,
    by_marker: &'a BTreeMap<i64, TxnIndexEntry>,
    state: LogState,
    findings: &'a mut Findings,
}

impl TxnIndexCheck<'_> {
    fn entries(&mut self, index: &dyn DiskFile, present: &mut BTreeMap<i64, ()>) -> io::Result<()> {
        check_length::<TxnIndexEntry>(self.path, index, FindingKind::TxnindexEntry, self.findings)?;
        let mut entries = IndexEntries::<TxnIndexEntry>::not_preallocated(index)?;
        let mut before: Option<TxnIndexEntry> = None;
        while let Some((at, entry)) = entries.next()? {
            let last = entry.aborted.last_offset;
            if let Some(detail) = self.is_wrong(entry, before) {
                self.findings.add(self.path, FindingKind::TxnindexEntry, at, last, detail);
            } else {
                before = Some(entry);
            }
            present.insert(last, ());
        }
        Ok(())
    }

    fn is_wrong(&self, entry: TxnIndexEntry, before: Option<TxnIndexEntry>) -> Option<String> {
        let aborted = entry.aborted;
        let words = |it: TxnIndexEntry| {
            let stable = it.last_stable_offset;
            let it = it.aborted;
            format!(
                "producer {}, offsets {} to {}, last stable offset {stable}",
                it.producer_id, it.first_offset, it.last_offset
            )
        };
        if !entry.is_sound() {
            return Some(format!("invalid entry: {}", words(entry)));
        }
        if !(self.bounds.base..self.bounds.limit).contains(&aborted.last_offset) {
            return Some(format!("the marker is not in this segment: {}", words(entry)));
        }
        if let Some(before) = before.filter(|before| !entry.follows(*before)) {
            return Some(format!(
                "{} follows {}; entries must ascend",
                words(entry),
                words(before)
            ));
        }
        let LogState { compacted, damaged, knows_open_txns, log_start, .. } = self.state;
        match self.by_marker.get(&aborted.last_offset) {
            Some(expected)
                if compacted
                    || damaged
                    || !knows_open_txns
                    || starts_below(expected, log_start) =>
            {
                let same = expected.aborted.producer_id == aborted.producer_id;
                (!same).then(|| format!("{}; expected {}", words(entry), words(*expected)))
            }
            Some(expected) if *expected == entry => None,
            Some(expected) => Some(format!("{}; expected {}", words(entry), words(*expected))),
            None if compacted || damaged || aborted.first_offset < self.first => None,
            None => {
                Some(format!("no abort marker at offset {}: {}", aborted.last_offset, words(entry)))
            }
        }
    }
}

/// True if the transaction, or the oldest one still open after it, began below the log start
/// offset.
fn starts_below(expected: &TxnIndexEntry, log_start: i64) -> bool {
    expected.aborted.first_offset.min(expected.last_stable_offset) < log_start
}
