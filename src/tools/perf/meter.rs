//! Counts records and latencies of one producer or consumer.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use hdrhistogram::Histogram;
use parking_lot::{Mutex, MutexGuard};

use super::clock::Clock;
use super::failure::Failure;

/// Precision of latencies: HdrHistogram's usual three digits.
const DIGITS: u8 = 3;

/// The results of a run or an interval. Records that were due during the warm-up count only in
/// `warm_up_records`.
#[derive(Debug)]
pub struct Counts {
    /// Records after the warm-up.
    pub records: u64,
    /// The size of their keys and values.
    pub bytes: u64,
    /// Failed records by kind: Kafka's error code, or the client's reason.
    pub errors: BTreeMap<&'static str, u64>,
    /// Why the first of them failed.
    pub first_error: Option<Failure>,
    /// Latencies in nanoseconds, from when a record was due (fixed rate) or sent (full speed).
    /// Empty for consumers.
    pub latencies: Histogram<u64>,
    /// When the last record was complete.
    pub last: Option<Instant>,
    /// Records that were due during the warm-up.
    pub warm_up_records: u64,
}

impl Default for Counts {
    fn default() -> Counts {
        let latencies = Histogram::new(DIGITS).expect("up to five digits are allowed");
        Counts {
            records: 0,
            bytes: 0,
            errors: BTreeMap::new(),
            first_error: None,
            latencies,
            last: None,
            warm_up_records: 0,
        }
    }
}

impl Counts {
    /// The number of failed records.
    pub fn failed(&self) -> u64 {
        self.errors.values().sum()
    }

    /// Adds the counts of another producer, consumer or interval.
    pub(super) fn add(&mut self, other: Counts) {
        self.records += other.records;
        self.bytes += other.bytes;
        for (kind, count) in other.errors {
            *self.errors.entry(kind).or_default() += count;
        }
        self.first_error = self.first_error.take().or(other.first_error);
        if !other.latencies.is_empty() {
            // This cannot fail: the histogram resizes itself.
            let _ = self.latencies.add(&other.latencies);
        }
        self.last = self.last.max(other.last);
        self.warm_up_records += other.warm_up_records;
    }

    /// Counts one record, which was due at `due` and complete at `at`.
    pub(super) fn done(&mut self, clock: Clock, due: Instant, at: Instant, bytes: usize) {
        if due < clock.measured_from {
            self.warm_up_records += 1;
            return;
        }
        self.records(1, bytes as u64, at);
        self.latency(at.saturating_duration_since(due));
    }

    /// Counts records without latencies.
    pub(super) fn records(&mut self, records: u64, bytes: u64, at: Instant) {
        self.records += records;
        self.bytes += bytes;
        self.last = self.last.max(Some(at));
    }

    /// Counts failed records, also those from the warm-up.
    pub(super) fn failed_with(&mut self, kind: &'static str, count: u64, why: Failure) {
        *self.errors.entry(kind).or_default() += count;
        self.first_error.get_or_insert(why);
    }

    fn latency(&mut self, latency: Duration) {
        // This cannot fail: the histogram resizes itself.
        let _ = self.latencies.record(u64::try_from(latency.as_nanos()).unwrap_or(u64::MAX));
    }
}

/// Shares the counts of one producer or consumer with the [`Run`](super::Run), which collects them.
#[derive(Debug, Default)]
pub(super) struct Meter(Mutex<Counts>);

impl Meter {
    pub(super) fn lock(&self) -> MutexGuard<'_, Counts> {
        self.0.lock()
    }

    pub(super) fn take(&self) -> Counts {
        let empty = Counts::default();
        std::mem::replace(&mut self.0.lock(), empty)
    }
}
