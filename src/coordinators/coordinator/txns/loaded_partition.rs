//! The state that one partition of `__transaction_state` holds, as its records say.

use std::collections::{BTreeMap, BTreeSet};

use bytestring::ByteString;

use crate::id_partitioner::IdPartitioner;
use crate::leadership::Leadership;
use crate::topic::{DECOMPRESSED_AT_MOST, LoadError};
use klog_base::{HashMap, TopicPartition};
use klog_record::{Batch, records};
use klog_txn::{RecordError, Transaction, TxnVersion, decode};

/// The recorded outcome of a transaction.
#[derive(Clone, Debug)]
pub(crate) struct Outcome {
    /// The epoch of the markers.
    pub epoch: i16,
    pub commit: bool,
    pub partitions: BTreeSet<TopicPartition>,
    /// The time of the decision, in ms.
    pub at: i64,
    /// Whether the markers have a newer epoch than the transaction's records (KIP-890).
    pub bumps_epoch: bool,
}

/// The state that one partition of `__transaction_state` holds.
pub(super) struct LoadedPartition {
    pub leadership: Leadership,
    partitioner: IdPartitioner,
    pub transactions: BTreeMap<ByteString, Transaction>,
    /// The last outcome of each producer's transactions, by producer id.
    pub outcomes: HashMap<i64, Outcome>,
}

impl LoadedPartition {
    /// Begins without records.
    pub(crate) fn new(leadership: Leadership, partitioner: IdPartitioner) -> LoadedPartition {
        LoadedPartition {
            leadership,
            partitioner,
            transactions: BTreeMap::new(),
            outcomes: HashMap::default(),
        }
    }

    /// Applies the records of a batch.
    ///
    /// # Errors
    /// The batch or a record is damaged or of an unknown format.
    pub(crate) fn apply(&mut self, batch: &Batch) -> Result<(), LoadError<RecordError>> {
        if batch.header().is_control() {
            return Ok(());
        }
        for record in records(batch, DECOMPRESSED_AT_MOST)? {
            let record = record?;
            let Some(key) = record.key else { continue };
            let decoded = decode(key, record.value)
                .map_err(|source| LoadError::Record { offset: record.offset, source })?;
            let Some((id, state)) = decoded else { continue };
            if super::trashed::hidden_topic(&id).is_none() {
                state.iter().for_each(|state| self.note_outcome(state));
            }
            if self.partitioner.partition_for(&id) != self.leadership.index() {
                continue;
            }
            match state {
                Some(state) => drop(self.transactions.insert(id, state)),
                None => drop(self.transactions.remove(&id)),
            }
        }
        Ok(())
    }

    fn note_outcome(&mut self, transaction: &Transaction) {
        if transaction.state.is_ending() {
            let outcome = Outcome {
                epoch: transaction.epoch,
                commit: transaction.state.commits(),
                partitions: transaction.partitions.clone(),
                at: transaction.updated_at,
                bumps_epoch: transaction.client_version >= TxnVersion::V2,
            };
            self.outcomes.insert(transaction.producer_id, outcome);
        }
    }
}
