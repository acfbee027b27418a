//! Removes records from a batch for compaction. Offsets, sequences and producer do not change.

use bytes::Bytes;

use super::batch::Batch;
use super::builder::{BuildError, put_header, put_record};
use super::codec::{Codec, compress};
use super::header::TimestampType;
use super::layout::{HEADER_LEN, LOG_OVERHEAD};
use super::records::{ReadRecordsError, Record, records};

#[derive(Clone, PartialEq, Eq, Debug)]
pub enum FilteredBatch {
    /// All records are kept, so the original bytes can be used.
    Unchanged,
    /// The new batch, possibly without records.
    Rewritten(Bytes),
    /// No record is left, and the empty batch is not needed.
    Removed,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct FilterOptions {
    /// Time in ms after which tombstones may be removed. Written into a batch with tombstones that
    /// has no such time yet (KIP-534).
    pub delete_horizon: i64,
    /// Keep the header of a batch without records: it holds the last offset, and the producer's
    /// last sequence.
    pub keep_empty: bool,
}

#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum FilterError {
    #[error(transparent)]
    Read(#[from] ReadRecordsError),
    #[error(transparent)]
    Build(#[from] BuildError),
}

/// Keeps the records for which `keep` returns true. `cap` limits the decompressed size in bytes.
pub fn filter_records(
    batch: &Batch,
    cap: usize,
    retention: FilterOptions,
    mut keep: impl FnMut(&Record) -> bool,
) -> Result<FilteredBatch, FilterError> {
    let header = batch.header();
    let (mut kept, mut tombstones) = (Vec::new(), false);
    for record in records(batch, cap)? {
        let record = record?;
        if keep(&record) {
            tombstones |= record.value.is_none();
            kept.push(record);
        }
    }
    if kept.is_empty() {
        return Ok(match (retention.keep_empty, header.record_count) {
            (false, _) => FilteredBatch::Removed,
            (true, 0) => FilteredBatch::Unchanged,
            (true, _) => FilteredBatch::Rewritten(without_records(batch)),
        });
    }
    let dates = tombstones && !header.attributes.has_delete_horizon();
    if kept.len() == header.record_count as usize && !dates {
        return Ok(FilteredBatch::Unchanged);
    }
    let horizon = dates.then_some(retention.delete_horizon);
    Ok(FilteredBatch::Rewritten(rebuild(batch, &kept, horizon)?))
}

/// Writes the time in ms after which a transaction marker may be removed (KIP-534).
pub fn set_delete_horizon(
    batch: &Batch,
    delete_horizon: i64,
    cap: usize,
) -> Result<Bytes, FilterError> {
    let kept: Vec<Record> = records(batch, cap)?.collect::<Result<_, _>>()?;
    Ok(rebuild(batch, &kept, Some(delete_horizon))?)
}

/// Removes all records. The remaining header holds the last offset, and the producer's epoch and
/// sequence.
pub fn without_records(batch: &Batch) -> Bytes {
    let mut header = *batch.header();
    header.batch_length = (HEADER_LEN - LOG_OVERHEAD) as i32;
    header.attributes = header.attributes.with_codec(Codec::None).with_delete_horizon(false);
    header.base_timestamp = header.max_timestamp;
    header.record_count = 0;
    let mut out = vec![0; HEADER_LEN];
    put_header(&mut out, &header);
    out.into()
}

fn rebuild(batch: &Batch, kept: &[Record], horizon: Option<i64>) -> Result<Bytes, BuildError> {
    let mut header = *batch.header();
    if let Some(horizon) = horizon {
        header.base_timestamp = horizon;
        header.attributes = header.attributes.with_delete_horizon(true);
    }
    let mut out = vec![0; HEADER_LEN];
    for record in kept {
        let (timestamp, base) = (record.timestamp, header.base_timestamp);
        let delta = timestamp.checked_sub(base).ok_or(BuildError::Timestamp { timestamp, base })?;
        let deltas = (delta, (record.offset - header.base_offset) as i32);
        let headers = record.headers.iter().map(|header| (&*header.key, header.value.as_deref()));
        put_record(&mut out, deltas, record.key.as_deref(), record.value.as_deref(), headers)?;
    }
    let codec = header.codec().unwrap_or(Codec::None);
    if codec != Codec::None {
        let mut compressed = vec![0; HEADER_LEN];
        compress(codec, None, &out[HEADER_LEN..], &mut compressed)?;
        out = compressed;
    }
    header.batch_length = i32::try_from(out.len() - LOG_OVERHEAD).map_err(|_| BuildError::Full)?;
    header.record_count = i32::try_from(kept.len()).map_err(|_| BuildError::Full)?;
    if header.timestamp_type() == TimestampType::CreateTime {
        header.max_timestamp = kept.iter().map(|record| record.timestamp).max().unwrap_or(-1);
    }
    put_header(&mut out, &header);
    Ok(out.into())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{BatchBuilder, BatchOptions};

    fn batch(codec: Codec) -> Batch {
        let options = BatchOptions { codec, base_offset: 70, ..BatchOptions::default() };
        let mut builder = BatchBuilder::new(options);
        builder.append(5000, Some(b"a"), Some(b"1"), []).unwrap();
        builder.append(7000, Some(b"b"), None, [(&b"h"[..], None)]).unwrap();
        builder.append(4000, Some(b"c"), Some(b"3"), []).unwrap();
        Batch::new(builder.build().unwrap()).unwrap()
    }

    const KEEP_EMPTY: FilterOptions = FilterOptions { delete_horizon: 99_000, keep_empty: true };

    #[test]
    fn kept_records_do_not_change_and_tombstones_get_a_horizon() {
        for codec in [Codec::None, Codec::Gzip, Codec::Snappy, Codec::Lz4, Codec::Zstd] {
            let batch = batch(codec);
            let before: Vec<Record> =
                records(&batch, 1 << 20).unwrap().map(Result::unwrap).skip(1).collect();
            let kept =
                filter_records(&batch, 1 << 20, KEEP_EMPTY, |record| record.offset > 70).unwrap();
            let FilteredBatch::Rewritten(bytes) = kept else { panic!("{kept:?}") };
            let after = Batch::new(bytes).unwrap();
            after.check_crc().unwrap();
            let header = after.header();
            assert_eq!((header.base_offset, header.last_offset()), (70, 72));
            assert_eq!((header.codec().unwrap(), header.record_count), (codec, 2));
            assert!(header.attributes.has_delete_horizon());
            assert_eq!((header.base_timestamp, header.max_timestamp), (99_000, 7000));
            let found: Vec<Record> =
                records(&after, 1 << 20).unwrap().map(Result::unwrap).collect();
            assert_eq!(found, before);
            // A delete horizon is written only once.
            assert_eq!(
                filter_records(&after, 1 << 20, KEEP_EMPTY, |_| true).unwrap(),
                FilteredBatch::Unchanged
            );
        }
    }

    #[test]
    fn batch_without_records_is_kept_or_removed() {
        let batch = batch(Codec::Zstd);
        let FilteredBatch::Rewritten(bytes) =
            filter_records(&batch, 1 << 20, KEEP_EMPTY, |_| false).unwrap()
        else {
            panic!()
        };
        let empty = Batch::new(bytes).unwrap();
        empty.check_crc().unwrap();
        assert_eq!((empty.header().last_offset(), empty.header().record_count), (72, 0));
        assert_eq!(records(&empty, 1).unwrap().count(), 0);
        assert_eq!(
            filter_records(&empty, 1, KEEP_EMPTY, |_| true).unwrap(),
            FilteredBatch::Unchanged
        );
        let gone = FilterOptions { keep_empty: false, ..KEEP_EMPTY };
        assert_eq!(filter_records(&empty, 1, gone, |_| true).unwrap(), FilteredBatch::Removed);
    }
}
