//! Topics and their partitions.

use std::collections::BTreeMap;

use serde::Deserialize;

use super::old_cluster::{InvalidZnode, OldCluster, Znodes};
use klog_base::{TopicId, TopicName};
use klog_image::records::topics::{PartitionRecord, TopicRecord};

const TOPICS: &str = "/brokers/topics";

/// The replicas of each partition.
type Replicas = BTreeMap<i32, Vec<i32>>;

#[derive(Deserialize)]
struct Topic {
    partitions: Replicas,
    /// Missing before Kafka 2.8.
    topic_id: Option<String>,
    #[serde(default)]
    adding_replicas: Replicas,
    #[serde(default)]
    removing_replicas: Replicas,
}

/// The state of a partition that has had a leader.
#[derive(Deserialize)]
struct State {
    leader_epoch: i32,
    isr: Vec<i32>,
    #[serde(default)]
    leader_recovery_state: i8,
}

pub(crate) fn read(
    znodes: &Znodes,
    cluster: &mut OldCluster,
    new_id: &mut impl FnMut() -> TopicId,
) -> Result<(), InvalidZnode> {
    for name in znodes.children(TOPICS) {
        if cluster.deleted_topics.contains(name) {
            continue;
        }
        let path = format!("{TOPICS}/{name}");
        let invalid = |detail: String| InvalidZnode::new(&path, detail);
        TopicName::new(name).map_err(|error| invalid(error.to_string()))?;
        let (topic, _) =
            znodes.json::<Topic>(&path)?.ok_or_else(|| invalid("it has no partitions".into()))?;
        let topic_id = match &topic.topic_id {
            Some(id) => {
                TopicId::parse(id).ok_or_else(|| invalid(format!("{id} is no topic id")))?
            }
            None => new_id(),
        };
        let record = TopicRecord { name: name.into(), topic_id, ..TopicRecord::default() };
        cluster.records.push(record.into());
        for (expected, (number, replicas)) in (0..).zip(&topic.partitions) {
            if *number != expected || replicas.is_empty() {
                return Err(invalid(format!("partition {expected} has no replicas")));
            }
            let state = znodes.json::<State>(&format!("{path}/partitions/{number}/state"))?;
            let moved = |replicas: &Replicas| replicas.get(number).cloned().unwrap_or_default();
            let mut record = PartitionRecord {
                partition_id: *number,
                topic_id,
                replicas: replicas.clone(),
                isr: replicas.clone(),
                adding_replicas: moved(&topic.adding_replicas),
                removing_replicas: moved(&topic.removing_replicas),
                // The first broker in sync that starts becomes the leader.
                leader: -1,
                leader_epoch: 0,
                partition_epoch: 0,
                directories: vec![TopicId::ZERO; replicas.len()],
                ..PartitionRecord::default()
            };
            if let Some((state, version)) = state {
                record.isr = state.isr;
                record.leader_epoch = state.leader_epoch;
                record.partition_epoch = version;
                record.leader_recovery_state = state.leader_recovery_state;
            }
            cluster.records.push(record.into());
        }
    }
    Ok(())
}
