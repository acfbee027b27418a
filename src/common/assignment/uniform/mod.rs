//! The most even assignment with the fewest moves: the coordinator's `uniform` assignor and the
//! client's sticky assignors.
//!
//! 1. Each member keeps the partitions that it had and is still subscribed to. Every other
//!    partition goes to the subscriber with the fewest.
//! 2. Partitions move from members with many to members with at least two fewer, also along a path
//!    on which each member passes one partition on for the one it receives. Once no such path is
//!    left, no assignment is more even: the sum of the squared loads is minimal, as for any
//!    semi-matching.
//! 3. Moved partitions return to their previous owners where that leaves the loads as even. Once
//!    that is impossible, no assignment that is as even moves fewer partitions.

mod balance;
mod builder;
mod reduce_moves;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::hash::Hash;

use builder::{AssignmentBuilder, AssignmentInput};

use klog_base::HashMap;

/// A member that takes part in the assignment.
#[derive(Clone, Copy, Debug)]
pub struct Subscriber<'a, T> {
    pub topics: &'a BTreeSet<T>,
    /// The member's previous assignment. A partition claimed by two members counts for the first.
    pub previous: &'a BTreeMap<T, BTreeSet<i32>>,
}

/// Returns each subscriber's assignment, in the order of `subscribers`.
///
/// `counts` holds the number of partitions of each topic; a topic that is missing there is not
/// assigned.
pub fn assign<T: Ord + Hash + Clone>(
    subscribers: &[Subscriber<'_, T>],
    counts: &BTreeMap<T, i32>,
) -> Vec<BTreeMap<T, BTreeSet<i32>>> {
    let (input, topics) = number_partitions(subscribers, counts);
    let mut builder = AssignmentBuilder::with_previous_owners(subscribers.len(), &input);
    builder.assign_unowned();
    // Moving a partition that had no owner costs nothing, so these move first.
    for only_new in [true, false] {
        builder.balance(only_new);
    }
    builder.reduce_moves();
    let mut assignments = vec![BTreeMap::new(); subscribers.len()];
    for (member, number) in builder.assignments() {
        let topic = topics.partition_point(|(_, first)| *first <= number) - 1;
        let (topic, first) = topics[topic];
        let assignment: &mut BTreeMap<T, BTreeSet<i32>> = &mut assignments[member];
        assignment.entry(topic.clone()).or_default().insert((number - first) as i32);
    }
    assignments
}

/// Numbers the partitions of all topics consecutively. Also returns each topic with the number of
/// its first partition.
fn number_partitions<'a, T: Ord + Hash>(
    subscribers: &[Subscriber<'_, T>],
    counts: &'a BTreeMap<T, i32>,
) -> (AssignmentInput, Vec<(&'a T, usize)>) {
    let mut topics = Vec::new();
    let mut numbers = HashMap::default();
    let mut total = 0;
    for (topic, count) in counts.iter().filter(|(_, count)| **count > 0) {
        numbers.insert(topic, (topics.len(), *count));
        topics.push((topic, total));
        total += *count as usize;
    }
    let mut subscribers_of = vec![Vec::new(); topics.len()];
    let mut previous_owner = vec![None; total];
    for (member, subscriber) in subscribers.iter().enumerate() {
        for topic in subscriber.topics {
            if let Some((topic, _)) = numbers.get(topic) {
                subscribers_of[*topic].push(member);
            }
        }
        let previous = subscriber.previous.iter();
        for (topic, partitions) in previous.filter(|(topic, _)| subscriber.topics.contains(topic)) {
            let Some((topic, count)) = numbers.get(topic) else { continue };
            let first = topics[*topic].1;
            for partition in partitions.range(0..*count) {
                previous_owner[first + *partition as usize].get_or_insert(member);
            }
        }
    }
    let ends = topics.iter().skip(1).map(|(_, first)| *first).chain([total]);
    let counts = ends.zip(&topics).map(|(end, (_, first))| end - first);
    (AssignmentInput::new(subscribers_of.into_iter().zip(counts), previous_owner), topics)
}
