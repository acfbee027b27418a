//! Waiting for conditions.

use std::thread;
use std::time::{Duration, Instant};

/// Ends a test that hangs. On a busy machine, the start of Apache Kafka alone can take two minutes.
pub const PATIENCE: Duration = Duration::from_secs(300);

/// Waits for a value.
#[track_caller]
pub fn until<T>(what: &str, mut condition: impl FnMut() -> Option<T>) -> T {
    let (end, mut pause) = (Instant::now() + PATIENCE, Duration::from_millis(5));
    loop {
        if let Some(value) = condition() {
            return value;
        }
        assert!(Instant::now() < end, "not within {PATIENCE:?}: {what}");
        thread::sleep(pause);
        pause = (2 * pause).min(Duration::from_millis(50));
    }
}
