//! A segment: a file of batches, named by its base offset, and its indexes.

use std::io::IoSlice;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use super::check::UncheckedRanges;
use super::error::{ReadError, StorageError};
use super::file_cache::{FileCache, FileShortcut};
use super::file_names::{INDEX_SUFFIX, LOG_SUFFIX, TIME_INDEX_SUFFIX, TXN_INDEX_SUFFIX, path_in};
use super::index::{Index, OffsetEntry, TimeEntry, TxnIndexEntry, TxnIndexState};
use super::scan::{FileBatch, HeaderScan};
pub use super::timestamps::LargestTimestamp;
pub(crate) use super::timestamps::{BatchSummary, TimestampOffset};
use klog_base::Millis;
use klog_os::{Disk, DiskFile, FileSlice};

/// A segment of a log.
#[derive(Debug)]
pub(crate) struct Segment {
    /// The base offset: the first one that the segment can contain.
    pub base: i64,
    /// Size of the batches in bytes.
    pub size: u64,
    pub max_timestamp: TimestampOffset,
    /// The timestamp of the first batch. `segment.ms` counts from it.
    pub first_timestamp: Option<i64>,
    /// Time of the first append by this process. `segment.ms` counts from it if the first batch has
    /// no timestamp.
    pub first_append: Option<Millis>,
    pub offset_index: Index<OffsetEntry>,
    pub time_index: Index<TimeEntry>,
    /// The aborted transactions whose marker is in this segment.
    pub txn_index: Index<TxnIndexEntry>,
    pub txn_index_state: TxnIndexState,
    /// Data from before this start that is not checked yet.
    pub unchecked: UncheckedRanges,
    /// `max_timestamp` comes from the batches. Otherwise it comes from the time index, which may be
    /// wrong.
    pub max_timestamp_is_verified: bool,
    /// An index entry was wrong. The indexes are not used until they are rebuilt.
    pub index_is_bad: bool,
    /// This process built the indexes, so no entry is missing.
    index_is_complete: bool,
    /// Number of times that compaction has replaced the segment.
    pub version: u32,
    /// Number of times that the records of another replica have replaced damaged ones.
    pub repairs: u32,
    path: Arc<Path>,
    shortcut: FileShortcut,
    bytes_since_index_entry: u64,
}

/// If a lookup skips more bytes and batches than these, the index lacks entries.
const SPARSE_BYTES: u64 = 4 << 20;
const SPARSE_BATCHES: u32 = 100;

impl Segment {
    /// An empty segment. The first write creates its files.
    pub(crate) fn empty(folder: &Path, base: i64) -> Segment {
        Segment::with_suffix(folder, base, "")
    }

    /// An empty segment whose file names end in `end`. It will replace another one.
    pub(crate) fn with_suffix(folder: &Path, base: i64, end: &str) -> Segment {
        let path = |suffix: &str| path_in(folder, base, &format!("{suffix}{end}"));
        Segment {
            base,
            size: 0,
            max_timestamp: TimestampOffset { timestamp: -1, offset: base },
            first_timestamp: None,
            first_append: None,
            offset_index: Index::fresh(path(INDEX_SUFFIX)),
            time_index: Index::fresh(path(TIME_INDEX_SUFFIX)),
            txn_index: Index::fresh(path(TXN_INDEX_SUFFIX)),
            txn_index_state: TxnIndexState::own(base),
            unchecked: UncheckedRanges::default(),
            max_timestamp_is_verified: true,
            index_is_bad: false,
            index_is_complete: true,
            version: 0,
            repairs: 0,
            path: path(LOG_SUFFIX).into(),
            shortcut: FileShortcut::default(),
            bytes_since_index_entry: 0,
        }
    }

    /// This segment, sealed, after its files were renamed to their final names.
    pub(crate) fn after_rename(&self, folder: &Path) -> Segment {
        let names = Segment::empty(folder, self.base);
        Segment {
            size: self.size,
            max_timestamp: self.max_timestamp,
            first_timestamp: self.first_timestamp,
            offset_index: Index::sealed(names.offset_index.path().into()),
            time_index: Index::sealed(names.time_index.path().into()),
            txn_index: Index::sealed(names.txn_index.path().into()),
            txn_index_state: self.txn_index_state,
            ..names
        }
    }

    /// Call this after the folder of the segment's files was renamed.
    pub(crate) fn set_folder(&mut self, folder: &Path) {
        let path = |suffix: &str| path_in(folder, self.base, suffix);
        (self.path, self.shortcut) = (path(LOG_SUFFIX).into(), FileShortcut::default());
        self.offset_index.set_path(path(INDEX_SUFFIX));
        self.time_index.set_path(path(TIME_INDEX_SUFFIX));
        self.txn_index.set_path(path(TXN_INDEX_SUFFIX));
    }

    /// Marks the indexes as loaded from disk and unverified.
    pub(crate) fn mark_indexes_unverified(&mut self) {
        self.max_timestamp_is_verified = false;
        self.index_is_complete = false;
    }

    /// Takes the indexes of `fresh`, which were rebuilt from all batches of this segment.
    pub(crate) fn replace_indexes(&mut self, fresh: Segment) {
        (self.offset_index, self.time_index) = (fresh.offset_index, fresh.time_index);
        (self.max_timestamp, self.bytes_since_index_entry) =
            (fresh.max_timestamp, fresh.bytes_since_index_entry);
        (self.max_timestamp_is_verified, self.index_is_bad, self.index_is_complete) =
            (true, false, true);
    }

    /// The path of the `.log` file.
    pub(crate) fn path(&self) -> &Arc<Path> {
        &self.path
    }

    /// The open `.log` file.
    pub(crate) fn file(&self, files: &FileCache) -> Result<Arc<dyn DiskFile>, StorageError> {
        files.get_by(&self.shortcut, &self.path)
    }

    /// Writes batches of these sizes at the end of the segment, together. A failed write is undone.
    ///
    /// # Errors
    /// The error of the write, and whether undoing it failed too.
    pub(crate) fn append(
        &mut self,
        files: &FileCache,
        parts: &mut [IoSlice<'_>],
        batches: impl Iterator<Item = (usize, BatchSummary)>,
        interval: u32,
    ) -> Result<(), (StorageError, bool)> {
        let file = self.file(files).map_err(|error| (error, false))?;
        if let Err(source) = file.write_all_at(parts, self.size) {
            let kept = file.set_len(self.size).is_err();
            return Err((StorageError::at("write", &*self.path)(source), kept));
        }
        for (size, batch) in batches {
            self.note(self.size, size, batch, interval);
        }
        Ok(())
    }

    /// Adds a batch at `position` to the size, the largest timestamp and, if due, the indexes
    /// (Kafka's `LogSegment.append`).
    pub(crate) fn note(&mut self, position: u64, size: usize, batch: BatchSummary, interval: u32) {
        self.first_timestamp.get_or_insert(batch.timestamp);
        if batch.timestamp > self.max_timestamp.timestamp {
            self.max_timestamp =
                TimestampOffset { timestamp: batch.timestamp, offset: batch.last_offset };
        }
        if self.bytes_since_index_entry > u64::from(interval) {
            let relative_offset = (batch.last_offset - self.base) as u32;
            self.offset_index.push(OffsetEntry { relative_offset, position: position as u32 });
            self.push_time();
            self.bytes_since_index_entry = 0;
        }
        self.bytes_since_index_entry += size as u64;
        self.size = position + size as u64;
    }

    fn push_time(&mut self) {
        if self.max_timestamp.timestamp >= 0 {
            let relative_offset = (self.max_timestamp.offset - self.base) as u32;
            self.time_index
                .push(TimeEntry { timestamp: self.max_timestamp.timestamp, relative_offset });
        }
    }

    /// Writes the index entries that are not in the files yet.
    pub(crate) fn write_indexes(&mut self, disk: &dyn Disk) -> Result<(), StorageError> {
        self.txn_index.write_any(disk)?;
        self.offset_index.write(disk)?;
        self.time_index.write(disk)
    }

    /// Completes the index files for sealing: the largest timestamp gets an entry. The segment can
    /// still be appended to.
    pub(crate) fn finish(&mut self, disk: &dyn Disk) -> Result<(), StorageError> {
        self.push_time();
        self.write_indexes(disk)
    }

    /// Syncs the batches and the indexes.
    ///
    /// # Errors
    /// A failed fsync is final for the log directory.
    pub(crate) fn sync(&self, files: &FileCache, disk: &dyn Disk) -> Result<(), StorageError> {
        let file = self.file(files)?;
        file.sync_data().map_err(StorageError::at("fdatasync", &*self.path))?;
        self.txn_index.sync_any(disk)?;
        self.offset_index.sync(disk)?;
        self.time_index.sync(disk)
    }

    pub(crate) fn index_paths(&self) -> [PathBuf; 3] {
        [self.txn_index.path(), self.time_index.path(), self.offset_index.path()]
            .map(Path::to_path_buf)
    }

    /// Removes the batches from `position` on, whose offsets are at or above `end`, from the indexes
    /// and the other state. Also opens a sealed segment to appends. The file is not changed.
    ///
    /// # Errors
    /// As [`HeaderScan::next`], for the remaining batches.
    pub(crate) fn forget_from(
        &mut self,
        files: &FileCache,
        disk: &dyn Disk,
        (position, end): (u64, i64),
        interval: u32,
    ) -> Result<(), ReadError> {
        let base = self.base;
        if !self.txn_index.reopen(disk)? {
            self.txn_index = Index::fresh(self.txn_index.path().into());
        }
        self.txn_index.keep_while(|entry| entry.aborted.last_offset < end);
        self.txn_index_state.last_stable_at_end = i64::MIN;
        self.unchecked.remove(position, u64::MAX);
        let is_indexed = !self.index_is_bad
            && self.offset_index.reopen(disk)?
            && self.time_index.reopen(disk)?;
        if is_indexed {
            self.offset_index.keep_while(|entry| u64::from(entry.position) < position);
            self.time_index.keep_while(|entry| base + i64::from(entry.relative_offset) < end);
            match self.index_rest(files, disk, position, interval) {
                Err(ReadError::Damaged { .. }) => {}
                done => return done,
            }
        }
        // An index was missing or wrong.
        self.offset_index = Index::fresh(self.offset_index.path().into());
        self.time_index = Index::fresh(self.time_index.path().into());
        (self.max_timestamp_is_verified, self.index_is_bad, self.index_is_complete) =
            (true, false, true);
        self.index_rest(files, disk, position, interval)
    }

    /// Indexes the batches between the last entry of the offset index and `end`.
    fn index_rest(
        &mut self,
        files: &FileCache,
        disk: &dyn Disk,
        end: u64,
        interval: u32,
    ) -> Result<(), ReadError> {
        let last = self.offset_index.with(disk, |entries| entries.last())?;
        let newest = self.time_index.with(disk, |entries| entries.last())?;
        self.max_timestamp = match newest {
            Some(entry) => TimestampOffset {
                timestamp: entry.timestamp,
                offset: self.base + i64::from(entry.relative_offset),
            },
            None => TimestampOffset { timestamp: -1, offset: self.base },
        };
        self.size = last.map_or(0, |entry| u64::from(entry.position));
        self.bytes_since_index_entry = 0;
        if end == 0 {
            (self.first_timestamp, self.first_append) = (None, None);
        }
        let path = self.path.clone();
        let mut scan = HeaderScan::new(self.file(files)?, &path, self.size, end);
        while let Some(found) = scan.next()? {
            self.note(found.position, found.size, found.summary(), interval);
        }
        Ok(())
    }

    /// Closes a finished segment to appends and drops its index entries from memory.
    pub(crate) fn seal(&mut self) {
        self.offset_index.drop_entries();
        self.time_index.drop_entries();
        self.txn_index.drop_entries();
    }

    /// Seals a segment after recovery. The next start trusts the index files, so they are replaced
    /// atomically.
    pub(crate) fn seal_recovered(&mut self, disk: &dyn Disk) -> Result<(), StorageError> {
        self.push_time();
        self.time_index.replace(disk)?;
        self.offset_index.replace(disk)?;
        self.seal();
        Ok(())
    }

    /// The last entry of the offset index at or below `offset`.
    pub(crate) fn lookup(
        &self,
        disk: &dyn Disk,
        offset: i64,
    ) -> Result<Option<OffsetEntry>, StorageError> {
        let relative = u32::try_from(offset - self.base).unwrap_or(0);
        self.offset_index
            .with(disk, |entries| entries.last_where(|entry| entry.relative_offset <= relative))
    }

    /// Truncates the index files, durably, to the entries in memory. The others describe batches
    /// that are gone.
    pub(crate) fn truncate_indexes(&self, disk: &dyn Disk) -> Result<(), StorageError> {
        self.offset_index.truncate_file(disk)?;
        self.time_index.truncate_file(disk)?;
        self.txn_index.truncate_file(disk)
    }

    /// The batch that contains `offset`, or the next one; `None` at the end.
    ///
    /// # Errors
    /// As [`HeaderScan::next`]; `BadIndex` if the index leads to no batch, or to a later one.
    pub(crate) fn find(
        &self,
        files: &FileCache,
        disk: &dyn Disk,
        offset: i64,
    ) -> Result<Option<FileBatch>, ReadError> {
        self.find_below(files, disk, offset, self.size)
    }

    /// Like [`Segment::find`], among the batches below `end`, where a batch must end.
    ///
    /// # Errors
    /// As [`Segment::find`].
    pub(crate) fn find_below(
        &self,
        files: &FileCache,
        disk: &dyn Disk,
        offset: i64,
        end: u64,
    ) -> Result<Option<FileBatch>, ReadError> {
        let near = self.lookup(disk, offset)?;
        let from = near.map_or(0, |entry| u64::from(entry.position));
        let mut scan = HeaderScan::new(self.file(files)?, &self.path, from, end);
        let (mut entry, mut steps) = (near, 0);
        while let Some(found) = self.step(&mut scan, entry.take())? {
            if found.last_offset >= offset {
                return Ok(Some(found));
            }
            steps += 1;
            let sparse = steps > SPARSE_BATCHES && found.position - from > SPARSE_BYTES;
            if sparse && !self.index_is_complete {
                return Err(self.bad_index());
            }
        }
        Ok(None)
    }

    /// Like [`Segment::find`], without the index.
    ///
    /// # Errors
    /// As [`HeaderScan::next`].
    pub(crate) fn find_without_index(
        &self,
        files: &FileCache,
        offset: i64,
    ) -> Result<Option<FileBatch>, ReadError> {
        let mut scan = self.scan(files, 0)?;
        while let Some(found) = scan.next()? {
            if found.last_offset >= offset {
                return Ok(Some(found));
            }
        }
        Ok(None)
    }

    /// The next batch of a scan. If an index entry led there, the batch must not end after the
    /// entry's offset. It may end earlier: older Kafka versions store the end of all batches that
    /// were appended together.
    fn step(
        &self,
        scan: &mut HeaderScan<'_>,
        entry: Option<OffsetEntry>,
    ) -> Result<Option<FileBatch>, ReadError> {
        let Some(entry) = entry else { return scan.next() };
        let last = self.base + i64::from(entry.relative_offset);
        match scan.next() {
            Ok(Some(found)) => {
                let first = found.first_offset();
                let borne_out = self.base <= first && found.last_offset <= last;
                if borne_out { Ok(Some(found)) } else { Err(self.bad_index()) }
            }
            Ok(None) | Err(ReadError::Damaged { .. }) => Err(self.bad_index()),
            Err(other) => Err(other),
        }
    }

    fn bad_index(&self) -> ReadError {
        ReadError::BadIndex { file: self.path.to_path_buf() }
    }

    /// The largest position up to `limit` where a batch ends. `from` must be such a position.
    ///
    /// # Errors
    /// As [`Segment::find`].
    pub(crate) fn boundary(
        &self,
        files: &FileCache,
        disk: &dyn Disk,
        from: u64,
        limit: u64,
    ) -> Result<u64, ReadError> {
        if limit >= self.size {
            return Ok(self.size);
        }
        let mut entry = self
            .offset_index
            .with(disk, |entries| entries.last_where(|entry| u64::from(entry.position) <= limit))?
            .filter(|entry| u64::from(entry.position) > from);
        let near = entry.map_or(from, |entry| u64::from(entry.position));
        let mut scan = self.scan(files, near)?;
        let mut boundary = near;
        while let Some(found) = self.step(&mut scan, entry.take())? {
            if found.end() > limit {
                break;
            }
            boundary = found.end();
        }
        Ok(boundary)
    }

    /// A scan from `position` on, where a batch must begin.
    pub(crate) fn scan(
        &self,
        files: &FileCache,
        position: u64,
    ) -> Result<HeaderScan<'_>, StorageError> {
        Ok(HeaderScan::new(self.file(files)?, &self.path, position, self.size))
    }

    /// The bytes from `start` to `end`.
    pub(crate) fn slice(
        &self,
        files: &FileCache,
        start: u64,
        end: u64,
    ) -> Result<FileSlice, StorageError> {
        let len = usize::try_from(end - start).unwrap_or(usize::MAX);
        Ok(FileSlice { file: self.file(files)?, position: start, len })
    }

    /// The position of a batch before which all timestamps are below `timestamp`.
    ///
    /// # Errors
    /// As [`Segment::find`]; `BadIndex` also if the time index names a batch with another
    /// timestamp.
    pub(crate) fn position_for_time(
        &self,
        files: &FileCache,
        disk: &dyn Disk,
        timestamp: i64,
    ) -> Result<u64, ReadError> {
        let before = self
            .time_index
            .with(disk, |entries| entries.last_where(|entry| entry.timestamp < timestamp))?;
        let Some(before) = before else { return Ok(0) };
        let found = self.find(files, disk, self.base + i64::from(before.relative_offset))?;
        let found = found.ok_or_else(|| self.bad_index())?;
        if found.has_max_timestamp(before.timestamp) {
            Ok(found.position)
        } else {
            Err(self.bad_index())
        }
    }
}
