//! Reads a segment file ahead of a [`SalvageScan`](super::SalvageScan) on several threads.
//!
//! Each thread reads one window of the file while the others read theirs. The thread of the
//! previous window reports the position of the first batch in the next one. The results arrive in
//! file order, and the number of finished windows in memory is bounded by the number of threads.

use std::ops::Range;
use std::sync::Arc;
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};
use std::{io, thread};

use bytes::{Bytes, BytesMut};
use parking_lot::Mutex;

use super::batch_content::read_content;
use super::salvage_scan::ScannedBatch;
use klog_log::FileBatch;
use klog_os::DiskFile;
use klog_record::{AnyBatch, HEADER_LEN, PREFIX_LEN, Prefix, split_any};

/// Bytes per window. Large enough that threads rarely wait for each other, small enough that the
/// bytes are still in the CPU cache when their checksums are computed. The rest of a batch that
/// crosses the end of a window is read twice.
const WINDOW: u64 = 512 << 10;
/// The scan itself reads larger batches, in pieces.
const MAX_BATCH_BYTES: usize = 4 << 20;
/// Read-ahead starts after this many sound bytes, so that small files, short reads and damaged
/// ranges start no threads.
const START_AFTER: u64 = 1 << 20;
/// More threads would wait for the one that reads the file.
const MAX_THREADS: usize = 8;

/// How [`SegmentReader`](super::SegmentReader) reads files ahead.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ReadAheadOptions {
    /// Number of threads; 0 and 1 turn read-ahead off.
    pub threads: usize,
    /// Also decode the records of batches with these offsets.
    pub content: Range<i64>,
}

impl ReadAheadOptions {
    /// Checks checksums only and decodes no records.
    pub fn checksums_only(threads: usize) -> ReadAheadOptions {
        ReadAheadOptions { threads, content: 0..0 }
    }

    fn decodes(&self, found: &FileBatch) -> bool {
        let first = found.first_offset();
        !self.content.is_empty()
            && found.last_offset >= self.content.start
            && first < self.content.end
    }
}

/// Sound batches that follow each other without a gap. At the first damage, the scan takes over and
/// finds the cause.
pub(crate) struct ReadAhead {
    job: Arc<Job>,
    /// Checked batches that the scan has not taken yet.
    batches: std::vec::IntoIter<ScannedBatch>,
    running: Option<Receiver<Receiver<Vec<ScannedBatch>>>>,
    /// The position at which read-ahead may start.
    from: u64,
}

/// State shared by the threads.
struct Job {
    file: Arc<dyn DiskFile>,
    end: u64,
    read_ahead: ReadAheadOptions,
}

impl ReadAhead {
    pub(crate) fn new(
        file: Arc<dyn DiskFile>,
        position: u64,
        end: u64,
        read_ahead: ReadAheadOptions,
    ) -> ReadAhead {
        let from =
            if read_ahead.threads < 2 { u64::MAX } else { position.saturating_add(START_AFTER) };
        let job = Arc::new(Job { file, end, read_ahead });
        ReadAhead { job, batches: Vec::new().into_iter(), running: None, from }
    }

    /// Returns the batch at `position`, if a thread has read it and it is sound.
    pub(crate) fn next(&mut self, position: u64) -> Option<ScannedBatch> {
        if self.running.is_none() && position >= self.from && position < self.job.end {
            // If no thread can be started, the scan continues alone.
            self.running =
                Job::start(&self.job, position).inspect_err(|_| self.from = u64::MAX).ok();
        }
        let running = self.running.as_ref()?;
        let mut next = self.batches.next();
        while next.is_none() {
            let Some(batches) = running.recv().ok().and_then(|cursor| cursor.recv().ok()) else {
                break;
            };
            self.batches = batches.into_iter();
            next = self.batches.next();
        }
        let next = next.filter(|scanned| scanned.found.position == position);
        if next.is_none() {
            self.running = None;
            self.batches = Vec::new().into_iter();
            self.from = position.saturating_add(START_AFTER);
        }
        next
    }
}

/// Start of the next window that no thread has claimed.
struct Cursor {
    from: u64,
    /// Receives the position of the window's first batch. Closed if the previous window ends in
    /// damage.
    start: Receiver<u64>,
    queue: SyncSender<Receiver<Vec<ScannedBatch>>>,
}

/// A window that one thread works on.
struct ClaimedWindow {
    window: Range<u64>,
    start: Receiver<u64>,
    /// Sends the position of the first batch in the next window.
    next: SyncSender<u64>,
    results: SyncSender<Vec<ScannedBatch>>,
}

impl Job {
    /// Starts the threads. They end at the end of the file, or when the receiver is dropped.
    fn start(job: &Arc<Job>, position: u64) -> io::Result<Receiver<Receiver<Vec<ScannedBatch>>>> {
        let threads = job.read_ahead.threads.min(MAX_THREADS);
        let (queue, windows) = sync_channel(threads);
        let (first, start) = sync_channel(1);
        // Cannot block or fail: the channel is empty and its receiver is alive.
        let _ = first.send(position);
        let cursor = Arc::new(Mutex::new(Cursor { from: position, start, queue }));
        for _ in 0..threads {
            let (job, cursor) = (job.clone(), cursor.clone());
            thread::Builder::new().name("read-ahead".into()).spawn(move || job.run(&cursor))?;
        }
        Ok(windows)
    }

    fn run(&self, cursor: &Mutex<Cursor>) {
        let mut buffer = BytesMut::new();
        while let Some(claimed) = self.take(cursor) {
            // The scan meets read errors and damage again at this position. The other threads end
            // too, because `next` is dropped.
            let Ok(Some(whole)) = self.whole_batches(&claimed, &mut buffer) else { return };
            let bytes = buffer.freeze();
            let position = claimed.window.start + whole.start as u64;
            let batches = self.check(bytes.slice(whole), position);
            buffer = bytes.try_into_mut().unwrap_or_default();
            // Fails if the scan has ended; the next `claim` then fails too.
            let _ = claimed.results.send(batches);
        }
    }

    fn take(&self, cursor: &Mutex<Cursor>) -> Option<ClaimedWindow> {
        let mut cursor = cursor.lock();
        let window = cursor.from..cursor.from.saturating_add(WINDOW).min(self.end);
        let ((next, start), (results, result)) = (sync_channel(1), sync_channel(1));
        if window.is_empty() || cursor.queue.send(result).is_err() {
            return None;
        }
        cursor.from = window.end;
        let start = std::mem::replace(&mut cursor.start, start);
        Some(ClaimedWindow { window, start, next, results })
    }

    /// Reads all batches that begin in the window and returns their range in `buffer`. `None` if
    /// the previous window ends in damage.
    fn whole_batches(
        &self,
        claimed: &ClaimedWindow,
        buffer: &mut BytesMut,
    ) -> io::Result<Option<Range<usize>>> {
        let from = claimed.window.start;
        let length = |end: u64| usize::try_from(end.saturating_sub(from)).unwrap_or(usize::MAX);
        let (window, left) = (length(claimed.window.end), length(self.end));
        fill(&*self.file, from, buffer, 0..window)?;
        let Ok(start) = claimed.start.recv().map(length) else { return Ok(None) };
        let (mut read, mut whole) = (window, start);
        while whole < window {
            if read < whole + PREFIX_LEN && read < left {
                let more = read..left.min(whole + PREFIX_LEN);
                read = more.end;
                fill(&*self.file, from, buffer, more)?;
            }
            match Prefix::parse(&buffer[whole..read]) {
                Ok(it) if it.size <= MAX_BATCH_BYTES.min(left - whole) => whole += it.size,
                _ => break,
            }
        }
        if whole >= window {
            // Sent before the checksums are computed, so that the next thread can start.
            let _ = claimed.next.send(from.saturating_add(whole as u64));
        }
        if start >= window {
            return Ok(Some(0..0));
        }
        if read < whole {
            fill(&*self.file, from, buffer, read..whole)?;
        }
        Ok(Some(start..whole))
    }

    /// Returns the batches up to the first one with a wrong checksum.
    fn check(&self, bytes: Bytes, mut position: u64) -> Vec<ScannedBatch> {
        let mut batches = Vec::new();
        for batch in split_any(bytes).map_while(Result::ok) {
            if batch.check_crc().is_err() {
                break;
            }
            let mut scanned = scanned(&batch, position);
            scanned.content =
                self.read_ahead.decodes(&scanned.found).then(|| Box::new(read_content(&batch)));
            position = scanned.found.end();
            batches.push(scanned);
        }
        batches
    }
}

/// Reads range `part` of the bytes that begin at `position`.
fn fill(
    file: &dyn DiskFile,
    position: u64,
    buffer: &mut BytesMut,
    part: Range<usize>,
) -> io::Result<()> {
    if buffer.len() < part.end {
        buffer.resize(part.end, 0);
    }
    let start = position + part.start as u64;
    file.read_exact_at(&mut buffer[part], start)
}

fn scanned(batch: &AnyBatch, position: u64) -> ScannedBatch {
    let (bytes, header) = match batch {
        AnyBatch::V2(batch) => (batch.bytes(), Some(*batch.header())),
        AnyBatch::Legacy(entry) => (entry.bytes(), None),
    };
    let mut head = [0; HEADER_LEN];
    let wanted = bytes.len().min(HEADER_LEN);
    head[..wanted].copy_from_slice(&bytes[..wanted]);
    let found = FileBatch { position, size: bytes.len(), last_offset: batch.last_offset(), header };
    ScannedBatch { found, head, crc: Ok(()), content: None }
}

#[cfg(test)]
#[path = "read_ahead_tests.rs"]
mod tests;
