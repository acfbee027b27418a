//! Moves replicas between the log directories of this broker while they are served (KIP-113).
//!
//! 1. A future log, `T-P.<uuid>-future`, follows the partition's log as a follower follows its leader.
//! 2. Once it has all records, the broker reports the new directory to the controller.
//! 3. When the metadata name the new directory, the future log takes the place of the old one, under
//!    the partition's lock. The old folder is deleted like that of a deleted topic.
//!
//! A stop at any step loses nothing: the next start continues the copy. If it finds no log beside
//! the copy, the copy is complete and becomes the log.

mod copy;

use std::sync::Arc;
use std::time::Duration;

use tokio::sync::Semaphore;
use tokio::time::Instant;

use self::copy::{Copied, CopyError, copy};
use super::future_log::FutureLog;
use super::local::Partition;
use super::storage::Storage;
use klog_base::with_causes;
use klog_os::sync::Mutex;

/// The most bytes that are copied in one step.
const CHUNK: usize = 1 << 20;
/// The pause after a failure, for instance on a full disk.
const RETRY: Duration = Duration::from_secs(5);
/// The longest wait for new metadata. The copy continues to follow the log meanwhile.
const FOLLOW: Duration = Duration::from_millis(100);
/// The time after which the directory is reported again.
const REPORT_AGAIN: Duration = Duration::from_secs(10);

/// The limits that all moves share.
#[derive(Debug)]
pub struct MoveLimits {
    /// Moves that may copy at the same time.
    permits: Semaphore,
    /// When the rate limit allows the next bytes.
    free_at: Mutex<Instant>,
}

impl MoveLimits {
    /// As many partitions move at the same time as there are log directories, as in Kafka.
    pub fn new(dirs: usize) -> MoveLimits {
        MoveLimits { permits: Semaphore::new(dirs.max(1)), free_at: Mutex::new(Instant::now()) }
    }

    /// Waits until more bytes may be copied, after these.
    async fn pace(&self, bytes: u64, bytes_per_second: i64) {
        if bytes_per_second == i64::MAX {
            return;
        }
        let takes = Duration::from_secs_f64(bytes as f64 / bytes_per_second.max(1) as f64);
        let free_at = {
            let mut free_at = self.free_at.lock();
            *free_at = (*free_at).max(Instant::now()) + takes;
            *free_at
        };
        tokio::time::sleep_until(free_at).await;
    }
}

/// Continues the moves that the last stop interrupted. Blocking.
pub fn resume(storage: &Arc<Storage>) {
    for (partition, future) in storage.partitions.resume_moves() {
        start(storage, partition, future);
    }
}

/// Copies a partition to its future log, and then replaces the log.
pub fn start(storage: &Arc<Storage>, partition: Arc<Partition>, future: Arc<FutureLog>) {
    let shared = storage.clone();
    storage.tasks.spawn(async move {
        future.cancelled.run_until_cancelled(run(&shared, &partition, &future)).await;
    });
}

async fn run(storage: &Arc<Storage>, partition: &Arc<Partition>, future: &Arc<FutureLog>) {
    let Ok(_permit) = storage.move_limits.permits.acquire().await else { return };
    let to = future.dir.folder().display();
    tracing::info!(partition = %partition.id, %to, "moving a partition to another log directory");
    let (mut reported, mut is_failing) = (None::<Instant>, false);
    loop {
        let rate = storage.effective_config().move_bytes_per_second;
        let chunk = CHUNK.min(usize::try_from(rate).unwrap_or(CHUNK));
        let error = match run_step(storage, partition, future, move |storage, partition, future| {
            copy(partition, future, chunk, storage.now())
        })
        .await
        {
            Ok(Copied::Some(bytes)) => {
                is_failing = false;
                storage.move_limits.pace(bytes, rate).await;
                continue;
            }
            Ok(Copied::All)
                if !storage.partitions.is_move_recorded(partition, future, &storage.image()) =>
            {
                if reported.is_none_or(|at| at.elapsed() > REPORT_AGAIN) {
                    storage.partitions.report_move(partition, future);
                    reported = Some(Instant::now());
                }
                let mut changes = storage.store.changes();
                let _ = tokio::time::timeout(FOLLOW, changes.changed()).await;
                continue;
            }
            Ok(Copied::All) => match run_step(storage, partition, future, finish).await {
                Ok(true) => {
                    tracing::info!(partition = %partition.id, %to, "moved a partition to another log directory");
                    return;
                }
                Ok(false) => continue,
                Err(error) => error,
            },
            Err(error) => error,
        };
        let CopyError::Retry(error) = error else {
            // A disk has failed. The next start continues.
            partition.future.lock().take_if(|known| Arc::ptr_eq(known, future));
            return;
        };
        if !is_failing {
            tracing::warn!(partition = %partition.id, %to, error, "cannot move a partition to another log directory; retrying");
        }
        is_failing = true;
        tokio::time::sleep(RETRY).await;
    }
}

/// Replaces the log, if the copy still has all records.
fn finish(
    storage: &Storage,
    partition: &Arc<Partition>,
    future: &FutureLog,
) -> Result<bool, CopyError> {
    // Records that were deleted before stay deleted after a crash.
    let start = partition.log().start();
    if !future.has_stored(start) {
        storage.partitions.checkpoint();
    }
    let done = storage.partitions.finish_move(partition, future, storage.now().0);
    if matches!(done, Ok(true)) {
        storage.partitions.mark_dirty(partition);
        storage.partitions.checkpoint();
    }
    done.map_err(|error| CopyError::Retry(with_causes(&error)))
}

/// Runs a step on the blocking pool.
async fn run_step<T: Send + 'static>(
    storage: &Arc<Storage>,
    partition: &Arc<Partition>,
    future: &Arc<FutureLog>,
    step: impl FnOnce(&Storage, &Arc<Partition>, &FutureLog) -> Result<T, CopyError> + Send + 'static,
) -> Result<T, CopyError> {
    let (shared, partition, future) = (storage.clone(), partition.clone(), future.clone());
    let done = storage.tasks.blocking(move || step(&shared, &partition, &future)).await;
    done.unwrap_or(Err(CopyError::Over))
}
