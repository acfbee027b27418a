//! Record batches inside a message: opaque here.

use bytes::Bytes;

/// Record batches inside a message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Records {
    /// Batches in memory. In a decoded message, a slice of its frame.
    Bytes(Bytes),
    /// A placeholder of `len` bytes, which the sender fills from its source number `index`. Only
    /// for messages to send.
    Slot { index: usize, len: usize },
}

impl Default for Records {
    fn default() -> Records {
        Records::Bytes(Bytes::new())
    }
}

impl Records {
    pub fn len(&self) -> usize {
        match self {
            Records::Bytes(bytes) => bytes.len(),
            Records::Slot { len, .. } => *len,
        }
    }

    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// The batches; empty for a placeholder.
    pub fn into_bytes(self) -> Bytes {
        match self {
            Records::Bytes(bytes) => bytes,
            Records::Slot { .. } => Bytes::new(),
        }
    }
}
