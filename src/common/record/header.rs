//! The header of a batch, field by field.

use super::codec::Codec;
use super::error::BatchError;
use super::layout::*;

/// The meaning of timestamps in a batch (KIP-32).
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum TimestampType {
    /// Set by the producer.
    CreateTime,
    /// Set by the broker when it appended the batch. All records have the batch's max timestamp.
    LogAppendTime,
}

/// The attributes of a batch of format 2.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Default)]
pub struct Attributes(pub i16);

impl Attributes {
    const CODEC: i16 = 0b111;
    const LOG_APPEND_TIME: i16 = 1 << 3;
    const TRANSACTIONAL: i16 = 1 << 4;
    const CONTROL: i16 = 1 << 5;
    const DELETE_HORIZON: i16 = 1 << 6;

    /// # Errors
    /// `Codec` for the undefined ids 5 to 7.
    pub fn codec(self) -> Result<Codec, BatchError> {
        let id = (self.0 & Self::CODEC) as u8;
        Codec::from_id(id).ok_or(BatchError::Codec { id })
    }

    pub fn timestamp_type(self) -> TimestampType {
        if self.0 & Self::LOG_APPEND_TIME == 0 {
            TimestampType::CreateTime
        } else {
            TimestampType::LogAppendTime
        }
    }

    pub fn transactional(self) -> bool {
        self.0 & Self::TRANSACTIONAL != 0
    }

    /// True for control records, for example transaction markers.
    pub fn control(self) -> bool {
        self.0 & Self::CONTROL != 0
    }

    /// True if the base timestamp field contains the delete horizon: the time after which
    /// compaction may remove tombstones (KIP-534).
    pub fn has_delete_horizon(self) -> bool {
        self.0 & Self::DELETE_HORIZON != 0
    }

    #[must_use]
    pub fn with_codec(self, codec: Codec) -> Attributes {
        Attributes(self.0 & !Self::CODEC | i16::from(codec.id()))
    }

    #[must_use]
    pub fn with_timestamp_type(self, kind: TimestampType) -> Attributes {
        self.with(Self::LOG_APPEND_TIME, kind == TimestampType::LogAppendTime)
    }

    #[must_use]
    pub fn with_transactional(self, on: bool) -> Attributes {
        self.with(Self::TRANSACTIONAL, on)
    }

    #[must_use]
    pub fn with_control(self, on: bool) -> Attributes {
        self.with(Self::CONTROL, on)
    }

    /// Marks the base timestamp field as the delete horizon.
    #[must_use]
    pub fn with_delete_horizon(self, on: bool) -> Attributes {
        self.with(Self::DELETE_HORIZON, on)
    }

    fn with(self, bit: i16, on: bool) -> Attributes {
        Attributes(if on { self.0 | bit } else { self.0 & !bit })
    }
}

impl std::fmt::Debug for Attributes {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "Attributes({:#09b})", self.0)
    }
}

/// The first 17 bytes of a batch of any format, enough to skip it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Prefix {
    /// Offset of the first record in format 2, and of the last one in formats 0 and 1.
    pub offset: i64,
    /// Size of the whole batch, including offset and length.
    pub size: usize,
    /// The message format: 0, 1 or 2.
    pub magic: i8,
}

impl Prefix {
    /// Parses the first [`PREFIX_LEN`] bytes.
    ///
    /// # Errors
    /// `Short`, `Magic`, or `Length` if the length is below the minimum of the format.
    pub fn parse(bytes: &[u8]) -> Result<Prefix, BatchError> {
        let Some(head) = bytes.first_chunk::<PREFIX_LEN>() else {
            return Err(BatchError::Short { wanted: PREFIX_LEN, left: bytes.len() });
        };
        let length = i32::from_be_bytes(field(head, LENGTH_AT));
        let magic = head[MAGIC_AT] as i8;
        // Formats 0 and 1: CRC, magic, attributes, (timestamp,) key length, value length.
        let least = match magic {
            0 => 14,
            1 => 22,
            2 => HEADER_LEN - LOG_OVERHEAD,
            _ => return Err(BatchError::Magic { magic }),
        };
        match usize::try_from(length) {
            Ok(after) if after >= least => Ok(Prefix {
                offset: i64::from_be_bytes(field(head, BASE_OFFSET_AT)),
                size: LOG_OVERHEAD + after,
                magic,
            }),
            _ => Err(BatchError::Length { length }),
        }
    }
}

/// The header of a batch of format 2. Only length and format are validated.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct BatchHeader {
    pub base_offset: i64,
    /// Number of bytes after this field.
    pub batch_length: i32,
    /// Epoch of the leader that appended the batch; -1 from producers.
    pub partition_leader_epoch: i32,
    pub magic: i8,
    /// CRC-32C of all bytes after this field.
    pub crc: u32,
    pub attributes: Attributes,
    /// Offset of the last record relative to the first one. Compaction does not change it.
    pub last_offset_delta: i32,
    /// Milliseconds; record timestamps are relative to it.
    pub base_timestamp: i64,
    /// Milliseconds; the largest record timestamp.
    pub max_timestamp: i64,
    /// -1 for none.
    pub producer_id: i64,
    /// -1 for none.
    pub producer_epoch: i16,
    /// Sequence of the first record; -1 for none.
    pub base_sequence: i32,
    pub record_count: i32,
}

impl BatchHeader {
    /// Parses the first [`HEADER_LEN`] bytes.
    ///
    /// # Errors
    /// `Short`, `Magic` for formats 0 and 1, `Length`.
    pub fn parse(bytes: &[u8]) -> Result<BatchHeader, BatchError> {
        let prefix = Prefix::parse(bytes)?;
        if prefix.magic != 2 {
            return Err(BatchError::Magic { magic: prefix.magic });
        }
        let Some(head) = bytes.first_chunk::<HEADER_LEN>() else {
            return Err(BatchError::Short { wanted: HEADER_LEN, left: bytes.len() });
        };
        Ok(BatchHeader {
            base_offset: prefix.offset,
            batch_length: i32::from_be_bytes(field(head, LENGTH_AT)),
            partition_leader_epoch: i32::from_be_bytes(field(head, LEADER_EPOCH_AT)),
            magic: prefix.magic,
            crc: u32::from_be_bytes(field(head, CRC_AT)),
            attributes: Attributes(i16::from_be_bytes(field(head, ATTRIBUTES_AT))),
            last_offset_delta: i32::from_be_bytes(field(head, LAST_OFFSET_DELTA_AT)),
            base_timestamp: i64::from_be_bytes(field(head, BASE_TIMESTAMP_AT)),
            max_timestamp: i64::from_be_bytes(field(head, MAX_TIMESTAMP_AT)),
            producer_id: i64::from_be_bytes(field(head, PRODUCER_ID_AT)),
            producer_epoch: i16::from_be_bytes(field(head, PRODUCER_EPOCH_AT)),
            base_sequence: i32::from_be_bytes(field(head, BASE_SEQUENCE_AT)),
            record_count: i32::from_be_bytes(field(head, RECORD_COUNT_AT)),
        })
    }

    pub fn to_bytes(&self) -> [u8; HEADER_LEN] {
        let mut out = [0; HEADER_LEN];
        put(&mut out, BASE_OFFSET_AT, self.base_offset.to_be_bytes());
        put(&mut out, LENGTH_AT, self.batch_length.to_be_bytes());
        put(&mut out, LEADER_EPOCH_AT, self.partition_leader_epoch.to_be_bytes());
        put(&mut out, MAGIC_AT, self.magic.to_be_bytes());
        put(&mut out, CRC_AT, self.crc.to_be_bytes());
        put(&mut out, ATTRIBUTES_AT, self.attributes.0.to_be_bytes());
        put(&mut out, LAST_OFFSET_DELTA_AT, self.last_offset_delta.to_be_bytes());
        put(&mut out, BASE_TIMESTAMP_AT, self.base_timestamp.to_be_bytes());
        put(&mut out, MAX_TIMESTAMP_AT, self.max_timestamp.to_be_bytes());
        put(&mut out, PRODUCER_ID_AT, self.producer_id.to_be_bytes());
        put(&mut out, PRODUCER_EPOCH_AT, self.producer_epoch.to_be_bytes());
        put(&mut out, BASE_SEQUENCE_AT, self.base_sequence.to_be_bytes());
        put(&mut out, RECORD_COUNT_AT, self.record_count.to_be_bytes());
        out
    }

    /// Size of the whole batch in bytes.
    pub fn size_in_bytes(&self) -> usize {
        LOG_OVERHEAD + self.batch_length.max(0) as usize
    }

    /// Offset of the last record, at most `i64::MAX`.
    pub fn last_offset(&self) -> i64 {
        self.base_offset.saturating_add(i64::from(self.last_offset_delta))
    }

    /// The checksum, if all replicas have the same one: compaction has not rewritten the batch.
    pub fn original_crc(&self) -> Option<u32> {
        let is_whole = self.record_count.checked_sub(1) == Some(self.last_offset_delta);
        (is_whole && !self.attributes.has_delete_horizon()).then_some(self.crc)
    }

    /// Sequence of the last record; -1 for none. Wraps from `i32::MAX` to 0, as in Kafka.
    pub fn last_sequence(&self) -> i32 {
        if self.base_sequence < 0 {
            return -1;
        }
        let sum = i64::from(self.base_sequence) + i64::from(self.last_offset_delta.max(0));
        (sum % (i64::from(i32::MAX) + 1)) as i32
    }

    pub fn is_control(&self) -> bool {
        self.attributes.control()
    }

    pub fn is_transactional(&self) -> bool {
        self.attributes.transactional()
    }

    /// True if an idempotent producer wrote the batch.
    pub fn has_producer_id(&self) -> bool {
        self.producer_id >= 0
    }

    /// # Errors
    /// `Codec` for an undefined id.
    pub fn codec(&self) -> Result<Codec, BatchError> {
        self.attributes.codec()
    }

    pub fn timestamp_type(&self) -> TimestampType {
        self.attributes.timestamp_type()
    }
}

fn field<const N: usize, const LEN: usize>(head: &[u8; LEN], at: usize) -> [u8; N] {
    let mut out = [0; N];
    out.copy_from_slice(&head[at..at + N]);
    out
}

pub(super) fn put<const N: usize>(out: &mut [u8; HEADER_LEN], at: usize, value: [u8; N]) {
    out[at..at + N].copy_from_slice(&value);
}

#[cfg(test)]
#[path = "header_tests.rs"]
mod tests;
