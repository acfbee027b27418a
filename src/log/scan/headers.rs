use std::path::Path;
use std::sync::Arc;

use bytes::Bytes;

use super::{FileBatch, TxnMarker};
use crate::error::{ReadError, StorageError};
use klog_os::{DiskFile, FileSlice};
use klog_record::{Batch, BatchHeader, HEADER_LEN, Prefix};

/// Read at once, so that small batches need no system call each.
const WINDOW: usize = 4096;

/// Reads the headers of the batches in a segment file.
pub struct HeaderScan<'a> {
    file: Arc<dyn DiskFile>,
    path: &'a Path,
    next: u64,
    end: u64,
    window: Vec<u8>,
    window_at: u64,
}

impl<'a> HeaderScan<'a> {
    /// `position` must be the beginning of a batch. The scan stops at `end`.
    pub fn new(file: Arc<dyn DiskFile>, path: &'a Path, position: u64, end: u64) -> HeaderScan<'a> {
        HeaderScan { file, path, next: position, end, window: Vec::new(), window_at: 0 }
    }

    /// The next batch; `None` at the end.
    ///
    /// # Errors
    /// `Damaged` for an invalid header or a batch that is longer than the file.
    #[expect(clippy::should_implement_trait, reason = "each step may fail")]
    pub fn next(&mut self) -> Result<Option<FileBatch>, ReadError> {
        let position = self.next;
        if position >= self.end {
            return Ok(None);
        }
        let left = usize::try_from(self.end - position).unwrap_or(usize::MAX);
        let damaged = |source| ReadError::Damaged { file: self.path.into(), position, source };
        let bytes =
            head(&*self.file, self.path, &mut self.window, &mut self.window_at, position, left)?;
        let prefix = Prefix::parse(bytes).map_err(damaged)?;
        let header = if prefix.magic >= 2 {
            Some(BatchHeader::parse(bytes).map_err(damaged)?)
        } else {
            None
        };
        if prefix.size > left {
            return Err(damaged(klog_record::BatchError::Short { wanted: prefix.size, left }));
        }
        let last_offset = header.map_or(prefix.offset, |header| header.last_offset());
        let found = FileBatch { position, size: prefix.size, last_offset, header };
        self.next = found.end();
        Ok(Some(found))
    }

    /// Decodes the transaction marker in the batch that [`HeaderScan::next`] returned; `None` if it
    /// is another kind of batch.
    ///
    /// # Errors
    /// `Damaged` for a marker that cannot be decoded; `Storage` for a failed read.
    pub fn marker(&mut self, found: &FileBatch) -> Result<Option<TxnMarker>, ReadError> {
        let window_end = self.window_at + self.window.len() as u64;
        let bytes = if found.position >= self.window_at && found.end() <= window_end {
            let start = (found.position - self.window_at) as usize;
            Bytes::copy_from_slice(&self.window[start..start + found.size])
        } else {
            let (file, position, len) = (self.file.clone(), found.position, found.size);
            let read = FileSlice { file, position, len }.read();
            read.map_err(StorageError::at("read", self.path))?
        };
        let damaged = |source| ReadError::Damaged {
            file: self.path.into(),
            position: found.position,
            source,
        };
        Batch::new(bytes).and_then(|batch| TxnMarker::read(&batch)).map_err(damaged)
    }
}

/// The bytes from `position` on: a whole header, or the rest of the file.
fn head<'w>(
    file: &dyn DiskFile,
    path: &Path,
    window: &'w mut Vec<u8>,
    window_at: &mut u64,
    position: u64,
    left: usize,
) -> Result<&'w [u8], ReadError> {
    let wanted = left.min(HEADER_LEN) as u64;
    let inside = position >= *window_at && position + wanted <= *window_at + window.len() as u64;
    if !inside {
        let room = left.min(WINDOW);
        match window.capacity() {
            // Most scans read one window. `vec!` gets zeroed memory from the allocator; `resize`
            // would clear it again.
            0 => *window = vec![0; room],
            _ => window.resize(room, 0),
        }
        let mut filled = 0;
        // A read may return less than a header.
        while filled < wanted as usize {
            let next = position + filled as u64;
            match file.read_at(&mut window[filled..], next).map_err(StorageError::at("read", path))
            {
                Ok(0) => break,
                Ok(count) => filled += count,
                Err(error) => {
                    window.clear();
                    return Err(error.into());
                }
            }
        }
        window.truncate(filled);
        *window_at = position;
    }
    let start = (position - *window_at) as usize;
    Ok(&window[start.min(window.len())..])
}
