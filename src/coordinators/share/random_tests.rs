//! Members fetch, acknowledge, stall and die, while leaders change and lose their last writes.

use std::collections::{BTreeMap, BTreeSet};

use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};

use super::delivery_tests::RULES;
use super::*;

const MEMBERS: [&str; 3] = ["a", "b", "c"];

struct World {
    random: StdRng,
    log: Vec<LogBatch>,
    leader: Delivery,
    stored: ShareState,
    now: i64,
    /// By offset: the member, and the end of its lock.
    held: BTreeMap<i64, (&'static str, i64)>,
    accepted: BTreeSet<i64>,
    /// Accepted records whose acknowledgement is not stored yet, and those whose is.
    unconfirmed: Vec<i64>,
    confirmed: BTreeSet<i64>,
    dead_letters: BTreeSet<i64>,
}

impl World {
    fn new(seed: u64) -> World {
        let (mut random, mut next) = (StdRng::seed_from_u64(seed), 0);
        let batch = |_| {
            let first = next + random.random_range(0..8) / 6 * 3;
            next = first + random.random_range(1..9);
            LogBatch { first, last: next - 1, is_visible: random.random_bool(0.85) }
        };
        let log = (0..30).map(batch).collect();
        let rules = DeliveryRules { window: 20, backoff_ms: 5, has_dead_letters: true, ..RULES };
        let stored = ShareState::new(1, 0);
        World {
            leader: Delivery::new(&stored, rules),
            random,
            log,
            stored,
            now: 0,
            held: BTreeMap::new(),
            accepted: BTreeSet::new(),
            unconfirmed: Vec::new(),
            confirmed: BTreeSet::new(),
            dead_letters: BTreeSet::new(),
        }
    }

    fn visible(&self) -> impl Iterator<Item = i64> {
        self.log.iter().filter(|it| it.is_visible).flat_map(|it| it.first..=it.last)
    }

    fn fetch(&mut self, member: &'static str) {
        let Some(from) = self.leader.next_offset(self.now) else { return };
        let (records, is_exact) = (self.random.random_range(1..12), self.random.random());
        let batches = &self.log[self.log.partition_point(|batch| batch.last < from)..];
        let demand = Demand { member: member.into(), records, is_exact };
        let acquired = self.leader.acquire(&demand, (from, batches), self.now);
        let offsets = Vec::from_iter(acquired.iter().flat_map(|it| it.first..=it.last));
        assert!(offsets.is_sorted() && (!is_exact || offsets.len() as i64 <= records));
        for offset in offsets {
            assert!(self.visible().any(|it| it == offset), "{offset} is no record");
            assert!(!self.confirmed.contains(&offset), "{offset} was accepted");
            let before = self.held.insert(offset, (member, self.now + RULES.lock_ms));
            assert!(before.is_none_or(|(_, until)| until <= self.now), "{offset} is held twice");
        }
    }

    fn acknowledge(&mut self, member: &'static str) {
        let own = self.held.extract_if(.., |_, (holder, _)| *holder == member);
        for (offset, (_, until)) in Vec::from_iter(own) {
            let kinds = [AckType::Accept, AckType::Accept, AckType::Release, AckType::Reject];
            let kind = kinds[self.random.random_range(0..4)];
            let is_current = offset >= self.leader.start();
            let acks = [AckRange { first: offset, last: offset, kind }];
            let done = self.leader.acknowledge(member, &acks, self.now);
            assert_eq!(done.is_ok(), until > self.now || !is_current, "{offset}");
            if until > self.now && kind == AckType::Accept {
                self.accepted.insert(offset);
                self.unconfirmed.push(offset);
            }
        }
    }

    fn step(&mut self) {
        self.now += self.random.random_range(0..20);
        self.leader.expire_locks(self.now);
        let member = MEMBERS[self.random.random_range(0..3)];
        match self.random.random_range(0..20) {
            0..7 => self.fetch(member),
            7..13 => self.acknowledge(member),
            13..16 => {
                self.stored.apply(&self.leader.take_update());
                self.confirmed.extend(self.unconfirmed.drain(..));
            }
            16..18 => {
                if let Some(DeadLetters { first, last, .. }) = self.leader.dead_letters() {
                    self.dead_letters.extend(first..=last);
                    self.leader.archive(first, last);
                }
            }
            18 => {
                self.leader.release(member);
                self.held.retain(|_, (holder, _)| *holder != member);
            }
            _ => {
                self.leader = Delivery::new(&self.stored, self.leader.rules);
                self.held.clear();
                self.unconfirmed.clear();
            }
        }
    }
}

#[test]
fn each_record_is_accepted_or_becomes_a_dead_letter() {
    for seed in 0..200 {
        let mut world = World::new(seed);
        let end = world.log[world.log.len() - 1].last + 1;
        let ended = (0..20_000).find(|_| {
            world.step();
            world.stored.start == end
        });
        assert!(ended.is_some(), "seed {seed}: {:?}", world.leader);
        let is_lost = |it: &i64| !world.accepted.contains(it) && !world.dead_letters.contains(it);
        assert_eq!(world.visible().find(is_lost), None, "seed {seed}");
    }
}
