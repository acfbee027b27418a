//! A view of a cancellation token for a task that runs thousands of times a second: rule 6 in
//! [`event_loops`](crate::event_loops).

use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Poll, Wake, Waker};

use tokio_util::sync::{CancellationToken, WaitForCancellationFutureOwned};

/// Completes once its token is cancelled, and at each poll after that. The token's own future takes
/// two locks at each poll, which all threads share; this one reads a flag.
#[derive(Debug)]
pub struct StopSignal {
    cancelled: Pin<Box<WaitForCancellationFutureOwned>>,
    waiting: Option<Arc<WaitingTask>>,
}

#[derive(Debug)]
struct WaitingTask {
    is_woken: AtomicBool,
    waker: Waker,
}

impl Wake for WaitingTask {
    fn wake(self: Arc<Self>) {
        self.is_woken.store(true, Ordering::Release);
        self.waker.wake_by_ref();
    }
}

impl StopSignal {
    pub fn new(token: CancellationToken) -> StopSignal {
        StopSignal { cancelled: Box::pin(token.cancelled_owned()), waiting: None }
    }
}

impl Future for StopSignal {
    type Output = ();

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<()> {
        if let Some(task) = &self.waiting
            && !task.is_woken.load(Ordering::Acquire)
            && task.waker.will_wake(context.waker())
        {
            return Poll::Pending;
        }
        let task = Arc::new(WaitingTask { is_woken: false.into(), waker: context.waker().clone() });
        let poll = self.cancelled.as_mut().poll(&mut Context::from_waker(&task.clone().into()));
        self.waiting = poll.is_pending().then_some(task);
        poll
    }
}
