//! Counts the work of a request in steps, and ends it at a limit or on demand.

use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};

use crate::limits::{BYTES_PER_STEP, MAX_COMPARISONS, MAX_REQUEST_STEPS};

/// The steps that are left for all schemas of one request.
#[derive(Debug)]
pub struct StepBudget(AtomicUsize);

impl Default for StepBudget {
    fn default() -> StepBudget {
        StepBudget::new(MAX_REQUEST_STEPS)
    }
}

impl StepBudget {
    pub fn new(steps: usize) -> StepBudget {
        StepBudget(AtomicUsize::new(steps))
    }

    pub fn left(&self) -> usize {
        self.0.load(Relaxed)
    }

    /// Ends the work, also from another thread.
    pub fn cancel(&self) {
        self.0.store(0, Relaxed);
    }

    /// Pays for reading text. Returns whether the work may continue.
    pub fn spend_bytes(&self, bytes: usize) -> bool {
        self.spend(1 + bytes / BYTES_PER_STEP)
    }

    fn spend(&self, steps: usize) -> bool {
        let before = self.0.fetch_update(Relaxed, Relaxed, |left| Some(left.saturating_sub(steps)));
        before.is_ok_and(|left| left > steps)
    }
}

/// The steps of one comparison, which also count for its request.
pub(crate) struct Steps<'a> {
    taken: usize,
    request: &'a StepBudget,
}

impl Steps<'_> {
    pub(crate) fn new(request: &StepBudget) -> Steps<'_> {
        Steps { taken: 0, request }
    }

    /// Returns whether the comparison may continue.
    pub(crate) fn take(&mut self, steps: usize) -> bool {
        if !self.are_spent() {
            self.taken += steps;
            self.request.spend(steps);
        }
        !self.are_spent()
    }

    pub(crate) fn take_bytes(&mut self, bytes: usize) -> bool {
        self.take(bytes / BYTES_PER_STEP)
    }

    pub(crate) fn are_spent(&self) -> bool {
        self.taken >= MAX_COMPARISONS || self.request.left() == 0
    }
}
