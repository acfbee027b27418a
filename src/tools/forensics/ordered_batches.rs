//! Visits the batches of a segment that are in order, and replays them into the producer state.

use std::io;
use std::path::Path;
use std::sync::Arc;

use super::offset_order::{OrderedScan, Placement, SegmentBounds};
use super::salvage_scan::{SalvageScan, ScanItem};
use klog_log::{
    FileBatch, HeaderScan, ProducerStates, ReadError, StorageError, TxnIndexEntry, TxnMarker,
};
use klog_os::{DiskFile, FileSlice};
use klog_record::{Batch, BatchHeader};

/// Calls `visit` with every batch of format 2, in offset order. If `is_sound`, the checksums of the
/// segment were verified before, and only headers are read.
pub(crate) fn for_each_ordered_batch(
    path: &Path,
    file: &Arc<dyn DiskFile>,
    bounds: SegmentBounds,
    is_sound: bool,
    mut visit: impl FnMut(&FileBatch, &BatchHeader) -> io::Result<()>,
) -> Result<(), StorageError> {
    let read = |error| StorageError::at("read", path)(error);
    let size = file.len().map_err(StorageError::at("stat", path))?;
    if is_sound {
        let mut scan = HeaderScan::new(file.clone(), path, 0, size);
        loop {
            match scan.next() {
                Ok(Some(found)) => {
                    if let Some(header) = &found.header {
                        visit(&found, header).map_err(read)?;
                    }
                }
                Err(ReadError::Storage(error)) => return Err(error),
                // A broker appends to this file.
                Ok(None) | Err(_) => return Ok(()),
            }
        }
    }
    let mut ordered = OrderedScan::new(SalvageScan::new(&**file, 0, size, bounds.base), bounds);
    while let Some((item, order)) = ordered.next().map_err(read)? {
        if let (ScanItem::Batch(scanned), Placement::InOrder) = (item, order)
            && let Some(header) = &scanned.found.header
        {
            visit(&scanned.found, header).map_err(read)?;
        }
    }
    Ok(())
}

/// Applies a batch to the producer state. Returns the transaction that an abort marker ends.
pub(crate) fn note(
    producers: &mut ProducerStates,
    file: &Arc<dyn DiskFile>,
    found: &FileBatch,
    header: &BatchHeader,
) -> io::Result<Option<TxnIndexEntry>> {
    if !header.is_control() {
        producers.note(header, header.base_offset, header.max_timestamp);
        return Ok(None);
    }
    if !header.has_producer_id() {
        return Ok(None);
    }
    let (position, len) = (found.position, found.size);
    let bytes = FileSlice { file: file.clone(), position, len }.read()?;
    let ended = Batch::new(bytes).and_then(|batch| TxnMarker::read(&batch)).ok().flatten();
    Ok(ended.and_then(|ended| producers.complete_txn(&ended)))
}
