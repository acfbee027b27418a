//! Data for a socket: bytes in memory, or a range of a file.

use std::io;
use std::sync::Arc;

use bytes::{Bytes, BytesMut};

use super::disk::DiskFile;
use super::platform;

/// The kernel reads ahead this far by itself. Smaller ranges are assumed to be in the page cache.
pub const READ_AHEAD: usize = 128 << 10;
/// Reading one byte loads at least this much into the page cache.
const LOADED_AT_ONCE: usize = 16 << 10;

/// A range of an open file. It stays readable after the file was deleted.
#[derive(Clone, Debug)]
pub struct FileSlice {
    pub file: Arc<dyn DiskFile>,
    pub position: u64,
    pub len: usize,
}

impl FileSlice {
    /// # Errors
    /// `UnexpectedEof` if the file is shorter.
    pub fn read(&self) -> io::Result<Bytes> {
        let mut bytes = BytesMut::zeroed(self.len);
        self.file.read_exact_at(&mut bytes, self.position)?;
        Ok(bytes.freeze())
    }

    /// Whether the last byte is in the page cache. If so, sending the range will most likely not
    /// wait for the disk.
    pub fn is_cached(&self) -> bool {
        let (Some(file), Some(last)) = (self.file.as_fd(), self.len.checked_sub(1)) else {
            return true;
        };
        platform::is_cached(file, self.position + last as u64)
    }

    /// Loads the range into the page cache, and asks the kernel to read `ahead` bytes after it.
    /// Blocking. Errors are ignored: the sender of the range gets them too.
    pub fn load(&self, ahead: usize) {
        if let Some(file) = self.file.as_fd() {
            platform::read_ahead(file, self.position, (self.len + ahead) as u64);
        }
        let end = self.position + self.len as u64;
        for at in (self.position..end).step_by(LOADED_AT_ONCE) {
            if self.file.read_exact_at(&mut [0], at).is_err() {
                return;
            }
        }
    }
}

/// A part of a response.
#[derive(Clone, Debug)]
pub enum Chunk {
    Bytes(Bytes),
    /// Whole batches, for sendfile.
    File(FileSlice),
}

impl Chunk {
    pub fn len(&self) -> usize {
        match self {
            Chunk::Bytes(bytes) => bytes.len(),
            Chunk::File(slice) => slice.len,
        }
    }

    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sim::evict;
    use crate::{OpenMode, Os};

    #[test]
    fn uncached_range_is_detected_and_loaded() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("segment");
        std::fs::write(&path, vec![7; 1 << 20]).unwrap();
        let plain = std::fs::File::open(&path).unwrap();
        let file = Os::real().disk.open(&path, OpenMode::Read).unwrap();
        let slice = FileSlice { file, position: 5000, len: 1_000_000 };
        assert!(slice.is_cached());
        plain.sync_all().unwrap();
        evict(&plain, || (!slice.is_cached()).then_some(()));
        slice.load(1 << 20);
        assert!(slice.is_cached());
    }
}
