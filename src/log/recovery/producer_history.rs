//! Recent batches of producers that Kafka's snapshots lack.
//!
//! A producer may have five batches in flight when the broker goes down, and sends all of them
//! again. Kafka's snapshots contain only the last one; the others are read from the log.

use crate::Log;
use crate::error::ReadError;
use klog_record::BatchHeader;

/// How much of the log's end is searched: five batches of the default maximum size, and those of
/// other producers between them.
const LOOK_BACK_BYTES: u64 = 8 << 20;

impl Log {
    /// Calls `visit` with the batches near the end of the log whose offsets are below `before`, in
    /// order of offset.
    ///
    /// # Errors
    /// `Damaged` for a batch that cannot be decoded; `Storage` for a failed read.
    pub(super) fn scan_recent_batches(
        &self,
        before: i64,
        mut visit: impl FnMut(&BatchHeader),
    ) -> Result<(), ReadError> {
        let mut left = LOOK_BACK_BYTES;
        let mut first = self.segments.len() - 1;
        while first > 0 && self.segments[first].size < left {
            left -= self.segments[first].size;
            first -= 1;
        }
        for (at, segment) in self.segments.iter().enumerate().skip(first) {
            let skipped = if at == first { segment.size.saturating_sub(left) } else { 0 };
            let position = segment.boundary(&self.files, self.disk(), 0, skipped)?;
            let mut scan = segment.scan(&self.files, position)?;
            while let Some(found) = scan.next()? {
                if found.last_offset >= before {
                    return Ok(());
                }
                if let Some(header) = &found.header {
                    visit(header);
                }
            }
        }
        Ok(())
    }
}
