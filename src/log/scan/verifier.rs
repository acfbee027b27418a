use std::io::IoSlice;
use std::path::Path;
use std::sync::Arc;

use super::FileBatch;
use crate::error::StorageError;
use klog_os::DiskFile;
use klog_record::layout::MAGIC_AT;
use klog_record::{BatchError, BatchHeader, Checksum, HEADER_LEN};

/// Bytes per read. Neither a large batch nor an invalid length takes much memory.
const PIECE: usize = 256 << 10;

/// Verifies the checksums of single batches in a segment file.
#[derive(Debug)]
pub(crate) struct BatchVerifier {
    file: Arc<dyn DiskFile>,
    path: Arc<Path>,
    /// Write valid batches again, because the page cache may hold data that the disk has lost.
    rewrite: bool,
    buffer: Vec<u8>,
}

impl BatchVerifier {
    pub(crate) fn new(file: Arc<dyn DiskFile>, path: Arc<Path>, rewrite: bool) -> BatchVerifier {
        BatchVerifier { file, path, rewrite, buffer: Vec::new() }
    }

    /// Verifies the checksum of a batch, or of a message of format 0 or 1.
    ///
    /// # Errors
    /// The outer error is a failed read; the inner one describes the invalid batch.
    pub(crate) fn check(
        &mut self,
        found: &FileBatch,
    ) -> Result<Result<(), BatchError>, StorageError> {
        let head = found.size.min(HEADER_LEN);
        self.read(found.position, head)?;
        let mut sum = match Checksum::of(&self.buffer) {
            Ok(sum) => sum,
            Err(error) => return Ok(Err(error)),
        };
        let mut position = found.position;
        while position < found.end() {
            let left = usize::try_from(found.end() - position).unwrap_or(usize::MAX);
            self.read(position, left.min(PIECE))?;
            sum.update(&self.buffer);
            if self.rewrite {
                // Writing the same bytes makes the page dirty, so the next fsync writes it or
                // fails.
                let parts = &mut [IoSlice::new(&self.buffer)];
                let written = self.file.write_all_at(parts, position);
                written.map_err(StorageError::at("write", &*self.path))?;
            }
            position += self.buffer.len() as u64;
        }
        Ok(sum.finish())
    }

    fn read(&mut self, position: u64, length: usize) -> Result<(), StorageError> {
        self.buffer.resize(length, 0);
        let read = self.file.read_exact_at(&mut self.buffer, position);
        read.map_err(StorageError::at("read", &*self.path))
    }

    /// Counts the valid batches between `from` and `end` whose offsets are at or above `offset`.
    /// Also returns the position of the first one.
    pub(crate) fn whole_batches(
        &mut self,
        from: u64,
        end: u64,
        offset: i64,
    ) -> Result<(u64, Option<u64>), StorageError> {
        self.rewrite = false;
        let (mut count, mut first, mut position) = (0, None, from);
        let offsets = offset..=offset.saturating_add(i64::from(u32::MAX));
        'window: while position + (HEADER_LEN as u64) <= end {
            let left = usize::try_from(end - position).unwrap_or(usize::MAX);
            self.read(position, left.min(PIECE))?;
            let window = std::mem::take(&mut self.buffer);
            for at in memchr::memchr_iter(2, &window[MAGIC_AT..]) {
                let begin = position + at as u64;
                if window.len() - at < HEADER_LEN {
                    // The header may continue after this window.
                    position = if window.len() == left { end } else { begin };
                    continue 'window;
                }
                let Ok(header) = BatchHeader::parse(&window[at..]) else { continue };
                let size = header.size_in_bytes();
                if !offsets.contains(&header.base_offset) || begin + size as u64 > end {
                    continue;
                }
                let last_offset = header.last_offset();
                let found = FileBatch { position: begin, size, last_offset, header: Some(header) };
                if self.check(&found)?.is_ok() {
                    count += 1;
                    first.get_or_insert(begin);
                    position = found.end();
                    continue 'window;
                }
            }
            position += (window.len() - MAGIC_AT) as u64;
        }
        Ok((count, first))
    }
}
