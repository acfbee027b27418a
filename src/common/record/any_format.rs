//! Batches of all message formats: a broker may still have segments from Kafka before 0.11.

use bytes::Bytes;

use super::batch::Batch;
use super::error::BatchError;
use super::header::{Prefix, TimestampType};
use super::legacy::{LegacyBatch, LegacyError, LegacyRecords};
use super::records::{ReadRecordsError, Record, RecordIter, records};

#[derive(Clone, PartialEq, Eq, Debug)]
pub enum AnyBatch {
    V2(Batch),
    /// Format 0 or 1: a single record, or a compressed message that contains several.
    Legacy(LegacyBatch),
}

#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ReadAnyError {
    #[error(transparent)]
    V2(#[from] ReadRecordsError),
    #[error(transparent)]
    Legacy(#[from] LegacyError),
}

impl AnyBatch {
    pub fn last_offset(&self) -> i64 {
        match self {
            AnyBatch::V2(batch) => batch.header().last_offset(),
            AnyBatch::Legacy(entry) => entry.last_offset(),
        }
    }

    pub fn timestamp_type(&self) -> TimestampType {
        match self {
            AnyBatch::V2(batch) => batch.header().timestamp_type(),
            AnyBatch::Legacy(entry) => entry.timestamp_type(),
        }
    }

    /// Checks the CRC. In formats 0 and 1, the CRCs of inner messages are checked by
    /// [`AnyBatch::records`].
    ///
    /// # Errors
    /// `Crc`.
    pub fn check_crc(&self) -> Result<(), BatchError> {
        match self {
            AnyBatch::V2(batch) => batch.check_crc(),
            AnyBatch::Legacy(entry) => entry.check_crc(),
        }
    }

    /// Decodes the records; `cap` limits their decompressed size.
    pub fn records(&self, cap: usize) -> Result<AnyRecords, ReadAnyError> {
        match self {
            AnyBatch::V2(batch) => Ok(AnyRecords::V2(records(batch, cap)?)),
            AnyBatch::Legacy(entry) => Ok(AnyRecords::Legacy(entry.records(cap)?)),
        }
    }
}

/// Iterator over records; ends after the first error.
#[derive(Clone, Debug)]
pub enum AnyRecords {
    V2(RecordIter),
    Legacy(LegacyRecords),
}

impl AnyRecords {
    /// Number of decompressed bytes not read yet.
    pub fn bytes_left(&self) -> usize {
        match self {
            AnyRecords::V2(records) => records.bytes_left(),
            AnyRecords::Legacy(records) => records.bytes_left(),
        }
    }
}

impl Iterator for AnyRecords {
    type Item = Result<Record, ReadAnyError>;

    fn next(&mut self) -> Option<Self::Item> {
        match self {
            AnyRecords::V2(records) => Some(records.next()?.map_err(ReadAnyError::from)),
            AnyRecords::Legacy(records) => Some(records.next()?.map_err(ReadAnyError::from)),
        }
    }
}

/// Splits the response to a fetch into batches. Drops an incomplete batch at the end.
pub fn split_any(bytes: Bytes) -> AnyBatches {
    AnyBatches { rest: bytes }
}

/// Iterator over batches of any format; ends after the first error.
#[derive(Clone, Debug)]
pub struct AnyBatches {
    rest: Bytes,
}

impl Iterator for AnyBatches {
    type Item = Result<AnyBatch, BatchError>;

    fn next(&mut self) -> Option<Self::Item> {
        let prefix = match Prefix::parse(&self.rest) {
            Ok(prefix) if prefix.size <= self.rest.len() => prefix,
            Ok(_) | Err(BatchError::Short { .. }) => return None,
            Err(error) => {
                self.rest = Bytes::new();
                return Some(Err(error));
            }
        };
        let bytes = self.rest.split_to(prefix.size);
        let batch = match prefix.magic {
            0 | 1 => LegacyBatch::new(bytes).map(AnyBatch::Legacy),
            _ => Batch::new(bytes).map(AnyBatch::V2),
        };
        if batch.is_err() {
            self.rest = Bytes::new();
        }
        Some(batch)
    }
}
