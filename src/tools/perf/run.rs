//! A running load.

use std::sync::Arc;
use std::time::{Duration, Instant};

use tokio::task::JoinSet;
use tokio_util::sync::CancellationToken;

use super::clock::Clock;
use super::failure::Failure;
use super::meter::{Counts, Meter};
use super::schedule::RunLength;

/// The length of an interval.
const SECOND: Duration = Duration::from_secs(1);

/// A running load. Dropping it aborts the load.
pub struct Run {
    clock: Clock,
    meters: Vec<Arc<Meter>>,
    workers: JoinSet<Result<(), Failure>>,
    stop: CancellationToken,
    /// The end of the last interval.
    reported_until: Instant,
    next: Instant,
    failure: Option<Failure>,
    is_over: bool,
}

/// The results of about a second.
#[derive(Debug)]
pub struct Interval {
    /// The start, counted from the end of the warm-up; `None` during the warm-up.
    pub from: Option<Duration>,
    /// The length.
    pub length: Duration,
    /// Records and latencies.
    pub counts: Counts,
    /// The time from the end of the warm-up to the last record.
    pub until_last: Option<Duration>,
}

impl Run {
    /// A run without workers, whose clock began at `started`.
    pub(super) fn new(started: Instant, length: RunLength) -> Run {
        let clock = Clock::new(started, length);
        // The first interval is shorter if that makes an interval end with the warm-up.
        let first = Duration::from_nanos(u64::from(length.warm_up.subsec_nanos()));
        let first = if first.is_zero() { SECOND } else { first };
        Run {
            clock,
            meters: Vec::new(),
            workers: JoinSet::new(),
            stop: CancellationToken::new(),
            reported_until: clock.started,
            next: clock.started + first,
            failure: None,
            is_over: false,
        }
    }

    pub(super) fn clock(&self) -> Clock {
        self.clock
    }

    /// Adds a meter for one producer or consumer.
    pub(super) fn meter(&mut self) -> Arc<Meter> {
        let meter = Arc::<Meter>::default();
        self.meters.push(meter.clone());
        meter
    }

    /// A token that is cancelled when the load must stop.
    pub(super) fn stopped(&self) -> CancellationToken {
        self.stop.clone()
    }

    /// Runs one producer or consumer.
    pub(super) fn spawn(
        &mut self,
        worker: impl Future<Output = Result<(), Failure>> + Send + 'static,
    ) {
        self.workers.spawn(worker);
    }

    /// Stops sending. [`Self::next`] still waits for the records in flight.
    pub fn stop(&self) {
        self.stop.cancel();
    }

    /// The end of the duration. Late records and those in flight keep the run going beyond it.
    pub fn deadline(&self) -> Option<Instant> {
        self.clock.until
    }

    /// Whether [`Self::next`] has returned the last interval.
    pub fn is_over(&self) -> bool {
        self.is_over
    }

    /// The time since the start.
    pub fn elapsed(&self) -> Duration {
        self.clock.started.elapsed()
    }

    /// Waits for the end of the next interval; returns `None` after the end of the run.
    /// Cancel-safe.
    pub async fn next(&mut self) -> Option<Interval> {
        loop {
            if self.workers.is_empty() {
                return (!std::mem::replace(&mut self.is_over, true)).then(|| self.take());
            }
            tokio::select! {
                biased;
                () = tokio::time::sleep_until(self.next.into()) => return Some(self.take()),
                Some(ended) = self.workers.join_next() => {
                    let ended = ended.unwrap_or(Err(Failure::Crashed));
                    if let Err(failure) = ended {
                        // The result would be useless, so the others stop too.
                        self.stop.cancel();
                        self.failure.get_or_insert(failure);
                    }
                }
            }
        }
    }

    /// Reports what ended the run early.
    ///
    /// # Errors
    /// The first error of a producer or consumer.
    pub fn outcome(self) -> Result<(), Failure> {
        self.failure.map_or(Ok(()), Err)
    }

    fn take(&mut self) -> Interval {
        let (began, now) = (self.reported_until, Instant::now());
        self.reported_until = now;
        while self.next <= now {
            self.next += SECOND;
        }
        let mut counts = Counts::default();
        self.meters.iter().for_each(|meter| counts.add(meter.take()));
        let measured_from = self.clock.measured_from;
        let until_last = counts.last.map(|at| at.saturating_duration_since(measured_from));
        // Timers fire slightly late, so the first interval may seem to start before the end of the
        // warm-up.
        let from = (began + SECOND / 10 >= measured_from)
            .then(|| began.saturating_duration_since(measured_from));
        Interval { from, length: now - began, counts, until_last }
    }
}
