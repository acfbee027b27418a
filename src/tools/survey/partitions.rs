//! Partitions that lack a leader or an in-sync replica.

use std::collections::BTreeMap;

use klog_base::Order as _;
use klog_client::{PartitionDescription, Reassignment, TopicDescription};
use serde::Serialize;

#[derive(Serialize, Clone, Copy, PartialEq, Eq, Debug)]
#[serde(rename_all = "kebab-case")]
pub enum Lack {
    /// The partition has no leader that answers: nobody can read or write it.
    Offline,
    /// Fewer replicas are in sync than the partition should have.
    UnderReplicated,
}

#[derive(Serialize, Clone, PartialEq, Eq, Debug)]
pub struct PartitionRow {
    pub kind: &'static str,
    pub topic: String,
    pub partition: i32,
    pub state: Lack,
    pub leader: Option<i32>,
    pub replicas: Vec<i32>,
    pub isr: Vec<i32>,
}

/// `1,2,3`, or a dash for none.
pub fn ids(ids: &[i32]) -> String {
    let texts: Vec<String> = ids.iter().map(ToString::to_string).collect();
    if texts.is_empty() { "-".to_owned() } else { texts.join(",") }
}

/// The partitions that lack something, offline ones first. New replicas of a partition that moves may
/// still lack records. A leader that `is_silent` serves nobody.
pub fn lacking(
    topics: &[TopicDescription],
    moving: &[Reassignment],
    is_silent: impl Fn(i32) -> bool,
) -> Vec<PartitionRow> {
    let added: BTreeMap<(&str, i32), usize> =
        moving.iter().map(|it| ((it.topic.as_str(), it.partition), it.adding.len())).collect();
    let mut rows = Vec::new();
    for topic in topics {
        for partition in &topic.partitions {
            let added = added.get(&(topic.name.as_str(), partition.partition));
            let dead = partition.leader.filter(|leader| is_silent(*leader)).map(|_| Lack::Offline);
            let state = dead.or_else(|| lack(partition, added.copied().unwrap_or_default()));
            let Some(state) = state else { continue };
            rows.push(PartitionRow {
                kind: "partition",
                topic: topic.name.to_string(),
                partition: partition.partition,
                state,
                leader: partition.leader,
                replicas: partition.replicas.clone(),
                isr: partition.isr.clone(),
            });
        }
    }
    rows.order_by_key(|row| row.state != Lack::Offline);
    rows
}

fn lack(partition: &PartitionDescription, added: usize) -> Option<Lack> {
    if partition.leader.is_none() {
        return Some(Lack::Offline);
    }
    (partition.isr.len() + added < partition.replicas.len()).then_some(Lack::UnderReplicated)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn partition(leader: Option<i32>, replicas: &[i32], isr: &[i32]) -> PartitionDescription {
        PartitionDescription {
            partition: 0,
            leader,
            leader_epoch: None,
            replicas: replicas.to_vec(),
            isr: isr.to_vec(),
            offline: Vec::new(),
        }
    }

    #[test]
    fn replicas_that_are_being_added_need_not_be_in_sync() {
        let healthy = partition(Some(1), &[1, 2, 3], &[1, 2, 3]);
        assert_eq!(lack(&healthy, 0), None);
        let moving = partition(Some(1), &[4, 1, 2, 3], &[1, 2, 3]);
        assert_eq!(lack(&moving, 1), None);
        assert_eq!(lack(&moving, 0), Some(Lack::UnderReplicated));
        let behind = partition(Some(1), &[4, 1, 2, 3], &[1, 2]);
        assert_eq!(lack(&behind, 1), Some(Lack::UnderReplicated));
        assert_eq!(lack(&partition(None, &[1], &[1]), 0), Some(Lack::Offline));
    }
}
