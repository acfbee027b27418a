//! The real machine.

use std::fs::{self, File};
use std::io::{self, IoSlice};
use std::os::fd::{AsFd, BorrowedFd};
use std::os::unix::fs::{DirBuilderExt as _, FileExt, OpenOptionsExt as _};
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use super::disk::{Disk, DiskFile, Entry, FileSystem, Map, OpenMode, Space};
use super::event_loops::{aside, is_loop};
use super::lock::{self, FolderLock, LockError};
use super::{Clock, Entropy, platform};
use klog_base::{Millis, Order as _};

/// Options that create a file for reading and writing, and refuse a symbolic link. They are for
/// files whose names klog chooses: a link in such a place would redirect the write.
pub fn own_file() -> fs::OpenOptions {
    let mut options = File::options();
    options.read(true).write(true).create(true).truncate(false);
    options.custom_flags(rustix::fs::OFlags::NOFOLLOW.bits() as i32);
    options
}

#[derive(Clone, Copy, Debug)]
pub struct RealDisk;

impl Disk for RealDisk {
    fn open(&self, path: &Path, mode: OpenMode) -> io::Result<Arc<dyn DiskFile>> {
        let (mut options, is_written) = (File::options(), mode != OpenMode::Read);
        options.read(true).write(is_written).create(mode == OpenMode::Create).truncate(false);
        let cached = is_loop().then(|| platform::open_cached(path, is_written)).flatten();
        Ok(Arc::new(RealFile(cached.map_or_else(|| aside(|| options.open(path)), Ok)?)))
    }

    fn write(&self, path: &Path, bytes: &[u8]) -> io::Result<Arc<dyn DiskFile>> {
        if path.is_symlink() {
            fs::remove_file(path)?;
        }
        let file = own_file().truncate(true).open(path)?;
        file.write_all_at(bytes, 0)?;
        Ok(Arc::new(RealFile(file)))
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        fs::rename(from, to)
    }

    fn remove_file(&self, path: &Path) -> io::Result<()> {
        fs::remove_file(path)
    }

    fn remove_dir_all(&self, path: &Path) -> io::Result<()> {
        fs::remove_dir_all(path)
    }

    fn create_dir_all(&self, path: &Path) -> io::Result<()> {
        fs::create_dir_all(path)
    }

    fn create_private_dir(&self, path: &Path) -> io::Result<()> {
        path.parent().map_or(Ok(()), fs::create_dir_all)?;
        fs::DirBuilder::new().recursive(true).mode(0o700).create(path)
    }

    fn list(&self, path: &Path) -> io::Result<Vec<Entry>> {
        let mut entries = Vec::new();
        for entry in fs::read_dir(path)? {
            let entry = entry?;
            if let Ok(name) = entry.file_name().into_string() {
                entries.push(Entry { name, is_dir: entry.file_type()?.is_dir() });
            }
        }
        entries.order();
        Ok(entries)
    }

    fn sync_dir(&self, path: &Path) -> io::Result<()> {
        aside(|| File::open(path)?.sync_all())
    }

    fn file_system(&self, path: &Path) -> io::Result<Arc<dyn FileSystem>> {
        Ok(Arc::new(RealFileSystem(File::open(path)?)))
    }

    fn space(&self, path: &Path) -> io::Result<Space> {
        let stat = rustix::fs::statvfs(path)?;
        Ok(Space {
            total_bytes: stat.f_blocks * stat.f_frsize,
            usable_bytes: stat.f_bavail * stat.f_frsize,
        })
    }

    fn lock(&self, path: &Path) -> Result<FolderLock, LockError> {
        lock::take(path)
    }

    fn lock_holder(&self, path: &Path) -> io::Result<Option<i32>> {
        lock::holder(path)
    }

    fn exchange(&self, one: &Path, other: &Path) -> io::Result<()> {
        let how = rustix::fs::RenameFlags::EXCHANGE;
        Ok(rustix::fs::renameat_with(rustix::fs::CWD, one, rustix::fs::CWD, other, how)?)
    }

    fn link(&self, from: &Path, to: &Path) -> io::Result<()> {
        fs::hard_link(from, to)
    }

    fn created(&self, path: &Path) -> Option<Millis> {
        fs::metadata(path).and_then(|found| found.created()).ok().map(millis_of)
    }
}

/// Holds any folder of the file system open. Since Linux 5.8, syncfs reports the write errors that
/// this descriptor has not seen yet.
#[derive(Debug)]
struct RealFileSystem(File);

impl FileSystem for RealFileSystem {
    fn sync(&self) -> io::Result<()> {
        platform::sync_file_system(&self.0)
    }
}

#[derive(Debug)]
struct RealFile(File);

impl DiskFile for RealFile {
    fn len(&self) -> io::Result<u64> {
        Ok(self.0.metadata()?.len())
    }

    fn read_at(&self, out: &mut [u8], position: u64) -> io::Result<usize> {
        let cached = is_loop().then(|| platform::read_cached(&self.0, out, position)).flatten();
        cached.unwrap_or_else(|| aside(|| self.0.read_at(out, position)))
    }

    fn write_all_at(&self, mut parts: &mut [IoSlice<'_>], mut position: u64) -> io::Result<()> {
        IoSlice::advance_slices(&mut parts, 0);
        while !parts.is_empty() {
            match rustix::io::pwritev(&self.0, parts, position) {
                Ok(0) => return Err(io::ErrorKind::WriteZero.into()),
                Ok(count) => {
                    position += count as u64;
                    IoSlice::advance_slices(&mut parts, count);
                }
                Err(rustix::io::Errno::INTR) => {}
                Err(error) => return Err(error.into()),
            }
        }
        Ok(())
    }

    fn set_len(&self, length: u64) -> io::Result<()> {
        self.0.set_len(length)
    }

    fn modified(&self) -> io::Result<Millis> {
        Ok(millis_of(self.0.metadata()?.modified()?))
    }

    fn set_modified(&self, time: Millis) -> io::Result<()> {
        let since = Duration::from_millis(u64::try_from(time.0).unwrap_or(0));
        self.0.set_modified(UNIX_EPOCH + since)
    }

    fn sync_data(&self) -> io::Result<()> {
        aside(|| self.0.sync_data())
    }

    fn sync_all(&self) -> io::Result<()> {
        aside(|| self.0.sync_all())
    }

    fn as_fd(&self) -> Option<BorrowedFd<'_>> {
        Some(self.0.as_fd())
    }

    fn map(&self) -> io::Result<Option<Map>> {
        // SAFETY: klog alone writes its data directory, because it holds the lock. It never
        // truncates a mapped file, because an index is mapped only after it was sealed.
        Ok(Some(unsafe { Map::map(&self.0) }?))
    }
}

#[derive(Debug)]
pub(super) struct SystemClock;

impl Clock for SystemClock {
    fn now(&self) -> Millis {
        millis_of(SystemTime::now())
    }
}

/// Times before 1970 become 0.
fn millis_of(time: SystemTime) -> Millis {
    let since = time.duration_since(UNIX_EPOCH).unwrap_or_default();
    Millis(i64::try_from(since.as_millis()).unwrap_or(i64::MAX))
}

#[derive(Debug)]
pub(super) struct SystemEntropy;

impl Entropy for SystemEntropy {
    fn fill(&self, out: &mut [u8]) {
        getrandom::fill(out).expect("the kernel has random numbers once it has booted");
    }
}
