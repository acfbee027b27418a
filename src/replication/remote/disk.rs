//! Shows partitions in a bucket as folders of segment files, so that the tools for a data directory
//! read them too. Blocks are loaded on demand.

use std::collections::{BTreeMap, VecDeque};
use std::io::{self, ErrorKind, IoSlice};
use std::os::fd::BorrowedFd;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use bytes::Bytes;
use tokio::runtime::Handle;

use super::segment::batches;
use super::{BlockInfo, Entry, RemoteError, RemoteFolder, SegmentIndex};
use klog_base::Millis;
use klog_log::file_name;
use klog_log::file_names::LOG_SUFFIX;
use klog_os::sync::Mutex;
use klog_os::{
    self as os, Disk, DiskFile, FileSystem, FolderLock, LockError, Map, OpenMode, Space,
};

/// Several threads read neighbouring parts of a file.
const CACHED_BLOCKS: usize = 4;

/// The segments of a partition, by the names of their files.
type Files = BTreeMap<String, Entry>;

/// A disk that can only be read, and has only the partitions that were added.
#[derive(Debug)]
pub struct BucketDisk {
    /// Has threads of its own: the callers block.
    runtime: Handle,
    partitions: BTreeMap<PathBuf, (RemoteFolder, Files)>,
}

impl BucketDisk {
    pub fn new(runtime: Handle) -> BucketDisk {
        BucketDisk { runtime, partitions: BTreeMap::new() }
    }

    /// Shows the segments of the partition in `folder` at `path`.
    pub fn add(&mut self, path: PathBuf, folder: RemoteFolder, segments: Vec<Entry>) {
        let files = segments.into_iter().map(|entry| (file_name(entry.base, LOG_SUFFIX), entry));
        self.partitions.insert(path, (folder, files.collect()));
    }

    fn file(&self, path: &Path) -> Option<(&RemoteFolder, &Entry)> {
        let (folder, files) = self.partitions.get(path.parent()?)?;
        Some((folder, files.get(path.file_name()?.to_str()?)?))
    }

    async fn load(
        &self,
        partition: &RemoteFolder,
        entry: &Entry,
    ) -> Result<SegmentFile, RemoteError> {
        let folder = entry.folder(partition)?;
        let (mut blocks, mut length) = (Vec::new(), 0);
        for info in SegmentIndex::load(&folder, entry).await?.blocks {
            blocks.push((length, info));
            length += match info.end > entry.end {
                true => {
                    let bytes = info.load(&folder).await?;
                    let valid = batches(&bytes).take_while(|batch| batch.last_offset < entry.end);
                    valid.last().map_or(0, |batch| batch.bytes.end as u64)
                }
                false => info.bytes.into(),
            };
        }
        let (runtime, modified) = (self.runtime.clone(), Millis(entry.newest_ms));
        Ok(SegmentFile { runtime, folder, blocks, length, modified, cached: Mutex::default() })
    }
}

fn read_only<T>() -> io::Result<T> {
    Err(ErrorKind::ReadOnlyFilesystem.into())
}

impl Disk for BucketDisk {
    fn open(&self, path: &Path, mode: OpenMode) -> io::Result<Arc<dyn DiskFile>> {
        if mode != OpenMode::Read {
            return read_only();
        }
        let (folder, entry) = self.file(path).ok_or(ErrorKind::NotFound)?;
        Ok(Arc::new(self.runtime.block_on(self.load(folder, entry)).map_err(io::Error::other)?))
    }

    fn list(&self, path: &Path) -> io::Result<Vec<os::Entry>> {
        let file = |name: &String| os::Entry { name: name.clone(), is_dir: false };
        match self.partitions.get(path) {
            Some((_, files)) => Ok(files.keys().map(file).collect()),
            None if self.file(path).is_some() => Err(ErrorKind::NotADirectory.into()),
            None => Err(ErrorKind::NotFound.into()),
        }
    }

    fn lock_holder(&self, _: &Path) -> io::Result<Option<i32>> {
        Ok(None)
    }

    fn rename(&self, _: &Path, _: &Path) -> io::Result<()> {
        read_only()
    }

    fn remove_file(&self, _: &Path) -> io::Result<()> {
        read_only()
    }

    fn remove_dir_all(&self, _: &Path) -> io::Result<()> {
        read_only()
    }

    fn create_dir_all(&self, _: &Path) -> io::Result<()> {
        read_only()
    }

    fn sync_dir(&self, _: &Path) -> io::Result<()> {
        read_only()
    }

    fn file_system(&self, _: &Path) -> io::Result<Arc<dyn FileSystem>> {
        read_only()
    }

    fn space(&self, _: &Path) -> io::Result<Space> {
        read_only()
    }

    fn lock(&self, _: &Path) -> Result<FolderLock, LockError> {
        read_only().map_err(LockError::Failed)
    }

    fn exchange(&self, _: &Path, _: &Path) -> io::Result<()> {
        read_only()
    }

    fn link(&self, _: &Path, _: &Path) -> io::Result<()> {
        read_only()
    }
}

/// The blocks of a segment, one after the other.
#[derive(Debug)]
struct SegmentFile {
    runtime: Handle,
    folder: RemoteFolder,
    /// Each with its position.
    blocks: Vec<(u64, BlockInfo)>,
    length: u64,
    modified: Millis,
    cached: Mutex<VecDeque<(u64, Bytes)>>,
}

impl DiskFile for SegmentFile {
    fn len(&self) -> io::Result<u64> {
        Ok(self.length)
    }

    fn read_at(&self, out: &mut [u8], position: u64) -> io::Result<usize> {
        let before = &self.blocks[..self.blocks.partition_point(|(start, _)| *start <= position)];
        let Some((start, info)) = before.last().filter(|_| position < self.length) else {
            return Ok(0);
        };
        let mut cached = self.cached.lock();
        let bytes = match cached.iter().find(|(known, _)| known == start) {
            Some((_, bytes)) => bytes.clone(),
            None => {
                let bytes = self.runtime.block_on(info.load(&self.folder));
                let bytes = bytes.map_err(io::Error::other)?;
                cached.truncate(CACHED_BLOCKS - 1);
                cached.push_front((*start, bytes.clone()));
                bytes
            }
        };
        let rest = &bytes[(position - start) as usize..];
        let count = rest.len().min(out.len()).min((self.length - position) as usize);
        out[..count].copy_from_slice(&rest[..count]);
        Ok(count)
    }

    fn modified(&self) -> io::Result<Millis> {
        Ok(self.modified)
    }

    fn as_fd(&self) -> Option<BorrowedFd<'_>> {
        None
    }

    fn map(&self) -> io::Result<Option<Map>> {
        Ok(None)
    }

    fn write_all_at(&self, _: &mut [IoSlice<'_>], _: u64) -> io::Result<()> {
        read_only()
    }

    fn set_len(&self, _: u64) -> io::Result<()> {
        read_only()
    }

    fn set_modified(&self, _: Millis) -> io::Result<()> {
        read_only()
    }

    fn sync_data(&self) -> io::Result<()> {
        read_only()
    }

    fn sync_all(&self) -> io::Result<()> {
        read_only()
    }
}
