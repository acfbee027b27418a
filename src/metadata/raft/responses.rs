//! Responses from other nodes, and what the caller reports about the log.

use super::connections::RequestId;
use super::messages::{Address, Body, Chunk, Fetched, NodeId, Response};
use super::role::Role;
use super::{AppendedBatch, Effect, Failure, LogEnd, Raft};
use klog_base::{ErrorCode, Offset};
use klog_record::control::{ControlRecord, Voter};

impl Raft {
    pub(super) fn on_response(&mut self, id: RequestId, response: Result<Response, Failure>) {
        let Some((sender, address)) = self.connections.answered(id) else { return };
        match response {
            Ok(Response { body: Body::ApiVersions(range), .. }) => self.on_api_versions(range),
            Ok(response) => self.on_answer(id, sender, address, response),
            Err(Failure::UnsupportedVersion) if matches!(self.role, Role::Prospective(_)) => {
                // A voter before Kafka 4.1 knows no pre-vote.
                self.become_candidate();
            }
            Err(_) => {
                self.on_no_answer(sender);
                self.avoid(address, self.settings.retry_backoff_ms);
            }
        }
    }

    fn on_answer(
        &mut self,
        id: RequestId,
        sender: Option<NodeId>,
        address: Address,
        response: Response,
    ) {
        let Response { error, epoch, leader, endpoints, body } = response;
        if epoch < self.election.epoch || error == ErrorCode::UnknownLeaderEpoch {
            return self.avoid_for_long(address);
        }
        let is_from_leader = error == ErrorCode::None && matches!(body, Body::Fetch { .. });
        if is_from_leader && self.leader_address().as_ref() == Some(&address) {
            self.reached_leader_in = Some(epoch);
        }
        let is_redirect =
            matches!(error, ErrorCode::FencedLeaderEpoch | ErrorCode::NotLeaderOrFollower);
        let is_consistent = self.learn(epoch, leader, &endpoints).is_ok();
        if is_redirect || !is_consistent {
            return self.avoid_for_long(address);
        }
        match (error, &mut self.role) {
            (ErrorCode::None, _) => {}
            (ErrorCode::SnapshotNotFound | ErrorCode::PositionOutOfRange, Role::Follower(it)) => {
                it.download = None;
                return self.renew_fetch_timeout();
            }
            // The answer to an update of this node's entry among the voters.
            (ErrorCode::UnsupportedVersion, Role::Follower(_)) => {}
            _ => return self.avoid_for_long(address),
        }
        match (body, &mut self.role) {
            (Body::Vote { granted }, Role::Prospective(nominee) | Role::Candidate(nominee)) => {
                nominee.tally.note(sender.unwrap_or(-1), granted);
            }
            (Body::Empty, Role::Resigned(resigned)) => {
                resigned.unaware.retain(|voter| Some(*voter) != sender);
            }
            (Body::Empty, Role::Follower(follower)) => follower.has_updated_voter = true,
            // A leader can have two addresses, and a request at each.
            (Body::Fetch { .. } | Body::FetchSnapshot(_), _) if self.newest_fetch != Some(id) => {}
            (Body::Fetch { high_watermark, fetched, .. }, Role::Follower(_)) => {
                self.on_fetched(address, high_watermark, fetched);
            }
            (Body::FetchSnapshot(chunk), Role::Follower(_)) => self.on_chunk(chunk),
            _ => {}
        }
    }

    /// The server knew no leader. Between two attempts to become a voter there is time to fetch.
    fn avoid_for_long(&mut self, address: Address) {
        self.avoid(address, self.settings.fetch_timeout_ms / 20);
    }

    fn avoid(&mut self, address: Address, ms: i64) {
        self.connections.back_off(address, self.now + ms);
    }

    /// The leader answered: it is alive.
    fn renew_fetch_timeout(&mut self) {
        if let Role::Follower(follower) = &mut self.role {
            follower.fetch_by = self.now + self.settings.fetch_timeout_ms;
            follower.has_leader = true;
        }
    }

    /// A divergence or a snapshot id comes without records, and its high watermark may belong to
    /// records that this node does not have.
    fn on_fetched(&mut self, address: Address, high_watermark: Option<Offset>, fetched: Fetched) {
        match fetched {
            Fetched::Diverging(end) => {
                let common = self.log.common_end(end);
                let committed = self.known_as_committed();
                if common < committed {
                    self.avoid_for_long(address);
                    return self.effects.push(Effect::Halt { committed, common });
                }
                self.log.truncate(common);
                self.voters.truncate(common);
                self.effects.push(Effect::Truncate(common));
            }
            Fetched::Snapshot(id)
                if id > self.log.last() && id.offset >= self.known_as_committed() =>
            {
                if let Role::Follower(follower) = &mut self.role {
                    follower.download = Some((id, 0));
                }
            }
            Fetched::Snapshot(_) => {
                return self.avoid_for_long(address);
            }
            Fetched::Records(records) => {
                let mut earlier = None;
                if let Role::Follower(follower) = &mut self.role {
                    earlier =
                        std::mem::replace(&mut follower.leader_high_watermark, high_watermark);
                    if std::mem::take(&mut follower.has_asked) {
                        follower.update_voter_at = self.now + self.settings.fetch_timeout_ms / 2;
                    }
                }
                // While the log grows, the newest high watermark can always be ahead. An earlier
                // one also covers all records that were committed before this node's start.
                if earlier.or(high_watermark).is_some_and(|end| self.log.flushed() >= end) {
                    self.rejoin();
                }
                if records.is_empty() {
                    self.commit(high_watermark.unwrap_or_default());
                } else {
                    let epoch = self.election.epoch;
                    self.is_appending = true;
                    self.effects.push(Effect::AppendFetched { records, epoch });
                }
            }
        }
        self.renew_fetch_timeout();
    }

    fn on_chunk(&mut self, chunk: Chunk) {
        let Role::Follower(follower) = &mut self.role else { return };
        let Chunk { snapshot, size, position, ref bytes } = chunk;
        let end = position + bytes.len() as u64;
        if follower.download != Some((snapshot, position)) || bytes.is_empty() || end > size {
            // The leader has deleted the snapshot, or sent another part.
            follower.download = None;
            return;
        }
        follower.download = (end < size).then_some((snapshot, end));
        self.effects.push(Effect::StoreChunk(chunk));
        if end == size {
            self.is_installing = true;
            self.effects.push(Effect::InstallSnapshot(snapshot));
        }
        self.renew_fetch_timeout();
    }

    pub(super) fn on_snapshot_installed(&mut self, id: LogEnd, control: &[ControlRecord]) {
        assert!(self.is_installing, "the snapshot was fetched");
        self.is_installing = false;
        self.log.replace_by(id);
        self.voters.load(id.offset, control);
        self.commit(id.offset);
    }

    pub(super) fn on_appended(&mut self, batches: Vec<AppendedBatch>) {
        self.is_appending = false;
        for AppendedBatch { epoch, end, control } in batches {
            self.log.append(epoch, end);
            for (offset, record) in control {
                self.voters.note(Some(offset), &record);
                self.note_voter_change(offset, &record);
            }
        }
        match &self.role {
            Role::Follower(follower) => {
                self.commit(follower.leader_high_watermark.unwrap_or_default())
            }
            Role::Leader(_) => self.advance_high_watermark(),
            _ => {}
        }
    }

    pub(super) fn on_flushed(&mut self) {
        self.log.end_flush();
        self.advance_high_watermark();
        if let Role::Follower(follower) = &mut self.role
            && follower.has_leader
        {
            // The time of this node's disk is not the leader's fault.
            follower.fetch_by = follower.fetch_by.max(self.now + self.settings.fetch_timeout_ms);
        }
    }

    /// Waits for its turn among the voters, because those that begin at once split the votes, and
    /// grants pre-votes until the leader answers again.
    pub(super) fn on_leader_unreachable(&mut self) {
        let (own, leader) = (self.own.id, self.election.leader);
        let is_before = |voter: &&Voter| voter.id < own && Some(voter.id) != leader;
        let turn = self.voters.latest().iter().filter(is_before).count();
        let wait = self.settings.unreachable_wait_ms * i64::try_from(turn).unwrap_or(0);
        if let Role::Follower(follower) = &mut self.role {
            follower.fetch_by = follower.fetch_by.min(self.no_election_before.max(self.now + wait));
            follower.has_leader = false;
        }
    }
}
