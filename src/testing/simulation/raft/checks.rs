//! Checks when a node promises something, and after each change of its log.

use klog_base::Offset;
use klog_raft::{ElectionState, Vote};

use super::checker::Invariant::*;
use super::context::Shared;
use super::node::Node;
use super::settings::Sabotage;

impl Node {
    /// A node has saved this state.
    pub(super) fn check_election(&mut self, election: &ElectionState, shared: &mut Shared) {
        let &ElectionState { epoch, leader, voted } = election;
        let holds = epoch >= self.epoch || shared.has(Sabotage::ForgetVotes);
        shared.checker.check(holds, NeverBack, || format!("{} is in {election:?}", self.id));
        self.epoch = epoch;
        if leader == Some(self.id) {
            shared.checker.leads(self.id, epoch, self.disk.start, &self.disk.log);
        } else if voted.is_some_and(|voted| voted.id == self.id) {
            let other = shared.candidates.insert(epoch, self.id);
            if other.is_some_and(|other| other != self.id) {
                shared.count("rival candidates");
            }
        }
    }

    /// A power cut after the response must not allow a second vote.
    pub(super) fn check_vote(&self, vote: &Vote, shared: &mut Shared) {
        let saved = self.disk.election().unwrap_or_default();
        let voted = saved.voted.is_some_and(|voted| voted.matches(&vote.candidate));
        let holds = vote.pre_vote || saved.epoch == vote.epoch && voted;
        shared.checker.check(holds, PromisesAreDurable, || {
            format!("{} has saved {saved:?}, but answers {vote:?}", self.id)
        });
    }

    /// A candidate may restart, and get the same votes again.
    pub(super) fn check_claim(&self, vote: &Vote, shared: &mut Shared) {
        let end = vote.last.offset;
        let last = self.disk.log.iter().find(|batch| batch.end == end);
        let holds =
            vote.pre_vote || last.map_or(end == self.disk.start, |it| self.disk.has_durably(it));
        shared.checker.check(holds, PromisesAreDurable, || {
            format!("{} claims records that are not on disk: {vote:?}", self.id)
        });
    }

    pub(super) fn check_committed(&mut self, end: Offset, shared: &mut Shared) {
        let process = self.process.as_mut().expect("it runs");
        let (checked, epoch) = (process.checked, process.raft.epoch());
        shared.checker.check(end > checked, NeverBack, || format!("{} commits {end}", self.id));
        shared.checker.commits(self.id, epoch, &self.disk.log, checked, end);
        process.checked = end;
        if process.raft.leader().is_some() {
            shared.leader_committed = Some((end, process.raft.voters().latest().clone()));
        }
    }

    pub(super) fn check_voters(&self, shared: &mut Shared) {
        let Some(process) = &self.process else { return };
        let (known, logged) = (process.raft.voters().latest(), self.voters_on_disk(shared));
        shared.checker.check(*known == logged, VotersMatchLog, || {
            format!("{} takes {known:?} for the voters, its log names {logged:?}", self.id)
        });
    }
}
