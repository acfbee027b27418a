//! Well-formed records that the topic does not accept. The response names all of them, so that the
//! producer can send the rest of the batch again.

use std::fmt;

/// Maximum number of named records per batch; further ones are only counted.
const NAMED_AT_MOST: usize = 50_000;
/// Number of records in the error message.
const SHOWN: usize = 3;

#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum RejectReason {
    /// Compaction needs a key.
    #[error("no key, but the topic is compacted")]
    NoKey,
    /// Larger than the topic allows after decompression.
    #[error("{size} bytes after decompression; max.decompressed.message.bytes is {max}")]
    TooLarge {
        size: usize,
        /// `max.decompressed.message.bytes`
        max: usize,
    },
    /// Too old or too new for the topic.
    #[error("timestamp {timestamp} is not within [{earliest}, {latest}]")]
    Timestamp {
        timestamp: i64,
        /// Oldest accepted timestamp.
        earliest: i64,
        /// Newest accepted timestamp.
        latest: i64,
    },
}

/// The records of a batch that the topic rejects.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct RejectedRecords {
    named: Vec<(i32, RejectReason)>,
    count: usize,
    by_time: bool,
}

impl RejectedRecords {
    /// Adds the record at `index` in the batch.
    pub(super) fn add(&mut self, index: i32, why: RejectReason) {
        self.count += 1;
        self.by_time |= matches!(why, RejectReason::Timestamp { .. });
        if self.named.len() < NAMED_AT_MOST {
            self.named.push((index, why));
        }
    }

    pub fn is_empty(&self) -> bool {
        self.count == 0
    }

    /// True if the timestamp of a record is a reason.
    pub fn by_time(&self) -> bool {
        self.by_time
    }

    /// Index in the batch and reason of each named record.
    pub fn named(&self) -> &[(i32, RejectReason)] {
        &self.named
    }
}

impl fmt::Display for RejectedRecords {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (at, (index, why)) in self.named.iter().take(SHOWN).enumerate() {
            write!(f, "{}record {index}: {why}", if at == 0 { "" } else { "; " })?;
        }
        match self.count.saturating_sub(SHOWN) {
            0 => Ok(()),
            more => write!(f, "; and {more} more"),
        }
    }
}
