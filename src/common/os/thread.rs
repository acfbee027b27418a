//! Threads and their waits. A simulated thread is a task that may block.

use std::future::{pending, poll_fn};
use std::io;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::task::{Context, Poll, Wake, Waker};
use std::time::{Duration, Instant};

use tokio::sync::oneshot;
use tokio::task::unconstrained;

use crate::deadline::{Deadline, hide_task};
use crate::host::{Host, Place, simulated};

/// The processors that this process may use; at least one.
pub fn processors() -> usize {
    match simulated() {
        None => std::thread::available_parallelism().map_or(1, usize::from),
        Some(host) => host.processors(),
    }
}

/// Ends the process at once, with exit code 1.
pub fn exit_with_error() -> ! {
    match simulated() {
        None => std::process::exit(1),
        Some(host) => host.exit(),
    }
}

/// A thread. It goes on if this value is dropped.
#[derive(Debug)]
pub struct Thread(Running);

#[derive(Debug)]
enum Running {
    Real(std::thread::JoinHandle<()>),
    Simulated(oneshot::Receiver<()>),
}

impl Thread {
    /// # Errors
    /// The system has no thread left.
    pub fn start(name: &str, work: Box<dyn FnOnce() + Send>) -> io::Result<Thread> {
        Ok(Thread(match simulated() {
            None => Running::Real(std::thread::Builder::new().name(name.into()).spawn(work)?),
            Some(host) => Running::Simulated(start_simulated(host, work)),
        }))
    }

    /// Waits for the end of the thread, also after a panic. Blocking.
    pub fn join(self) {
        match self.0 {
            Running::Real(thread) => drop(thread.join()),
            Running::Simulated(ended) => drop(wait(Duration::MAX, ended)),
        }
    }
}

/// The result tells of the end of `work`.
pub(crate) fn start_simulated(
    host: &dyn Host,
    work: Box<dyn FnOnce() + Send>,
) -> oneshot::Receiver<()> {
    let (end, ended) = oneshot::channel();
    let thread = async move {
        work();
        let _ = end.send(()); // the caller may have gone
    };
    host.spawn(Box::pin(thread), Place::Anywhere);
    ended
}

/// Blocks the calling thread.
pub fn sleep(time: Duration) {
    wait(time, pending::<()>());
}

/// Blocks the calling thread until `future`, which needs no runtime, has its result. `None` after
/// `limit`.
pub fn wait<F: Future>(limit: Duration, future: F) -> Option<F::Output> {
    let mut future = pin!(future);
    let mut result = None;
    block(limit, &mut |context| future.as_mut().poll(context).map(|value| result = Some(value)));
    result
}

fn block(limit: Duration, poll: &mut dyn FnMut(&mut Context<'_>) -> Poll<()>) {
    // A task that has used up its turn would wait for its runtime, which it blocks.
    let mut done = unconstrained(poll_fn(poll));
    let mut poll = |context: &mut Context<'_>| Pin::new(&mut done).poll(context);
    if let Some(host) = simulated() {
        let _task = hide_task();
        let mut deadline = Deadline::after(limit);
        return host.block(&mut |context| match poll(context) {
            Poll::Pending => Pin::new(&mut deadline).poll(context),
            ready => ready,
        });
    }
    let started = Instant::now();
    let waker = Waker::from(Arc::new(Unparker(std::thread::current())));
    while poll(&mut Context::from_waker(&waker)).is_pending() {
        let Some(left) = limit.checked_sub(started.elapsed()) else { return };
        std::thread::park_timeout(left);
    }
}

struct Unparker(std::thread::Thread);

impl Wake for Unparker {
    fn wake(self: Arc<Self>) {
        self.0.unpark();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn wait_ends_with_the_result_or_at_its_limit() {
        let (sender, mut receiver) = oneshot::channel();
        assert_eq!(wait(Duration::from_millis(1), &mut receiver), None);
        let thread = Thread::start("sender", Box::new(move || sender.send(7).unwrap())).unwrap();
        assert_eq!(wait(Duration::MAX, receiver), Some(Ok(7)));
        thread.join();
    }
}
