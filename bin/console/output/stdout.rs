//! stdout, written in large pieces. A closed pipe ends a command that only prints, without a message.

use std::fs::File;
use std::io::{ErrorKind, IsTerminal as _, Write as _};
use std::os::fd::AsFd as _;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

use anyhow::Context as _;

use super::ListFormat;
use crate::exit::Ended;

/// Buffered bytes before a write.
const PIECE: usize = 256 * 1024;

static OUTLIVES_READER: AtomicBool = AtomicBool::new(false);

/// A buffer for stdout. Dropping it discards unflushed bytes.
pub struct Stdout {
    waiting: Vec<u8>,
    // std's stdout searches all bytes for line ends, which takes time.
    file: Option<File>,
    escape: fn(&mut Vec<u8>, usize),
}

impl Stdout {
    /// Lets this process continue after a closed pipe. A command that changes or checks something
    /// would otherwise exit with 0 before its work is done.
    pub fn outlive_reader() {
        OUTLIVES_READER.store(true, Relaxed);
    }

    /// An empty buffer.
    #[allow(clippy::new_without_default, reason = "it opens a file descriptor")]
    pub fn new() -> Stdout {
        let own = std::io::stdout().as_fd().try_clone_to_owned();
        Stdout {
            waiting: Vec::with_capacity(PIECE),
            file: own.ok().map(File::from),
            escape: |_, _| {},
        }
    }

    /// For JSON, whose strings get the escapes of [`klog_base::escape_json`].
    pub fn json() -> Stdout {
        Stdout { escape: klog_base::escape_json, ..Stdout::new() }
    }

    /// For bytes from outside: a terminal gets their controls escaped, a pipe or file the bytes.
    pub fn raw() -> Stdout {
        match std::io::stdout().is_terminal() {
            true => Stdout { escape: klog_base::escape_for_terminal, ..Stdout::new() },
            false => Stdout::new(),
        }
    }

    /// For a list in this format. The caller escapes the cells of the other formats.
    pub fn of(format: ListFormat) -> Stdout {
        if format == ListFormat::Json { Stdout::json() } else { Stdout::new() }
    }

    /// The buffer, for writing; [`Self::spill`] or [`Self::flush`] must follow.
    pub fn buffer(&mut self) -> &mut Vec<u8> {
        &mut self.waiting
    }

    /// Flushes a full buffer.
    ///
    /// # Errors
    /// As [`Self::flush`].
    pub fn spill(&mut self) -> anyhow::Result<()> {
        if self.waiting.len() >= PIECE { self.flush() } else { Ok(()) }
    }

    /// Writes the buffer. Blocks while the reader is slow.
    ///
    /// # Errors
    /// [`Ended::BrokenPipe`] if the reader has closed the pipe, else the failure itself.
    pub fn flush(&mut self) -> anyhow::Result<()> {
        (self.escape)(&mut self.waiting, 0);
        let written = match &mut self.file {
            Some(file) => file.write_all(&self.waiting),
            None => std::io::stdout().write_all(&self.waiting),
        };
        self.waiting.clear();
        match written {
            Err(e) if e.kind() == ErrorKind::BrokenPipe && OUTLIVES_READER.load(Relaxed) => Ok(()),
            Err(e) if e.kind() == ErrorKind::BrokenPipe => Err(Ended::BrokenPipe.into()),
            other => other.context("cannot write to stdout"),
        }
    }

    /// Writes `text` at once.
    ///
    /// # Errors
    /// As [`Self::flush`].
    pub fn print(&mut self, text: impl AsRef<[u8]>) -> anyhow::Result<()> {
        self.waiting.extend_from_slice(text.as_ref());
        self.flush()
    }

    /// Whether text for stdout may have colours.
    pub fn is_coloured() -> bool {
        anstream::AutoStream::choice(&std::io::stdout()) != anstream::ColorChoice::Never
    }
}
