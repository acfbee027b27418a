//! KRaft's state machine: one node of the quorum that replicates the metadata log (KIP-595,
//! KIP-630, KIP-853, KIP-996). The other nodes may be controllers of Apache Kafka.
//!
//! [`Raft::step`] takes an [`Input`] and returns [`Effect`]s. The module reads no clock, opens no
//! file or socket, and interprets no metadata; its random waits come from a seed. The caller
//! - owns state machine and log on one thread, and carries out the effects in order. Only
//!   [`Effect::Flush`] may end after later inputs;
//! - calls `step` with [`Input::Time`] at [`Raft::wake_at`], and starts no second step within one;
//! - appends metadata only while [`Raft::leader`] is `Some`, with the epoch of this node, and
//!   reports each append at once.
//!
//! **A doubtful request gets no response**: its connection is closed, and Kafka's nodes retry.
//! Several wrong responses end the process of a Kafka controller.
//!
//! Requests and responses have types of their own, because those of `wire` carry lists of topics,
//! API versions, and one copy per API of what all responses share.

#![cfg_attr(not(test), warn(clippy::disallowed_methods, clippy::disallowed_types))]

mod connections;
mod doubt;
mod leader;
mod log_summary;
mod messages;
mod protocol;
mod quorum_state;
mod requests;
mod responses;
mod role;
#[cfg(test)]
mod tests;
mod timers;
mod transitions;
mod voter_changes;
mod voters;

use std::sync::Arc;

use bytes::Bytes;

pub use connections::RequestId;
pub use leader::{Leader, Replica};
pub use log_summary::{LogEnd, LogSummary};
pub use messages::{
    Address, Body, Chunk, Endpoints, Fetch, FetchSnapshot, Fetched, NodeId, Request, Response, Vote,
};
pub use protocol::{QuorumApi, QuorumIdentity};
pub use quorum_state::{ElectionState, QuorumStateError};
pub use role::Role;
pub use voters::{ReplicaKey, VoterHistory, VoterSet};

/// The feature that stands for the version of the quorum's protocol.
pub const KRAFT_VERSION: &str = "kraft.version";
/// The lowest and the highest one that klog knows: with a fixed set of voters (0), and with one that
/// changes (1, KIP-853).
pub const KRAFT_VERSIONS: (i16, i16) = (0, 1);

use connections::Connections;
use doubt::Doubt;
use klog_base::{ErrorCode, LeaderEpoch, Offset};
use klog_os::sim::Rng;
use klog_record::control::{ControlRecord, Voter};

/// The configuration of a node.
#[derive(Clone, Debug)]
pub struct Settings {
    /// This node's entry among the voters, should it be one.
    pub own: Voter,
    /// The listener on which the nodes of the quorum reach each other.
    pub listener: String,
    /// Asked for the leader while none is known.
    pub bootstrap_servers: Vec<Address>,
    /// `controller.quorum.auto.join.enable`: an observer makes itself a voter.
    pub auto_join: bool,
    /// An observer joins only where that leaves an odd number of voters, or with another one.
    pub joins_in_pairs: bool,
    /// The node changes no entry among the voters before [`Input::Admitted`].
    pub awaits_admission: bool,
    /// `controller.quorum.election.timeout.ms`; the wait is random, up to twice as long.
    pub election_timeout_ms: i64,
    /// `controller.quorum.election.backoff.max.ms`
    pub election_backoff_max_ms: i64,
    /// `controller.quorum.fetch.timeout.ms`
    pub fetch_timeout_ms: i64,
    /// `controller.quorum.request.timeout.ms`
    pub request_timeout_ms: i64,
    /// `controller.quorum.retry.backoff.ms`
    pub retry_backoff_ms: i64,
    /// After [`Input::LeaderUnreachable`], each voter begins its election so much later than the one
    /// before it.
    pub unreachable_wait_ms: i64,
    /// How long a leader may delay the response to a fetch without news.
    pub fetch_max_wait_ms: i64,
    pub fetch_max_bytes: i32,
}

/// A received request, by the caller's number.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Caller(pub u64);

/// An appended batch.
#[derive(Clone, Debug)]
pub struct AppendedBatch {
    pub epoch: LeaderEpoch,
    /// The offset after its last record.
    pub end: Offset,
    /// Its control records, each with its offset.
    pub control: Vec<(Offset, ControlRecord)>,
}

/// The reason why a request got no response.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Failure {
    /// The connection broke, or the response makes no sense.
    Lost,
    /// The other node does not know this version of the request.
    UnsupportedVersion,
}

#[derive(Clone, Debug)]
pub enum Input {
    Time,
    Request {
        caller: Caller,
        request: Request,
    },
    Response {
        id: RequestId,
        response: Result<Response, Failure>,
    },
    /// A hint: the connection to the leader broke, and the leader accepts no other one. A voter
    /// then soon begins an election. Safety does not depend on it.
    LeaderUnreachable,
    /// Batches are in the log: this node's own ones, or what was valid in [`Effect::AppendFetched`],
    /// perhaps nothing.
    Appended(Vec<AppendedBatch>),
    /// [`Effect::Flush`] is done.
    Flushed,
    /// [`Effect::InstallSnapshot`] is done. `control` are the snapshot's control records.
    SnapshotInstalled {
        id: LogEnd,
        control: Vec<ControlRecord>,
    },
    /// The fetched snapshot is damaged, and was deleted.
    SnapshotRejected,
    /// This node wrote a snapshot of its committed state, up to [`LogSummary::flushed`] at most: a
    /// power cut could otherwise bring back replaced records behind the snapshot.
    SnapshotWritten(LogEnd),
    /// The log begins at this snapshot from now on.
    LogDeletedBefore(LogEnd),
    /// The controller asks for kraft.version 1.
    RaiseVersion {
        caller: Caller,
        validate_only: bool,
    },
    /// No other running node has this one's id, and the cluster has not removed it.
    Admitted,
    /// The controller gives up its leadership.
    Resign,
    /// The node is stopping: it begins no election, and resigns.
    Stop,
}

#[derive(Clone, Debug, PartialEq)]
pub enum Effect {
    /// Replace the file `quorum-state`, durably before any later effect.
    Save(ElectionState),
    /// Send a request. An unanswered one to the same address has no more use.
    Send { id: RequestId, address: Address, request: Request },
    /// Answer a request, with the data that `read` names.
    Reply { caller: Caller, response: Response, read: Option<Read> },
    /// Close the connection of a request without a response.
    HangUp(Caller),
    /// Append these records as one control batch in this node's epoch.
    AppendControl(Vec<ControlRecord>),
    /// Append a leader's batches: those with a valid checksum that continue the log, up to the
    /// first one whose epoch is later than `epoch`.
    AppendFetched { records: Bytes, epoch: LeaderEpoch },
    /// Sync all records that the log has at this moment.
    Flush,
    /// Remove the records from this offset on.
    Truncate(Offset),
    /// Write a part of a snapshot to a temporary file. Position 0 begins a new file.
    StoreChunk(Chunk),
    /// Check the temporary file, make it the snapshot, and let an empty log begin at its end.
    InstallSnapshot(LogEnd),
    /// The records before this offset are committed.
    HighWatermark(Offset),
    /// The role, the leader or the epoch has changed.
    RoleChanged(Status),
    /// The node has copied all committed records: forget [`Stored::is_rejoining`] and
    /// [`Stored::is_copy`].
    Rejoined,
    /// Stop the process: the quorum has lost records that this node knows as committed.
    Halt { committed: Offset, common: Offset },
}

/// Data that the caller adds to a response.
#[derive(Clone, Debug, PartialEq)]
pub enum Read {
    /// Whole batches from this offset on, into [`Fetched::Records`].
    Log { from: Offset, max_bytes: i32 },
    /// A part of a snapshot, into [`Body::FetchSnapshot`]. Without this snapshot the error is
    /// SNAPSHOT_NOT_FOUND, and for a position after its end POSITION_OUT_OF_RANGE.
    Snapshot { id: LogEnd, position: u64, max_bytes: i32 },
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Status {
    /// The role's name, as Kafka's metrics and logs have it.
    pub role: &'static str,
    pub epoch: LeaderEpoch,
    pub leader: Option<NodeId>,
}

/// The state that a node starts with.
#[derive(Clone, Debug, Default)]
pub struct Stored {
    /// From `quorum-state`; `None` without that file.
    pub election: Option<ElectionState>,
    pub log: LogSummary,
    /// From the newest snapshot and the log.
    pub voters: VoterHistory,
    /// The node knew the records before this offset as committed, and had them on disk.
    pub committed: Offset,
    /// The node began with an empty log in a quorum that had records. It may have lost votes and
    /// records with an earlier disk, so it neither votes nor stands.
    pub is_rejoining: bool,
    /// The disk may be restored from an older copy.
    pub is_copy: bool,
}

/// One node of the quorum.
#[derive(Clone, Debug)]
pub struct Raft {
    settings: Settings,
    own: ReplicaKey,
    rng: Rng,
    now: i64,
    election: ElectionState,
    /// Listeners of `election.leader`.
    leader_endpoints: Arc<Endpoints>,
    /// The newest epoch whose leader has answered a fetch at its `leader_endpoints`.
    reached_leader_in: Option<LeaderEpoch>,
    role: Role,
    log: LogSummary,
    voters: VoterHistory,
    high_watermark: Offset,
    /// The high watermark before the start.
    committed_before: Offset,
    is_rejoining: bool,
    doubt: Option<Doubt>,
    /// Whether this process was a voter. After its removal it does not join again by itself.
    was_voter: bool,
    connections: Connections,
    /// The log may have changed since earlier ones, so their responses are ignored.
    newest_fetch: Option<RequestId>,
    /// The number of the bootstrap server to ask next.
    next_server: usize,
    /// Voters that did not answer may have moved, so the bootstrap servers are asked until then.
    no_election_before: i64,
    /// Fetched batches are on their way into the log.
    is_appending: bool,
    is_installing: bool,
    is_stopping: bool,
    status: Status,
    wake_at: i64,
    effects: Vec<Effect>,
}

impl Raft {
    /// A node that starts at `now`. The first step has to follow at once.
    pub fn new(settings: Settings, stored: Stored, seed: u64, now: i64) -> Raft {
        let Stored { election, log, voters, committed, is_rejoining, is_copy } = stored;
        let own = voters::key(&settings.own);
        let connections = Connections::new(settings.request_timeout_ms, settings.retry_backoff_ms);
        let saved = election.unwrap_or_default();
        let mut raft = Raft {
            own,
            rng: Rng::new(seed),
            now,
            election: saved,
            leader_endpoints: Arc::default(),
            reached_leader_in: None,
            role: Role::Unattached { election_at: now },
            high_watermark: log.start(),
            committed_before: committed.min(log.end()),
            is_rejoining,
            doubt: is_copy.then(Doubt::default),
            was_voter: false,
            log,
            voters,
            connections,
            newest_fetch: None,
            next_server: 0,
            no_election_before: now,
            is_appending: false,
            is_installing: false,
            is_stopping: false,
            status: Status { role: "", epoch: LeaderEpoch::ZERO, leader: None },
            wake_at: now,
            effects: Vec::new(),
            settings,
        };
        raft.next_server = raft.rng.below(1 << 16);
        raft.start();
        raft
    }

    /// Handles an input. `now` is a steady clock, in ms.
    pub fn step(&mut self, now: i64, input: Input) -> Vec<Effect> {
        self.now = self.now.max(now);
        match input {
            Input::Time => {}
            Input::Request { caller, request } => self.on_request(caller, request),
            Input::Response { id, response } => self.on_response(id, response),
            Input::LeaderUnreachable => self.on_leader_unreachable(),
            Input::Appended(batches) => self.on_appended(batches),
            Input::Flushed => self.on_flushed(),
            Input::SnapshotInstalled { id, control } => self.on_snapshot_installed(id, &control),
            Input::SnapshotRejected => self.is_installing = false,
            Input::SnapshotWritten(id) => self.log.add_snapshot(id),
            Input::LogDeletedBefore(id) => self.log.delete_before(id),
            Input::RaiseVersion { caller, validate_only } => {
                self.raise_version(caller, validate_only)
            }
            Input::Admitted => {
                self.settings.awaits_admission = false;
                self.update_voter_soon();
            }
            Input::Resign => {
                if let Role::Leader(leader) = &mut self.role {
                    leader.must_resign = true;
                }
            }
            Input::Stop => self.is_stopping = true,
        }
        self.on_time();
        self.report_role();
        self.assert_invariants();
        std::mem::take(&mut self.effects)
    }

    /// When [`Input::Time`] is due, if no other input comes before.
    pub fn wake_at(&self) -> i64 {
        self.wake_at
    }

    pub fn status(&self) -> Status {
        let role = match &self.role {
            Role::Unattached { .. } => "unattached",
            Role::Prospective(_) => "prospective",
            Role::Candidate(_) => "candidate",
            Role::Leader(_) => "leader",
            Role::Resigned(_) => "resigned",
            Role::Follower(_) if self.is_voter() => "follower",
            Role::Follower(_) => "observer",
        };
        Status { role, epoch: self.election.epoch, leader: self.election.leader }
    }

    pub fn role(&self) -> &Role {
        &self.role
    }

    pub fn leader(&self) -> Option<&Leader> {
        match &self.role {
            Role::Leader(leader) => Some(leader),
            _ => None,
        }
    }

    /// Whether this node leads, or its leader has answered since the last election that it began.
    pub fn has_leader(&self) -> bool {
        matches!(
            &self.role,
            Role::Leader(_) | Role::Follower(role::Follower { has_leader: true, .. })
        )
    }

    pub fn epoch(&self) -> LeaderEpoch {
        self.election.epoch
    }

    /// The leader's address for the other nodes, if it is known.
    pub fn leader_address(&self) -> Option<Address> {
        self.election.leader?;
        voters::address(&self.leader_endpoints, &self.settings.listener)
    }

    pub fn log(&self) -> &LogSummary {
        &self.log
    }

    pub fn voters(&self) -> &VoterHistory {
        &self.voters
    }

    pub fn high_watermark(&self) -> Offset {
        self.high_watermark
    }

    /// See [`Stored::is_rejoining`].
    pub fn is_rejoining(&self) -> bool {
        self.is_rejoining
    }

    /// Notes that this node has all committed records.
    fn rejoin(&mut self) {
        if std::mem::take(&mut self.is_rejoining) | self.doubt.take().is_some() {
            self.effects.push(Effect::Rejoined);
        }
    }

    /// The end of the records that this node must never remove.
    fn known_as_committed(&self) -> Offset {
        self.high_watermark.max(self.committed_before)
    }

    /// Whether a node that has to stop may exit: another one leads, all others know that they have to
    /// elect one, or none could.
    pub fn may_exit(&self) -> bool {
        let has_successor = self.election.leader.is_some_and(|leader| leader != self.own.id);
        let is_known = matches!(&self.role, Role::Resigned(it) if it.unaware.is_empty());
        has_successor || is_known || !self.is_voter() || self.is_only_voter()
    }

    pub fn is_voter(&self) -> bool {
        self.voters.latest().contains(&self.own)
    }

    fn is_only_voter(&self) -> bool {
        self.is_voter() && self.voters.latest().len() == 1
    }

    fn report_role(&mut self) {
        let status = self.status();
        if status != self.status {
            self.status = status;
            self.effects.push(Effect::RoleChanged(status));
        }
    }

    /// Raises the high watermark, which never decreases.
    fn commit(&mut self, end: Offset) {
        let end = end.min(self.log.end());
        if end > self.high_watermark {
            let changed_at = self.voters.latest_offset();
            if changed_at >= Some(self.high_watermark) && changed_at < Some(end) {
                self.update_voter_soon();
            }
            self.high_watermark = end;
            self.was_voter |= self.is_voter() && self.voters.latest_offset() < Some(end);
            self.effects.push(Effect::HighWatermark(end));
        }
    }

    fn respond(&mut self, caller: Caller, error: ErrorCode, body: Body, read: Option<Read>) {
        let ElectionState { epoch, leader, .. } = self.election;
        let endpoints = self.leader_endpoints.clone();
        let response = Response { error, epoch, leader, endpoints, body };
        self.effects.push(Effect::Reply { caller, response, read });
    }

    fn refuse(&mut self, caller: Caller, error: ErrorCode) {
        self.respond(caller, error, Body::Empty, None);
    }

    fn assert_invariants(&self) {
        assert!(self.log.last().epoch <= self.election.epoch, "the log has no later epoch");
        assert!(self.high_watermark <= self.log.end(), "committed records are in the log");
        if let Role::Leader(_) | Role::Resigned(_) = self.role {
            assert_eq!(self.election.leader, Some(self.own.id), "a leader is known to itself");
            assert!(!self.is_installing, "a leader never loads a snapshot");
        }
    }
}
