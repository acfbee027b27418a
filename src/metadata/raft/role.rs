//! The roles of a node and what each of them remembers.

use std::sync::Arc;

use super::leader::Leader;
use super::log_summary::LogEnd;
use super::messages::NodeId;
use super::voters::{ReplicaKey, VoterSet, key};
use klog_base::Offset;

/// The role of a node. Observers are only `Unattached` or `Follower`.
#[derive(Clone, Debug)]
pub enum Role {
    /// The node knows no leader, or none of the leader's listeners.
    Unattached {
        election_at: i64,
    },
    /// The node asks whether it would win an election (a pre-vote). It has not changed the epoch.
    Prospective(Nominee),
    /// The node has begun a new epoch and asks for votes.
    Candidate(Nominee),
    Leader(Leader),
    /// The node has led this epoch, and cannot vote in it.
    Resigned(Resigned),
    Follower(Follower),
}

impl Role {
    /// When the node begins an election, if nothing happens before.
    pub(super) fn election_at(&self) -> Option<i64> {
        match self {
            Role::Unattached { election_at } => Some(*election_at),
            Role::Prospective(nominee) if nominee.tally.is_lost() => None,
            Role::Prospective(nominee) | Role::Candidate(nominee) => Some(nominee.ends_at),
            Role::Resigned(resigned) => Some(resigned.ends_at),
            Role::Leader(_) | Role::Follower(_) => None,
        }
    }
}

#[derive(Clone, Debug)]
pub struct Nominee {
    pub(super) tally: Tally,
    pub(super) ends_at: i64,
}

#[derive(Clone, Debug)]
pub struct Resigned {
    pub(super) ends_at: i64,
    /// The voters that do not know yet.
    pub(super) unaware: Vec<NodeId>,
    pub(super) preferred: Arc<[ReplicaKey]>,
}

#[derive(Clone, Debug)]
pub struct Follower {
    /// When the node begins an election without a successful fetch.
    pub(super) fetch_by: i64,
    /// The last fetch succeeded, and there is no sign yet that the leader has gone since. Such a
    /// node grants no pre-vote.
    pub(super) has_leader: bool,
    /// When the node next compares its own entry among the voters.
    pub(super) update_voter_at: i64,
    pub(super) has_updated_voter: bool,
    /// The node has asked for a change of its entry, and has not fetched since. The leader may take
    /// long to refuse, and the node must not stop reading the log for that.
    pub(super) has_asked: bool,
    /// The high watermark of the newest response.
    pub(super) leader_high_watermark: Option<Offset>,
    /// The snapshot that is being fetched, and how much of it is here.
    pub(super) download: Option<(LogEnd, u64)>,
}

/// The votes in one election.
#[derive(Clone, Debug)]
pub(crate) struct Tally(Vec<(ReplicaKey, Option<bool>)>);

impl Tally {
    /// The node votes for itself.
    pub(super) fn new(voters: &VoterSet, own: &ReplicaKey) -> Tally {
        let vote = |voter: ReplicaKey| (voter, voter.matches(own).then_some(true));
        Tally(voters.iter().map(key).map(vote).collect())
    }

    pub(super) fn note(&mut self, voter: NodeId, granted: bool) {
        if let Some((_, vote)) = self.0.iter_mut().find(|(key, _)| key.id == voter) {
            *vote = Some(granted);
        }
    }

    /// Forgets a refusal: the voter may decide differently now.
    pub(super) fn forget_refusal(&mut self, voter: NodeId) {
        if let Some((_, vote)) = self.0.iter_mut().find(|(key, _)| key.id == voter) {
            *vote = vote.filter(|granted| *granted);
        }
    }

    fn count(&self, wanted: bool) -> usize {
        self.0.iter().filter(|(_, vote)| *vote == Some(wanted)).count()
    }

    pub(super) fn is_won(&self) -> bool {
        self.count(true) > self.0.len() / 2
    }

    /// Whether the votes that are missing cannot make a majority any more.
    pub(super) fn is_lost(&self) -> bool {
        self.0.len() - self.count(false) <= self.0.len() / 2
    }

    pub(super) fn missing(&self) -> Vec<ReplicaKey> {
        self.0.iter().filter(|(_, vote)| vote.is_none()).map(|(voter, _)| *voter).collect()
    }

    pub(super) fn granting(&self) -> Vec<NodeId> {
        self.0.iter().filter(|(_, vote)| *vote == Some(true)).map(|(voter, _)| voter.id).collect()
    }
}
