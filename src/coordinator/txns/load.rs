//! Restores the transactions of the partitions of `__transaction_state` that this broker leads.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Instant;

use bytestring::ByteString;
use tokio::task::JoinHandle;

use super::loaded_partition::{LoadedPartition, Outcome};
use super::orphaned::end_orphaned;
use super::relocate::{move_misplaced_offsets, relocate};
use super::{TransactionCoordinator, TxnPartition};
use crate::coordinator::groups::GroupCoordinator;
use crate::coordinator::id_partitioner::IdPartitioner;
use crate::coordinator::leadership::Leadership;
use crate::coordinator::led_partitions::PartitionsNow;
use crate::coordinator::relocation::is_single_node;
use crate::coordinator::topic::CoordinatorTopic;
use crate::txn::Transaction;

impl TransactionCoordinator {
    /// Takes note of won and lost leaderships of `__transaction_state`: drops the transactions of
    /// lost partitions, and loads those of won ones on the blocking pool. Meanwhile, requests for
    /// them get COORDINATOR_LOAD_IN_PROGRESS. Call this after the partitions got their roles.
    ///
    /// The start of a single node also ends orphaned transactions. That begins
    /// after `groups_loaded`, as transactions may have offsets of groups.
    pub fn follow_leadership(
        self: &Arc<Self>,
        groups: &Arc<GroupCoordinator>,
        groups_loaded: Option<JoinHandle<()>>,
    ) {
        let now = || PartitionsNow::of(&self.storage, CoordinatorTopic::Transactions);
        let to_load = self.partitions.follow(now);
        let (coordinator, won) = (self.clone(), Instant::now());
        if !self.started.swap(true, Ordering::AcqRel) && is_single_node(&self.storage) {
            let groups = groups.clone();
            self.storage.tasks.spawn(async move {
                if let Some(loaded) = groups_loaded {
                    // The panic hook has reported any panic there. Transactions load all the same.
                    let _ = loaded.await;
                }
                let tasks = coordinator.storage.tasks.clone();
                tasks.blocking(move || coordinator.load_all(&groups, to_load, won)).await;
            });
            return;
        }
        if to_load.iter().all(Leadership::is_empty) {
            // No client of a new topic should have to retry.
            to_load.into_iter().for_each(|leadership| self.serve(leadership, won, BTreeMap::new()));
            return;
        }
        tokio::task::spawn_blocking(move || {
            let Some(partitioner) = coordinator.partitions.partitioner() else { return };
            for leadership in to_load {
                if let Some(loaded) = coordinator.read(leadership, partitioner) {
                    coordinator.serve(loaded.leadership, won, loaded.transactions);
                }
            }
        });
    }

    /// Loads all transactional ids of the cluster, and ends orphaned transactions. No id is served
    /// before the end, so no transaction begins meanwhile. Blocking.
    fn load_all(&self, groups: &GroupCoordinator, to_load: Vec<Leadership>, won: Instant) {
        let Some(partitioner) = self.partitions.partitioner() else {
            return end_orphaned(self, &[], &HashMap::new());
        };
        let read = |leadership: Leadership| {
            Some((leadership.index(), self.read(leadership, partitioner)?))
        };
        let mut loaded: BTreeMap<i32, LoadedPartition> =
            to_load.into_iter().filter_map(read).collect();
        relocate(self, partitioner, &mut loaded);
        let mut outcomes: HashMap<i64, Outcome> = HashMap::new();
        let mut partitions: Vec<Arc<TxnPartition>> = Vec::with_capacity(loaded.len());
        for partition in loaded.into_values() {
            for (producer_id, outcome) in partition.outcomes {
                if outcomes.get(&producer_id).is_none_or(|other| other.at <= outcome.at) {
                    outcomes.insert(producer_id, outcome);
                }
            }
            let loaded = TxnPartition::new(partition.leadership, won, partition.transactions);
            partitions.push(Arc::new(loaded));
        }
        move_misplaced_offsets(self, groups, &partitions);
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
    fn read(&self, leadership: Leadership, partitioner: IdPartitioner) -> Option<LoadedPartition> {
        let mut loaded = LoadedPartition::new(leadership.clone(), partitioner);
        self.partitions.replay(&leadership, |batch| loaded.apply(batch)).then_some(loaded)
    }

    fn serve(
        &self,
        leadership: Leadership,
        won: Instant,
        transactions: BTreeMap<ByteString, Transaction>,
    ) {
        let partition = TxnPartition::new(leadership.clone(), won, transactions);
        self.partitions.loaded(&leadership, Ok(Arc::new(partition)));
    }
}
