//! Evens out the bytes of brokers by swapping a large replica for a small one. The numbers of replicas
//! stay as even as they are, in all and in each topic.

use std::collections::BTreeMap;

use super::layout::Layout;
use klog_base::Order as _;

/// A difference below this size, or below a tenth of the larger broker, is not worth a copy.
const TOLERATED: i64 = 16 << 20;

/// `topics` has the number of each partition's topic.
pub(crate) fn even_out(layout: &mut Layout<'_>, topics: &[usize]) {
    let mut bytes: BTreeMap<i32, i64> = layout.load().keys().map(|id| (*id, 0)).collect();
    let mut counts: BTreeMap<(usize, i32), usize> = BTreeMap::new();
    for partition in layout.partitions() {
        for broker in layout.replicas(partition) {
            bytes.entry(*broker).and_modify(|sum| *sum += layout.bytes(partition));
            *counts.entry((topics[partition], *broker)).or_default() += 1;
        }
    }
    let mut sizes = Sizes { layout, topics, bytes, counts };
    loop {
        let mut brokers = Vec::from_iter(sizes.bytes.keys().copied());
        brokers.order_by_key(|id| sizes.bytes[id]);
        let mut pairs = brokers.iter().rev().flat_map(|from| brokers.iter().map(|to| (*from, *to)));
        if !pairs.any(|(from, to)| sizes.relieve(from, to)) {
            return;
        }
    }
}

struct Sizes<'a, 'b> {
    layout: &'a mut Layout<'b>,
    topics: &'a [usize],
    bytes: BTreeMap<i32, i64>,
    /// The replicas of each topic on each broker.
    counts: BTreeMap<(usize, i32), usize>,
}

impl Sizes<'_, '_> {
    /// The difference between two brokers, if it matters.
    fn gap(&self, from: i32, to: i32) -> Option<i64> {
        let (more, less) = (self.bytes[&from], self.bytes[&to]);
        Some(more - less).filter(|gap| *gap > TOLERATED.max(more / 10))
    }

    /// Swaps replicas between two brokers while that narrows their gap. Returns whether any has moved.
    fn relieve(&mut self, from: i32, to: i32) -> bool {
        if self.gap(from, to).is_none() {
            return false;
        }
        let (mut small, mut has_moved) = (self.movable(to, from), false);
        for (size, large) in self.movable(from, to).into_iter().rev() {
            let Some(gap) = self.gap(from, to) else { break };
            // The gap shrinks by at least half of the copied bytes, or the swap is too dear.
            let helps = |other: i64| {
                let (gain, copied) = (gap - (gap - 2 * (size - other)).abs(), size + other);
                gain > 0 && 2 * gain >= copied
            };
            let mut smaller = small.iter().take_while(|(other, _)| *other < size);
            let found = smaller.position(|(other, small)| {
                helps(*other) && self.keeps_topics_even((large, from), (*small, to))
            });
            if let Some(at) = found {
                self.shift(large, from, to);
                self.shift(small.remove(at).1, to, from);
                has_moved = true;
            }
        }
        has_moved
    }

    /// The partitions that may move, each after its size, smallest first.
    fn movable(&self, from: i32, to: i32) -> Vec<(i64, usize)> {
        let layout = &self.layout;
        let may_move =
            |it: &usize| layout.replicas(*it).contains(&from) && layout.may_move(*it, from, to);
        let mut found =
            Vec::from_iter(layout.partitions().filter(may_move).map(|it| (layout.bytes(it), it)));
        found.order();
        found
    }

    fn keeps_topics_even(&self, (one, from): (usize, i32), (other, to): (usize, i32)) -> bool {
        let count =
            |partition: usize, broker| self.counts.get(&(self.topics[partition], broker)).copied();
        let has_more =
            |partition, here, there| count(partition, here) > count(partition, there).or(Some(0));
        self.topics[one] == self.topics[other]
            || has_more(one, from, to) && has_more(other, to, from)
    }

    fn shift(&mut self, partition: usize, from: i32, to: i32) {
        let (size, topic) = (self.layout.bytes(partition), self.topics[partition]);
        self.layout.move_replica(partition, from, to);
        *self.bytes.entry(from).or_default() -= size;
        *self.bytes.entry(to).or_default() += size;
        *self.counts.entry((topic, from)).or_default() -= 1;
        *self.counts.entry((topic, to)).or_default() += 1;
    }
}
