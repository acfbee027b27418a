//! The calls of Linux.

use std::fs::File;
use std::io::{self, IoSliceMut};
use std::num::NonZeroU64;
use std::os::fd::{AsFd as _, BorrowedFd};
use std::os::linux::net::SocketAddrExt as _;
use std::os::unix::fs::FileExt as _;
use std::os::unix::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use rustix::fs::{Advice, CWD, Mode, OFlags, ResolveFlags, fadvise, fstatfs, openat2};
use rustix::io::{Errno, ReadWriteFlags, preadv2};
use rustix::process::{getpid, getpriority_process, setpriority_process};
use rustix::time::{
    Itimerspec, TimerfdClockId, TimerfdFlags, TimerfdTimerFlags, Timespec, timerfd_create,
    timerfd_settime,
};
use tokio::io::AsyncReadExt as _;
use tokio::net::unix::pipe;

use super::read_proc;

static HAD_HUGE_PAGES: AtomicBool = AtomicBool::new(false);

/// Whether this build has Linux's calls, and not their fallbacks.
pub const IS_LINUX: bool = true;

/// Sends up to `most` bytes of a file, and advances `position`. Returns 0 at the end of the file.
///
/// # Errors
/// `WouldBlock` if the socket has no room.
#[inline(never)] // the cost tests count this call by its name
pub fn send_file(
    socket: BorrowedFd<'_>,
    file: BorrowedFd<'_>,
    position: &mut u64,
    most: usize,
) -> io::Result<usize> {
    Ok(rustix::fs::sendfile(socket, file, Some(position), most)?)
}

/// Lets a TCP connection fail once sent data has been unacknowledged for `limit`.
pub fn limit_unacknowledged(socket: BorrowedFd<'_>, limit: Duration) {
    let ms = u32::try_from(limit.as_millis()).unwrap_or(u32::MAX);
    let _ = rustix::net::sockopt::set_tcp_user_timeout(socket, ms);
}

/// Makes writes to a TCP socket wait while the kernel holds `bytes` that it has not sent yet.
///
/// # Errors
/// The kernel refuses the option.
pub fn limit_unsent(socket: BorrowedFd<'_>, bytes: u32) -> io::Result<()> {
    socket2::SockRef::from(&socket).set_tcp_notsent_lowat(bytes)
}

/// The address of a Unix socket without a file.
///
/// # Errors
/// The name is too long.
pub fn abstract_socket(name: &[u8]) -> io::Result<SocketAddr> {
    SocketAddr::from_abstract_name(name)
}

/// Whether the pipe with this writing end holds unread bytes.
pub fn has_unread(pipe: BorrowedFd<'_>) -> bool {
    matches!(rustix::io::ioctl_fionread(pipe), Ok(1..))
}

/// Whether the byte at `position` is in the page cache.
pub(crate) fn is_cached(file: BorrowedFd<'_>, position: u64) -> bool {
    let found = preadv2(file, &mut [IoSliceMut::new(&mut [0])], position, ReadWriteFlags::NOWAIT);
    found != Err(Errno::AGAIN)
}

/// Reads the bytes that are in the page cache. `None` if the first one is not there.
pub(crate) fn read_cached(file: &File, out: &mut [u8], position: u64) -> Option<io::Result<usize>> {
    match preadv2(file, &mut [IoSliceMut::new(out)], position, ReadWriteFlags::NOWAIT) {
        Ok(count @ 1..) => Some(Ok(count)),
        Err(Errno::AGAIN) => None,
        // Some file systems lack the flag, and Linux 5.9 and 5.10 may report a false end with it.
        _ => Some(file.read_at(out, position)),
    }
}

/// Opens an existing file if that needs no disk.
pub(crate) fn open_cached(path: &Path, is_written: bool) -> Option<File> {
    let flags = OFlags::CLOEXEC | if is_written { OFlags::RDWR } else { OFlags::RDONLY };
    openat2(CWD, path, flags, Mode::empty(), ResolveFlags::CACHED).ok().map(File::from)
}

/// Asks the kernel to load a range into the page cache.
pub(crate) fn read_ahead(file: BorrowedFd<'_>, position: u64, len: u64) {
    let _ = fadvise(file, position, NonZeroU64::new(len), Advice::WillNeed);
}

/// Asks the kernel to drop a file from the page cache. Returns whether that can have an effect.
pub(crate) fn drop_cached(file: &File) -> bool {
    const EXT4: rustix::fs::FsWord = 0xef53;
    fstatfs(file).is_ok_and(|it| it.f_type == EXT4)
        && fadvise(file, 0, None, Advice::DontNeed).is_ok()
}

/// Makes the file system of an open directory durable.
pub(crate) fn sync_file_system(directory: &File) -> io::Result<()> {
    Ok(rustix::fs::syncfs(directory)?)
}

/// Makes this thread nicer than its process by `steps`.
pub fn lower_thread_priority(steps: i32) {
    // Threads inherit the value, so it is set and not added.
    let _ = getpriority_process(Some(getpid())).map(|own| setpriority_process(None, own + steps));
}

/// Turns transparent huge pages off for this process, if the kernel allows it.
pub fn disable_huge_pages() {
    if rustix::thread::transparent_huge_pages_are_disabled() == Ok(false) {
        HAD_HUGE_PAGES.store(true, Ordering::Relaxed);
        let _ = rustix::thread::disable_transparent_huge_pages(true);
    }
}

/// Undoes [`disable_huge_pages`]. They stay off if the parent process turned them off.
pub fn restore_huge_pages() {
    if HAD_HUGE_PAGES.swap(false, Ordering::Relaxed) {
        let _ = rustix::thread::disable_transparent_huge_pages(false);
    }
}

/// The path of a file below `/proc`.
pub fn proc_path(name: &str) -> Option<PathBuf> {
    Some(Path::new("/proc").join(name))
}

/// The name of this machine; empty if it is unknown.
pub fn host_name() -> String {
    read_proc("sys/kernel/hostname").unwrap_or_default().trim().to_owned()
}

/// Whether the process ignores SIGHUP, as under `nohup`.
pub fn ignores_hangup() -> bool {
    let status = read_proc("self/status").unwrap_or_default();
    let ignored = status.lines().find_map(|line| line.strip_prefix("SigIgn:"));
    let ignored = ignored.and_then(|mask| u64::from_str_radix(mask.trim(), 16).ok());
    // Signal 1 is the lowest bit.
    ignored.is_some_and(|mask| mask & 1 == 1)
}

/// A timer of the kernel. tokio's timers round to a millisecond, and that would add to every
/// latency.
pub struct Timer {
    /// The timer sends eight bytes when it expires, like a pipe.
    expirations: pipe::Receiver,
}

impl Timer {
    /// Creates a stopped timer.
    ///
    /// # Errors
    /// If the system has no file descriptor left.
    pub fn new() -> io::Result<Timer> {
        let flags = TimerfdFlags::NONBLOCK | TimerfdFlags::CLOEXEC;
        let fd = timerfd_create(TimerfdClockId::Monotonic, flags)?;
        Ok(Timer { expirations: pipe::Receiver::from_owned_fd_unchecked(fd)? })
    }

    /// Waits for `pause`. Cancel-safe.
    ///
    /// # Errors
    /// If the system refuses the timer.
    pub async fn sleep(&mut self, pause: Duration) -> io::Result<()> {
        let zero = Timespec { tv_sec: 0, tv_nsec: 0 };
        // A pause of zero would stop the timer.
        let nanos = pause.max(Duration::from_nanos(1));
        let value = Timespec::try_from(nanos).map_err(|_| io::ErrorKind::InvalidInput)?;
        let once = Itimerspec { it_interval: zero, it_value: value };
        timerfd_settime(self.expirations.as_fd(), TimerfdTimerFlags::empty(), &once)?;
        // A short read tells tokio that the timer is empty, which saves a system call.
        self.expirations.read(&mut [0; 16]).await.map(drop)
    }
}
