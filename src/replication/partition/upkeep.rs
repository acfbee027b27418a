//! Periodic work on the partitions: flush, delete, checkpoint, retention, compaction.

use std::sync::Arc;
use std::time::Duration;

use super::local::Partition;
use super::storage::Storage;
use super::{cleaner, retention, scrub};
use klog_base::{Millis, millis, with_causes};
use klog_config::TopicConfig;
use klog_log::LogDir;
use klog_os::sync::Mutex;

/// Interval of looking for records that have waited for `flush.ms`.
const FLUSH_TICK: Duration = Duration::from_millis(100);
/// Interval of looking for deleted files whose `file.delete.delay.ms` has passed.
const DELETE_TICK: Duration = Duration::from_secs(1);

/// Interval of refilling the disk reserve of log directories, in case it was used.
const RESERVE_TICK: Duration = Duration::from_secs(10);

/// Interval of closing the segment files that were not used during the last one.
const IDLE_FILES_TICK: Duration = Duration::from_secs(10);

/// The number of partitions from which on their directory is synced as a whole.
pub const SYNC_WHOLE_DIR_AT: usize = 64;

/// Starts the tasks. They end when the broker stops.
pub fn start(storage: &Arc<Storage>) {
    let every = |pause: Duration, work: fn(&Storage)| {
        let shared = storage.clone();
        storage.tasks.every(pause, move || work(&shared));
    };
    every(FLUSH_TICK, flush);
    every(DELETE_TICK, remove_deleted);
    let first = storage.clone();
    drop(storage.tasks.blocking(move || refill_reserves(&first)));
    every(RESERVE_TICK, refill_reserves);
    every(IDLE_FILES_TICK, close_idle_files);
    every(millis(storage.config.retention_check_interval_ms), retain);
    every(millis(storage.config.checkpoint_interval_ms), |storage| {
        drop(storage.partitions.checkpoint())
    });
    scrub::start(storage);
    cleaner::start(storage);
}

fn close_idle_files(storage: &Storage) {
    // All log directories share one cache.
    if let Some(dir) = storage.partitions.dirs().first() {
        dir.files().close_idle();
    }
}

/// Flushes the partitions that are due.
#[inline(never)] // tests/ci/cost counts its calls
fn flush(storage: &Storage) {
    let due = take_due(&storage.partitions.dirty);
    for dir in storage.partitions.dirs() {
        let here = || due.iter().filter(|partition| partition.is_in(dir));
        if here().count() >= SYNC_WHOLE_DIR_AT {
            flush_all(dir, here());
        } else {
            // Taking the directory offline has logged the error.
            here().for_each(|partition| drop(partition.flush_now()));
        }
    }
}

/// Flushes many partitions with one sync of their directory.
fn flush_all<'a>(dir: &LogDir, partitions: impl Iterator<Item = &'a Arc<Partition>>) {
    let points: Vec<_> = partitions
        .filter_map(|partition| partition.flush_point().map(|point| (partition, point)))
        .collect();
    match dir.sync() {
        Ok(()) => points.iter().for_each(|(partition, point)| partition.flushed_by_syncfs(point)),
        Err(error) => points.iter().for_each(|(partition, _)| partition.fail(&error)),
    }
}

/// Removes from the dirty list the partitions that are due, and those that a group commit has
/// flushed or whose disk failed. Returns the partitions to flush.
fn take_due(dirty: &Mutex<Vec<Arc<Partition>>>) -> Vec<Arc<Partition>> {
    let mut due = std::mem::take(&mut *dirty.lock());
    let mut rest = Vec::new();
    due.retain(|partition| {
        partition.unlist();
        let Some(waited) = partition.dirty_ms() else { return false };
        let log = partition.log();
        // A roll leaves the old segment to the next flush, even if `flush.ms` asks for no flush.
        let is_due = waited >= log.config().flush_ms || log.has_unflushed_seal();
        let offline = log.is_offline();
        drop(log);
        if !is_due && !offline && partition.list() {
            rest.push(partition.clone());
        }
        is_due && !offline
    });
    dirty.lock().append(&mut rest);
    due
}

/// Removes deleted files whose delay has passed.
fn remove_deleted(storage: &Storage) {
    let now = storage.now();
    retention::drop_trimmed_segments(storage);
    storage.partitions.empty_trash(now);
    storage.partitions.remove_deleted_folders(now.0);
    for dir in storage.partitions.dirs() {
        let pending = std::mem::take(&mut *dir.metrics().pending_deletes.lock());
        for partition in pending.iter().filter_map(|id| storage.partitions.online_one(id)) {
            let mut log = partition.log();
            if partition.is_deleted() {
                continue;
            }
            // On a full disk, deleted files are removed without the delay.
            let due = if partition.dir().is_full() { Millis(i64::MAX) } else { now };
            let removed = log.delete_pending_files(due);
            if log.has_pending_deletes() {
                dir.metrics().pending_deletes.lock().insert(partition.id.clone());
            }
            drop(log);
            if let Err(error) = removed {
                tracing::error!(partition = %partition.id, error = %with_causes(&error), "cannot remove deleted segments");
            }
        }
    }
}

fn retain(storage: &Storage) {
    let now = storage.now();
    let idle_since = now.0.saturating_sub(storage.effective_config().producer_id_expiration_ms);
    for partition in storage.partitions.online() {
        partition.log().expire_producers(idle_since);
    }
    // The cleaners enforce the retention of compacted topics, more often.
    // Each tiered replica has a task for it.
    let has_other_task = |config: &TopicConfig| {
        config.tiering.enable || config.compact && storage.config.cleaner_enable
    };
    retention::enforce(storage, |config| !has_other_task(config));
}

fn refill_reserves(storage: &Storage) {
    let dirs = storage.partitions.dirs().iter().filter(|dir| !dir.is_offline());
    dirs.for_each(|dir| dir.reserve().keep());
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::local::tests::{append_one, open};
    use klog_config::TopicConfig;

    #[test]
    fn partition_is_listed_once_between_flushes() {
        let folder = tempfile::tempdir().unwrap();
        let partition = open(folder.path());
        let dirty = Mutex::new(Vec::new());
        for _ in 0..3 {
            if partition.mark_dirty() {
                dirty.lock().push(partition.clone());
            }
            partition.flush_now().unwrap();
        }
        assert_eq!(dirty.lock().len(), 1);
        assert!(take_due(&dirty).is_empty() && dirty.lock().is_empty(), "the partition is clean");
        assert!(partition.mark_dirty(), "the partition was removed from the list");
        dirty.lock().push(partition.clone());
        assert!(take_due(&dirty).is_empty(), "flush.ms has not passed");
        assert_eq!(dirty.lock().len(), 1, "the partition stays on the list");
        assert!(!partition.mark_dirty());
    }

    #[test]
    fn rolled_segment_is_flushed_even_without_flush_ms() {
        let folder = tempfile::tempdir().unwrap();
        let partition = open(folder.path());
        let never = TopicConfig { flush_ms: i64::MAX, ..TopicConfig::default() };
        partition.log().set_config(never.into());
        append_one(&mut partition.log());
        let dirty = Mutex::new(Vec::new());
        let is_due = || {
            if partition.mark_dirty() {
                dirty.lock().push(partition.clone());
            }
            !take_due(&dirty).is_empty()
        };
        assert!(!is_due());
        partition.log().roll().unwrap();
        append_one(&mut partition.log());
        assert!(is_due());
        partition.flush_now().unwrap();
        assert!(!is_due());
    }
}
