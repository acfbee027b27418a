//! Reading the batches of a segment file in order.
//!
//! [`HeaderScan`] reads headers only; [`ChecksumScan`] reads everything and verifies checksums;
//! [`BatchVerifier`] verifies single batches and searches for batches behind damage.

mod checksums;
mod headers;
mod marker;
mod verifier;

pub use checksums::{ChecksumScan, ScanError};
pub use headers::HeaderScan;
pub use marker::TxnMarker;
pub(crate) use verifier::BatchVerifier;

use super::segment::BatchSummary;
use klog_record::BatchHeader;

/// A batch in a segment file, as its header describes it.
#[derive(Clone, Copy, Debug)]
pub struct FileBatch {
    pub position: u64,
    /// In bytes.
    pub size: usize,
    pub last_offset: i64,
    /// `None` for message formats 0 and 1.
    pub header: Option<BatchHeader>,
}

impl FileBatch {
    /// For message formats 0 and 1, whose headers lack it, the last offset.
    pub fn first_offset(&self) -> i64 {
        self.header.map_or(self.last_offset, |header| header.base_offset)
    }

    /// Where the next batch begins.
    pub fn end(&self) -> u64 {
        self.position + self.size as u64
    }

    /// The largest timestamp; -1 without records, and for message formats 0 and 1. Compaction may
    /// leave a batch without records, whose header still has a timestamp.
    pub fn timestamp(&self) -> i64 {
        let header = self.header.filter(|header| header.record_count > 0);
        header.map_or(-1, |header| header.max_timestamp)
    }

    pub fn summary(&self) -> BatchSummary {
        BatchSummary { last_offset: self.last_offset, timestamp: self.timestamp() }
    }

    /// Whether the largest timestamp is this one. True for message formats 0 and 1, whose headers
    /// lack it.
    pub fn has_max_timestamp(&self, timestamp: i64) -> bool {
        self.header.is_none() || self.timestamp() == timestamp
    }
}
