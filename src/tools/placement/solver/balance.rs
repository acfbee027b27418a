//! Evens out the load of brokers, one step from broker to broker at a time.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use super::layout::Layout;
use klog_base::Order as _;

/// A way to relieve a broker: of `partition`, at the expense of `to`.
#[derive(Clone, Copy)]
pub(crate) struct Step {
    pub partition: usize,
    pub from: i32,
    pub to: i32,
}

/// The possible steps between each pair of brokers, cheapest first. A change of one partition updates
/// only its own steps, so a plan costs in proportion to the partitions.
#[derive(Default)]
pub(crate) struct Steps(BTreeMap<(i32, i32), BTreeSet<(i64, usize)>>);

impl Steps {
    pub(crate) fn add(&mut self, steps: Vec<(i64, Step)>) {
        for (cost, Step { partition, from, to }) in steps {
            self.0.entry((from, to)).or_default().insert((cost, partition));
        }
    }

    pub(crate) fn remove(&mut self, steps: Vec<(i64, Step)>) {
        for (cost, Step { partition, from, to }) in steps {
            self.0.entry((from, to)).or_default().remove(&(cost, partition));
        }
    }

    pub(crate) fn cheapest(&self) -> BTreeMap<(i32, i32), Step> {
        let first = |(&(from, to), steps): (&(i32, i32), &BTreeSet<(i64, usize)>)| {
            Some(((from, to), Step { partition: steps.first()?.1, from, to }))
        };
        self.0.iter().filter_map(first).collect()
    }

    fn of_replicas(layout: &Layout<'_>, may_leave: &impl Fn(usize, i32) -> bool) -> Steps {
        let mut steps = Steps::default();
        layout.partitions().for_each(|partition| steps.add(moves(layout, partition, may_leave)));
        steps
    }

    fn move_replica(
        &mut self,
        layout: &mut Layout<'_>,
        step: Step,
        may_leave: &impl Fn(usize, i32) -> bool,
    ) {
        self.remove(moves(layout, step.partition, may_leave));
        layout.move_replica(step.partition, step.from, step.to);
        self.add(moves(layout, step.partition, may_leave));
    }
}

/// Moves replicas until all brokers have the same number, give or take one, as far as racks allow it.
/// Only replicas that `may_leave` their broker move.
pub(crate) fn replicas(layout: &mut Layout<'_>, may_leave: impl Fn(usize, i32) -> bool) {
    let mut steps = Steps::of_replicas(layout, &may_leave);
    while let Some(path) = path(layout.load(), &steps.cheapest()) {
        // From the end, so that each broker has room before it gets a replica.
        for step in path.into_iter().rev() {
            if !layout.may_move(step.partition, step.from, step.to) {
                return; // two steps concern the same partition
            }
            steps.move_replica(layout, step, &may_leave);
        }
    }
}

/// Evens out the load that the topic and `others` make together. The topic itself stays as even as it is.
pub(crate) fn beside(
    layout: &mut Layout<'_>,
    others: &BTreeMap<i32, usize>,
    may_change: impl Fn(usize) -> bool,
) {
    let may_leave = |partition, _| may_change(partition);
    let mut all = Steps::of_replicas(layout, &may_leave);
    loop {
        let own = layout.load();
        let total = |id: i32| own[&id] + others.get(&id).copied().unwrap_or_default();
        let steps = all.cheapest();
        let helps = |step: &&Step| {
            own[&step.from] == own[&step.to] + 1 && total(step.from) >= total(step.to) + 2
        };
        let best = steps.values().filter(helps).max_by_key(|it| total(it.from) - total(it.to));
        let Some(step) = best.copied() else { return };
        all.move_replica(layout, step, &may_leave);
    }
}

/// The possible moves of a partition's replicas, each with the bytes that it copies.
fn moves(
    layout: &Layout<'_>,
    partition: usize,
    may_leave: &impl Fn(usize, i32) -> bool,
) -> Vec<(i64, Step)> {
    let mut moves = Vec::new();
    for from in layout.replicas(partition).iter().copied() {
        if !layout.load().contains_key(&from) || !may_leave(partition, from) {
            continue;
        }
        let saved = layout.bytes_for(partition, from);
        let targets =
            layout.load().keys().copied().filter(|to| layout.may_move(partition, from, *to));
        moves.extend(
            targets
                .map(|to| (layout.bytes_for(partition, to) - saved, Step { partition, from, to })),
        );
    }
    moves
}

/// The shortest way from a broker to one with at least two fewer: from the most loaded broker that has
/// one. The brokers in between keep their number.
pub(crate) fn path(
    load: &BTreeMap<i32, usize>,
    steps: &BTreeMap<(i32, i32), Step>,
) -> Option<Vec<Step>> {
    let mut sources: Vec<(usize, i32)> = load.iter().map(|(id, load)| (*load, *id)).collect();
    sources.order_by(|a, b| b.cmp(a));
    let least = load.values().min().copied()?;
    let sources = sources.into_iter().take_while(|(load, _)| *load >= least + 2);
    sources.into_iter().find_map(|(high, source)| {
        let mut reached: BTreeMap<i32, Option<Step>> = BTreeMap::from([(source, None)]);
        let mut next = VecDeque::from([source]);
        while let Some(at) = next.pop_front() {
            let from_here = steps.range((at, i32::MIN)..=(at, i32::MAX));
            let mut found: Vec<&Step> =
                from_here.map(|(_, step)| step).filter(|s| !reached.contains_key(&s.to)).collect();
            found.order_by_key(|step| load.get(&step.to).copied());
            for step in found {
                reached.insert(step.to, Some(*step));
                if load.get(&step.to).is_some_and(|load| load + 2 <= high) {
                    return Some(way_back(&reached, step.to));
                }
                next.push_back(step.to);
            }
        }
        None
    })
}

fn way_back(reached: &BTreeMap<i32, Option<Step>>, end: i32) -> Vec<Step> {
    let mut path = Vec::new();
    let mut at = end;
    while let Some(Some(step)) = reached.get(&at) {
        path.push(*step);
        at = step.from;
    }
    path.reverse();
    path
}
