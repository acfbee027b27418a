//! The rate at which a client uses something.

use std::collections::VecDeque;
use std::ops::Range;

/// The windows that a rate is measured over.
#[derive(Clone, Copy, Debug)]
pub struct Windows {
    pub count: i64,
    pub length_ms: i64,
}

impl Windows {
    pub fn new(count: i64, length_seconds: i64) -> Windows {
        Windows { count, length_ms: length_seconds.saturating_mul(1000) }
    }

    pub fn total_ms(self) -> i64 {
        self.length_ms.saturating_mul(self.count)
    }
}

/// The use of the last windows.
///
/// As in Kafka, a client that has used nothing before may first use as much as in all windows but
/// one, and pauses for what exceeds this.
#[derive(Default, Debug)]
pub struct SampledRate {
    /// Oldest first. Each begins at least one window after the one before.
    samples: VecDeque<Sample>,
}

#[derive(Debug)]
struct Sample {
    start_ms: i64,
    last_ms: i64,
    amount: f64,
}

impl SampledRate {
    /// Counts some use. `now_ms` is a steady clock.
    pub fn record(&mut self, amount: f64, now_ms: i64, windows: Windows) {
        self.expire(now_ms, windows);
        match self.samples.back_mut() {
            Some(last) if now_ms - last.start_ms < windows.length_ms => {
                (last.last_ms, last.amount) = (now_ms, last.amount + amount);
            }
            _ => self.samples.push_back(Sample { start_ms: now_ms, last_ms: now_ms, amount }),
        }
    }

    /// How long the client pauses until its average is down to `limit` per second, in ms. 0 within
    /// the limit.
    pub fn pause_ms(&mut self, limit: f64, now_ms: i64, windows: Windows) -> i64 {
        let (used, oldest) = self.used(now_ms, windows).unwrap_or((0.0, now_ms..now_ms));
        let mut elapsed_ms = now_ms - oldest.start;
        let missing = windows.count - 1 - elapsed_ms / windows.length_ms;
        elapsed_ms += missing.max(0).saturating_mul(windows.length_ms);
        // (rate - limit) / limit * elapsed
        let pause_ms = used / limit * 1000.0 - elapsed_ms.max(1) as f64;
        pause_ms.round().max(0.0) as i64
    }

    /// The use of all windows, and the times of the first and last use in the oldest.
    pub fn used(&mut self, now_ms: i64, windows: Windows) -> Option<(f64, Range<i64>)> {
        self.expire(now_ms, windows);
        let oldest = self.samples.front()?;
        Some((self.samples.iter().map(|it| it.amount).sum(), oldest.start_ms..oldest.last_ms))
    }

    /// Whether the client has used nothing lately.
    pub fn is_unused(&mut self, now_ms: i64, windows: Windows) -> bool {
        self.expire(now_ms, windows);
        self.samples.is_empty()
    }

    fn expire(&mut self, now_ms: i64, windows: Windows) {
        let is_old = |sample: &Sample| now_ms - sample.last_ms >= windows.total_ms();
        while self.samples.front().is_some_and(is_old) {
            self.samples.pop_front();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const WINDOWS: Windows = Windows { count: 11, length_ms: 1000 };

    #[test]
    fn first_burst_may_fill_all_windows_but_one() {
        let mut rate = SampledRate::default();
        rate.record(10_000.0, 5, WINDOWS);
        assert_eq!(rate.pause_ms(1000.0, 5, WINDOWS), 0);
        rate.record(3000.0, 5, WINDOWS);
        assert_eq!(rate.pause_ms(1000.0, 5, WINDOWS), 3000);
        assert_eq!(rate.pause_ms(2000.0, 5, WINDOWS), 0, "a raised limit ends the pause");
        assert!(!rate.is_unused(11_004, WINDOWS));
        assert!(rate.is_unused(11_005, WINDOWS));
    }

    #[test]
    fn single_window_has_no_burst() {
        let mut rate = SampledRate::default();
        let windows = Windows { count: 1, length_ms: 1000 };
        rate.record(100.0, 0, windows);
        assert_eq!(rate.pause_ms(1000.0, 0, windows), 99);
    }

    /// A client that sends a chunk, and pauses for as long as it is told.
    #[test]
    fn long_transfer_has_the_rate_of_the_limit() {
        for chunk in [1_000.0, 300_000.0, 1_048_576.0] {
            let (mut rate, mut now_ms, mut sent) = (SampledRate::default(), 0, 0.0);
            while now_ms < 120_000 {
                rate.record(chunk, now_ms, WINDOWS);
                // The first burst evens out.
                if now_ms >= 20_000 {
                    sent += chunk;
                }
                now_ms += 1 + rate.pause_ms(1_000_000.0, now_ms, WINDOWS);
            }
            let rate = sent / 100.0;
            assert!(
                (970_000.0..1_030_000.0).contains(&rate),
                "{rate} bytes/s in chunks of {chunk}"
            );
        }
    }
}
