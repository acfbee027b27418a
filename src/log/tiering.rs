//! The local part of a tiered log: the segment to upload next, and the segments that may go because
//! the bucket has them.
//!
//! [`Log::start`] is the start of the local part, and [`Log::first_offset`] that of both tiers. The
//! knowledge about the bucket lives in memory, so after a start no segment goes until the manifest
//! was read again.

use std::io::ErrorKind;
use std::path::Path;
use std::sync::Arc;

use bytes::Bytes;

use super::Log;
use super::check::{Interrupt, Read};
use super::error::{ReadError, StorageError};
use super::file_names::{
    INDEX_SUFFIX, LOG_SUFFIX, PRODUCER_SNAPSHOT_SUFFIX, TIME_INDEX_SUFFIX, TXN_INDEX_SUFFIX,
    path_in,
};
use super::index::AbortedTxn;
use super::producer::snapshot;
use klog_base::{LeaderEpoch, Millis, Offset};
use klog_os::FileSlice;
use klog_record::{BatchHeader, HEADER_LEN};

/// A file in the folder of a log that has seen segments in its manifest. A missing or older manifest
/// is a failure then, and no reason to skip records. The file is empty, or has the token of the last
/// of these segments.
pub const BUCKET_MARK: &str = ".klog-remote";

/// The log's knowledge of its manifest.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct BucketState {
    /// The start of both tiers; `None` until it is known.
    pub start: Option<Offset>,
    /// The bucket has the records of this log below this offset.
    pub uploaded_end: Offset,
    /// The last leader epoch in which this replica has fenced earlier leaders.
    pub opened_in: Option<LeaderEpoch>,
    pub is_marked: bool,
    /// The start and the uploaded end at which this process has written a token.
    pub token_at: Option<(Option<Offset>, Offset)>,
}

/// The part of a sealed segment that the bucket lacks. All of its transactions are decided.
#[derive(Clone, Debug)]
pub struct Upload {
    pub base: Offset,
    /// The base offset of the next segment.
    pub end: Offset,
    pub file: Arc<Path>,
    pub batches: FileSlice,
    pub modified: Millis,
    pub epochs: Vec<(LeaderEpoch, Offset)>,
    /// The aborted transactions that overlap with the batches.
    pub aborted: Vec<AbortedTxn>,
    /// The transactions that end in later segments: producer id and first offset.
    pub open: Vec<(i64, i64)>,
    /// The producer states at `end`; `None` without producers.
    pub snapshot: Option<Bytes>,
}

impl Log {
    pub fn is_tiered(&self) -> bool {
        self.config.tiering.enable
    }

    /// The log start offset for clients. While that of a tiered log is unknown, it is 0: a higher
    /// guess would make consumers skip records, and followers delete them.
    #[inline]
    pub fn first_offset(&self) -> Offset {
        match self.is_tiered() {
            true => self.bucket.start.unwrap_or_default().min(self.start),
            false => self.start,
        }
    }

    /// Whether only the bucket can have the record at `offset`.
    #[inline]
    pub fn is_remote(&self, offset: Offset) -> bool {
        offset < self.start && offset >= self.first_offset()
    }

    /// The start in the manifest, if it is known.
    pub fn bucket_start(&self) -> Option<Offset> {
        self.bucket.start
    }

    /// Notes the start in a manifest that was just read or written.
    pub fn set_bucket_start(&mut self, start: Offset) {
        self.bucket.start = Some(start);
    }

    /// Notes the log start offset of the leader.
    pub fn raise_bucket_start(&mut self, start: Offset) {
        self.bucket.start = self.bucket.start.map(|known| known.max(start));
    }

    /// Notes that a committed manifest has the records of this log below `end`.
    ///
    /// # Errors
    /// The mark cannot be written.
    pub fn set_uploaded_end(&mut self, end: Offset) -> Result<(), StorageError> {
        if end > self.bucket.start.unwrap_or_default() {
            self.mark_bucket()?;
        }
        self.bucket.uploaded_end = end;
        Ok(())
    }

    pub(super) fn mark_bucket(&mut self) -> Result<(), StorageError> {
        if !self.bucket.is_marked {
            let path = self.folder.join(BUCKET_MARK);
            self.unsynced_names.change();
            if self.bucket_token().is_none() {
                self.os.disk.write(&path, &[]).map_err(StorageError::at("write", &path))?;
            }
            self.bucket.is_marked = true;
        }
        Ok(())
    }

    /// The content of the mark. Blocking.
    pub fn bucket_token(&self) -> Option<Vec<u8>> {
        self.disk().read(&self.folder.join(BUCKET_MARK)).ok().flatten()
    }

    /// Remembers the segment that has the last record below `end`. Blocking.
    pub fn set_bucket_token(&mut self, end: Offset, token: &[u8]) {
        let at = (self.bucket.start, end);
        if self.bucket.token_at != Some(at) {
            // A full disk gets room only if its uploaded segments can go without a token.
            let written = self.os.disk.write(&self.folder.join(BUCKET_MARK), token);
            self.bucket.token_at = written.is_ok().then_some(at);
        }
    }

    /// Call this before the log begins anew, after records that it has never had.
    pub(super) fn forget_bucket_token(&mut self) -> Result<(), StorageError> {
        if self.is_tiered() && self.bucket_token().is_some_and(|token| !token.is_empty()) {
            let path = self.folder.join(BUCKET_MARK);
            self.os.disk.replace(&path, &[]).map_err(StorageError::at("write", &path))?;
        }
        Ok(())
    }

    /// Whether records may be missing here because a manifest named them.
    pub fn relies_on_bucket(&self) -> bool {
        let is_marked = || !matches!(self.disk().read(&self.folder.join(BUCKET_MARK)), Ok(None));
        self.start > Offset::ZERO && (self.bucket.is_marked || is_marked())
    }

    /// Call this when tiered storage is turned off.
    pub(super) fn forget_bucket(&mut self) {
        self.bucket = BucketState::default();
        // A mark that stays only makes klog ask the operator.
        let _ = self.os.disk.remove_if_there(&self.folder.join(BUCKET_MARK));
    }

    pub fn bucket_opened_in(&self) -> Option<LeaderEpoch> {
        self.bucket.opened_in
    }

    pub fn set_bucket_opened_in(&mut self, epoch: LeaderEpoch) {
        self.bucket.opened_in = Some(epoch);
    }

    pub fn epochs(&self) -> &[(LeaderEpoch, Offset)] {
        self.epochs.entries()
    }

    /// The [original checksum](klog_record::BatchHeader::original_crc) of the batch that has
    /// `offset`. Blocking.
    ///
    /// # Errors
    /// As [`Log::slice`].
    pub fn crc_at(&self, offset: Offset) -> Result<Read<Option<u32>>, ReadError> {
        if !(self.start..self.end).contains(&offset) {
            return Ok(Read::Data(None));
        }
        let found = self.slice(offset, self.end, 0, true)?.map(|found| {
            let Some(batch) = found.slices.first() else { return Ok(None) };
            let head = FileSlice { len: batch.len.min(HEADER_LEN), ..batch.clone() }.read();
            let header = BatchHeader::parse(&head.map_err(StorageError::at("read", &self.folder))?);
            let header = header.ok().filter(|header| header.base_offset <= offset.get());
            Ok::<_, StorageError>(header.and_then(|header| header.original_crc()))
        });
        Ok(match found {
            Read::Data(crc) => Read::Data(crc?),
            Read::CheckFirst(check) => Read::CheckFirst(check),
        })
    }

    /// The size of the segments with records from `offset` on.
    pub fn bytes_from(&self, offset: Offset) -> u64 {
        let first = self.segments.partition_point(|it| it.base <= offset.get()).saturating_sub(1);
        self.segments[first..].iter().map(|segment| segment.size).sum()
    }

    /// Seals the active segment if it is older than `segment.ms` or local retention, so that it can be
    /// uploaded although no record follows. Returns whether it did.
    pub fn roll_if_old(&mut self, now: Millis) -> Result<bool, StorageError> {
        if self.offline || self.active().size == 0 {
            return Ok(false);
        }
        let begun = *self.active().first_append.get_or_insert(now);
        let is_old = now.0.saturating_sub(begun.0) > self.config.segment_ms
            || self.segments.len() == 1 && self.exceeds_local_retention(now)?.is_some();
        is_old.then(|| self.roll()).transpose().map(|rolled| rolled.is_some())
    }

    /// The start that total retention gives a log without segments in the bucket. `None` while the
    /// first local segment stays: the local start says nothing about the records below it.
    pub fn start_after_retention(&self, now: Millis) -> Result<Option<Offset>, StorageError> {
        let (ms, bytes) = self.config.total_retention();
        let (mut start, mut rest) = (self.start, self.size_bytes());
        for (at, segment) in self.segments.iter().enumerate() {
            let next = self.segments.get(at + 1).map_or(self.end, |it| Offset::new(it.base));
            rest -= segment.size;
            let is_surplus = u64::try_from(bytes).is_ok_and(|kept| rest >= kept);
            let is_old = segment.max_timestamp_is_verified && segment.size > 0 && ms >= 0 && {
                let newest = segment.largest_timestamp(&self.files)?;
                newest.is_some_and(|newest| now.0.saturating_sub(newest.at().0) > ms)
            };
            if next > self.high_watermark() || !(is_surplus || is_old) {
                break;
            }
            start = start.max(next);
        }
        Ok((start > self.start).then_some(start))
    }

    /// The next upload, if the bucket ends at `from`. Its records and the markers of their
    /// transactions are committed and on disk.
    ///
    /// # Errors
    /// As [`Log::slice`].
    pub fn next_upload(
        &self,
        from: Offset,
        now: Millis,
    ) -> Result<Read<Option<Upload>>, ReadError> {
        Read::from_result(self.find_upload(from, now))
    }

    fn find_upload(&self, from: Offset, now: Millis) -> Result<Option<Upload>, Interrupt> {
        let decided = self.stable_below(self.settled());
        let first = self.segments.partition_point(|it| it.base <= from.get()).saturating_sub(1);
        for at in first..self.segments.len() - 1 {
            let (segment, end) = (&self.segments[at], Offset::new(self.segments[at + 1].base));
            if end > decided || self.is_lagging(at, now)? {
                break;
            }
            let slice = self.find_slice(from, end, segment.size as usize, true)?;
            // Compaction may have emptied the rest of the segment.
            let Some(batches) = slice.slices.first().cloned() else { continue };
            let producers = self.producers_at(end.get())?;
            let open = producers.open().filter_map(|(id, it)| Some((id, it.transaction_start?)));
            let later = self.epochs().iter().filter(|(_, first)| from < *first && *first < end);
            let modified = batches.file.modified();
            return Ok(Some(Upload {
                base: from,
                end,
                file: segment.path().clone(),
                modified: modified.map_err(StorageError::at("stat", &**segment.path()))?,
                epochs: self
                    .epoch_of(from)
                    .map(|it| (it, from))
                    .into_iter()
                    .chain(later.copied())
                    .collect(),
                aborted: self.find_aborted(from, &slice)?,
                open: open.collect(),
                snapshot: producers.iter().next().map(|_| snapshot::bytes_of(&producers).into()),
                batches,
            }));
        }
        Ok(None)
    }

    /// Whether `remote.copy.lag.*` delays the upload of a segment (KIP-1241). Local retention ends
    /// every delay.
    fn is_lagging(&self, at: usize, now: Millis) -> Result<bool, StorageError> {
        let (tiering, (local_ms, local_bytes)) =
            (&self.config.tiering, self.config.local_retention());
        let limit = |lag: i64, local: i64| [lag, local].into_iter().filter(|it| *it >= 0).min();
        let (ms, bytes) =
            (limit(tiering.copy_lag_ms, local_ms), limit(tiering.copy_lag_bytes, local_bytes));
        if ms == Some(0) || ms.or(bytes).is_none() {
            return Ok(false);
        }
        let newer: u64 = self.segments[at + 1..].iter().map(|segment| segment.size).sum();
        let newest = self.segments[at].largest_timestamp(&self.files)?;
        let age = newest.map_or(i64::MAX, |newest| now.0.saturating_sub(newest.at().0));
        Ok(ms.is_none_or(|ms| (0..ms).contains(&age))
            && bytes.is_none_or(|bytes| newer < bytes as u64))
    }

    /// The base offset of the first segment.
    pub fn first_base(&self) -> Offset {
        Offset::new(self.segments[0].base)
    }

    /// Moves the segments of `older`, which ends at [`Log::first_base`], into this log's folder, and
    /// lets the log start at `start`. The log has them once it is opened again. A crash leaves a log
    /// without gaps. Blocking.
    ///
    /// # Errors
    /// The disk failed or is full.
    pub fn prepend(mut self, mut older: Log, start: Offset) -> Result<(), StorageError> {
        assert!(older.end == self.first_base() || older.start == older.end, "no gap remains");
        let disk = self.os.disk.clone();
        older.close()?;
        self.epochs.prepend(&older.epochs, &*disk)?;
        for segment in older.segments.iter().rev().filter(|segment| segment.size > 0) {
            for suffix in [INDEX_SUFFIX, TIME_INDEX_SUFFIX, TXN_INDEX_SUFFIX, LOG_SUFFIX] {
                let [from, to] =
                    [&older, &self].map(|log| path_in(&log.folder, segment.base, suffix));
                match disk.rename(&from, &to) {
                    Err(error) if error.kind() == ErrorKind::NotFound && suffix != LOG_SUFFIX => {}
                    renamed => renamed.map_err(StorageError::at("rename", from))?,
                }
            }
            disk.sync_dir(&self.folder).map_err(StorageError::at("fsync", &self.folder))?;
        }
        let Some(checkpoints) = &self.checkpoints else { return Ok(()) };
        checkpoints.lower_start(&*disk, &self.partition, start)
    }

    /// Empties the log and begins it at `start`, behind records that are in the bucket. `producers` is
    /// a valid snapshot at this offset. Blocking.
    ///
    /// # Errors
    /// As [`Log::truncate_fully_to`].
    pub fn begin_behind_bucket(
        &mut self,
        start: Offset,
        producers: Option<&[u8]>,
        now: Millis,
    ) -> Result<(), StorageError> {
        self.truncate_fully_to(start, now)?;
        // A crash before this only weakens the detection of duplicates.
        if let Some(bytes) = producers {
            let path = path_in(&self.folder, start.get(), PRODUCER_SNAPSHOT_SUFFIX);
            self.os.disk.replace(&path, bytes).map_err(StorageError::at("write", &path))?;
            self.producers = snapshot::read(self.disk(), &path)?.unwrap_or_default();
        }
        self.set_uploaded_end(start)
    }
}
