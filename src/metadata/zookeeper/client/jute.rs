//! Jute, the encoding of ZooKeeper's protocol. Numbers are big-endian. A frame, a string, a buffer
//! and a list each begin with a length of 32 bits, in which −1 means null.

use bytes::{Buf as _, Bytes, BytesMut};

use super::CallError;

/// ZooKeeper limits a znode to 1 MiB by default, but not the list of its children.
pub(crate) const MAX_FRAME_BYTES: usize = 64 << 20;

/// The fields of a message that is being written.
#[derive(Default)]
pub(crate) struct Fields(Vec<u8>);

impl Fields {
    pub(crate) fn int(self, value: i32) -> Fields {
        self.raw(&value.to_be_bytes())
    }

    pub(crate) fn long(self, value: i64) -> Fields {
        self.raw(&value.to_be_bytes())
    }

    pub(crate) fn boolean(self, value: bool) -> Fields {
        self.raw(&[u8::from(value)])
    }

    /// A string or a buffer.
    pub(crate) fn sized(self, bytes: &[u8]) -> Fields {
        // The server closes the connection at a far smaller length.
        self.int(i32::try_from(bytes.len()).unwrap_or(i32::MAX)).raw(bytes)
    }

    pub(crate) fn then(self, more: &Fields) -> Fields {
        self.raw(&more.0)
    }

    pub(crate) fn into_frame(self) -> Vec<u8> {
        Fields::default().sized(&self.0).0
    }

    fn raw(mut self, bytes: &[u8]) -> Fields {
        self.0.extend_from_slice(bytes);
        self
    }
}

/// The unread fields of a received message.
pub(crate) struct Frame(Bytes);

impl Frame {
    /// Removes the first frame from `received`; `None` if it is incomplete.
    pub(crate) fn split(received: &mut BytesMut) -> Result<Option<Frame>, CallError> {
        let Some((length, rest)) = received.split_first_chunk() else { return Ok(None) };
        match usize::try_from(i32::from_be_bytes(*length)) {
            Err(_) => Err(CallError::Malformed),
            Ok(bytes) if bytes > MAX_FRAME_BYTES => Err(CallError::TooLarge { bytes }),
            Ok(bytes) if bytes > rest.len() => Ok(None),
            Ok(bytes) => Ok(Some(Frame(received.split_to(4 + bytes).freeze().slice(4..)))),
        }
    }

    pub(crate) fn int(&mut self) -> Result<i32, CallError> {
        self.0.try_get_i32().map_err(|_| CallError::Malformed)
    }

    pub(crate) fn long(&mut self) -> Result<i64, CallError> {
        self.0.try_get_i64().map_err(|_| CallError::Malformed)
    }

    /// A string or a buffer. Null counts as empty.
    pub(crate) fn sized(&mut self) -> Result<Bytes, CallError> {
        let length = self.length()?;
        Ok(self.0.split_to(length))
    }

    pub(crate) fn strings(&mut self) -> Result<Vec<String>, CallError> {
        let mut strings = Vec::new();
        for _ in 0..self.length()? {
            let string = String::from_utf8(self.sized()?.to_vec());
            strings.push(string.map_err(|_| CallError::Malformed)?);
        }
        Ok(strings)
    }

    /// A length that does not exceed the unread bytes.
    fn length(&mut self) -> Result<usize, CallError> {
        match self.int()? {
            -1 => Ok(0),
            length => {
                let length = usize::try_from(length).ok();
                length.filter(|length| *length <= self.0.len()).ok_or(CallError::Malformed)
            }
        }
    }
}
