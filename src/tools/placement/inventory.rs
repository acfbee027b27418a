//! The replicas of all partitions, with their sizes, and the brokers that can take replicas.

use std::collections::{BTreeMap, BTreeSet};

use klog_base::TopicName;
use klog_client::{Admin, ClientError, LogDir, Reassignment, RegisteredBroker};
use klog_survey::lookup::{self, Partition};

use crate::solver::{Broker, Replicas};

pub struct Inventory {
    pub(crate) partitions: BTreeMap<Partition, Placed>,
    pub(crate) brokers: Vec<RegisteredBroker>,
}

/// A partition with its replicas.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Placed {
    /// If the partition moves, its replicas after the move.
    pub replicas: Replicas,
    /// If the partition moves, its replicas before the move.
    pub moves_from: Option<Vec<i32>>,
}

impl Inventory {
    /// # Errors
    /// If no broker answers.
    pub async fn take(admin: &Admin) -> Result<Inventory, ClientError> {
        Inventory::with(admin, None).await
    }

    /// A broker that lags does not list a new topic, and a plan for it would be empty.
    ///
    /// # Errors
    /// Also if the topic cannot be described.
    pub async fn with(admin: &Admin, topic: Option<&TopicName>) -> Result<Inventory, ClientError> {
        let brokers = admin.describe_brokers().await?;
        let listed = admin.list_topics().await?;
        let names = listed.into_iter().map(|topic| topic.name).chain(topic.cloned());
        let names = Vec::from_iter(BTreeSet::from_iter(names));
        let topics =
            if names.is_empty() { Vec::new() } else { lookup::describe(admin, &names).await? };
        let moving = admin.list_reassignments().await?;
        let moving: BTreeMap<(&str, i32), &Reassignment> =
            moving.iter().map(|it| ((it.topic.as_str(), it.partition), it)).collect();
        let sizes = sizes(admin, &brokers).await;
        let mut partitions = BTreeMap::new();
        for topic in &topics {
            for partition in &topic.partitions {
                let moving = moving.get(&(topic.name.as_str(), partition.partition));
                let without = |gone: &Vec<i32>| {
                    let all = partition.replicas.iter().copied();
                    all.filter(|id| !gone.contains(id)).collect::<Vec<i32>>()
                };
                let after = moving.map_or(partition.replicas.clone(), |it| without(&it.removing));
                let key = (topic.name.clone(), partition.partition);
                let bytes = sizes.get(&key).copied().unwrap_or_default();
                let placed = Placed {
                    replicas: Replicas { brokers: after, bytes },
                    moves_from: moving.map(|it| without(&it.adding)),
                };
                partitions.insert(key, placed);
            }
        }
        Ok(Inventory { partitions, brokers })
    }

    /// Whether a broker is registered or has replicas.
    pub fn has_broker(&self, id: i32) -> bool {
        let has_replicas = || self.partitions.values().any(|it| it.replicas.brokers.contains(&id));
        self.brokers.iter().any(|broker| broker.info.id == id) || has_replicas()
    }

    /// The brokers whose replicas may stay: all but `drained`. Only unfenced ones take more.
    pub(crate) fn open_brokers(&self, drained: Option<i32>) -> Vec<Broker> {
        let registered = self.brokers.iter().map(|broker| Broker {
            id: broker.info.id,
            rack: broker.info.rack.clone(),
            is_open: !broker.fenced,
        });
        let mut brokers: Vec<Broker> = registered.collect();
        // Clusters before Kafka 4.0 do not list stopped brokers.
        let known: BTreeSet<i32> = brokers.iter().map(|broker| broker.id).collect();
        let all = self.partitions.values().flat_map(|it| it.replicas.brokers.iter().copied());
        let stopped: BTreeSet<i32> = all.filter(|id| !known.contains(id)).collect();
        brokers.extend(stopped.into_iter().map(|id| Broker { id, rack: None, is_open: false }));
        brokers.retain(|broker| Some(broker.id) != drained);
        brokers
    }
}

/// The size of the largest replica of each partition. A broker that does not answer is left out.
async fn sizes(admin: &Admin, brokers: &[RegisteredBroker]) -> BTreeMap<Partition, i64> {
    let mut dirs = Vec::new();
    for broker in brokers.iter().filter(|broker| !broker.fenced) {
        match admin.describe_log_dirs_of(broker.info.id).await {
            Ok(found) => dirs.extend(found),
            Err(error) => {
                tracing::warn!("node {} does not report its sizes: {error}", broker.info.id)
            }
        }
    }
    largest_replicas(&dirs)
}

/// The size of the largest replica of each partition in these directories.
pub fn largest_replicas(dirs: &[LogDir]) -> BTreeMap<Partition, i64> {
    let mut sizes = BTreeMap::new();
    for found in dirs.iter().flat_map(|dir| &dir.partitions) {
        // A folder with an invalid name belongs to no topic.
        if let Ok(topic) = TopicName::new(&found.topic) {
            let size: &mut i64 = sizes.entry((topic, found.partition)).or_default();
            *size = found.size_bytes.max(*size);
        }
    }
    sizes
}
