//! Hands printed records to the reader of stdout, and knows which of them the reader has taken.
//!
//! A thread does the writing, so a slow reader holds up neither a signal nor a group's heartbeat.
//! The outlet numbers the records in the order in which it gets them.

mod pace;
mod stdio;
mod writer;

use std::collections::VecDeque;
use std::io;
use std::ops::Range;
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::Context as _;
use klog_console::exit::Ended;
use parking_lot::{Condvar, Mutex};
pub use stdio::{is_closed, is_full};
use tokio::sync::Notify;
use writer::Writer;

/// More waiting records or bytes than these stop the reading.
const MAX_WAITING_RECORDS: u64 = 20_000;
const MAX_WAITING_BYTES: usize = 4 << 20;
/// When the outlet closes, the reader has this time to take the piece in progress.
const GRACE: Duration = Duration::from_millis(200);

/// A batch of printed records.
#[derive(Default)]
pub struct Text {
    pub bytes: Vec<u8>,
    /// The end of each record in `bytes`. A record that a filter has dropped has no bytes.
    pub ends: Vec<usize>,
}

impl Text {
    fn start_of(&self, record: usize) -> usize {
        record.checked_sub(1).map_or(0, |previous| self.ends[previous])
    }

    fn bytes_of(&self, records: &Range<usize>) -> &[u8] {
        &self.bytes[self.start_of(records.start)..self.start_of(records.end)]
    }
}

/// When a record in a pipe counts as taken. In any other output, a written record does.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Proof {
    /// The record is written. Enough for a run that commits nothing.
    Written,
    /// The reader has come for the record.
    Read,
    /// As `Read`, in a run that ends by itself. A parent process may wait for that end before it
    /// begins to read, and then the proof is `Written`.
    ReadUnlessAwaited,
}

/// Records that wait for the writer.
#[derive(Clone)]
struct Part {
    text: Arc<Text>,
    records: Range<usize>,
    /// The number of the record after the part.
    end: u64,
    is_withdrawn: bool,
}

struct State {
    parts: VecDeque<Part>,
    waiting_bytes: usize,
    /// All records with a lower number are taken or withdrawn.
    taken: u64,
    /// When the reader last took a record, or got one after a time without any.
    moved_at: Instant,
    /// Whether the thread must not begin another piece.
    is_held: bool,
    /// Whether the thread is in a system call that may block.
    is_writing: bool,
    closed_at: Option<Instant>,
    /// The result of the thread, once it has ended.
    end: Option<Result<(), Arc<io::Error>>>,
}

struct Shared {
    state: Mutex<State>,
    /// Wakes the thread.
    work: Condvar,
    /// Wakes the command.
    progress: Notify,
}

pub struct Outlet {
    shared: Arc<Shared>,
    sent: u64,
}

impl Outlet {
    /// # Errors
    /// If the system refuses a thread.
    pub fn open(proof: Proof) -> anyhow::Result<Outlet> {
        let state = State {
            parts: VecDeque::new(),
            waiting_bytes: 0,
            taken: 0,
            moved_at: Instant::now(),
            is_held: false,
            is_writing: false,
            closed_at: None,
            end: None,
        };
        let state = Mutex::new(state);
        let shared = Arc::new(Shared { state, work: Condvar::new(), progress: Notify::new() });
        let writer = Writer::new(shared.clone(), proof);
        let thread = std::thread::Builder::new().name("outlet".to_owned());
        thread.spawn(|| writer.run()).context("cannot start a thread for stdout")?;
        Ok(Outlet { shared, sent: 0 })
    }

    /// Queues `records` of `text` without waiting. Returns their numbers.
    pub fn send(&mut self, text: &Arc<Text>, records: Range<usize>) -> Range<u64> {
        let numbers = self.sent..self.sent + records.len() as u64;
        if !numbers.is_empty() {
            self.sent = numbers.end;
            let mut state = self.shared.state.lock();
            if state.parts.is_empty() {
                state.moved_at = Instant::now();
            }
            state.waiting_bytes += text.bytes_of(&records).len();
            let text = text.clone();
            state.parts.push_back(Part { text, records, end: numbers.end, is_withdrawn: false });
            self.shared.work.notify_one();
        }
        numbers
    }

    /// [`Self::send`] for a whole batch.
    pub fn send_all(&mut self, text: &Arc<Text>) -> Range<u64> {
        self.send(text, 0..text.ends.len())
    }

    /// Drops the unwritten records of the call of [`Self::send`] whose numbers ended at `end`.
    pub fn withdraw(&self, end: u64) {
        let parts = &mut self.shared.state.lock().parts;
        if let Ok(at) = parts.binary_search_by_key(&end, |part| part.end) {
            parts[at].is_withdrawn = true;
        }
    }

    /// Stops or continues the writing, after the piece in progress.
    pub fn hold(&self, is_held: bool) {
        if std::mem::replace(&mut self.shared.state.lock().is_held, is_held) {
            self.shared.work.notify_one();
        }
    }

    /// The number of the first record that the reader has yet to take.
    pub fn taken(&self) -> u64 {
        self.shared.state.lock().taken
    }

    /// Whether the reader has taken all records.
    pub fn is_empty(&self) -> bool {
        self.taken() == self.sent
    }

    /// Whether the command should read further records.
    pub fn has_room(&self) -> bool {
        let state = self.shared.state.lock();
        self.sent - state.taken <= MAX_WAITING_RECORDS && state.waiting_bytes <= MAX_WAITING_BYTES
    }

    /// For how long records have waited without the reader taking any.
    pub fn stalled_for(&self) -> Duration {
        let state = self.shared.state.lock();
        if state.parts.is_empty() { Duration::ZERO } else { state.moved_at.elapsed() }
    }

    /// # Errors
    /// [`Ended::BrokenPipe`] if the reader has left, or the failure of a write.
    pub fn check(&self) -> anyhow::Result<()> {
        match &self.shared.state.lock().end {
            Some(Err(error)) if error.kind() == io::ErrorKind::BrokenPipe => {
                Err(Ended::BrokenPipe.into())
            }
            Some(Err(error)) => Err(error.clone()).context("cannot write to stdout"),
            Some(Ok(())) | None => Ok(()),
        }
    }

    /// Waits up to `limit` for `condition`, and returns whether it holds.
    ///
    /// # Errors
    /// As [`Self::check`], unless the condition holds.
    pub async fn until(
        &self,
        limit: Duration,
        condition: fn(&Outlet) -> bool,
    ) -> anyhow::Result<bool> {
        let deadline = tokio::time::Instant::now() + limit;
        loop {
            // In this order: the reader may take its last record and leave between the two.
            let checked = self.check();
            if condition(self) {
                return Ok(true);
            }
            checked?;
            if tokio::time::timeout_at(deadline, self.shared.progress.notified()).await.is_err() {
                return Ok(false);
            }
        }
    }

    /// Drops the unwritten records, and waits briefly for the piece in progress. A regular file
    /// gets all the time that it needs, so that it ends with a whole record.
    pub async fn close(&self) {
        let closed_at = Instant::now();
        self.shared.state.lock().closed_at = Some(closed_at);
        self.shared.work.notify_one();
        let may_block = stdio::kind() != stdio::Kind::RegularFile;
        loop {
            {
                let state = self.shared.state.lock();
                let is_stuck = may_block && state.is_writing && closed_at.elapsed() >= GRACE;
                if state.end.is_some() || is_stuck {
                    return;
                }
            }
            let _ = tokio::time::timeout(GRACE, self.shared.progress.notified()).await;
        }
    }
}
