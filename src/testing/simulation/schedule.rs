//! Events in order of time.

use std::collections::BTreeMap;

use klog_os::sim::Rng;

#[derive(Debug)]
pub(crate) struct Schedule<E> {
    now_ms: i64,
    /// By time, then by a random number, then in order of their creation.
    events: BTreeMap<(i64, u64, u64), E>,
    created: u64,
    rng: Rng,
}

impl<E> Schedule<E> {
    pub(crate) fn new(rng: Rng) -> Schedule<E> {
        Schedule { now_ms: 0, events: BTreeMap::new(), created: 0, rng }
    }

    pub(crate) fn now_ms(&self) -> i64 {
        self.now_ms
    }

    pub(crate) fn after(&mut self, delay_ms: i64, event: E) {
        self.created += 1;
        let at = self.now_ms.saturating_add(delay_ms.max(0));
        self.events.insert((at, self.rng.next_u64(), self.created), event);
    }

    pub(crate) fn next_event(&mut self) -> Option<E> {
        let ((at, ..), event) = self.events.pop_first()?;
        self.now_ms = at;
        Some(event)
    }
}
