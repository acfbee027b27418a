//! The event loops of a process: threads that each own some connections, and steal no work.
//!
//! A loop is a runtime with one worker. The request that appends a record and the fetches that wait
//! for the record usually share a loop, so one thread sends all responses and wakes no other. A
//! task moves to another loop between two requests, when [`balance`] says so.
//!
//! Without [`enable`], as in a program that embeds a broker, tasks stay on their runtime.

mod balance;

use std::cell::Cell;
use std::future::poll_fn;
use std::pin::{Pin, pin};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};
use std::task::Poll;
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use tokio::runtime::{Builder, Handle, Runtime};

use crate::with_alarm;

/// Loads are measured over this time.
const PERIOD: Duration = Duration::from_millis(100);

static LOOPS: OnceLock<Mutex<EventLoops>> = OnceLock::new();

thread_local! {
    static IS_LOOP: Cell<bool> = const { Cell::new(false) };
}

type BoxedTask = Pin<Box<dyn Future<Output = ()> + Send>>;

/// Lets the process use up to `count` loops. Each starts with its first task, and ends with the
/// process.
pub fn enable(count: usize) {
    let (started, loads) = ((0..count).map(|_| None).collect(), vec![0.0; count]);
    LOOPS.get_or_init(|| Mutex::new(EventLoops { started, loads, measured: Instant::now() }));
}

/// Runs `work`, which may wait for a disk or a lock. On a loop, another thread serves the other
/// tasks meanwhile.
pub fn aside<T>(work: impl FnOnce() -> T) -> T {
    fn run(work: &mut dyn FnMut()) {
        if IS_LOOP.get() { tokio::task::block_in_place(work) } else { work() }
    }
    let (mut work, mut result) = (Some(work), None);
    run(&mut || result = work.take().map(|work| work()));
    result.expect("the work has run")
}

struct EventLoops {
    /// Each loop, with the time that it had worked at the last measurement.
    started: Vec<Option<(Runtime, Duration)>>,
    loads: Vec<f32>,
    measured: Instant,
}

impl EventLoops {
    fn measure(&mut self, now: Instant) {
        let period = now.duration_since(self.measured);
        if period < PERIOD {
            return;
        }
        self.measured = now;
        for (started, load) in self.started.iter_mut().zip(&mut self.loads) {
            *load = started.as_mut().map_or(0.0, |(runtime, before)| {
                let worked = runtime.metrics().worker_total_busy_duration(0);
                worked.saturating_sub(std::mem::replace(before, worked)).div_duration_f32(period)
            });
        }
    }

    /// `None` if the system has no descriptors for another loop.
    fn start(&mut self, number: usize) -> Option<Handle> {
        let started = &mut self.started[number];
        if started.is_none() {
            let mut builder = Builder::new_multi_thread();
            builder.worker_threads(1).enable_all().thread_name(format!("loop-{number}"));
            let runtime = builder.on_thread_start(|| IS_LOOP.set(true)).build().ok()?;
            *started = Some((runtime, Duration::ZERO));
        }
        started.as_ref().map(|(runtime, _)| runtime.handle().clone())
    }
}

/// A task's place on a loop.
#[derive(Debug)]
pub struct Seat {
    /// `None` before the first move.
    number: Option<usize>,
    measured: Instant,
    shared: Arc<Shared>,
}

/// The state that a task shares with the future that polls it.
#[derive(Debug, Default)]
struct Shared {
    worked_ns: AtomicU64,
    moves_to: Mutex<Option<Handle>>,
}

impl Seat {
    /// Starts a task on the current runtime, with one timer for its deadlines.
    pub fn spawn<F: Future<Output = ()> + Send + 'static>(task: impl FnOnce(Seat) -> F) {
        let shared = Arc::new(Shared::default());
        let seat = Seat { number: None, measured: Instant::now(), shared: shared.clone() };
        run_on(&Handle::current(), Box::pin(task(seat)), shared);
    }

    /// Moves the task if another loop suits it better. Returns whether it has moved; the caller
    /// then moves its sockets too.
    pub async fn rebalance(&mut self, now: Instant) -> bool {
        let Some(target) = self.better_loop(now) else { return false };
        let mut target = Some(target);
        poll_fn(|_| {
            let Some(target) = target.take() else { return Poll::Ready(true) };
            *self.shared.moves_to.lock() = Some(target);
            Poll::Pending
        })
        .await
    }

    fn better_loop(&mut self, now: Instant) -> Option<Handle> {
        let period = now.duration_since(self.measured);
        if self.number.is_some() && period < PERIOD {
            return None;
        }
        let mut loops = LOOPS.get()?.lock();
        loops.measure(now);
        self.measured = now;
        let worked = Duration::from_nanos(self.shared.worked_ns.swap(0, Ordering::Relaxed));
        let own = worked.div_duration_f32(period.max(PERIOD));
        let to = balance::place(&mut loops.loads, self.number, own);
        let target = if self.number == Some(to) { None } else { loops.start(to) }?;
        self.number = Some(to);
        Some(target)
    }
}

/// Polls a task on one runtime, until it ends or moves.
fn run_on(runtime: &Handle, mut task: BoxedTask, shared: Arc<Shared>) {
    runtime.spawn(async move {
        let mut target = None;
        with_alarm(pin!(poll_fn(|context| {
            let start = Instant::now();
            let poll = task.as_mut().poll(context);
            shared.worked_ns.fetch_add(start.elapsed().as_nanos() as u64, Ordering::Relaxed);
            target = shared.moves_to.lock().take().filter(|_| poll.is_pending());
            if target.is_some() { Poll::Ready(()) } else { poll }
        })))
        .await;
        if let Some(target) = target {
            run_on(&target, task, shared);
        }
    });
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc;

    use tokio::sync::oneshot;

    use super::*;

    #[tokio::test]
    async fn task_that_waits_aside_leaves_its_loop_running() {
        enable(1);
        let (done, result) = oneshot::channel();
        Seat::spawn(|mut seat| async move {
            assert!(seat.rebalance(Instant::now()).await);
            assert_eq!(std::thread::current().name(), Some("loop-0"));
            let (sender, receiver) = mpsc::channel();
            tokio::spawn(async move { sender.send(()) });
            done.send(aside(|| receiver.recv_timeout(Duration::from_secs(30)))).unwrap();
        });
        assert_eq!(result.await, Ok(Ok(())));
    }
}
