//! Changes of the role. `quorum-state` is saved before anything else happens in the new role.

use std::sync::Arc;

use super::leader::Leader;
use super::log_summary::LogEnd;
use super::messages::{Endpoints, NodeId};
use super::quorum_state::ElectionState;
use super::role::{Follower, Nominee, Resigned, Role, Tally};
use super::{Effect, Raft, voters};
use klog_base::{ErrorCode, LeaderEpoch};
use klog_record::control::{ControlRecord, LeaderChange};

/// Another node claims that two nodes lead one epoch.
pub(super) struct TwoLeaders;

impl Raft {
    /// The role in which a node continues after a restart.
    pub(super) fn start(&mut self) {
        let last = self.log.last().epoch;
        let saved = self.election;
        let election_at = self.random_election_at();
        self.role = Role::Unattached { election_at };
        if saved.epoch < last {
            self.save(ElectionState { epoch: last, ..ElectionState::default() });
        } else if saved.leader == Some(self.own.id) {
            // Unflushed records may be lost, and others could get their offsets in this epoch.
            self.leader_endpoints = Arc::new(self.settings.own.endpoints.clone());
            let others = self.voters.latest().iter().map(voters::key);
            self.role = Role::Resigned(Resigned {
                ends_at: if self.is_only_voter() { self.now } else { election_at },
                unaware: self.other_voters(),
                preferred: others.filter(|voter| voter.id != self.own.id).collect(),
            });
        } else if let Some(leader) = saved.leader {
            let endpoints = self.known_endpoints(leader);
            if !endpoints.is_empty() {
                self.become_follower(saved.epoch, leader, endpoints);
            }
        } else if saved.voted.is_some_and(|voted| voted.matches(&self.own)) && self.is_voter() {
            let tally = Tally::new(self.voters.latest(), &self.own);
            self.role = Role::Candidate(Nominee { tally, ends_at: election_at });
        }
    }

    pub(super) fn random_election_at(&mut self) -> i64 {
        let timeout = self.settings.election_timeout_ms;
        self.now + timeout + self.rng.below(timeout as usize) as i64
    }

    fn other_voters(&self) -> Vec<NodeId> {
        let ids = self.voters.latest().iter().map(|voter| voter.id);
        ids.filter(|id| *id != self.own.id).collect()
    }

    /// The listeners of a voter.
    fn known_endpoints(&self, node: NodeId) -> Arc<Endpoints> {
        let voter = self.voters.latest().find(node);
        voter.map(|voter| Arc::new(voter.endpoints.clone())).unwrap_or_default()
    }

    pub(super) fn save(&mut self, election: ElectionState) {
        assert!(election.epoch >= self.election.epoch, "epochs never decrease");
        if election == self.election {
            return;
        }
        self.election = election;
        match self.effects.last_mut() {
            // Nothing happened in between.
            Some(Effect::Save(last)) => *last = election,
            _ => self.effects.push(Effect::Save(election)),
        }
    }

    /// Changes the role after the election state. Responses to earlier requests are ignored.
    fn change_role(&mut self, role: Role) {
        self.connections.reset();
        if let Role::Leader(leader) = std::mem::replace(&mut self.role, role) {
            let change = leader.change.and_then(|change| change.caller);
            for caller in leader.parked.into_iter().map(|parked| parked.caller).chain(change) {
                self.refuse(caller, ErrorCode::NotLeaderOrFollower);
            }
        }
    }

    pub(super) fn become_unattached(&mut self, epoch: LeaderEpoch, leader: Option<NodeId>) {
        let election_at = self.role.election_at();
        let election_at = election_at.unwrap_or_else(|| self.random_election_at());
        let voted = self.election.voted.filter(|_| epoch == self.election.epoch);
        self.save(ElectionState { epoch, leader, voted });
        self.leader_endpoints = Arc::default();
        self.change_role(Role::Unattached { election_at });
    }

    pub(super) fn become_follower(
        &mut self,
        epoch: LeaderEpoch,
        leader: NodeId,
        endpoints: Arc<Endpoints>,
    ) {
        let voted = self.election.voted.filter(|_| epoch == self.election.epoch);
        self.save(ElectionState { epoch, leader: Some(leader), voted });
        self.leader_endpoints = endpoints;
        self.change_role(Role::Follower(Follower {
            fetch_by: self.now + self.settings.fetch_timeout_ms,
            has_leader: false,
            update_voter_at: self.now + self.settings.fetch_timeout_ms,
            has_updated_voter: false,
            has_asked: false,
            leader_high_watermark: None,
            download: None,
        }));
    }

    /// Asks the other voters whether they would vote for this node.
    pub(super) fn become_prospective(&mut self) {
        let tally = Tally::new(self.voters.latest(), &self.own);
        let ends_at = self.random_election_at();
        self.change_role(Role::Prospective(Nominee { tally, ends_at }));
    }

    /// A pre-vote was lost.
    pub(super) fn give_up_election(&mut self) {
        let ElectionState { epoch, leader, .. } = self.election;
        match leader {
            Some(leader) if !self.leader_endpoints.is_empty() => {
                self.become_follower(epoch, leader, self.leader_endpoints.clone());
            }
            _ => self.become_unattached(epoch, leader),
        }
        if let Role::Unattached { election_at } = &mut self.role {
            *election_at = (*election_at).max(self.no_election_before);
        }
    }

    pub(super) fn become_candidate(&mut self) {
        let epoch = LeaderEpoch::new(self.election.epoch.get() + 1);
        self.save(ElectionState { epoch, leader: None, voted: Some(self.own) });
        self.leader_endpoints = Arc::default();
        let tally = Tally::new(self.voters.latest(), &self.own);
        let ends_at = self.random_election_at();
        self.change_role(Role::Candidate(Nominee { tally, ends_at }));
    }

    pub(super) fn become_leader(&mut self, granting: &[NodeId]) {
        let epoch = self.election.epoch;
        self.save(ElectionState { epoch, leader: Some(self.own.id), voted: None });
        self.leader_endpoints = Arc::new(self.settings.own.endpoints.clone());
        self.change_role(Role::Leader(Leader::new(self.log.end(), self.now)));
        self.rejoin();
        let first = self.first_records(granting);
        self.effects.push(Effect::AppendControl(first));
    }

    /// The first batch of an epoch. Only a record of its own epoch lets a leader commit older ones.
    fn first_records(&self, granting: &[NodeId]) -> Vec<ControlRecord> {
        // Kafka writes version 0, without directory ids.
        let ids = |ids: &mut dyn Iterator<Item = NodeId>| {
            ids.map(|id| (id, klog_base::TopicId::ZERO)).collect()
        };
        let voters = self.voters.latest();
        let mut records = vec![ControlRecord::LeaderChange(LeaderChange {
            version: 0,
            leader_id: self.own.id,
            voters: ids(&mut voters.iter().map(|voter| voter.id)),
            granting_voters: ids(&mut granting.iter().copied()),
        })];
        let version = self.voters.kraft_version();
        let is_outdated = voters.find(self.own.id) != Some(&self.settings.own);
        if version > 0 && (self.voters.latest_offset().is_none() || is_outdated) {
            let voters = voters.with(self.settings.own.clone());
            records.push(ControlRecord::KraftVersion { version });
            records.push(ControlRecord::Voters(voters.iter().cloned().collect()));
        }
        records
    }

    pub(super) fn resign(&mut self) {
        let Role::Leader(leader) = &self.role else { return };
        let preferred = leader.successors(self.voters.latest(), self.own.id);
        let resigned = Resigned {
            ends_at: self.random_election_at(),
            unaware: self.other_voters(),
            preferred: preferred.into(),
        };
        self.change_role(Role::Resigned(resigned));
    }

    /// Takes another node's view of the quorum.
    ///
    /// # Errors
    /// The view contradicts this node's, and must not be answered.
    pub(super) fn learn(
        &mut self,
        epoch: LeaderEpoch,
        leader: Option<NodeId>,
        endpoints: &Arc<Endpoints>,
    ) -> Result<(), TwoLeaders> {
        let known = self.election;
        let Some(leader) = leader else {
            if epoch > known.epoch {
                self.become_unattached(epoch, None);
            }
            return Ok(());
        };
        if leader == self.own.id {
            let was_leader = epoch == known.epoch && known.leader == Some(leader);
            return if was_leader || epoch < known.epoch { Ok(()) } else { Err(TwoLeaders) };
        }
        let endpoints = match endpoints.is_empty() {
            true => self.known_endpoints(leader),
            false => endpoints.clone(),
        };
        if epoch == known.epoch && known.leader.is_some_and(|known| known != leader) {
            return Err(TwoLeaders);
        }
        let is_reachable = voters::address(&endpoints, &self.settings.listener).is_some();
        let is_news = epoch > known.epoch || epoch == known.epoch && known.leader.is_none();
        if is_news && !is_reachable {
            self.become_unattached(epoch, Some(leader));
        } else if is_news || epoch == known.epoch && is_reachable && !self.can_reach_leader() {
            self.become_follower(epoch, leader, endpoints);
        } else if epoch == known.epoch && is_reachable && self.reached_leader_in != Some(epoch) {
            // The leader may have moved: its new address is in a record that this node has to fetch.
            self.leader_endpoints = endpoints;
        } else if epoch == known.epoch && endpoints.len() > self.leader_endpoints.len() {
            self.leader_endpoints = endpoints;
        }
        Ok(())
    }

    fn can_reach_leader(&self) -> bool {
        voters::address(&self.leader_endpoints, &self.settings.listener).is_some()
    }

    /// The end of the log that a candidate may claim. A voter grants its vote again after the
    /// candidate's restart, when unflushed records may be lost.
    pub(super) fn claimed_end(&self) -> LogEnd {
        self.log.last_flushed()
    }
}
