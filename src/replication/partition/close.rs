//! A clean stop: flushes and closes all logs, and marks the log directories as cleanly stopped.

use std::sync::Arc;

use super::local::Partition;
use super::storage::Storage;
use super::upkeep::SYNC_WHOLE_DIR_AT;
use klog_base::with_causes;
use klog_config::Topology;
use klog_log::{Log, LogDir, StorageError};
use klog_quorum::ControllerStore;

/// Closes all logs and the metadata store. Blocking.
///
/// # Errors
/// The disk failed; the next start recovers.
pub fn close(
    storage: &Storage,
    store: Option<&ControllerStore>,
    hands_over: bool,
) -> Result<(), StorageError> {
    let opened = storage.partitions.opened();
    let is_closed = |dir: &Arc<LogDir>| {
        let here = opened.iter().filter(|partition| partition.is_in(dir));
        let are_copies_closed = close_futures(storage, dir);
        close_dir(dir, &here.filter(|it| !it.log().is_offline()).collect::<Vec<_>>())
            && are_copies_closed
    };
    let closed: Vec<&Arc<LogDir>> =
        storage.partitions.dirs().iter().filter(|dir| is_closed(dir)).collect();
    match store {
        Some(store) if hands_over => store.stop(),
        Some(store) => store.stop_with_cluster(),
        None => {}
    }
    // Deleted partitions have no readers left, and Kafka would complain about their missing
    // indexes.
    storage.partitions.remove_deleted_folders(i64::MAX);
    let image = storage.image();
    let own = image.brokers().find(|broker| broker.broker_id == storage.config.node_id);
    let epoch = own.map_or(-1, |broker| broker.broker_epoch);
    if matches!(storage.config.topology(), Topology::Combined | Topology::BrokerOnly) {
        storage.partitions.checkpoint_high_watermarks(&*storage.os.disk);
    }
    // Only directories that are online and have new checkpoints count as cleanly stopped.
    let written = storage.partitions.checkpoint();
    let clean = written.iter().filter(|dir| closed.iter().any(|closed| Arc::ptr_eq(closed, dir)));
    for dir in clean {
        match dir.write_clean_shutdown(epoch) {
            Err(error) if error.is_no_room() => log_full(dir, &error),
            done => done?,
        }
    }
    Ok(())
}

/// Closes the copies of partitions that are being moved to a directory. Returns whether all of them
/// were closed.
fn close_futures(storage: &Storage, dir: &Arc<LogDir>) -> bool {
    let futures = storage.partitions.futures().into_iter();
    let here = futures.filter(|(_, future)| Arc::ptr_eq(&future.dir, dir));
    let closed = here.map(|(_, future)| {
        future.with_log(|log| if log.is_offline() { Ok(()) } else { log.close() }).transpose()
    });
    let failed = closed.filter_map(Result::err);
    failed.inspect(|error| tracing::warn!(error = %with_causes(error), "cannot close the copy of a partition")).count() == 0
}

/// Closes the logs of a directory. Returns whether all of them were closed.
fn close_dir(dir: &LogDir, partitions: &[&Arc<Partition>]) -> bool {
    let closed = match partitions.len() < SYNC_WHOLE_DIR_AT {
        true => for_each_log(partitions, Log::close),
        false => close_many(dir, partitions),
    };
    match closed {
        Ok(()) => return true,
        // Nothing is damaged: the next start recovers the unflushed part.
        Err(error) if error.is_no_room() => log_full(dir, &error),
        Err(error) => dir.fail(&error),
    }
    false
}

/// Closes many logs with two syncs of the file system, instead of five for each log.
fn close_many(dir: &LogDir, partitions: &[&Arc<Partition>]) -> Result<(), StorageError> {
    let written = for_each_log(partitions, Log::close_unsynced);
    dir.sync()?;
    written?;
    for_each_log(partitions, Log::name_snapshot)?;
    dir.sync()
}

/// Applies one step to all logs. A full disk does not keep the step from the other logs; a failed
/// disk does.
fn for_each_log(
    partitions: &[&Arc<Partition>],
    step: impl Fn(&mut Log) -> Result<(), StorageError>,
) -> Result<(), StorageError> {
    let mut full = Ok(());
    for partition in partitions {
        match step(&mut partition.log()) {
            Err(error) if error.is_no_room() => full = Err(error),
            done => done?,
        }
    }
    full
}

fn log_full(dir: &LogDir, error: &StorageError) {
    let (folder, error) = (dir.folder().display(), with_causes(error));
    tracing::warn!(%folder, error, "the disk is full, so this log directory was not stopped cleanly; the next start recovers it");
}
