//! The high watermark: records below it are committed, and consumers may read them.
//!
//! A log that is alone has no replicas to wait for, so its high watermark is its end. In a cluster
//! the replicas decide on it and set it here. Deletion and compaction stop at the high watermark,
//! because records above it may still be replaced by those of a new leader.

use super::Log;
use klog_base::Offset;

impl Log {
    /// All records below this offset are committed.
    pub fn high_watermark(&self) -> Offset {
        self.high_watermark.unwrap_or(self.end)
    }

    /// Lets the high watermark follow the end of the log, as for a log without other replicas.
    pub fn commit_to_end(&mut self) {
        self.high_watermark = None;
    }

    /// Sets the high watermark, within the log's start and end. It stays there when records are
    /// appended. The caller never lowers it; a truncation does.
    pub fn set_high_watermark(&mut self, offset: Offset) {
        let offset = offset.clamp(self.start, self.end);
        self.high_watermark = Some(offset);
        self.find_unsettled_markers(offset);
    }

    /// Keeps an explicit high watermark within the log after its start or end has changed.
    pub(super) fn clamp_high_watermark(&mut self) {
        self.high_watermark = self.high_watermark.map(|offset| offset.clamp(self.start, self.end));
    }
}
