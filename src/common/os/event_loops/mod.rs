//! The event loops of a process: threads that each own some connections, and steal no work.
//!
//! A loop is a runtime with one worker. The request that appends a record and the fetches that wait
//! for the record usually share a loop, so one thread sends all responses and wakes no other. A
//! task moves to another loop between two requests, when [`balance`] says so.
//!
//! Without [`enable`], as in a program that embeds a broker, tasks stay on their runtime.
//!
//! # The scheduler's rules
//!
//! The compiler checks none of them.
//!
//! 1. **A task on a loop never blocks.** It would stop all connections of the loop. Work that may wait
//!    for a disk or a lock goes through [`aside`], [`LoopMutex`] or [`blocking`](fn@crate::blocking).
//! 2. **A busy task takes turns.** Bytes that have already arrived need no waiting, so tokio would
//!    not switch. A connection calls `take_turn` (`net/turns.rs`) once its `TimeSlice`
//!    (`connections/time_slice.rs`) is over, and between the parts of a long response.
//! 3. **A task moves only in [`Seat::rebalance`],** between two requests and while it sends nothing.
//!    Its sockets belong to the old loop, so the task then moves them too.
//! 4. **A task polls each of its pending [`Deadline`](crate::Deadline)s whenever it is polled.** A
//!    task with a [`Seat`] runs in [`with_alarm`], and has one timer. A deadline sets no timer there,
//!    but reports its time at each poll, so one that a poll skips can miss the alarm for ever.
//!    `select!` and [`within`](crate::within) are safe. The deadline recognises the task by the address
//!    of its waker; under another waker, as in `FuturesUnordered`, it sets a timer of its own.
//! 5. **A connection's task waits only through its `Responses`** (`connections/responses.rs`). The same
//!    task sends the responses, so a plain `.await` holds them back, and skips their deadlines.
//! 6. **A task that runs for each request watches a [`StopSignal`](crate::StopSignal),** not the token
//!    itself, whose locks all threads share. [`Tasks`](crate::Tasks) drops a task at any `.await` when
//!    the node stops.

mod balance;
mod mutex;

use std::cell::Cell;
use std::future::poll_fn;
use std::mem::replace;
use std::pin::{Pin, pin};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};
use std::task::Poll;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::runtime::{Builder, Handle, Runtime};

pub use self::mutex::LoopMutex;
use crate::host::{Place, simulated};
use crate::{Instant, with_alarm};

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

/// The part of the time in which the busiest loop has worked lately: 0 to 1.
pub fn highest_load() -> f32 {
    let Some(mut loops) = LOOPS.get().map(Mutex::lock) else { return 0.0 };
    loops.measure(Instant::now());
    loops.loads.iter().copied().fold(0.0, f32::max).min(1.0)
}

/// Whether this thread belongs to a loop.
pub(crate) fn is_loop() -> bool {
    IS_LOOP.get()
}

/// Runs `work`, which may wait for a disk or a lock. On a loop, another thread serves the other
/// tasks meanwhile.
///
/// Syncs, rolls and reads of uncached data belong here; an append to the page cache does not. Up to
/// 512 calls of a loop can wait at once, which is tokio's limit for blocking threads.
pub fn aside<T>(work: impl FnOnce() -> T) -> T {
    fn run(work: &mut dyn FnMut()) {
        match simulated() {
            Some(host) => host.aside(work),
            None if is_loop() => tokio::task::block_in_place(work),
            None => work(),
        }
    }
    let (mut work, mut result) = (Some(work), None);
    run(&mut || result = work.take().map(|work| work()));
    result.expect("the work has run")
}

struct EventLoops {
    started: Vec<Option<EventLoop>>,
    loads: Vec<f32>,
    measured: Instant,
}

/// A loop, with its counters at the last measurement.
struct EventLoop {
    runtime: Runtime,
    worked: Duration,
    /// Counts each sleep and each wake-up, so the number is even while the loop is awake.
    turns: u64,
}

impl EventLoop {
    /// `None` if the system has no descriptors or threads left.
    fn start(number: usize) -> Option<EventLoop> {
        // tokio panics if it gets no thread.
        std::thread::Builder::new().spawn(|| ()).ok()?.join().ok()?;
        let mut builder = Builder::new_multi_thread();
        builder.worker_threads(1).enable_all().thread_name(format!("loop-{number}"));
        let runtime = builder.on_thread_start(|| IS_LOOP.set(true)).build().ok()?;
        Some(EventLoop { runtime, worked: Duration::ZERO, turns: 0 })
    }

    /// The load in the `period` since the last call.
    fn measure(&mut self, period: Duration) -> f32 {
        let metrics = self.runtime.metrics();
        let (worked, turns) =
            (metrics.worker_total_busy_duration(0), metrics.worker_park_unpark_count(0));
        // tokio counts work only after it has ended, so a stuck loop would seem idle.
        let has_not_slept = replace(&mut self.turns, turns) == turns && turns.is_multiple_of(2);
        let worked = worked.saturating_sub(replace(&mut self.worked, worked));
        if has_not_slept { 1.0 } else { worked.div_duration_f32(period) }
    }
}

impl EventLoops {
    fn measure(&mut self, now: Instant) {
        let period = now.duration_since(self.measured);
        if period < PERIOD {
            return;
        }
        self.measured = now;
        for (started, load) in self.started.iter_mut().zip(&mut self.loads) {
            *load = started.as_mut().map_or(0.0, |started| started.measure(period));
        }
    }

    fn start(&mut self, number: usize) -> Option<Handle> {
        let started = &mut self.started[number];
        if started.is_none() {
            *started = EventLoop::start(number);
        }
        started.as_ref().map(|started| started.runtime.handle().clone())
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
        start(Box::pin(task(seat)), shared);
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
        if self.number.is_some() && period < PERIOD || simulated().is_some() {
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

/// A simulated process has one loop.
fn start(mut task: BoxedTask, shared: Arc<Shared>) {
    match simulated() {
        None => run_on(&Handle::current(), task, shared),
        Some(host) => {
            host.spawn(Box::pin(async move { with_alarm(task.as_mut()).await }), Place::Loop);
        }
    }
}

/// Polls a task on one runtime, until it ends or moves.
fn run_on(runtime: &Handle, mut task: BoxedTask, shared: Arc<Shared>) {
    runtime.spawn(async move {
        let mut target = None;
        with_alarm(pin!(poll_fn(|context| {
            let start = std::time::Instant::now();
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

    #[test]
    fn task_that_waits_for_a_lock_leaves_its_loop_running() {
        let (started, lock) = (EventLoop::start(0).unwrap(), Arc::new(LoopMutex::new(())));
        let (_held, wanted) = (lock.lock(), lock.clone());
        let (sender, receiver) = mpsc::channel();
        started.runtime.spawn(async move {
            tokio::spawn(async move { sender.send(()) });
            drop(wanted.lock());
        });
        assert_eq!(receiver.recv_timeout(Duration::from_secs(30)), Ok(()));
    }

    #[test]
    fn stuck_loop_counts_as_busy() {
        let mut started = EventLoop::start(0).unwrap();
        let ((begun, has_begun), (_release, released)) = (mpsc::channel(), mpsc::channel::<()>());
        started.runtime.spawn(async move { begun.send(()).map(|()| released.recv()) });
        has_begun.recv().unwrap();
        started.measure(PERIOD);
        assert_eq!(started.measure(PERIOD), 1.0);
    }
}
