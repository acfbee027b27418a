//! The thread that writes to stdout.
//!
//! A reader such as `head` drops the rest of its pipe, and of its own buffer. So an empty pipe
//! proves nothing about a piece of many records. The writer holds the last record of each piece
//! back until the pipe is empty: a reader that comes for that record is done with the others.

use std::io::{self, ErrorKind, stdout};
use std::ops::Range;
use std::sync::Arc;
use std::time::{Duration, Instant};

use klog_os::platform::is_stdout_read_by_ancestor;
use rustix::event::{PollFd, PollFlags, poll};
use rustix::io::Errno;

use super::pace::Pace;
use super::stdio::{self, Kind};
use super::{GRACE, Part, Proof, Shared, Text};

/// The thread looks this often whether the reader has taken a record, or has left.
const TICK: Duration = Duration::from_millis(50);
/// A reader that waits for input needs less time, and the system cannot sleep so briefly.
const SPIN: Duration = Duration::from_micros(100);
/// A longer wait for the reader's first read is explained, or ended.
const FIRST_READ: Duration = Duration::from_secs(5);

/// A pipe takes a write of this size whole or not at all (PIPE_BUF).
const ATOMIC_WRITE: usize = 4 << 10;
const PIPE_CAPACITY: usize = 64 << 10;
const FILE_WRITE: usize = 1 << 20;

pub struct Writer {
    shared: Arc<Shared>,
    kind: Kind,
    proof: Proof,
    pace: Pace,
    /// Whether the reader has yet to read anything, and klog has not said so.
    awaits_first_read: bool,
}

/// The reasons why the writer ends.
enum End {
    Closed,
    Failed(io::Error),
}

impl Writer {
    pub(super) fn new(shared: Arc<Shared>, proof: Proof) -> Writer {
        let kind = stdio::kind();
        let proof = if kind == Kind::Pipe { proof } else { Proof::Written };
        Writer { shared, kind, proof, pace: Pace::default(), awaits_first_read: true }
    }

    pub fn run(mut self) {
        let end = loop {
            if let Err(end) = self.deliver_piece() {
                break end;
            }
        };
        self.shared.state.lock().end = Some(match end {
            End::Closed => Ok(()),
            End::Failed(error) => Err(Arc::new(error)),
        });
        self.shared.progress.notify_one();
    }

    fn deliver_piece(&mut self) -> Result<(), End> {
        let Part { text, records, is_withdrawn, .. } = self.next_part()?;
        let end = match self.proof {
            _ if is_withdrawn => records.end,
            Proof::Written => self.write_some(&text, &records)?,
            Proof::Read | Proof::ReadUnlessAwaited => self.hand_over(&text, &records)?,
        };
        let mut state = self.shared.state.lock();
        state.waiting_bytes -= text.bytes_of(&(records.start..end)).len();
        state.taken += (end - records.start) as u64;
        state.moved_at = Instant::now();
        if end == records.end {
            state.parts.pop_front();
        } else if let Some(part) = state.parts.front_mut() {
            part.records.start = end;
        }
        drop(state);
        self.shared.progress.notify_one();
        Ok(())
    }

    fn next_part(&self) -> Result<Part, End> {
        let mut state = self.shared.state.lock();
        loop {
            if state.closed_at.is_some() {
                return Err(End::Closed);
            }
            if let Some(part) = state.parts.front().filter(|_| !state.is_held) {
                return Ok(part.clone());
            }
            if self.shared.work.wait_for(&mut state, TICK).timed_out() && stdio::is_stdout_closed()
            {
                return Err(End::Failed(ErrorKind::BrokenPipe.into()));
            }
        }
    }

    /// Writes a piece from the start of `records`, and waits until the reader has taken it. Returns
    /// the end of the piece.
    fn hand_over(&mut self, text: &Text, records: &Range<usize>) -> Result<usize, End> {
        let has_bytes = |record: &usize| text.ends[*record] > text.start_of(*record);
        let printed = records.clone().filter(has_bytes).take(self.pace.records());
        let Some((others, last)) = printed.enumerate().last() else { return Ok(records.end) };
        let begun = Instant::now();
        if others > 0 {
            let mut bulk = records.start..last;
            while !bulk.is_empty() {
                self.check_grace()?;
                bulk.start = self.write_some(text, &bulk)?;
            }
            self.until_drained()?;
        }
        self.write(text.bytes_of(&(last..last + 1)))?;
        self.until_drained()?;
        self.pace.on_taken(others + 1, begun.elapsed());
        Ok(last + 1)
    }

    /// Writes as many whole records as the output takes without blocking in the middle of one, so
    /// that a signal leaves no half line behind. Returns the end of the written records.
    fn write_some(&self, text: &Text, records: &Range<usize>) -> Result<usize, End> {
        let room = match self.kind {
            Kind::Pipe if stdio::is_drained() => PIPE_CAPACITY,
            Kind::Pipe | Kind::Terminal => ATOMIC_WRITE,
            Kind::RegularFile | Kind::Other => FILE_WRITE,
        };
        let limit = text.start_of(records.start) + room;
        let fitting = text.ends[records.clone()].partition_point(|end| *end <= limit);
        let written = records.start..records.start + fitting.max(1);
        self.write(text.bytes_of(&written))?;
        Ok(written.end)
    }

    fn write(&self, bytes: &[u8]) -> Result<(), End> {
        self.shared.state.lock().is_writing = true;
        let written = write_all(bytes);
        self.shared.state.lock().is_writing = false;
        written.map_err(End::Failed)
    }

    fn until_drained(&mut self) -> Result<(), End> {
        let begun = Instant::now();
        while self.proof != Proof::Written {
            // In this order: the reader may take its last record and leave between the two.
            let has_left = stdio::is_stdout_closed();
            let grace = self.check_grace();
            if stdio::is_drained() {
                self.awaits_first_read = false;
                break;
            }
            if has_left {
                return Err(End::Failed(ErrorKind::BrokenPipe.into()));
            }
            grace?;
            let waited = begun.elapsed();
            if waited >= FIRST_READ && std::mem::take(&mut self.awaits_first_read) {
                self.on_no_first_read();
            } else if waited < SPIN {
                std::thread::yield_now();
            } else {
                std::thread::sleep((waited / 4).min(TICK));
            }
        }
        Ok(())
    }

    fn on_no_first_read(&mut self) {
        if self.proof == Proof::ReadUnlessAwaited && is_stdout_read_by_ancestor() {
            tracing::warn!("stdout is not being read; consuming records once they are in the pipe");
            self.proof = Proof::Written;
        } else {
            tracing::warn!("stdout is not being read; waiting until the reader takes a record");
        }
    }

    fn check_grace(&self) -> Result<(), End> {
        let closed_at = self.shared.state.lock().closed_at;
        if closed_at.is_some_and(|at| at.elapsed() >= GRACE) { Err(End::Closed) } else { Ok(()) }
    }
}

/// std's stdout searches all bytes for line ends, and fails if another process has made the file
/// non-blocking.
fn write_all(mut bytes: &[u8]) -> io::Result<()> {
    let stdout = stdout();
    while !bytes.is_empty() {
        match rustix::io::write(&stdout, bytes) {
            Ok(0) => return Err(ErrorKind::WriteZero.into()),
            Ok(written) => bytes = &bytes[written..],
            Err(Errno::INTR) => {}
            Err(Errno::AGAIN) => drop(poll(&mut [PollFd::new(&stdout, PollFlags::OUT)], None)),
            Err(error) => return Err(error.into()),
        }
    }
    Ok(())
}
