//! The clock of a run.

use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

/// The times of a run.
#[derive(Clone, Copy, Debug)]
pub(super) struct Clock {
    pub(super) started: Instant,
    /// The end of the warm-up.
    pub(super) measured_from: Instant,
    /// The start in milliseconds since the Unix epoch.
    started_at: i64,
}

impl Clock {
    /// Starts the run now.
    pub(super) fn start(warm_up: Duration) -> Clock {
        let started = Instant::now();
        let started_at =
            SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, |d| d.as_millis() as i64);
        Clock { started, measured_from: started + warm_up, started_at }
    }

    /// Converts an instant to milliseconds since the Unix epoch, without reading the system clock.
    pub(super) fn millis(&self, at: Instant) -> i64 {
        self.started_at + at.duration_since(self.started).as_millis() as i64
    }
}
