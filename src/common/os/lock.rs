//! The lock on a log directory: an `fcntl` write lock on `.lock`, as in Kafka, so that Kafka and
//! klog exclude each other.

use std::collections::HashMap;
use std::fmt::Debug;
use std::fs::{self, File};
use std::io;
use std::os::fd::AsFd;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use parking_lot::Mutex;
use rustix::process::{Flock, FlockType};

/// A lock that ends when the value is dropped.
#[derive(Debug)]
pub struct FolderLock {
    _held: Box<dyn Held>,
}

/// Any value that releases a lock when it is dropped.
trait Held: Debug + Send + Sync {}
impl<T: Debug + Send + Sync> Held for T {}

impl FolderLock {
    pub fn new(held: impl Debug + Send + Sync + 'static) -> FolderLock {
        FolderLock { _held: Box::new(held) }
    }
}

/// Why a directory could not be locked.
#[derive(Debug)]
pub enum LockError {
    /// Another process holds the lock; its pid, if the kernel reports it.
    Held(Option<i32>),
    /// This process holds the lock. The path may be another name of the same file.
    HeldHere(PathBuf),
    Failed(io::Error),
}

/// Device and inode number, which do not depend on the path.
type Identity = (u64, u64);

/// The locks of this process. `fcntl` locks exclude other processes only, and end as soon as the
/// process closes any descriptor of the file. So a file in this table must not be opened again.
static HELD_LOCKS: Mutex<Option<HashMap<Identity, PathBuf>>> = Mutex::new(None);

#[derive(Debug)]
struct HeldLock {
    file: Option<File>,
    identity: Identity,
}

impl Drop for HeldLock {
    fn drop(&mut self) {
        let mut taken = HELD_LOCKS.lock();
        self.file = None;
        taken.as_mut().map(|taken| taken.remove(&self.identity));
    }
}

fn identity(path: &Path) -> io::Result<Identity> {
    fs::metadata(path).map(|file| (file.dev(), file.ino()))
}

/// Takes the lock without waiting.
pub(super) fn take(path: &Path) -> Result<FolderLock, LockError> {
    let mut taken = HELD_LOCKS.lock();
    let taken = taken.get_or_insert_default();
    if let Some(other) = identity(path).ok().and_then(|identity| taken.get(&identity)) {
        return Err(LockError::HeldHere(other.clone()));
    }
    let file = crate::own_file().open(path).map_err(LockError::Failed)?;
    match rustix::fs::fcntl_lock(file.as_fd(), rustix::fs::FlockOperation::NonBlockingLockExclusive)
    {
        Ok(()) => {
            let identity = identity(path).map_err(LockError::Failed)?;
            taken.insert(identity, path.into());
            Ok(FolderLock::new(HeldLock { file: Some(file), identity }))
        }
        Err(rustix::io::Errno::AGAIN | rustix::io::Errno::ACCESS) => {
            let holder = rustix::process::fcntl_getlk(&file, &Flock::from(FlockType::WriteLock));
            let pid = holder.ok().flatten().and_then(|lock| lock.pid);
            Err(LockError::Held(pid.map(rustix::process::Pid::as_raw_pid)))
        }
        Err(error) => Err(LockError::Failed(error.into())),
    }
}

/// The process that holds the lock; 0 if the kernel does not report it.
pub(super) fn holder(path: &Path) -> io::Result<Option<i32>> {
    let taken = HELD_LOCKS.lock();
    let is_taken = |identity| taken.as_ref().is_some_and(|taken| taken.contains_key(&identity));
    if identity(path).is_ok_and(is_taken) {
        return Ok(Some(std::process::id().cast_signed()));
    }
    let file = match File::open(path) {
        Ok(file) => file,
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        Err(error) => return Err(error),
    };
    let found = rustix::process::fcntl_getlk(&file, &Flock::from(FlockType::WriteLock))?;
    Ok(found.map(|lock| lock.pid.map_or(0, rustix::process::Pid::as_raw_pid)))
}

#[cfg(test)]
mod tests {
    use super::{LockError, holder, take};

    #[test]
    fn lock_of_this_process_is_refused_by_every_name() {
        let home = tempfile::tempdir().expect("a folder");
        let (real, link) = (home.path().join("real"), home.path().join("link"));
        std::fs::create_dir(&real).expect("it can be made");
        std::os::unix::fs::symlink(&real, &link).expect("it can be made");
        let lock = take(&real.join(".lock")).expect("it is free");
        let again = take(&link.join(".lock"));
        assert!(matches!(again, Err(LockError::HeldHere(other)) if other == real.join(".lock")));
        let own = Some(std::process::id().cast_signed());
        assert_eq!(holder(&link.join(".lock")).expect("it can be asked for"), own);
        drop(lock);
        assert_eq!(holder(&link.join(".lock")).expect("it can be asked for"), None);
        take(&link.join(".lock")).expect("it is free again");
    }
}
