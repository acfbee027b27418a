//! Decides which brokers get the replicas of partitions. Pure: it only sees brokers, racks and sizes.
//!
//! The goals, in this order:
//! 1. each replica of a partition is on another broker, and none is on a broker that has to be empty;
//! 2. the replicas of a partition use all racks evenly;
//! 3. all brokers have the same number of replicas, give or take one;
//! 4. in [`rebalance`], all brokers have about the same number of bytes;
//! 5. little is copied: a replica only moves for one of the goals above, and small ones move first.
//!
//! The preferred leaders are spread in the same way. That copies nothing.

mod balance;
mod bytes;
mod layout;
mod leaders;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};

use self::layout::Layout;

/// A broker whose replicas may stay.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Broker {
    pub id: i32,
    /// Brokers without a rack count as one rack.
    pub rack: Option<String>,
    /// Whether the broker can take more replicas. If not, it also keeps those that it has.
    pub is_open: bool,
}

/// The replicas of a partition, the preferred leader first.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Replicas {
    pub brokers: Vec<i32>,
    /// The size of one replica.
    pub bytes: i64,
}

/// A partition needs more brokers than there are.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("its replicas need {replicas} of the other brokers, and {brokers} can take replicas")]
pub struct TooFewBrokers {
    /// The index of the partition.
    pub partition: usize,
    pub replicas: usize,
    pub brokers: usize,
}

/// Spreads the partitions of a topic over `brokers`. Only `wanted` partitions change. `others` counts the
/// replicas of other topics on each broker: where the topic leaves a choice, the brokers with fewer get
/// more. Returns the new replicas of each partition.
///
/// # Errors
/// If a partition has more replicas than there are brokers.
pub(crate) fn spread(
    topic: &[Replicas],
    wanted: impl Fn(usize) -> bool,
    brokers: &[Broker],
    others: &BTreeMap<i32, usize>,
) -> Result<Vec<Vec<i32>>, TooFewBrokers> {
    let mut layout = Layout::new(topic, brokers);
    layout.leave_others(&wanted)?;
    layout.use_racks(&wanted);
    balance::replicas(&mut layout, |partition, _| wanted(partition));
    balance::beside(&mut layout, others, &wanted);
    leaders::spread(&mut layout, &wanted);
    Ok(layout.into_replicas())
}

/// Spreads all topics of a cluster. Returns the new replicas of all their partitions.
///
/// # Errors
/// As [`spread`].
pub(crate) fn rebalance(
    topics: &[Vec<Replicas>],
    brokers: &[Broker],
) -> Result<Vec<Vec<i32>>, TooFewBrokers> {
    let numbers = topics.iter().enumerate().flat_map(|(at, topic)| vec![at; topic.len()]);
    let (numbers, mut all) = (Vec::from_iter(numbers), topics.concat());
    let spread_each = |all: &mut [Replicas]| {
        let mut load: BTreeMap<i32, usize> = BTreeMap::new();
        all.iter().flat_map(|it| &it.brokers).for_each(|id| *load.entry(*id).or_default() += 1);
        let mut rest = all;
        for topic in topics {
            let topic = rest.split_off_mut(..topic.len()).unwrap_or_default();
            topic
                .iter()
                .flat_map(|it| &it.brokers)
                .for_each(|id| *load.entry(*id).or_default() -= 1);
            let spread = spread(topic, |_| true, brokers, &load)?;
            for (partition, to) in topic.iter_mut().zip(spread) {
                to.iter().for_each(|id| *load.entry(*id).or_default() += 1);
                partition.brokers = to;
            }
        }
        Ok(())
    };
    spread_each(&mut all)?;
    let mut layout = Layout::new(&all, brokers);
    bytes::even_out(&mut layout, &numbers);
    let swapped = layout.into_replicas();
    all.iter_mut().zip(swapped).for_each(|(partition, to)| partition.brokers = to);
    // Swaps may have moved preferred leaders.
    spread_each(&mut all)?;
    Ok(all.into_iter().map(|partition| partition.brokers).collect())
}

/// Moves all replicas that are on none of `brokers`, and no other one. `partitions` are all partitions
/// of the cluster, because each broker should have the same number of replicas afterwards.
///
/// # Errors
/// As [`spread`].
pub(crate) fn drain(
    partitions: &[Replicas],
    brokers: &[Broker],
) -> Result<Vec<Vec<i32>>, TooFewBrokers> {
    let mut layout = Layout::new(partitions, brokers);
    let moved: BTreeSet<usize> = layout.leave_others(|_| true)?;
    let is_new = |partition: usize, broker: i32| {
        moved.contains(&partition) && !partitions[partition].brokers.contains(&broker)
    };
    balance::replicas(&mut layout, is_new);
    leaders::spread(&mut layout, |partition| moved.contains(&partition));
    Ok(layout.into_replicas())
}
