//! Checks of the transaction index, which has no checksum. If an entry were missing, an aborted
//! transaction would be served as committed, so the index is verified before it is first used.
//!
//! If the index has no entry from the wanted offset on, a search for abort markers is enough.
//! Otherwise the whole segment is replayed, from the producer states at its beginning. If the
//! result differs from the index, the checksums of the batches are verified and the index is
//! rebuilt.

use std::path::Path;
use std::sync::Arc;

use super::{CheckKind, CheckOutcome, Interrupt, SegmentCheck};
use crate::Log;
use crate::error::{ReadError, StorageError};
use crate::file_names::{PRODUCER_SNAPSHOT_SUFFIX, path_in};
use crate::index::{Index, TxnIndexEntry, are_sound};
use crate::producer::{ProducerStates, snapshot};
use crate::scan::{ChecksumScan, HeaderScan, ScanError};

/// The content of a transaction index, to be compared with the batches of its segment.
#[derive(Clone, Debug)]
pub(crate) struct TxnIndexClaim {
    entries: Vec<TxnIndexEntry>,
    /// The producer states where the segment begins.
    producers: Arc<ProducerStates>,
}

impl SegmentCheck {
    /// Searches for abort markers from an offset on, where the index has no entry.
    pub(crate) fn markers(&self, from: i64) -> Result<CheckOutcome, ReadError> {
        let mut scan = HeaderScan::new(self.file.clone(), &self.path, self.from, self.size);
        while let Some(found) = scan.next()? {
            let is_marker = found.header.is_some_and(|it| it.is_control() && it.has_producer_id());
            if is_marker
                && found.last_offset >= from
                && scan.marker(&found)?.is_some_and(|it| it.aborts)
            {
                return Ok(CheckOutcome::Aborts);
            }
        }
        Ok(CheckOutcome::NoAborts { from, last_stable_at_end: self.last_stable_at_end()? })
    }

    /// The last stable offset at the end of the segment, according to the producer snapshot there.
    fn last_stable_at_end(&self) -> Result<Option<i64>, StorageError> {
        let known = match self.is_sealed {
            true => snapshot::read(
                &*self.disk,
                &path_in(&self.folder, self.next, PRODUCER_SNAPSHOT_SUFFIX),
            )?,
            false => None,
        };
        Ok(known.map(|known| known.first_open().unwrap_or(self.next)))
    }

    /// Replays the segment and compares the result with the index.
    pub(crate) fn replay(&self, claim: &TxnIndexClaim) -> Result<CheckOutcome, ReadError> {
        let mut producers = (*claim.producers).clone();
        let mut entries = Vec::new();
        let mut scan = HeaderScan::new(self.file.clone(), &self.path, 0, self.size);
        while let Some(found) = scan.next()? {
            entries.extend(producers.replay(&mut scan, &found)?);
        }
        let last_stable_at_end = producers.first_open().unwrap_or(self.next);
        if entries == claim.entries && are_sound(&entries) {
            return Ok(CheckOutcome::Replayed { fresh: None, last_stable_at_end });
        }
        // Either the index or the batches are wrong. The checksums prove that the batches are not.
        self.all_sound()?;
        Ok(CheckOutcome::Replayed { fresh: Some(entries), last_stable_at_end })
    }

    fn all_sound(&self) -> Result<(), ReadError> {
        let mut walk = ChecksumScan::new(&*self.file, 0, self.size);
        loop {
            let position = walk.position();
            match walk.next() {
                Ok(Some(_)) => {}
                Ok(None) => return Ok(()),
                Err(ScanError::Io(source)) => return Err(self.storage(source).into()),
                Err(ScanError::Batch(error)) => {
                    return Err(self.corrupt(position, self.base, error.to_string()));
                }
            }
        }
    }
}

impl Log {
    /// Interrupts a read unless the transaction index of a segment is verified from an offset on.
    pub(crate) fn require_txn_index_check(&self, at: usize, from: i64) -> Result<(), Interrupt> {
        if self.segments[at].txn_index_state.verified_from <= from {
            return Ok(());
        }
        Err(self.txn_index_check(at, from)?.into())
    }

    pub(super) fn txn_index_check(&self, at: usize, from: i64) -> Result<SegmentCheck, ReadError> {
        let segment = &self.segments[at];
        let disk = self.disk();
        if segment.txn_index_state.needs_replay || !segment.aborted_from(disk, from)?.is_empty() {
            let entries = segment.aborted_from(disk, i64::MIN)?;
            let producers = self.producers_at(segment.base)?.into();
            return Ok(self.new_check(at, CheckKind::Replay(TxnIndexClaim { entries, producers }))?);
        }
        let near = segment.lookup(disk, from)?.map_or(0, |entry| u64::from(entry.position));
        Ok(SegmentCheck { from: near, ..self.new_check(at, CheckKind::Markers { from })? })
    }

    /// Applies the result of a transaction index check.
    pub(super) fn apply_txn_index_check(
        &mut self,
        at: usize,
        fresh: Option<Vec<TxnIndexEntry>>,
        (up_to, last_stable_at_end): (i64, Option<i64>),
    ) -> Result<(), StorageError> {
        let disk = self.os.disk.clone();
        let sealed = at + 1 < self.segments.len();
        let segment = &mut self.segments[at];
        if let Some(mut entries) = fresh {
            // Entries that this process has added since the check began.
            entries.extend(segment.aborted_from(&*disk, up_to)?);
            let path: &Path = segment.txn_index.path();
            tracing::info!(partition = %self.partition, file = %path.display(), aborted = entries.len(),
                "rebuilt the transaction index from its segment");
            segment.txn_index = Index::rebuilt(path.into(), entries);
            if sealed {
                segment.txn_index.replace(&*disk)?;
                segment.txn_index.drop_entries();
            }
        }
        segment.txn_index_state.verified_from = segment.base;
        segment.txn_index_state.needs_replay = false;
        if let Some(stable) = last_stable_at_end {
            segment.txn_index_state.last_stable_at_end = stable;
        }
        Ok(())
    }
}
