//! Records that were sent and not acknowledged yet.

use std::collections::VecDeque;
use std::time::Instant;

use super::clock::Clock;
use super::failure::kind;
use super::meter::{Counts, Meter};
use klog_client::Delivery;

/// One queue per partition: a partition completes its records in order, and a slow partition must
/// not hide the progress of others.
#[derive(Default)]
pub(super) struct InFlight {
    by_partition: Vec<VecDeque<Sent>>,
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

    /// Removes completed records. Counts the failed ones, and calls `on_delivered` for each
    /// delivered one with the times at which it was due and done, and its size.
    fn remove_completed(
        &mut self,
        counts: &mut Counts,
        mut on_delivered: impl FnMut(&mut Counts, Instant, Instant, usize),
    ) {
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
