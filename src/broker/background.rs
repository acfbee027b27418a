//! Periodic tasks: flush, delete, checkpoint.

use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;

use super::cleaner;
use super::dynamic_config::effective_config;
use super::handlers::common::tokens;
use super::listener_tls;
use super::node::Node;
use super::partition::Partition;
use super::retention;
use super::scrub;
use crate::base::{Millis, with_causes};
use crate::log::LogDir;

/// Interval of looking for records that have waited for `flush.ms`.
const FLUSH_TICK: Duration = Duration::from_millis(100);
/// Interval of looking for deleted files whose `file.delete.delay.ms` has passed.
const DELETE_TICK: Duration = Duration::from_secs(1);

/// Interval of refilling the disk reserve of log directories, in case it was used.
const RESERVE_TICK: Duration = Duration::from_secs(10);

/// Interval of closing the segment files that were not used during the last one.
const IDLE_FILES_TICK: Duration = Duration::from_secs(10);

/// Interval of looking for renewed certificates.
const CERTIFICATES_TICK: Duration = Duration::from_secs(10);

/// The number of partitions from which on their directory is synced as a whole.
pub const SYNC_WHOLE_DIR_AT: usize = 64;

/// Starts the tasks. They end when the broker stops.
pub fn start(node: &Arc<Node>) {
    every(node, FLUSH_TICK, flush);
    every(node, DELETE_TICK, remove_deleted);
    let first = node.clone();
    tokio::task::spawn_blocking(move || refill_reserves(&first));
    every(node, RESERVE_TICK, refill_reserves);
    every(node, IDLE_FILES_TICK, close_idle_files);
    every(node, millis(node.config.retention_check_interval_ms), retain);
    every(node, millis(node.config.checkpoint_interval_ms), checkpoint);
    every(node, millis(node.config.offsets_check_interval_ms), |node| node.groups.expire());
    every(node, millis(node.config.transaction_remove_interval_ms), |node| {
        node.transactions.delete_expired_ids();
    });
    tokio::spawn(node.groups.clone().run(node.stopping.clone()));
    tokio::spawn(node.transactions.clone().run(node.stopping.clone()));
    for issuer in node.sasl.iter().filter_map(|(_, sasl)| sasl.issuer.clone()) {
        tokio::spawn(issuer.run(node.stopping.clone()));
    }
    if !node.secured_listeners.is_empty() {
        every(node, CERTIFICATES_TICK, listener_tls::reload);
        every(node, Duration::from_secs(86_400), listener_tls::report_expiry);
    }
    if node.config.token_secret.is_some() {
        every(node, millis(node.config.token_check_ms), delete_expired_tokens);
    }
    scrub::start(node);
    cleaner::start(node);
}

fn millis(count: i64) -> Duration {
    Duration::from_millis(u64::try_from(count).unwrap_or(u64::MAX))
}

fn delete_expired_tokens(node: &Arc<Node>) {
    let node = node.clone();
    tokio::spawn(async move { tokens::delete_expired(&node).await });
}

fn close_idle_files(node: &Arc<Node>) {
    // All log directories share one cache.
    if let Some(dir) = node.partitions.dirs().first() {
        dir.files().close_idle();
    }
}

fn every(node: &Arc<Node>, period: Duration, work: fn(&Arc<Node>)) {
    let node = node.clone();
    tokio::spawn(async move {
        loop {
            tokio::select! {
                () = node.stopping.cancelled() => return,
                () = tokio::time::sleep(period) => {}
            }
            let worker = node.clone();
            if let Err(error) = tokio::task::spawn_blocking(move || work(&worker)).await {
                tracing::error!(%error, "bug: a background task panicked");
            }
        }
    });
}

/// Flushes the partitions that are due.
fn flush(node: &Arc<Node>) {
    let due = take_due(&node.partitions.dirty);
    for dir in node.partitions.dirs() {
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

/// Removes deleted files whose delay has passed, then retries partitions that could not be opened
/// on a full disk.
fn remove_deleted(node: &Arc<Node>) {
    let now = node.now();
    node.partitions.remove_deleted_folders(now.0);
    for dir in node.partitions.dirs() {
        let pending = std::mem::take(&mut *dir.metrics().pending_deletes.lock());
        for partition in pending.iter().filter_map(|id| node.partitions.online_one(id)) {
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
    if node.partitions.has_disk_full_partitions() {
        node.apply_metadata_now();
    }
}

fn retain(node: &Arc<Node>) {
    let now = node.now();
    let idle_since = now
        .0
        .saturating_sub(effective_config(&node.config, &node.image()).producer_id_expiration_ms);
    for partition in node.partitions.online() {
        partition.log().expire_producers(idle_since);
    }
    // The cleaners enforce the retention of compacted topics, more often.
    retention::enforce(node, |config| !(config.compact && node.config.cleaner_enable));
}

fn refill_reserves(node: &Arc<Node>) {
    let dirs = node.partitions.dirs().iter().filter(|dir| !dir.is_offline());
    dirs.for_each(|dir| dir.reserve().keep());
}

fn checkpoint(node: &Arc<Node>) {
    node.partitions.checkpoint();
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::broker::partition::tests::{append_one, open};
    use crate::config::TopicConfig;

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
