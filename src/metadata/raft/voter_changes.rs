//! Voters that join, leave or change their listeners (KIP-853). The leader makes one change at a
//! time, so that the majorities before and after it overlap.

use super::messages::{NodeId, Request};
use super::role::Role;
use super::voters::{self, ReplicaKey, VoterSet};
use super::{Caller, Effect, KRAFT_VERSIONS, Raft};
use klog_base::{ErrorCode, LeaderEpoch, Offset};
use klog_record::control::{ControlRecord, Voter};

/// A node joins only if it has had all records within this time.
const CAUGHT_UP_MS: i64 = 3_600_000;

/// The change that is under way.
#[derive(Clone, Debug)]
pub(super) struct VoterChange {
    /// Waits for the answer; `None` once it has one.
    pub caller: Option<Caller>,
    pub until: i64,
    stage: Stage,
}

/// A node that is to become a voter; see [`Request::AddVoter`].
#[derive(Clone, Debug)]
pub(super) struct Applicant {
    pub voter: Voter,
    pub ack_when_committed: bool,
    pub in_pairs: bool,
}

#[derive(Clone, Debug)]
enum Stage {
    /// The new voter has to name its versions first.
    Asked(Applicant),
    Appending,
    Appended(Offset),
}

impl Raft {
    /// The voters that a change may start from, or the reason why none may begin.
    fn changeable_voters(&self) -> Result<VoterSet, ErrorCode> {
        let Role::Leader(leader) = &self.role else { return Err(ErrorCode::NotLeaderOrFollower) };
        let high_watermark = leader.high_watermark.ok_or(ErrorCode::RequestTimedOut)?;
        if leader.change.is_some() {
            return Err(ErrorCode::RequestTimedOut);
        }
        if self.voters.kraft_version() == 0 {
            return Err(ErrorCode::UnsupportedVersion);
        }
        match self.voters.latest_offset().is_some_and(|offset| offset < high_watermark) {
            true => Ok(self.voters.latest().clone()),
            false => Err(ErrorCode::RequestTimedOut),
        }
    }

    fn begin_change(&mut self, caller: Caller, stage: Stage) {
        let until = self.now + self.settings.request_timeout_ms;
        if let Role::Leader(leader) = &mut self.role {
            leader.change = Some(VoterChange { caller: Some(caller), until, stage });
        }
    }

    fn append_voters(&mut self, voters: &VoterSet) {
        let record = ControlRecord::Voters(voters.iter().cloned().collect());
        self.effects.push(Effect::AppendControl(vec![record]));
    }

    pub(super) fn on_add_voter(&mut self, caller: Caller, applicant: Applicant) {
        let voter = &applicant.voter;
        let voters = match self.changeable_voters() {
            Ok(voters) => voters,
            Err(error) => return self.refuse(caller, error),
        };
        let address = voters::address(&voter.endpoints, &self.settings.listener);
        let Some(address) = address.filter(|_| !voter.directory_id.is_zero()) else {
            return self.refuse(caller, ErrorCode::InvalidRequest);
        };
        if voters.find(voter.id).is_some() {
            return self.refuse(caller, ErrorCode::DuplicateVoter);
        }
        if !self.send(&address, Some(voter.id), Request::ApiVersions) {
            return self.refuse(caller, ErrorCode::RequestTimedOut);
        }
        self.begin_change(caller, Stage::Asked(applicant));
    }

    /// A request to this node has failed. If it is the new voter, the change ends.
    pub(super) fn on_no_answer(&mut self, node: Option<NodeId>) {
        if let Role::Leader(leader) = &self.role
            && let Some(VoterChange { stage: Stage::Asked(applicant), .. }) = &leader.change
            && Some(applicant.voter.id) == node
        {
            self.end_change(ErrorCode::RequestTimedOut);
        }
    }

    /// The new voter has answered.
    pub(super) fn on_api_versions(&mut self, range: Option<(i16, i16)>) {
        let Role::Leader(leader) = &mut self.role else { return };
        let Some(VoterChange { stage: Stage::Asked(applicant), .. }) = &leader.change else {
            return;
        };
        let Applicant { mut voter, ack_when_committed, in_pairs } = applicant.clone();
        let replica = leader.find(&voters::key(&voter));
        let caught_up = replica.and_then(|replica| replica.caught_up_ms);
        let version = self.voters.kraft_version();
        let Some(range) = range.filter(|(low, high)| (*low..=*high).contains(&version)) else {
            return self.end_change(ErrorCode::InvalidRequest);
        };
        if caught_up.is_none_or(|at| at <= self.now - CAUGHT_UP_MS) {
            return self.end_change(ErrorCode::RequestTimedOut);
        }
        // An even number of voters survives no more failures than the odd one below.
        if in_pairs && self.voters.latest().len() % 2 == 1 {
            let since = self.now - 2 * self.settings.fetch_timeout_ms;
            let other = leader.unpaired.take().filter(|(id, at)| *id != voter.id && *at >= since);
            if other.is_none() {
                leader.unpaired = Some((voter.id, self.now));
                return self.end_change(ErrorCode::RequestTimedOut);
            }
        }
        voter.kraft_versions = range;
        let voters = self.voters.latest().with(voter);
        self.append_voters(&voters);
        let Role::Leader(leader) = &mut self.role else { return };
        if let Some(change) = &mut leader.change {
            change.stage = Stage::Appending;
            let caller = if ack_when_committed { None } else { change.caller.take() };
            if let Some(caller) = caller {
                self.refuse(caller, ErrorCode::None);
            }
        }
    }

    pub(super) fn on_remove_voter(&mut self, caller: Caller, voter: &ReplicaKey) {
        let voters = match self.changeable_voters() {
            Ok(voters) => voters,
            Err(error) => return self.refuse(caller, error),
        };
        if voters.find(voter.id).map(voters::key) != Some(*voter) {
            return self.refuse(caller, ErrorCode::VoterNotFound);
        }
        if voters.len() == 1 {
            return self.refuse(caller, ErrorCode::InvalidRequest);
        }
        if self.runs_twice(voter) {
            return self.refuse(caller, ErrorCode::DuplicateVoter);
        }
        let others = voters.without(voter.id);
        let heard = self.leader().and_then(|leader| leader.majority_fetched_ms(&others, &self.own));
        if heard.is_some_and(|heard| heard <= self.now - self.settings.fetch_timeout_ms) {
            // The other voters could not commit the change, and no leader could take it back.
            return self.refuse(caller, ErrorCode::RequestTimedOut);
        }
        self.append_voters(&others);
        self.begin_change(caller, Stage::Appending);
    }

    /// Whether a voter still fetches, and so does another node with its id: that one must not take
    /// its place.
    fn runs_twice(&self, voter: &ReplicaKey) -> bool {
        let since = Some(self.now - self.settings.fetch_timeout_ms);
        let replicas = self.leader().map_or(&[][..], |leader| leader.replicas());
        let running =
            replicas.iter().filter(|it| it.key.id == voter.id && it.last_fetch_ms > since);
        running.count() > 1
    }

    /// A voter reports its listeners and versions. Under kraft.version 0 the log has no place for
    /// them, so the leader only remembers them.
    pub(super) fn on_update_voter(&mut self, caller: Caller, epoch: LeaderEpoch, voter: Voter) {
        let error = self.check_leader(epoch);
        if error != ErrorCode::None {
            return self.refuse(caller, error);
        }
        let key = voters::key(&voter);
        if let Role::Leader(leader) = &mut self.role
            && self.voters.kraft_version() == 0
            && self.voters.latest().contains(&key)
        {
            leader.reported = leader.reported.with(voter);
            return self.refuse(caller, ErrorCode::None);
        }
        let voters = match self.changeable_voters() {
            Ok(voters) => voters,
            Err(error) => return self.refuse(caller, error),
        };
        let known = voters.find(voter.id).map(voters::key);
        if voters::address(&voter.endpoints, &self.settings.listener).is_none() {
            return self.effects.push(Effect::HangUp(caller));
        }
        if known != Some(key) {
            return self.refuse(caller, ErrorCode::VoterNotFound);
        }
        self.append_voters(&voters.with(voter));
        self.refuse(caller, ErrorCode::None);
    }

    /// Writes the fixed voters into the log, with the directories that they have reported.
    pub(super) fn raise_version(&mut self, caller: Caller, validate_only: bool) {
        let reported = match (self.changeable_voters(), &self.role) {
            (Err(ErrorCode::UnsupportedVersion), Role::Leader(leader)) => {
                leader.reported.with(self.settings.own.clone())
            }
            (outcome, _) => return self.refuse(caller, outcome.err().unwrap_or(ErrorCode::None)),
        };
        let version = KRAFT_VERSIONS.1;
        let is_ready = |voter: &Voter| {
            voters::address(&voter.endpoints, &self.settings.listener).is_some()
                && !voter.directory_id.is_zero()
                && voter.kraft_versions.1 >= version
        };
        if !self.voters.latest().iter().all(|it| reported.find(it.id).is_some_and(is_ready)) {
            return self.refuse(caller, ErrorCode::VoterNotFound);
        }
        if validate_only {
            return self.refuse(caller, ErrorCode::None);
        }
        let voters = ControlRecord::Voters(reported.iter().cloned().collect());
        self.effects
            .push(Effect::AppendControl(vec![ControlRecord::KraftVersion { version }, voters]));
        self.begin_change(caller, Stage::Appending);
    }

    /// Notes where the new voters are in the log.
    pub(super) fn note_voter_change(&mut self, offset: Offset, record: &ControlRecord) {
        if let (Role::Leader(leader), ControlRecord::Voters(_)) = (&mut self.role, record)
            && let Some(change) = &mut leader.change
            && let Stage::Appending = change.stage
        {
            change.stage = Stage::Appended(offset);
        }
    }

    /// Answers once the new voters are committed. A leader that is not among them resigns.
    pub(super) fn finish_voter_change(&mut self) {
        let Role::Leader(leader) = &mut self.role else { return };
        let committed = leader.high_watermark;
        let is_committed = self.voters.latest_offset() < committed;
        if is_committed && !self.voters.latest().contains(&self.own) {
            leader.must_resign = true;
        }
        if let Some(VoterChange { stage: Stage::Appended(offset), .. }) = leader.change
            && Some(offset) < committed
        {
            self.end_change(ErrorCode::None);
        }
    }

    pub(super) fn expire_voter_change(&mut self) {
        self.end_change(ErrorCode::RequestTimedOut);
    }

    fn end_change(&mut self, error: ErrorCode) {
        let Role::Leader(leader) = &mut self.role else { return };
        let caller = leader.change.take().and_then(|change| change.caller);
        if let Some(caller) = caller {
            self.refuse(caller, error);
        }
    }

    /// Lets a follower correct its entry among the voters after its next fetch.
    pub(super) fn update_voter_soon(&mut self) {
        if let Role::Follower(follower) = &mut self.role {
            follower.update_voter_at = self.now;
        }
    }

    /// The request with which a follower corrects its entry among the voters, if that is necessary.
    pub(super) fn voter_update(&self) -> Option<Request> {
        let Role::Follower(follower) = &self.role else { return None };
        if follower.has_asked || self.is_rejoining {
            return None;
        }
        let (own, epoch) = (&self.settings.own, self.election.epoch);
        let known = self.voters.latest().find(self.own.id);
        let update = || Request::UpdateVoter { epoch, voter: own.clone() };
        if self.voters.kraft_version() == 0 {
            // The leader needs all of them before it can raise kraft.version.
            return (self.is_voter() && !follower.has_updated_voter).then(update);
        }
        if self.settings.awaits_admission {
            return None;
        }
        if self.is_voter() {
            return (known != Some(own)).then(update);
        }
        let in_pairs = self.settings.joins_in_pairs;
        (self.settings.auto_join && !self.was_voter).then(|| match known {
            // This node had another disk.
            Some(former) => Request::RemoveVoter(voters::key(former)),
            None => Request::AddVoter { voter: own.clone(), ack_when_committed: false, in_pairs },
        })
    }
}
