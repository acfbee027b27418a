//! Threads of a lower priority, for work that must not delay small requests.

use std::io;

use tokio::runtime::{Builder, Handle, Runtime};

use crate::host::simulated;
use crate::platform::lower_thread_priority;

/// A third of the usual weight, felt only under contention.
const NICE: i32 = 5;

/// A runtime of its own. Threads for blocking work start on demand.
#[derive(Debug)]
pub struct LowPriorityPool {
    /// `None` in a simulation, and while the pool is dropped.
    runtime: Option<Runtime>,
    handle: Handle,
}

impl LowPriorityPool {
    /// Without `workers`, the pool runs only blocking work.
    ///
    /// # Errors
    /// The workers cannot be started.
    pub fn new(name: &str, workers: usize, blocking_threads: usize) -> io::Result<LowPriorityPool> {
        if simulated().is_some() {
            return Ok(LowPriorityPool { runtime: None, handle: Handle::current() });
        }
        let mut builder = Builder::new_current_thread();
        if workers > 0 {
            builder = Builder::new_multi_thread();
            builder.worker_threads(workers).enable_all();
        }
        builder.max_blocking_threads(blocking_threads).thread_name(name);
        let runtime = builder.on_thread_start(|| lower_thread_priority(NICE)).build()?;
        Ok(LowPriorityPool { handle: runtime.handle().clone(), runtime: Some(runtime) })
    }

    /// After [`Handle::enter`], new tasks and [`blocking`](fn@crate::blocking) work run in the pool.
    pub fn handle(&self) -> &Handle {
        &self.handle
    }
}

impl Drop for LowPriorityPool {
    /// Leaves running work to itself: a drop may happen where blocking is not allowed.
    fn drop(&mut self) {
        if let Some(runtime) = self.runtime.take() {
            runtime.shutdown_background();
        }
    }
}
