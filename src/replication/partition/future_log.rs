//! The future log of a partition, while its move runs.

use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};

use tokio_util::sync::CancellationToken;

use klog_base::{Offset, TopicId};
use klog_log::{Log, LogDir};
use klog_os::sync::{Mutex, MutexGuard};
use klog_replica::FutureReplica;

/// The copy of a partition's log in another log directory.
#[derive(Debug)]
pub struct FutureLog {
    pub dir: Arc<LogDir>,
    /// The id of `dir`.
    pub dir_id: TopicId,
    /// The name of its folder.
    pub folder: String,
    /// `None` once the copy has taken the log's place, or was given up.
    replica: Mutex<Option<FutureReplica>>,
    /// The log start offset that the directory's checkpoint has for the copy.
    stored_start: AtomicI64,
    /// Cancelled when the move is given up.
    pub cancelled: CancellationToken,
}

impl FutureLog {
    pub fn new(dir: Arc<LogDir>, dir_id: TopicId, folder: String, log: Log) -> FutureLog {
        FutureLog {
            dir,
            dir_id,
            folder,
            replica: Mutex::new(Some(FutureReplica::new(log))),
            stored_start: AtomicI64::new(-1),
            cancelled: CancellationToken::new(),
        }
    }

    /// Locks the copy. Take this lock before the one of the partition's replica, never after.
    pub fn replica(&self) -> MutexGuard<'_, Option<FutureReplica>> {
        self.replica.lock()
    }

    /// Runs `work` on the copy's log, unless the move is over.
    pub fn with_log<T>(&self, work: impl FnOnce(&mut Log) -> T) -> Option<T> {
        self.replica().as_mut().map(|replica| work(replica.log()))
    }

    /// Notes that the directory's checkpoint has this log start offset.
    pub(crate) fn start_stored(&self, start: Offset) {
        self.stored_start.store(start.get(), Ordering::Release);
    }

    /// Whether the directory's checkpoint has this log start offset.
    pub(crate) fn has_stored(&self, start: Offset) -> bool {
        self.stored_start.load(Ordering::Acquire) == start.get()
    }
}
