//! Records that were sent and not acknowledged yet.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

use super::clock::Clock;
use super::failure::kind;
use super::meter::{Counts, Meter};
use klog_client::Delivery;

/// One queue per partition: a partition completes its records in order, and a slow partition must
/// not hide the progress of others.
#[derive(Default)]
pub(super) struct InFlight {
    by_partition: Vec<VecDeque<Sent>>,
    /// The first of the latest checks that found records in flight and none completed.
    waiting_since: Option<Instant>,
}

struct Sent {
    delivery: Delivery,
    due: Instant,
    bytes: usize,
}

impl InFlight {
    pub(super) fn push(&mut self, delivery: Delivery, due: Instant, bytes: usize) {
        let at = usize::try_from(delivery.partition()).unwrap_or(0);
        if at >= self.by_partition.len() {
            self.by_partition.resize_with(at + 1, VecDeque::new);
        }
        self.by_partition[at].push_back(Sent { delivery, due, bytes });
    }

    /// The number of records.
    pub(super) fn len(&self) -> usize {
        self.by_partition.iter().map(VecDeque::len).sum()
    }

    /// How long records have been in flight while none was completed.
    pub(super) fn stalled_for(&self) -> Duration {
        self.waiting_since.map_or(Duration::ZERO, |since| since.elapsed())
    }

    /// Removes completed records. Counts the failed ones, and calls `on_delivered` for each
    /// delivered one with the times at which it was due and done, and its size.
    fn remove_completed(
        &mut self,
        counts: &mut Counts,
        mut on_delivered: impl FnMut(&mut Counts, Instant, Instant, usize),
    ) {
        let before = self.len();
        for queue in &mut self.by_partition {
            while let Some(first) = queue.front()
                && let Some((at, result)) = first.delivery.settled()
            {
                match result {
                    Ok(()) => on_delivered(counts, first.due, at, first.bytes),
                    Err(error) => counts.failed_with(kind(&error), 1, error.into()),
                }
                queue.pop_front();
            }
        }
        let is_waiting = before > 0 && self.len() == before;
        self.waiting_since = is_waiting.then(|| self.waiting_since.unwrap_or_else(Instant::now));
    }

    /// Counts the records that were delivered or have failed.
    pub(super) fn count(&mut self, meter: &Meter, clock: Clock) {
        self.remove_completed(&mut meter.lock(), |counts, due, at, bytes| {
            counts.done(clock, due, at, bytes);
        });
    }

    /// Counts only the failed records, and returns the number of delivered ones.
    pub(super) fn count_failures(&mut self, meter: &Meter) -> u64 {
        let mut delivered = 0;
        self.remove_completed(&mut meter.lock(), |_, _, _, _| delivered += 1);
        delivered
    }
}
