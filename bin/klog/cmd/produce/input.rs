//! Reads the sources in large blocks, in a thread of its own, and cuts them at delimiters. Records
//! are slices of the blocks.

use std::collections::VecDeque;
use std::fs::File;
use std::io;
use std::os::unix::net::UnixStream;
use std::time::Duration;

use bytes::Bytes;
use klog_console::signals::Signals;
use klog_text::lines::{LoneCr, NotText, TextStream};
use memchr::memmem;
use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::io::Errno;
use tokio::sync::mpsc;

use super::source::Source;

/// Bytes requested by one read.
const BLOCK: usize = 256 * 1024;

/// Blocks that may wait for the producer.
const READ_AHEAD: usize = 4;

/// In a pipeline, Ctrl-C also stops the program that writes the input. The end of the input may
/// then arrive so much earlier than the signal.
pub const SIGNAL_GRACE: Duration = Duration::from_millis(20);

/// Complete records, each with its delimiter. Only the last record of a source may lack one.
#[derive(Clone, Debug)]
pub struct Block {
    pub bytes: Bytes,
    /// The bytes that were read for this block, in the encoding of the source.
    pub size: u64,
    /// Whether the source ends here.
    pub is_last: bool,
    /// Whether the source has turned out to end its lines with CR alone.
    pub has_lone_cr: bool,
}

/// Why the line after the previous block cannot be read.
#[derive(Debug, thiserror::Error)]
pub enum InputError {
    /// No block follows.
    #[error(transparent)]
    Read(io::Error),
    /// Text in an unknown or broken encoding. No block follows.
    #[error(transparent)]
    NotText(NotText),
    /// The line does not fit into a request. The next block begins after it.
    #[error("the line is too long")]
    TooLong,
}

/// How a source is split into records.
#[derive(Clone, Debug)]
pub enum Framing {
    /// A delimiter ends each record.
    Delimited {
        delimiter: Bytes,
        /// Whether klog removes a byte-order mark, and converts UTF-16 to UTF-8.
        is_text: bool,
        lone_cr: LoneCr,
    },
    /// Each source is one record.
    Whole,
}

type Event = Result<Block, InputError>;

/// The blocks of all sources, in order.
pub struct Input {
    blocks: mpsc::Receiver<Event>,
    /// Received by [`Input::peek`].
    held: VecDeque<Event>,
    stop: UnixStream,
}

impl Input {
    /// Starts reading. After a signal, [`Input::next`] still returns the complete records that
    /// were read.
    ///
    /// # Errors
    /// If the system has no thread or file descriptor left.
    pub fn start(
        sources: &[Source],
        framing: Framing,
        max_bytes: usize,
        signals: &Signals,
    ) -> io::Result<Input> {
        let files = Vec::from(sources).into_iter().map(|source| source.open());
        let input = Input::of_files(Box::new(files), framing, max_bytes)?;
        let stop = input.stop.try_clone()?;
        let mut signals = signals.clone();
        tokio::spawn(async move {
            signals.wait().await;
            // The reader polls the other end; an error means that the reader has ended.
            let _ = stop.shutdown(std::net::Shutdown::Both);
        });
        Ok(input)
    }

    fn of_files(
        mut files: Box<dyn Iterator<Item = io::Result<File>> + Send>,
        framing: Framing,
        max_bytes: usize,
    ) -> io::Result<Input> {
        let (send, blocks) = mpsc::channel(READ_AHEAD);
        let (stop, stopped) = UnixStream::pair()?;
        let mut reader = Reader { stopped, send, max_bytes, buffer: Vec::new(), size: 0 };
        let read_all = move || files.try_for_each(|file| reader.read_source(file, &framing));
        std::thread::Builder::new().name("input".into()).spawn(read_all)?;
        Ok(Input { blocks, held: VecDeque::new(), stop })
    }

    /// The next block; `None` at the end of the input. Cancel-safe.
    pub async fn next(&mut self) -> Option<Event> {
        match self.held.pop_front() {
            Some(event) => Some(event),
            None => self.blocks.recv().await,
        }
    }

    /// The block after those of the previous calls, which [`Input::next`] returns again. `None` at
    /// the end or at an error. Cancel-safe.
    pub async fn peek(&mut self) -> Option<Block> {
        let event = self.blocks.recv().await?;
        let block = event.as_ref().ok().cloned();
        self.held.push_back(event);
        block
    }
}

/// The end of all reading: after a signal, after an error, or without a receiver.
struct Stopped;

struct Reader {
    stopped: UnixStream,
    send: mpsc::Sender<Event>,
    max_bytes: usize,
    /// Bytes that were read and not sent yet.
    buffer: Vec<u8>,
    /// The bytes read since the previous block.
    size: u64,
}

impl Reader {
    fn read_source(&mut self, file: io::Result<File>, framing: &Framing) -> Result<(), Stopped> {
        let file = file.map_err(|error| self.fail(InputError::Read(error)))?;
        match framing {
            Framing::Whole => self.read_whole(&file),
            Framing::Delimited { delimiter, is_text, lone_cr } => {
                let encoding = if *is_text { TextStream::Undetected } else { TextStream::Plain };
                self.read_records(&file, delimiter, encoding, *lone_cr)
            }
        }
    }

    fn read_whole(&mut self, file: &File) -> Result<(), Stopped> {
        while self.read(file)? > 0 {
            if self.buffer.len() > self.max_bytes {
                self.buffer.clear();
                return self.emit(Err(InputError::TooLong));
            }
        }
        let block = self.take(self.buffer.len());
        self.emit(Ok(Block { is_last: true, ..block }))
    }

    fn read_records(
        &mut self,
        file: &File,
        delimiter: &[u8],
        mut encoding: TextStream,
        mut lone_cr: LoneCr,
    ) -> Result<(), Stopped> {
        let last = memmem::FinderRev::new(delimiter);
        let was_undecided = lone_cr == LoneCr::Undecided;
        let mut is_in_long_line = false;
        loop {
            let seen = self.buffer.len();
            let (at_end, decoded) = self.read_text(file, &mut encoding)?;
            let is_all = at_end || self.buffer.len() > self.max_bytes;
            lone_cr.convert(&mut self.buffer, seen, is_all, at_end);
            // Two reads may split a delimiter, and a converted CR may lie anywhere.
            let mut from = seen.saturating_sub(delimiter.len() - 1);
            if is_in_long_line || lone_cr == LoneCr::LineEnd {
                from = 0;
            }
            if is_in_long_line {
                is_in_long_line = !self.drop_line(delimiter, at_end);
            }
            let is_last = at_end && decoded.is_ok();
            let found = last.rfind(&self.buffer[from..]).map(|at| from + at + delimiter.len());
            if let Some(length) = if is_last { Some(self.buffer.len()) } else { found } {
                let has_lone_cr = was_undecided && lone_cr == LoneCr::LineEnd;
                let block = self.take(length);
                self.emit(Ok(Block { is_last, has_lone_cr, ..block }))?;
            }
            // The records before the invalid text were sent above.
            decoded.map_err(|why| self.fail(InputError::NotText(why)))?;
            if at_end {
                return Ok(());
            }
            if self.buffer.len() > self.max_bytes {
                is_in_long_line = true;
                self.emit(Err(InputError::TooLong))?;
            }
        }
    }

    /// Drops the buffer up to the first delimiter, and returns whether there was one.
    fn drop_line(&mut self, delimiter: &[u8], at_end: bool) -> bool {
        let end = memmem::find(&self.buffer, delimiter).map(|at| at + delimiter.len());
        let kept = if at_end { 0 } else { delimiter.len() };
        self.buffer.drain(..end.unwrap_or(self.buffer.len().saturating_sub(kept)));
        end.is_some()
    }

    /// [`Self::read`], and decodes text. Returns whether the file has ended, and whether the
    /// encoding is valid.
    fn read_text(
        &mut self,
        file: &File,
        encoding: &mut TextStream,
    ) -> Result<(bool, Result<(), NotText>), Stopped> {
        let from = self.buffer.len();
        loop {
            let at_end = self.read(file)? == 0;
            let decoded = encoding.decode(&mut self.buffer, from, at_end);
            if decoded != Ok(false) {
                return Ok((at_end, decoded.map(drop)));
            }
        }
    }

    /// Removes the first `length` bytes from the buffer. Short pieces are copied: a slice would
    /// keep a whole block in memory.
    fn take(&mut self, length: usize) -> Block {
        let bytes = if length < BLOCK / 4 {
            let bytes = Bytes::copy_from_slice(&self.buffer[..length]);
            self.buffer.drain(..length);
            bytes
        } else {
            let mut next = Vec::with_capacity(BLOCK);
            next.extend_from_slice(&self.buffer[length..]);
            self.buffer.truncate(length);
            std::mem::replace(&mut self.buffer, next).into()
        };
        Block { bytes, size: std::mem::take(&mut self.size), is_last: false, has_lone_cr: false }
    }

    /// Appends available bytes to the buffer. Returns their number, 0 at the end.
    fn read(&mut self, file: &File) -> Result<usize, Stopped> {
        if self.buffer.capacity() - self.buffer.len() < BLOCK / 2 {
            self.buffer.reserve(self.buffer.len().max(BLOCK));
        }
        loop {
            let mut watched =
                [PollFd::new(&self.stopped, PollFlags::IN), PollFd::new(file, PollFlags::IN)];
            let polled = poll(&mut watched, None);
            if !watched[0].revents().is_empty() {
                return Err(Stopped);
            }
            let room = rustix::buffer::spare_capacity(&mut self.buffer);
            match polled.and_then(|_| rustix::io::read(file, room)) {
                Err(Errno::INTR | Errno::AGAIN) => {}
                Err(error) => return Err(self.fail(InputError::Read(error.into()))),
                Ok(0) if !self.buffer.is_empty() && self.is_cut_by_signal(file) => {
                    return Err(Stopped);
                }
                Ok(count) => {
                    self.size += count as u64;
                    return Ok(count);
                }
            }
        }
    }

    /// Whether a signal has ended the writer of a pipe, whose last line is then incomplete.
    fn is_cut_by_signal(&self, file: &File) -> bool {
        if file.metadata().is_ok_and(|metadata| metadata.is_file()) {
            return false;
        }
        let grace = Timespec::try_from(SIGNAL_GRACE).unwrap_or_default();
        loop {
            let polled = poll(&mut [PollFd::new(&self.stopped, PollFlags::IN)], Some(&grace));
            if polled != Err(Errno::INTR) {
                return polled == Ok(1);
            }
        }
    }

    fn emit(&self, event: Event) -> Result<(), Stopped> {
        self.send.blocking_send(event).map_err(|_| Stopped)
    }

    fn fail(&self, error: InputError) -> Stopped {
        self.emit(Err(error)).err().unwrap_or(Stopped)
    }
}

#[cfg(test)]
#[path = "input_tests.rs"]
mod tests;
