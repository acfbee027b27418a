//! The background tasks of a node. They end together, and the node can wait for their end.

use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use crate::StopSignal;
use crate::blocking::start;
use crate::event_loops::Seat;

/// A set of tasks. Cheap to clone.
#[derive(Clone, Debug, Default)]
pub struct Tasks {
    stopping: CancellationToken,
    /// The state of `stopping`, without its lock.
    is_stopping: Arc<AtomicBool>,
    running: TaskTracker,
}

impl Tasks {
    /// Runs a task until it ends or the node stops. It may be dropped at any `.await`.
    pub fn spawn(&self, task: impl Future<Output = ()> + Send + 'static) {
        self.spawn_boxed(Box::pin(task));
    }

    /// Like [`Tasks::spawn`], for a task that moves between event loops.
    pub fn spawn_seated<F: Future<Output = ()> + Send + 'static>(
        &self,
        task: impl FnOnce(Seat) -> F,
    ) {
        let stop = StopSignal::new(self.stopping.clone());
        Seat::spawn(|seat| {
            let task = task(seat);
            self.running.track_future(async {
                tokio::select! { biased; () = stop => {}, () = task => {} }
            })
        });
    }

    /// tokio's code for a task is compiled once for each type of future.
    fn spawn_boxed(&self, task: Pin<Box<dyn Future<Output = ()> + Send>>) {
        let stopping = self.stopping.clone();
        crate::spawn(self.running.track_future(async move {
            stopping.run_until_cancelled_owned(task).await;
        }));
    }

    /// Runs `work` on the blocking pool, to its end even if the caller stops waiting. `None` after
    /// a panic, which is logged.
    pub fn blocking<T: Send + 'static, W: FnOnce() -> T + Send + 'static>(
        &self,
        work: W,
    ) -> impl Future<Output = Option<T>> + use<T, W> {
        let done = start(Some(&self.running), work);
        async { done.await.inspect_err(|error| tracing::error!(%error, "bug: a task failed")).ok() }
    }

    /// Runs `work` on the blocking pool again and again, each time after a pause.
    pub fn every(&self, pause: Duration, work: impl Fn() + Send + Sync + 'static) {
        let (tasks, work) = (self.clone(), Arc::new(work));
        self.spawn(async move {
            loop {
                tokio::time::sleep(pause).await;
                let work = work.clone();
                tasks.blocking(move || work()).await;
            }
        });
    }

    pub fn stop(&self) {
        self.is_stopping.store(true, Ordering::Release);
        self.stopping.cancel();
        self.running.close();
    }

    pub fn is_stopping(&self) -> bool {
        self.is_stopping.load(Ordering::Acquire)
    }

    /// Waits for [`Tasks::stop`].
    pub async fn stopping(&self) {
        self.stopping.cancelled().await;
    }

    /// Waits until all tasks have ended after [`Tasks::stop`].
    pub async fn ended(&self) {
        self.running.wait().await;
    }
}
