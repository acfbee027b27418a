//! Splits a batch that exceeds `max.message.bytes` into two (KIP-126).

use super::super::config::ProducerConfig;
use super::queue::{Batch, codec};
use klog_record::{BatchBuilder, BatchOptions, records, split_batches};

/// Returns two batches with half of the records each; `None` for a single record.
///
/// Both report to the same outcome and keep the batch's number. The second half keeps the buffer
/// reservation.
pub(super) fn split_in_half(batch: &Batch, config: &ProducerConfig) -> Option<(Batch, Batch)> {
    let half = batch.count / 2;
    if half == 0 {
        return None;
    }
    let first = part(batch, 0, half, config)?;
    let second = part(batch, half, batch.count - half, config)?;
    Some((Batch { reserved: 0, ..first }, second))
}

fn part(whole: &Batch, skip: u32, count: u32, config: &ProducerConfig) -> Option<Batch> {
    let parsed = split_batches(whole.bytes.clone()).next()?.ok()?;
    let (codec, level) = codec(config.compression);
    let transactional = config.transactional_id.is_some();
    let options = BatchOptions { codec, level, transactional, ..BatchOptions::default() };
    let mut builder = BatchBuilder::new(options);
    // No size limit: klog compressed this batch itself.
    let ours = records(&parsed, i32::MAX as usize).ok()?;
    for record in ours.skip(skip as usize).take(count as usize) {
        let record = record.ok()?;
        let headers = record.headers.iter().map(|h| (h.key.as_ref(), h.value.as_deref()));
        let (key, value) = (record.key.as_deref(), record.value.as_deref());
        builder.append(record.timestamp, key, value, headers).ok()?;
    }
    Some(Batch {
        bytes: builder.build().ok()?,
        count,
        outcome: whole.outcome.clone(),
        first: whole.first + skip,
        opened_at: whole.opened_at,
        number: whole.number,
        reserved: whole.reserved,
        attempts: whole.attempts,
        unbuilt: None,
    })
}
