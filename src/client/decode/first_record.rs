//! Finds the first record at or after an offset in fetched batches.

use bytes::Bytes;

use super::super::config::ConsumerConfig;
use super::super::error::ConsumeError;
use super::super::record::ConsumedRecord;
use super::completed_fetch::CompletedFetch;
use klog_base::TopicPartition;

#[derive(Debug)]
pub(crate) enum FirstRecordResult {
    Record(ConsumedRecord),
    /// No record before this offset, only markers and gaps.
    NoneBefore(i64),
}

/// Searches the batches of one fetch.
///
/// # Errors
/// `Corrupt`.
pub(crate) fn first_record(
    key: &TopicPartition,
    batches: Bytes,
    from: i64,
    config: &ConsumerConfig,
) -> Result<FirstRecordResult, ConsumeError> {
    let (mut position, mut found) = (from, Vec::new());
    CompletedFetch::new(batches, Vec::new()).read(key, &mut position, 1, config, &mut found)?;
    Ok(found.pop().map_or(FirstRecordResult::NoneBefore(position), FirstRecordResult::Record))
}
