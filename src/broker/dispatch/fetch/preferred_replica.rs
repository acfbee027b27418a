//! The replica that a consumer had better read from: one in its own rack (KIP-392).

use crate::Node;
use klog_base::Offset;
use klog_config::ReplicaSelector;
use klog_replica::Leader;

/// Returns the in-sync follower in the consumer's rack that has most records. `None` if the consumer
/// stays with the leader: its rack is the leader's, or has no replica with the offset.
pub(crate) fn preferred_replica(
    node: &Node,
    leader: &Leader,
    (rack, offset): (&str, Offset),
) -> Option<i32> {
    if node.config.replica_selector != ReplicaSelector::RackAware || rack.is_empty() {
        return None;
    }
    let (image, own_id) = (node.image(), node.config.node_id);
    let is_near = |id: i32| {
        let broker = image.broker(id).filter(|broker| !broker.fenced);
        broker.and_then(|broker| broker.rack.as_deref()) == Some(rack)
    };
    if is_near(own_id) {
        return None;
    }
    let followers = leader.isr().iter().filter(|id| **id != own_id && is_near(**id));
    let ends = followers.filter_map(|id| Some((leader.follower_end(*id)?, *id)));
    ends.filter(|(end, _)| *end >= offset).max().map(|(_, id)| id)
}
