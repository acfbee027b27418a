//! A node's disk: the metadata log, its snapshots and `quorum-state`. A power cut loses what was not
//! synced, in part.

use std::rc::Rc;

use klog_base::{LeaderEpoch, Offset};
use klog_os::sim::Rng;
use klog_raft::{ElectionState, LogEnd, LogSummary, Stored, VoterHistory};
use klog_record::control::{ControlRecord, Voter};

/// A batch, as it was appended by a leader. Logs hold references, so equal records on two nodes are
/// the same batch.
#[derive(Debug)]
pub struct Batch {
    pub epoch: LeaderEpoch,
    pub base: Offset,
    pub end: Offset,
    pub control: Vec<(Offset, ControlRecord)>,
}

pub(crate) type Log = Vec<Rc<Batch>>;

#[derive(Clone, Debug)]
pub struct Snapshot {
    pub id: LogEnd,
    pub control: Vec<ControlRecord>,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Disk {
    pub quorum_state: Option<Vec<u8>>,
    /// Oldest first. The log begins at the first one, or at 0.
    pub snapshots: Vec<Snapshot>,
    pub start: Offset,
    pub log: Log,
    /// As in [`Stored`].
    pub committed: Offset,
    pub is_rejoining: bool,
    pub is_copy: bool,
    /// The log as of the last sync.
    synced: Log,
}

impl Disk {
    pub(crate) fn end(&self) -> Offset {
        self.log.last().map_or(self.start, |batch| batch.end)
    }

    pub(crate) fn sync(&mut self, log: Log) {
        self.synced = log;
        self.synced.retain(|batch| batch.end > self.start);
    }

    pub(crate) fn truncate(&mut self, end: Offset) {
        self.log.retain(|batch| batch.end <= end);
        assert_eq!(self.end(), end, "logs are cut between batches");
    }

    /// Lets an empty log begin at the end of a snapshot.
    pub(crate) fn install(&mut self, snapshot: Snapshot) {
        self.start = snapshot.id.offset;
        self.snapshots = vec![snapshot];
        self.log.clear();
        self.synced.clear();
    }

    /// Deletes the log and the snapshots before a snapshot of this node.
    pub(crate) fn delete_before(&mut self, id: LogEnd) {
        self.start = id.offset;
        self.snapshots.retain(|snapshot| snapshot.id >= id);
        self.log.retain(|batch| batch.end > id.offset);
        self.synced.retain(|batch| batch.end > id.offset);
    }

    /// Keeps a part of what was written since the last sync, or undoes a truncation.
    pub(crate) fn cut_power(&mut self, rng: &mut Rng) {
        if rng.chance(600) {
            return self.log.clone_from(&self.synced);
        }
        let same = self.log.iter().zip(&self.synced).take_while(|(a, b)| Rc::ptr_eq(a, b)).count();
        self.log.truncate(same + rng.below(self.log.len() - same + 1));
    }

    /// The content of `quorum-state`.
    pub(crate) fn election(&self) -> Option<ElectionState> {
        self.quorum_state.as_deref().map(|json| ElectionState::parse(json).unwrap())
    }

    /// Whether a power cut leaves this batch.
    pub(crate) fn has_durably(&self, batch: &Rc<Batch>) -> bool {
        self.snapshots.iter().any(|snapshot| snapshot.id.offset >= batch.end)
            || self.synced.iter().rev().any(|other| Rc::ptr_eq(other, batch))
    }

    /// Recovers the log and reads what the state machine starts with.
    pub(crate) fn open(&mut self, formatted: &[ControlRecord], configured: Vec<Voter>) -> Stored {
        let newest = self.snapshots.last().cloned();
        if let Some(newest) = newest.clone().filter(|newest| newest.id.offset > self.end()) {
            self.install(newest);
        }
        self.synced.clone_from(&self.log);
        let mut log = LogSummary::new(
            self.snapshots.first().map(|it| it.id).filter(|id| id.offset == self.start),
        );
        let mut voters = VoterHistory::new(configured);
        formatted.iter().for_each(|record| voters.note(None, record));
        let mut after = Offset::ZERO;
        if let Some(Snapshot { id, control }) = newest {
            let last = Offset::new(id.offset.get() - 1);
            control.iter().for_each(|record| voters.note(Some(last), record));
            after = id.offset;
        }
        for batch in &self.log {
            log.append(batch.epoch, batch.end);
            let control = batch.control.iter().filter(|(offset, _)| *offset >= after);
            control.for_each(|(offset, record)| voters.note(Some(*offset), record));
        }
        self.snapshots.iter().for_each(|snapshot| log.add_snapshot(snapshot.id));
        log.set_flushed();
        let Disk { committed, is_rejoining, is_copy, .. } = *self;
        Stored { election: self.election(), log, voters, committed, is_rejoining, is_copy }
    }
}
