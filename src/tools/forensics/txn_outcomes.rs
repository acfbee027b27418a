//! Outcomes of transactions according to the markers in the log, to select the records that a
//! read_committed consumer sees.
//!
//! The `.txnindex` is not used: it has no checksum, and one lost entry would show aborted records.

use std::collections::hash_map::Entry;
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::ops::ControlFlow;

use bytes::Bytes;

use super::file_kind::FileKind;
use super::read_ahead::ReadAheadOptions;
use super::salvage_scan::{ScanItem, ScannedBatch};
use super::segment_reader::{SegmentFile, SegmentReader, Segments, StopAt};
use klog_log::{SnapshotEntry, StorageError, TxnMarker, snapshot_entries};
use klog_os::Disk;
use klog_record::{AnyBatch, BatchHeader};

/// The outcomes of one partition's transactions. Batches must be added in offset order.
#[derive(Clone, Debug, Default)]
pub struct TxnOutcomes {
    /// First offset of each producer's open transaction.
    open: HashMap<i64, i64>,
    /// The same transactions as (first offset, producer id).
    in_order: BTreeSet<(i64, i64)>,
    /// For each producer: marker offset and first offset of its aborted transactions.
    aborted: HashMap<i64, BTreeMap<i64, i64>>,
}

/// What a read_committed consumer does with a batch.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum BatchVisibility {
    /// Delivered: not transactional, or committed.
    Visible,
    /// Skipped: the transaction was aborted.
    Aborted,
    /// Not delivered yet: at or after the first offset of an open transaction.
    Undecided,
}

impl TxnOutcomes {
    /// Adds a data batch.
    pub fn note(&mut self, header: &BatchHeader) {
        if header.is_transactional() && !header.is_control() {
            let (id, at) = (header.producer_id, header.base_offset);
            if let Entry::Vacant(none) = self.open.entry(id) {
                none.insert(at);
                self.in_order.insert((at, id));
            }
        }
    }

    /// Adds the transactions that a producer snapshot lists as open.
    pub fn begin_with(&mut self, snapshot: &[SnapshotEntry]) {
        for entry in snapshot.iter().filter(|entry| entry.transaction_start >= 0) {
            let (id, at) = (entry.producer_id, entry.transaction_start);
            if self.open.insert(id, at).is_none() {
                self.in_order.insert((at, id));
            }
        }
    }

    /// Adds a data batch or a marker. Damaged batches and formats 0 and 1 are ignored.
    pub fn note_scanned(
        &mut self,
        segment: SegmentFile<'_>,
        scanned: &ScannedBatch,
    ) -> Result<(), StorageError> {
        let Some(header) = scanned.found.header.filter(|_| scanned.crc.is_ok()) else {
            return Ok(());
        };
        if !header.is_control() {
            self.note(&header);
            return Ok(());
        }
        let batch =
            scanned.batch(&**segment.file).map_err(StorageError::at("read", segment.path))?;
        if let AnyBatch::V2(batch) = batch
            && let Ok(Some(ended)) = TxnMarker::read(&batch)
        {
            self.end(&ended);
        }
        Ok(())
    }

    /// Adds a marker.
    pub fn end(&mut self, ended: &TxnMarker) {
        let Some(began) = self.open.remove(&ended.producer_id) else { return };
        self.in_order.remove(&(began, ended.producer_id));
        if ended.aborts {
            self.aborted.entry(ended.producer_id).or_default().insert(ended.offset, began);
        }
    }

    /// First offset of the oldest open transaction.
    pub fn first_open(&self) -> Option<i64> {
        self.in_order.first().map(|(at, _)| *at)
    }

    /// The open transactions as (producer id, first offset), ordered by first offset.
    pub fn open(&self) -> Vec<(i64, i64)> {
        self.in_order.iter().map(|(at, id)| (*id, *at)).collect()
    }

    /// Number of aborted transactions.
    pub fn aborted(&self) -> usize {
        self.aborted.values().map(BTreeMap::len).sum()
    }

    /// Returns the visibility of a batch. All batches of the log must have been added.
    pub fn of(&self, header: &BatchHeader) -> BatchVisibility {
        let at = header.base_offset;
        if self.first_open().is_some_and(|open| at >= open) {
            return BatchVisibility::Undecided;
        }
        if !header.is_transactional() || header.is_control() {
            return BatchVisibility::Visible;
        }
        let ended = self.aborted.get(&header.producer_id);
        let next = ended.and_then(|ended| ended.range(at..).next());
        if next.is_some_and(|(_, began)| *began <= at) {
            BatchVisibility::Aborted
        } else {
            BatchVisibility::Visible
        }
    }
}

/// Reads the outcomes of transactions from segment files, and continues when the log grows.
#[derive(Debug)]
pub struct TxnOutcomeReader<'a> {
    reader: SegmentReader<'a>,
    from: i64,
    to: i64,
    outcomes: TxnOutcomes,
}

impl<'a> TxnOutcomeReader<'a> {
    /// Covers all batches with offsets in `from..to`.
    ///
    /// Reading starts at the segment that contains `from` if that segment has a producer snapshot,
    /// else at the start of the log.
    pub fn new(
        disk: &'a dyn Disk,
        segments: Segments,
        from: i64,
        to: i64,
    ) -> Result<TxnOutcomeReader<'a>, StorageError> {
        let mut reader = TxnOutcomeReader {
            reader: SegmentReader::new(disk, segments.clone()),
            from: 0,
            to,
            outcomes: TxnOutcomes::default(),
        };
        let files = reader.reader.files()?;
        let base = files.iter().rev().map(|(base, _)| *base).find(|base| *base <= from);
        if let (Segments::Dir(folder), Some(base)) = (segments, base)
            && let Some(known) = snapshot_at(disk, &folder, base)?
        {
            reader.from = base;
            reader.outcomes.begin_with(&known);
        }
        Ok(reader)
    }

    /// Reads a log to which a broker appends; see [`SegmentReader::follow_live_log`].
    #[must_use]
    pub fn follow_live_log(mut self) -> TxnOutcomeReader<'a> {
        self.reader = self.reader.follow_live_log();
        self
    }

    /// Reads files ahead; see [`SegmentReader::with_read_ahead`].
    #[must_use]
    pub fn with_read_ahead(mut self, read_ahead: ReadAheadOptions) -> TxnOutcomeReader<'a> {
        self.reader = self.reader.with_read_ahead(read_ahead);
        self
    }

    /// Reads on until all transactions that affect the requested offsets have ended, or to the end
    /// of the log.
    pub fn advance(&mut self, mut seen: impl FnMut(u64)) -> Result<&TxnOutcomes, StorageError> {
        let (outcomes, to) = (&mut self.outcomes, self.to);
        self.reader.for_each(self.from, i64::MAX, |segment, item| {
            seen(item.end() - item.position());
            let ScanItem::Batch(scanned) = item else { return Ok(ControlFlow::Continue(())) };
            outcomes.note_scanned(segment, scanned)?;
            let open = outcomes.first_open().is_some_and(|open| open < to);
            let decided = scanned.crc.is_ok() && scanned.found.last_offset >= to && !open;
            Ok::<_, StorageError>(if decided {
                ControlFlow::Break(StopAt::After)
            } else {
                ControlFlow::Continue(())
            })
        })?;
        Ok(&self.outcomes)
    }

    pub fn outcomes(&self) -> &TxnOutcomes {
        &self.outcomes
    }
}

/// Reads the producer snapshot at `offset`; `None` if it is missing or damaged.
fn snapshot_at(
    disk: &dyn Disk,
    folder: &super::PartitionDir,
    offset: i64,
) -> Result<Option<Vec<SnapshotEntry>>, StorageError> {
    let wanted = FileKind::ProducerSnapshot { offset };
    let files = folder.files(disk)?;
    let Some(file) = files.into_iter().find(|file| file.kind == wanted) else { return Ok(None) };
    let path = folder.path.join(file.name);
    let bytes = disk.read(&path).map_err(StorageError::at("read", &path))?;
    Ok(bytes.and_then(|bytes| snapshot_entries(Bytes::from(bytes)).ok()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use klog_record::{BatchBuilder, BatchOptions, BatchProducer};

    fn batch(producer: i64, offset: i64) -> BatchHeader {
        let none: [(&[u8], Option<&[u8]>); 0] = [];
        let mut builder = BatchBuilder::new(BatchOptions {
            producer: BatchProducer { id: producer, epoch: 0, base_sequence: 0 },
            transactional: producer >= 0,
            base_offset: offset,
            ..BatchOptions::default()
        });
        builder.append(1, None, Some(b"v"), none).unwrap();
        BatchHeader::parse(&builder.build().unwrap()).unwrap()
    }

    fn marker(producer: i64, offset: i64, aborts: bool) -> TxnMarker {
        TxnMarker {
            producer_id: producer,
            producer_epoch: 0,
            coordinator_epoch: Some(0),
            aborts,
            offset,
            timestamp: 1,
        }
    }

    #[test]
    fn next_marker_of_a_producer_decides_its_batches() {
        let mut outcomes = TxnOutcomes::default();
        for (producer, offset) in [(1, 0), (2, 1), (-1, 2)] {
            outcomes.note(&batch(producer, offset));
        }
        assert_eq!(outcomes.first_open(), Some(0));
        outcomes.end(&marker(1, 3, true));
        outcomes.end(&marker(2, 4, false));
        outcomes.note(&batch(1, 5));
        outcomes.end(&marker(1, 6, false));
        let of = |producer, offset| outcomes.of(&batch(producer, offset));
        assert_eq!(
            [of(1, 0), of(2, 1), of(-1, 2)],
            [BatchVisibility::Aborted, BatchVisibility::Visible, BatchVisibility::Visible]
        );
        assert_eq!(of(1, 5), BatchVisibility::Visible);
        assert_eq!(outcomes.aborted(), 1);
    }

    #[test]
    fn batches_after_an_open_transaction_are_undecided() {
        let mut outcomes = TxnOutcomes::default();
        outcomes.note(&batch(1, 10));
        outcomes.note(&batch(-1, 11));
        assert_eq!(outcomes.of(&batch(-1, 9)), BatchVisibility::Visible);
        assert_eq!(outcomes.of(&batch(-1, 11)), BatchVisibility::Undecided);
        assert_eq!(outcomes.open(), [(1, 10)]);
        // A marker of another producer changes nothing.
        outcomes.end(&marker(2, 12, true));
        assert_eq!(outcomes.of(&batch(1, 10)), BatchVisibility::Undecided);
    }
}
