//! Random requests, timeouts and restarts, with the invariants asserted after each step.

use std::collections::{BTreeMap, BTreeSet};

use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};

use super::*;
use klog_base::ErrorCode;

/// A transactional id with its log and all producers that have used it.
struct World {
    rng: StdRng,
    version: TxnVersion,
    known: Option<Transaction>,
    /// The newest record.
    stored: Option<(bytes::Bytes, bytes::Bytes)>,
    now: i64,
    next_id: i64,
    /// Every id and epoch ever assigned, the newest last.
    names: Vec<ProducerIdAndEpoch>,
    /// The outcome of each transaction, by the producer id and epoch of its markers.
    decided: BTreeMap<(i64, i16), bool>,
    /// The producers with partitions in a transaction that has not ended.
    open: BTreeSet<(i64, i16)>,
}

impl World {
    fn new(seed: u64) -> World {
        let mut rng = StdRng::seed_from_u64(seed);
        let version = if rng.random() { TxnVersion::V2 } else { TxnVersion::V1 };
        World {
            rng,
            version,
            known: None,
            stored: None,
            now: 1,
            next_id: 0,
            names: Vec::new(),
            decided: BTreeMap::new(),
            open: BTreeSet::new(),
        }
    }

    fn store(&mut self, mut next: Transaction) {
        // Sometimes skips to the last epochs, which no run would reach otherwise.
        let is_new = self.known.as_ref().is_none_or(|known| known.epoch != next.epoch);
        let at_rest = next.state == TxnState::Empty;
        if is_new && at_rest && next.epoch == 3 && self.rng.random_ratio(1, 4) {
            next.epoch = Transaction::LAST_EPOCH - 1;
        }
        if let Some(known) = &self.known {
            let goes_on = next.producer_id != known.producer_id || next.epoch >= known.epoch;
            assert!(goes_on, "an epoch went back: {known:?} to {next:?}");
        }
        self.stored = Some(encode(&"id".into(), &next, self.version).unwrap());
        self.known = Some(next);
    }

    fn restart(&mut self) {
        let Some((key, value)) = self.stored.clone() else { return };
        let (_, read) = decode(key, Some(value)).unwrap().unwrap();
        let (read, known) = (read.unwrap(), self.known.clone().unwrap());
        let known = Transaction { last_epoch: -1, ..known };
        assert_eq!(read, known, "a restart finds another state");
        self.known = Some(read);
    }

    fn spare(&mut self) -> Option<i64> {
        self.next_id += 1;
        Some(self.next_id)
    }

    fn init(&mut self) {
        let goes_on = self.rng.random_ratio(1, 3);
        let current = if goes_on { self.anyone() } else { None };
        let was_newest = current.is_none() || current == self.names.last().copied();
        let request = InitRequest { timeout_ms: 100, current, new_producer_id: self.spare() };
        match Transaction::init(self.known.as_ref(), request, self.version, self.now) {
            Ok(InitDecision::Ready(next)) => {
                self.store(next);
                let known = self.known.as_ref().unwrap();
                let name = ProducerIdAndEpoch { id: known.producer_id, epoch: known.epoch };
                let answered_before = self.names.contains(&name);
                assert!(
                    was_newest || answered_before,
                    "{current:?} was replaced, and got {name:?}"
                );
                if !answered_before {
                    self.names.push(name);
                }
            }
            Ok(InitDecision::Aborts(next)) => self.begin_to_end(next),
            Err(Rejection::Code(_)) => {}
            Err(Rejection::NeedsProducerId) => panic!("a new id was given"),
        }
    }

    fn anyone(&mut self) -> Option<ProducerIdAndEpoch> {
        let count = self.names.len();
        let newest = self.rng.random_ratio(2, 3);
        let at =
            if newest { count.checked_sub(1)? } else { self.rng.random_range(0..count.max(1)) };
        self.names.get(at).copied()
    }

    fn add(&mut self) {
        let (Some(name), Some(known)) = (self.anyone(), self.known.clone()) else { return };
        let partition = TopicPartition::from_wire("t", self.rng.random_range(0..3)).unwrap();
        match known.add(name, &[partition], self.version, self.now) {
            Ok(next) => {
                assert_eq!(Some(&name), self.names.last(), "only the newest producer may add");
                self.open.insert((name.id, name.epoch));
                if let Some(next) = next {
                    self.store(next);
                }
            }
            Err(ErrorCode::ConcurrentTransactions) => assert!(known.state.is_ending()),
            Err(_) => {}
        }
    }

    fn end(&mut self) {
        let (Some(name), Some(known)) = (self.anyone(), self.known.clone()) else { return };
        let (commit, new_producer_id) = (self.rng.random(), self.spare());
        let request = EndRequest { producer: name, commit, version: self.version, new_producer_id };
        match known.end(request, self.now) {
            Ok(EndDecision::Ends(next)) => {
                assert_eq!(Some(&name), self.names.last(), "only the newest producer may end");
                assert_eq!(next.state.commits(), commit);
                self.begin_to_end(next);
            }
            Ok(EndDecision::Done) => {
                assert_eq!(known.state.commits(), commit, "the outcome was different");
            }
            Err(Rejection::Code(_)) => {}
            Err(Rejection::NeedsProducerId) => panic!("a new id was given"),
        }
    }

    fn begin_to_end(&mut self, next: Transaction) {
        let marks = (next.producer_id, next.epoch);
        if self.version >= TxnVersion::V2 && next.epoch < i16::MAX {
            let before = self.decided.insert(marks, next.state.commits());
            assert_eq!(before, None, "two transactions share a marker epoch: {marks:?}");
        }
        for (id, epoch) in std::mem::take(&mut self.open) {
            assert!(id == marks.0 && epoch <= marks.1, "{marks:?} does not end {id} {epoch}");
        }
        self.store(next);
    }

    fn complete(&mut self) {
        let Some(known) = self.known.clone().filter(|known| known.state.is_ending()) else {
            return;
        };
        let next = known.complete(self.now);
        assert_eq!(next.state.commits(), known.state.commits(), "the outcome changed");
        self.store(next);
        let known = self.known.as_ref().unwrap();
        // The producer learns its next epoch from the reply to EndTxn.
        let name = ProducerIdAndEpoch { id: known.producer_id, epoch: known.epoch };
        if self.version >= TxnVersion::V2 && known.last_epoch != -1 && !self.names.contains(&name) {
            self.names.push(name);
        }
    }

    fn time_out(&mut self) {
        let Some(known) = self.known.clone().filter(|known| known.is_overdue(self.now)) else {
            return;
        };
        self.begin_to_end(known.fence(self.version, self.now));
    }
}

#[test]
fn random_requests_keep_one_producer_and_one_outcome() {
    let long = std::env::var_os("KLOG_LONG").is_some();
    for seed in 0..if long { 200_000 } else { 2_000 } {
        let run = std::panic::catch_unwind(|| {
            let mut world = World::new(seed);
            for _ in 0..60 {
                world.now += world.rng.random_range(0..30);
                match world.rng.random_range(0..20) {
                    0..3 => world.init(),
                    3..9 => world.add(),
                    9..13 => world.end(),
                    13..17 => world.complete(),
                    17..19 => world.time_out(),
                    _ => world.restart(),
                }
            }
        });
        if let Err(panic) = run {
            eprintln!("seed {seed}");
            std::panic::resume_unwind(panic);
        }
    }
}
