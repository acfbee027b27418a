//! Notices that files with certificates have changed.

use std::os::unix::fs::MetadataExt as _;
use std::path::Path;

use super::{TlsSettings, TlsSource};

/// Modification time, inode and size of each file, in the order of the settings. `None` if it cannot be
/// read.
pub(super) type FileVersions = Vec<Option<(i64, i64, u64, u64)>>;

pub(super) fn versions(settings: &TlsSettings) -> FileVersions {
    let version = |path: &Path| {
        let file = std::fs::metadata(path).ok()?;
        Some((file.mtime(), file.mtime_nsec(), file.ino(), file.size()))
    };
    let sources = settings.trusted.iter().chain(&settings.identity);
    let paths = sources.filter_map(|source| match source {
        TlsSource::Path(path) => Some(path.as_path()),
        TlsSource::Pem(_) => None,
    });
    paths.map(version).collect()
}
