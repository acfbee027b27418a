//! A cache of open files, so that a broker can have more segments than file descriptors.

use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, Weak};

use super::error::StorageError;
use super::file_tail::FileWithTail;
use klog_base::Order as _;
use klog_base::{HashMap, HashSet};
use klog_os::sync::Mutex;
use klog_os::{Disk, DiskFile, OpenMode};

/// Open segment files. The least recently used is evicted first; a reader that still holds one
/// keeps it open.
#[derive(Debug)]
pub struct FileCache {
    disk: Arc<dyn Disk>,
    capacity: usize,
    state: Mutex<State>,
    /// Advances when a file is looked up by its path.
    clock: AtomicU64,
    /// The number of files that keep their newest bytes in memory.
    tails: Arc<AtomicUsize>,
}

#[derive(Debug, Default)]
struct State {
    open: HashMap<Arc<Path>, Arc<OpenFile>>,
    /// The clock at the last call of [`FileCache::close_idle`].
    swept: u64,
    /// Number of calls that removed files from the cache.
    forgotten: u64,
}

#[derive(Debug)]
struct OpenFile {
    file: Arc<dyn DiskFile>,
    /// The clock at the last use.
    used: AtomicU64,
}

impl OpenFile {
    fn used(&self) -> u64 {
        self.used.load(Ordering::Relaxed)
    }
}

/// Leads to one file while the cache has it, without the cache's lock and without hashing a path.
#[derive(Debug, Default)]
pub struct FileShortcut(Mutex<Weak<OpenFile>>);

impl FileCache {
    /// `capacity` is the largest number of files.
    pub fn new(disk: Arc<dyn Disk>, capacity: usize) -> FileCache {
        FileCache {
            disk,
            capacity: capacity.max(16),
            state: Mutex::default(),
            clock: AtomicU64::new(1),
            tails: Arc::default(),
        }
    }

    /// Returns the open file at `path`, and creates the file if it is missing.
    pub fn get(&self, path: &Arc<Path>) -> Result<Arc<dyn DiskFile>, StorageError> {
        self.get_by(&FileShortcut::default(), path)
    }

    /// Like [`FileCache::get`]. A shortcut belongs to one path.
    pub fn get_by(
        &self,
        shortcut: &FileShortcut,
        path: &Arc<Path>,
    ) -> Result<Arc<dyn DiskFile>, StorageError> {
        let mut known = shortcut.0.lock();
        let open = match known.upgrade() {
            Some(open) => open,
            None => self.look_up(path).inspect(|open| *known = Arc::downgrade(open))?,
        };
        open.used.store(self.clock.load(Ordering::Relaxed), Ordering::Relaxed);
        Ok(open.file.clone())
    }

    fn look_up(&self, path: &Arc<Path>) -> Result<Arc<OpenFile>, StorageError> {
        let used = AtomicU64::new(self.clock.fetch_add(1, Ordering::Relaxed));
        let forgotten = {
            let state = self.state.lock();
            if let Some(open) = state.open.get(path) {
                return Ok(open.clone());
            }
            state.forgotten
        };
        // Without the lock: creating a file may be slow.
        let file = Arc::new(FileWithTail::new(self.open(path)?, self.tails.clone()));
        let open = Arc::new(OpenFile { file, used });
        let mut state = self.state.lock();
        // A file that was renamed or removed in the meantime must not be cached under its old name.
        if state.forgotten == forgotten {
            if state.open.len() >= self.capacity {
                state.evict();
            }
            state.open.insert(path.clone(), open.clone());
        }
        Ok(open)
    }

    /// Like [`FileCache::get`], but adds nothing to the cache: for work that visits each of many
    /// files once.
    pub fn get_once(&self, path: &Path) -> Result<Arc<dyn DiskFile>, StorageError> {
        let cached = self.state.lock().open.get(path).map(|open| open.file.clone());
        cached.map_or_else(|| self.open(path), Ok)
    }

    fn open(&self, path: &Path) -> Result<Arc<dyn DiskFile>, StorageError> {
        self.disk.open(path, OpenMode::Create).map_err(StorageError::at("open", path))
    }

    /// Closes the files that were not used since the last call. Otherwise each segment that was ever
    /// written or read would hold a descriptor until the cache is full.
    pub fn close_idle(&self) {
        let mut state = self.state.lock();
        let clock = self.clock.fetch_add(1, Ordering::Relaxed);
        let swept = std::mem::replace(&mut state.swept, clock);
        let idle: Vec<_> = state.open.extract_if(|_, open| open.used() <= swept).collect();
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
        let mut used: Vec<u64> = self.open.values().map(|open| open.used()).collect();
        used.order();
        let oldest = used[used.len() / 8];
        let old = self.open.extract_if(|_, open| open.used() <= oldest);
        old.take(used.len() / 8 + 1).for_each(drop);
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
        let shortcut = FileShortcut::default();
        for _ in 0..3 {
            cache.get_by(&shortcut, &busy).unwrap();
            cache.close_idle();
            assert_eq!(open(), [true, false]);
        }
    }

    #[test]
    fn shortcut_does_not_lead_to_a_forgotten_file() {
        let cache = FileCache::new(SimOs::new(1, Millis(0)).os().disk, 16);
        let (shortcut, path) = (FileShortcut::default(), Path::new("/file").into());
        let [first, same] = [(); 2].map(|()| cache.get_by(&shortcut, &path).unwrap());
        assert!(Arc::ptr_eq(&first, &same));
        cache.forget(&path);
        assert!(!Arc::ptr_eq(&first, &cache.get_by(&shortcut, &path).unwrap()));
    }
}
