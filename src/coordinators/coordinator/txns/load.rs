//! Restores the transactions of the partitions of `__transaction_state` that this broker leads.

use std::sync::Arc;

use super::loaded_partition::{LoadedPartition, Outcome};
use super::orphaned::end_orphaned;
use super::{TransactionCoordinator, TxnPartition};
use crate::leadership::Leadership;
use klog_base::HashMap;
use klog_os::Instant;

impl TransactionCoordinator {
    /// Loads partitions whose leadership began at `won`, and serves each as soon as possible.
    /// Blocking.
    pub(crate) fn load(&self, to_load: Vec<Leadership>, won: Instant) {
        for loaded in to_load.into_iter().filter_map(|leadership| self.read(leadership)) {
            let partition = TxnPartition::new(loaded.leadership.clone(), won, loaded.transactions);
            self.partitions.loaded(&loaded.leadership, Ok(Arc::new(partition)));
        }
    }

    /// Loads all transactional ids of the cluster, and ends orphaned transactions. No id is served
    /// before the end, so no transaction begins meanwhile. Blocking.
    pub(crate) fn load_all(&self, to_load: Vec<Leadership>, won: Instant) {
        let mut outcomes: HashMap<i64, Outcome> = HashMap::default();
        let mut partitions: Vec<Arc<TxnPartition>> = Vec::with_capacity(to_load.len());
        for partition in to_load.into_iter().filter_map(|leadership| self.read(leadership)) {
            for (producer_id, outcome) in partition.outcomes {
                if outcomes.get(&producer_id).is_none_or(|other| other.at <= outcome.at) {
                    outcomes.insert(producer_id, outcome);
                }
            }
            let loaded = TxnPartition::new(partition.leadership, won, partition.transactions);
            partitions.push(Arc::new(loaded));
        }
        // With a partition offline, an open transaction may only seem orphaned.
        if !self.partitions.has_unavailable() {
            end_orphaned(self, &partitions, &outcomes);
        }
        for partition in partitions {
            self.partitions.loaded(&partition.leadership, Ok(partition.clone()));
        }
    }

    /// Reads a partition up to the log end offset. `None` if that fails, or if the leadership is not
    /// the newest one any more.
    fn read(&self, leadership: Leadership) -> Option<LoadedPartition> {
        let mut loaded = LoadedPartition::new(leadership.clone(), self.partitions.partitioner()?);
        self.partitions.replay(&leadership, |batch| loaded.apply(batch)).then_some(loaded)
    }
}
