//! Reads stdin in large blocks, in a thread of its own, and splits it at delimiters. Records are
//! slices of the blocks.

use std::io;
use std::os::fd::{AsFd as _, OwnedFd};
use std::os::unix::net::UnixStream;

use bytes::Bytes;
use memchr::memmem::Finder;
use rustix::event::{PollFd, PollFlags, poll};
use tokio::sync::mpsc;

use klog_text::lines::{NotText, TextStream};

/// Bytes requested by one read.
const BLOCK: usize = 256 * 1024;

/// Blocks that may wait for the producer.
const READ_AHEAD: usize = 4;

/// Complete records, each with its delimiter. Only the last record of the input may lack one.
#[derive(Debug)]
pub struct Block {
    /// The records.
    pub bytes: Bytes,
    /// Number of the first record, counted from 1.
    pub first: u64,
}

/// Why reading stopped before the end of stdin.
#[derive(Debug, thiserror::Error)]
pub enum InputError {
    /// The read failed.
    #[error("cannot read stdin")]
    Read(#[source] io::Error),
    /// Text in an unknown or broken encoding.
    #[error("line {number} {why}")]
    NotText {
        /// The line, counted from 1.
        number: u64,
        /// The encoding problem.
        why: NotText,
    },
    /// A record that does not fit into a request.
    #[error("{} has more than {} bytes", match number {
        Some(number) => format!("line {number}"),
        None => "stdin".to_owned(),
    }, limit.bytes)]
    TooLong {
        /// The line, counted from 1; `None` if all of stdin is one record.
        number: Option<u64>,
        /// The limit.
        limit: Limit,
    },
}

/// The maximum size of a record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Limit {
    /// In bytes.
    pub bytes: usize,
    /// The client property that sets the limit.
    pub property: &'static str,
}

/// The reading side of stdin.
pub struct Input {
    blocks: mpsc::Receiver<Result<Block, InputError>>,
    stop: UnixStream,
}

/// How stdin is split into records.
#[derive(Clone, Debug)]
pub enum Framing {
    /// A delimiter ends each record.
    Delimited {
        /// The delimiter.
        delimiter: Bytes,
        /// Whether stdin is text: klog removes a byte-order mark and converts UTF-16 to UTF-8.
        text: bool,
    },
    /// All of stdin is one record.
    Whole,
}

impl Input {
    /// Starts reading stdin. A record above `limit` ends the input with an error.
    ///
    /// # Errors
    /// If the system has no thread or file descriptor left.
    pub fn start(framing: Framing, limit: Limit) -> io::Result<Input> {
        let stdin = io::stdin().as_fd().try_clone_to_owned()?;
        Input::from_fd(stdin, framing, limit)
    }

    fn from_fd(source: OwnedFd, framing: Framing, limit: Limit) -> io::Result<Input> {
        let (send, blocks) = mpsc::channel(READ_AHEAD);
        let (stop, stopped) = UnixStream::pair()?;
        let encoding = match framing {
            Framing::Delimited { text: true, .. } => TextStream::Undetected,
            Framing::Delimited { text: false, .. } | Framing::Whole => TextStream::Plain,
        };
        let buffer = Vec::with_capacity(BLOCK);
        let reader = Reader { source, stopped, framing, limit, encoding, next: 1, buffer };
        std::thread::Builder::new().name("stdin".into()).spawn(move || reader.run(&send))?;
        Ok(Input { blocks, stop })
    }

    /// The next block; `None` at the end of the input.
    ///
    /// # Errors
    /// See [`InputError`]. No block follows an error.
    pub async fn next(&mut self) -> Option<Result<Block, InputError>> {
        self.blocks.recv().await
    }

    /// Returns a handle that stops the reader.
    ///
    /// # Errors
    /// If the system has no file descriptor left.
    pub fn stopper(&self) -> io::Result<Stopper> {
        self.stop.try_clone().map(Stopper)
    }
}

/// Stops an [`Input`] from another task.
pub struct Stopper(UnixStream);

impl Stopper {
    /// Stops reading. [`Input::next`] still returns the complete records that were read.
    pub fn stop(&self) {
        // The reader polls the other end; an error means that the reader has ended.
        let _ = self.0.shutdown(std::net::Shutdown::Both);
    }
}

struct Reader {
    source: OwnedFd,
    stopped: UnixStream,
    framing: Framing,
    limit: Limit,
    encoding: TextStream,
    next: u64,
    /// Bytes that were read and not sent yet.
    buffer: Vec<u8>,
}

/// The result of one read.
struct Piece {
    /// How many bytes were read; 0 at the end.
    read: usize,
    /// Whether the encoding is valid.
    decoded: Result<(), NotText>,
}

impl Reader {
    fn run(mut self, send: &mpsc::Sender<Result<Block, InputError>>) {
        let outcome = match self.framing.clone() {
            Framing::Whole => self.read_whole(send),
            Framing::Delimited { delimiter, .. } => self.read_records(&delimiter, send),
        };
        if let Err(error) = outcome {
            // The receiver may have stopped already.
            let _ = send.blocking_send(Err(error));
        }
    }

    fn read_whole(
        &mut self,
        send: &mpsc::Sender<Result<Block, InputError>>,
    ) -> Result<(), InputError> {
        while let Some(read) = self.read()? {
            if self.buffer.len() > self.limit.bytes {
                return Err(self.too_long());
            }
            if read == 0 {
                let bytes = Bytes::from(std::mem::take(&mut self.buffer));
                let _ = send.blocking_send(Ok(Block { bytes, first: 1 }));
                return Ok(());
            }
        }
        Ok(())
    }

    fn read_records(
        &mut self,
        delimiter: &Bytes,
        send: &mpsc::Sender<Result<Block, InputError>>,
    ) -> Result<(), InputError> {
        let last = memchr::memmem::FinderRev::new(delimiter);
        let each = Finder::new(delimiter);
        loop {
            let seen = self.buffer.len();
            let Some(Piece { read, decoded }) = self.read_text()? else { return Ok(()) };
            let complete = if read == 0 && decoded.is_ok() {
                self.buffer.len()
            } else {
                // Two reads may split a delimiter.
                let from = seen.saturating_sub(delimiter.len() - 1);
                last.rfind(&self.buffer[from..]).map_or(0, |at| from + at + delimiter.len())
            };
            if complete > 0 {
                let bytes = self.take(complete);
                let first = self.next;
                self.next += each.find_iter(&bytes).count() as u64;
                if send.blocking_send(Ok(Block { bytes, first })).is_err() {
                    return Ok(());
                }
            }
            // The records before the invalid text were sent above.
            decoded.map_err(|why| InputError::NotText { number: self.next, why })?;
            if self.buffer.len() > self.limit.bytes {
                return Err(self.too_long());
            }
            if read == 0 {
                return Ok(());
            }
        }
    }

    /// [`Self::read`], and decodes text.
    fn read_text(&mut self) -> Result<Option<Piece>, InputError> {
        let from = self.buffer.len();
        loop {
            let Some(read) = self.read()? else { return Ok(None) };
            match self.encoding.decode(&mut self.buffer, from, read == 0) {
                Ok(true) => return Ok(Some(Piece { read, decoded: Ok(()) })),
                Ok(false) => {}
                Err(why) => return Ok(Some(Piece { read, decoded: Err(why) })),
            }
        }
    }

    /// Removes the first `length` bytes from the buffer. Short pieces are copied: a slice would
    /// keep a whole block in memory.
    fn take(&mut self, length: usize) -> Bytes {
        if length < BLOCK / 4 {
            let bytes = Bytes::copy_from_slice(&self.buffer[..length]);
            self.buffer.drain(..length);
            return bytes;
        }
        let mut next = Vec::with_capacity(BLOCK);
        next.extend_from_slice(&self.buffer[length..]);
        self.buffer.truncate(length);
        std::mem::replace(&mut self.buffer, next).into()
    }

    /// Appends available bytes to the buffer. Returns their number, 0 at the end, `None` after a
    /// stop.
    fn read(&mut self) -> Result<Option<usize>, InputError> {
        if self.buffer.capacity() - self.buffer.len() < BLOCK / 2 {
            self.buffer.reserve(self.buffer.len().max(BLOCK));
        }
        loop {
            let mut watched = [
                PollFd::new(&self.stopped, PollFlags::IN),
                PollFd::new(&self.source, PollFlags::IN),
            ];
            match poll(&mut watched, None) {
                Err(rustix::io::Errno::INTR) => continue,
                Err(e) => return Err(InputError::Read(e.into())),
                Ok(_) => {}
            }
            if !watched[0].revents().is_empty() {
                return Ok(None);
            }
            match rustix::io::read(&self.source, rustix::buffer::spare_capacity(&mut self.buffer)) {
                Err(rustix::io::Errno::INTR | rustix::io::Errno::AGAIN) => {}
                Err(e) => return Err(InputError::Read(e.into())),
                Ok(count) => return Ok(Some(count)),
            }
        }
    }

    fn too_long(&self) -> InputError {
        let number = matches!(self.framing, Framing::Delimited { .. }).then_some(self.next);
        InputError::TooLong { number, limit: self.limit }
    }
}

#[cfg(test)]
#[path = "input_tests.rs"]
mod tests;
