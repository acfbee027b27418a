//! What a node does on its own: elections, requests, and the end of waits. [`Raft::wake_at`] follows
//! from the times that were not due yet.

use super::messages::{Address, Fetch, FetchSnapshot, NodeId, Request, Vote};
use super::role::Role;
use super::{Effect, Raft, voters};
use klog_base::LeaderEpoch;

impl Raft {
    pub(super) fn on_time(&mut self) {
        self.connections.expire(self.now);
        self.wake_at = i64::MAX;
        // Each change of the role asks for the work of the new one.
        while self.work() {
            self.wake_at = i64::MAX;
        }
        if self.log.begin_flush() {
            self.effects.push(Effect::Flush);
        }
    }

    /// Returns whether the role has changed.
    fn work(&mut self) -> bool {
        match &self.role {
            Role::Unattached { election_at } => self.work_unattached(*election_at),
            Role::Prospective(_) => self.work_prospective(),
            Role::Candidate(_) => self.work_candidate(),
            Role::Leader(_) => self.work_leader(),
            Role::Resigned(_) => self.work_resigned(),
            Role::Follower(_) => self.work_follower(),
        }
    }

    fn is_due(&mut self, at: i64) -> bool {
        if at > self.now {
            self.wake_at = self.wake_at.min(at);
        }
        at <= self.now
    }

    /// Whether fetched data are not on disk yet.
    fn is_writing(&self) -> bool {
        self.is_appending || self.is_installing || !self.log.is_flushed()
    }

    /// Whether this node may begin an election at all. A voter may until its removal is committed:
    /// perhaps only removed nodes have the record that removes them, and no other one can win.
    fn may_nominate_itself(&self) -> bool {
        let may_count = || self.voters.may_count(&self.own, self.high_watermark);
        !self.is_stopping && !self.is_installing && !self.is_rejoining && may_count()
    }

    fn work_unattached(&mut self, election_at: i64) -> bool {
        if self.may_nominate_itself() && (self.is_only_voter() || self.is_due(election_at)) {
            self.become_prospective();
            return true;
        }
        self.fetch_from_any_server();
        false
    }

    fn work_prospective(&mut self) -> bool {
        let Role::Prospective(nominee) = &self.role else { return false };
        let (is_lost, ends_at) = (nominee.tally.is_lost(), nominee.ends_at);
        if nominee.tally.is_won() && self.may_elect(self.claimed_end(), None) {
            self.become_candidate();
        } else if is_lost || self.is_due(ends_at) {
            if !is_lost {
                self.no_election_before = self.now + self.settings.election_timeout_ms / 8;
            }
            self.give_up_election();
        } else {
            self.ask_for_votes(true);
            return false;
        }
        true
    }

    fn work_candidate(&mut self) -> bool {
        let Role::Candidate(nominee) = &self.role else { return false };
        let (is_lost, ends_at) = (nominee.tally.is_lost(), nominee.ends_at);
        if nominee.tally.is_won() && self.may_elect(self.claimed_end(), Some(self.election.epoch)) {
            let granting = nominee.tally.granting();
            self.become_leader(&granting);
        } else if self.is_due(ends_at) && !self.is_stopping {
            self.become_prospective();
        } else {
            if !is_lost {
                self.ask_for_votes(false);
            }
            return false;
        }
        true
    }

    fn ask_for_votes(&mut self, pre_vote: bool) {
        let (Role::Prospective(nominee) | Role::Candidate(nominee)) = &self.role else { return };
        for voter in nominee.tally.missing() {
            let vote = Vote {
                candidate: self.own,
                epoch: self.election.epoch,
                last: self.claimed_end(),
                pre_vote,
                voter: Some(voter),
            };
            self.send_to_voter(voter.id, Request::Vote(vote));
        }
    }

    fn work_leader(&mut self) -> bool {
        let voters = self.voters.latest().clone();
        let Role::Leader(leader) = &mut self.role else { return false };
        let (own, now, half) = (self.own, self.now, self.settings.fetch_timeout_ms / 2);
        let heard = leader.majority_heard_ms(&voters, &own);
        let begin_epoch_at = leader.begin_epoch_at;
        let mut silent = Vec::new();
        if begin_epoch_at <= now {
            leader.begin_epoch_at = now + half;
            leader.forget_old_observers(&voters, now);
            silent = leader.silent_voters(&voters, own.id, now - half);
        }
        // A node that is alone sleeps until somebody asks it.
        let is_alone = voters.len() == 1 && leader.replicas().is_empty();
        let begin_epoch_at = (!is_alone).then_some(leader.begin_epoch_at);
        let ends = [begin_epoch_at, leader.parked.iter().map(|it| it.until).min()];
        let change_until = leader.change.as_ref().map(|change| change.until);
        let must_resign = leader.must_resign || self.is_stopping;
        // Half of the fetch timeout covers the way of a request and slow disks, as in Kafka.
        let lost_majority =
            heard.is_some_and(|heard| self.is_due(heard + self.settings.fetch_timeout_ms + half));
        if must_resign || lost_majority {
            self.resign();
            return true;
        }
        for voter in silent {
            let (epoch, leader) = (self.election.epoch, self.own.id);
            let endpoints = self.leader_endpoints.clone();
            let voter_id = voter.id;
            let voter = Some(voter);
            let request = Request::BeginQuorumEpoch { leader, epoch, endpoints, voter };
            self.send_to_voter(voter_id, request);
        }
        self.answer_parked_fetches();
        if change_until.is_some_and(|until| self.is_due(until)) {
            self.expire_voter_change();
        }
        for at in ends.into_iter().flatten() {
            self.is_due(at);
        }
        false
    }

    fn work_resigned(&mut self) -> bool {
        let Role::Resigned(resigned) = &self.role else { return false };
        let (ends_at, preferred) = (resigned.ends_at, resigned.preferred.clone());
        let unaware = resigned.unaware.clone();
        if !self.is_stopping && self.is_due(ends_at) {
            match self.is_only_voter() {
                true => self.become_prospective(),
                // This node cannot follow itself, so it leaves the epoch that it has led.
                false => {
                    let next = LeaderEpoch::new(self.election.epoch.get() + 1);
                    self.become_unattached(next, None);
                }
            }
            return true;
        }
        for voter in unaware {
            let request = Request::EndQuorumEpoch {
                leader: self.own.id,
                epoch: self.election.epoch,
                endpoints: self.leader_endpoints.clone(),
                preferred: preferred.to_vec(),
            };
            self.send_to_voter(voter, request);
        }
        false
    }

    fn work_follower(&mut self) -> bool {
        let Role::Follower(follower) = &self.role else { return false };
        let (fetch_by, update_at) = (follower.fetch_by, follower.update_voter_at);
        // A voter counts for what it has on disk. Its own slow disk is no reason for an election.
        if self.is_writing() {
            return false;
        }
        if self.may_nominate_itself() && (self.is_only_voter() || self.is_due(fetch_by)) {
            self.become_prospective();
            return true;
        }
        let leader = self.election.leader;
        let Some(address) = voters::address(&self.leader_endpoints, &self.settings.listener) else {
            self.fetch_from_any_server();
            return false;
        };
        if self.connections.is_backing_off(&address, self.now) {
            self.fetch_from_any_server();
        }
        let update = if self.is_due(update_at) { self.voter_update() } else { None };
        let is_update = update.is_some();
        let request = update.unwrap_or_else(|| self.next_fetch());
        let is_sent = self.send(&address, leader, request);
        if let Role::Follower(follower) = &mut self.role {
            follower.has_asked |= is_update && is_sent;
        }
        if let Role::Follower(follower) = &mut self.role
            && update_at <= self.now
            && (is_sent || !is_update)
        {
            follower.update_voter_at = self.now + self.settings.fetch_timeout_ms;
        }
        false
    }

    /// The next request for the log, or for the snapshot before it.
    fn next_fetch(&self) -> Request {
        let fetch = self.fetch(self.settings.fetch_max_wait_ms);
        let Role::Follower(follower) = &self.role else { return Request::Fetch(fetch) };
        match follower.download {
            None => Request::Fetch(fetch),
            Some((snapshot, position)) => {
                let Fetch { replica, epoch, max_bytes, .. } = fetch;
                let chunk = FetchSnapshot { replica, epoch, snapshot, position, max_bytes };
                Request::FetchSnapshot(chunk)
            }
        }
    }

    fn fetch(&self, max_wait_ms: i64) -> Fetch {
        Fetch {
            replica: self.own,
            epoch: self.election.epoch,
            last: self.log.last(),
            high_watermark: self.high_watermark,
            max_wait_ms,
            max_bytes: self.settings.fetch_max_bytes,
        }
    }

    /// Looks for the leader: a server that does not lead names the one that does.
    fn fetch_from_any_server(&mut self) {
        if self.is_writing() {
            return;
        }
        let idle_at = self.connections.idle_at();
        if !self.is_due(idle_at) {
            return;
        }
        let listener = &self.settings.listener;
        let own = voters::address(&self.settings.own.endpoints, listener);
        let voters = self.voters.latest().iter();
        let voters = voters.filter_map(|voter| voters::address(&voter.endpoints, listener));
        let servers: Vec<Address> = (self.settings.bootstrap_servers.iter().cloned().chain(voters))
            .filter(|server| Some(server) != own.as_ref())
            .collect();
        let mut ready_at = i64::MAX;
        for _ in 0..servers.len() {
            let server = &servers[self.next_server % servers.len()];
            self.next_server = self.next_server.wrapping_add(1);
            if self.connections.ready_at(server) <= self.now {
                self.send(server, None, Request::Fetch(self.fetch(0)));
                return;
            }
            ready_at = ready_at.min(self.connections.ready_at(server));
        }
        self.is_due(ready_at);
    }

    fn send_to_voter(&mut self, voter: NodeId, request: Request) {
        let voter = self.voters.latest().find(voter);
        let address = voter.and_then(|it| voters::address(&it.endpoints, &self.settings.listener));
        if let (Some(address), Some(voter)) = (address, voter) {
            let id = voter.id;
            self.send(&address, Some(id), request);
        }
    }

    /// Sends a request unless the server has one already or has just failed.
    pub(super) fn send(
        &mut self,
        address: &Address,
        receiver: Option<NodeId>,
        request: Request,
    ) -> bool {
        let is_ready = self.is_due(self.connections.ready_at(address));
        if is_ready {
            let id = self.connections.sent(address, receiver, self.now);
            self.is_due(self.connections.ready_at(address));
            if let Request::Fetch(_) | Request::FetchSnapshot(_) = request {
                self.newest_fetch = Some(id);
            }
            self.effects.push(Effect::Send { id, address: address.clone(), request });
        }
        is_ready
    }
}
