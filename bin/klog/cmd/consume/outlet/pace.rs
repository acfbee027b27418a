//! Chooses how many records a pipe gets in one piece. Pure.
//!
//! A group reads the piece in progress again if the reader leaves, so small pieces repeat little.
//! Each piece costs the reader two reads, so large pieces are fast.

use std::time::Duration;

/// The first records go one by one, so that a reader of a few, such as `head`, sees none twice.
const SINGLE_RECORDS: usize = 1000;
/// A reader that pauses after each read must not pay for all of those.
const SINGLE_TIME: Duration = Duration::from_secs(2);
/// A piece that takes less time may grow.
const SHORT: Duration = Duration::from_millis(250);
const GROWTH: usize = 4;

pub struct Pace {
    records: usize,
    total_records: usize,
    total_time: Duration,
    /// Records per second in the last piece.
    rate: f64,
}

impl Default for Pace {
    fn default() -> Pace {
        Pace { records: 1, total_records: 0, total_time: Duration::ZERO, rate: 0.0 }
    }
}

impl Pace {
    /// The size of the next piece.
    pub fn records(&self) -> usize {
        self.records
    }

    /// Learns from a piece of `records` for which the reader needed `time`.
    pub fn on_taken(&mut self, records: usize, time: Duration) {
        self.total_records = self.total_records.saturating_add(records);
        self.total_time += time;
        if self.total_records < SINGLE_RECORDS && self.total_time < SINGLE_TIME {
            return;
        }
        let rate = records as f64 / time.as_secs_f64();
        // A reader that is slow for each read, and not for each record, gains from larger pieces.
        let has_gained = rate >= 1.5 * std::mem::replace(&mut self.rate, rate);
        self.records = if time < SHORT || records == 1 || has_gained {
            self.records.max(records * GROWTH)
        } else {
            (records / GROWTH).max(1)
        };
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The sizes of the pieces for a reader that needs `time` for so many records.
    fn sizes(pieces: usize, time: impl Fn(usize) -> Duration) -> Vec<usize> {
        let mut pace = Pace::default();
        let piece = |_| {
            let records = pace.records().min(20_000);
            pace.on_taken(records, time(records));
            records
        };
        (0..pieces).map(piece).collect()
    }

    #[test]
    fn fast_reader_gets_single_records_and_then_whole_batches() {
        let sizes = sizes(1010, |records| Duration::from_micros(50 + records as u64));
        assert_eq!(sizes[..1000], [1; 1000]);
        assert_eq!(sizes[1009], 20_000);
    }

    #[test]
    fn reader_that_is_slow_for_each_record_gets_small_pieces() {
        let sizes = sizes(100, |records| Duration::from_secs(records as u64));
        assert_eq!(sizes.iter().max(), Some(&4));
    }

    #[test]
    fn reader_that_is_slow_for_each_read_gets_large_pieces() {
        let sizes = sizes(12, |records| Duration::from_secs(records.min(2) as u64));
        assert!(sizes.iter().any(|size| *size > 4000), "{sizes:?}");
    }
}
