//! Checks after each step, on all nodes together.

use std::collections::BTreeMap;
use std::ops::Bound;
use std::rc::Rc;

use klog_base::{LeaderEpoch, Offset};
use klog_raft::NodeId;

use super::disk::{Batch, Log};

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Invariant {
    OneLeaderPerEpoch,
    /// Epochs and high watermarks do not decrease.
    NeverBack,
    /// A vote, and the records that a candidate claims, survive a power cut.
    PromisesAreDurable,
    MajorityHasCommitted,
    /// All nodes have the same committed records.
    CommittedStays,
    /// A leader has what was committed in earlier epochs.
    LeadersHaveCommitted,
    /// The voters are those of the log, up to its end.
    VotersMatchLog,
    LogsStartAtSnapshots,
    /// No node has to refuse a response, except to itself.
    RequestsMakeSense,
    Progress,
}

#[derive(Clone, Debug)]
pub struct Violation {
    pub invariant: Invariant,
    pub detail: String,
}

/// A leader, with its log when it was elected.
struct Elected {
    node: NodeId,
    start: Offset,
    log: Log,
}

impl Elected {
    fn has(&self, batch: &Rc<Batch>) -> bool {
        let at = self.log.partition_point(|own| own.base < batch.base);
        batch.end <= self.start || self.log.get(at).is_some_and(|own| Rc::ptr_eq(own, batch))
    }
}

#[derive(Default)]
pub struct Checker {
    pub violation: Option<Violation>,
    leaders: BTreeMap<LeaderEpoch, Elected>,
    /// The batches that some node knew as committed.
    committed: Log,
    /// The epoch in which each of them was committed.
    epochs: Vec<LeaderEpoch>,
}

impl Checker {
    pub fn check(&mut self, holds: bool, invariant: Invariant, detail: impl FnOnce() -> String) {
        if !holds && self.violation.is_none() {
            self.violation = Some(Violation { invariant, detail: detail() });
        }
    }

    pub fn leads(&mut self, node: NodeId, epoch: LeaderEpoch, start: Offset, log: &Log) {
        let elected = Elected { node, start, log: log.clone() };
        let earlier = self.epochs.partition_point(|committed| *committed < epoch);
        let missing = self.committed[..earlier].iter().find(|batch| !elected.has(batch)).cloned();
        self.check(missing.is_none(), Invariant::LeadersHaveCommitted, || {
            format!("{node} leads epoch {epoch} without {missing:?}")
        });
        let former = self.leaders.insert(epoch, elected).map(|former| former.node);
        self.check(former.is_none(), Invariant::OneLeaderPerEpoch, || {
            format!("{former:?} and {node} are elected in epoch {epoch}")
        });
    }

    pub fn committed_end(&self) -> Offset {
        self.committed.last().map_or(Offset::ZERO, |batch| batch.end)
    }

    /// A node in this epoch knows the part of its log between the offsets as committed.
    pub fn commits(
        &mut self,
        node: NodeId,
        epoch: LeaderEpoch,
        log: &Log,
        from: Offset,
        to: Offset,
    ) {
        let first = log.partition_point(|batch| batch.end <= from);
        for batch in log[first..].iter().take_while(|batch| batch.end <= to) {
            let at = self.committed.partition_point(|known| known.base < batch.base);
            if let Some(known) = self.committed.get(at).cloned() {
                self.check(Rc::ptr_eq(&known, batch), Invariant::CommittedStays, || {
                    format!("{node} has {batch:?} in place of {known:?}")
                });
                continue;
            }
            self.committed.push(batch.clone());
            self.epochs.push(epoch);
            let mut later = self.leaders.range((Bound::Excluded(epoch), Bound::Unbounded));
            let lacking = later.find(|(_, leader)| !leader.has(batch)).map(|(epoch, _)| *epoch);
            self.check(lacking.is_none(), Invariant::LeadersHaveCommitted, || {
                format!("{node} commits {batch:?}, which the leader of {lacking:?} lacks")
            });
        }
    }

    /// The committed batch that ends at an offset.
    pub fn ending_at(&self, end: Offset) -> Option<&Rc<Batch>> {
        let at = self.committed.partition_point(|batch| batch.end < end);
        self.committed.get(at).filter(|batch| batch.end == end)
    }
}
