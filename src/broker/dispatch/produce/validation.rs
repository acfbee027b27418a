//! Validates batches and converts them to their topic's codec.

use std::cell::RefCell;

use bytes::Bytes;

use super::LIGHT_BYTES;
use super::error::ProduceError;
use klog_base::{ErrorCode, Millis};
use klog_config::{CompressionType, TopicConfig};
use klog_record::{
    Batch, BatchError, Checked, Codec, DecompressError, InvalidBatch, Limits, Scratch,
    TimestampType, recompress, validate_produced,
};

/// The expected compression ratio. A batch that decompresses to more goes to the pool, unless it
/// stays below [`SMALL_BATCH`].
const EXPECTED_RATIO: usize = 16;
const SMALL_BATCH: usize = 16 << 10;
/// The cost of compressing, relative to decompressing.
const COMPRESSION_COST: usize = 16;
/// The limit for decompressing a batch.
const MAX_DECOMPRESSED_BYTES: usize = 100 << 20;

/// Validates a batch and converts it to the topic's codec. Subtracts the cost from `effort`.
pub(crate) fn validate(
    batch: Batch,
    config: &TopicConfig,
    now: Millis,
    effort: &mut usize,
) -> Result<(Batch, Checked), ProduceError> {
    let base_offset = batch.header().base_offset;
    if base_offset != 0 {
        return Err(InvalidBatch::BaseOffset { base_offset }.into());
    }
    thread_local! { static SCRATCH: RefCell<Scratch> = RefCell::new(Scratch::new()); }
    let limits = limits(config, now);
    // Normal records rarely exceed this ratio. Others go to the pool, where a flood of them
    // occupies few threads.
    let expected = batch.size_in_bytes().saturating_mul(EXPECTED_RATIO).max(SMALL_BATCH);
    let here = if *effort > LIGHT_BYTES { MAX_DECOMPRESSED_BYTES } else { expected.min(*effort) };
    let allowed = Limits { max_decompressed_bytes: here, ..limits };
    let check = |batch: &Batch, limits: &Limits| {
        SCRATCH.with_borrow_mut(|scratch| validate_produced(batch, limits, scratch))
    };
    let checked = match check(&batch, &allowed) {
        Err(InvalidBatch::Decompress(DecompressError::TooLarge { .. }))
            if here < MAX_DECOMPRESSED_BYTES =>
        {
            return Err(ProduceError::TooHeavy);
        }
        checked => checked?,
    };
    let wanted = wanted_codec(config, &batch)?;
    let factor = match (&wanted, batch.header().codec()?) {
        (Some(_), _) => COMPRESSION_COST,
        // Without compression, checking the bytes costs less than switching threads.
        (None, Codec::None) => 0,
        (None, _) => 1,
    };
    *effort = effort
        .checked_sub(checked.decompressed_bytes.saturating_mul(factor))
        .ok_or(ProduceError::TooHeavy)?;
    let Some((codec, level)) = wanted else { return Ok((batch, checked)) };
    let batch = recompress(&batch, codec, level, MAX_DECOMPRESSED_BYTES)?;
    // The size limit applies to the stored batch, which has a new size.
    let checked = check(&batch, &limits)?;
    Ok((batch, checked))
}

/// Parses the entry's batch. There must be exactly one.
pub(crate) fn one_batch(bytes: Bytes) -> Result<Batch, ProduceError> {
    if bytes.is_empty() {
        return Err(ProduceError::Message(
            ErrorCode::InvalidRecord,
            "the request has no record batch for this partition".into(),
        ));
    }
    Batch::new(bytes).map_err(|error| match error {
        BatchError::Trailing { extra } => ProduceError::Message(
            ErrorCode::InvalidRecord,
            format!("{extra} bytes follow the batch; a request may have one batch per partition"),
        ),
        other => other.into(),
    })
}

fn limits(config: &TopicConfig, now: Millis) -> Limits {
    let timestamp_type = if config.log_append_time {
        TimestampType::LogAppendTime
    } else {
        TimestampType::CreateTime
    };
    Limits {
        now,
        timestamp_type,
        timestamp_before_max_ms: config.timestamp_before_max_ms,
        timestamp_after_max_ms: config.timestamp_after_max_ms,
        max_message_bytes: config.max_message_bytes as usize,
        max_decompressed_bytes: MAX_DECOMPRESSED_BYTES,
        max_record_bytes: config.max_record_bytes as usize,
        require_keys: config.compact,
    }
}

/// The topic's codec and level, if the batch has another codec.
fn wanted_codec(
    config: &TopicConfig,
    batch: &Batch,
) -> Result<Option<(Codec, Option<i32>)>, BatchError> {
    let (codec, level) = match config.compression {
        CompressionType::Producer => return Ok(None),
        CompressionType::Uncompressed => (Codec::None, None),
        CompressionType::Gzip => {
            (Codec::Gzip, (config.gzip_level > 0).then_some(config.gzip_level))
        }
        CompressionType::Snappy => (Codec::Snappy, None),
        CompressionType::Lz4 => (Codec::Lz4, None),
        CompressionType::Zstd => (Codec::Zstd, Some(config.zstd_level)),
    };
    Ok((batch.header().codec()? != codec).then_some((codec, level)))
}
