//! Keeps the newest bytes of a segment file in memory, for followers and consumers at the end of
//! the log. Each small batch would otherwise be read back several times for each of them.

use std::io::{self, IoSlice};
use std::os::fd::BorrowedFd;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use klog_base::Millis;
use klog_os::sync::Mutex;
use klog_os::{DiskFile, Map};

/// A longer write is not kept: sendfile sends it without a copy.
const MAX_WRITE: usize = 16 << 10;
const TAIL_BYTES: usize = 2 * MAX_WRITE;
/// So all tails of a broker take 32 MiB at most.
const MAX_TAILS: usize = 1024;

/// An open file. It keeps what is written only while somebody reads near its end.
#[derive(Debug)]
pub(crate) struct FileWithTail {
    file: Arc<dyn DiskFile>,
    tail: Mutex<Tail>,
    /// The number of files that keep a tail.
    tails: Arc<AtomicUsize>,
}

#[derive(Debug, Default)]
struct Tail {
    /// The bytes before `end`.
    bytes: Option<Vec<u8>>,
    /// The end of the last write.
    end: u64,
    /// Bytes written since the last read near the end; `None` without such a read.
    unread: Option<usize>,
}

impl FileWithTail {
    pub(crate) fn new(file: Arc<dyn DiskFile>, tails: Arc<AtomicUsize>) -> FileWithTail {
        FileWithTail { file, tail: Mutex::default(), tails }
    }

    /// Takes the kept bytes out, so that nobody reads them while the file changes. Returns them, or
    /// room for new ones, if this write is worth keeping.
    fn begin_write(&self, position: u64, len: usize) -> Option<Vec<u8>> {
        let mut tail = self.tail.lock();
        tail.unread = tail.unread.map(|unread| unread + len).filter(|it| *it <= TAIL_BYTES);
        let is_wanted = tail.unread.is_some() && len <= MAX_WRITE;
        let one_more = |tails: usize| (tails < MAX_TAILS).then_some(tails + 1);
        match tail.bytes.take() {
            Some(bytes) if is_wanted && position == tail.end => Some(bytes),
            Some(_) => {
                self.tails.fetch_sub(1, Ordering::Relaxed);
                None
            }
            None if is_wanted => {
                let counted =
                    self.tails.fetch_update(Ordering::Relaxed, Ordering::Relaxed, one_more);
                counted.ok().map(|_| Vec::with_capacity(TAIL_BYTES))
            }
            None => None,
        }
    }

    fn forget(&self) {
        if std::mem::take(&mut *self.tail.lock()).bytes.is_some() {
            self.tails.fetch_sub(1, Ordering::Relaxed);
        }
    }
}

impl Drop for FileWithTail {
    fn drop(&mut self) {
        self.forget();
    }
}

impl DiskFile for FileWithTail {
    fn read_at(&self, out: &mut [u8], position: u64) -> io::Result<usize> {
        let mut tail = self.tail.lock();
        let behind = usize::try_from(tail.end.saturating_sub(position)).unwrap_or(usize::MAX);
        if (1..=TAIL_BYTES).contains(&behind) {
            tail.unread = Some(0);
            if let Some(bytes) = tail.bytes.as_ref().filter(|bytes| bytes.len() >= behind) {
                let count = behind.min(out.len());
                out[..count].copy_from_slice(&bytes[bytes.len() - behind..][..count]);
                return Ok(count);
            }
        }
        drop(tail);
        self.file.read_at(out, position)
    }

    /// A log has one writer at a time.
    fn write_all_at(&self, parts: &mut [IoSlice<'_>], position: u64) -> io::Result<()> {
        let len = parts.iter().map(|part| part.len()).sum();
        let mut kept = self.begin_write(position, len);
        if let Some(bytes) = &mut kept {
            if bytes.len() + len > TAIL_BYTES {
                bytes.drain(..bytes.len() - MAX_WRITE);
            }
            parts.iter().for_each(|part| bytes.extend_from_slice(part));
        }
        let written = self.file.write_all_at(parts, position);
        if written.is_err() && kept.take().is_some() {
            self.tails.fetch_sub(1, Ordering::Relaxed);
        }
        let mut tail = self.tail.lock();
        (tail.bytes, tail.end) = (kept, position + len as u64);
        written
    }

    fn set_len(&self, length: u64) -> io::Result<()> {
        self.forget();
        self.file.set_len(length)
    }

    fn len(&self) -> io::Result<u64> {
        self.file.len()
    }

    fn modified(&self) -> io::Result<Millis> {
        self.file.modified()
    }

    fn set_modified(&self, time: Millis) -> io::Result<()> {
        self.file.set_modified(time)
    }

    fn sync_data(&self) -> io::Result<()> {
        self.file.sync_data()
    }

    fn sync_all(&self) -> io::Result<()> {
        self.file.sync_all()
    }

    fn as_fd(&self) -> Option<BorrowedFd<'_>> {
        self.file.as_fd()
    }

    fn map(&self) -> io::Result<Option<Map>> {
        self.file.map()
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use rand::rngs::StdRng;
    use rand::{RngExt as _, SeedableRng as _};

    use super::*;
    use klog_os::OpenMode;
    use klog_os::sim::SimOs;

    fn file() -> FileWithTail {
        let disk = SimOs::new(1, Millis(0)).os().disk;
        FileWithTail::new(disk.open(Path::new("/log"), OpenMode::Create).unwrap(), Arc::default())
    }

    fn write(file: &dyn DiskFile, bytes: &[u8], position: usize) {
        file.write_all_at(&mut [IoSlice::new(bytes)], position as u64).unwrap();
    }

    fn read(file: &dyn DiskFile, position: usize, len: usize) -> Vec<u8> {
        let mut out = vec![0; len];
        file.read_exact_at(&mut out, position as u64).unwrap();
        out
    }

    #[test]
    fn tail_is_kept_only_while_somebody_reads_it() {
        let file = file();
        let tails = || file.tails.load(Ordering::Relaxed);
        write(&file, b"a", 0);
        assert_eq!((tails(), read(&file, 0, 1)), (0, b"a".to_vec()));
        write(&file, b"b", 1);
        write(&*file.file, b"?", 1);
        assert_eq!((tails(), read(&file, 1, 1)), (1, b"b".to_vec()), "the disk is not read");
        (0..3).for_each(|at| write(&file, &[0; MAX_WRITE], 2 + at * MAX_WRITE));
        assert_eq!(tails(), 0);
    }

    #[test]
    fn reads_return_what_the_file_has() {
        let (file, mut model, mut random) = (file(), vec![0], StdRng::seed_from_u64(1));
        write(&file, &model, 0);
        for step in 0..3000 {
            let near_end = model.len() - random.random_range(1..=model.len().min(40_000));
            match random.random_range(0..20) {
                0 => {
                    model.truncate(near_end + 1);
                    file.set_len(model.len() as u64).unwrap();
                }
                1 => {
                    model[near_end] = step as u8;
                    write(&file, &[step as u8], near_end);
                }
                2..10 => {
                    let bytes = vec![step as u8; 1 << random.random_range(0..16)];
                    write(&file, &bytes, model.len());
                    model.extend(bytes);
                }
                _ => assert!(read(&file, near_end, model.len() - near_end) == model[near_end..]),
            }
        }
    }
}
