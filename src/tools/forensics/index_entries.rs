//! Reads the entries of an index file with bounded memory.

use std::io;
use std::marker::PhantomData;
use std::path::Path;

use super::finding::{FindingKind, Findings};
use klog_log::IndexEntry;
use klog_os::DiskFile;

/// Bytes per read.
const WINDOW: usize = 64 << 10;

/// The entries of an index file, without the zeros at its end: Kafka preallocates index files and
/// trims them only at a clean shutdown.
pub struct IndexEntries<'a, E> {
    file: &'a dyn DiskFile,
    end: u64,
    next: u64,
    window: Vec<u8>,
    window_at: u64,
    ascends: bool,
    entry: PhantomData<E>,
}

impl<'a, E: IndexEntry> IndexEntries<'a, E> {
    /// Reads an index file that Kafka preallocates.
    pub fn new(file: &'a dyn DiskFile) -> io::Result<IndexEntries<'a, E>> {
        let length = file.len()?;
        let whole = length - length % E::LEN as u64;
        let end = end_of_data(file, whole)?.next_multiple_of(E::LEN as u64);
        Ok(IndexEntries::up_to(file, end))
    }

    /// Reads an index file that is never preallocated (`.txnindex`), so zeros at its end are
    /// entries.
    pub fn not_preallocated(file: &'a dyn DiskFile) -> io::Result<IndexEntries<'a, E>> {
        let length = file.len()?;
        Ok(IndexEntries::up_to(file, length - length % E::LEN as u64))
    }

    fn up_to(file: &'a dyn DiskFile, end: u64) -> IndexEntries<'a, E> {
        let window = Vec::new();
        IndexEntries { file, end, next: 0, window, window_at: 0, ascends: true, entry: PhantomData }
    }

    /// Position of the next entry in the file.
    pub fn position(&self) -> u64 {
        self.next
    }

    /// Returns the next entry without consuming it.
    pub fn peek(&mut self) -> io::Result<Option<E>> {
        if self.next >= self.end {
            return Ok(None);
        }
        let window_end = self.window_at + self.window.len() as u64;
        if self.next < self.window_at || self.next + E::LEN as u64 > window_end {
            let left = usize::try_from(self.end - self.next).unwrap_or(usize::MAX);
            self.window.resize(left.min(WINDOW / E::LEN * E::LEN), 0);
            self.window_at = self.next;
            self.file.read_exact_at(&mut self.window, self.next)?;
            let entries = self.window.chunks_exact(E::LEN).map(E::read);
            self.ascends = entries.is_sorted_by(|before, entry| entry.follows(*before));
        }
        Ok(self.ahead().next())
    }

    /// The next entry and all later ones in the window.
    fn ahead(&self) -> impl Iterator<Item = E> {
        let at = usize::try_from(self.next - self.window_at).unwrap_or(0);
        self.window.get(at..).unwrap_or_default().chunks_exact(E::LEN).map(E::read)
    }

    /// Counts the entries before the first one that matches. Returns 0 if the entries ascend,
    /// because a later call will then reach the match.
    pub fn count_before(&self, is_it: impl Fn(E) -> bool) -> usize {
        if self.ascends {
            return 0;
        }
        self.ahead().position(is_it).unwrap_or(0)
    }

    pub fn skip(&mut self) {
        self.next += E::LEN as u64;
    }

    /// Returns the next entry and its position in the file.
    #[expect(clippy::should_implement_trait, reason = "each step may fail")]
    pub fn next(&mut self) -> io::Result<Option<(u64, E)>> {
        let (at, entry) = (self.next, self.peek()?);
        self.skip();
        Ok(entry.map(|entry| (at, entry)))
    }
}

/// Position after the last byte that is not zero.
fn end_of_data(file: &dyn DiskFile, mut end: u64) -> io::Result<u64> {
    let mut window = vec![0; WINDOW];
    while end > 0 {
        let length = usize::try_from(end).unwrap_or(usize::MAX).min(WINDOW);
        let from = end - length as u64;
        file.read_exact_at(&mut window[..length], from)?;
        if let Some(last) = window[..length].iter().rposition(|byte| *byte != 0) {
            return Ok(from + last as u64 + 1);
        }
        end = from;
    }
    Ok(0)
}

/// Reports bytes after the last whole entry.
pub(crate) fn check_length<E: IndexEntry>(
    path: &Path,
    file: &dyn DiskFile,
    kind: FindingKind,
    findings: &mut Findings,
) -> io::Result<()> {
    let length = file.len()?;
    let left = length % E::LEN as u64;
    if left != 0 {
        let detail = format!("{left} extra bytes at the end; each entry has {} bytes", E::LEN);
        findings.add(path, kind, length - left, None, detail);
    }
    Ok(())
}
