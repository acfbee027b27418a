//! Statistics over the batches of a segment or a log. Memory grows only with the number of
//! producers.

use std::collections::HashSet;

use super::batch_content::BatchContent;
use super::salvage_scan::{Gap, ScanItem, ScannedBatch};
use klog_record::Codec;

/// Statistics of one codec.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct CodecStats {
    pub batches: u64,
    /// Bytes on disk, including headers.
    pub bytes: u64,
    /// Decompressed record bytes of all batches whose records were read.
    pub decompressed_bytes: u64,
    /// Bytes on disk of the same batches, without headers.
    pub measured_bytes: u64,
}

/// Statistics of consecutive batches.
#[derive(Clone, Debug, Default)]
pub struct Stats {
    /// Sound batches.
    pub batches: u64,
    /// Records according to the headers. Formats 0 and 1 count only if their records were read.
    pub records: u64,
    /// Bytes of sound batches.
    pub bytes: u64,
    pub first_offset: Option<i64>,
    pub last_offset: Option<i64>,
    /// The smallest base timestamp.
    pub min_timestamp: Option<i64>,
    pub max_timestamp: Option<i64>,
    /// Indexed by codec id.
    pub codecs: [CodecStats; 5],
    /// Transactional data batches.
    pub transactional: u64,
    pub control: u64,
    /// Batches of message formats 0 and 1.
    pub old_formats: u64,
    /// Ids of idempotent producers.
    pub producers: HashSet<i64>,
    pub sizes: SizeHistogram,
    /// Number of gaps between the offsets of neighbouring batches.
    pub gaps: u64,
    /// Number of offsets in these gaps.
    pub missing: u64,
    /// Number of damaged ranges.
    pub damaged: u64,
    pub damaged_bytes: u64,
    /// Lowest and highest leader epoch.
    pub epochs: Option<(i32, i32)>,
}

impl Stats {
    /// Adds an item of a scan, with its decoded records if they were read.
    pub fn add(&mut self, item: &ScanItem, content: Option<&BatchContent>) {
        match item {
            ScanItem::Gap(Gap { position, end, .. }) => self.damage(end - position),
            ScanItem::Batch(scanned) if scanned.crc.is_err() => {
                self.damage(scanned.found.size as u64)
            }
            ScanItem::Batch(scanned) => self.batch(scanned, content),
        }
    }

    /// Adds a damaged range.
    pub fn damage(&mut self, bytes: u64) {
        self.damaged += 1;
        self.damaged_bytes += bytes;
    }

    fn batch(&mut self, scanned: &ScannedBatch, content: Option<&BatchContent>) {
        let header = scanned.found.header;
        let size = scanned.found.size as u64;
        self.batches += 1;
        self.bytes += size;
        self.sizes.add(size);
        let count = header.map_or(0, |header| u64::try_from(header.record_count).unwrap_or(0));
        self.records += content.map_or(count, |content| content.count);
        let known = content.and_then(|content| content.first_offset);
        let first = header.map(|header| header.base_offset).or(known);
        self.offsets(first, scanned.found.last_offset);
        self.codec(scanned, size, content);
        let latest = scanned.max_timestamp();
        let earliest = header.map(|header| header.base_timestamp).filter(|at| *at >= 0).or(latest);
        self.times(earliest, latest);
        let Some(header) = header else {
            self.old_formats += 1;
            return;
        };
        self.control += u64::from(header.is_control());
        self.transactional += u64::from(header.is_transactional() && !header.is_control());
        if header.has_producer_id() {
            self.producers.insert(header.producer_id);
        }
        let epoch = header.partition_leader_epoch;
        if epoch >= 0 {
            self.epoch(epoch, epoch);
        }
    }

    fn codec(&mut self, scanned: &ScannedBatch, size: u64, content: Option<&BatchContent>) {
        let Ok(codec) = scanned.codec() else { return };
        let packed = &mut self.codecs[usize::from(codec.id())];
        packed.batches += 1;
        packed.bytes += size;
        if let Some(content) = content {
            packed.decompressed_bytes += content.decompressed_bytes;
            packed.measured_bytes += size.saturating_sub(klog_record::HEADER_LEN as u64);
        }
    }

    fn offsets(&mut self, first: Option<i64>, last: i64) {
        if let (Some(before), Some(first)) = (self.last_offset, first) {
            let missing = first.saturating_sub(before.saturating_add(1));
            if missing > 0 {
                self.gaps += 1;
                self.missing += missing.unsigned_abs();
            }
        }
        self.first_offset = self.first_offset.or(first);
        self.last_offset = Some(self.last_offset.map_or(last, |before| before.max(last)));
    }

    fn times(&mut self, earliest: Option<i64>, latest: Option<i64>) {
        let low = |a: Option<i64>, b: Option<i64>| a.into_iter().chain(b).min();
        self.min_timestamp = low(self.min_timestamp, low(earliest, latest));
        self.max_timestamp = self.max_timestamp.into_iter().chain(latest).max();
    }

    fn epoch(&mut self, low: i32, high: i32) {
        let (from, to) = self.epochs.unwrap_or((low, high));
        self.epochs = Some((from.min(low), to.max(high)));
    }

    /// Adds the statistics of the batches that follow.
    pub fn append(&mut self, next: &Stats) {
        if let Some(last) = next.last_offset {
            self.offsets(next.first_offset, last);
        }
        self.times(next.min_timestamp, next.max_timestamp);
        if let Some((low, high)) = next.epochs {
            self.epoch(low, high);
        }
        self.batches += next.batches;
        self.records += next.records;
        self.bytes += next.bytes;
        for (own, other) in self.codecs.iter_mut().zip(next.codecs) {
            own.batches += other.batches;
            own.bytes += other.bytes;
            own.decompressed_bytes += other.decompressed_bytes;
            own.measured_bytes += other.measured_bytes;
        }
        self.transactional += next.transactional;
        self.control += next.control;
        self.old_formats += next.old_formats;
        self.producers.extend(&next.producers);
        self.sizes.append(&next.sizes);
        self.gaps += next.gaps;
        self.missing += next.missing;
        self.damaged += next.damaged;
        self.damaged_bytes += next.damaged_bytes;
    }

    /// The codecs in use.
    pub fn used(&self) -> impl Iterator<Item = (Codec, CodecStats)> {
        let all = Codec::ALL.into_iter().zip(self.codecs);
        all.filter(|(_, packed)| packed.batches > 0)
    }
}

impl CodecStats {
    /// Decompressed bytes per byte on disk; `None` if no records were read.
    pub fn ratio(&self) -> Option<f64> {
        (self.measured_bytes > 0)
            .then(|| self.decompressed_bytes as f64 / self.measured_bytes as f64)
    }
}

/// A histogram of batch sizes with a relative error below 1/16.
#[derive(Clone, Debug)]
pub struct SizeHistogram {
    /// `u64::MAX` if empty.
    pub min: u64,
    pub max: u64,
    count: u64,
    sum: u64,
    /// Counts; 16 buckets for each power of two.
    steps: Vec<u64>,
}

/// Smaller sizes have one bucket each.
const STEPS_PER_DOUBLING: u64 = 16;

impl Default for SizeHistogram {
    fn default() -> SizeHistogram {
        SizeHistogram {
            min: u64::MAX,
            max: 0,
            count: 0,
            sum: 0,
            steps: vec![0; 64 * STEPS_PER_DOUBLING as usize],
        }
    }
}

impl SizeHistogram {
    fn step(size: u64) -> usize {
        if size < STEPS_PER_DOUBLING {
            return size as usize;
        }
        let power = size.ilog2();
        let within = (size >> (power - 4)) - STEPS_PER_DOUBLING;
        ((u64::from(power) - 3) * STEPS_PER_DOUBLING + within) as usize
    }

    /// The smallest size in a bucket.
    fn size_of(step: usize) -> u64 {
        let (power, within) = (step as u64 / STEPS_PER_DOUBLING, step as u64 % STEPS_PER_DOUBLING);
        if power == 0 { within } else { (STEPS_PER_DOUBLING + within) << (power - 1) }
    }

    pub fn add(&mut self, size: u64) {
        (self.min, self.max) = (self.min.min(size), self.max.max(size));
        self.count += 1;
        self.sum += size;
        self.steps[SizeHistogram::step(size)] += 1;
    }

    fn append(&mut self, other: &SizeHistogram) {
        (self.min, self.max) = (self.min.min(other.min), self.max.max(other.max));
        self.count += other.count;
        self.sum += other.sum;
        self.steps.iter_mut().zip(&other.steps).for_each(|(own, other)| *own += other);
    }

    /// `None` if empty.
    pub fn mean(&self) -> Option<u64> {
        self.sum.checked_div(self.count)
    }

    /// The size of the bucket that contains this percentile; `None` if empty.
    pub fn percentile(&self, percent: u64) -> Option<u64> {
        let wanted = (self.count * percent).div_ceil(100).max(1);
        let mut seen = 0;
        let step = self.steps.iter().position(|count| {
            seen += count;
            seen >= wanted
        })?;
        Some(SizeHistogram::size_of(step).clamp(self.min, self.max))
    }
}

#[cfg(test)]
#[path = "stats_tests.rs"]
mod tests;
