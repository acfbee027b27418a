//! The records of a batch, decoded and summarised.

use std::io;

use bytes::Bytes;

use super::finding::FindingKind;
use super::salvage_scan::ScannedBatch;
use klog_log::FileBatch;
use klog_os::DiskFile;
use klog_record::legacy::{LegacyBatch, LegacyError};
use klog_record::{
    AnyBatch, Batch, BatchError, Codec, MAX_DECOMPRESSED_BYTES, PREFIX_LEN, ReadAnyError,
    ReadRecordsError, TimestampType,
};

/// Summary of the records in a batch.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct BatchContent {
    pub count: u64,
    pub first_offset: Option<i64>,
    pub last_offset: Option<i64>,
    /// The largest timestamp; -1 if no record has one.
    pub max_timestamp: i64,
    /// Index and offset of the first record that lies outside the batch's offset range or does not
    /// follow the previous record.
    pub misplaced: Option<(u64, i64)>,
    pub decompressed_bytes: u64,
}

impl ScannedBatch {
    /// Reads the whole batch from `file`.
    pub fn bytes(&self, file: &dyn DiskFile) -> io::Result<Bytes> {
        let mut bytes = vec![0; self.found.size];
        file.read_exact_at(&mut bytes, self.found.position)?;
        Ok(Bytes::from(bytes))
    }

    /// Reads and parses the batch.
    ///
    /// # Errors
    /// I/O errors, and an error if the batch has changed since the scan.
    pub fn batch(&self, file: &dyn DiskFile) -> io::Result<AnyBatch> {
        let bytes = self.bytes(file)?;
        let batch = match self.found.header {
            Some(_) => Batch::new(bytes).map(AnyBatch::V2),
            None => LegacyBatch::new(bytes).map(AnyBatch::Legacy),
        };
        batch.map_err(io::Error::other)
    }

    /// Returns the summary of the records, from read-ahead if present.
    ///
    /// # Errors
    /// I/O errors, and an error if the batch has changed since the scan. The inner result describes
    /// damaged records.
    pub fn content(
        &self,
        file: &dyn DiskFile,
    ) -> io::Result<Result<BatchContent, UnreadableRecords>> {
        match &self.content {
            Some(content) => Ok((**content).clone()),
            None => self.batch(file).map(|batch| read_content(&batch)),
        }
    }

    pub fn magic(&self) -> i8 {
        self.found.header.map_or(self.head[PREFIX_LEN - 1] as i8, |header| header.magic)
    }

    pub fn stored_crc(&self) -> u32 {
        let old =
            || u32::from_be_bytes([self.head[12], self.head[13], self.head[14], self.head[15]]);
        self.found.header.map_or_else(old, |header| header.crc)
    }

    /// # Errors
    /// `Codec` for an undefined id.
    pub fn codec(&self) -> Result<Codec, BatchError> {
        match self.found.header {
            Some(header) => header.codec(),
            None => klog_record::Attributes(i16::from(self.head[PREFIX_LEN])).codec(),
        }
    }

    /// `None` in format 0, which has no timestamps.
    pub fn timestamp_type(&self) -> Option<TimestampType> {
        match (self.found.header, self.magic()) {
            (Some(header), _) => Some(header.timestamp_type()),
            (None, 0) => None,
            (None, _) => {
                Some(klog_record::Attributes(i16::from(self.head[PREFIX_LEN])).timestamp_type())
            }
        }
    }

    /// The largest timestamp according to the header; `None` for no timestamp.
    pub fn max_timestamp(&self) -> Option<i64> {
        let of_entry = || {
            let bytes =
                self.head[PREFIX_LEN + 1..].first_chunk::<8>().filter(|_| self.magic() == 1);
            bytes.map_or(-1, |bytes| i64::from_be_bytes(*bytes))
        };
        let at = self.found.header.map_or_else(of_entry, |header| header.max_timestamp);
        (at != -1).then_some(at)
    }
}

#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error("{why}")]
pub struct UnreadableRecords {
    pub kind: FindingKind,
    /// Number of records before the unreadable one.
    pub after: u64,
    pub why: String,
}

impl UnreadableRecords {
    fn new(error: &ReadAnyError, after: u64) -> UnreadableRecords {
        use {LegacyError as Old, ReadAnyError as Any, ReadRecordsError as New};
        let kind = match error {
            Any::V2(New::Decompress(_) | New::Frame(_)) | Any::Legacy(Old::Decompress(_)) => {
                FindingKind::DecompressFailed
            }
            Any::Legacy(Old::Frame(_)) => FindingKind::CrcMismatch,
            Any::V2(_) | Any::Legacy(_) => FindingKind::CountMismatch,
        };
        UnreadableRecords { kind, after, why: error.to_string() }
    }
}

/// Decodes all records of a batch.
///
/// # Errors
/// The first unreadable record.
pub fn read_content(batch: &AnyBatch) -> Result<BatchContent, UnreadableRecords> {
    let mut content = BatchContent { max_timestamp: -1, ..BatchContent::default() };
    let records =
        batch.records(MAX_DECOMPRESSED_BYTES).map_err(|it| UnreadableRecords::new(&it, 0))?;
    content.decompressed_bytes = records.bytes_left() as u64;
    for record in records {
        let record = record.map_err(|it| UnreadableRecords::new(&it, content.count))?;
        if content.misplaced.is_none() && !fits(batch, content.last_offset, record.offset) {
            content.misplaced = Some((content.count, record.offset));
        }
        content.count += 1;
        content.first_offset = content.first_offset.or(Some(record.offset));
        content.last_offset = Some(record.offset);
        content.max_timestamp = content.max_timestamp.max(record.timestamp);
    }
    Ok(content)
}

/// Checks a record's offset against the batch's range and the previous record. Formats 0 and 1 have
/// no such range.
fn fits(batch: &AnyBatch, before: Option<i64>, offset: i64) -> bool {
    let AnyBatch::V2(batch) = batch else { return true };
    let (first, last) = (batch.header().base_offset, batch.header().last_offset());
    (first..=last).contains(&offset) && before.is_none_or(|before| offset > before)
}

/// Describes the first difference between the records and the header of their batch.
pub fn header_mismatch(found: &FileBatch, content: &BatchContent) -> Option<String> {
    let Some(header) = &found.header else {
        let last = content.last_offset.filter(|last| *last != found.last_offset);
        return last.map(|last| {
            format!("the last record has offset {last}, the header {}", found.last_offset)
        });
    };
    if u64::try_from(header.record_count) != Ok(content.count) {
        return Some(format!(
            "{} records, but {} according to the header",
            content.count, header.record_count
        ));
    }
    if let Some((record, at)) = content.misplaced {
        let (first, last) = (header.base_offset, header.last_offset());
        return Some(format!(
            "record {record} has offset {at}; offsets must ascend from {first} to {last}"
        ));
    }
    let (largest, declared) = (content.max_timestamp, header.max_timestamp);
    (largest > declared && content.count > 0).then(|| {
        format!("the largest timestamp is {largest}, but {declared} according to the header")
    })
}
