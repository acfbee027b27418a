//! Counters without locks, sharded so that processors seldom write to the same cache line.

use std::cell::Cell;
use std::sync::atomic::{AtomicI64, AtomicU64, AtomicUsize, Ordering};
use std::time::Duration;

/// A number that only grows.
#[derive(Debug, Default)]
pub struct Counter(AtomicU64);

impl Counter {
    pub fn bump(&self) {
        self.add(1);
    }

    pub fn add(&self, count: u64) {
        self.0.fetch_add(count, Ordering::Relaxed);
    }

    pub fn get(&self) -> u64 {
        self.0.load(Ordering::Relaxed)
    }
}

/// A number that goes up and down. One thread may undo what another one did.
#[derive(Debug, Default)]
pub struct Gauge(AtomicI64);

impl Gauge {
    pub fn up(&self) {
        self.0.fetch_add(1, Ordering::Relaxed);
    }

    pub fn down(&self) {
        self.0.fetch_sub(1, Ordering::Relaxed);
    }

    /// Negative in a shard where more ended than began; only the sum over all shards is a count.
    pub fn get(&self) -> i64 {
        self.0.load(Ordering::Relaxed)
    }
}

/// The upper bounds of the buckets of [`Durations`], in microseconds: each about three times the
/// one before.
pub const BUCKETS_US: [u64; 11] =
    [100, 300, 1_000, 3_000, 10_000, 30_000, 100_000, 300_000, 1_000_000, 3_000_000, 10_000_000];

const SLOTS: usize = BUCKETS_US.len() + 1;

/// A histogram of how long something took.
#[derive(Debug, Default)]
pub struct Durations {
    /// The last slot counts durations that exceed all bounds.
    slots: [AtomicU64; SLOTS],
    sum_ns: AtomicU64,
}

/// The values of [`Durations`] at one time, or the sum of several.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Histogram {
    /// Counts by bucket, not cumulative; the last one counts what exceeds all of [`BUCKETS_US`].
    pub slots: [u64; SLOTS],
    pub sum_ns: u64,
}

impl Durations {
    pub fn note(&self, took: Duration) {
        let us = u64::try_from(took.as_micros()).unwrap_or(u64::MAX);
        let slot = BUCKETS_US.iter().position(|bound| us <= *bound).unwrap_or(SLOTS - 1);
        self.slots[slot].fetch_add(1, Ordering::Relaxed);
        let ns = u64::try_from(took.as_nanos()).unwrap_or(u64::MAX);
        self.sum_ns.fetch_add(ns, Ordering::Relaxed);
    }

    pub fn add_to(&self, sum: &mut Histogram) {
        for (sum, slot) in sum.slots.iter_mut().zip(&self.slots) {
            *sum += slot.load(Ordering::Relaxed);
        }
        sum.sum_ns += self.sum_ns.load(Ordering::Relaxed);
    }

    pub fn get(&self) -> Histogram {
        let mut histogram = Histogram::default();
        self.add_to(&mut histogram);
        histogram
    }
}

impl Histogram {
    pub fn count(&self) -> u64 {
        self.slots.iter().sum()
    }
}

/// Beyond this number, processors share shards.
const MAX_SHARDS: usize = 16;

/// Copies of `T`, enough of them that threads seldom share one.
#[derive(Debug)]
pub struct Sharded<T>(Box<[CacheAligned<T>]>);

#[derive(Debug, Default)]
#[repr(align(128))]
struct CacheAligned<T>(T);

static THREADS: AtomicUsize = AtomicUsize::new(0);

thread_local! {
    /// The thread's number, assigned on first use.
    static THREAD: Cell<usize> = Cell::new(THREADS.fetch_add(1, Ordering::Relaxed));
}

impl<T: Default> Sharded<T> {
    /// Creates a shard for each of `processors`, up to 16.
    pub fn new(processors: usize) -> Sharded<T> {
        let count = processors.clamp(1, MAX_SHARDS).next_power_of_two();
        Sharded((0..count).map(|_| CacheAligned(T::default())).collect())
    }
}

impl<T> Sharded<T> {
    /// This thread's shard, to write to.
    pub fn here(&self) -> &T {
        &self.0[THREAD.get() & (self.0.len() - 1)].0
    }

    /// All shards, to sum up.
    pub fn all(&self) -> impl Iterator<Item = &T> {
        self.0.iter().map(|shard| &shard.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn duration_counts_in_the_first_bucket_that_holds_it() {
        let durations = Durations::default();
        for us in [0, 100, 101, 10_000_000, 10_000_001] {
            durations.note(Duration::from_micros(us));
        }
        let histogram = durations.get();
        assert_eq!(histogram.slots, [2, 1, 0, 0, 0, 0, 0, 0, 0, 0, 1, 1]);
        assert_eq!((histogram.count(), histogram.sum_ns), (5, 20_000_202_000));
    }

    #[test]
    fn shards_sum_up_to_what_all_threads_counted() {
        let counts: Sharded<Counter> = Sharded::new(3);
        assert_eq!(counts.all().count(), 4);
        std::thread::scope(|scope| {
            for _ in 0..8 {
                scope.spawn(|| (0..1000).for_each(|_| counts.here().bump()));
            }
        });
        assert_eq!(counts.all().map(Counter::get).sum::<u64>(), 8000);
    }
}
