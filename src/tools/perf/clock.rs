//! The clock of a run.

use std::time::{Instant, SystemTime, UNIX_EPOCH};

use super::schedule::RunLength;

/// The times of a run.
#[derive(Clone, Copy, Debug)]
pub(super) struct Clock {
    pub(super) started: Instant,
    /// The end of the warm-up.
    pub(super) measured_from: Instant,
    /// The end of a run with a duration.
    pub(super) until: Option<Instant>,
    /// The start in milliseconds since the Unix epoch.
    started_at: i64,
}

impl Clock {
    /// The times of a run that began at `started`.
    pub(super) fn new(started: Instant, length: RunLength) -> Clock {
        let since_epoch = (SystemTime::now() - started.elapsed()).duration_since(UNIX_EPOCH);
        let started_at = since_epoch.map_or(0, |it| it.as_millis() as i64);
        let measured_from = started + length.warm_up;
        let until = length.duration.map(|duration| measured_from + duration);
        Clock { started, measured_from, until, started_at }
    }

    /// Converts an instant to milliseconds since the Unix epoch, without reading the system clock.
    pub(super) fn millis(&self, at: Instant) -> i64 {
        self.started_at + at.duration_since(self.started).as_millis() as i64
    }
}
