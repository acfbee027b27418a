//! A voter whose disk is a copy may have lost records and votes. It takes part in an election only once
//! all other voters have told it the ends of their logs, which they do by asking for its vote.

use std::collections::BTreeMap;

use super::messages::{NodeId, Vote};
use super::{LogEnd, Raft};
use klog_base::LeaderEpoch;

/// For each voter that was heard since the start: its epoch at first, and the end of its log at last.
#[derive(Clone, Debug, Default)]
pub(super) struct Doubt(BTreeMap<NodeId, (LeaderEpoch, LogEnd)>);

impl Doubt {
    pub(super) fn hear(&mut self, vote: &Vote) {
        self.0.entry(vote.candidate.id).or_insert((vote.epoch, vote.last)).1 = vote.last;
    }
}

impl Raft {
    /// See [`super::Stored::is_copy`].
    pub fn is_doubted(&self) -> bool {
        self.doubt.is_some()
    }

    /// Whether this node may help to elect a log that ends at `last`. `epoch` is that of the election,
    /// unless it is a pre-vote: the node may have voted in each epoch that began before its start.
    pub(super) fn may_elect(&self, last: LogEnd, epoch: Option<LeaderEpoch>) -> bool {
        let Some(Doubt(heard)) = &self.doubt else { return true };
        let mut others = self.voters.latest().iter().filter(|voter| voter.id != self.own.id);
        others.all(|voter| {
            heard.get(&voter.id).is_some_and(|(first, theirs)| {
                last >= *theirs && epoch.is_none_or(|epoch| epoch > *first)
            })
        })
    }
}
