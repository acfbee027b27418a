//! Loads groups and transactions when this broker wins the leadership of their partitions.

use std::collections::BTreeSet;
use std::mem::take;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use super::groups::GroupCoordinator;
use super::leadership::Leadership;
use super::led_partitions::{LedPartitions, PartitionsNow};
use super::migration::migrate;
use super::topic::CoordinatorTopic;
use super::txns::TransactionCoordinator;
use klog_base::ErrorCode;
use klog_config::Topology;
use klog_os::Instant;
use klog_os::sync::Mutex;
use klog_partition::Storage;

#[derive(Debug)]
pub struct Loader {
    storage: Arc<Storage>,
    groups: Arc<GroupCoordinator>,
    transactions: Arc<TransactionCoordinator>,
    has_started: AtomicBool,
    /// Two migrations never run at once.
    turn: Mutex<()>,
}

impl Loader {
    pub fn new(
        storage: Arc<Storage>,
        groups: Arc<GroupCoordinator>,
        transactions: Arc<TransactionCoordinator>,
    ) -> Arc<Loader> {
        let (has_started, turn) = Default::default();
        Arc::new(Loader { storage, groups, transactions, has_started, turn })
    }

    /// Drops the state of lost partitions, and loads won ones on the blocking pool. Meanwhile,
    /// requests for them get COORDINATOR_LOAD_IN_PROGRESS. Call this after the partitions got their
    /// roles.
    pub fn follow_leadership(self: &Arc<Loader>) {
        let (won, is_single_node) = (Instant::now(), is_single_node(&self.storage));
        let ends_orphans = !self.has_started.swap(true, Ordering::AcqRel) && is_single_node;
        let mut offsets = self.groups.partitions.follow(|| self.led(CoordinatorTopic::Offsets));
        let mut states =
            self.transactions.partitions.follow(|| self.led(CoordinatorTopic::Transactions));
        // A topic that this image lacks was deleted. A later topic of the same name must not inherit
        // its offsets.
        let image = self.storage.image();
        // No client of a new topic should have to retry.
        if offsets.iter().all(Leadership::is_empty) {
            self.groups.load(take(&mut offsets), &image);
        }
        if !ends_orphans && states.iter().all(Leadership::is_empty) {
            self.transactions.load(take(&mut states), won);
        }
        if !ends_orphans && offsets.is_empty() && states.is_empty() {
            return;
        }
        if !is_single_node {
            self.spawn(move |this| this.groups.load(offsets, &image));
            return self.spawn(move |this| this.transactions.load(states, won));
        }
        self.spawn(move |this| {
            let _turn = this.turn.lock();
            let [without_groups, without_states] = migrate(&this.storage, &offsets, &states);
            // Groups come first, as the markers of transactions may end offsets of groups.
            this.groups.load(refuse(&this.groups.partitions, offsets, &without_groups), &image);
            let states = refuse(&this.transactions.partitions, states, &without_states);
            match ends_orphans {
                true => this.transactions.load_all(states, won),
                false => this.transactions.load(states, won),
            }
        });
    }

    fn led(&self, topic: CoordinatorTopic) -> PartitionsNow {
        PartitionsNow::of(&self.storage, topic)
    }

    fn spawn(self: &Arc<Loader>, load: impl FnOnce(&Loader) + Send + 'static) {
        let this = self.clone();
        drop(self.storage.tasks.blocking(move || load(&this)));
    }
}

/// Whether this broker knows every group and every transaction.
pub(crate) fn is_single_node(storage: &Storage) -> bool {
    storage.config.topology() != Topology::BrokerOnly && storage.image().brokers().len() == 1
}

/// Makes the `incomplete` partitions unavailable, and returns the others.
fn refuse<S>(
    partitions: &LedPartitions<S>,
    mut to_load: Vec<Leadership>,
    incomplete: &BTreeSet<i32>,
) -> Vec<Leadership> {
    for leadership in to_load.extract_if(.., |it| incomplete.contains(&it.index())) {
        partitions.loaded(&leadership, Err(ErrorCode::CoordinatorNotAvailable));
    }
    to_load
}
