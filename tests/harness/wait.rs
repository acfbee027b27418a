//! Waiting for conditions.

use std::fmt::Debug;
use std::thread;
use std::time::{Duration, Instant};

/// Ends a test that hangs. On a busy machine, the start of Apache Kafka alone can take two minutes.
pub const PATIENCE: Duration = Duration::from_secs(300);

/// The result of a condition: `true`, `Some` and `Ok` end the wait. A wait that fails prints its
/// last `Err`.
pub trait Attempt {
    type Value;
    fn value(self) -> Result<Self::Value, String>;
}

impl Attempt for bool {
    type Value = ();
    fn value(self) -> Result<(), String> {
        self.then_some(()).value()
    }
}

impl<T> Attempt for Option<T> {
    type Value = T;
    fn value(self) -> Result<T, String> {
        self.ok_or_else(String::new)
    }
}

impl<T, E: Debug> Attempt for Result<T, E> {
    type Value = T;
    fn value(self) -> Result<T, String> {
        self.map_err(|seen| format!("; last seen: {seen:?}"))
    }
}

/// A condition whose failure prints `seen`.
pub fn ensure<E>(holds: bool, seen: E) -> Result<(), E> {
    if holds { Ok(()) } else { Err(seen) }
}

/// Waits for a condition, and returns its value.
#[track_caller]
pub fn until<A: Attempt>(what: &str, condition: impl FnMut() -> A) -> A::Value {
    within(PATIENCE).until(what, condition)
}

/// A wait with a limit of its own.
pub fn within(limit: Duration) -> Wait {
    let pause = Duration::from_millis(5);
    Wait { start: Instant::now(), limit, pause, longest_pause: 10 * pause }
}

/// The limit and the pauses of a wait. Copies share the deadline.
#[derive(Clone, Copy)]
pub struct Wait {
    start: Instant,
    limit: Duration,
    pause: Duration,
    longest_pause: Duration,
}

impl Wait {
    /// Sets a fixed pause, for a state that passes quickly or a question that costs much.
    pub fn every(self, pause: Duration) -> Wait {
        Wait { pause, longest_pause: pause, ..self }
    }

    #[track_caller]
    pub fn until<A: Attempt>(mut self, what: &str, mut condition: impl FnMut() -> A) -> A::Value {
        loop {
            match condition().value() {
                Ok(value) => return value,
                Err(seen) => thread::sleep(self.next_pause(what, &seen)),
            }
        }
    }

    pub async fn until_async<A: Attempt>(
        mut self,
        what: &str,
        mut condition: impl AsyncFnMut() -> A,
    ) -> A::Value {
        loop {
            match condition().await.value() {
                Ok(value) => return value,
                Err(seen) => tokio::time::sleep(self.next_pause(what, &seen)).await,
            }
        }
    }

    #[track_caller]
    fn next_pause(&mut self, what: &str, seen: &str) -> Duration {
        assert!(self.start.elapsed() < self.limit, "not within {:?}: {what}{seen}", self.limit);
        let pause = self.pause;
        self.pause = (2 * pause).min(self.longest_pause);
        pause
    }
}

#[test]
#[should_panic(expected = "not within 0ns: the log ends at 5; last seen: 4")]
fn failed_wait_prints_what_it_saw() {
    within(Duration::ZERO).until("the log ends at 5", || ensure(false, 4));
}
