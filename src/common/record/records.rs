//! Iterates over the records of a batch.

use bytes::Bytes;

use super::batch::Batch;
use super::codec::{Codec, DecompressError, decompress};
use super::error::BatchError;
use super::header::{BatchHeader, TimestampType};
use super::layout::HEADER_LEN;
use super::raw_record::{RawRecord, RecordFault, next_header, next_record};

/// A record. Key, value and headers are slices of the decompressed batch.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Record {
    pub offset: i64,
    /// Milliseconds; -1 for none. With LogAppendTime, the max timestamp of the batch.
    pub timestamp: i64,
    pub key: Option<Bytes>,
    /// Null is a tombstone in a compacted topic.
    pub value: Option<Bytes>,
    /// In order, with possibly repeated keys (KIP-82).
    pub headers: Vec<Header>,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Header {
    /// Usually UTF-8, but not checked.
    pub key: Bytes,
    pub value: Option<Bytes>,
}

impl Header {
    /// The key as a string.
    ///
    /// # Errors
    /// If the key is not UTF-8.
    pub fn key_str(&self) -> Result<&str, std::str::Utf8Error> {
        str::from_utf8(&self.key)
    }
}

#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ReadRecordsError {
    #[error(transparent)]
    Frame(#[from] BatchError),
    /// Damaged compressed data, or larger than the limit.
    #[error(transparent)]
    Decompress(#[from] DecompressError),
    /// A negative record count.
    #[error("invalid record count {count}")]
    Count { count: i32 },
    #[error("record {index}: {fault}")]
    Record {
        /// Index in the batch, from 0.
        index: i32,
        fault: RecordFault,
    },
    /// Bytes after the last record.
    #[error("{extra} bytes follow the last record")]
    Trailing { extra: usize },
}

/// Decodes the records; `cap` limits their decompressed size. Does not check the CRC.
///
/// # Errors
/// `Frame` for an unknown codec, `Decompress`, `Count`.
pub fn records(batch: &Batch, cap: usize) -> Result<RecordIter, ReadRecordsError> {
    let header = *batch.header();
    if header.record_count < 0 {
        return Err(ReadRecordsError::Count { count: header.record_count });
    }
    let bytes = match header.codec()? {
        Codec::None => batch.payload(),
        codec => {
            let mut out = Vec::new();
            decompress(codec, &batch.bytes()[HEADER_LEN..], cap, &mut out)?;
            Bytes::from(out)
        }
    };
    Ok(RecordIter { header, bytes, at: 0, index: 0 })
}

/// Iterator over records; ends after the first error.
#[derive(Clone, Debug)]
pub struct RecordIter {
    header: BatchHeader,
    bytes: Bytes,
    at: usize,
    index: i32,
}

impl RecordIter {
    /// Number of decompressed bytes not read yet.
    pub fn bytes_left(&self) -> usize {
        self.bytes.len() - self.at
    }

    fn step(&mut self) -> Result<Record, ReadRecordsError> {
        let index = self.index;
        let wrong = |fault| ReadRecordsError::Record { index, fault };
        let raw = next_record(&self.bytes, &mut self.at).map_err(wrong)?;
        self.record(&raw).map_err(wrong)
    }

    fn record(&self, raw: &RawRecord) -> Result<Record, RecordFault> {
        let slice = |part: &std::ops::Range<usize>| self.bytes.slice(part.clone());
        let timestamp = match self.header.timestamp_type() {
            TimestampType::LogAppendTime => self.header.max_timestamp,
            TimestampType::CreateTime => self
                .header
                .base_timestamp
                .checked_add(raw.timestamp_delta)
                .ok_or(RecordFault::Timestamp)?,
        };
        let mut headers = Vec::with_capacity(raw.header_count);
        let mut at = raw.headers.start;
        for _ in 0..raw.header_count {
            let (key, value) = next_header(&self.bytes[..raw.headers.end], &mut at)?;
            headers.push(Header { key: slice(&key), value: value.as_ref().map(slice) });
        }
        Ok(Record {
            offset: self.header.base_offset.saturating_add(i64::from(raw.offset_delta)),
            timestamp,
            key: raw.key.as_ref().map(slice),
            value: raw.value.as_ref().map(slice),
            headers,
        })
    }

    fn end(&mut self) {
        self.index = self.header.record_count;
        self.at = self.bytes.len();
    }
}

impl Iterator for RecordIter {
    type Item = Result<Record, ReadRecordsError>;

    fn next(&mut self) -> Option<Self::Item> {
        if self.index == self.header.record_count {
            let extra = self.bytes.len() - self.at;
            self.end();
            return (extra > 0).then_some(Err(ReadRecordsError::Trailing { extra }));
        }
        let record = self.step();
        match record {
            Ok(_) => self.index += 1,
            Err(_) => self.end(),
        }
        Some(record)
    }
}
