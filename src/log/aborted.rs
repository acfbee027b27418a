//! Finds the aborted transactions that overlap with the batches of a fetch. A marker may be in a
//! later segment, so the lookup continues until no transaction that began in the range is open.

use std::cell::OnceCell;

use super::check::{Interrupt, Read};
use super::error::ReadError;
use super::index::AbortedTxn;
use super::{Log, LogSlice};
use klog_base::{Offset, Order as _};
use klog_os::FileSlice;
use klog_record::{BatchHeader, HEADER_LEN};

impl Log {
    /// The aborted transactions that overlap with `slice`, by first offset. `slice` begins with the
    /// batch that contains `from`.
    ///
    /// # Errors
    /// `Storage` for a failed read.
    pub fn aborted(
        &self,
        from: Offset,
        slice: &LogSlice,
    ) -> Result<Read<Vec<AbortedTxn>>, ReadError> {
        Read::from_result(self.find_aborted(from, slice))
    }

    pub(super) fn find_aborted(
        &self,
        from: Offset,
        slice: &LogSlice,
    ) -> Result<Vec<AbortedTxn>, Interrupt> {
        let mut found = Vec::new();
        if slice.bytes == 0 {
            return Ok(found);
        }
        let after = OnceCell::new();
        let bound = || *after.get_or_init(|| self.bound_after(slice));
        let from = from.get();
        let first = self.segments.partition_point(|segment| segment.base <= from).saturating_sub(1);
        for (at, segment) in self.segments.iter().enumerate().skip(first) {
            self.require_txn_index_check(at, from.max(segment.base))?;
            segment.txn_index.with(self.disk(), |entries| {
                let below = entries.count_where(|entry| entry.aborted.last_offset < from);
                let entries = (below..entries.len()).map(|at| entries.get(at));
                let mut stable = i64::MIN;
                // A transaction that ends after an entry began at or above the entry's last stable
                // offset.
                for entry in entries.take_while(|entry| {
                    let overlaps = stable < bound();
                    stable = entry.last_stable_offset;
                    overlaps
                }) {
                    found.extend((entry.aborted.first_offset < bound()).then_some(entry.aborted));
                }
            })?;
            let is_last = at + 1 == self.segments.len();
            if is_last || segment.txn_index_state.last_stable_at_end >= bound() {
                break;
            }
        }
        found.order();
        Ok(found)
    }

    /// All offsets in `slice` are below the result.
    fn bound_after(&self, slice: &LogSlice) -> i64 {
        let header = || {
            let last = slice.slices.last()?;
            let position = last.position + last.len as u64;
            let next = FileSlice { file: last.file.clone(), position, len: HEADER_LEN }.read();
            BatchHeader::parse(&next.ok()?).ok()
        };
        let next = || header().map(|header| header.base_offset);
        slice.segment_end.or_else(next).unwrap_or(self.end.get())
    }
}
