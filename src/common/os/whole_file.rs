//! Reads and writes small files as a whole. The files of a node use [`Disk`](crate::Disk) instead,
//! which simulations can interrupt.

use std::fs::File;
use std::io::{self, Read as _, Write as _};
use std::path::Path;

/// Reads a file of at most `most` bytes.
///
/// # Errors
/// The file cannot be read, or is larger.
pub fn read_whole_file(path: &Path, most: u64) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    File::open(path)?.take(most + 1).read_to_end(&mut bytes)?;
    if bytes.len() as u64 > most {
        let limit = klog_base::size(most).replace(".0", "");
        return Err(io::Error::other(format!("it is larger than {limit}")));
    }
    Ok(bytes)
}

/// Writes `bytes` to `next`, a temporary file in `folder`, and calls `rename` to give it its name.
/// Both are durable afterwards. The result of `rename`, such as a lock, lives until then.
///
/// # Errors
/// The system's error. A reader, also after a power loss, finds the earlier content, or all of the new.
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
