//! The bytes of a message being decoded, with a limit on the memory that decoding may take.

use std::ops::{Deref, DerefMut};

use bytes::Bytes;

use super::error::Fault;
use klog_base::Cursor;

/// Memory for lists per byte of the message. An empty string takes 1 byte on the wire and 32 in a
/// list, so a frame could take 32 times its length without this limit. Messages of real clients
/// take less than 8 times.
const PER_BYTE: usize = 16;
/// Memory for lists that every message may take, so that small ones are never refused.
const AT_LEAST: usize = 64 * 1024;
/// Memory for lists that no message may exceed: ten times the need of 100,000 partitions.
const AT_MOST: usize = 128 << 20;

/// The bytes left of a message, and the memory left for its lists and unknown tagged fields.
#[derive(Debug)]
pub struct Input {
    cursor: Cursor,
    left: usize,
}

impl Input {
    pub fn new(bytes: Bytes) -> Input {
        let left = bytes.len().saturating_mul(PER_BYTE).saturating_add(AT_LEAST).min(AT_MOST);
        Input { cursor: Cursor::new(bytes), left }
    }

    /// Reserves memory before it is allocated.
    ///
    /// # Errors
    /// `Memory` if the message exceeds its limit.
    pub(crate) fn spend(&mut self, wanted: usize) -> Result<(), Fault> {
        let left = self.left;
        self.left = left.checked_sub(wanted).ok_or(Fault::Memory { wanted, left })?;
        Ok(())
    }

    /// An input for a part of this message, with the same memory limit. Call [`Input::settle`] when
    /// the part is decoded.
    pub(crate) fn inner(&self, bytes: Bytes) -> Input {
        Input { cursor: Cursor::new(bytes), left: self.left }
    }

    /// Subtracts the memory that a part has taken.
    pub(crate) fn settle(&mut self, inner: &Input) {
        self.left = inner.left;
    }

    pub(crate) fn into_cursor(self) -> Cursor {
        self.cursor
    }
}

impl Deref for Input {
    type Target = Cursor;
    fn deref(&self) -> &Cursor {
        &self.cursor
    }
}

impl DerefMut for Input {
    fn deref_mut(&mut self) -> &mut Cursor {
        &mut self.cursor
    }
}
