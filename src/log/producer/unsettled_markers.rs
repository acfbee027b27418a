//! Transaction markers that may still disappear, and the last stable offset.
//!
//! A power cut may remove a marker that is not on disk, and a new leader may replace one at or above
//! the high watermark. The transaction would then be open again, so until its marker is settled,
//! consumers of committed records and compaction treat it as open.

use std::collections::BTreeMap;

use crate::Log;
use crate::error::ReadError;
use klog_base::{Offset, with_causes};

/// Largest number of separate entries.
const ENTRIES_AT_MOST: usize = 4096;

/// The transactions that were ended by recent markers.
#[derive(Debug, Default)]
pub(crate) struct UnsettledMarkers {
    /// The first offset of each transaction, by the offset of its marker.
    by_marker: BTreeMap<i64, i64>,
    /// All markers from this offset on are known.
    known_from: i64,
}

impl UnsettledMarkers {
    /// For a log without known markers. Those below `end` are unknown.
    pub(crate) fn none_below(end: Offset) -> UnsettledMarkers {
        UnsettledMarkers { by_marker: BTreeMap::new(), known_from: end.get() }
    }

    /// Adds a transaction. If there are too many, two neighbours become one that covers both; never
    /// one below and one above the high watermark, or the last stable offset could go back.
    pub(crate) fn push(&mut self, marker: i64, first_offset: i64, high_watermark: i64) {
        if self.by_marker.len() >= ENTRIES_AT_MOST {
            let oldest: Vec<i64> = self.by_marker.keys().take(3).copied().collect();
            let is_split = oldest[0] < high_watermark && high_watermark <= oldest[1];
            let merged = oldest[usize::from(is_split)];
            let first = self.by_marker.remove(&merged);
            let next = self.by_marker.range_mut(merged..).next();
            if let (Some(first), Some((_, next))) = (first, next) {
                *next = first.min(*next);
            }
        }
        self.by_marker.insert(marker, first_offset);
    }

    /// The first offset of the earliest transaction whose marker is at or above `bound`.
    fn first_from(&self, bound: i64) -> Option<i64> {
        self.by_marker.range(bound..).map(|(_, first)| *first).min()
    }

    /// Removes the markers below `bound`: they are on disk and below the high watermark.
    pub(crate) fn settle(&mut self, bound: Offset) {
        self.by_marker = self.by_marker.split_off(&bound.get());
        self.known_from = self.known_from.max(bound.get());
    }
}

impl Log {
    /// All transactions below this offset are complete, and their markers are committed. Never
    /// above the high watermark.
    pub fn last_stable_offset(&self) -> Offset {
        self.stable_below(self.high_watermark())
    }

    /// The last stable offset if the log ended at `bound`, which must not be below both the recovery
    /// point and the high watermark.
    pub(crate) fn stable_below(&self, bound: Offset) -> Offset {
        let unsettled = self.unsettled_markers.first_from(bound.get());
        let first = self.producers.first_open().into_iter().chain(unsettled).min();
        let first = first.map(|first| Offset::new(first.max(0)));
        first.map_or(bound, |first| first.max(self.start).min(bound))
    }

    /// Markers below this offset cannot disappear any more.
    pub(crate) fn settled(&self) -> Offset {
        self.recovery_point.min(self.high_watermark())
    }

    /// Finds the markers from `from` on in the batches, unless they are known. Only a start or a
    /// truncation leaves unknown ones.
    pub(crate) fn find_unsettled_markers(&mut self, from: Offset) {
        let known_from = self.unsettled_markers.known_from;
        if from.get() >= known_from {
            return;
        }
        let mut found = UnsettledMarkers { by_marker: BTreeMap::new(), known_from: from.get() };
        if let Err(error) = self.replay_markers(from.get(), &mut found) {
            tracing::warn!(partition = %self.partition, error = %with_causes(&error), "cannot read the transaction markers above the high watermark; \
                consumers of committed records wait until the markers are committed");
            found.by_marker.insert(self.end.get() - 1, self.start.get());
        }
        self.unsettled_markers = found;
    }

    fn replay_markers(&self, from: i64, out: &mut UnsettledMarkers) -> Result<(), ReadError> {
        let (end, mut any) = (self.end.get(), false);
        let error = |(_, error)| error;
        self.for_each_batch(from, end, |_, found| {
            any |= found.header.is_some_and(|it| it.is_control() && it.has_producer_id());
            Ok(())
        })
        .map_err(error)?;
        if !any {
            return Ok(());
        }
        let mut producers = self.producers_at(from)?;
        self.for_each_batch(from, end, |scan, found| {
            let id = found.header.map_or(-1, |header| header.producer_id);
            let began = producers.started(id);
            producers.replay(scan, found)?;
            if let Some(began) = began.filter(|_| producers.started(id).is_none()) {
                out.push(found.last_offset, began, self.high_watermark().get());
            }
            Ok(())
        })
        .map_err(error)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn markers_are_merged_when_there_are_many() {
        let mut markers = UnsettledMarkers::default();
        for at in 0..2 * ENTRIES_AT_MOST as i64 {
            markers.push(1000 + at, 100 + at, i64::MAX);
        }
        assert_eq!(markers.by_marker.len(), ENTRIES_AT_MOST);
        assert_eq!(markers.first_from(0), Some(100));
        let last = 1000 + 2 * ENTRIES_AT_MOST as i64 - 1;
        assert_eq!(markers.first_from(last), Some(last - 900));
        markers.settle(Offset::new(last));
        assert_eq!(markers.by_marker.len(), 1);
    }

    #[test]
    fn merging_never_lowers_the_last_stable_offset() {
        let mut markers = UnsettledMarkers::default();
        for at in 0..3 * ENTRIES_AT_MOST as i64 {
            markers.push(1000 + at, at, 1001);
            assert_eq!(markers.first_from(1001), (at > 0).then_some(1));
        }
    }
}
