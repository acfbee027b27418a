//! Encodes a message into pieces, so that records are not copied.

use bytes::{BufMut, Bytes, BytesMut};

use super::records::Records;

/// Shorter records are copied among the fields: a piece of their own costs more.
const COPY_BELOW: usize = 256;

/// A part of an encoded message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Piece {
    /// Encoded fields, or records that are in memory.
    Bytes(Bytes),
    /// A placeholder of `len` bytes. The sender fills it from its source number `index`.
    Slot { index: usize, len: usize },
}

/// A message being encoded.
#[derive(Debug, Default)]
pub struct Encoder {
    pub(crate) buffer: BytesMut,
    pieces: Vec<Piece>,
    sealed: usize,
}

impl Encoder {
    /// `capacity` is the expected size of the fields in bytes.
    pub fn with_capacity(capacity: usize) -> Encoder {
        Encoder { buffer: BytesMut::with_capacity(capacity), pieces: Vec::new(), sealed: 0 }
    }

    /// An encoder with room for the length that [`Encoder::finish_frame`] writes.
    pub fn for_frame() -> Encoder {
        let mut out = Encoder::with_capacity(256);
        out.buffer.put_i32(0);
        out
    }

    /// The pieces of a frame.
    ///
    /// # Errors
    /// The frame is longer than 2 GiB.
    pub fn finish_frame(mut self) -> Result<Vec<Piece>, crate::EncodeError> {
        let length = self.len() - 4;
        let too_long = crate::EncodeError::TooLong { message: "frame", field: "body", length };
        let length = i32::try_from(length).or(Err(too_long))?.to_be_bytes();
        let Some(Piece::Bytes(first)) = self.pieces.first_mut() else {
            self.buffer[..4].copy_from_slice(&length);
            return Ok(vec![Piece::Bytes(self.buffer.freeze())]);
        };
        *first = [&length, &first[4..]].concat().into();
        Ok(self.finish())
    }

    /// The length so far, placeholders included.
    pub fn len(&self) -> usize {
        self.sealed + self.buffer.len()
    }

    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// The buffer that fields are appended to.
    pub fn fields(&mut self) -> &mut BytesMut {
        &mut self.buffer
    }

    /// Appends records. Large ones and placeholders become pieces of their own.
    pub(crate) fn put_records(&mut self, records: &Records) {
        match records {
            Records::Bytes(bytes) if bytes.len() < COPY_BELOW => self.buffer.put_slice(bytes),
            Records::Bytes(bytes) => self.put_piece(Piece::Bytes(bytes.clone()), bytes.len()),
            Records::Slot { index, len } => {
                self.put_piece(Piece::Slot { index: *index, len: *len }, *len);
            }
        }
    }

    fn put_piece(&mut self, piece: Piece, len: usize) {
        self.seal();
        self.pieces.push(piece);
        self.sealed += len;
    }

    fn seal(&mut self) {
        if !self.buffer.is_empty() {
            let fields = self.buffer.split().freeze();
            self.sealed += fields.len();
            self.pieces.push(Piece::Bytes(fields));
        }
    }

    pub fn finish(mut self) -> Vec<Piece> {
        self.seal();
        self.pieces
    }

    /// The message as one block; `None` if it has placeholders.
    pub fn into_bytes(mut self) -> Option<Bytes> {
        if self.pieces.is_empty() {
            return Some(self.buffer.freeze());
        }
        self.seal();
        let mut out = BytesMut::with_capacity(self.sealed);
        for piece in &self.pieces {
            match piece {
                Piece::Bytes(bytes) => out.put_slice(bytes),
                Piece::Slot { .. } => return None,
            }
        }
        Some(out.freeze())
    }
}
