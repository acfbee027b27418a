//! Reading cold data into the page cache before a fetch takes the log's lock.
//!
//! A read from the disk takes milliseconds. Under the lock it would delay all other clients of the
//! partition.

use super::Log;
use klog_base::Offset;
use klog_os::{FileSlice, READ_AHEAD};
use klog_record::HEADER_LEN;

/// The last bytes written are assumed to be in the page cache.
const RECENT: u64 = 8 << 20;
/// Largest range that is requested from the disk at once.
const AHEAD: usize = 8 << 20;

/// Batch headers that a fetch will read and that are not in the page cache. Holds the file open and
/// needs no lock.
#[derive(Debug)]
pub struct Prefetch {
    first: FileSlice,
    last: FileSlice,
    bytes: usize,
}

impl Prefetch {
    /// Approximate size of the fetch.
    pub fn bytes(&self) -> usize {
        self.bytes
    }

    /// Reads the headers, and asks the kernel to read ahead the batches between them. Blocking.
    pub fn load(&self) {
        // In the other order, the last header would wait behind the read-ahead.
        self.last.load(0);
        self.first.load(self.bytes.min(AHEAD));
    }
}

impl Log {
    /// The cold data that [`Log::slice`] would read; `None` if it is cached or small.
    pub fn prefetch(&self, from: Offset, max_bytes: usize) -> Option<Prefetch> {
        if from >= self.end {
            return None;
        }
        let at = self.segments.partition_point(|segment| segment.base <= from.get());
        let segment = &self.segments[at.saturating_sub(1)];
        let position = segment.lookup(self.disk(), from.get()).ok()?;
        let position = position.map_or(0, |entry| u64::from(entry.position));
        let left = segment.size.saturating_sub(position);
        let bytes = usize::try_from(left).unwrap_or(usize::MAX).min(max_bytes);
        if bytes <= READ_AHEAD || (at == self.segments.len() && left <= RECENT) {
            return None;
        }
        let limit = position + bytes as u64;
        let last = segment.offset_index.with(self.disk(), |entries| {
            entries.last_where(|entry| u64::from(entry.position) <= limit)
        });
        let last = last.ok()?.map_or(0, |entry| u64::from(entry.position)).max(position);
        let file = segment.file(&self.files).ok()?;
        let header = |position| FileSlice { file: file.clone(), position, len: HEADER_LEN };
        let cold = Prefetch { first: header(position), last: header(last), bytes };
        let is_cached = cold.first.is_cached() && cold.last.is_cached();
        (!is_cached).then_some(cold)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::RecoveryStart;
    use crate::tests::{NOW, append, batch, config, open_with};
    use klog_os::sim::evict;

    #[test]
    fn uncached_range_needs_a_prefetch_until_loaded() {
        let folder = tempfile::tempdir().unwrap();
        let mut log =
            open_with(folder.path(), config(1 << 20), RecoveryStart::default()).unwrap().0;
        let batch = batch(&["x".repeat(100_000)], NOW.0, None);
        while log.segments.len() < 2 {
            append(&mut log, &batch).unwrap();
        }
        let ask = |log: &Log| log.prefetch(Offset::ZERO, 300_000);
        assert!(ask(&log).is_none());
        let file = std::fs::File::open(log.segments[0].path()).unwrap();
        file.sync_all().unwrap();
        if let Some(cold) = evict(&file, || ask(&log)) {
            assert!(log.prefetch(Offset::ZERO, 100_000).is_none(), "as much is read ahead");
            assert_eq!(cold.bytes(), 300_000);
            cold.load();
        }
        assert!(ask(&log).is_none());
        assert!(log.prefetch(log.end(), 300_000).is_none());
    }
}
