//! The indexes of a segment, in Kafka's format.
//!
//! | file | entry | bytes |
//! |---|---|---|
//! | `.index` | last offset of a batch, its position | 4 + 4 |
//! | `.timeindex` | largest timestamp so far, its offset | 8 + 4 |
//! | `.txnindex` | an aborted transaction ([`TxnIndexEntry`]) | 34 |
//!
//! The first two have an entry for one batch in many, with offsets relative to the segment's base
//! offset. Most segments have no aborted transaction, and then no `.txnindex`.
//!
//! The entries of the active segment are in memory, and appended to the file when the segment is
//! flushed or sealed. A sealed index is mapped for each lookup. Trailing entries of zeros are
//! ignored: a killed Kafka leaves its index files preallocated.

mod txn_index;

use std::io::IoSlice;
use std::marker::PhantomData;
use std::path::{Path, PathBuf};

use crate::error::StorageError;
use klog_os::event_loops::aside;
use klog_os::{Disk, FileSlice, OpenMode};
pub use txn_index::{AbortedTxn, TxnIndexEntry};
pub(crate) use txn_index::{TxnIndexState, are_sound};

pub trait IndexEntry: Copy + PartialEq + std::fmt::Debug {
    /// Size in bytes.
    const LEN: usize;
    fn write(self, out: &mut Vec<u8>);
    /// `bytes` has exactly [`Self::LEN`] bytes.
    fn read(bytes: &[u8]) -> Self;
    /// Whether this entry is valid after `before`.
    fn follows(self, before: Self) -> bool;
}

/// The position of a batch.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct OffsetEntry {
    /// The last offset of the batch, relative to the segment's base offset.
    pub relative_offset: u32,
    /// Where the batch begins in the segment file.
    pub position: u32,
}

/// The largest timestamp up to an offset.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct TimeEntry {
    /// In ms.
    pub timestamp: i64,
    /// The last offset of the first batch with this timestamp, relative to the segment's base
    /// offset. Other writers store the offset of the record itself.
    pub relative_offset: u32,
}

impl IndexEntry for OffsetEntry {
    const LEN: usize = 8;
    fn write(self, out: &mut Vec<u8>) {
        out.extend_from_slice(&self.relative_offset.to_be_bytes());
        out.extend_from_slice(&self.position.to_be_bytes());
    }
    fn read(bytes: &[u8]) -> OffsetEntry {
        let (offset, position) = bytes.split_at(4);
        OffsetEntry { relative_offset: be32(offset), position: be32(position) }
    }
    fn follows(self, before: OffsetEntry) -> bool {
        self.relative_offset > before.relative_offset && self.position > before.position
    }
}

impl IndexEntry for TimeEntry {
    const LEN: usize = 12;
    fn write(self, out: &mut Vec<u8>) {
        out.extend_from_slice(&self.timestamp.to_be_bytes());
        out.extend_from_slice(&self.relative_offset.to_be_bytes());
    }
    fn read(bytes: &[u8]) -> TimeEntry {
        let (time, offset) = bytes.split_at(8);
        let timestamp = i64::from(be32(&time[..4]) as i32) << 32 | i64::from(be32(&time[4..]));
        TimeEntry { timestamp, relative_offset: be32(offset) }
    }
    fn follows(self, before: TimeEntry) -> bool {
        self.timestamp > before.timestamp && self.relative_offset >= before.relative_offset
    }
}

fn be32(bytes: &[u8]) -> u32 {
    bytes.iter().fold(0, |value, byte| value << 8 | u32::from(*byte))
}

/// An index file and, while its segment is active, its entries.
#[derive(Debug)]
pub(crate) struct Index<E> {
    path: PathBuf,
    /// The entries while the segment is active; `None` once it is sealed.
    live: Option<Vec<E>>,
    /// Number of `live` entries that are in the file.
    written: usize,
    /// The file has the first `written` entries and nothing else.
    exact: bool,
    entry: PhantomData<E>,
}

impl<E: IndexEntry> Index<E> {
    /// An empty index. The content of an existing file will be overwritten.
    pub(crate) fn fresh(path: PathBuf) -> Index<E> {
        Index { path, live: Some(Vec::new()), written: 0, exact: false, entry: PhantomData }
    }

    /// The index of a sealed segment.
    pub(crate) fn sealed(path: PathBuf) -> Index<E> {
        Index { path, live: None, written: 0, exact: false, entry: PhantomData }
    }

    /// The index of an active segment, rebuilt from its batches. The file will be rewritten.
    pub(crate) fn rebuilt(path: PathBuf, entries: Vec<E>) -> Index<E> {
        Index { path, live: Some(entries), written: 0, exact: false, entry: PhantomData }
    }

    /// Reads the file in order to append to it again. `None` if it is missing or invalid and has to
    /// be rebuilt.
    pub(crate) fn load(path: PathBuf, disk: &dyn Disk) -> Result<Option<Index<E>>, StorageError> {
        let Some(bytes) = disk.read(&path).map_err(StorageError::at("read", &path))? else {
            return Ok(None);
        };
        let Some(entries) = parse::<E>(&bytes) else { return Ok(None) };
        let written = entries.len();
        Ok(Some(Index { path, live: Some(entries), written, exact: false, entry: PhantomData }))
    }

    /// Reads the entries of a sealed index into memory, so that it can grow again. Returns false if
    /// the file is missing or invalid.
    pub(crate) fn reopen(&mut self, disk: &dyn Disk) -> Result<bool, StorageError> {
        if self.live.is_some() {
            return Ok(true);
        }
        let loaded = Index::load(self.path.clone(), disk)?;
        let is_valid = loaded.is_some();
        *self = loaded.unwrap_or_else(|| Index::sealed(std::mem::take(&mut self.path)));
        Ok(is_valid)
    }

    /// Drops the entries of an active index from the first one on for which `keep` is false.
    pub(crate) fn keep_while(&mut self, keep: impl Fn(E) -> bool) {
        let live = self.live.as_mut().expect("only the active segment's index is truncated");
        let kept = live.partition_point(|entry| keep(*entry));
        live.truncate(kept);
        self.written = self.written.min(kept);
        self.exact = false;
    }

    /// Whether the file of a sealed index exists and has whole entries. A lookup verifies the
    /// entries it uses.
    pub(crate) fn is_plausible(&self, disk: &dyn Disk) -> Result<bool, StorageError> {
        match disk.open(&self.path, OpenMode::Read) {
            Ok(file) => {
                let length = file.len().map_err(StorageError::at("stat", &self.path))?;
                Ok(length.is_multiple_of(E::LEN as u64))
            }
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => Ok(false),
            Err(error) => Err(StorageError::at("open", &self.path)(error)),
        }
    }

    pub(crate) fn path(&self) -> &Path {
        &self.path
    }

    /// Call this after the file was renamed.
    pub(crate) fn set_path(&mut self, path: PathBuf) {
        self.path = path;
    }

    /// Adds an entry to an active index, unless it is invalid after the last one.
    pub(crate) fn push(&mut self, entry: E) {
        let live = self.live.as_mut().expect("only the active segment's index grows");
        if live.last().is_none_or(|last| entry.follows(*last)) {
            live.push(entry);
        }
    }

    /// Size of the entries in memory.
    pub(crate) fn live_bytes(&self) -> usize {
        self.live.as_ref().map_or(0, |live| live.len() * E::LEN)
    }

    /// Calls `read` with the entries: those in memory, or those of a sealed file, mapped for the
    /// call.
    pub(crate) fn with<R>(
        &self,
        disk: &dyn Disk,
        read: impl FnOnce(Entries<'_, E>) -> R,
    ) -> Result<R, StorageError> {
        if let Some(live) = &self.live {
            return Ok(read(Entries::Live(live)));
        }
        let fail = |action| StorageError::at(action, &self.path);
        let file = match disk.open(&self.path, OpenMode::Read) {
            Ok(file) => file,
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => {
                return Ok(read(Entries::Live(&[])));
            }
            Err(error) => return Err(fail("open")(error)),
        };
        let len = file.len().map_err(fail("stat"))? as usize;
        if len == 0 {
            return Ok(read(Entries::Live(&[])));
        }
        match file.map().map_err(fail("map"))? {
            Some(map) => {
                let read = || read(Entries::File(trimmed::<E>(&map)));
                let is_cached = FileSlice { file, position: 0, len }.is_cached();
                Ok(if is_cached { read() } else { aside(read) })
            }
            None => {
                let bytes = disk.read(&self.path).map_err(fail("read"))?.unwrap_or_default();
                Ok(read(Entries::File(trimmed::<E>(&bytes))))
            }
        }
    }

    /// Appends the missing entries to the file in one write. The first call also truncates old
    /// content.
    pub(crate) fn write(&mut self, disk: &dyn Disk) -> Result<(), StorageError> {
        let Some(live) = &self.live else { return Ok(()) };
        if self.exact && self.written == live.len() {
            return Ok(());
        }
        self.exact = false;
        let mut bytes = Vec::with_capacity((live.len() - self.written) * E::LEN);
        live[self.written..].iter().for_each(|entry| entry.write(&mut bytes));
        let file = disk
            .open(&self.path, OpenMode::Create)
            .map_err(StorageError::at("open", &self.path))?;
        let position = (self.written * E::LEN) as u64;
        if file.len().map_err(StorageError::at("stat", &self.path))? != position {
            file.set_len(position).map_err(StorageError::at("truncate", &self.path))?;
        }
        file.write_all_at(&mut [IoSlice::new(&bytes)], position)
            .map_err(StorageError::at("write", &self.path))?;
        self.written = live.len();
        self.exact = true;
        Ok(())
    }

    /// Like [`Index::write`], but creates no file for an index without entries.
    pub(crate) fn write_any(&mut self, disk: &dyn Disk) -> Result<(), StorageError> {
        match &self.live {
            Some(live) if live.is_empty() && !self.exact => {
                self.truncate_file(disk)?;
                self.exact = true;
                Ok(())
            }
            Some(live) if live.is_empty() => Ok(()),
            _ => self.write(disk),
        }
    }

    /// Like [`Index::sync`], unless the index has no entries.
    ///
    /// # Errors
    /// A failed fsync is final for the log directory.
    pub(crate) fn sync_any(&self, disk: &dyn Disk) -> Result<(), StorageError> {
        if self.live.as_ref().is_some_and(Vec::is_empty) { Ok(()) } else { self.sync(disk) }
    }

    /// # Errors
    /// A failed fsync is final for the log directory.
    pub(crate) fn sync(&self, disk: &dyn Disk) -> Result<(), StorageError> {
        let file = disk.open(&self.path, OpenMode::Read);
        let file = file.map_err(StorageError::at("open", &self.path))?;
        file.sync_data().map_err(StorageError::at("fdatasync", &self.path))
    }

    /// Replaces the file of a rebuilt index, durably. A crash leaves the old file or the new one.
    ///
    /// # Errors
    /// The call can be repeated.
    pub(crate) fn replace(&mut self, disk: &dyn Disk) -> Result<(), StorageError> {
        if self.written > 0 {
            self.write(disk)?;
            return self.sync(disk);
        }
        let Some(live) = &self.live else { return Ok(()) };
        let mut bytes = Vec::with_capacity(live.len() * E::LEN);
        live.iter().for_each(|entry| entry.write(&mut bytes));
        disk.replace(&self.path, &bytes).map_err(StorageError::at("write", &self.path))?;
        (self.written, self.exact) = (live.len(), true);
        Ok(())
    }

    /// Truncates the file of an active index, durably, to the entries that were loaded from it.
    pub(crate) fn truncate_file(&self, disk: &dyn Disk) -> Result<(), StorageError> {
        let file = match disk.open(&self.path, OpenMode::Write) {
            Ok(file) => file,
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => return Ok(()),
            Err(error) => return Err(StorageError::at("open", &self.path)(error)),
        };
        let kept = (self.written * E::LEN) as u64;
        if file.len().map_err(StorageError::at("stat", &self.path))? > kept {
            file.set_len(kept).map_err(StorageError::at("truncate", &self.path))?;
            file.sync_data().map_err(StorageError::at("fdatasync", &self.path))?;
        }
        Ok(())
    }

    /// Drops the entries from memory. The file has them.
    pub(crate) fn drop_entries(&mut self) {
        self.live = None;
    }
}

/// The entries of an index.
pub(crate) enum Entries<'a, E> {
    Live(&'a [E]),
    /// The bytes of a file.
    File(&'a [u8]),
}

impl<E: IndexEntry> Entries<'_, E> {
    pub(crate) fn len(&self) -> usize {
        match self {
            Entries::Live(entries) => entries.len(),
            Entries::File(bytes) => bytes.len() / E::LEN,
        }
    }

    pub(crate) fn get(&self, at: usize) -> E {
        match self {
            Entries::Live(entries) => entries[at],
            Entries::File(bytes) => E::read(&bytes[at * E::LEN..(at + 1) * E::LEN]),
        }
    }

    /// The last entry for which `before` is true. `before` must be true for a prefix of the entries
    /// only.
    pub(crate) fn last_where(&self, before: impl Fn(E) -> bool) -> Option<E> {
        self.count_where(before).checked_sub(1).map(|at| self.get(at))
    }

    /// The number of entries for which `before` is true. `before` must be true for a prefix of them
    /// only.
    pub(crate) fn count_where(&self, before: impl Fn(E) -> bool) -> usize {
        let (mut low, mut high) = (0, self.len());
        while low < high {
            let middle = low.midpoint(high);
            if before(self.get(middle)) { low = middle + 1 } else { high = middle }
        }
        low
    }

    pub(crate) fn last(&self) -> Option<E> {
        self.len().checked_sub(1).map(|at| self.get(at))
    }
}

/// `bytes` without trailing entries of zeros.
fn trimmed<E: IndexEntry>(bytes: &[u8]) -> &[u8] {
    let mut end = bytes.len() / E::LEN * E::LEN;
    while end >= E::LEN && bytes[end - E::LEN..end].iter().all(|byte| *byte == 0) {
        end -= E::LEN;
    }
    &bytes[..end]
}

/// The entries, if `bytes` is a valid index: whole entries in ascending order, then only zeros.
fn parse<E: IndexEntry>(bytes: &[u8]) -> Option<Vec<E>> {
    let entries: Vec<E> = trimmed::<E>(bytes).chunks_exact(E::LEN).map(E::read).collect();
    let ascending = entries.windows(2).all(|pair| pair[1].follows(pair[0]));
    (bytes.len().is_multiple_of(E::LEN) && ascending).then_some(entries)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn trailing_zeros_of_a_killed_kafka_are_ignored() {
        let mut bytes = Vec::new();
        OffsetEntry { relative_offset: 9, position: 4200 }.write(&mut bytes);
        bytes.resize(800, 0);
        assert_eq!(parse::<OffsetEntry>(&bytes).map(|entries| entries.len()), Some(1));
    }

    #[test]
    fn index_with_unordered_entries_is_invalid() {
        let mut bytes = Vec::new();
        TimeEntry { timestamp: 9, relative_offset: 4 }.write(&mut bytes);
        TimeEntry { timestamp: 8, relative_offset: 5 }.write(&mut bytes);
        assert_eq!(parse::<TimeEntry>(&bytes), None);
    }

    #[test]
    fn lookup_is_the_same_in_memory_and_in_a_file() {
        let entries: Vec<OffsetEntry> = (1..50)
            .map(|at| OffsetEntry { relative_offset: at * 10, position: at * 4096 })
            .collect();
        let mut bytes = Vec::new();
        entries.iter().for_each(|entry| entry.write(&mut bytes));
        for bound in 0..520 {
            let wanted = entries.iter().copied().rfind(|entry| entry.relative_offset < bound);
            let below = |entry: OffsetEntry| entry.relative_offset < bound;
            assert_eq!(Entries::Live(&entries).last_where(below), wanted);
            assert_eq!(Entries::<OffsetEntry>::File(&bytes).last_where(below), wanted);
        }
    }
}
