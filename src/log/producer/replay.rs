//! Rebuilding producer states and aborted transactions from batches.

use super::snapshot;
use super::state::ProducerStates;
use crate::Log;
use crate::error::{ReadError, StorageError};
use crate::file_names::{PRODUCER_SNAPSHOT_SUFFIX, offset_of, path_in};
use crate::index::{AbortedTxn, TxnIndexEntry};
use crate::scan::{FileBatch, HeaderScan, TxnMarker};
use crate::segment::Segment;
use klog_base::Order as _;

impl ProducerStates {
    /// Applies a marker. Returns the transaction that it aborts.
    pub fn complete_txn(&mut self, marker: &TxnMarker) -> Option<TxnIndexEntry> {
        let first_offset = self.end(marker).filter(|_| marker.aborts)?;
        let (last_offset, producer_id) = (marker.offset, marker.producer_id);
        let stable = self.first_open().unwrap_or(last_offset + 1);
        Some(TxnIndexEntry::new(AbortedTxn { first_offset, last_offset, producer_id }, stable))
    }

    /// Applies the next batch of a scan. Returns the transaction that it aborts.
    ///
    /// # Errors
    /// `Damaged` for a marker that cannot be decoded; `Storage` for a failed read.
    pub fn replay(
        &mut self,
        scan: &mut HeaderScan<'_>,
        found: &FileBatch,
    ) -> Result<Option<TxnIndexEntry>, ReadError> {
        let Some(header) = &found.header else { return Ok(None) };
        if !header.is_control() {
            self.note(header, header.base_offset, header.max_timestamp);
            return Ok(None);
        }
        let marker = if header.has_producer_id() { scan.marker(found)? } else { None };
        Ok(marker.and_then(|marker| self.complete_txn(&marker)))
    }
}

impl Log {
    /// Calls `visit` with each batch whose last offset is in `from..to`.
    ///
    /// # Errors
    /// The error of the scan or of `visit`, with the segment.
    pub(crate) fn for_each_batch<'a>(
        &'a self,
        from: i64,
        to: i64,
        mut visit: impl FnMut(&mut HeaderScan<'a>, &FileBatch) -> Result<(), ReadError>,
    ) -> Result<(), (&'a Segment, ReadError)> {
        let first = self.segments.partition_point(|segment| segment.base <= from).saturating_sub(1);
        let within = self.segments[first..].iter().take_while(|segment| segment.base < to);
        for segment in within {
            let at = |error: ReadError| (segment, error);
            let start = match segment.find(&self.files, self.disk(), from) {
                Err(ReadError::BadIndex { .. }) => segment.find_without_index(&self.files, from),
                found => found,
            };
            let Some(start) = start.map_err(at)? else { continue };
            let scan = segment.scan(&self.files, start.position);
            let mut scan = scan.map_err(|error| at(error.into()))?;
            while let Some(found) = scan.next().map_err(at)? {
                if found.last_offset >= to {
                    break;
                }
                visit(&mut scan, &found).map_err(at)?;
            }
        }
        Ok(())
    }

    /// The producer states at the beginning of a segment. Each roll writes a snapshot of them. If
    /// it is missing, they are rebuilt from the newest earlier snapshot and the batches after it.
    ///
    /// # Errors
    /// `Damaged` for a batch that cannot be decoded; `Storage` for a failed read.
    pub(crate) fn producers_at(&self, base: i64) -> Result<ProducerStates, ReadError> {
        // Listing the folder is slow, and the caller does this for each segment.
        if let Some(known) = self.snapshot_at(base)? {
            return Ok(known);
        }
        let first = self.segments[0].base;
        let (mut from, mut producers) = (first, ProducerStates::default());
        let offsets = self.snapshots()?;
        for offset in offsets.into_iter().rev().filter(|offset| (first..base).contains(offset)) {
            if let Some(known) = self.snapshot_at(offset)? {
                (from, producers) = (offset, known);
                break;
            }
        }
        self.replay_into(&mut producers, from, base)?;
        Ok(producers)
    }

    fn snapshot_at(&self, offset: i64) -> Result<Option<ProducerStates>, StorageError> {
        snapshot::read(self.disk(), &path_in(&self.folder, offset, PRODUCER_SNAPSHOT_SUFFIX))
    }

    fn replay_into(
        &self,
        producers: &mut ProducerStates,
        from: i64,
        to: i64,
    ) -> Result<(), ReadError> {
        self.for_each_batch(from, to, |scan, found| producers.replay(scan, found).map(drop))
            .map_err(|(_, error)| error)
    }

    /// Writes the missing producer snapshots at the beginnings of segments. Reads each segment once
    /// at most.
    ///
    /// # Errors
    /// `Damaged` for a batch that cannot be decoded; `Storage` as for any file.
    pub fn complete_snapshots(&self) -> Result<(), ReadError> {
        let mut from = self.segments[0].base;
        let mut producers = self.producers_at(from)?;
        for segment in self.segments.iter().skip(1) {
            match self.snapshot_at(segment.base)? {
                Some(known) => producers = known,
                None => {
                    self.replay_into(&mut producers, from, segment.base)?;
                    let path = path_in(&self.folder, segment.base, PRODUCER_SNAPSHOT_SUFFIX);
                    snapshot::write(self.disk(), &path, &producers)?;
                }
            }
            from = segment.base;
        }
        Ok(())
    }

    /// The offsets in the names of the producer snapshots, ascending.
    pub(crate) fn snapshots(&self) -> Result<Vec<i64>, StorageError> {
        let entries =
            self.disk().list(&self.folder).map_err(StorageError::at("list", &self.folder))?;
        let mut offsets: Vec<i64> = entries
            .iter()
            .filter_map(|entry| offset_of(&entry.name, PRODUCER_SNAPSHOT_SUFFIX))
            .collect();
        offsets.order();
        Ok(offsets)
    }
}
