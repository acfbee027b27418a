//! Deleted segments and the reasons for their deletion, for the broker's log.

use std::fmt;

use super::segment::LargestTimestamp;
use klog_base::{Offset, ms_text, utc_time};

/// Why a segment was deleted.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum DeletionReason {
    /// The segment lies below the log start offset.
    Start(Offset),
    /// Newer segments alone reach `retention.bytes`.
    Size { retention_bytes: i64 },
    /// The newest record is older than `retention.ms`.
    Age { largest_timestamp: LargestTimestamp, retention_ms: i64 },
}

impl fmt::Display for DeletionReason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match *self {
            DeletionReason::Start(offset) => write!(f, "below the log start offset {offset}"),
            DeletionReason::Size { retention_bytes } => {
                write!(f, "retention.bytes={retention_bytes}")
            }
            DeletionReason::Age { largest_timestamp, retention_ms } => {
                match largest_timestamp {
                    LargestTimestamp::Record(at) => write!(f, "records up to {}", utc_time(at))?,
                    LargestTimestamp::FileModified(at) => {
                        write!(f, "records without timestamps, last written {}", utc_time(at))?;
                    }
                }
                write!(f, ", retention.ms={}", ms_text(retention_ms))
            }
        }
    }
}

/// The segments of a log that were deleted together.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Deletion {
    /// Log start offset before the deletion.
    pub from: Offset,
    /// Log start offset after the deletion.
    pub to: Offset,
    pub segments: usize,
    pub bytes: u64,
    /// The last reason of each kind.
    reasons: Vec<DeletionReason>,
}

impl Deletion {
    /// An empty deletion of a log that starts at `start`.
    pub fn from(start: Offset) -> Deletion {
        Deletion { from: start, to: start, segments: 0, bytes: 0, reasons: Vec::new() }
    }

    pub fn is_empty(&self) -> bool {
        self.segments == 0 && self.to == self.from
    }

    /// Sets the new log start offset, which may lie within a segment.
    pub(super) fn raise(&mut self, to: Offset) {
        self.to = to;
        self.add_reason(DeletionReason::Start(to));
    }

    pub(super) fn add_segment(&mut self, bytes: u64, to: Offset, reason: DeletionReason) {
        self.segments += 1;
        self.bytes += bytes;
        self.to = to;
        self.add_reason(reason);
    }

    fn add_reason(&mut self, reason: DeletionReason) {
        let kind = std::mem::discriminant(&reason);
        match self.reasons.iter_mut().find(|known| std::mem::discriminant(*known) == kind) {
            Some(known) => *known = reason,
            None => self.reasons.push(reason),
        }
    }

    /// Adds a later deletion. It may belong to another partition of the topic; its offsets are then
    /// meaningless.
    pub fn add(&mut self, next: &Deletion) {
        self.to = next.to;
        self.segments += next.segments;
        self.bytes += next.bytes;
        next.reasons.iter().for_each(|reason| self.add_reason(*reason));
    }

    /// All reasons in one line.
    pub fn reason(&self) -> String {
        self.reasons.iter().map(DeletionReason::to_string).collect::<Vec<_>>().join("; ")
    }
}
