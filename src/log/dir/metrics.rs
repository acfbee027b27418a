//! Durations of fsyncs in a log directory.

use klog_base::{Durations, HashSet, TopicPartition};
use klog_os::Instant;
use klog_os::sync::Mutex;

#[derive(Debug, Default)]
pub struct DirMetrics {
    /// Each makes one log, or many at once, durable up to its end.
    pub flushes: Durations,
    /// Single system calls within flushes and rolls: fdatasync of a segment, fsync of a folder,
    /// syncfs.
    pub syncs: Durations,
    /// Logs with renamed files that are not removed yet.
    pub pending_deletes: Mutex<HashSet<TopicPartition>>,
}

impl DirMetrics {
    /// Runs one sync, and records its duration unless it fails.
    pub(crate) fn sync<E>(&self, sync: impl FnOnce() -> Result<(), E>) -> Result<(), E> {
        timed(&self.syncs, sync)
    }

    /// Runs a flush, and records its duration unless it fails.
    pub(crate) fn flush<E>(&self, flush: impl FnOnce() -> Result<(), E>) -> Result<(), E> {
        timed(&self.flushes, flush)
    }
}

fn timed<E>(durations: &Durations, work: impl FnOnce() -> Result<(), E>) -> Result<(), E> {
    let begun = Instant::now();
    work().inspect(|()| durations.note(begun.elapsed()))
}
