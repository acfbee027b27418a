//! Group commit: one flush serves all waiting requests, and the next one starts at once for those
//! that arrived meanwhile.

use std::pin::pin;
use std::sync::atomic::{AtomicBool, AtomicI64, AtomicU64, Ordering};

use tokio::sync::Notify;

use klog_base::Offset;

/// The durable end of a log, and the requests that wait for more.
#[derive(Debug)]
pub(crate) struct FlushBatcher {
    durable: AtomicI64,
    /// The highest offset that a request waits for.
    wanted: AtomicI64,
    /// Whether a flush runs or is about to.
    running: AtomicBool,
    /// The number of flushes that have started.
    started: AtomicU64,
    /// The number of the last finished flush.
    finished: AtomicU64,
    done: Notify,
}

impl FlushBatcher {
    /// Starts with a log that is on disk up to `durable`.
    pub(crate) fn new(durable: Offset) -> FlushBatcher {
        FlushBatcher {
            durable: AtomicI64::new(durable.get()),
            wanted: AtomicI64::new(durable.get()),
            running: AtomicBool::new(false),
            started: AtomicU64::new(0),
            finished: AtomicU64::new(0),
            done: Notify::new(),
        }
    }

    /// Notes that the log is on disk up to `up_to`.
    pub(crate) fn note(&self, up_to: Offset) {
        self.durable.fetch_max(up_to.get(), Ordering::SeqCst);
    }

    /// Notes that a truncation has left the log on disk up to `up_to` only.
    pub(crate) fn truncated(&self, up_to: Offset) {
        self.durable.fetch_min(up_to.get(), Ordering::SeqCst);
    }

    /// Waits until the log is on disk up to `up_to`. The records must be in the log already.
    /// Returns false if a flush did not get that far. `start_flush` has to make another thread call
    /// [`FlushBatcher::run`].
    pub(crate) async fn wait(&self, up_to: Offset, start_flush: impl Fn()) -> bool {
        self.wanted.fetch_max(up_to.get(), Ordering::SeqCst);
        // These flushes may have started before the append.
        let earlier = self.started.load(Ordering::SeqCst);
        loop {
            let mut done = pin!(self.done.notified());
            // From here on, the end of a flush is not missed.
            done.as_mut().enable();
            let was_flushed = self.finished.load(Ordering::SeqCst) > earlier;
            if self.durable.load(Ordering::SeqCst) >= up_to.get() {
                return true;
            }
            if was_flushed {
                return false;
            }
            if !self.running.swap(true, Ordering::SeqCst) {
                start_flush();
            }
            done.await;
        }
    }

    /// Flushes as long as requests wait. Blocking. `flush` flushes the log and calls
    /// [`FlushBatcher::note`].
    pub(crate) fn run(&self, flush: impl Fn()) {
        loop {
            let before = self.durable.load(Ordering::SeqCst);
            let running =
                Flush { commit: self, number: self.started.fetch_add(1, Ordering::SeqCst) + 1 };
            flush();
            drop(running);
            let durable = self.durable.load(Ordering::SeqCst);
            // A flush without progress: the log was deleted, or its disk failed.
            let is_done = durable == before || self.wanted.load(Ordering::SeqCst) <= durable;
            if is_done || self.running.swap(true, Ordering::SeqCst) {
                return;
            }
        }
    }
}

/// A running flush. Its end wakes all waiting requests, also after a panic.
struct Flush<'a> {
    commit: &'a FlushBatcher,
    number: u64,
}

impl Drop for Flush<'_> {
    fn drop(&mut self) {
        self.commit.finished.fetch_max(self.number, Ordering::SeqCst);
        self.commit.running.store(false, Ordering::SeqCst);
        self.commit.done.notify_waiters();
    }
}

#[cfg(test)]
#[path = "flush_batcher_tests.rs"]
mod tests;
