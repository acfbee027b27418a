//! Message formats 0 and 1, which Kafka wrote before 0.11. klog reads them and never writes them.
//!
//! A message contains either one record or, if compressed, a set of inner messages. Compressed
//! messages cannot be nested. A compressed message has the offset of its last inner message. Inner
//! offsets are relative in format 1 and absolute in format 0 (KIP-31). Every message has its own
//! CRC-32 (IEEE).

use bytes::Bytes;

use super::codec::{Codec, DecompressError, decompress_legacy};
use super::error::BatchError;
use super::header::{Attributes, Prefix, TimestampType};
use super::layout::{LEGACY_CRC_AT, MAGIC_AT};
use super::records::Record;

const ATTRIBUTES_AT: usize = 17;
const TIMESTAMP_AT: usize = 18;

const _: () = {
    assert!(MAGIC_AT == LEGACY_CRC_AT + 4, "the CRC covers the magic and all that follows it");
    assert!(TIMESTAMP_AT == ATTRIBUTES_AT + 1);
};

#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum LegacyError {
    /// An error in length, CRC or codec of a message.
    #[error(transparent)]
    Frame(#[from] BatchError),
    /// Damaged compressed data, or larger than the limit.
    #[error(transparent)]
    Decompress(#[from] DecompressError),
    /// A key or value longer than its message.
    #[error("key or value of {length} bytes in a message with {left} bytes left")]
    Part {
        length: i32,
        /// Bytes left in the message.
        left: usize,
    },
    #[error("compressed message without content")]
    EmptyWrapper,
    #[error("compressed message inside another")]
    Nested,
    /// The formats of a compressed message and of an inner one differ.
    #[error("message of format {inner} inside one of format {outer}")]
    MixedFormats { inner: i8, outer: i8 },
}

/// A message: a single record, or a compressed set of inner messages.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct LegacyBatch {
    bytes: Bytes,
    prefix: Prefix,
}

impl LegacyBatch {
    /// Parses `bytes` as exactly one message of format 0 or 1.
    ///
    /// # Errors
    /// `Short`, `Trailing`, `Length`, `Magic`.
    pub fn new(bytes: Bytes) -> Result<LegacyBatch, BatchError> {
        let prefix = Prefix::parse(&bytes)?;
        if !matches!(prefix.magic, 0 | 1) {
            return Err(BatchError::Magic { magic: prefix.magic });
        }
        if bytes.len() < prefix.size {
            return Err(BatchError::Short { wanted: prefix.size, left: bytes.len() });
        }
        if bytes.len() > prefix.size {
            return Err(BatchError::Trailing { extra: bytes.len() - prefix.size });
        }
        Ok(LegacyBatch { bytes, prefix })
    }

    pub fn bytes(&self) -> &Bytes {
        &self.bytes
    }

    /// The offset; for a compressed message, the offset of the last record.
    pub fn last_offset(&self) -> i64 {
        self.prefix.offset
    }

    pub fn magic(&self) -> i8 {
        self.prefix.magic
    }

    /// Milliseconds; -1 in format 0. For a compressed message, the largest inner timestamp.
    pub fn timestamp(&self) -> i64 {
        let bytes = self.bytes.get(TIMESTAMP_AT..).and_then(|rest| rest.first_chunk::<8>());
        match bytes {
            Some(bytes) if self.magic() == 1 => i64::from_be_bytes(*bytes),
            _ => -1,
        }
    }

    pub fn timestamp_type(&self) -> TimestampType {
        match self.magic() {
            0 => TimestampType::CreateTime,
            _ => self.attributes().timestamp_type(),
        }
    }

    /// The codec of the inner messages; `None` for a single record.
    ///
    /// # Errors
    /// `Codec` for an undefined id.
    pub fn codec(&self) -> Result<Codec, BatchError> {
        self.attributes().codec()
    }

    /// Checks the CRC-32 of the message. [`LegacyBatch::records`] checks those of inner messages.
    ///
    /// # Errors
    /// `Crc`.
    pub fn check_crc(&self) -> Result<(), BatchError> {
        let mut stored = [0; 4];
        stored.copy_from_slice(&self.bytes[LEGACY_CRC_AT..MAGIC_AT]);
        let stored = u32::from_be_bytes(stored);
        let computed = crc32fast::hash(&self.bytes[MAGIC_AT..]);
        if stored == computed { Ok(()) } else { Err(BatchError::Crc { stored, computed }) }
    }

    /// Decodes the records and checks every CRC. `cap` limits the decompressed size.
    ///
    /// # Errors
    /// Errors of the message itself. The iterator returns errors of inner messages.
    pub fn records(&self, cap: usize) -> Result<LegacyRecords, LegacyError> {
        self.check_crc()?;
        let codec = self.codec()?;
        if codec == Codec::None {
            return Ok(LegacyRecords { inner: split(self.bytes.clone()), base: 0, wrapper: None });
        }
        let (_, value) = self.parts()?;
        let value = value.ok_or(LegacyError::EmptyWrapper)?;
        let mut out = Vec::new();
        decompress_legacy(codec, &value, cap, &mut out)?;
        let inner = Bytes::from(out);
        let last = last_offset(&inner)?;
        let base = match self.magic() {
            0 => 0,
            _ => self.last_offset().saturating_sub(last),
        };
        let stamped =
            (self.timestamp_type() == TimestampType::LogAppendTime).then(|| self.timestamp());
        let wrapper = Some(Wrapper { magic: self.magic(), stamped });
        Ok(LegacyRecords { inner: split(inner), base, wrapper })
    }

    fn attributes(&self) -> Attributes {
        Attributes(i16::from(self.bytes[ATTRIBUTES_AT]))
    }

    fn parts(&self) -> Result<(Option<Bytes>, Option<Bytes>), LegacyError> {
        let start = if self.magic() == 0 { TIMESTAMP_AT } else { TIMESTAMP_AT + 8 };
        let mut rest = self.bytes.slice(start..);
        let key = part(&mut rest)?;
        let value = part(&mut rest)?;
        match rest.len() {
            0 => Ok((key, value)),
            extra => Err(BatchError::Trailing { extra }.into()),
        }
    }
}

fn part(rest: &mut Bytes) -> Result<Option<Bytes>, LegacyError> {
    let Some(length) = rest.first_chunk::<4>() else {
        return Err(LegacyError::Part { length: 4, left: rest.len() });
    };
    let length = i32::from_be_bytes(*length);
    let mut after = rest.slice(4..);
    if length == -1 {
        *rest = after;
        return Ok(None);
    }
    let wanted = usize::try_from(length).ok().filter(|wanted| *wanted <= after.len());
    let wanted = wanted.ok_or(LegacyError::Part { length, left: after.len() })?;
    let part = after.split_to(wanted);
    *rest = after;
    Ok(Some(part))
}

/// Offset of the last message in a set, as stored.
fn last_offset(set: &Bytes) -> Result<i64, LegacyError> {
    let mut last = None;
    for entry in split(set.clone()) {
        last = Some(entry?.last_offset());
    }
    last.ok_or(LegacyError::EmptyWrapper)
}

/// Splits a message set into messages. An incomplete message at the end is an error.
pub fn split(set: Bytes) -> LegacyBatches {
    LegacyBatches { rest: set }
}

/// Iterator over messages; ends after the first error.
#[derive(Clone, Debug)]
pub struct LegacyBatches {
    rest: Bytes,
}

impl Iterator for LegacyBatches {
    type Item = Result<LegacyBatch, BatchError>;

    fn next(&mut self) -> Option<Self::Item> {
        if self.rest.is_empty() {
            return None;
        }
        let wanted = Prefix::parse(&self.rest).map(|prefix| prefix.size.min(self.rest.len()));
        let entry = wanted.and_then(|wanted| LegacyBatch::new(self.rest.split_to(wanted)));
        if entry.is_err() {
            self.rest = Bytes::new();
        }
        Some(entry)
    }
}

/// Properties of a compressed message that apply to its inner messages.
#[derive(Clone, Copy, Debug)]
struct Wrapper {
    magic: i8,
    /// With LogAppendTime, the timestamp of all inner messages.
    stamped: Option<i64>,
}

/// Iterator over the records of a message; ends after the first error.
#[derive(Clone, Debug)]
pub struct LegacyRecords {
    inner: LegacyBatches,
    /// Added to the inner offsets.
    base: i64,
    wrapper: Option<Wrapper>,
}

impl LegacyRecords {
    /// Number of decompressed bytes not read yet.
    pub fn bytes_left(&self) -> usize {
        self.inner.rest.len()
    }

    fn record(&self, entry: &LegacyBatch) -> Result<Record, LegacyError> {
        if let Some(wrapper) = self.wrapper {
            let (inner, outer) = (entry.magic(), wrapper.magic);
            if inner != outer {
                return Err(LegacyError::MixedFormats { inner, outer });
            }
            if entry.codec()? != Codec::None {
                return Err(LegacyError::Nested);
            }
            entry.check_crc()?;
        }
        let (key, value) = entry.parts()?;
        let stamped = self.wrapper.and_then(|wrapper| wrapper.stamped);
        Ok(Record {
            offset: self.base.saturating_add(entry.last_offset()),
            timestamp: stamped.unwrap_or_else(|| entry.timestamp()),
            key,
            value,
            headers: Vec::new(),
        })
    }
}

impl Iterator for LegacyRecords {
    type Item = Result<Record, LegacyError>;

    fn next(&mut self) -> Option<Self::Item> {
        let record = match self.inner.next()? {
            Ok(entry) => self.record(&entry),
            Err(error) => Err(error.into()),
        };
        if record.is_err() {
            self.inner = split(Bytes::new());
        }
        Some(record)
    }
}

#[cfg(test)]
#[path = "legacy_tests.rs"]
mod tests;
