//! The transaction index (KIP-98): the aborted transactions whose marker is in the segment, in
//! order of their markers.

use super::{Entries, IndexEntry};
use crate::error::StorageError;
use crate::segment::Segment;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct AbortedTxn {
    pub first_offset: i64,
    /// The offset of the abort marker.
    pub last_offset: i64,
    pub producer_id: i64,
}

/// An entry of a `.txnindex`: version, producer id, first offset, last offset, last stable offset
/// (2 + 8 + 8 + 8 + 8 bytes).
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct TxnIndexEntry {
    pub aborted: AbortedTxn,
    /// The last stable offset after the marker.
    pub last_stable_offset: i64,
    /// Always 0 in Kafka.
    pub version: i16,
}

impl TxnIndexEntry {
    pub fn new(aborted: AbortedTxn, last_stable_offset: i64) -> TxnIndexEntry {
        TxnIndexEntry { aborted, last_stable_offset, version: 0 }
    }

    /// Whether the entry is valid by itself.
    pub fn is_sound(&self) -> bool {
        let AbortedTxn { first_offset, last_offset, producer_id } = self.aborted;
        let begins = 0 <= first_offset && first_offset < last_offset && producer_id >= 0;
        self.version == 0 && begins && self.last_stable_offset >= 0
    }
}

impl IndexEntry for TxnIndexEntry {
    const LEN: usize = 34;
    fn write(self, out: &mut Vec<u8>) {
        let AbortedTxn { first_offset, last_offset, producer_id } = self.aborted;
        out.extend_from_slice(&self.version.to_be_bytes());
        for number in [producer_id, first_offset, last_offset, self.last_stable_offset] {
            out.extend_from_slice(&number.to_be_bytes());
        }
    }
    fn read(bytes: &[u8]) -> TxnIndexEntry {
        let number = |at: usize| {
            bytes[at..at + 8].iter().fold(0i64, |number, byte| number << 8 | i64::from(*byte))
        };
        TxnIndexEntry {
            version: i16::from_be_bytes([bytes[0], bytes[1]]),
            aborted: AbortedTxn {
                producer_id: number(2),
                first_offset: number(10),
                last_offset: number(18),
            },
            last_stable_offset: number(26),
        }
    }
    fn follows(self, before: TxnIndexEntry) -> bool {
        let ascends = self.aborted.last_offset > before.aborted.last_offset;
        ascends && self.last_stable_offset >= before.last_stable_offset
    }
}

/// The entries whose transactions end at or above `from`.
pub(crate) fn entries_from(entries: &Entries<'_, TxnIndexEntry>, from: i64) -> Vec<TxnIndexEntry> {
    let below = entries.count_where(|entry| entry.aborted.last_offset < from);
    (below..entries.len()).map(|at| entries.get(at)).collect()
}

/// Whether `entries` are a valid index.
pub(crate) fn are_sound(entries: &[TxnIndexEntry]) -> bool {
    let ascend = entries.windows(2).all(|pair| pair[1].follows(pair[0]));
    ascend && entries.iter().all(TxnIndexEntry::is_sound)
}

/// How far the transaction index of a segment is verified.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct TxnIndexState {
    /// The index is complete and correct from this offset on.
    pub verified_from: i64,
    /// An aborted transaction ends in the segment, so a check has to replay all of its batches.
    pub needs_replay: bool,
    /// The last stable offset at the end of the segment; `i64::MIN` if unknown.
    pub last_stable_at_end: i64,
}

impl TxnIndexState {
    /// For a segment that this process writes from its beginning.
    pub(crate) fn own(base: i64) -> TxnIndexState {
        TxnIndexState { verified_from: base, needs_replay: false, last_stable_at_end: i64::MIN }
    }

    /// For a segment that was on disk before this start.
    pub(crate) fn found() -> TxnIndexState {
        TxnIndexState { verified_from: i64::MAX, needs_replay: false, last_stable_at_end: i64::MIN }
    }
}

impl Segment {
    /// The aborted transactions that end at or above `from`.
    pub(crate) fn aborted_from(
        &self,
        disk: &dyn klog_os::Disk,
        from: i64,
    ) -> Result<Vec<TxnIndexEntry>, StorageError> {
        self.txn_index.with(disk, |entries| entries_from(&entries, from))
    }
}

#[cfg(test)]
#[path = "txn_index_tests.rs"]
mod tests;
