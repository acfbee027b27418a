//! The planned replicas, with the load of each broker.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use super::{Broker, Replicas, TooFewBrokers};

pub(crate) struct Layout<'a> {
    before: &'a [Replicas],
    now: Vec<Vec<i32>>,
    /// The number of each broker's rack.
    racks: BTreeMap<i32, usize>,
    /// Replicas of each broker that accepts more.
    load: BTreeMap<i32, usize>,
}

impl<'a> Layout<'a> {
    pub(crate) fn new(before: &'a [Replicas], brokers: &[Broker]) -> Layout<'a> {
        let names: BTreeSet<&Option<String>> = brokers.iter().map(|broker| &broker.rack).collect();
        let rack = |broker: &Broker| names.iter().position(|name| **name == broker.rack);
        let racks = brokers.iter().map(|it| (it.id, rack(it).unwrap_or_default())).collect();
        let open = brokers.iter().filter(|broker| broker.is_open);
        let mut load: BTreeMap<i32, usize> = open.map(|broker| (broker.id, 0)).collect();
        let now: Vec<Vec<i32>> = before.iter().map(|it| it.brokers.clone()).collect();
        for broker in now.iter().flatten() {
            if let Some(load) = load.get_mut(broker) {
                *load += 1;
            }
        }
        Layout { before, now, racks, load }
    }

    pub(crate) fn into_replicas(self) -> Vec<Vec<i32>> {
        self.now
    }

    pub(crate) fn replicas(&self, partition: usize) -> &[i32] {
        &self.now[partition]
    }

    pub(crate) fn partitions(&self) -> std::ops::Range<usize> {
        0..self.now.len()
    }

    pub(crate) fn load(&self) -> &BTreeMap<i32, usize> {
        &self.load
    }

    /// The size of one replica.
    pub(crate) fn bytes(&self, partition: usize) -> i64 {
        self.before[partition].bytes
    }

    /// The bytes that are copied for a replica of the partition on `broker`.
    pub(crate) fn bytes_for(&self, partition: usize, broker: i32) -> i64 {
        let before = &self.before[partition];
        if before.brokers.contains(&broker) { 0 } else { before.bytes }
    }

    /// Moves every replica of `wanted` partitions that is on no known broker. Returns the partitions
    /// that had one.
    pub(crate) fn leave_others(
        &mut self,
        wanted: impl Fn(usize) -> bool,
    ) -> Result<BTreeSet<usize>, TooFewBrokers> {
        let mut moved = BTreeSet::new();
        for partition in self.partitions().filter(|partition| wanted(*partition)) {
            let (replicas, brokers) = (self.now[partition].len(), self.load.len());
            let mut others = self.now[partition].clone();
            others.retain(|broker| !self.racks.contains_key(broker));
            for from in others {
                let to = self.best_target(partition, from);
                let to = to.ok_or(TooFewBrokers { partition, replicas, brokers })?;
                self.move_replica(partition, from, to);
                moved.insert(partition);
            }
        }
        Ok(moved)
    }

    /// Moves replicas out of racks that have more of them than another rack needs.
    pub(crate) fn use_racks(&mut self, wanted: impl Fn(usize) -> bool) {
        for partition in self.partitions().filter(|partition| wanted(*partition)) {
            while let Some((from, to)) = self.rack_move(partition) {
                self.move_replica(partition, from, to);
            }
        }
    }

    /// The move of one replica that spreads the partition best over the racks, if one helps. It leaves
    /// the most loaded broker for the least loaded one.
    fn rack_move(&self, partition: usize) -> Option<(i32, i32)> {
        let now = self.unevenness(partition, None);
        let open = self.now[partition].iter().filter(|broker| self.load.contains_key(broker));
        let moves = open.filter_map(|from| {
            let to = self.best_target(partition, *from)?;
            let after = self.unevenness(partition, Some((*from, to)));
            (after < now).then_some((after, self.load[&to], Reverse(self.load[from]), *from, to))
        });
        moves.min().map(|(.., from, to)| (from, to))
    }

    fn best_target(&self, partition: usize, from: i32) -> Option<i32> {
        let free = self.load.iter().filter(|(id, _)| !self.now[partition].contains(id));
        let rated = free.map(|(id, load)| {
            let copied = self.bytes_for(partition, *id) > 0;
            (self.unevenness(partition, Some((from, *id))), *load, copied, *id)
        });
        rated.min().map(|(.., id)| id)
    }

    /// Whether a replica can move without using the racks less evenly.
    pub(crate) fn may_move(&self, partition: usize, from: i32, to: i32) -> bool {
        !self.now[partition].contains(&to)
            && self.unevenness(partition, Some((from, to))) <= self.unevenness(partition, None)
    }

    /// The sum of the squares of the replicas in each rack: it is lowest if they are even.
    fn unevenness(&self, partition: usize, change: Option<(i32, i32)>) -> usize {
        let after = self.now[partition].iter().map(|broker| match change {
            Some((from, to)) if from == *broker => to,
            _ => *broker,
        });
        let racks: Vec<Option<&usize>> = after.map(|broker| self.racks.get(&broker)).collect();
        // Each replica counts all those in its rack.
        let known = racks.iter().filter(|rack| rack.is_some());
        known.map(|rack| racks.iter().filter(|other| *other == rack).count()).sum()
    }

    pub(crate) fn move_replica(&mut self, partition: usize, from: i32, to: i32) {
        for broker in self.now[partition].iter_mut().filter(|broker| **broker == from) {
            *broker = to;
        }
        if let Some(load) = self.load.get_mut(&from) {
            *load -= 1;
        }
        if let Some(load) = self.load.get_mut(&to) {
            *load += 1;
        }
    }

    /// Makes `leader` the preferred leader, in place of the present one.
    pub(crate) fn lead(&mut self, partition: usize, leader: i32) {
        let replicas = &mut self.now[partition];
        if let Some(at) = replicas.iter().position(|broker| *broker == leader) {
            replicas.swap(0, at);
        }
    }
}
