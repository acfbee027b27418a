//! Answers to other nodes. A request that no correct node sends gets none: the error for it ends the
//! process of a Kafka controller.

use std::sync::Arc;

use super::leader::ParkedFetch;
use super::log_summary::Position;
use super::messages::{Body, Endpoints, Fetch, FetchSnapshot, Fetched, NodeId, Request, Vote};
use super::quorum_state::ElectionState;
use super::role::Role;
use super::voter_changes::Applicant;
use super::voters::ReplicaKey;
use super::{Caller, Effect, Raft, Read};
use klog_base::{ErrorCode, LeaderEpoch};

impl Raft {
    pub(super) fn on_request(&mut self, caller: Caller, request: Request) {
        match request {
            Request::Vote(vote) => self.on_vote(caller, &vote),
            Request::BeginQuorumEpoch { leader, epoch, endpoints, voter } => {
                if self.accept_leader(caller, leader, epoch, &endpoints) {
                    let error = self.check_receiver(voter.as_ref());
                    self.refuse(caller, error);
                }
            }
            Request::EndQuorumEpoch { leader, epoch, endpoints, preferred } => {
                if self.accept_leader(caller, leader, epoch, &endpoints) {
                    self.on_leader_resigned(&preferred);
                    self.refuse(caller, ErrorCode::None);
                }
            }
            Request::Fetch(fetch) => self.on_fetch(caller, fetch),
            Request::FetchSnapshot(fetch) => self.on_fetch_snapshot(caller, &fetch),
            Request::AddVoter { voter, ack_when_committed, in_pairs } => {
                self.on_add_voter(caller, Applicant { voter, ack_when_committed, in_pairs });
            }
            Request::RemoveVoter(voter) => self.on_remove_voter(caller, &voter),
            Request::UpdateVoter { epoch, voter } => self.on_update_voter(caller, epoch, voter),
            // The caller answers this request.
            Request::ApiVersions => self.effects.push(Effect::HangUp(caller)),
        }
    }

    /// INVALID_VOTER_KEY if the request is meant for another replica at this address.
    fn check_receiver(&self, voter: Option<&ReplicaKey>) -> ErrorCode {
        match voter.is_none_or(|voter| voter.matches(&self.own)) {
            true => ErrorCode::None,
            false => ErrorCode::InvalidVoterKey,
        }
    }

    fn on_vote(&mut self, caller: Caller, vote: &Vote) {
        let is_possible = match vote.pre_vote {
            true => vote.last.epoch <= vote.epoch,
            false => vote.last.epoch < vote.epoch,
        };
        if !is_possible || vote.candidate.id == self.own.id {
            return self.effects.push(Effect::HangUp(caller));
        }
        if let Some(doubt) = &mut self.doubt {
            doubt.hear(vote);
        }
        let refused = Body::Vote { granted: false };
        if vote.epoch < self.election.epoch {
            return self.respond(caller, ErrorCode::FencedLeaderEpoch, refused, None);
        }
        if vote.epoch > self.election.epoch {
            self.become_unattached(vote.epoch, None);
        }
        let error = self.check_receiver(vote.voter.as_ref());
        if error != ErrorCode::None {
            return self.respond(caller, error, refused, None);
        }
        let granted = self.grants(vote);
        if granted && !vote.pre_vote && self.election.voted.is_none() {
            self.save(ElectionState { voted: Some(vote.candidate), ..self.election });
            let renewed = self.random_election_at();
            if let Role::Unattached { election_at } = &mut self.role {
                *election_at = renewed;
            }
        }
        // The other voter has lost the leader too, and may have refused while it still had one.
        if vote.pre_vote
            && !granted
            && let Role::Prospective(nominee) = &mut self.role
        {
            nominee.tally.forget_refusal(vote.candidate.id);
        }
        self.respond(caller, ErrorCode::None, Body::Vote { granted }, None);
    }

    /// A candidate that is no voter as far as this node knows may get the vote: this node's log may
    /// lack the newest voters.
    fn grants(&self, vote: &Vote) -> bool {
        let may_elect = self.may_elect(vote.last, (!vote.pre_vote).then_some(vote.epoch));
        if self.is_rejoining || !may_elect || vote.last < self.log.last() {
            return false;
        }
        let has_voted_for_another =
            || self.election.voted.is_some_and(|voted| !voted.matches(&vote.candidate));
        let has_leader = || self.election.voted.is_none() && self.election.leader.is_some();
        match &self.role {
            Role::Leader(_) => false,
            Role::Follower(follower) => vote.pre_vote && !follower.has_leader,
            Role::Candidate(_) | Role::Resigned(_) => vote.pre_vote,
            Role::Unattached { .. } | Role::Prospective(_) => {
                vote.pre_vote || !has_voted_for_another() && !has_leader()
            }
        }
    }

    /// Follows the sender of a request that only a leader sends. Otherwise returns false, and the
    /// request is answered.
    fn accept_leader(
        &mut self,
        caller: Caller,
        leader: NodeId,
        epoch: LeaderEpoch,
        endpoints: &Arc<Endpoints>,
    ) -> bool {
        if epoch < self.election.epoch {
            self.refuse(caller, ErrorCode::FencedLeaderEpoch);
            return false;
        }
        let is_consistent =
            leader != self.own.id && self.learn(epoch, Some(leader), endpoints).is_ok();
        if !is_consistent {
            self.effects.push(Effect::HangUp(caller));
        }
        is_consistent
    }

    /// Begins an election after a wait that doubles from one preferred voter to the next.
    fn on_leader_resigned(&mut self, preferred: &[ReplicaKey]) {
        let longest = self.settings.election_backoff_max_ms;
        let place = preferred.iter().position(|voter| voter.matches(&self.own));
        let wait = match place.unwrap_or(preferred.len()) {
            0 => 0,
            place if place < preferred.len() => {
                let first = longest >> (preferred.len() - 1).min(62);
                longest.min(first << (place - 1).min(30))
            }
            _ => longest,
        };
        if let Role::Follower(follower) = &mut self.role {
            follower.fetch_by = self.now + wait;
            follower.has_leader = false;
        }
    }

    /// The error for a request that only the leader of `epoch` can answer.
    pub(super) fn check_leader(&self, epoch: LeaderEpoch) -> ErrorCode {
        match epoch.cmp(&self.election.epoch) {
            std::cmp::Ordering::Less => ErrorCode::FencedLeaderEpoch,
            std::cmp::Ordering::Greater => ErrorCode::UnknownLeaderEpoch,
            std::cmp::Ordering::Equal if self.leader().is_none() => ErrorCode::NotLeaderOrFollower,
            std::cmp::Ordering::Equal => ErrorCode::None,
        }
    }

    fn on_fetch(&mut self, caller: Caller, fetch: Fetch) {
        if fetch.last.epoch > fetch.epoch || fetch.replica.id == self.own.id {
            return self.effects.push(Effect::HangUp(caller));
        }
        let error = self.check_leader(fetch.epoch);
        let (log_end, now) = (self.log.end(), self.now);
        let Role::Leader(leader) = &mut self.role else { return self.refuse(caller, error) };
        if error != ErrorCode::None {
            return self.refuse(caller, error);
        }
        let fetched = match self.log.compare(fetch.last) {
            Position::Valid => {
                if fetch.replica.id >= 0 {
                    leader.fetched(fetch.replica, fetch.last.offset, log_end, now);
                }
                let until = now + fetch.max_wait_ms;
                leader.parked.push(ParkedFetch { caller, fetch, until });
                return self.advance_high_watermark();
            }
            Position::Diverging(end) => Fetched::Diverging(end),
            Position::Snapshot(id) => Fetched::Snapshot(id),
        };
        self.answer_fetch(caller, fetched, None);
    }

    fn answer_fetch(&mut self, caller: Caller, fetched: Fetched, read: Option<Read>) {
        let high_watermark = self.leader().and_then(|leader| leader.high_watermark);
        let body = Body::Fetch { high_watermark, log_start: self.log.start(), fetched };
        self.respond(caller, ErrorCode::None, body, read);
    }

    /// Answers the fetches for which there is news, or no more time.
    pub(super) fn answer_parked_fetches(&mut self) {
        let Role::Leader(leader) = &mut self.role else { return };
        for ParkedFetch { caller, fetch, .. } in leader.take_ready(self.log.end(), self.now) {
            let from = fetch.last.offset;
            let has_records = from < self.log.end();
            let read = has_records.then_some(Read::Log { from, max_bytes: fetch.max_bytes });
            self.answer_fetch(caller, Fetched::Records(Default::default()), read);
        }
    }

    fn on_fetch_snapshot(&mut self, caller: Caller, fetch: &FetchSnapshot) {
        let error = self.check_leader(fetch.epoch);
        let now = self.now;
        let Role::Leader(leader) = &mut self.role else { return self.refuse(caller, error) };
        if error != ErrorCode::None {
            return self.refuse(caller, error);
        }
        if fetch.replica.id >= 0 {
            leader.heard(fetch.replica, now);
        }
        let FetchSnapshot { snapshot: id, position, max_bytes, .. } = *fetch;
        let read = Read::Snapshot { id, position, max_bytes };
        self.respond(caller, ErrorCode::None, Body::Empty, Some(read));
    }

    /// Raises the high watermark as far as the voters allow.
    pub(super) fn advance_high_watermark(&mut self) {
        let (voters, flushed) = (self.voters.latest(), self.log.flushed());
        let Role::Leader(leader) = &mut self.role else { return };
        let committed = leader.committed(voters, &self.own, flushed);
        if committed > leader.high_watermark {
            leader.high_watermark = committed;
            self.commit(committed.unwrap_or_default());
            self.finish_voter_change();
        }
    }
}
