//! A follower of a compacted topic that was away for longer than `delete.retention.ms` may have missed
//! a tombstone that the leader has removed since. It would bring the deleted key back, so it copies
//! the whole log again.

use std::sync::atomic::Ordering;

use bytes::Bytes;

use klog_base::{Millis, Offset};
use klog_log::Log;
use klog_partition::Partition;
use klog_record::split_fetched;

/// The log holds only what one copy from its start has brought.
const COPYING: i64 = i64::MAX;

/// Whether the follower has to begin anew instead of appending these records.
pub(crate) fn may_have_missed(
    partition: &Partition,
    log: &Log,
    records: &Bytes,
    now: Millis,
) -> bool {
    if !log.config().compact || records.is_empty() {
        return false;
    }
    let mut complete_at = partition.complete_at.load(Ordering::Relaxed);
    if complete_at == 0 {
        complete_at = log.appended_at().map_or(COPYING, |at| at.0);
    }
    let was_away = now.0.saturating_sub(complete_at) > log.config().delete_retention_ms;
    let has_missed = was_away && has_gap(records, log.end());
    partition.complete_at.store(if has_missed { COPYING } else { complete_at }, Ordering::Relaxed);
    has_missed
}

/// Notes how far the follower is after an append.
pub(crate) fn note_progress(partition: &Partition, log: &Log, leader_committed: i64, now: Millis) {
    if log.config().compact && log.end().get() >= leader_committed {
        partition.complete_at.store(now.0, Ordering::Relaxed);
    }
}

/// Whether compaction has removed any record from `from` up to the end of these batches.
fn has_gap(records: &Bytes, from: Offset) -> bool {
    let mut next = from.get();
    split_fetched(records.clone()).flatten().any(|batch| {
        let header = batch.header();
        let expected = std::mem::replace(&mut next, header.last_offset().saturating_add(1));
        header.base_offset > expected || header.record_count <= header.last_offset_delta
    })
}
