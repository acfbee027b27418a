//! Errors of decoding and encoding.

use super::value::MAX_STRING_BYTES;
use klog_base::CursorError;

/// Why a message cannot be decoded.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{message}.{field} at byte {position}: {fault}")]
pub struct DecodeError {
    /// The structure that the field belongs to.
    pub message: &'static str,
    pub field: &'static str,
    /// Offset in the body at which decoding stopped.
    pub position: usize,
    #[source]
    pub fault: Fault,
}

/// Why a value cannot be decoded.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Fault {
    /// The bytes end too early, or a varint is too long.
    #[error(transparent)]
    Cursor(#[from] CursorError),
    /// A length or count larger than the rest of the frame.
    #[error("length {length} with {left} bytes left")]
    Length { length: i64, left: usize },
    #[error("a string of {length} bytes; the limit is {MAX_STRING_BYTES}")]
    LongString { length: usize },
    #[error("null in a field that cannot be null")]
    Null,
    /// The message's lists would take far more memory than its bytes.
    #[error("lists of {wanted} bytes in memory, {left} left for the message")]
    Memory { wanted: usize, left: usize },
    #[error("not UTF-8")]
    NotUtf8,
    /// The tags do not ascend.
    #[error("tag {tag} after tag {after}")]
    TagOrder { tag: u32, after: u32 },
    /// Bytes after the end of the message or of a tagged field.
    #[error("{count} bytes too many")]
    Trailing { count: usize },
    #[error("version {version} does not exist")]
    Version { version: i16 },
    /// The byte before a nullable structure is neither "null" nor "present".
    #[error("presence byte {byte}")]
    Presence { byte: i8 },
}

/// A fault with its structure and field. `left` is the number of bytes after it; the offset follows
/// from that.
#[derive(Debug)]
pub struct LocatedFault {
    pub(crate) message: &'static str,
    pub(crate) field: &'static str,
    pub(crate) left: usize,
    pub(crate) fault: Fault,
}

/// Why a message cannot be encoded in a version.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum EncodeError {
    /// The version lacks the field, whose value is not the default.
    #[error("{message}.{field} cannot be sent in version {version}")]
    NotInVersion { message: &'static str, field: &'static str, version: i16 },
    #[error("{message}.{field} cannot be null in version {version}")]
    Null { message: &'static str, field: &'static str, version: i16 },
    /// The length exceeds the range of its length field.
    #[error("{message}.{field} is too long: {length}")]
    TooLong { message: &'static str, field: &'static str, length: usize },
    #[error("{message} has no version {version}")]
    Version { message: &'static str, version: i16 },
}
