//! Records as text, for `produce`, `consume` and `dump-segment`: lossless JSON, templates, plain
//! lines and CSV. Pure: no I/O.

mod byte_format;
pub mod csv;
mod json_in;
#[cfg(test)]
mod json_in_tests;
mod json_members;
pub mod json_out;
pub mod lines;
mod plain;
mod template;

pub use byte_format::{ByteFormat, Misfit};
pub use json_in::{Timestamp, parse_json};
pub use json_members::{explain_json_error, json_field, json_text};
pub use json_out::{Decoded, Origin, write_json};
pub use plain::Plain;
pub use template::{Template, unescape};

/// A record to print. Borrows from the fetched batch.
#[derive(Clone, Debug, Default)]
pub struct RecordView<'a> {
    pub topic: &'a str,
    pub partition: i32,
    pub offset: i64,
    /// Milliseconds since the Unix epoch; `None` if the record has no timestamp.
    pub timestamp: Option<i64>,
    /// Whether the broker set the timestamp (`LogAppendTime`).
    pub append_time: bool,
    /// `None` for null.
    pub key: Option<&'a [u8]>,
    /// `None` for null.
    pub value: Option<&'a [u8]>,
    /// In order; a name may occur more than once.
    pub headers: Vec<(&'a [u8], Option<&'a [u8]>)>,
}
