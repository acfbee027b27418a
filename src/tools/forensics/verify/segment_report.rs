//! The result of checking one segment, as input for checks across segments.

use std::path::PathBuf;

use crate::finding::Findings;

/// Offsets that no batch contains, although nothing is damaged.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct OffsetGap {
    /// Position of the next batch.
    pub position: u64,
    pub from: i64,
    /// The last missing offset.
    pub to: i64,
}

/// A batch whose leader epoch differs from `leader-epoch-checkpoint`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct EpochMismatch {
    pub position: u64,
    pub offset: i64,
    pub found: i32,
    pub known: i32,
    /// The checkpoint begins an epoch within the batch, which no leader does.
    pub is_split: bool,
}

/// Maximum length of the lists in a report.
pub(crate) const KEPT_AT_MOST: usize = 64;

#[derive(Debug)]
pub struct SegmentReport {
    pub path: PathBuf,
    pub base: i64,
    pub size: u64,
    /// The offset after the last batch.
    pub end: i64,
    /// True if the last bytes are damaged, so that the end offset is uncertain.
    pub tail_is_damaged: bool,
    /// True if any batch is damaged.
    pub is_damaged: bool,
    /// True if an idempotent producer wrote to the segment.
    pub has_producers: bool,
    /// True if compaction has removed records.
    pub is_compacted: bool,
    pub offset_gaps: Vec<OffsetGap>,
    pub other_epochs: Vec<EpochMismatch>,
    /// Leader epochs of the first and the last batch.
    pub epochs: Option<(i32, i32)>,
    pub findings: Findings,
}

impl SegmentReport {
    pub fn new(path: PathBuf, base: i64, size: u64, findings: Findings) -> SegmentReport {
        SegmentReport {
            path,
            base,
            size,
            end: base,
            tail_is_damaged: false,
            is_damaged: false,
            has_producers: false,
            is_compacted: false,
            offset_gaps: Vec::new(),
            other_epochs: Vec::new(),
            epochs: None,
            findings,
        }
    }
}
