//! A cache of open files, so that a broker can have more segments than file descriptors.

use std::collections::{HashMap, HashSet};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::AtomicUsize;

use parking_lot::Mutex;

use super::error::StorageError;
use super::file_tail::FileWithTail;
use klog_base::Order as _;
use klog_os::{Disk, DiskFile, OpenMode};

/// Open segment files. The least recently used is evicted first; a reader that still holds one
/// keeps it open.
#[derive(Debug)]
pub struct FileCache {
    disk: Arc<dyn Disk>,
    capacity: usize,
    state: Mutex<State>,
    /// The number of files that keep their newest bytes in memory.
    tails: Arc<AtomicUsize>,
}

#[derive(Debug, Default)]
struct State {
    open: HashMap<Arc<Path>, (Arc<dyn DiskFile>, u64)>,
    clock: u64,
    /// The clock at the last call of [`FileCache::close_idle`].
    swept: u64,
    /// Number of calls that removed files from the cache.
    forgotten: u64,
}

impl FileCache {
    /// `capacity` is the largest number of files.
    pub fn new(disk: Arc<dyn Disk>, capacity: usize) -> FileCache {
        FileCache {
            disk,
            capacity: capacity.max(16),
            state: Mutex::default(),
            tails: Arc::default(),
        }
    }

    /// Returns the open file at `path`, and creates the file if it is missing.
    pub fn get(&self, path: &Arc<Path>) -> Result<Arc<dyn DiskFile>, StorageError> {
        let forgotten = {
            let mut state = self.state.lock();
            state.clock += 1;
            let clock = state.clock;
            if let Some((file, used)) = state.open.get_mut(path) {
                *used = clock;
                return Ok(file.clone());
            }
            state.forgotten
        };
        // Without the lock: creating a file may be slow, and every append to any partition takes
        // the lock.
        let file: Arc<dyn DiskFile> =
            Arc::new(FileWithTail::new(self.open(path)?, self.tails.clone()));
        let mut state = self.state.lock();
        // A file that was renamed or removed in the meantime must not be cached under its old name.
        if state.forgotten == forgotten {
            if state.open.len() >= self.capacity {
                state.evict();
            }
            let clock = state.clock;
            state.open.insert(path.clone(), (file.clone(), clock));
        }
        Ok(file)
    }

    /// Like [`FileCache::get`], but adds nothing to the cache: for work that visits each of many
    /// files once.
    pub fn get_once(&self, path: &Path) -> Result<Arc<dyn DiskFile>, StorageError> {
        let cached = self.state.lock().open.get(path).map(|(file, _)| file.clone());
        cached.map_or_else(|| self.open(path), Ok)
    }

    fn open(&self, path: &Path) -> Result<Arc<dyn DiskFile>, StorageError> {
        self.disk.open(path, OpenMode::Create).map_err(StorageError::at("open", path))
    }

    /// Closes the files that were not used since the last call. Otherwise each segment that was ever
    /// written or read would hold a descriptor until the cache is full.
    pub fn close_idle(&self) {
        let mut state = self.state.lock();
        let clock = state.clock;
        let swept = std::mem::replace(&mut state.swept, clock);
        let idle: Vec<_> = state.open.extract_if(|_, (_, used)| *used <= swept).collect();
        // Appends do not wait until thousands of files are closed.
        drop(state);
        drop(idle);
    }

    /// Closes a file that is not needed soon. Required after the file was renamed or removed.
    pub fn forget(&self, path: &Path) {
        let mut state = self.state.lock();
        state.forgotten += 1;
        state.open.remove(path);
    }

    /// Removes all files in `folders` from the cache.
    pub fn forget_folders(&self, folders: &HashSet<PathBuf>) {
        let stays = |path: &Path| path.parent().is_none_or(|folder| !folders.contains(folder));
        let mut state = self.state.lock();
        state.forgotten += 1;
        state.open.retain(|path, _| stays(path));
    }
}

impl State {
    /// Evicts an eighth of the files at once, because finding the oldest ones takes a sort.
    fn evict(&mut self) {
        let mut used: Vec<u64> = self.open.values().map(|(_, used)| *used).collect();
        used.order();
        let oldest = used[used.len() / 8];
        self.open.retain(|_, (_, used)| *used > oldest);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use klog_base::Millis;
    use klog_os::sim::SimOs;

    #[test]
    fn file_stays_open_only_while_it_is_used() {
        let disk = SimOs::new(1, Millis(0)).os().disk;
        let cache = FileCache::new(disk, 16);
        let [busy, idle] = ["/busy", "/idle"].map(|name| Arc::<Path>::from(Path::new(name)));
        let files = [&busy, &idle].map(|path| Arc::downgrade(&cache.get(path).unwrap()));
        let open = || files.each_ref().map(|file| file.strong_count() > 0);
        cache.close_idle();
        assert_eq!(open(), [true, true]);
        cache.get(&busy).unwrap();
        cache.close_idle();
        assert_eq!(open(), [true, false]);
    }
}
