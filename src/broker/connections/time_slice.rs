//! Time slices: how long one connection is served before others get their turn. This is rule 2 in
//! [`klog_os::event_loops`].

use std::future::{Future, poll_fn};
use std::mem::take;
use std::pin::pin;
use std::time::Duration;

use klog_os::Instant;

/// The length of a time slice: a few small requests. A shorter one would cost more in switches than
/// it serves.
const TIME_SLICE: Duration = Duration::from_micros(50);

/// Measures how long a connection has been served without waiting. Requests that are already in the
/// buffer or socket need no waiting, so without time slices a flood of them would hold up all other
/// connections of the thread.
#[derive(Debug)]
pub(crate) struct TimeSlice {
    start: Instant,
    has_waited: bool,
}

impl TimeSlice {
    /// Starts a time slice.
    pub(crate) fn start(now: Instant) -> TimeSlice {
        TimeSlice { start: now, has_waited: false }
    }

    /// Runs `work`. If it has to wait, others are served meanwhile, and the next time slice starts
    /// after the wait.
    pub(crate) async fn run<F: Future>(&mut self, work: F) -> F::Output {
        let mut work = pin!(work);
        poll_fn(|context| {
            let poll = work.as_mut().poll(context);
            self.has_waited |= poll.is_pending();
            poll
        })
        .await
    }

    /// Yields to other connections if the time slice is over.
    pub(crate) async fn yield_if_over(&mut self, now: Instant) {
        if take(&mut self.has_waited) {
            self.start = now;
        } else if now.duration_since(self.start) > TIME_SLICE {
            klog_net::take_turn().await;
            self.start = Instant::now();
        }
    }
}

#[cfg(test)]
mod tests {
    use std::future::pending;

    use super::*;

    fn yields(slice: &mut TimeSlice, now: Instant) -> bool {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_time().build().unwrap();
        runtime.block_on(async {
            tokio::select! { biased; () = slice.yield_if_over(now) => false, () = async {} => true }
        })
    }

    #[test]
    fn busy_connection_yields_after_its_time_slice() {
        let start = Instant::now();
        let mut slice = TimeSlice::start(start);
        assert!(!yields(&mut slice, start + TIME_SLICE));
        assert!(yields(&mut slice, start + TIME_SLICE + Duration::from_nanos(1)));
    }

    #[tokio::test]
    async fn connection_that_waited_gets_a_new_time_slice() {
        let start = Instant::now();
        let mut slice = TimeSlice::start(start);
        slice.run(async {}).await;
        let late = start + 10 * TIME_SLICE;
        tokio::select! { biased; () = slice.run(pending()) => {}, () = async {} => {} }
        tokio::task::spawn_blocking(move || {
            assert!(!yields(&mut slice, late), "the connection waited");
            assert!(!yields(&mut slice, late + TIME_SLICE), "the slice started after the wait");
            assert!(yields(&mut slice, late + 2 * TIME_SLICE));
        })
        .await
        .unwrap();
    }
}
