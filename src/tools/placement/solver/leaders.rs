//! Spreads the preferred leaders over the brokers, without moving a replica.

use std::collections::BTreeMap;

use super::balance::{Step, Steps, path};
use super::layout::Layout;

/// Gives all brokers the same number of preferred leaders, give or take one, as far as their replicas
/// allow it. Only changes the partitions in `may_change`.
pub(crate) fn spread(layout: &mut Layout<'_>, may_change: impl Fn(usize) -> bool) {
    let mut load: BTreeMap<i32, usize> = layout.load().keys().map(|id| (*id, 0)).collect();
    let mut steps = Steps::default();
    for partition in layout.partitions() {
        let Some(leader) = layout.replicas(partition).first() else { continue };
        *load.entry(*leader).or_default() += 1;
        if may_change(partition) {
            steps.add(successors(layout, partition));
        }
    }
    while let Some(path) = path(&load, &steps.cheapest()) {
        // A partition has one leader, so no two steps concern the same partition.
        for Step { partition, from, to } in path {
            steps.remove(successors(layout, partition));
            layout.lead(partition, to);
            steps.add(successors(layout, partition));
            *load.entry(from).or_default() -= 1;
            *load.entry(to).or_default() += 1;
        }
    }
}

fn successors(layout: &Layout<'_>, partition: usize) -> Vec<(i64, Step)> {
    let Some((from, others)) = layout.replicas(partition).split_first() else { return Vec::new() };
    others.iter().map(|to| (0, Step { partition, from: *from, to: *to })).collect()
}
