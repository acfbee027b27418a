//! Fallbacks for Linux's calls, within POSIX. `linux.rs` has the contract of each item.

use std::ffi::CStr;
use std::fs::File;
use std::io;
use std::os::fd::BorrowedFd;
use std::os::unix::fs::FileExt as _;
use std::os::unix::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

pub const IS_LINUX: bool = false;

/// The next call reads again what the socket has refused, so a larger copy would be wasted.
const COPIED_AT_ONCE: usize = 64 << 10;

pub fn send_file(
    socket: BorrowedFd<'_>,
    file: BorrowedFd<'_>,
    position: &mut u64,
    most: usize,
) -> io::Result<usize> {
    let mut buffer = vec![0; most.min(COPIED_AT_ONCE)];
    let read = rustix::io::pread(file, &mut buffer[..], *position)?;
    let sent = rustix::io::write(socket, &buffer[..read])?;
    *position += sent as u64;
    Ok(sent)
}

/// Keepalive probes and the timeouts of requests notice a lost peer, though later.
pub fn limit_unacknowledged(_socket: BorrowedFd<'_>, _limit: Duration) {}

/// Also limits the bytes in flight, and so the rate over a long distance.
pub fn limit_unsent(socket: BorrowedFd<'_>, bytes: u32) -> io::Result<()> {
    socket2::SockRef::from(&socket).set_send_buffer_size(bytes as usize)
}

pub fn abstract_socket(_name: &[u8]) -> io::Result<SocketAddr> {
    Err(io::Error::new(io::ErrorKind::Unsupported, "only Linux has abstract sockets"))
}

/// For the writing end, macOS reports the unread bytes only as the pipe's size.
pub fn has_unread(pipe: BorrowedFd<'_>) -> bool {
    matches!(rustix::io::ioctl_fionread(pipe), Ok(1..))
        || rustix::fs::fstat(pipe).is_ok_and(|it| it.st_size > 0)
}

/// The sender of an uncached range waits for the disk.
pub(crate) fn is_cached(_file: BorrowedFd<'_>, _position: u64) -> bool {
    true
}

pub(crate) fn read_cached(file: &File, out: &mut [u8], position: u64) -> Option<io::Result<usize>> {
    Some(file.read_at(out, position))
}

pub(crate) fn open_cached(_path: &Path, _is_written: bool) -> Option<File> {
    None
}

pub(crate) fn read_ahead(_file: BorrowedFd<'_>, _position: u64, _len: u64) {}

pub(crate) fn drop_cached(_file: &File) -> bool {
    false
}

/// Weaker than syncfs: `sync` reports no error, and may return before all writes are done. On
/// macOS, the second call empties the drive's cache.
pub(crate) fn sync_file_system(directory: &File) -> io::Result<()> {
    rustix::fs::sync();
    directory.sync_all()
}

/// `nice` would slow down the whole process.
pub fn lower_thread_priority(_steps: i32) {}

pub fn disable_huge_pages() {}

pub fn restore_huge_pages() {}

pub fn proc_path(_name: &str) -> Option<PathBuf> {
    None
}

pub fn host_name() -> String {
    let mut name = [0u8; 256];
    // SAFETY: the call writes at most the given length. After a failure the name is empty.
    unsafe { libc::gethostname(name.as_mut_ptr().cast(), name.len()) };
    CStr::from_bytes_until_nul(&name).unwrap_or_default().to_string_lossy().into_owned()
}

pub fn ignores_hangup() -> bool {
    // SAFETY: zeros are a valid `sigaction`, and without a new action the call changes nothing.
    unsafe {
        let mut current: libc::sigaction = std::mem::zeroed();
        libc::sigaction(libc::SIGHUP, std::ptr::null(), &mut current) == 0
            && current.sa_sigaction == libc::SIG_IGN
    }
}

/// Sleeps on a thread for the end of a pause, which tokio's timers would round up.
pub struct Timer(());

impl Timer {
    const ROUNDING: Duration = Duration::from_millis(2);

    pub fn new() -> io::Result<Timer> {
        Ok(Timer(()))
    }

    pub async fn sleep(&mut self, pause: Duration) -> io::Result<()> {
        let begun = Instant::now();
        if let Some(coarse) = pause.checked_sub(Timer::ROUNDING) {
            tokio::time::sleep(coarse).await;
        }
        let rest = move || std::thread::sleep(pause.saturating_sub(begun.elapsed()));
        Ok(crate::blocking(rest).await?)
    }
}
