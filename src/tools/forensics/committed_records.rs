//! Reads the records that a read_committed consumer would see, and skips damaged batches.

use std::ops::ControlFlow;

use bytes::Bytes;

use super::salvage_scan::{ScanItem, ScannedBatch};
use super::segment_reader::{SegmentFile, SegmentReader, Segments, StopAt};
use super::txn_outcomes::{BatchVisibility, TxnOutcomes};
use klog_log::StorageError;
use klog_os::Disk;
use klog_record::{MAX_DECOMPRESSED_BYTES, Record};

/// Calls `note` with every visible record. Returns false if any batch was damaged.
pub(crate) fn for_each_committed_record(
    disk: &dyn Disk,
    segments: Segments,
    outcomes: &TxnOutcomes,
    mut note: impl FnMut(Record),
) -> Result<bool, StorageError> {
    let mut is_whole = true;
    let mut reader = SegmentReader::new(disk, segments);
    reader.for_each(i64::MIN, i64::MAX, |segment, item| {
        match item {
            ScanItem::Batch(scanned) if scanned.crc.is_ok() => {
                if is_read(scanned, outcomes) {
                    let read = records(segment, scanned)
                        .map_err(StorageError::at("read", segment.path))?;
                    read.into_iter().for_each(&mut note);
                }
            }
            ScanItem::Batch(_) | ScanItem::Gap(_) => is_whole = false,
        }
        Ok::<_, StorageError>(ControlFlow::<StopAt>::Continue(()))
    })?;
    Ok(is_whole)
}

fn is_read(scanned: &ScannedBatch, outcomes: &TxnOutcomes) -> bool {
    let header = scanned.found.header.as_ref();
    header.is_none_or(|it| !it.is_control() && outcomes.of(it) == BatchVisibility::Visible)
}

fn records(segment: SegmentFile<'_>, scanned: &ScannedBatch) -> std::io::Result<Vec<Record>> {
    let batch = scanned.batch(&**segment.file)?;
    let Ok(records) = batch.records(MAX_DECOMPRESSED_BYTES) else { return Ok(Vec::new()) };
    Ok(records.map_while(Result::ok).map(owned).collect())
}

/// Copies key and value, so that the record does not keep its whole batch in memory.
fn owned(record: Record) -> Record {
    let own = |part: Option<Bytes>| part.map(|part| Bytes::copy_from_slice(&part));
    Record { key: own(record.key), value: own(record.value), ..record }
}
