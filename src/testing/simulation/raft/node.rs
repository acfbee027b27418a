//! A node: the state machine, and the caller that carries out its effects.

use std::collections::{BTreeMap, VecDeque};

use klog_base::{ErrorCode, LeaderEpoch, Offset, TopicId};
use klog_raft::{
    Address, Body, Caller, Effect, Failure, Input, NodeId, Raft, Read, Request, Response, Settings,
    Vote,
};
use klog_record::control::{ControlRecord, Voter};

use super::ambushes::Moment;
use super::checker::Invariant::*;
use super::context::{Event, Sender, Shared};
use super::disk::{Disk, Log};
use super::sabotage::{grants_second_vote, spoil_effects, spoil_input};
use super::settings::Sabotage;

const LISTENER: &str = "CONTROLLER";

/// The entry of a node among the voters. With each new disk, the node is another voter.
pub(crate) fn voter(id: NodeId, disk_number: u8) -> Voter {
    let endpoints = vec![(LISTENER.to_owned(), "node".to_owned(), id as u16)];
    let mut directory_id = TopicId([id as u8; 16]);
    directory_id.0[0] = disk_number;
    Voter { id, directory_id, endpoints, kraft_versions: (0, 1) }
}

/// A running process.
pub(crate) struct Process {
    pub run: u64,
    pub raft: Raft,
    /// The senders of the requests that have no answer yet, and their candidates.
    callers: BTreeMap<Caller, (Sender, Option<Vote>)>,
    last_caller: u64,
    /// The log when the running flush began.
    flushing: Log,
    /// The highest offset that was synced.
    synced: Offset,
    pub partial_snapshot: Vec<u8>,
    /// When the next `Wake` event comes.
    wakes_at: i64,
    pub snapshot_due: Offset,
    /// The committed part of the log, which was compared with the other nodes.
    pub checked: Offset,
    /// See [`Sabotage::KeepRemovedVoters`].
    pub removed_voters: Option<ControlRecord>,
}

pub(crate) struct Node {
    pub id: NodeId,
    pub disk: Disk,
    disk_number: u8,
    /// An earlier state of the disk.
    pub backup: Option<Disk>,
    pub was_restored: bool,
    pub process: Option<Process>,
    pub paused_until: i64,
    /// The node does not start before.
    pub down_until: i64,
    /// The newest epoch that this node has saved.
    pub epoch: LeaderEpoch,
}

impl Node {
    pub(crate) fn new(id: NodeId) -> Node {
        let epoch = LeaderEpoch::ZERO;
        Node {
            id,
            disk: Disk::default(),
            disk_number: 1,
            backup: None,
            was_restored: false,
            process: None,
            paused_until: 0,
            down_until: 0,
            epoch,
        }
    }

    pub(crate) fn voter(&self) -> Voter {
        voter(self.id, self.disk_number)
    }

    /// Ends the process and installs an empty disk.
    pub(crate) fn replace_disk(&mut self, shared: &mut Shared) {
        self.stop(true, shared);
        self.disk = Disk::default();
        self.disk.is_rejoining = !shared.has(Sabotage::TrustEmptyDisks);
        self.disk_number += 1;
        self.epoch = LeaderEpoch::ZERO;
        shared.count("new disks");
    }

    /// Ends the process and restores the backup, if there is one.
    pub(crate) fn restore_disk(&mut self, shared: &mut Shared) {
        let Some(backup) = self.backup.take() else { return };
        self.stop(true, shared);
        (self.disk, self.was_restored) = (backup, true);
        self.disk.is_copy = !shared.has(Sabotage::TrustCopies);
        self.epoch = LeaderEpoch::ZERO;
        shared.count("restored disks");
    }

    pub(crate) fn has_new_disk(&self) -> bool {
        self.disk_number > 1
    }

    /// The control records with which the disk was formatted.
    pub(crate) fn formatted<'a>(&self, shared: &'a Shared) -> &'a [ControlRecord] {
        let is_first = self.id <= shared.settings.voters && self.disk_number == 1;
        if is_first { &shared.formatted } else { &[] }
    }

    pub(crate) fn start(&mut self, shared: &mut Shared) {
        if self.process.is_some() || shared.simulation.now_ms() < self.down_until {
            return;
        }
        let stored = self.disk.open(self.formatted(shared), shared.configured.clone());
        let starts_well = self.disk.start == Offset::ZERO
            || self.disk.snapshots.first().is_some_and(|first| first.id.offset == self.disk.start);
        shared.checker.check(starts_well, LogsStartAtSnapshots, || format!("{:?}", self.disk));
        let timeout_ms = shared.settings.election_timeout_ms;
        let host = if shared.settings.has_aliases { "alias" } else { "node" };
        let settings = Settings {
            own: self.voter(),
            listener: LISTENER.to_owned(),
            bootstrap_servers: vec![address(host, 1), address(host, 2)],
            auto_join: shared.settings.auto_join,
            joins_in_pairs: shared.settings.nodes == 5,
            awaits_admission: false,
            election_timeout_ms: timeout_ms,
            election_backoff_max_ms: timeout_ms,
            fetch_timeout_ms: 2 * timeout_ms,
            request_timeout_ms: timeout_ms,
            retry_backoff_ms: 5,
            unreachable_wait_ms: shared.settings.unreachable_wait_ms,
            fetch_max_wait_ms: timeout_ms / 2,
            fetch_max_bytes: shared.settings.fetch_max_batches,
        };
        let run = shared.number();
        let now = shared.simulation.now_ms();
        let raft = Raft::new(settings, stored, shared.rng.next_u64(), now);
        self.paused_until = 0;
        self.process = Some(Process {
            run,
            raft,
            callers: BTreeMap::new(),
            last_caller: 0,
            flushing: Log::new(),
            synced: self.disk.end(),
            partial_snapshot: Vec::new(),
            wakes_at: i64::MAX,
            snapshot_due: self.disk.start.plus(30),
            checked: Offset::ZERO,
            removed_voters: None,
        });
        shared.trace(|| format!("{} starts with {:?}", self.id, self.disk.quorum_state));
        self.step(Input::Time, shared);
    }

    /// Ends the process. The page cache remains, unless the power fails.
    pub(crate) fn stop(&mut self, power_cut: bool, shared: &mut Shared) {
        let Some(process) = self.process.take() else { return };
        for (from, _) in process.callers.into_values() {
            shared.break_connection(self.id, from);
        }
        if power_cut {
            self.disk.cut_power(&mut shared.rng);
        }
        if shared.has(Sabotage::ForgetVotes) {
            self.disk.quorum_state = None;
        }
        if shared.settings.notices_crashes {
            shared.simulation.after(1, Event::Disconnected(self.id));
        }
        shared.count(if power_cut { "power cuts" } else { "kills" });
        shared.trace(|| format!("{} stops, power cut: {power_cut}", self.id));
    }

    pub(crate) fn receive(&mut self, from: Sender, request: Request, shared: &mut Shared) {
        let Some(process) = &mut self.process else { return };
        if request == Request::ApiVersions {
            let (to, run, id) = from;
            let body = Body::ApiVersions(Some((0, 1)));
            let (epoch, endpoints) = (LeaderEpoch::ZERO, Default::default());
            let response =
                Response { error: ErrorCode::None, epoch, leader: None, endpoints, body };
            let event = Event::Response { to, run, id, response };
            return shared.simulation.send(self.id, to, event);
        }
        if let Request::Vote(Vote { pre_vote: true, .. }) = request
            && !shared.settings.has_pre_votes
        {
            let ((to, run, id), failure) = (from, Failure::UnsupportedVersion);
            let event = Event::Failed { node: to, run, id, failure };
            return shared.simulation.send(self.id, to, event);
        }
        process.last_caller += 1;
        let caller = Caller(process.last_caller);
        let vote = if let Request::Vote(vote) = &request { Some(vote.clone()) } else { None };
        process.callers.insert(caller, (from, vote));
        self.step(Input::Request { caller, request }, shared);
    }

    pub(crate) fn append_data(&mut self, records: i64, shared: &mut Shared) {
        let Some(process) = &self.process else { return };
        if process.raft.leader().is_some() {
            let appended = self.append(records, |_| Vec::new());
            self.step(Input::Appended(vec![appended]), shared);
        }
    }

    pub(crate) fn flushed(&mut self, shared: &mut Shared) {
        let Some(process) = &mut self.process else { return };
        let flushed = std::mem::take(&mut process.flushing);
        let end = flushed.last().map_or(Offset::ZERO, |batch| batch.end);
        let is_known = shared.has(Sabotage::ForgetTruncation) && end <= process.synced;
        if !shared.has(Sabotage::FetchBeforeFlush) && !is_known {
            process.synced = process.synced.max(end);
            self.disk.sync(flushed);
        }
        self.step(Input::Flushed, shared);
    }

    pub(crate) fn wake(&mut self, shared: &mut Shared) {
        if let Some(process) = &mut self.process {
            process.wakes_at = i64::MAX;
            self.step(Input::Time, shared);
        }
    }

    /// Handles an input, and what follows from its effects.
    pub(crate) fn step(&mut self, input: Input, shared: &mut Shared) {
        let now = shared.simulation.now_ms();
        let mut inputs = VecDeque::from([input]);
        let mut may_change_voters = false;
        while let Some(mut input) = inputs.pop_front() {
            let Some(process) = &mut self.process else { return };
            spoil_input(process, &mut input);
            may_change_voters |= !matches!(input, Input::Time | Input::Request { .. });
            let mut effects = process.raft.step(now, input);
            spoil_effects(process, &mut effects, shared);
            for effect in effects {
                let moment = Moment::after(&effect);
                self.carry_out(effect, &mut inputs, shared);
                self.ambush(moment, shared);
                if self.process.is_none() {
                    return;
                }
            }
        }
        let Some(process) = &mut self.process else { return };
        assert_eq!(process.raft.log().end(), self.disk.end(), "the state machine knows the log");
        let wake_at = process.raft.wake_at();
        if wake_at < process.wakes_at {
            process.wakes_at = wake_at;
            let event = Event::Wake { node: self.id, run: process.run };
            shared.simulation.after((wake_at - now).max(1), event);
        }
        if may_change_voters {
            self.check_voters(shared);
        }
        let Some(process) = &self.process else { return };
        if process.raft.high_watermark() >= process.snapshot_due && shared.settings.snapshots {
            self.write_snapshot(shared);
        }
    }

    fn carry_out(&mut self, effect: Effect, inputs: &mut VecDeque<Input>, shared: &mut Shared) {
        let process = self.process.as_mut().expect("it runs");
        shared.trace(|| format!("{} {effect:?}", self.id));
        match effect {
            Effect::Save(election) => {
                let version = process.raft.voters().kraft_version();
                let voters = process.raft.voters().latest().iter().map(|voter| voter.id);
                self.disk.quorum_state = Some(election.to_json(version, voters).unwrap());
                self.check_election(&election, shared);
            }
            Effect::Send { id, address, request } => {
                if let Request::Vote(vote) = &request {
                    self.check_claim(vote, shared);
                }
                let run = self.process.as_ref().expect("it runs").run;
                let (to, from) = (NodeId::from(address.port), (self.id, run, id));
                if shared.rng.chance(shared.settings.broken_connections) {
                    let failure = Failure::Lost;
                    let lost = Event::Failed { node: self.id, run, id, failure };
                    let delay = shared.rng.below(60) as i64;
                    shared.simulation.after(delay, lost);
                }
                shared.simulation.send(self.id, to, Event::Request { to, from, request });
            }
            Effect::Reply { caller, response, read } => self.reply(caller, response, read, shared),
            Effect::HangUp(caller) => {
                let Some(((node, run, id), _)) = process.callers.remove(&caller) else { return };
                shared.checker.check(node == self.id, RequestsMakeSense, || {
                    format!("{} has no response for {node}", self.id)
                });
                shared.simulation.after(0, Event::Failed { node, run, id, failure: Failure::Lost });
            }
            Effect::AppendControl(records) => {
                let appended = self.append(records.len() as i64, |base| {
                    (0..).zip(records).map(|(delta, record)| (base.plus(delta), record)).collect()
                });
                inputs.push_back(Input::Appended(vec![appended]));
            }
            Effect::AppendFetched { records, epoch } => {
                let appended = self.append_fetched(&records, epoch, shared);
                inputs.push_back(Input::Appended(appended));
            }
            Effect::Flush => {
                process.flushing.clone_from(&self.disk.log);
                let slow = shared.rng.chance(shared.settings.slow_flushes);
                let delay = if slow { 300 } else { 2 };
                let event = Event::Flushed { node: self.id, run: process.run };
                let delay = shared.rng.below(delay) as i64;
                shared.simulation.after(delay, event);
            }
            Effect::Truncate(end) => {
                shared.count("truncations");
                let removed = self.removed_voters(end, shared);
                self.disk.truncate(end);
                self.process.as_mut().expect("it runs").removed_voters = removed;
            }
            Effect::StoreChunk(chunk) => {
                process.partial_snapshot.truncate(chunk.position as usize);
                assert_eq!(process.partial_snapshot.len() as u64, chunk.position);
                process.partial_snapshot.extend_from_slice(&chunk.bytes);
            }
            Effect::InstallSnapshot(id) => {
                process.flushing.clear();
                inputs.push_back(self.install_snapshot(id, shared));
            }
            Effect::HighWatermark(end) => {
                let flushed = process.raft.log().flushed();
                self.disk.committed = self.disk.committed.max(end.min(flushed));
                self.check_committed(end, shared);
            }
            Effect::Rejoined => (self.disk.is_rejoining, self.disk.is_copy) = (false, false),
            Effect::RoleChanged(status) => {
                shared.count(match status.role {
                    "leader" => "elections",
                    "follower" => "new followers",
                    "observer" => "new observers",
                    "resigned" => "resignations",
                    "candidate" => "candidates",
                    "prospective" => "prospective candidates",
                    _ => "nodes without a leader",
                });
            }
            Effect::Halt { committed, common } => {
                shared.checker.check(false, CommittedStays, || {
                    format!("{} knows {committed}, the leader shares {common}", self.id)
                });
            }
        }
    }

    fn reply(
        &mut self,
        caller: Caller,
        mut response: Response,
        read: Option<Read>,
        shared: &mut Shared,
    ) {
        let process = self.process.as_mut().expect("it runs");
        let Some(((to, run, id), vote)) = process.callers.remove(&caller) else { return };
        if let (Some(vote), Body::Vote { granted }) = (vote, &mut response.body) {
            if *granted {
                self.check_vote(&vote, shared);
            }
            let process = self.process.as_ref().expect("it runs");
            *granted |= grants_second_vote(process, &vote, shared)
                || shared.settings.repeats_votes && self.repeats_vote(&vote);
        }
        let response = self.fill(response, read, shared);
        shared.simulation.send(self.id, to, Event::Response { to, run, id, response });
    }
}

fn address(host: &'static str, id: NodeId) -> Address {
    Address { host: host.into(), port: id as u16 }
}
