//! The cluster's metadata as one immutable value. Each refresh replaces the whole value.

use std::sync::Arc;

use klog_base::{ErrorCode, HashMap, Order as _, TopicId, TopicName, host_port};
use klog_wire::metadata::{MetadataResponse, MetadataResponseTopic};

/// Brokers, topics and partition leaders, as of the last metadata response.
#[derive(Clone, Debug, Default)]
pub(super) struct Cluster {
    /// Number of refreshes; 0 before the first.
    pub(super) generation: u64,
    /// By node id.
    pub(super) brokers: HashMap<i32, Broker>,
    pub(super) cluster_id: Option<String>,
    /// With KRaft this may be any broker: each forwards requests that are meant for the controller.
    pub(super) controller: Option<i32>,
    topics: HashMap<TopicName, Arc<Topic>>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Broker {
    pub(super) host: String,
    pub(super) port: i32,
    pub(super) rack: Option<String>,
}

impl Broker {
    /// `host:port`, with brackets around an IPv6 address.
    pub(super) fn address(&self) -> String {
        host_port(&self.host, self.port)
    }
}

/// A topic with an error has no partitions.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Topic {
    pub(super) error: ErrorCode,
    pub(super) id: TopicId,
    pub(super) internal: bool,
    pub(super) partitions: Vec<Partition>,
}

/// The index in [`Topic::partitions`] is the partition's number.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Partition {
    pub(super) error: ErrorCode,
    pub(super) leader: Option<i32>,
    /// −1 if the broker did not send one.
    pub(super) leader_epoch: i32,
    pub(super) replicas: Vec<i32>,
    pub(super) isr: Vec<i32>,
    pub(super) offline: Vec<i32>,
}

impl Cluster {
    pub(super) fn topic(&self, name: &str) -> Option<&Arc<Topic>> {
        self.topics.get(name)
    }

    /// The leader's node id and epoch; `None` without a known leader.
    pub(super) fn leader(&self, topic: &str, partition: i32) -> Option<(i32, i32)> {
        let topic = self.topics.get(topic)?;
        let partition = topic.partitions.get(usize::try_from(partition).ok()?)?;
        let leader = partition.leader.filter(|id| self.brokers.contains_key(id))?;
        Some((leader, partition.leader_epoch))
    }

    /// Whether `broker` is up and has an online replica of the partition.
    pub(super) fn has_live_replica(&self, topic: &str, partition: i32, broker: i32) -> bool {
        let partitions = self.topics.get(topic).map(|topic| &topic.partitions);
        let partition = partitions.and_then(|all| all.get(usize::try_from(partition).ok()?));
        self.brokers.contains_key(&broker)
            && partition
                .is_some_and(|p| p.replicas.contains(&broker) && !p.offline.contains(&broker))
    }

    /// Merges a metadata response. Leader epochs of a topic never decrease: a broker with older
    /// metadata would redirect the client to a former leader. If `complete`, topics that are
    /// missing from the response were deleted.
    pub(super) fn updated(&self, response: &MetadataResponse, complete: bool) -> Cluster {
        let mut topics = if complete { HashMap::default() } else { self.topics.clone() };
        for topic in &response.topics {
            let Some(name) = topic.name.as_deref().and_then(|n| TopicName::new(n).ok()) else {
                continue; // not a valid topic name
            };
            let known = self.topics.get(&name).map(Arc::as_ref);
            topics.insert(name, Arc::new(merged(known, topic)));
        }
        let broker = |b: &klog_wire::metadata::MetadataResponseBroker| {
            let rack = b.rack.as_ref().map(ToString::to_string);
            (b.node_id, Broker { host: b.host.to_string(), port: b.port, rack })
        };
        Cluster {
            generation: self.generation + 1,
            brokers: response.brokers.iter().map(broker).collect(),
            cluster_id: response.cluster_id.as_ref().map(ToString::to_string),
            controller: Some(response.controller_id).filter(|id| *id >= 0),
            topics,
        }
    }
}

fn merged(known: Option<&Topic>, topic: &MetadataResponseTopic) -> Topic {
    let known = known.filter(|k| k.id == topic.topic_id || topic.topic_id.is_zero());
    let error = ErrorCode::from_wire(topic.error_code);
    let mut partitions: Vec<(i32, Partition)> =
        topic.partitions.iter().map(|p| (p.partition_index, partition(p))).collect();
    partitions.order_by_key(|(index, _)| *index);
    let gapless = partitions.iter().enumerate().all(|(at, (index, _))| *index == at as i32);
    let mut partitions: Vec<Partition> =
        if gapless { partitions.into_iter().map(|(_, p)| p).collect() } else { Vec::new() };
    for (at, partition) in partitions.iter_mut().enumerate() {
        let older = known.and_then(|k| k.partitions.get(at));
        if let Some(known) =
            older.filter(|k| partition.leader_epoch >= 0 && k.leader_epoch > partition.leader_epoch)
        {
            *partition = known.clone();
        }
    }
    let error = if gapless { error } else { ErrorCode::LeaderNotAvailable };
    Topic { error, id: topic.topic_id, internal: topic.is_internal, partitions }
}

fn partition(partition: &klog_wire::metadata::MetadataResponsePartition) -> Partition {
    Partition {
        error: ErrorCode::from_wire(partition.error_code),
        leader: Some(partition.leader_id).filter(|id| *id >= 0),
        leader_epoch: partition.leader_epoch,
        replicas: partition.replica_nodes.clone(),
        isr: partition.isr_nodes.clone(),
        offline: partition.offline_replicas.clone(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use klog_wire::metadata::{MetadataResponseBroker, MetadataResponsePartition};

    fn response(id: u8, leader_id: i32, leader_epoch: i32) -> MetadataResponse {
        let partition = MetadataResponsePartition { leader_id, leader_epoch, ..Default::default() };
        let topic = MetadataResponseTopic {
            name: Some("t".into()),
            topic_id: TopicId([id; 16]),
            partitions: vec![partition],
            ..Default::default()
        };
        let broker = |node_id| MetadataResponseBroker { node_id, ..Default::default() };
        let brokers = vec![broker(1), broker(2)];
        MetadataResponse { topics: vec![topic], brokers, ..Default::default() }
    }

    #[test]
    fn leader_epoch_never_decreases() {
        let cluster = Cluster::default().updated(&response(1, 1, 5), false);
        let cluster = cluster.updated(&response(1, 2, 4), false);
        assert_eq!(cluster.leader("t", 0), Some((1, 5)));
        let cluster = cluster.updated(&response(1, 2, 6), false);
        assert_eq!(cluster.leader("t", 0), Some((2, 6)));
    }

    #[test]
    fn recreated_topic_starts_with_new_epochs() {
        let cluster = Cluster::default().updated(&response(1, 1, 5), false);
        let cluster = cluster.updated(&response(2, 2, 0), false);
        assert_eq!(cluster.leader("t", 0), Some((2, 0)));
    }

    #[test]
    fn complete_response_removes_missing_topics() {
        let cluster = Cluster::default().updated(&response(1, 1, 0), false);
        let nothing = MetadataResponse::default();
        assert!(cluster.updated(&nothing, false).topic("t").is_some());
        assert!(cluster.updated(&nothing, true).topic("t").is_none());
    }
}
