//! The dirty part of a log, which is not compacted yet, and whether it is large or old enough.

use crate::error::{ReadError, StorageError};
use crate::segment::Segment;
use crate::{FileCache, Log};
use klog_base::{Millis, Offset};
use klog_config::TopicConfig;

/// The part of a log that can be compacted next.
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct DirtyRange {
    /// The first dirty offset.
    pub from: Offset,
    /// The first uncleanable offset. From here on, segments are active, too young or not on disk,
    /// or have transactions that may be open.
    pub to: Offset,
    /// The dirty part of the bytes below `to`, from 0 to 1.
    pub ratio: f64,
    /// The range exceeds `min.cleanable.dirty.ratio` or `max.compaction.lag.ms`.
    pub due: bool,
}

impl Log {
    /// The range that can be compacted, if the log is clean up to `cleaned`; `None` if it is empty.
    pub fn dirty_range(
        &mut self,
        cleaned: Offset,
        now: Millis,
    ) -> Result<Option<DirtyRange>, ReadError> {
        let config = self.config.clone();
        let known = (self.start..=self.end).contains(&cleaned);
        // Segments are compacted whole, including records below the log start offset. If a
        // tombstone there were removed and the record that it deletes were not, that record would
        // be back after a loss of the log start checkpoint.
        let from = if known { cleaned } else { Offset::new(self.segments[0].base) };
        // Transaction markers must be on disk and committed too. Otherwise a power cut or a new
        // leader could open a transaction again after older records were removed.
        let decided = self.stable_below(self.settled());
        let (mut clean, mut dirty, mut to) = (0, 0, from);
        let (mut oldest, mut is_cleanable) = (i64::MAX, true);
        for at in 0..self.segments.len() - 1 {
            let next = self.segments[at + 1].base;
            let segment = &mut self.segments[at];
            if next <= from.get() {
                clean += segment.size;
                continue;
            }
            if config.max_compaction_lag_ms < i64::MAX {
                let first = segment.first_batch_time(&self.files)?;
                oldest = oldest.min(first.map_or(i64::MAX, |time| time.0));
            }
            if is_cleanable
                && next <= decided.get()
                && !is_young(segment, &self.files, &config, now)?
            {
                (dirty, to) = (dirty + segment.size, Offset::new(next));
            } else {
                is_cleanable = false;
            }
        }
        if dirty == 0 {
            return Ok(None);
        }
        let ratio = dirty as f64 / (clean + dirty) as f64;
        let late = now.0.saturating_sub(oldest) > config.max_compaction_lag_ms;
        let due = config.compact && (late || ratio > config.min_cleanable_dirty_ratio);
        Ok(Some(DirtyRange { from, to, ratio, due }))
    }
}

/// Whether `min.compaction.lag.ms` protects a segment.
fn is_young(
    segment: &Segment,
    files: &FileCache,
    config: &TopicConfig,
    now: Millis,
) -> Result<bool, StorageError> {
    if config.min_compaction_lag_ms == 0 {
        return Ok(false);
    }
    let written = segment.largest_timestamp(files)?;
    let age = written.map_or(i64::MAX, |written| now.0.saturating_sub(written.at().0));
    Ok(age < config.min_compaction_lag_ms)
}
