//! Adds up the intervals of a run.

use std::time::Duration;

use hdrhistogram::Histogram;

use super::meter::Counts;
use super::run::Interval;

/// The results of a whole run.
#[derive(Debug, Default)]
pub struct Summary {
    /// Records and latencies.
    pub counts: Counts,
    /// The time from the end of the warm-up to the last record.
    pub time: Duration,
    /// The intervals after the warm-up.
    pub points: Vec<Point>,
}

/// A point in a chart over time.
#[derive(Clone, Copy, Debug)]
pub struct Point {
    /// The start of the interval, counted from the end of the warm-up.
    pub from: Duration,
    /// Its length.
    pub length: Duration,
    /// Records completed in this interval.
    pub records: u64,
    /// Their size.
    pub bytes: u64,
    /// Latencies in nanoseconds: p50, p99 and the maximum; `None` without latencies.
    pub latencies: Option<[u64; 3]>,
}

impl Summary {
    /// Adds the next interval.
    pub fn add(&mut self, interval: Interval) {
        let Interval { from, length, counts, until_last } = interval;
        if let Some(from) = from {
            let latencies = percentiles(&counts.latencies);
            let (records, bytes) = (counts.records, counts.bytes);
            self.points.push(Point { from, length, records, bytes, latencies });
        }
        self.time = self.time.max(until_last.unwrap_or_default());
        self.counts.add(counts);
    }

    /// Records per second; 0 for an empty run.
    pub fn records_per_second(&self) -> f64 {
        per_second(self.counts.records, self.time)
    }

    /// Bytes per second; 0 for an empty run.
    pub fn bytes_per_second(&self) -> f64 {
        per_second(self.counts.bytes, self.time)
    }
}

impl Point {
    /// Records per second.
    pub fn records_per_second(&self) -> f64 {
        per_second(self.records, self.length)
    }
}

fn percentiles(latencies: &Histogram<u64>) -> Option<[u64; 3]> {
    let at = |quantile| latencies.value_at_quantile(quantile);
    (!latencies.is_empty()).then(|| [at(0.5), at(0.99), latencies.max()])
}

fn per_second(count: u64, time: Duration) -> f64 {
    if time.is_zero() { 0.0 } else { count as f64 / time.as_secs_f64() }
}
