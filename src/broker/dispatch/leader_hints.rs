//! The leader of a partition, for clients that asked another broker or know an old leader epoch
//! (KIP-951).

use std::collections::BTreeMap;
use std::sync::Arc;

use bytestring::ByteString;

use crate::Node;
use klog_base::TopicId;
use klog_connections::endpoints::endpoint;
use klog_image::Image;
use klog_net::ListenerName;

/// A leader's address, for the clients of a listener.
#[derive(Clone, Debug)]
pub struct LeaderEndpoint {
    pub host: ByteString,
    pub port: u16,
    pub rack: Option<ByteString>,
}

/// Collects the leaders that one response names.
#[derive(Debug, Default)]
pub struct LeaderHints {
    image: Option<Arc<Image>>,
    /// By node id.
    pub endpoints: BTreeMap<i32, LeaderEndpoint>,
}

impl LeaderHints {
    /// The leader and its epoch. The topic is found by id, or by name if the id is zero. `None` if
    /// the partition does not exist.
    pub fn leader(
        &mut self,
        node: &Node,
        listener: &ListenerName,
        (id, name): (TopicId, &str),
        partition: i32,
    ) -> Option<(i32, i32)> {
        let image = self.image.get_or_insert_with(|| node.image());
        let topic = if id.is_zero() { image.topic(name) } else { image.topic_by_id(id) };
        let record = topic?.partitions.get(usize::try_from(partition).ok()?)?;
        if let Some(leader) = image.broker(record.leader)
            && let Some(at) = endpoint(leader, listener)
        {
            let found =
                LeaderEndpoint { host: at.host.clone(), port: at.port, rack: leader.rack.clone() };
            self.endpoints.insert(record.leader, found);
        }
        Some((record.leader, record.leader_epoch))
    }
}
