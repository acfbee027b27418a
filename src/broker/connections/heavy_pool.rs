//! A small thread pool for requests that keep a processor busy for long, so that small requests
//! always find a free thread. Its threads run at a lower priority: where processors are short, the
//! system prefers the threads that serve small requests.

use std::sync::Arc;

use tokio::sync::Semaphore;

use klog_base::Gauge;
use klog_os::LowPriorityPool;

/// The thread pool for heavy requests.
#[derive(Debug)]
pub struct HeavyPool {
    permits: Arc<Semaphore>,
    threads: u32,
    pool: LowPriorityPool,
    waiting: Gauge,
}

/// The jobs of a [`HeavyPool`] at one moment.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct PoolLoad {
    /// Jobs that a thread works on.
    pub running: usize,
    /// Jobs that wait for a thread.
    pub waiting: i64,
}

impl HeavyPool {
    /// A pool with one thread fewer than there are processors, and at least one. Threads start on
    /// demand.
    pub fn new() -> HeavyPool {
        let processors = klog_os::thread::processors();
        let threads = u32::try_from(processors - 1).unwrap_or(1).max(1);
        let permits = Arc::new(Semaphore::new(threads as usize));
        let pool = LowPriorityPool::new("heavy", 0, threads as usize)
            .expect("a pool without workers needs nothing from the system");
        HeavyPool { permits, threads, pool, waiting: Gauge::default() }
    }

    /// The number of running and waiting jobs.
    pub fn load(&self) -> PoolLoad {
        let running = (self.threads as usize).saturating_sub(self.permits.available_permits());
        PoolLoad { running, waiting: self.waiting.get() }
    }

    /// Runs `job` on a thread of the pool. A job that has started runs to its end, even if the
    /// caller stops waiting. Returns `None` once the broker has stopped.
    pub async fn run<T: Send + 'static>(
        &self,
        job: impl FnOnce() -> T + Send + 'static,
    ) -> Option<T> {
        let permit = {
            let _waiting = WaitingGuard::new(&self.waiting);
            self.permits.clone().acquire_owned().await.ok()?
        };
        let run = move || {
            let _permit = permit;
            job()
        };
        let running = {
            let _entered = self.pool.handle().enter();
            klog_os::blocking(run)
        };
        match running.await {
            Ok(done) => Some(done),
            Err(error) if error.is_panic() => std::panic::resume_unwind(error.into_panic()),
            Err(_) => None,
        }
    }

    /// Waits for running jobs, and starts no more.
    pub async fn stop(&self) {
        let _all = self.permits.acquire_many(self.threads).await;
        self.permits.close();
    }
}

/// Counts a job as waiting until dropped, also if the caller gives up.
struct WaitingGuard<'a>(&'a Gauge);

impl WaitingGuard<'_> {
    fn new(waiting: &Gauge) -> WaitingGuard<'_> {
        waiting.up();
        WaitingGuard(waiting)
    }
}

impl Drop for WaitingGuard<'_> {
    fn drop(&mut self) {
        self.0.down();
    }
}
