//! The calls that only Linux has, and their fallbacks for other Unix systems.
//!
//! Both files have the same items. The cargo feature `portable` selects the fallbacks on Linux, so
//! that tests can run them.

#[cfg_attr(all(target_os = "linux", not(feature = "portable")), path = "linux.rs")]
#[cfg_attr(any(not(target_os = "linux"), feature = "portable"), path = "portable.rs")]
mod calls;

use std::fs;
use std::os::unix::fs::MetadataExt as _;
use std::os::unix::process::parent_id;

pub use calls::*;

/// The text of a file below `/proc`; `None` if the system has no such file.
pub fn read_proc(name: &str) -> Option<String> {
    fs::read_to_string(proc_path(name)?).ok()
}

/// Whether the parent of this process, or one of its ancestors, holds the reading end of the pipe
/// on stdout. A shell does not. False on a system without `/proc`.
pub fn is_stdout_read_by_ancestor() -> bool {
    let Some(Ok(pipe)) = proc_path("self/fd/1").map(fs::read_link) else { return false };
    let mut ancestor = Some(parent_id().to_string());
    while let Some(process) = ancestor {
        if let Some(Ok(files)) = proc_path(&format!("{process}/fd")).map(fs::read_dir) {
            for file in files.flatten() {
                // The link has the permissions with which the file is open.
                let is_readable = file.metadata().is_ok_and(|link| link.mode() & 0o400 != 0);
                if is_readable && fs::read_link(file.path()).is_ok_and(|target| target == pipe) {
                    return true;
                }
            }
        }
        let status = read_proc(&format!("{process}/status")).unwrap_or_default();
        let parent = status.lines().find_map(|line| line.strip_prefix("PPid:"));
        ancestor = parent.map(|id| id.trim().to_owned());
    }
    false
}

#[cfg(test)]
mod tests {
    use std::io::{Read as _, Write as _};
    use std::os::fd::AsFd as _;
    use std::os::unix::net::UnixStream;

    use super::*;

    #[test]
    fn file_arrives_whole_through_short_writes() {
        let content: Vec<u8> = (0..1_000_000).map(|at| (at % 251) as u8).collect();
        let mut file = tempfile::tempfile().unwrap();
        file.write_all(&content).unwrap();
        let (sender, mut receiver) = UnixStream::pair().unwrap();
        sender.set_nonblocking(true).unwrap();
        rustix::net::sockopt::set_socket_send_buffer_size(&sender, 4096).unwrap();
        let mut position = 7;
        while position < content.len() as u64 {
            let from = position as usize;
            let count = send_file(sender.as_fd(), file.as_fd(), &mut position, 100_000).unwrap();
            let mut received = vec![0; count];
            receiver.read_exact(&mut received).unwrap();
            assert!(count > 0 && received == content[from..position as usize]);
        }
        assert_eq!(send_file(sender.as_fd(), file.as_fd(), &mut position, 1).unwrap(), 0);
    }

    #[test]
    fn read_from_the_cache_does_not_wait_for_the_disk() {
        let mut file = tempfile::tempfile().unwrap();
        file.write_all(&[7; 1 << 20]).unwrap();
        file.sync_all().unwrap();
        let mut byte = [0];
        assert_eq!(read_cached(&file, &mut byte, 0).unwrap().unwrap(), 1);
        assert_eq!(byte, [7]);
        // The kernel may keep a page, or load it at once.
        let is_refused = || !drop_cached(&file) || read_cached(&file, &mut [0], 1 << 19).is_none();
        assert!(std::iter::repeat_with(is_refused).take(1000).any(|is_refused| is_refused));
    }

    /// Old kernels and some file systems refuse every such call.
    #[test]
    fn open_from_the_cache_keeps_the_mode_and_creates_nothing() {
        let file = tempfile::NamedTempFile::new().unwrap();
        assert!(open_cached(&file.path().with_extension("missing"), true).is_none());
        for is_written in [false, true] {
            let can_write =
                open_cached(file.path(), is_written).map(|mut it| it.write(b"a").is_ok());
            assert_ne!(can_write, Some(!is_written));
        }
    }

    #[test]
    fn host_name_is_that_of_uname() {
        let printed = std::process::Command::new("uname").arg("-n").output().unwrap().stdout;
        assert_eq!(host_name().as_bytes(), printed.trim_ascii());
    }
}
