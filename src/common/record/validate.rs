//! Validates a produced batch before it is appended to the log.

use klog_base::{ErrorCode, Millis};

use super::batch::Batch;
use super::codec::{Codec, DecompressError, decompress};
use super::error::BatchError;
use super::header::{BatchHeader, TimestampType};
use super::layout::HEADER_LEN;
use super::raw_record::{RecordFault, next_record};
use super::rejected::{RejectReason, RejectedRecords};

/// A missing timestamp, which is always accepted.
const NO_TIMESTAMP: i64 = -1;
/// A larger scratch buffer is freed after use.
const SCRATCH_KEPT_BYTES: usize = 4 << 20;

/// Limits of a topic.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Limits {
    /// The current time.
    pub now: Millis,
    /// `message.timestamp.type`; with LogAppendTime, the producer's timestamps are ignored.
    pub timestamp_type: TimestampType,
    /// `message.timestamp.before.max.ms`: maximum age of a timestamp.
    pub timestamp_before_max_ms: i64,
    /// `message.timestamp.after.max.ms`: how far a timestamp may lie in the future.
    pub timestamp_after_max_ms: i64,
    /// `max.message.bytes`: maximum size of a batch as sent.
    pub max_message_bytes: usize,
    /// Maximum decompressed size of all records. Kafka has no such limit.
    pub max_decompressed_bytes: usize,
    /// `max.decompressed.message.bytes`: maximum decompressed size of a record in a compressed
    /// batch.
    pub max_record_bytes: usize,
    /// Every record needs a key, because `cleanup.policy` is `compact`.
    pub require_keys: bool,
}

impl Default for Limits {
    /// Kafka's defaults for a topic, and 100 MiB of decompressed records: Kafka's default for the
    /// largest request.
    fn default() -> Limits {
        Limits {
            now: Millis(0),
            timestamp_type: TimestampType::CreateTime,
            timestamp_before_max_ms: i64::MAX,
            timestamp_after_max_ms: 3_600_000,
            max_message_bytes: 1_048_588,
            max_decompressed_bytes: 100 << 20,
            max_record_bytes: 2_147_483_639,
            require_keys: false,
        }
    }
}

/// A buffer for decompressed records, to be reused for many batches.
#[derive(Default, Debug)]
pub struct Scratch {
    records: Vec<u8>,
}

impl Scratch {
    pub fn new() -> Scratch {
        Scratch::default()
    }
}

/// Results of a successful validation.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Checked {
    /// The largest record timestamp; -1 if no record has one. The header's value may be wrong, and
    /// [`Stamp`](super::Stamp) corrects it.
    pub max_timestamp: Millis,
    /// Decompressed size of the records.
    pub decompressed_bytes: usize,
}

#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum InvalidBatch {
    /// An error in the frame: CRC or codec.
    #[error(transparent)]
    Frame(#[from] BatchError),
    #[error("a batch of {size} bytes; max.message.bytes allows {max}")]
    TooLarge {
        size: usize,
        /// `max.message.bytes`
        max: usize,
    },
    /// Damaged compressed data, or larger than the limit.
    #[error(transparent)]
    Decompress(#[from] DecompressError),
    /// Producers must use base offset 0.
    #[error("base offset {base_offset}, expected 0")]
    BaseOffset { base_offset: i64 },
    /// The record count contradicts the last offset, or there are no records.
    #[error("{count} records up to offset delta {last_offset_delta}")]
    Count { count: i32, last_offset_delta: i32 },
    /// Only brokers write control batches.
    #[error("producers may not write control batches")]
    Control,
    /// Only brokers use LogAppendTime.
    #[error("producers may not use the timestamp type LogAppendTime")]
    TimestampType,
    /// An idempotent producer needs a sequence.
    #[error("invalid sequence {base_sequence} of producer {producer_id}")]
    Sequence { producer_id: i64, base_sequence: i32 },
    #[error("transactional batch without a producer id")]
    TransactionalWithoutProducer,
    #[error("record {index}: {fault}")]
    Record {
        /// Index in the batch, from 0.
        index: i32,
        fault: RecordFault,
    },
    /// Bytes after the last record.
    #[error("{extra} bytes follow the last record")]
    Trailing { extra: usize },
    /// The topic rejects some of the records.
    #[error("{0}")]
    Records(RejectedRecords),
}

impl InvalidBatch {
    pub fn code(&self) -> ErrorCode {
        match self {
            Self::Frame(error) => error.code(),
            Self::TooLarge { .. } | Self::Decompress(DecompressError::TooLarge { .. }) => {
                ErrorCode::MessageTooLarge
            }
            Self::Records(refused) if refused.by_time() => ErrorCode::InvalidTimestamp,
            Self::Decompress(DecompressError::Corrupt { .. })
            | Self::BaseOffset { .. }
            | Self::Count { .. }
            | Self::Control
            | Self::Sequence { .. }
            | Self::TransactionalWithoutProducer
            | Self::Record { .. }
            | Self::Trailing { .. }
            | Self::Records(_) => ErrorCode::InvalidRecord,
            Self::TimestampType => ErrorCode::InvalidTimestamp,
        }
    }

    /// Index and error message of each invalid record, for Produce v8 and later. Empty if the whole
    /// batch is invalid.
    pub fn records(&self) -> Vec<(i32, String)> {
        match self {
            Self::Record { index, fault } => vec![(*index, fault.to_string())],
            Self::Records(refused) => {
                refused.named().iter().map(|(index, why)| (*index, why.to_string())).collect()
            }
            Self::Frame(_)
            | Self::TooLarge { .. }
            | Self::Decompress(_)
            | Self::BaseOffset { .. }
            | Self::Count { .. }
            | Self::Control
            | Self::TimestampType
            | Self::Sequence { .. }
            | Self::TransactionalWithoutProducer
            | Self::Trailing { .. } => Vec::new(),
        }
    }
}

/// Validates size, CRC, header and all records of a produced batch.
///
/// Decompresses into `scratch`, at most [`Limits::max_decompressed_bytes`], and allocates nothing
/// per record. Does not check the base offset, because stored batches must pass too. The log checks
/// producer id and sequence.
///
/// # Errors
/// The first error in the batch, or all records that the topic rejects.
pub fn validate_produced(
    batch: &Batch,
    limits: &Limits,
    scratch: &mut Scratch,
) -> Result<Checked, InvalidBatch> {
    if batch.size_in_bytes() > limits.max_message_bytes {
        let (size, max) = (batch.size_in_bytes(), limits.max_message_bytes);
        return Err(InvalidBatch::TooLarge { size, max });
    }
    batch.check_crc()?;
    check_header(batch.header())?;
    let payload = &batch.bytes()[HEADER_LEN..];
    match batch.header().codec()? {
        Codec::None => {
            let any_size = Limits { max_record_bytes: usize::MAX, ..*limits };
            check_records(payload, batch.header(), &any_size)
        }
        codec => {
            let cap = limits.max_decompressed_bytes;
            let checked = decompress(codec, payload, cap, &mut scratch.records)
                .map_err(InvalidBatch::from)
                .and_then(|()| check_records(&scratch.records, batch.header(), limits));
            if scratch.records.capacity() > SCRATCH_KEPT_BYTES {
                scratch.records = Vec::new();
            }
            checked
        }
    }
}

fn check_header(header: &BatchHeader) -> Result<(), InvalidBatch> {
    let (count, last_offset_delta) = (header.record_count, header.last_offset_delta);
    if count < 1 || last_offset_delta != count - 1 {
        return Err(InvalidBatch::Count { count, last_offset_delta });
    }
    if header.is_control() {
        return Err(InvalidBatch::Control);
    }
    if header.timestamp_type() == TimestampType::LogAppendTime {
        return Err(InvalidBatch::TimestampType);
    }
    if header.has_producer_id() && header.base_sequence < 0 {
        let (producer_id, base_sequence) = (header.producer_id, header.base_sequence);
        return Err(InvalidBatch::Sequence { producer_id, base_sequence });
    }
    if header.is_transactional() && !header.has_producer_id() {
        return Err(InvalidBatch::TransactionalWithoutProducer);
    }
    Ok(())
}

fn check_records(
    records: &[u8],
    header: &BatchHeader,
    limits: &Limits,
) -> Result<Checked, InvalidBatch> {
    let window = Window::of(limits);
    let mut refused = RejectedRecords::default();
    let mut max_timestamp = NO_TIMESTAMP;
    let mut at = 0;
    for index in 0..header.record_count {
        let wrong = |fault| InvalidBatch::Record { index, fault };
        let begin = at;
        let record = next_record(records, &mut at).map_err(wrong)?;
        if record.offset_delta != index {
            let found = record.offset_delta;
            return Err(wrong(RecordFault::OffsetDelta { found, expected: index }));
        }
        let (timestamp, is_beyond_64_bits) =
            header.base_timestamp.overflowing_add(record.timestamp_delta);
        // Few records are this large; all others cost one comparison.
        let is_large = at - begin > limits.max_record_bytes;
        let size = if is_large { length_of(&records[begin..at]) } else { 0 };
        if size > limits.max_record_bytes {
            let max = limits.max_record_bytes;
            refused.add(index, RejectReason::TooLarge { size, max });
        } else if limits.require_keys && record.key.is_none() {
            refused.add(index, RejectReason::NoKey);
        } else if is_beyond_64_bits || !window.has(timestamp) {
            refused.add(index, window.refusal(timestamp));
        }
        max_timestamp = max_timestamp.max(timestamp);
    }
    if at != records.len() {
        return Err(InvalidBatch::Trailing { extra: records.len() - at });
    }
    if !refused.is_empty() {
        return Err(InvalidBatch::Records(refused));
    }
    Ok(Checked { max_timestamp: Millis(max_timestamp), decompressed_bytes: records.len() })
}

/// The record's length without its length field.
fn length_of(record: &[u8]) -> usize {
    let continued = record.iter().take_while(|byte| **byte & 0x80 != 0).count();
    record.len().saturating_sub(continued + 1)
}

/// The accepted timestamps.
struct Window {
    earliest: i64,
    latest: i64,
}

impl Window {
    fn of(limits: &Limits) -> Window {
        match limits.timestamp_type {
            TimestampType::LogAppendTime => Window { earliest: i64::MIN, latest: i64::MAX },
            TimestampType::CreateTime => Window {
                earliest: limits.now.0.saturating_sub(limits.timestamp_before_max_ms),
                latest: limits.now.0.saturating_add(limits.timestamp_after_max_ms),
            },
        }
    }

    fn has(&self, timestamp: i64) -> bool {
        (self.earliest..=self.latest).contains(&timestamp) || timestamp == NO_TIMESTAMP
    }

    fn refusal(&self, timestamp: i64) -> RejectReason {
        let Window { earliest, latest } = *self;
        RejectReason::Timestamp { timestamp, earliest, latest }
    }
}

#[cfg(test)]
#[path = "validate_tests.rs"]
mod tests;
