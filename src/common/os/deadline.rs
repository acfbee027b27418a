//! Deadlines that cost no timer until they are near.
//!
//! Almost every request ends long before its deadline. Setting and removing a timer for each takes
//! a lock twice, and often a system call. A task in [`with_alarm`] has one timer, which stays set
//! while later deadlines come and go. In other tasks a deadline has a timer of its own.
//! Rule 4 in [`event_loops`](crate::event_loops) says how to poll a deadline.

use std::cell::Cell;
use std::future::poll_fn;
use std::pin::{Pin, pin};
use std::task::{Context, Poll};
use std::time::Duration;

use tokio::time::{Instant, Sleep, sleep_until};

thread_local! {
    static POLLED: Cell<Option<PolledTask>> = const { Cell::new(None) };
}

/// The task in [`with_alarm`] that this thread is polling.
#[derive(Clone, Copy)]
struct PolledTask {
    /// The address of the task's waker. A future with another waker is not polled at the alarm.
    waker: usize,
    /// The time of the last alarm.
    passed: Instant,
    /// The earliest deadline that the task waits for.
    earliest: Option<Instant>,
}

/// Restores [`POLLED`], also after a panic.
pub(crate) struct OuterTask(Option<PolledTask>);

/// Hides the task that this thread is polling, while it blocks and a simulation runs others.
pub(crate) fn hide_task() -> OuterTask {
    OuterTask(POLLED.take())
}

impl Drop for OuterTask {
    fn drop(&mut self) {
        POLLED.set(self.0);
    }
}

/// Runs a whole task with one timer for all of its deadlines.
pub async fn with_alarm(mut task: Pin<&mut (dyn Future<Output = ()> + Send)>) {
    let (mut passed, mut set_for) = (Instant::now(), None);
    let mut alarm = pin!(sleep_until(passed));
    poll_fn(|context| {
        if set_for.is_some() && alarm.is_elapsed() {
            (passed, set_for) = (Instant::now(), None);
        }
        let waker = context.waker().data().addr();
        let _outer = OuterTask(POLLED.replace(Some(PolledTask { waker, passed, earliest: None })));
        let poll = task.as_mut().poll(context);
        if let Some(earliest) = POLLED.get().and_then(|polled| polled.earliest)
            && set_for.is_none_or(|at| earliest < at)
        {
            set_for = Some(earliest);
            alarm.as_mut().reset(earliest);
            // A task that has used up its turn would leave the timer without a waker.
            if pin!(tokio::task::unconstrained(alarm.as_mut())).poll(context).is_ready() {
                context.waker().wake_by_ref();
            }
        }
        poll
    })
    .await;
}

/// A future that completes at a time.
#[derive(Debug)]
pub struct Deadline {
    at: Instant,
    timer: Option<Pin<Box<Sleep>>>,
}

impl Deadline {
    pub fn at(at: Instant) -> Deadline {
        Deadline { at, timer: None }
    }

    pub fn after(time: Duration) -> Deadline {
        const NEVER: Duration = Duration::from_secs(30 * 365 * 86_400);
        Deadline::at(Instant::now() + time.min(NEVER))
    }
}

impl Future for Deadline {
    type Output = ();

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<()> {
        let at = self.at;
        match POLLED.get().filter(|task| task.waker == context.waker().data().addr()) {
            Some(task) if at <= task.passed => Poll::Ready(()),
            Some(task) => {
                let earliest = Some(task.earliest.map_or(at, |other| other.min(at)));
                POLLED.set(Some(PolledTask { earliest, ..task }));
                Poll::Pending
            }
            None => {
                self.timer.get_or_insert_with(|| Box::pin(sleep_until(at))).as_mut().poll(context)
            }
        }
    }
}

/// The result of `work`; `None` if it has none `time` after its first wait began.
pub fn within<F: Future + Unpin>(
    time: Duration,
    mut work: F,
) -> impl Future<Output = Option<F::Output>> {
    let mut deadline = None;
    poll_fn(move |context| match Pin::new(&mut work).poll(context) {
        Poll::Ready(result) => Poll::Ready(Some(result)),
        Poll::Pending => {
            let deadline = deadline.get_or_insert_with(|| Deadline::after(time));
            Pin::new(deadline).poll(context).map(|()| None)
        }
    })
}

#[cfg(test)]
mod tests {
    use std::future::pending;

    use tokio::task::yield_now;

    use super::*;

    /// Leaves a timer set for `abandoned`, and waits for another deadline.
    async fn wait_after(abandoned: Duration) {
        let time = Duration::from_millis(30);
        within(abandoned, pin!(yield_now())).await;
        let start = Instant::now();
        assert_eq!(within(time, pending::<()>()).await, None);
        assert!((time..Duration::from_secs(30)).contains(&start.elapsed()));
    }

    #[tokio::test]
    async fn deadline_holds_after_an_earlier_or_a_later_one() {
        for abandoned in [0, 5, 60_000].map(Duration::from_millis) {
            with_alarm(pin!(wait_after(abandoned))).await;
            wait_after(abandoned).await;
        }
    }
}
