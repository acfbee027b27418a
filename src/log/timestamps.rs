//! Times of batches and segments, with their offsets.

use klog_base::Millis;

/// The largest timestamp in a segment, and its offset.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct TimestampOffset {
    /// -1 if no record has a timestamp.
    pub timestamp: i64,
    /// The last offset of the batch with this timestamp. In files of other writers, any offset of
    /// that batch.
    pub offset: i64,
}

/// The values of an appended batch that the indexes need.
#[derive(Clone, Copy, Debug)]
pub struct BatchSummary {
    pub last_offset: i64,
    /// The largest timestamp; -1 if no record has one.
    pub timestamp: i64,
}

/// The time of the newest record in a segment.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum LargestTimestamp {
    /// The largest timestamp of a record.
    Record(Millis),
    /// The modification time of the file, because no record has a timestamp.
    FileModified(Millis),
}

impl LargestTimestamp {
    pub fn at(self) -> Millis {
        match self {
            LargestTimestamp::Record(at) | LargestTimestamp::FileModified(at) => at,
        }
    }
}
