//! Finds the partition that a request names, and checks the client's leader epoch.

use std::sync::Arc;

use klog_base::ErrorCode;
use klog_partition::{Partition, Slot, TopicLogs};
use klog_replica::check_epoch;

/// Finds a partition of a topic. Returns `unknown` if there is no such topic.
pub fn find(
    topic: Option<&Arc<TopicLogs>>,
    index: i32,
    unknown: ErrorCode,
) -> Result<Arc<Partition>, ErrorCode> {
    let topic = topic.ok_or(unknown)?;
    let slot = usize::try_from(index).ok().and_then(|at| topic.slots.get(at));
    match slot {
        Some(Slot::Online(partition)) if !partition.is_damaged() => Ok(partition.clone()),
        Some(Slot::Online(_) | Slot::Offline(_)) => Err(ErrorCode::KafkaStorageError),
        Some(Slot::Remote) => Err(ErrorCode::NotLeaderOrFollower),
        None => Err(ErrorCode::UnknownTopicOrPartition),
    }
}

/// Finds a partition that this broker leads. `epoch` is the leader epoch that the client knows; -1:
/// none.
pub fn find_led(
    topic: Option<&Arc<TopicLogs>>,
    index: i32,
    unknown: ErrorCode,
    epoch: i32,
) -> Result<Arc<Partition>, ErrorCode> {
    let partition = find(topic, index, unknown)?;
    check_epoch(partition.leader_epoch(), epoch)?;
    if partition.leads() { Ok(partition) } else { Err(ErrorCode::NotLeaderOrFollower) }
}
