//! The promises that a run checks.

use crate::machine::fail;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Invariant {
    /// A record that all in-sync replicas have acknowledged stays at its offset.
    AcknowledgedStay,
    /// With `read_committed`, no aborted or failed record is visible.
    AbortedHidden,
    /// An offset holds the same bytes on each replica, for ever. A compacted topic has the same
    /// newest value of each key.
    ReplicasEqual,
    /// A producer's records keep their order, and none is written twice.
    OrderedOnce,
    /// A transaction is visible as a whole, and the last stable offset advances.
    TransactionsWhole,
    /// Offsets of partitions and groups, and the results of share groups, never go back.
    NeverBack,
    /// A partition has one owner in a generation of its group, and zombies are fenced.
    OneOwner,
    /// An acknowledged record is on `min.insync.replicas` nodes.
    EnoughReplicas,
    /// The cluster has one history, with all acknowledged changes of its metadata.
    OneCluster,
    /// The cluster works while a majority does, and consumers get every committed record.
    Progress,
    /// The requests of one connection take effect in their order.
    RequestOrder,
    /// A partition with a healthy majority serves again within a session, however long a fault lasts.
    FaultContained,
    /// The pages for health and metrics answer, and are true, also while a part is stuck.
    TrueHealth,
}

impl Invariant {
    /// klog does not keep these promises yet, so only a plan that names them checks them.
    pub const OPEN: [Invariant; 3] =
        [Invariant::RequestOrder, Invariant::FaultContained, Invariant::TrueHealth];

    /// Ends the run.
    pub(super) fn broken(self, detail: String) {
        fail(&format!("{self:?}"), detail);
    }

    pub(super) fn check(self, holds: bool, detail: impl FnOnce() -> String) {
        if !holds {
            self.broken(detail());
        }
    }
}
