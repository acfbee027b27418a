//! The faults of the negative controls. Each is put between the state machine and its caller.

use klog_base::Offset;
use klog_raft::{Body, Effect, Input, ReplicaKey, Request, Response, Role, Vote};
use klog_record::control::{ControlRecord, Voter};

use super::context::Shared;
use super::node::{Node, Process};
use super::settings::Sabotage;

/// Changes what the state machine learns.
pub(crate) fn spoil_input(process: &mut Process, input: &mut Input) {
    if let Input::Appended(batches) = input
        && let Some(first) = batches.first_mut()
        && let Some(voters) = process.removed_voters.take()
    {
        first.control.insert(0, (process.raft.log().end(), voters));
    }
}

/// Changes what the state machine wants.
pub(crate) fn spoil_effects(process: &Process, effects: &mut Vec<Effect>, shared: &Shared) {
    if shared.has(Sabotage::AnswerBeforeSave) {
        let is_vote = |effect: &Effect| {
            matches!(
                effect,
                Effect::Reply { response: Response { body: Body::Vote { .. }, .. }, .. }
            )
        };
        effects.sort_by_key(|effect| !is_vote(effect));
    }
    if let Some(end) = early_commit(process, shared) {
        effects.push(Effect::HighWatermark(end));
        let mut known = process.checked;
        effects.retain(|effect| match effect {
            Effect::HighWatermark(end) => {
                let is_news = *end > known;
                known = known.max(*end);
                is_news
            }
            _ => true,
        });
    }
    for effect in effects {
        if let Effect::Send { request: Request::Vote(vote), .. } = effect
            && shared.has(Sabotage::ClaimUnflushed)
        {
            vote.last = process.raft.log().last();
        }
    }
}

/// The end of what a leader takes as committed too early.
fn early_commit(process: &Process, shared: &Shared) -> Option<Offset> {
    let (raft, flushed) = (&process.raft, process.raft.log().flushed());
    if shared.has(Sabotage::CommitAlone) {
        return raft.leader().map(|_| flushed);
    }
    let leader = raft.leader().filter(|_| shared.has(Sabotage::CommitOldEpochs));
    let replicas = leader?.replicas();
    let end = |voter: &Voter| {
        let key = ReplicaKey { id: voter.id, directory: voter.directory_id };
        let replica = replicas.iter().find(|replica| key.matches(&replica.key));
        if raft.status().leader == Some(voter.id) { Some(flushed) } else { replica?.end }
    };
    let mut ends: Vec<_> = raft.voters().latest().iter().map(end).collect();
    ends.sort_unstable();
    ends[(ends.len() - 1) / 2]
}

/// Whether a node that refuses its vote grants it nevertheless.
pub(crate) fn grants_second_vote(process: &Process, vote: &Vote, shared: &Shared) -> bool {
    shared.has(Sabotage::VoteTwice)
        && !vote.pre_vote
        && vote.epoch == process.raft.epoch()
        && vote.last >= process.raft.log().last()
        && matches!(process.raft.role(), Role::Unattached { .. } | Role::Prospective(_))
}

impl Node {
    /// The voters that a truncation is about to remove, if they are to remain in office.
    pub(crate) fn removed_voters(&self, end: Offset, shared: &Shared) -> Option<ControlRecord> {
        let removed = self.disk.log.iter().filter(|batch| batch.base >= end);
        let control = removed.flat_map(|batch| &batch.control).map(|(_, record)| record);
        let mut voters = control.filter(|record| matches!(record, ControlRecord::Voters(_)));
        voters.next_back().filter(|_| shared.has(Sabotage::KeepRemovedVoters)).cloned()
    }
}
