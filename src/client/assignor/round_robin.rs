//! The round-robin assignor: topic by topic, each partition goes to the next subscriber.

use bytestring::ByteString;

use super::order::{by_utf16, in_order, readers_of};
use super::{Assignments, Members, TopicInfo, Topics, no_assignments};
use klog_base::Order as _;

pub(super) fn assign(members: &Members, topics: &Topics) -> Assignments {
    let order = in_order(members);
    let mut assignments = no_assignments(members);
    let mut topics: Vec<(&ByteString, &TopicInfo)> = topics.iter().collect();
    topics.order_by(|(name, _), (other, _)| by_utf16(name, other));
    // Index of the next member, whether or not it subscribes to the topic.
    let mut turn = 0;
    for ((topic, info), readers) in topics.iter().zip(readers_of(&topics, &order)) {
        if readers.is_empty() {
            continue;
        }
        let first = readers.partition_point(|at| *at < turn);
        for (partition, at) in (0..info.partitions).zip(readers.iter().cycle().skip(first)) {
            if let Some(assignment) = assignments.get_mut(order[*at].0) {
                assignment.entry(ByteString::clone(topic)).or_default().push(partition);
            }
            turn = (at + 1) % order.len();
        }
    }
    assignments
}
