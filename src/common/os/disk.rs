//! The traits through which klog uses files and folders.

use std::fmt::Debug;
use std::io::{self, IoSlice};
use std::os::fd::BorrowedFd;
use std::path::Path;
use std::sync::Arc;

use super::lock::{FolderLock, LockError};
use klog_base::Millis;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum OpenMode {
    /// For reading. The file must exist.
    Read,
    /// For reading and writing. The file must exist.
    Write,
    /// For reading and writing. Creates a missing file and never truncates.
    Create,
}

/// Size and free space of a file system.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Space {
    pub total_bytes: u64,
    /// Free space for an ordinary user.
    pub usable_bytes: u64,
}

/// An entry of a folder.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Entry {
    /// Entries whose names are not UTF-8 do not belong to klog and are not listed.
    pub name: String,
    pub is_dir: bool,
}

/// A file mapped for reading. Only for index files: access to a mapped file that was truncated
/// raises SIGBUS.
pub type Map = memmap2::Mmap;

/// File operations of a machine, real or simulated.
pub trait Disk: Send + Sync + Debug {
    fn open(&self, path: &Path, mode: OpenMode) -> io::Result<Arc<dyn DiskFile>>;
    /// Renames a file or folder, and replaces an existing one.
    fn rename(&self, from: &Path, to: &Path) -> io::Result<()>;
    fn remove_file(&self, path: &Path) -> io::Result<()>;
    fn remove_dir_all(&self, path: &Path) -> io::Result<()>;
    fn create_dir_all(&self, path: &Path) -> io::Result<()>;
    /// As [`Disk::create_dir_all`]. If the folder itself is new, only its owner may enter it.
    fn create_private_dir(&self, path: &Path) -> io::Result<()> {
        self.create_dir_all(path)
    }
    /// Lists a folder, sorted by name.
    fn list(&self, path: &Path) -> io::Result<Vec<Entry>>;
    /// Makes the names in a folder durable.
    ///
    /// # Errors
    /// A failed fsync is final for the log directory.
    fn sync_dir(&self, path: &Path) -> io::Result<()>;
    /// The file system that contains `path`, for syncing it as a whole.
    fn file_system(&self, path: &Path) -> io::Result<Arc<dyn FileSystem>>;
    /// Free space of the file system that contains `path`.
    fn space(&self, path: &Path) -> io::Result<Space>;
    /// Locks the file at `path` without waiting. Creates a missing file.
    ///
    /// # Errors
    /// `Held` or `HeldHere` if the file is locked already.
    fn lock(&self, path: &Path) -> Result<FolderLock, LockError>;
    /// The process that holds the lock on `path`, 0 if unknown; `None` if the file is not locked.
    /// Creates no file.
    fn lock_holder(&self, path: &Path) -> io::Result<Option<i32>>;
    /// Swaps the names of two files or folders atomically.
    ///
    /// # Errors
    /// `InvalidInput` or `Unsupported` if the file system cannot do that.
    fn exchange(&self, one: &Path, other: &Path) -> io::Result<()>;
    /// Creates a hard link.
    fn link(&self, from: &Path, to: &Path) -> io::Result<()>;

    /// When a file was created, if the file system tells. A copy cannot keep this time.
    fn created(&self, _path: &Path) -> Option<Millis> {
        None
    }

    /// Reads a whole file; `None` if it does not exist. For small files.
    fn read(&self, path: &Path) -> io::Result<Option<Vec<u8>>> {
        let file = match self.open(path, OpenMode::Read) {
            Ok(file) => file,
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
            Err(error) => return Err(error),
        };
        let length = usize::try_from(file.len()?).map_err(io::Error::other)?;
        let mut bytes = vec![0; length];
        let mut filled = 0;
        while filled < length {
            match file.read_at(&mut bytes[filled..], filled as u64)? {
                0 => break,
                count => filled += count,
            }
        }
        bytes.truncate(filled);
        Ok(Some(bytes))
    }

    /// Removes a file, if it exists.
    fn remove_if_there(&self, path: &Path) -> io::Result<()> {
        match self.remove_file(path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
            done => done,
        }
    }

    /// Writes a whole file in place, without a sync. Replaces a symbolic link.
    ///
    /// # Errors
    /// The file may be written in part.
    fn write(&self, path: &Path, bytes: &[u8]) -> io::Result<Arc<dyn DiskFile>> {
        let file = self.open(path, OpenMode::Create)?;
        file.set_len(0)?;
        file.write_all_at(&mut [IoSlice::new(bytes)], 0)?;
        Ok(file)
    }

    /// Replaces a whole file atomically and durably.
    ///
    /// # Errors
    /// The old file remains.
    fn replace(&self, path: &Path, bytes: &[u8]) -> io::Result<()> {
        let mut aside = path.as_os_str().to_owned();
        aside.push(".tmp");
        let aside = Path::new(&aside);
        self.write(aside, bytes)?.sync_all()?;
        self.rename(aside, path)?;
        path.parent().map_or(Ok(()), |folder| self.sync_dir(folder))
    }
}

/// A file system. Opened before the first write that relies on it, so that [`FileSystem::sync`]
/// reports every failed write since then.
pub trait FileSystem: Send + Sync + Debug {
    /// Makes all files and names on the file system durable.
    ///
    /// # Errors
    /// A failed sync is final for the log directory.
    fn sync(&self) -> io::Result<()>;
}

/// An open file. Positions are explicit, so readers and the writer can share it.
pub trait DiskFile: Send + Sync + Debug {
    fn len(&self) -> io::Result<u64>;
    fn is_empty(&self) -> io::Result<bool> {
        Ok(self.len()? == 0)
    }
    /// Reads at `position`. May return fewer bytes, and returns 0 at the end of the file.
    fn read_at(&self, out: &mut [u8], position: u64) -> io::Result<usize>;
    /// Writes all of `parts` at `position`, and advances the slices.
    ///
    /// # Errors
    /// Some bytes may have been written.
    fn write_all_at(&self, parts: &mut [IoSlice<'_>], position: u64) -> io::Result<()>;
    /// Truncates the file, or extends it with zeros.
    fn set_len(&self, length: u64) -> io::Result<()>;
    /// The modification time.
    fn modified(&self) -> io::Result<Millis>;
    /// Sets the modification time, until the next write.
    fn set_modified(&self, time: Millis) -> io::Result<()>;
    /// Makes the content durable (fdatasync).
    ///
    /// # Errors
    /// A failed fsync is final for the log directory.
    fn sync_data(&self) -> io::Result<()>;
    /// Makes the content and the metadata durable (fsync).
    ///
    /// # Errors
    /// A failed fsync is final for the log directory.
    fn sync_all(&self) -> io::Result<()>;
    /// The descriptor, for sendfile; `None` on a simulated disk.
    fn as_fd(&self) -> Option<BorrowedFd<'_>>;
    /// Maps the file for reading; `None` if the disk does not support it.
    fn map(&self) -> io::Result<Option<Map>>;

    /// Reads exactly `out.len()` bytes.
    ///
    /// # Errors
    /// `UnexpectedEof` if the file ends earlier.
    fn read_exact_at(&self, mut out: &mut [u8], mut position: u64) -> io::Result<()> {
        while !out.is_empty() {
            match self.read_at(out, position)? {
                0 => return Err(io::ErrorKind::UnexpectedEof.into()),
                count => {
                    out = &mut out[count..];
                    position += count as u64;
                }
            }
        }
        Ok(())
    }
}
