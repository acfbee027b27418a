//! Reading batches by offset, and finding records by timestamp.

use smallvec::SmallVec;

use super::Log;
use super::check::{Interrupt, Read};
use super::error::{ReadError, StorageError};
use super::scan::FileBatch;
use super::segment::{Segment, TimestampOffset};
use klog_base::{LeaderEpoch, Millis, Offset};
use klog_os::FileSlice;
use klog_record::{Batch, BatchError, MAX_DECOMPRESSED_BYTES, TimestampType, records};

/// Whole batches, as ranges of segment files.
#[derive(Clone, Debug, Default)]
pub struct LogSlice {
    /// In order of offset.
    pub slices: SmallVec<[FileSlice; 2]>,
    /// Size of all ranges.
    pub bytes: usize,
    /// The end offset of the last segment, if the slice includes its last batch.
    pub(super) segment_end: Option<i64>,
}

/// A record that was found by its timestamp.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct TimedOffset {
    pub offset: Offset,
    pub timestamp: Millis,
    pub leader_epoch: Option<LeaderEpoch>,
}

impl Log {
    /// Finds whole batches, from the one that contains `from` up to `bound`, exclusive.
    ///
    /// `max_bytes` limits their size on disk. With `at_least_one`, the first batch is returned even
    /// if it is larger (KIP-74). A slice may span segments. Only the headers near both ends are
    /// decoded.
    ///
    /// # Errors
    /// `OutOfRange` if `from` is outside of the log; `Damaged` for a batch that cannot be decoded;
    /// `Storage` for a failed read.
    pub fn slice(
        &self,
        from: Offset,
        bound: Offset,
        max_bytes: usize,
        at_least_one: bool,
    ) -> Result<Read<LogSlice>, ReadError> {
        Read::from_result(self.find_slice(from, bound, max_bytes, at_least_one))
    }

    pub(super) fn find_slice(
        &self,
        from: Offset,
        bound: Offset,
        max_bytes: usize,
        at_least_one: bool,
    ) -> Result<LogSlice, Interrupt> {
        if from < self.start || from > self.end {
            let (start, end) = (self.start, self.end);
            return Err(ReadError::OutOfRange { wanted: from, start, end }.into());
        }
        let mut out = LogSlice::default();
        if from >= bound {
            return Ok(out); // without a look at the file: most fetches wait at the end
        }
        let first =
            self.segments.partition_point(|segment| segment.base <= from.get()).saturating_sub(1);
        for (at, segment) in self.segments.iter().enumerate().skip(first) {
            let whole = out.bytes == 0 && at_least_one;
            if segment.base >= bound.get() || (out.bytes >= max_bytes && !whole) {
                break;
            }
            // Kafka's compaction leaves empty segments.
            if segment.size == 0 {
                continue;
            }
            let budget = max_bytes - out.bytes.min(max_bytes);
            if !segment.unchecked.is_empty() {
                self.require_checked(at, from.get().max(segment.base), budget)?;
            }
            let bad_index = |error| self.bad_index(at, error);
            let begin = match (out.bytes, segment.base < from.get()) {
                (0, true) => {
                    segment.find(&self.files, self.disk(), from.get()).map_err(bad_index)?
                }
                _ => segment.scan(&self.files, 0)?.next()?,
            };
            let Some(begin) = begin else { continue };
            let limit = self.limit_in(segment, bound).map_err(bad_index)?;
            let end = self.end_within(segment, &begin, limit, budget, whole).map_err(bad_index)?;
            if end <= begin.position {
                break;
            }
            let slice = segment.slice(&self.files, begin.position, end)?;
            out.bytes += slice.len;
            out.slices.push(slice);
            if end < segment.size {
                out.segment_end = None;
                break;
            }
            let next = self.segments.get(at + 1).map(|next| next.base);
            if next.is_some() {
                // The reader goes on to the next segment, and may read thousands.
                self.files.forget(segment.path());
            }
            out.segment_end = Some(next.unwrap_or(self.end.get()));
        }
        Ok(out)
    }

    /// The position in `segment` of the first batch at or above `bound`.
    fn limit_in(&self, segment: &Segment, bound: Offset) -> Result<u64, ReadError> {
        if bound >= self.end {
            return Ok(segment.size);
        }
        let found = segment.find(&self.files, self.disk(), bound.get())?;
        Ok(found.map_or(segment.size, |found| found.position))
    }

    fn end_within(
        &self,
        segment: &Segment,
        begin: &FileBatch,
        limit: u64,
        budget: usize,
        whole: bool,
    ) -> Result<u64, ReadError> {
        if begin.end() > limit {
            return Ok(begin.position);
        }
        if begin.size > budget {
            return Ok(if whole { begin.end() } else { begin.position });
        }
        let wanted = begin.position.saturating_add(budget as u64).min(limit);
        segment.boundary(&self.files, self.disk(), begin.position, wanted)
    }

    /// The first record whose timestamp is at or above `timestamp` (KIP-79).
    ///
    /// # Errors
    /// `Damaged` for a batch that cannot be decoded; `Storage` for a failed read.
    pub fn offset_for_timestamp(
        &self,
        timestamp: Millis,
    ) -> Result<Read<Option<TimedOffset>>, ReadError> {
        Read::from_result(self.find_timestamp(timestamp))
    }

    fn find_timestamp(&self, timestamp: Millis) -> Result<Option<TimedOffset>, Interrupt> {
        for (at, segment) in self.segments.iter().enumerate() {
            if segment.max_timestamp.timestamp < timestamp.0 {
                self.require_max_timestamp(at)?;
                continue;
            }
            let start = segment
                .position_for_time(&self.files, self.disk(), timestamp.0)
                .map_err(|error| self.bad_index(at, error))?;
            let checked = segment.unchecked.from(start).map_or(segment.size, |(from, _)| from);
            let mut scan = segment.scan(&self.files, start)?;
            let mut position = start;
            while position < segment.size {
                if position >= checked {
                    return Err(self.batch_check(at, position, 0)?.into());
                }
                let Some(found) = scan.next()? else { break };
                position = found.end();
                let Some(header) =
                    found.header.filter(|header| header.max_timestamp >= timestamp.0)
                else {
                    continue;
                };
                if header.last_offset() < self.start.get() {
                    continue;
                }
                let wanted =
                    |offset: i64, time: i64| time >= timestamp.0 && offset >= self.start.get();
                if let Some(hit) = self.first_record(segment, &found, wanted)? {
                    return Ok(Some(hit));
                }
            }
        }
        Ok(None)
    }

    /// The time of the batch that contains `from`, or of the next one: append time, or the first
    /// record's create time, depending on the topic. `None` if there is no such batch or it has no
    /// timestamp.
    ///
    /// Reads the batch header only, without verifying it.
    ///
    /// # Errors
    /// `BadIndex`, `Damaged` and `Storage`, as found.
    pub fn time_at(&self, from: Offset) -> Result<Option<Millis>, ReadError> {
        let first =
            self.segments.partition_point(|segment| segment.base <= from.get()).saturating_sub(1);
        for segment in &self.segments[first..] {
            if segment.size == 0 {
                continue;
            }
            let Some(found) = segment.find(&self.files, self.disk(), from.get())? else { continue };
            let time = found.header.map(|header| match header.timestamp_type() {
                TimestampType::LogAppendTime => header.max_timestamp,
                TimestampType::CreateTime => header.base_timestamp,
            });
            return Ok(time.filter(|time| *time >= 0).map(Millis));
        }
        Ok(None)
    }

    /// The first record with the largest timestamp (KIP-734).
    ///
    /// # Errors
    /// As [`Log::offset_for_timestamp`].
    pub fn offset_of_max_timestamp(&self) -> Result<Read<Option<TimedOffset>>, ReadError> {
        Read::from_result(self.find_max_timestamp())
    }

    fn find_max_timestamp(&self) -> Result<Option<TimedOffset>, Interrupt> {
        (0..self.segments.len()).try_for_each(|at| self.require_max_timestamp(at))?;
        let best = self.segments.iter().map(|segment| segment.max_timestamp).fold(
            TimestampOffset { timestamp: -1, offset: -1 },
            |best, other| {
                if other.timestamp > best.timestamp { other } else { best }
            },
        );
        if best.timestamp < 0 {
            return Ok(None);
        }
        self.find_timestamp(Millis(best.timestamp))
    }

    /// A segment can only be skipped if its largest timestamp is verified.
    fn require_max_timestamp(&self, at: usize) -> Result<(), Interrupt> {
        match &self.segments[at] {
            segment if segment.size == 0 || segment.max_timestamp_is_verified => Ok(()),
            _ => Err(self.max_timestamp_check(at)?.into()),
        }
    }

    fn first_record(
        &self,
        segment: &Segment,
        found: &FileBatch,
        wanted: impl Fn(i64, i64) -> bool,
    ) -> Result<Option<TimedOffset>, ReadError> {
        let path = || segment.path().to_path_buf();
        let damaged = |source: BatchError| ReadError::Damaged {
            file: path(),
            position: found.position,
            source,
        };
        let slice = segment.slice(&self.files, found.position, found.end())?;
        let bytes = slice.read().map_err(StorageError::at("read", path()))?;
        let batch = Batch::new(bytes).map_err(damaged)?;
        batch.check_crc().map_err(damaged)?;
        let walk = records(&batch, MAX_DECOMPRESSED_BYTES)
            .map_err(|error| unreadable(&path(), found, error))?;
        for record in walk {
            let record = record.map_err(|error| unreadable(&path(), found, error))?;
            if wanted(record.offset, record.timestamp) {
                let offset = Offset::from_wire(record.offset).unwrap_or_default();
                let leader_epoch = LeaderEpoch::from_wire(batch.header().partition_leader_epoch);
                return Ok(Some(TimedOffset {
                    offset,
                    timestamp: Millis(record.timestamp),
                    leader_epoch,
                }));
            }
        }
        Ok(None)
    }
}

fn unreadable(
    path: &std::path::Path,
    found: &FileBatch,
    error: klog_record::ReadRecordsError,
) -> ReadError {
    let source = std::io::Error::new(std::io::ErrorKind::InvalidData, error);
    let action = if found.header.is_some() { "read records of" } else { "read" };
    ReadError::Storage(StorageError::at(action, path)(source))
}
