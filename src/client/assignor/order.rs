//! Java's string order, which Kafka's assignors use: by UTF-16 code units. Differs from Rust's
//! order for characters outside the Basic Multilingual Plane.

use std::cmp::Ordering;

use bytestring::ByteString;

use super::{Member, Members, TopicInfo};
use klog_base::HashMap;
use klog_base::Order as _;

/// Compares strings as Java does.
pub(super) fn by_utf16(one: &str, other: &str) -> Ordering {
    if one.is_ascii() && other.is_ascii() {
        return one.cmp(other);
    }
    one.encode_utf16().cmp(other.encode_utf16())
}

/// The members in Kafka's order: static members first, by instance id, so that they keep their
/// partitions after a restart.
pub(super) fn in_order(members: &Members) -> Vec<(&ByteString, &Member)> {
    let mut order: Vec<(&ByteString, &Member)> = members.iter().collect();
    order.order_by(|(id, member), (other_id, other)| {
        match (&member.instance_id, &other.instance_id) {
            (Some(name), Some(other)) => by_utf16(name, other),
            (Some(_), None) => Ordering::Less,
            (None, Some(_)) => Ordering::Greater,
            (None, None) => by_utf16(id, other_id),
        }
    });
    order
}

/// The subscribers of each topic, as indexes into `order`.
pub(super) fn readers_of(
    topics: &[(&ByteString, &TopicInfo)],
    order: &[(&ByteString, &Member)],
) -> Vec<Vec<usize>> {
    let numbers: HashMap<&ByteString, usize> =
        topics.iter().map(|(topic, _)| *topic).zip(0..).collect();
    let mut readers = vec![Vec::new(); topics.len()];
    for (at, (_, member)) in order.iter().enumerate() {
        for topic in &member.subscription.topics {
            if let Some(topic) = numbers.get(topic) {
                readers[*topic].push(at);
            }
        }
    }
    readers
}
