//! Writes a file so that a reader or a power loss finds all of it, or the earlier state. The files of
//! a node use [`Disk::replace`](crate::Disk::replace), which simulations can interrupt.

use std::fs::File;
use std::io::{self, Write as _};
use std::path::Path;

/// Writes `bytes` to `next`, a temporary file in `folder`, and calls `rename` to give it its name.
/// Both are durable afterwards. The result of `rename`, such as a lock, lives until then.
///
/// # Errors
/// The system's error. The file has its earlier content, or all of the new.
pub fn write_whole_file<T>(
    folder: &Path,
    mut next: File,
    bytes: &[u8],
    rename: impl FnOnce() -> io::Result<T>,
) -> io::Result<()> {
    next.write_all(bytes)?;
    next.sync_all()?;
    let _renamed = rename()?;
    // The parent of a bare name is the empty path.
    File::open(folder.join("."))?.sync_all()
}
