//! Runs work that waits for a disk or computes for long, without holding up async tasks.

use std::sync::Arc;

use parking_lot::Mutex;
use tokio::runtime::{Handle, RuntimeFlavor};
use tokio::task::{JoinError, JoinHandle};
use tokio_util::task::TaskTracker;

use crate::event_loops::aside;
use crate::host::simulated;
use crate::spawn::result_of;
use crate::thread::start_simulated;

/// Starts `work` on the blocking pool. It runs to its end even if the caller stops waiting. A node
/// that stops waits only for the work of [`Tasks::blocking`](crate::Tasks::blocking).
///
/// # Errors
/// `work` has panicked, or the runtime has ended.
pub fn blocking<T: Send + 'static, W: FnOnce() -> T + Send + 'static>(
    work: W,
) -> impl Future<Output = Result<T, JoinError>> + use<T, W> {
    start(None, work)
}

pub(crate) fn start<T: Send + 'static, W: FnOnce() -> T + Send + 'static>(
    tracker: Option<&TaskTracker>,
    work: W,
) -> impl Future<Output = Result<T, JoinError>> + use<T, W> {
    let result = Arc::new(Mutex::new(None));
    let slot = result.clone();
    let boxed = Box::new(move || {
        let value = work();
        *slot.lock() = Some(value);
    });
    let task = spawn(tracker, boxed);
    async move { task.await.map(|()| result.lock().take().expect("the work has run")) }
}

/// tokio's code for a task is compiled once for each type of work.
fn spawn(tracker: Option<&TaskTracker>, work: Box<dyn FnOnce() + Send>) -> JoinHandle<()> {
    if let Some(host) = simulated() {
        let tracked = tracker.map(TaskTracker::token);
        let work = move || {
            work();
            drop(tracked);
        };
        return tokio::spawn(result_of(start_simulated(host, Box::new(work))));
    }
    match tracker {
        Some(tracker) => tracker.spawn_blocking(work),
        None => tokio::task::spawn_blocking(work),
    }
}

/// Runs `work`, which may borrow, on this thread. Another thread takes over its tasks meanwhile, if
/// the runtime has several.
pub fn in_place<T>(work: impl FnOnce() -> T) -> T {
    match Handle::try_current().map(|handle| handle.runtime_flavor()) {
        Ok(RuntimeFlavor::MultiThread) => tokio::task::block_in_place(work),
        _ if simulated().is_some() => aside(work),
        _ => work(),
    }
}
