//! The drives of a machine, as one process sees them. Each call may take time or stall, and gives
//! other threads a chance to run. `klog_os::sim` has what a drive stores, and what it loses.

use std::collections::BTreeMap;
use std::future::poll_fn;
use std::io::{self, IoSlice};
use std::os::fd::BorrowedFd;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::Poll;
use std::time::Duration;

use klog_base::Millis;
use klog_os::event_loops::aside;
use klog_os::platform::proc_path;
use klog_os::sim::{Faults, Latency, SimClock, SimDisk};
use klog_os::thread::{sleep, wait};
use klog_os::{
    Clock, Disk, DiskFile, Entry, FileSystem, FolderLock, LockError, Map, OpenMode, Space,
};
use parking_lot::Mutex;

use super::{Machine, START, WallClock, between, chance, seed};

/// The share of calls after which another thread runs first, in permille.
const PREEMPTED: u32 = 100;
const STALL_CHECK: Duration = Duration::from_millis(100);

/// The condition of a drive. It outlasts processes and power cuts.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Condition {
    pub faults: Faults,
    pub capacity_bytes: Option<u64>,
    /// A sync takes up to this time.
    pub sync_ms: u64,
    /// All calls that reach the device wait.
    pub is_stalled: bool,
}

/// The files of a drive, with their modification times.
pub(crate) type Snapshot = BTreeMap<PathBuf, (Vec<u8>, Millis)>;

/// A drive. Clones share their content, whose paths lack the mount point.
#[derive(Clone, Debug)]
pub(crate) struct Drive {
    pub content: SimDisk,
    clock: SimClock,
    condition: Arc<Mutex<Condition>>,
}

impl Drive {
    pub(crate) fn new() -> Drive {
        let clock = SimClock::new(START);
        let content = SimDisk::new(seed(), clock.clone());
        let drive = Drive { content, clock, condition: Arc::default() };
        drive.change(|_| {});
        drive
    }

    pub(crate) fn change(&self, change: impl FnOnce(&mut Condition)) {
        let mut condition = self.condition.lock();
        change(&mut condition);
        self.content.set_faults(condition.faults);
        self.content.set_capacity(condition.capacity_bytes.unwrap_or(u64::MAX));
        self.content.set_latency(Latency { operation_us: 0, sync_us: 0 });
    }

    pub(super) fn close_files(&self) {
        self.content.kill();
        self.change(|_| {});
    }

    pub(super) fn lose_power(&self) {
        self.content.crash(seed());
        self.change(|_| {});
    }

    /// All files at this moment, as a snapshot of the volume has them.
    pub(crate) fn snapshot(&self) -> Snapshot {
        self.content.set_faults(Faults::default());
        let with_time = |(path, bytes): (String, Vec<u8>)| {
            let path = Path::new("/").join(path);
            let modified = self.content.open(&path, OpenMode::Read).and_then(|it| it.modified());
            (path, (bytes, modified.expect("a sound drive has its listed files")))
        };
        let snapshot = self.content.files().into_iter().map(with_time).collect();
        self.change(|_| {});
        snapshot
    }

    /// A new drive with these files, as after `cp -a` and `sync` at the time `now`.
    pub(crate) fn with_files(files: &Snapshot, now: Millis) -> Drive {
        let drive = Drive::new();
        drive.clock.set(now);
        let copy = || -> io::Result<()> {
            for (path, (bytes, modified)) in files {
                drive.content.create_dir_all(path.parent().unwrap_or(path))?;
                drive.content.write(path, bytes)?.set_modified(*modified)?;
            }
            drive.content.file_system(Path::new("/"))?.sync()
        };
        copy().expect("a new drive has no faults");
        drive
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Call {
    /// Served from the page cache.
    Read,
    /// Waits for a stalled device, on the caller's thread.
    Write,
    /// Waits for the device, beside the caller's event loop.
    Sync,
}

/// A drive, for one process.
#[derive(Clone, Debug)]
struct Mounted {
    drive: Drive,
    clock: Arc<WallClock>,
    has_ended: Arc<AtomicBool>,
}

impl Mounted {
    /// Lets the time of a call pass.
    fn enter(&self, call: Call) -> io::Result<&SimDisk> {
        let condition = || *self.drive.condition.lock();
        let is_alive = || !self.has_ended.load(Ordering::Relaxed);
        let take_time = || {
            while call != Call::Read && condition().is_stalled && is_alive() {
                sleep(STALL_CHECK);
            }
            match call {
                _ if !is_alive() => {}
                Call::Sync if condition().sync_ms > 0 => {
                    sleep(Duration::from_millis(between(1, condition().sync_ms)));
                }
                _ if call == Call::Sync || chance(PREEMPTED) => let_others_run(),
                _ => {}
            }
        };
        if call == Call::Sync {
            aside(take_time)
        } else {
            take_time()
        }
        self.drive.clock.set(self.clock.now());
        is_alive().then_some(&self.drive.content).ok_or(io::ErrorKind::NotConnected.into())
    }
}

fn let_others_run() {
    let mut has_waited = false;
    let turn = poll_fn(|context| {
        if std::mem::replace(&mut has_waited, true) {
            return Poll::Ready(());
        }
        context.waker().wake_by_ref();
        Poll::Pending
    });
    wait(Duration::MAX, turn);
}

/// The file system of a process.
#[derive(Debug)]
pub(super) struct Mounts {
    drives: Vec<(PathBuf, Mounted)>,
    /// Everything outside the drives.
    root: Mounted,
}

impl Mounts {
    pub(super) fn new(machine: &Machine, has_ended: Arc<AtomicBool>) -> Mounts {
        let mount =
            |drive| Mounted { drive, clock: machine.clock.clone(), has_ended: has_ended.clone() };
        let drives = machine.drives.borrow().clone().into_iter().enumerate();
        let drives = drives.map(|(at, drive)| (format!("/d{at}").into(), mount(drive))).collect();
        let boot_id = format!("{:-<20}{:016}", machine.name, machine.boots.get()).into_bytes();
        let file = proc_path("sys/kernel/random/boot_id").map(|path| (path, (boot_id, START)));
        let root = Drive::with_files(&Snapshot::from_iter(file), START);
        Mounts { drives, root: mount(root) }
    }

    /// The drive of a path, and the path on it.
    fn find<'a>(&self, path: &'a Path) -> (&Mounted, &'a Path) {
        let mut drives = self.drives.iter();
        let found = drives.find_map(|(at, drive)| Some((drive, path.strip_prefix(at).ok()?)));
        found.unwrap_or((&self.root, path))
    }

    fn with<T>(
        &self,
        path: &Path,
        call: Call,
        work: fn(&SimDisk, &Path) -> io::Result<T>,
    ) -> io::Result<T> {
        let (drive, path) = self.find(path);
        work(drive.enter(call)?, path)
    }

    fn with_both(
        &self,
        [one, other]: [&Path; 2],
        work: fn(&SimDisk, &Path, &Path) -> io::Result<()>,
    ) -> io::Result<()> {
        let (drive, one) = self.find(one);
        let (other_drive, other) = self.find(other);
        if !std::ptr::eq(drive, other_drive) {
            return Err(io::ErrorKind::CrossesDevices.into());
        }
        work(drive.enter(Call::Write)?, one, other)
    }
}

impl Disk for Mounts {
    fn open(&self, path: &Path, mode: OpenMode) -> io::Result<Arc<dyn DiskFile>> {
        let (drive, path) = self.find(path);
        let call = if mode == OpenMode::Create { Call::Write } else { Call::Read };
        let file = aside(|| drive.enter(call))?.open(path, mode)?;
        Ok(Arc::new(Open { drive: drive.clone(), inner: file }))
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        self.with_both([from, to], SimDisk::rename)
    }

    fn remove_file(&self, path: &Path) -> io::Result<()> {
        self.with(path, Call::Write, SimDisk::remove_file)
    }

    fn remove_dir_all(&self, path: &Path) -> io::Result<()> {
        self.with(path, Call::Write, SimDisk::remove_dir_all)
    }

    fn create_dir_all(&self, path: &Path) -> io::Result<()> {
        self.with(path, Call::Write, SimDisk::create_dir_all)
    }

    fn list(&self, path: &Path) -> io::Result<Vec<Entry>> {
        self.with(path, Call::Read, SimDisk::list)
    }

    fn sync_dir(&self, path: &Path) -> io::Result<()> {
        self.with(path, Call::Sync, SimDisk::sync_dir)
    }

    fn file_system(&self, path: &Path) -> io::Result<Arc<dyn FileSystem>> {
        let inner = self.with(path, Call::Read, SimDisk::file_system)?;
        Ok(Arc::new(Open { drive: self.find(path).0.clone(), inner }))
    }

    fn space(&self, path: &Path) -> io::Result<Space> {
        let space = self.with(path, Call::Read, SimDisk::space)?;
        let unseen = space.total_bytes.saturating_sub(1 << 40);
        Ok(Space {
            total_bytes: space.total_bytes - unseen,
            usable_bytes: space.usable_bytes - unseen,
        })
    }

    fn lock(&self, path: &Path) -> Result<FolderLock, LockError> {
        let (drive, path) = self.find(path);
        drive.enter(Call::Write).map_err(LockError::Failed)?.lock(path)
    }

    fn lock_holder(&self, path: &Path) -> io::Result<Option<i32>> {
        self.with(path, Call::Read, SimDisk::lock_holder)
    }

    fn exchange(&self, one: &Path, other: &Path) -> io::Result<()> {
        self.with_both([one, other], SimDisk::exchange)
    }

    fn link(&self, from: &Path, to: &Path) -> io::Result<()> {
        self.with_both([from, to], SimDisk::link)
    }

    fn created(&self, path: &Path) -> Option<Millis> {
        self.with(path, Call::Read, |disk, path| Ok(disk.created(path))).ok()?
    }
}

/// An open file or file system.
#[derive(Debug)]
struct Open<T: ?Sized> {
    drive: Mounted,
    inner: Arc<T>,
}

impl<T: ?Sized> Open<T> {
    fn enter(&self, call: Call) -> io::Result<&T> {
        self.drive.enter(call).map(|_| &*self.inner)
    }
}

impl FileSystem for Open<dyn FileSystem> {
    fn sync(&self) -> io::Result<()> {
        self.enter(Call::Sync)?.sync()
    }
}

impl DiskFile for Open<dyn DiskFile> {
    fn len(&self) -> io::Result<u64> {
        self.inner.len()
    }

    fn read_at(&self, out: &mut [u8], position: u64) -> io::Result<usize> {
        aside(|| self.enter(Call::Read))?.read_at(out, position)
    }

    fn write_all_at(&self, parts: &mut [IoSlice<'_>], position: u64) -> io::Result<()> {
        self.enter(Call::Write)?.write_all_at(parts, position)
    }

    fn set_len(&self, length: u64) -> io::Result<()> {
        self.enter(Call::Write)?.set_len(length)
    }

    fn modified(&self) -> io::Result<Millis> {
        self.inner.modified()
    }

    fn set_modified(&self, time: Millis) -> io::Result<()> {
        self.enter(Call::Write)?.set_modified(time)
    }

    fn sync_data(&self) -> io::Result<()> {
        self.enter(Call::Sync)?.sync_data()
    }

    fn sync_all(&self) -> io::Result<()> {
        self.enter(Call::Sync)?.sync_all()
    }

    fn as_fd(&self) -> Option<BorrowedFd<'_>> {
        None
    }

    fn map(&self) -> io::Result<Option<Map>> {
        Ok(None)
    }
}
