//! A node's log and snapshots: what it appends, and what it reads for others.

use std::rc::Rc;

use bytes::Bytes;
use klog_base::{ErrorCode, LeaderEpoch, Offset};
use klog_raft::{
    AppendedBatch, Body, Chunk, Fetched, Input, LogEnd, Read, Response, Role, Vote, VoterSet,
};
use klog_record::control::ControlRecord;

use super::context::Shared;
use super::disk::{Batch, Snapshot};
use super::node::Node;

/// The snapshots' files have this size: their content is a number.
const SNAPSHOT_BYTES: usize = 24;

impl Node {
    pub(super) fn append(
        &mut self,
        records: i64,
        control: impl FnOnce(Offset) -> Vec<(Offset, ControlRecord)>,
    ) -> AppendedBatch {
        let epoch = self.process.as_ref().expect("it runs").raft.epoch();
        let base = self.disk.end();
        let (end, control) = (base.plus(records), control(base));
        self.disk.log.push(Rc::new(Batch { epoch, base, end, control: control.clone() }));
        AppendedBatch { epoch, end, control }
    }

    pub(super) fn append_fetched(
        &mut self,
        records: &Bytes,
        epoch: LeaderEpoch,
        shared: &Shared,
    ) -> Vec<AppendedBatch> {
        let numbers =
            records.chunks(8).map(|it| u64::from_le_bytes(it.try_into().expect("8 bytes")));
        let mut appended = Vec::new();
        for batch in numbers.map(|number| shared.sent[number as usize].clone()) {
            if batch.epoch > epoch || batch.base != self.disk.end() {
                break;
            }
            let Batch { epoch, end, ref control, .. } = *batch;
            appended.push(AppendedBatch { epoch, end, control: control.clone() });
            self.disk.log.push(batch);
        }
        appended
    }

    /// Adds the data that the state machine asked for.
    pub(super) fn fill(
        &self,
        mut response: Response,
        read: Option<Read>,
        shared: &mut Shared,
    ) -> Response {
        match read {
            None => {}
            Some(Read::Log { from, max_bytes }) => {
                let first = self.disk.log.partition_point(|batch| batch.base < from);
                let mut numbers = Vec::new();
                for batch in self.disk.log[first..].iter().take(max_bytes as usize) {
                    numbers.extend_from_slice(&(shared.sent.len() as u64).to_le_bytes());
                    shared.sent.push(batch.clone());
                }
                if let Body::Fetch { fetched: Fetched::Records(records), .. } = &mut response.body {
                    *records = numbers.into();
                }
            }
            Some(Read::Snapshot { id, position, max_bytes }) => {
                let number = shared.snapshots.iter().rposition(|snapshot| snapshot.id == id);
                let exists = self.disk.snapshots.iter().any(|snapshot| snapshot.id == id);
                let Some(number) = number.filter(|_| exists) else {
                    response.error = ErrorCode::SnapshotNotFound;
                    return response;
                };
                let file = (number as u64).to_le_bytes().repeat(SNAPSHOT_BYTES / 8);
                let (from, size) = (position as usize, file.len() as u64);
                let to = file.len().min(from + max_bytes as usize);
                let bytes = Bytes::copy_from_slice(&file[from..to]);
                response.body = Body::FetchSnapshot(Chunk { snapshot: id, size, position, bytes });
            }
        }
        response
    }

    /// Makes the fetched file the snapshot, and returns the next input.
    pub(super) fn install_snapshot(&mut self, id: LogEnd, shared: &mut Shared) -> Input {
        shared.count("installed snapshots");
        let file = &self.process.as_ref().expect("it runs").partial_snapshot;
        let number = file[..8].try_into().expect("8 bytes");
        let snapshot = shared.snapshots[u64::from_le_bytes(number) as usize].clone();
        assert_eq!(snapshot.id, id);
        let control = snapshot.control.clone();
        self.disk.install(snapshot);
        Input::SnapshotInstalled { id, control }
    }

    /// Writes a snapshot of the committed state, and perhaps deletes the log before it.
    pub(super) fn write_snapshot(&mut self, shared: &mut Shared) {
        let Some(process) = &mut self.process else { return };
        let end = process.raft.high_watermark();
        // A power cut could bring back the records that the unsynced ones have replaced.
        if end > process.raft.log().flushed() {
            return;
        }
        process.snapshot_due = end.plus(30);
        let Some(last) = self.disk.log.iter().find(|batch| batch.end == end) else { return };
        let id = LogEnd { epoch: last.epoch, offset: end };
        let snapshot = Snapshot { id, control: process.raft.voters().records_before(end) };
        shared.snapshots.push(snapshot.clone());
        self.disk.snapshots.push(snapshot);
        self.step(Input::SnapshotWritten(id), shared);
        if shared.rng.chance(700) {
            self.disk.delete_before(id);
            self.step(Input::LogDeletedBefore(id), shared);
        }
    }

    /// The voters of the newest record in the log, in a snapshot or in the configuration.
    pub(super) fn voters_on_disk(&self, shared: &Shared) -> VoterSet {
        let logged = self.disk.log.iter().rev().flat_map(|batch| batch.control.iter().rev());
        let snapshot = self.disk.snapshots.last().map(|snapshot| &snapshot.control);
        let older = snapshot.into_iter().flatten().rev().chain(self.formatted(shared).iter().rev());
        let mut voters = logged.map(|(_, record)| record).chain(older).filter_map(|it| match it {
            ControlRecord::Voters(voters) => Some(voters.clone()),
            _ => None,
        });
        VoterSet::new(voters.next().unwrap_or_else(|| shared.configured.clone()))
    }

    /// Whether a Kafka node would grant this vote: it repeats a vote without another look at the
    /// candidate's log.
    pub(super) fn repeats_vote(&self, vote: &Vote) -> bool {
        let Some(process) = &self.process else { return false };
        let may_vote =
            matches!(process.raft.role(), Role::Unattached { .. } | Role::Prospective(_));
        let voted = || self.disk.election().and_then(|election| election.voted);
        may_vote
            && !vote.pre_vote
            && vote.epoch == process.raft.epoch()
            && voted().is_some_and(|voted| voted.matches(&vote.candidate))
    }
}
