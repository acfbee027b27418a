//! The background tasks of a node. They end together, and the node can wait for their end.

use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

/// A set of tasks. Cheap to clone.
#[derive(Clone, Debug, Default)]
pub struct Tasks {
    stopping: CancellationToken,
    running: TaskTracker,
}

impl Tasks {
    /// Runs a task until it ends or the node stops. It may be dropped at any `.await`.
    pub fn spawn(&self, task: impl Future<Output = ()> + Send + 'static) {
        self.spawn_boxed(Box::pin(task));
    }

    /// tokio's code for a task is compiled once for each type of future.
    fn spawn_boxed(&self, task: Pin<Box<dyn Future<Output = ()> + Send>>) {
        self.running.spawn(self.stopping.clone().run_until_cancelled_owned(task));
    }

    /// Runs `work` on the blocking pool, to its end even if the caller stops waiting. `None` after
    /// a panic, which is logged.
    pub fn blocking<T: Send + 'static, W: FnOnce() -> T + Send + 'static>(
        &self,
        work: W,
    ) -> impl Future<Output = Option<T>> + use<T, W> {
        let result = Arc::new(Mutex::new(None));
        let slot = result.clone();
        let task = self.spawn_blocking(Box::new(move || {
            let value = work();
            *slot.lock() = Some(value);
        }));
        async move {
            task.await;
            result.lock().take()
        }
    }

    fn spawn_blocking(
        &self,
        work: Box<dyn FnOnce() + Send>,
    ) -> Pin<Box<dyn Future<Output = ()> + Send>> {
        let task = self.running.spawn_blocking(work);
        Box::pin(async {
            if let Err(error) = task.await {
                tracing::error!(%error, "bug: a task failed");
            }
        })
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
        self.stopping.cancel();
        self.running.close();
    }

    pub fn is_stopping(&self) -> bool {
        self.stopping.is_cancelled()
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
