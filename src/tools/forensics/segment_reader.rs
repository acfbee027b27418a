//! Reads the segments of a partition in offset order, also while a broker appends to them.

use std::io;
use std::ops::ControlFlow;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use super::partition_dir::PartitionDir;
use super::read_ahead::ReadAheadOptions;
use super::salvage_scan::{SalvageScan, ScanItem};
use klog_log::StorageError;
use klog_os::{Disk, DiskFile, OpenMode};

/// The segment files to read.
#[derive(Clone, Debug)]
pub enum Segments {
    /// All segments in a partition's folder, including new ones.
    Dir(PartitionDir),
    /// One file with its base offset (0 if its name has none).
    File(i64, PathBuf),
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
struct ReadPosition {
    /// Base offset of the segment.
    segment: i64,
    position: u64,
    /// Lowest valid offset of the next batch after damage.
    expected: i64,
}

/// Reads segment files, and continues after they have grown.
#[derive(Debug)]
pub struct SegmentReader<'a> {
    disk: &'a dyn Disk,
    segments: Segments,
    place: Option<ReadPosition>,
    /// True if a broker may still be writing the last batch.
    unfinished: bool,
    read_ahead: ReadAheadOptions,
}

/// Position at which the next call continues.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum StopAt {
    /// After the visited item.
    After,
    /// At the visited item, which is then visited again.
    Before,
}

/// The segment file that a visited item belongs to.
#[derive(Clone, Copy)]
pub struct SegmentFile<'a> {
    pub path: &'a Path,
    pub base: i64,
    pub file: &'a Arc<dyn DiskFile>,
}

impl<'a> SegmentReader<'a> {
    /// Starts at the first batch.
    pub fn new(disk: &'a dyn Disk, segments: Segments) -> SegmentReader<'a> {
        SegmentReader {
            disk,
            segments,
            place: None,
            unfinished: false,
            read_ahead: ReadAheadOptions::checksums_only(1),
        }
    }

    /// Does not report an incomplete batch at the end of the log. The next call returns it once it
    /// is complete, or as damage once another segment follows.
    #[must_use]
    pub fn follow_live_log(mut self) -> SegmentReader<'a> {
        self.unfinished = true;
        self
    }

    /// Reads files ahead on other threads.
    #[must_use]
    pub fn with_read_ahead(mut self, read_ahead: ReadAheadOptions) -> SegmentReader<'a> {
        self.read_ahead = read_ahead;
        self
    }

    /// Base offset and path of each file, in offset order.
    pub fn files(&self) -> Result<Vec<(i64, PathBuf)>, StorageError> {
        match &self.segments {
            Segments::Dir(folder) => folder.segments(self.disk),
            Segments::File(base, path) => Ok(vec![(*base, path.clone())]),
        }
    }

    /// The files that may contain offsets in `from..to`.
    pub fn files_within(&self, from: i64, to: i64) -> Result<Vec<(i64, PathBuf)>, StorageError> {
        Ok(within(&self.files()?, from, to).to_vec())
    }

    /// Total size of the files that may contain offsets in `from..to`.
    pub fn bytes_within(&self, from: i64, to: i64) -> Result<u64, StorageError> {
        let mut bytes = 0;
        for (_, path) in within(&self.files()?, from, to) {
            bytes += match self.disk.open(path, OpenMode::Read).and_then(|file| file.len()) {
                Ok(length) => length,
                Err(error) if error.kind() == io::ErrorKind::NotFound => 0,
                Err(error) => return Err(StorageError::at("open", path)(error)),
            };
        }
        Ok(bytes)
    }

    /// Calls `visit` with every batch and gap of the segments that may contain offsets in
    /// `from..to`. Continues where the previous call ended, and stops early if `visit` says so.
    ///
    /// # Errors
    /// I/O errors, and errors of `visit`.
    pub fn for_each<E: From<StorageError>>(
        &mut self,
        from: i64,
        to: i64,
        mut visit: impl FnMut(SegmentFile<'_>, &ScanItem) -> Result<ControlFlow<StopAt>, E>,
    ) -> Result<(), E> {
        let files = self.files()?;
        let last = files.last().map(|(base, _)| *base);
        for (base, path) in within(&files, from, to) {
            if self.place.is_some_and(|place| place.segment > *base) {
                continue;
            }
            let is_last = last == Some(*base);
            if self.file(*base, path, is_last, &mut visit)?.is_break() {
                break;
            }
        }
        Ok(())
    }

    fn file<E: From<StorageError>>(
        &mut self,
        base: i64,
        path: &Path,
        is_last: bool,
        visit: &mut impl FnMut(SegmentFile<'_>, &ScanItem) -> Result<ControlFlow<StopAt>, E>,
    ) -> Result<ControlFlow<()>, E> {
        let file = match self.disk.open(path, OpenMode::Read) {
            Ok(file) => file,
            // Retention or compaction has deleted it since the listing.
            Err(error) if error.kind() == io::ErrorKind::NotFound && self.is_folder() => {
                return Ok(ControlFlow::Continue(()));
            }
            Err(error) => return Err(StorageError::at("open", path)(error).into()),
        };
        let failed = |error| E::from(StorageError::at("read", path)(error));
        let mut place = self.place.filter(|place| place.segment == base).unwrap_or(ReadPosition {
            segment: base,
            position: 0,
            expected: base,
        });
        let mut end = file.len().map_err(failed)?;
        let read_ahead = || self.read_ahead.clone();
        let mut scan = SalvageScan::ahead(&file, place.position, end, place.expected, read_ahead());
        let segment = SegmentFile { path, base, file: &file };
        while let Some(item) = scan.next().map_err(failed)? {
            if let ScanItem::Gap(gap) = &item
                && gap.is_tail
                && is_last
            {
                let now = file.len().map_err(failed)?;
                if now > end {
                    // A broker was writing this batch.
                    end = now;
                    scan =
                        SalvageScan::ahead(&file, gap.position, end, place.expected, read_ahead());
                    continue;
                }
                if self.unfinished {
                    break;
                }
            }
            let wanted = visit(segment, &item)?;
            if wanted != ControlFlow::Break(StopAt::Before) {
                if let ScanItem::Batch(scanned) = &item {
                    place.expected =
                        place.expected.max(scanned.found.last_offset.saturating_add(1));
                }
                place.position = scan.position();
            }
            if wanted.is_break() {
                self.place = Some(place);
                return Ok(ControlFlow::Break(()));
            }
        }
        self.place = Some(place);
        Ok(ControlFlow::Continue(()))
    }

    fn is_folder(&self) -> bool {
        matches!(self.segments, Segments::Dir(_))
    }
}

/// The files that may contain offsets in `from..to`.
fn within(files: &[(i64, PathBuf)], from: i64, to: i64) -> &[(i64, PathBuf)] {
    let first = files.partition_point(|(base, _)| *base <= from).saturating_sub(1);
    let behind = files.partition_point(|(base, _)| *base < to);
    // The name of a single file may say nothing about its offsets.
    if files.len() == 1 { files } else { &files[first.min(behind)..behind] }
}

#[cfg(test)]
#[path = "segment_reader_tests.rs"]
mod tests;
