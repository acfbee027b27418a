//! Selects the committed batches of a fetch, and makes them fit for another log. Pure.
//!
//! A batch keeps its compressed records unless a broker would refuse them or change their
//! timestamps.

use std::collections::HashSet;
use std::ops::Range;

use bytes::Bytes;
use klog_base::Order as _;
use klog_record::layout::{ATTRIBUTES_AT, CRC_AT};
use klog_record::{
    AnyBatch, Batch, BatchBuilder, BatchError, BatchHeader, BatchOptions, BatchProducer,
    BuildError, Codec, HEADER_LEN, MAX_DECOMPRESSED_BYTES, ReadAnyError, Record, TimestampType,
    records, split_any,
};

/// Smaller batches are merged: a request takes only one batch per partition.
const SMALL_BYTES: usize = 4 << 10;
/// The size of merged batches, unless the topic's limit is lower.
pub(crate) const MERGED_BYTES: usize = 256 << 10;

/// The reason why a batch cannot be read or built again.
#[derive(Debug, thiserror::Error)]
pub enum BatchFault {
    #[error("the batch at offset {offset} is damaged")]
    Damaged { offset: i64, source: Box<BatchFault> },
    #[error(transparent)]
    Batch(#[from] BatchError),
    #[error(transparent)]
    Records(#[from] ReadAnyError),
    #[error(transparent)]
    Build(#[from] BuildError),
    #[error("the record at offset {offset} has a header whose name is not UTF-8")]
    HeaderName { offset: i64 },
}

impl BatchFault {
    fn at(self, offset: i64) -> BatchFault {
        BatchFault::Damaged { offset, source: Box::new(self) }
    }
}

/// The committed records from `position` on, and the offset behind everything that was read.
/// `aborted` has the first offset and the producer id of each aborted transaction.
///
/// # Errors
/// If a batch is damaged.
pub(crate) fn committed(
    bytes: Bytes,
    position: i64,
    mut aborted: Vec<(i64, i64)>,
) -> Result<(Vec<Batch>, i64), BatchFault> {
    aborted.order_by(|a, b| b.cmp(a));
    let mut aborting = HashSet::new();
    let (mut kept, mut next) = (Vec::new(), position);
    for batch in split_any(bytes) {
        let damaged = move |error| BatchFault::Batch(error).at(next);
        let batch = batch.map_err(damaged)?;
        batch.check_crc().map_err(damaged)?;
        let last = batch.last_offset();
        while let Some((_, producer)) = aborted.pop_if(|(first, _)| *first <= last) {
            aborting.insert(producer);
        }
        match batch {
            AnyBatch::V2(marker) if marker.header().is_control() => {
                if is_abort(&marker) {
                    aborting.remove(&marker.header().producer_id);
                }
            }
            AnyBatch::V2(batch) if is_void(batch.header(), &aborting) => {}
            _ if last < next => {}
            AnyBatch::V2(batch) if batch.header().base_offset >= next => kept.push(batch),
            partial_or_old => {
                kept.extend(
                    rebuilt(&partial_or_old, next..i64::MAX).map_err(|fault| fault.at(next))?,
                );
            }
        }
        next = next.max(last.saturating_add(1));
    }
    Ok((kept, next))
}

fn is_void(header: &BatchHeader, aborting: &HashSet<i64>) -> bool {
    header.record_count == 0
        || (header.is_transactional() && aborting.contains(&header.producer_id))
}

fn is_abort(marker: &Batch) -> bool {
    let key = records(marker, 1 << 20).ok().and_then(|mut all| all.next()?.ok()?.key);
    // The key has a version, then the type.
    key.is_some_and(|key| key.get(2..4) == Some(&[0, 0]))
}

/// The records before `end`.
///
/// # Errors
/// If a batch is damaged.
pub(crate) fn before(mut batches: Vec<Batch>, end: i64) -> Result<Vec<Batch>, BatchFault> {
    batches.retain(|batch| batch.header().base_offset < end);
    if let Some(last) = batches.pop_if(|last| last.header().last_offset() >= end) {
        batches.extend(rebuilt(&AnyBatch::V2(last), 0..end)?);
    }
    Ok(batches)
}

/// The records with these offsets, in batches of format 2.
fn rebuilt(batch: &AnyBatch, offsets: Range<i64>) -> Result<Vec<Batch>, BatchFault> {
    let codec = match batch {
        AnyBatch::V2(batch) => batch.header().codec()?,
        AnyBatch::Legacy(batch) => batch.codec()?,
    };
    let mut all: Vec<Record> = batch.records(MAX_DECOMPRESSED_BYTES)?.collect::<Result<_, _>>()?;
    all.retain(|record| offsets.contains(&record.offset));
    let build = |run: &[Record]| {
        let options = BatchOptions { codec, base_offset: run[0].offset, ..BatchOptions::default() };
        let mut builder = BatchBuilder::new(options);
        run.iter().try_for_each(|record| append(&mut builder, record))?;
        Ok(Batch::new(builder.build()?)?)
    };
    all.chunk_by(|a, b| a.offset.saturating_add(1) == b.offset).map(build).collect()
}

fn append(builder: &mut BatchBuilder, record: &Record) -> Result<(), BatchFault> {
    let headers = record.headers.iter().map(|header| (&*header.key, header.value.as_deref()));
    builder.append(record.timestamp, record.key.as_deref(), record.value.as_deref(), headers)?;
    Ok(())
}

/// The records of a batch.
///
/// # Errors
/// If the batch is damaged.
pub(crate) fn decode(batch: &Batch) -> Result<Vec<Record>, BatchFault> {
    let all = records(batch, MAX_DECOMPRESSED_BYTES).and_then(Iterator::collect);
    all.map_err(|error| BatchFault::Records(error.into()).at(batch.header().base_offset))
}

/// Makes batches that a producer may send, and splits those above `max_bytes`.
/// Reports the source's offsets of their records to `run`, as first offset and count.
///
/// # Errors
/// If a batch is damaged.
pub(crate) fn repack(
    batches: Vec<Batch>,
    max_bytes: usize,
    mut run: impl FnMut(i64, u32),
) -> Result<Vec<Batch>, BatchFault> {
    // Half of the limit leaves room for records that grow when they are compressed.
    let limit = MERGED_BYTES.min(max_bytes / 2);
    let mut out = Vec::new();
    let mut open: Option<(Codec, BatchBuilder)> = None;
    let close = |open: &mut Option<(Codec, BatchBuilder)>, out: &mut Vec<Batch>| {
        if let Some((_, builder)) = open.take() {
            out.push(Batch::new(builder.build()?)?);
        }
        Ok::<_, BatchFault>(())
    };
    let has_neighbours = batches.len() > 1;
    for batch in batches {
        let header = *batch.header();
        let is_small = has_neighbours && batch.size_in_bytes() < SMALL_BYTES;
        if is_sendable(&header) && !is_small && batch.size_in_bytes() <= max_bytes {
            close(&mut open, &mut out)?;
            run(header.base_offset, header.record_count.unsigned_abs());
            out.push(batch);
            continue;
        }
        let codec = header.codec()?;
        for record in decode(&batch)? {
            let headers = record.headers.iter().map(|it| (&*it.key, it.value.as_deref()));
            let (key, value) = (record.key.as_deref(), record.value.as_deref());
            let size = BatchBuilder::record_size_bound(key, value, headers);
            if open
                .as_ref()
                .is_some_and(|(of, it)| *of != codec || it.estimated_size() + size > limit)
            {
                close(&mut open, &mut out)?;
            }
            let new = || (codec, BatchBuilder::new(BatchOptions { codec, ..Default::default() }));
            append(&mut open.get_or_insert_with(new).1, &record)?;
            run(record.offset, 1);
        }
    }
    close(&mut open, &mut out)?;
    Ok(out)
}

/// Brokers refuse the gaps that compaction leaves, and ignore the time of another broker.
fn is_sendable(header: &BatchHeader) -> bool {
    header.record_count.checked_sub(1) == Some(header.last_offset_delta)
        && header.timestamp_type() == TimestampType::CreateTime
        && !header.attributes.has_delete_horizon()
}

/// The header that a batch gets from another producer, outside of any transaction.
pub(crate) fn header_of(
    batch: &Batch,
    producer: BatchProducer,
    base_offset: i64,
) -> [u8; HEADER_LEN] {
    let old = batch.header();
    let mut header = BatchHeader {
        base_offset,
        partition_leader_epoch: -1,
        attributes: old.attributes.with_transactional(false),
        producer_id: producer.id,
        producer_epoch: producer.epoch,
        base_sequence: producer.base_sequence,
        ..*old
    }
    .to_bytes();
    let crc = crc32c::crc32c_append(crc32c::crc32c(&header[ATTRIBUTES_AT..]), &batch.payload());
    header[CRC_AT..ATTRIBUTES_AT].copy_from_slice(&crc.to_be_bytes());
    header
}

#[cfg(test)]
mod tests {
    use klog_record::{FilterOptions, FilteredBatch, filter_records};

    use super::*;

    fn batch(base_offset: i64, count: i64, codec: Codec) -> Batch {
        let options = BatchOptions { codec, base_offset, ..BatchOptions::default() };
        let mut builder = BatchBuilder::new(options);
        for offset in base_offset..base_offset + count {
            builder.append(offset, None, Some(offset.to_string().as_bytes()), []).unwrap();
        }
        Batch::new(builder.build().unwrap()).unwrap()
    }

    #[test]
    fn batch_is_cut_at_the_position() {
        let (kept, next) = committed(batch(10, 4, Codec::Lz4).bytes().clone(), 12, vec![]).unwrap();
        let offsets: Vec<i64> = decode(&kept[0]).unwrap().iter().map(|it| it.offset).collect();
        assert_eq!((offsets, next), (vec![12, 13], 14));
    }

    #[test]
    fn gaps_of_compaction_are_closed_and_reported() {
        let options = FilterOptions { delete_horizon: 0, keep_empty: false };
        let kept =
            filter_records(&batch(10, 4, Codec::Zstd), 1 << 20, options, |it| it.offset != 11);
        let Ok(FilteredBatch::Rewritten(bytes)) = kept else { panic!("{kept:?}") };
        let mut runs = Vec::new();
        let sent =
            repack(vec![Batch::new(bytes).unwrap()], 1 << 20, |at, _| runs.push(at)).unwrap();
        assert_eq!(runs, [10, 12, 13]);
        assert!(is_sendable(sent[0].header()));
        assert_eq!(sent[0].header().codec().unwrap(), Codec::Zstd);
    }
}
