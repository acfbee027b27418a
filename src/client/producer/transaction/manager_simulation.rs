//! A simulated producer with a coordinator and partitions that follow Kafka's rules.

use std::collections::BTreeSet;

use super::super::super::group_offsets::CommittedOffset;
use super::manager::{CoordinatorFeatures, NextAction, Step, StepResult};
use super::*;
use crate::producer::window::ProducerIdAndEpoch;

pub(super) fn key(partition: i32) -> TopicPartition {
    TopicPartition::from_wire("t", partition).unwrap()
}

pub(super) fn timed_out() -> ProduceError {
    let (topic, partition) = key(0).into_parts();
    ProduceError::TimedOut { topic, partition, after: Duration::ZERO, sent: true, last: None }
}

/// The fate of a request and its response.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Fault {
    None,
    LostBefore,
    LostAfter,
    Refused(ErrorCode),
}

/// The coordinator and the partitions, with the committed records.
#[derive(Debug, Default)]
pub(super) struct Cluster {
    pub(super) epoch: i16,
    pub(super) noted: bool,
    /// Partitions of the open transaction.
    pub(super) reached: BTreeSet<i32>,
    pub(super) group_reached: bool,
    pub(super) open: bool,
    /// Whether the last transaction was committed.
    pub(super) last: Option<bool>,
    /// Partition and value of each record in the open transaction.
    pub(super) written: Vec<(i32, u32)>,
    pub(super) pending_offset: Option<i64>,
    pub(super) committed: Vec<(i32, u32)>,
    pub(super) committed_offset: Option<i64>,
}

impl Cluster {
    pub(super) fn finish(&mut self, commit: bool) {
        let written = std::mem::take(&mut self.written);
        let offset = self.pending_offset.take();
        if commit {
            self.committed.extend(written);
            self.committed_offset = offset.or(self.committed_offset);
        }
        self.reached.clear();
        (self.open, self.group_reached, self.last) = (false, false, Some(commit));
    }

    pub(super) fn needs_new_epoch(&mut self) -> Option<ProducerIdAndEpoch> {
        self.epoch += 1;
        self.identity()
    }

    pub(super) fn identity(&self) -> Option<ProducerIdAndEpoch> {
        Some(ProducerIdAndEpoch { id: 1, epoch: self.epoch })
    }

    /// Writes a batch to its partition.
    pub(super) fn write(&mut self, producer: ProducerIdAndEpoch, partition: i32, value: u32) {
        assert_eq!(producer.epoch, self.epoch, "no batch is in flight when the epoch changes");
        if self.noted {
            self.reached.insert(partition);
            self.open = true;
        }
        assert!(self.reached.contains(&partition), "the partition is not in the transaction");
        self.written.push((partition, value));
    }

    pub(super) fn serve(&mut self, step: &Step) -> (ErrorCode, Option<ProducerIdAndEpoch>) {
        let fenced = (ErrorCode::ProducerFenced, None);
        match step {
            Step::Init { current: None } => {
                self.finish(false);
                (ErrorCode::None, self.needs_new_epoch())
            }
            // A repeated request, because the response was lost.
            Step::Init { current: Some(producer) }
                if producer.epoch == self.epoch - 1 && !self.open =>
            {
                (ErrorCode::None, self.identity())
            }
            // Kafka's coordinator fences a producer that requests a new epoch during a transaction.
            Step::Init { current: Some(producer) }
                if producer.epoch == self.epoch && !self.open =>
            {
                (ErrorCode::None, self.needs_new_epoch())
            }
            Step::AddPartitions { producer, partitions } if producer.epoch == self.epoch => {
                assert!(!self.noted, "brokers add partitions themselves");
                self.open = true;
                self.reached.extend(partitions.iter().map(|key| key.partition.get()));
                (ErrorCode::None, None)
            }
            Step::AddOffsets { producer, .. } if producer.epoch == self.epoch => {
                assert!(!self.noted, "brokers add partitions themselves");
                (self.open, self.group_reached) = (true, true);
                (ErrorCode::None, None)
            }
            Step::CommitOffsets { producer, offsets, .. } if producer.epoch == self.epoch => {
                assert!(self.noted || self.group_reached);
                self.open = true;
                self.pending_offset = offsets.values().next().map(|committed| committed.offset);
                (ErrorCode::None, None)
            }
            Step::End { producer, commit } => self.end(*producer, *commit),
            _ => fenced,
        }
    }

    pub(super) fn end(
        &mut self,
        producer: ProducerIdAndEpoch,
        commit: bool,
    ) -> (ErrorCode, Option<ProducerIdAndEpoch>) {
        let new_identity = |cluster: &Cluster| cluster.identity().filter(|_| cluster.noted);
        let again = !self.open && self.last == Some(commit);
        if self.noted && producer.epoch == self.epoch - 1 && again {
            return (ErrorCode::None, new_identity(self));
        }
        if producer.epoch != self.epoch {
            return (ErrorCode::ProducerFenced, None);
        }
        match (self.open, self.noted) {
            (true, _) => self.finish(commit),
            (false, false) if again => {}
            (false, true) if !commit => self.finish(false),
            _ => return (ErrorCode::InvalidTxnState, None),
        }
        if self.noted {
            self.needs_new_epoch();
        }
        (ErrorCode::None, new_identity(self))
    }
}

/// A transaction manager with its program, its background task and its cluster.
pub(super) struct Simulation {
    pub(super) manager: TransactionManager,
    pub(super) cluster: Cluster,
    pub(super) features: CoordinatorFeatures,
    /// Accepted records that are not sent yet.
    pub(super) queued: Vec<(i32, u32)>,
    pub(super) flying: Vec<(ProducerIdAndEpoch, i32, u32)>,
    /// Expected records of the open transaction.
    pub(super) taken: Vec<(i32, u32)>,
    pub(super) offset: Option<i64>,
    /// Expected records of committed transactions.
    pub(super) wanted: Vec<(i32, u32)>,
    pub(super) wanted_offset: Option<i64>,
    pub(super) next_value: u32,
    pub(super) steps: usize,
}

impl Simulation {
    pub(super) fn new(txn_version: TransactionVersion) -> Simulation {
        let noted = txn_version == TransactionVersion::V2;
        Simulation {
            manager: TransactionManager::new("id".into()),
            cluster: Cluster { noted, ..Cluster::default() },
            features: CoordinatorFeatures { txn_version, can_bump_epoch: true },
            queued: Vec::new(),
            flying: Vec::new(),
            taken: Vec::new(),
            offset: None,
            wanted: Vec::new(),
            wanted_offset: None,
            next_value: 0,
            steps: 0,
        }
    }

    pub(super) fn begin(&mut self) {
        self.manager.begin().unwrap();
        self.taken.clear();
        self.offset = None;
    }

    pub(super) fn send(&mut self, partition: i32) {
        if self.manager.may_send().is_ok() {
            self.next_value += 1;
            self.queued.push((partition, self.next_value));
            self.taken.push((partition, self.next_value));
        }
    }

    pub(super) fn send_offset(&mut self) {
        self.next_value += 1;
        let offset = i64::from(self.next_value);
        let offsets = GroupOffsets::from([(key(0).into_parts(), CommittedOffset::at(offset))]);
        if self.manager.add_offsets(GroupMetadata::of("g"), offsets).is_ok() {
            self.offset = Some(offset);
        }
    }

    /// The background task: drops aborted records, and sends one record if its partition permits.
    pub(super) fn pump(&mut self) {
        match self.manager.drop_policy() {
            DropPolicy::None => {}
            DropPolicy::Unsent => self.queued.clear(),
            DropPolicy::All => {
                self.queued.clear();
                self.flying.clear();
            }
        }
        let admitted = |manager: &mut TransactionManager, batch: &(i32, u32)| {
            manager.identity_for(&key(batch.0)).0
        };
        let found = self
            .queued
            .iter()
            .enumerate()
            .find_map(|(at, batch)| Some((at, admitted(&mut self.manager, batch)?)));
        if let Some((at, producer)) = found {
            let (partition, value) = self.queued.remove(at);
            self.flying.push((producer, partition, value));
        }
    }

    /// Delivers or loses the oldest record in flight.
    pub(super) fn land(&mut self, arrives: bool) {
        if self.flying.is_empty() {
            return;
        }
        let (producer, partition, value) = self.flying.remove(0);
        match arrives {
            true => self.cluster.write(producer, partition, value),
            false => self.manager.on_record_failed(&timed_out()),
        }
    }

    /// Sends the manager's next request; returns false if none is due.
    pub(super) fn ask(&mut self, fault: Fault) -> bool {
        let incomplete = !(self.queued.is_empty() && self.flying.is_empty());
        let Some(step) = self.manager.step(incomplete) else { return false };
        self.manager.observe(self.features);
        if let Step::End { .. } = step {
            assert!(!incomplete, "a batch of the transaction is in flight");
        }
        self.steps += 1;
        // Coordinators send TRANSACTION_ABORTABLE neither for InitProducerId nor for an abort.
        let abortable = fault == Fault::Refused(ErrorCode::TransactionAbortable);
        let ends = matches!(step, Step::Init { .. } | Step::End { commit: false, .. });
        let result = match if abortable && ends { Fault::None } else { fault } {
            Fault::LostBefore => StepResult::NoResponse,
            Fault::Refused(code) => StepResult::Response { codes: vec![code], identity: None },
            Fault::None | Fault::LostAfter => {
                let (code, identity) = self.cluster.serve(&step);
                match fault {
                    Fault::LostAfter => StepResult::NoResponse,
                    _ => StepResult::Response { codes: vec![code], identity },
                }
            }
        };
        let lost = matches!(result, StepResult::NoResponse);
        let then = self.manager.on_result(&step, result);
        assert!(!lost || then == NextAction::FindCoordinator);
        true
    }

    /// Runs everything without faults until nothing changes.
    pub(super) fn run(&mut self) {
        for _ in 0..1000 {
            self.pump();
            self.land(true);
            if !self.ask(Fault::None) && self.queued.is_empty() && self.flying.is_empty() {
                return;
            }
        }
        panic!("still changing: {:?}", self.manager);
    }

    /// Ends the transaction, with an abort if a commit is impossible, and updates the expected
    /// records.
    pub(super) fn finish(&mut self, commit: bool, mut between: impl FnMut(&mut Simulation)) {
        let mut commits = commit && self.manager.end(true).is_ok();
        if !commits {
            self.manager.end(false).unwrap();
        }
        between(self);
        self.run();
        if self.manager.is_settled().is_err() {
            assert!(commits, "an abort failed");
            commits = false;
            self.manager.end(false).unwrap();
            self.run();
        }
        assert!(matches!(self.manager.is_settled(), Ok(true)), "{:?}", self.manager);
        if commits {
            self.wanted.append(&mut self.taken);
            self.wanted_offset = self.offset.or(self.wanted_offset);
        }
    }

    pub(super) fn check(&self) {
        let sorted = |list: &[(i32, u32)]| list.iter().copied().collect::<BTreeSet<_>>();
        assert_eq!(sorted(&self.cluster.committed), sorted(&self.wanted));
        assert_eq!(self.cluster.committed.len(), self.wanted.len());
        assert_eq!(self.cluster.committed_offset, self.wanted_offset);
        assert!(!self.cluster.open, "a transaction is still open");
    }
}
