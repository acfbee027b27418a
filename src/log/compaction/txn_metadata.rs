//! Transactions during compaction (Kafka's `CleanedTransactionMetadata`): which batches were
//! aborted, and which markers are obsolete. An obsolete marker is removed after
//! `delete.retention.ms`, so that consumers can read it first.

use crate::index::{AbortedTxn, TxnIndexEntry};
use crate::producer::{ProducerStates, TxnMarker};
use klog_base::{HashMap, HashSet};
use klog_record::{Batch, BatchHeader};

/// The aborted transactions in the compacted range, by producer, in order of offset.
#[derive(Debug, Default)]
pub(crate) struct AbortedTxns {
    by_producer: HashMap<i64, Vec<AbortedTxn>>,
}

impl AbortedTxns {
    /// `entries` must be in order of their markers.
    pub(crate) fn new(entries: impl Iterator<Item = TxnIndexEntry>) -> AbortedTxns {
        let mut by_producer: HashMap<i64, Vec<AbortedTxn>> = HashMap::default();
        for TxnIndexEntry { aborted, .. } in entries {
            by_producer.entry(aborted.producer_id).or_default().push(aborted);
        }
        AbortedTxns { by_producer }
    }

    /// Whether a batch belongs to an aborted transaction.
    pub(crate) fn hold(&self, header: &BatchHeader) -> bool {
        let Some(all) = self.by_producer.get(&header.producer_id) else { return false };
        let at = all.partition_point(|aborted| aborted.last_offset < header.base_offset);
        let reaches = all.get(at).is_some_and(|aborted| aborted.first_offset <= header.base_offset);
        reaches && header.is_transactional() && !header.is_control()
    }
}

/// Transaction state that is passed from batch to batch, across all groups.
#[derive(Debug, Default)]
pub(crate) struct CleanedTxnMetadata {
    /// Producers with a transactional batch since their last marker.
    wrote: HashSet<i64>,
    /// Producer states after the remaining batches.
    producers: ProducerStates,
    /// The aborted transactions whose markers remain in this group.
    entries: Vec<TxnIndexEntry>,
}

impl CleanedTxnMetadata {
    /// Begins a group, with the producer states of the snapshot at its beginning. Without a
    /// snapshot, the states after the last group count.
    pub(crate) fn begin_group(&mut self, known: Option<ProducerStates>) {
        self.producers = known.unwrap_or_else(|| std::mem::take(&mut self.producers));
        self.entries.clear();
    }

    /// Adds a data batch from the old segments.
    pub(crate) fn read(&mut self, header: &BatchHeader) {
        if header.is_transactional() {
            self.wrote.insert(header.producer_id);
        }
    }

    /// Adds a marker from the old segments. Returns whether it is obsolete: no batch of the
    /// transaction is left, and no snapshot has the transaction open. Without its marker, such a
    /// transaction would stay open for ever.
    pub(crate) fn is_obsolete_marker(&mut self, header: &BatchHeader) -> bool {
        !self.wrote.remove(&header.producer_id)
            && self.producers.started(header.producer_id).is_none()
    }

    /// Adds a batch that remains.
    pub(crate) fn kept(&mut self, batch: &Batch) {
        let header = batch.header();
        if !header.is_control() {
            self.producers.note(header, header.base_offset, header.max_timestamp);
        } else if let Ok(Some(ended)) = TxnMarker::read(batch) {
            self.entries.extend(self.producers.complete_txn(&ended));
        }
    }

    /// In order of offset.
    pub(crate) fn entries(&self) -> &[TxnIndexEntry] {
        &self.entries
    }
}
