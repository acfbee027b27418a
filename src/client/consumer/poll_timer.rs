//! A timer for waits that are usually cancelled early.

use std::pin::Pin;

use tokio::time::{Instant, Sleep, sleep_until};

use klog_os::sync::Mutex;

/// A timer for all waits of a consumer. Setting a timer to an earlier time than all others costs
/// a system call, which wakes the runtime's timer thread. So this timer keeps the deadline of an
/// earlier wait, and is only set again after it has fired.
#[derive(Debug, Default)]
pub(super) struct PollTimer {
    timer: Mutex<Option<Pin<Box<Sleep>>>>,
}

impl PollTimer {
    /// Waits until `at`. Cancel-safe. A second concurrent wait gets a timer of its own.
    pub(super) async fn until(&self, at: Instant) {
        let timer = self.timer.lock().take().filter(|timer| timer.deadline() <= at);
        let mut lent =
            BorrowedTimer { owner: self, timer: timer.or_else(|| Some(Box::pin(sleep_until(at)))) };
        while let Some(timer) = &mut lent.timer {
            timer.as_mut().await;
            if Instant::now() >= at {
                return;
            }
            timer.as_mut().reset(at);
        }
    }
}

/// Returns the timer to its owner when dropped.
struct BorrowedTimer<'a> {
    owner: &'a PollTimer,
    timer: Option<Pin<Box<Sleep>>>,
}

impl Drop for BorrowedTimer<'_> {
    fn drop(&mut self) {
        *self.owner.timer.lock() = self.timer.take();
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use tokio::time::timeout;

    use super::*;

    #[tokio::test]
    async fn wait_ignores_the_deadline_of_the_wait_before() {
        let poll_timer = PollTimer::default();
        let (moment, long) = (Duration::from_millis(1), Duration::from_secs(3600));
        let begin = Instant::now();
        let given_up = poll_timer.until(begin + 20 * moment);
        assert!(timeout(moment, given_up).await.is_err());
        // The earlier wait's deadline comes first.
        poll_timer.until(begin + 60 * moment).await;
        assert!(begin.elapsed() >= 60 * moment);
        let given_up = poll_timer.until(begin + long);
        assert!(timeout(moment, given_up).await.is_err());
        let soon = poll_timer.until(Instant::now() + 5 * moment);
        assert!(
            timeout(Duration::from_secs(60), soon).await.is_ok(),
            "the earlier deadline applies"
        );
    }
}
