//! The transactional ids in one partition of `__transaction_state`.

use std::collections::BTreeMap;
use std::sync::Arc;

use bytestring::ByteString;

use crate::leadership::{Durable, Leadership};
use klog_base::{HashMap, HashSet};
use klog_os::Instant;
use klog_os::event_loops::LoopMutex;
use klog_os::sync::{Mutex, RwLock};
use klog_txn::{ProducerIdAndEpoch, Transaction};

/// A transactional id, shared by requests and background tasks.
pub(crate) type SharedTxn = Arc<LoopMutex<CoordinatedTxn>>;

#[derive(Default)]
pub(crate) struct CoordinatedTxn {
    /// The state as last written; `None` before the first write.
    pub state: Option<Transaction>,
    /// To wait for before the first marker of an ending transaction.
    pub outcome_durable: Durable,
    /// Whether a task is writing the markers.
    pub is_finishing: bool,
    /// A producer, and the time of the oldest connection that may bring its EndTxn: the one that
    /// brought the last, or any since this broker became the coordinator.
    pub ends_since: Option<(ProducerIdAndEpoch, Instant)>,
    /// Set on removal from its [`TxnPartition`]. A request that still holds the id tells its client
    /// to retry.
    pub deleted: bool,
}

/// The state of one partition of `__transaction_state`.
pub(crate) struct TxnPartition {
    pub leadership: Leadership,
    by_id: RwLock<HashMap<ByteString, SharedTxn>>,
    /// Ids whose transactions have an outcome but miss markers.
    pub unfinished: Mutex<HashSet<ByteString>>,
}

impl TxnPartition {
    /// The partition with the transactions that were loaded from it. `won` is when the leadership
    /// began: until then, their producers may have ended transactions at another coordinator.
    pub(crate) fn new(
        leadership: Leadership,
        won: Instant,
        loaded: BTreeMap<ByteString, Transaction>,
    ) -> TxnPartition {
        // Other brokers may not hear of an outcome that could still be lost.
        let committed = leadership.until_committed();
        let ending = loaded.iter().filter(|(_, state)| state.state.is_ending());
        let unfinished = ending.map(|(id, _)| id.clone()).collect();
        let coordinated = |state: Transaction| CoordinatedTxn {
            outcome_durable: committed.clone().filter(|_| state.state.is_ending()),
            ends_since: Some((state.producer(), won)),
            state: Some(state),
            ..CoordinatedTxn::default()
        };
        let shared = |(id, state)| (id, Arc::new(LoopMutex::new(coordinated(state))));
        let by_id = loaded.into_iter().map(shared).collect();
        TxnPartition { leadership, by_id: RwLock::new(by_id), unfinished: Mutex::new(unfinished) }
    }

    pub(crate) fn find(&self, id: &ByteString) -> Option<SharedTxn> {
        self.by_id.read().get(id).cloned()
    }

    pub(crate) fn create(&self, id: &ByteString) -> SharedTxn {
        // Copied, as a slice would keep the request's frame in memory.
        self.by_id.write().entry(ByteString::from(&**id)).or_default().clone()
    }

    pub(crate) fn all(&self) -> Vec<(ByteString, SharedTxn)> {
        self.by_id.read().iter().map(|(id, found)| (id.clone(), found.clone())).collect()
    }

    pub(crate) fn len(&self) -> usize {
        self.by_id.read().len()
    }

    pub(crate) fn remove(&self, id: &ByteString) {
        self.by_id.write().remove(id);
    }
}

/// All transactional ids of some partitions.
pub(crate) fn ids_of(
    partitions: &[Arc<TxnPartition>],
) -> impl Iterator<Item = (Arc<TxnPartition>, ByteString, SharedTxn)> {
    partitions.iter().flat_map(|partition| {
        let all = partition.all().into_iter();
        all.map(move |(id, found)| (partition.clone(), id, found))
    })
}
