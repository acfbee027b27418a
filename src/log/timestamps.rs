//! Times of batches and segments, with their offsets.

use super::error::{ReadError, StorageError};
use super::file_cache::FileCache;
use super::segment::Segment;
use klog_base::Millis;

/// The largest timestamp in a segment, and its offset.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct TimestampOffset {
    /// -1 if no record has a timestamp.
    pub timestamp: i64,
    /// The last offset of the batch with this timestamp. In files of other writers, any offset of
    /// that batch.
    pub offset: i64,
}

/// The values of an appended batch that the indexes need.
#[derive(Clone, Copy, Debug)]
pub struct BatchSummary {
    pub last_offset: i64,
    /// The largest timestamp; -1 if no record has one.
    pub timestamp: i64,
}

/// The time of the newest record in a segment.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum LargestTimestamp {
    /// The largest timestamp of a record.
    Record(Millis),
    /// The modification time of the file, because no record has a timestamp.
    FileModified(Millis),
}

impl LargestTimestamp {
    pub fn at(self) -> Millis {
        match self {
            LargestTimestamp::Record(at) | LargestTimestamp::FileModified(at) => at,
        }
    }
}

impl Segment {
    /// The largest timestamp, or the modification time of the file if no record has a timestamp, as
    /// in Kafka. `None` for a file from 1970, as archives and copies may leave it.
    pub(crate) fn largest_timestamp(
        &self,
        files: &FileCache,
    ) -> Result<Option<LargestTimestamp>, StorageError> {
        if self.max_timestamp.timestamp >= 0 {
            return Ok(Some(LargestTimestamp::Record(Millis(self.max_timestamp.timestamp))));
        }
        self.modification_time(files)
    }

    /// `None` for a file from 1970.
    pub(crate) fn modification_time(
        &self,
        files: &FileCache,
    ) -> Result<Option<LargestTimestamp>, StorageError> {
        let modified = self.file(files)?.modified();
        let modified = modified.map_err(StorageError::at("stat", &**self.path()))?;
        Ok((modified > Millis(0)).then_some(LargestTimestamp::FileModified(modified)))
    }

    /// The timestamp of the first batch. Read from the file once.
    ///
    /// # Errors
    /// As [`HeaderScan::next`].
    pub(crate) fn first_batch_time(
        &mut self,
        files: &FileCache,
    ) -> Result<Option<Millis>, ReadError> {
        if self.first_timestamp.is_none() && self.size > 0 {
            let first = self.scan(files, 0)?.next()?;
            let header = first.and_then(|found| found.header);
            self.first_timestamp = Some(header.map_or(-1, |header| header.max_timestamp));
        }
        Ok(self.first_timestamp.filter(|first| *first > 0).map(Millis))
    }
}
