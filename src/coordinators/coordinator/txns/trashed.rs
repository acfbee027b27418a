//! Keeps the outcome of a transaction for its topics in the trash. The outcome becomes an ending
//! transaction of its own, under a hidden id, whose markers wait until the topic returns.

use std::sync::Arc;

use bytestring::ByteString;

use super::{TransactionCoordinator, TxnPartition};
use klog_base::{ErrorCode, TopicId};
use klog_txn::Transaction;

/// The start of a hidden id. The topic's id, the producer's id and a number follow.
const HIDDEN: &str = "__klog_trash.";
/// The clocks of the coordinator and the controller may differ by so much.
const CLOCK_SKEW_MS: i64 = 5000;
/// One of so many numbers gives an id the wanted partition.
const NUMBERS: u32 = 1 << 20;

/// The topic whose markers a hidden id owes.
pub(super) fn hidden_topic(id: &str) -> Option<TopicId> {
    TopicId::parse(id.strip_prefix(HIDDEN)?.split('.').next()?)
}

impl TransactionCoordinator {
    /// Whether a topic that has returned still lacks a marker of this producer. The records of a new
    /// transaction would get the outcome of the old one there.
    pub(super) fn owes_marker(&self, id: &ByteString, producer_id: i64) -> bool {
        let Ok(partition) = self.partitions.find(id) else { return false };
        let is_owed = |id: &ByteString| {
            hidden_topic(id).is_some_and(|topic| {
                id.split('.').nth(2) == Some(&producer_id.to_string())
                    && self.storage.image().topic_by_id(topic).is_some()
            })
        };
        partition.unfinished.lock().iter().any(is_owed)
    }

    /// Stores the outcome for each topic that was deleted during the transaction. The records precede
    /// the one that completes the transaction, in the same log.
    ///
    /// # Errors
    /// As [`Self::store`].
    pub(super) fn keep_for_trash(
        &self,
        partition: &Arc<TxnPartition>,
        id: &ByteString,
        ending: &Transaction,
    ) -> Result<(), ErrorCode> {
        let image = self.storage.image();
        let began = ending.started_at.saturating_sub(CLOCK_SKEW_MS);
        for entry in image.trash().filter(|it| !it.is_restored() && it.deleted_at().0 >= began) {
            let mut outcome = ending.clone();
            outcome.partitions.retain(|it| *it.topic == *entry.name());
            if outcome.partitions.is_empty() || hidden_topic(id).is_some() {
                continue;
            }
            let is_here =
                |id: &str| self.partitions.find(id).is_ok_and(|it| Arc::ptr_eq(&it, partition));
            let ids = (0..NUMBERS).take_while(|_| is_here(id));
            let mut ids = ids.map(|at| format!("{HIDDEN}{}.{}.{at}", entry.id, ending.producer_id));
            let hidden = ids.find(|id| is_here(id)).ok_or(ErrorCode::NotCoordinator)?.into();
            let found = partition.create(&hidden);
            let mut coordinated = found.lock();
            // A later transaction has written to a new topic of the same name.
            if !coordinated.state.as_ref().is_some_and(|it| it.state.is_ending()) {
                self.store(partition, &hidden, &mut coordinated, outcome)?;
            }
        }
        Ok(())
    }
}
