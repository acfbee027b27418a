//! Computes which offsets klog reads of a partition. Pure.

use klog_client::OffsetReset;
use klog_console::values::{EndPosition, StartPosition};

/// The offsets of a partition at the start of the command.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct PartitionOffsets {
    /// The first offset.
    pub earliest: i64,
    /// The end that the isolation level can see.
    pub latest: i64,
    /// The first record since the time in `--from`, or of its last records; `None` if there is none.
    pub from_found: Option<i64>,
    /// The first record since the time in `--until`; `None` if all records are older.
    pub until_time: Option<i64>,
}

/// The offsets to read: from `start` up to `end`, without `end`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct OffsetRange {
    /// The first offset.
    pub start: i64,
    /// `None`: klog waits for new records.
    pub end: Option<i64>,
    /// The end of the log when the range was looked up.
    pub log_end: i64,
}

impl OffsetRange {
    /// Whether a reader at `position` has read the whole range.
    pub fn is_done_at(self, position: i64) -> bool {
        self.end.is_some_and(|end| position >= end)
    }
}

/// `--from` names an offset outside the partition.
#[derive(Debug, thiserror::Error, PartialEq, Eq)]
#[error("offset {offset} is out of range: the first is {earliest}, the end is {latest}")]
pub struct OutOfRange {
    offset: i64,
    earliest: i64,
    pub latest: i64,
}

impl OutOfRange {
    /// Whether the partition has had the offset, and has deleted its record.
    pub fn is_deleted(&self) -> bool {
        self.offset < self.earliest
    }
}

/// Computes the range of one partition. `until_is_future`: `--until` names a time in the future.
///
/// # Errors
/// `--from` names an offset out of range, and `reset` gives no other place.
pub fn range(
    known: PartitionOffsets,
    from: StartPosition,
    reset: OffsetReset,
    until: Option<EndPosition>,
    until_is_future: bool,
) -> Result<OffsetRange, OutOfRange> {
    let PartitionOffsets { earliest, latest, .. } = known;
    let start = match from {
        StartPosition::Earliest | StartPosition::Stored => earliest,
        StartPosition::Latest => latest,
        StartPosition::Last(_) | StartPosition::Time(_) => known.from_found.unwrap_or(latest),
        StartPosition::Offset(offset) if (earliest..=latest).contains(&offset) => offset,
        StartPosition::Offset(offset) => match reset {
            OffsetReset::Earliest | OffsetReset::ByDuration(_) => earliest,
            OffsetReset::Latest => latest,
            OffsetReset::Error => return Err(OutOfRange { offset, earliest, latest }),
        },
    };
    let end = match until {
        None => None,
        Some(EndPosition::End) => Some(latest),
        Some(EndPosition::Offset(offset)) => Some(offset),
        // Without a younger record, the range has no end yet.
        Some(EndPosition::Time(_)) if until_is_future => known.until_time,
        Some(EndPosition::Time(_)) => Some(known.until_time.unwrap_or(latest)),
    };
    Ok(OffsetRange { start, end, log_end: latest })
}

#[cfg(test)]
mod tests {
    use super::*;
    use klog_console::values::TimeSpec;

    const KNOWN: PartitionOffsets =
        PartitionOffsets { earliest: 10, latest: 20, from_found: None, until_time: None };

    fn start(from: StartPosition, reset: OffsetReset) -> Result<i64, OutOfRange> {
        range(KNOWN, from, reset, None, false).map(|range| range.start)
    }

    fn end(known: PartitionOffsets, until: EndPosition, is_future: bool) -> Option<i64> {
        let range =
            range(known, StartPosition::Earliest, OffsetReset::Error, Some(until), is_future);
        range.ok().and_then(|range| range.end)
    }

    #[test]
    fn offset_out_of_range_follows_the_reset_policy() {
        assert_eq!(start(StartPosition::Offset(15), OffsetReset::Error), Ok(15));
        assert_eq!(start(StartPosition::Offset(20), OffsetReset::Error), Ok(20));
        assert_eq!(start(StartPosition::Offset(5), OffsetReset::Earliest), Ok(10));
        assert_eq!(start(StartPosition::Offset(50), OffsetReset::Latest), Ok(20));
        let deleted = start(StartPosition::Offset(5), OffsetReset::Error).unwrap_err();
        let future = start(StartPosition::Offset(50), OffsetReset::Error).unwrap_err();
        assert_eq!((deleted.is_deleted(), future.is_deleted()), (true, false));
    }

    #[test]
    fn time_after_the_last_record_is_the_end() {
        assert_eq!(start(StartPosition::Time(TimeSpec::Ago(5)), OffsetReset::Error), Ok(20));
        let time = EndPosition::Time(TimeSpec::Ago(5));
        assert_eq!(end(KNOWN, time, false), Some(20));
        assert_eq!(end(KNOWN, time, true), None);
        let known = PartitionOffsets { until_time: Some(12), ..KNOWN };
        assert_eq!(end(known, time, false), Some(12));
    }

    #[test]
    fn empty_range_is_done_at_its_start() {
        let range = OffsetRange { start: 20, end: Some(20), log_end: 20 };
        assert!(range.is_done_at(range.start));
        assert!(!OffsetRange { end: None, ..range }.is_done_at(i64::MAX));
    }
}
