use std::io;

use super::FileBatch;
use klog_os::DiskFile;
use klog_record::{BatchError, BatchHeader, Checksum, HEADER_LEN, Prefix};

/// Bytes per read. Larger batches are read in pieces.
const WINDOW: usize = 256 << 10;

/// Why a scan cannot continue.
#[derive(Debug)]
pub enum ScanError {
    /// There is no valid batch at the position.
    Batch(BatchError),
    Io(io::Error),
}

impl From<BatchError> for ScanError {
    fn from(error: BatchError) -> ScanError {
        ScanError::Batch(error)
    }
}

impl From<io::Error> for ScanError {
    fn from(error: io::Error) -> ScanError {
        ScanError::Io(error)
    }
}

/// Reads whole batches and verifies their checksums, in bounded memory.
pub struct ChecksumScan<'a> {
    file: &'a dyn DiskFile,
    next: u64,
    end: u64,
    window: Vec<u8>,
    window_at: u64,
}

impl<'a> ChecksumScan<'a> {
    /// `position` must be the beginning of a batch. The scan stops at `end`.
    pub fn new(file: &'a dyn DiskFile, position: u64, end: u64) -> ChecksumScan<'a> {
        ChecksumScan { file, next: position, end, window: Vec::new(), window_at: 0 }
    }

    /// Where the next batch begins.
    pub fn position(&self) -> u64 {
        self.next
    }

    /// Continues at `position`, which must be the beginning of a batch.
    pub fn jump(&mut self, position: u64) {
        self.next = position;
    }

    /// The next batch, with a valid checksum; `None` at the end.
    ///
    /// # Errors
    /// See [`ScanError`]. The position does not change.
    #[expect(clippy::should_implement_trait, reason = "each step may fail")]
    pub fn next(&mut self) -> Result<Option<FileBatch>, ScanError> {
        let position = self.next;
        if position >= self.end {
            return Ok(None);
        }
        let left = usize::try_from(self.end - position).unwrap_or(usize::MAX);
        let head = self.bytes(position, left.min(HEADER_LEN))?;
        let prefix = Prefix::parse(head)?;
        let header = (prefix.magic >= 2).then(|| BatchHeader::parse(head)).transpose()?;
        let mut sum = Checksum::of(head)?;
        if prefix.size > left {
            return Err(BatchError::Short { wanted: prefix.size, left }.into());
        }
        let end = position + prefix.size as u64;
        let mut at = position;
        while at < end {
            let rest = usize::try_from(end - at).unwrap_or(usize::MAX);
            let piece = self.bytes(at, 1)?;
            let piece = &piece[..piece.len().min(rest)];
            sum.update(piece);
            at += piece.len() as u64;
        }
        sum.finish()?;
        self.next = end;
        let last_offset = header.map_or(prefix.offset, |header| header.last_offset());
        Ok(Some(FileBatch { position, size: prefix.size, last_offset, header }))
    }

    /// The first offset of the next batch; `None` at the end, or if its header is invalid.
    pub fn peek(&mut self) -> io::Result<Option<i64>> {
        if self.next >= self.end {
            return Ok(None);
        }
        let left = usize::try_from(self.end - self.next).unwrap_or(usize::MAX);
        let head = self.bytes(self.next, left.min(HEADER_LEN))?;
        Ok(Prefix::parse(head).ok().map(|prefix| prefix.offset))
    }

    /// The bytes from `position` on: at least `wanted`, and at most a window.
    fn bytes(&mut self, position: u64, wanted: usize) -> io::Result<&[u8]> {
        let window_end = self.window_at + self.window.len() as u64;
        if position < self.window_at || position + wanted as u64 > window_end {
            let left = usize::try_from(self.end - position).unwrap_or(usize::MAX);
            self.window.resize(left.min(WINDOW), 0);
            self.window_at = position;
            self.file.read_exact_at(&mut self.window, position).inspect_err(|_| {
                self.window.clear();
            })?;
        }
        let start = usize::try_from(position - self.window_at).unwrap_or(usize::MAX);
        Ok(&self.window[start.min(self.window.len())..])
    }
}
