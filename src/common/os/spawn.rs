//! Starts async tasks. In a simulation, the task belongs to the calling process, and tokio only runs
//! a stand-in that waits for its result.

use std::future::pending;

use tokio::runtime::Handle;
use tokio::sync::oneshot;
use tokio::task::{AbortHandle, JoinError, JoinHandle, JoinSet};

use crate::host::{BoxedFuture, Host, Place, simulated};

/// Starts a task on the current runtime. A node's tasks use [`Tasks`](crate::Tasks).
pub fn spawn<T: Send + 'static>(task: impl Future<Output = T> + Send + 'static) -> JoinHandle<T> {
    tokio::spawn(placed(Box::pin(task)))
}

/// Starts a task on `runtime`.
pub fn spawn_on<T: Send + 'static>(
    runtime: &Handle,
    task: impl Future<Output = T> + Send + 'static,
) -> JoinHandle<T> {
    runtime.spawn(placed(Box::pin(task)))
}

fn placed<T: Send + 'static>(task: BoxedFuture<T>) -> BoxedFuture<T> {
    match simulated() {
        None => task,
        Some(host) => stand_in(host, task),
    }
}

#[cold]
fn stand_in<T: Send + 'static>(host: &dyn Host, task: BoxedFuture<T>) -> BoxedFuture<T> {
    let (mut done, result) = oneshot::channel();
    let until_aborted = async move {
        tokio::select! {
            biased;
            () = done.closed() => {}
            value = task => drop(done.send(value)),
        }
    };
    host.spawn(Box::pin(until_aborted), Place::Anywhere);
    Box::pin(result_of(result))
}

/// Never completes if the process ends first.
pub(crate) async fn result_of<T>(result: oneshot::Receiver<T>) -> T {
    match result.await {
        Ok(value) => value,
        Err(_) => pending().await,
    }
}

/// Tasks that end when the set is dropped. The methods are those of [`JoinSet`].
#[derive(Debug)]
pub struct TaskSet<T>(JoinSet<T>);

impl<T> Default for TaskSet<T> {
    fn default() -> TaskSet<T> {
        TaskSet(JoinSet::new())
    }
}

impl<T: Send + 'static> TaskSet<T> {
    pub fn spawn(&mut self, task: impl Future<Output = T> + Send + 'static) -> AbortHandle {
        self.0.spawn(placed(Box::pin(task)))
    }

    pub async fn join_next(&mut self) -> Option<Result<T, JoinError>> {
        self.0.join_next().await
    }

    pub fn try_join_next(&mut self) -> Option<Result<T, JoinError>> {
        self.0.try_join_next()
    }

    pub async fn join_all(self) -> Vec<T> {
        self.0.join_all().await
    }
}
