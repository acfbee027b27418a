//! Examines stdout and stderr: a group must not lose records to an output that takes no more.

use std::io::{IsTerminal as _, stderr, stdout};
use std::os::fd::{AsFd as _, BorrowedFd};

use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::fs::{FileType, fstat, fstatvfs};
use rustix::process::{Resource, getrlimit};

/// File systems refuse writes a little before their last block.
const LEAST_ROOM: u64 = 256 << 10;

/// The kind of file behind stdout.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    Pipe,
    Terminal,
    RegularFile,
    /// A socket, or a device such as /dev/null.
    Other,
}

pub fn kind() -> Kind {
    match fstat(stdout()).map(|it| FileType::from_raw_mode(it.st_mode)) {
        Ok(FileType::Fifo) => Kind::Pipe,
        Ok(FileType::RegularFile) => Kind::RegularFile,
        _ if stdout().is_terminal() => Kind::Terminal,
        _ => Kind::Other,
    }
}

/// Whether the reader of the pipe has taken all that was written.
pub fn is_drained() -> bool {
    !klog_os::platform::has_unread(stdout().as_fd())
}

pub fn is_stdout_closed() -> bool {
    has_no_reader(stdout().as_fd())
}

/// Whether the reader of stdout or stderr has gone. Every job that writes there would fail.
pub fn is_closed() -> bool {
    is_stdout_closed() || has_no_reader(stderr().as_fd())
}

/// Whether stdout or stderr is a file without room.
pub fn is_full() -> bool {
    has_no_room(stdout().as_fd()) || has_no_room(stderr().as_fd())
}

fn has_no_reader(file: BorrowedFd<'_>) -> bool {
    // macOS reports nothing about a file for which no event is requested.
    let mut files = [PollFd::from_borrowed_fd(file, PollFlags::OUT)];
    poll(&mut files, Some(&Timespec::default())).is_ok()
        && files[0].revents().intersects(PollFlags::ERR | PollFlags::HUP)
}

fn has_no_room(file: BorrowedFd<'_>) -> bool {
    let Ok(stat) = fstat(file) else { return false };
    match FileType::from_raw_mode(stat.st_mode) {
        FileType::CharacterDevice if !file.is_terminal() => {
            rustix::io::write(file, &[]) == Err(rustix::io::Errno::NOSPC)
        }
        FileType::RegularFile => {
            // Some file systems report no size.
            let disk = fstatvfs(file).ok().filter(|it| it.f_blocks > 0);
            disk.is_some_and(|it| it.f_bavail.saturating_mul(it.f_frsize) < LEAST_ROOM)
                || getrlimit(Resource::Fsize).current.is_some_and(|it| stat.st_size as u64 >= it)
        }
        _ => false,
    }
}
