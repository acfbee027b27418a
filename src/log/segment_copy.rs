//! Replacing a damaged segment by the same records of another replica.
//!
//! [`Log::copies_for`] tells which segments have to be fetched again. A [`SegmentCopy`] takes the
//! fetched records and writes them to a new file, without the log's lock. [`Log::replace_damaged`]
//! renames it over the damaged one. All of the new file is checked before it is served, like data
//! from before this start; the check also rebuilds the indexes.

use std::io::IoSlice;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use bytes::Bytes;

use super::Log;
use super::check::UncheckedRanges;
use super::compaction::Replacement;
use super::error::{AppendError, StorageError};
use super::file_names::{LOG_SUFFIX, TMP_SUFFIX, path_in};
use super::follower_append::{next_batch, range_of};
use super::index::TxnIndexState;
use super::truncation_count::SeenTruncations;
use klog_base::{Millis, Offset};
use klog_os::{Disk, DiskFile};

/// A segment that is damaged again after so many repairs is on a bad disk.
const MAX_REPAIRS: u32 = 3;

/// A new copy of a segment, which is being written.
#[derive(Debug)]
pub struct SegmentCopy {
    disk: Arc<dyn Disk>,
    path: PathBuf,
    file: Arc<dyn DiskFile>,
    base: i64,
    /// The base offset of the next segment.
    next: i64,
    version: u32,
    /// Compaction may have removed records.
    has_gaps: bool,
    /// Whether this copy completes the repair.
    is_last: bool,
    /// The offset from which to fetch.
    from: i64,
    size: u64,
    modified: Millis,
    truncations: SeenTruncations,
}

/// Why a replica's records cannot replace those of a damaged segment.
#[derive(Debug, thiserror::Error)]
pub enum CopyError {
    #[error("the replica sent offsets {first} to {last}; expected {expected}")]
    OutOfPlace { first: i64, last: i64, expected: i64 },
    #[error(transparent)]
    Damaged(#[from] AppendError),
    #[error(transparent)]
    Storage(#[from] StorageError),
}

impl SegmentCopy {
    /// The offset from which to fetch; `None` once the copy is complete.
    pub fn wants(&self) -> Option<Offset> {
        (self.from < self.next).then(|| Offset::new(self.from))
    }

    /// All records of the segment are below this offset.
    pub fn end(&self) -> Offset {
        Offset::new(self.next)
    }

    /// Begins anew, with the records of another replica.
    ///
    /// # Errors
    /// The file cannot be truncated.
    pub fn restart(&mut self, log_start: Offset) -> Result<(), StorageError> {
        (self.from, self.size) = (self.base.max(log_start.get()), 0);
        self.file.set_len(0).map_err(StorageError::at("truncate", &self.path))
    }

    /// Writes fetched records. The last batch may be incomplete and is then ignored. Blocking.
    ///
    /// # Errors
    /// See [`CopyError`].
    pub fn append(&mut self, records: &Bytes) -> Result<(), CopyError> {
        let (mut position, mut batches) = (0, Vec::new());
        while let Some(batch) = next_batch(records, position)? {
            let (first, last) = (batch.first_offset(), batch.last_offset);
            if first >= self.next {
                // Compaction has removed all records in between.
                self.from = self.next;
                break;
            }
            // The log may start within its first batch.
            let fits = match self.has_gaps || self.size == 0 && batches.is_empty() {
                true => last >= self.from,
                false => first == self.from,
            };
            if !fits || last < first || last >= self.next {
                return Err(CopyError::OutOfPlace { first, last, expected: self.from });
            }
            self.from = last + 1;
            position += batch.size;
            batches.push(batch);
        }
        let bytes = &records[range_of(&batches)];
        let written = self.file.write_all_at(&mut [IoSlice::new(bytes)], self.size);
        written.map_err(StorageError::at("write", &self.path))?;
        self.size += bytes.len() as u64;
        Ok(())
    }

    /// Makes the complete copy durable. Blocking.
    ///
    /// # Errors
    /// The disk failed.
    pub fn finish(&self) -> Result<(), StorageError> {
        // The age of records without timestamps counts from it.
        self.file.set_modified(self.modified).map_err(StorageError::at("date", &self.path))?;
        self.file.sync_all().map_err(StorageError::at("fsync", &self.path))
    }
}

impl Drop for SegmentCopy {
    fn drop(&mut self) {
        // Otherwise the next start removes it.
        let _ = self.disk.remove_if_there(&self.path);
    }
}

impl Log {
    /// The copies to be made because the segment in `file` is damaged, in order. Seals the segment if
    /// it is the active one.
    ///
    /// In a compacted log, these are also the copies of all earlier segments: the other replica may
    /// have removed a tombstone from this segment because it has no older record of that key. And they
    /// are those of the later ones that are compacted: the other replica may still have a record whose
    /// tombstone is gone here. The damaged one is last, so that an interrupted repair begins again.
    ///
    /// # Errors
    /// A file cannot be created, or the segment was repaired too often.
    pub fn copies_for(&mut self, file: &Path) -> Result<Vec<SegmentCopy>, StorageError> {
        let damaged = self.segments.iter().position(|segment| **segment.path() == *file);
        let Some(damaged) = damaged else { return Ok(Vec::new()) };
        if self.segments[damaged].repairs == MAX_REPAIRS {
            let again = std::io::Error::other("the disk damages the segment again and again");
            return Err(StorageError::at("repair", file)(again));
        }
        if damaged + 1 == self.segments.len() {
            self.roll()?;
        }
        let has_gaps = self.config.compact || self.was_compacted;
        let first = if has_gaps { 0 } else { damaged };
        let cleaned = self.checkpoints.as_ref().filter(|_| has_gaps);
        let cleaned =
            cleaned.map_or(0, |checkpoints| checkpoints.cleaned.of(&self.partition).get());
        let later =
            (damaged + 1..self.segments.len() - 1).filter(|at| self.segments[*at].base < cleaned);
        let copied = (first..damaged).chain(later).chain([damaged]);
        copied.map(|at| self.new_copy(at, has_gaps, at == damaged)).collect()
    }

    fn new_copy(
        &self,
        at: usize,
        has_gaps: bool,
        is_last: bool,
    ) -> Result<SegmentCopy, StorageError> {
        let segment = &self.segments[at];
        let (disk, base) = (self.os.disk.clone(), segment.base);
        let path = path_in(&self.folder, base, &format!("{LOG_SUFFIX}{TMP_SUFFIX}"));
        let damaged = segment.file(&self.files)?;
        Ok(SegmentCopy {
            modified: damaged.modified().map_err(StorageError::at("stat", &**segment.path()))?,
            file: disk.write(&path, &[]).map_err(StorageError::at("create", &path))?,
            disk,
            path,
            base,
            next: self.segments[at + 1].base,
            version: segment.version,
            has_gaps,
            is_last,
            from: base.max(self.start.get()),
            size: 0,
            truncations: self.truncations.seen(),
        })
    }

    /// Replaces a segment by its finished copy.
    ///
    /// # Errors
    /// The disk failed. After a crash, the old or the new file is there.
    pub fn replace_damaged(&mut self, copy: &SegmentCopy) -> Result<Replacement, StorageError> {
        let found = self.segments.binary_search_by_key(&copy.base, |segment| segment.base);
        let is_same = |at: &usize| self.segments[*at].version == copy.version;
        let is_valid = !self.offline && !copy.truncations.is_outdated() && copy.wants().is_none();
        let Some(at) = found.ok().filter(|at| is_valid && is_same(at)) else {
            return Ok(Replacement::Outdated);
        };
        let path = self.segments[at].path().clone();
        self.os.disk.rename(&copy.path, &path).map_err(StorageError::at("rename", &copy.path))?;
        self.files.forget(&path);
        self.unsynced_names.change();
        let segment = &mut self.segments[at];
        segment.size = copy.size;
        segment.version += 1;
        segment.repairs += 1;
        segment.unchecked = UncheckedRanges::below(copy.size);
        segment.mark_indexes_unverified();
        segment.index_is_bad = true;
        segment.txn_index_state = TxnIndexState::found();
        self.unsynced_names.sync(&*self.os.disk, &self.folder)?;
        if let Some(checkpoints) =
            self.checkpoints.as_ref().filter(|_| copy.is_last && copy.has_gaps)
        {
            // The other replica may have compacted less. Offset 0 would stand for a log without gaps.
            let from = self.start.max(Offset::new(1));
            checkpoints.cleaned.truncate(&*self.os.disk, &self.partition, from)?;
        }
        Ok(Replacement::Done)
    }

    /// Whether the segment in `file` was replaced since it had this version.
    pub fn has_replaced(&self, file: &Path, version: u32) -> bool {
        let found = self.segments.iter().find(|segment| **segment.path() == *file);
        found.is_some_and(|segment| segment.version > version)
    }
}
