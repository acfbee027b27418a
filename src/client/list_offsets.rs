//! ListOffsets: finds the offset of a timestamp, or of the start or end of a partition.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::config::Isolation;
use super::error::ClientError;
use super::handle::Client;
use klog_base::{ErrorCode, TopicName, TopicPartition, group_by_topic};
use klog_net::RequestConnection;
use klog_wire::list_offsets::{ListOffsetsPartition, ListOffsetsRequest, ListOffsetsTopic};

/// Timestamp that stands for the end of the partition.
pub(super) const LATEST: i64 = -1;
/// Timestamp that stands for the start of the partition.
pub(super) const EARLIEST: i64 = -2;

/// The leader's result for one partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct FoundOffset {
    pub(super) error: ErrorCode,
    /// −1 if no record matches.
    pub(super) offset: i64,
    /// −1 if the offset is not that of a record.
    pub(super) timestamp: i64,
    /// −1 if the broker did not send one.
    pub(super) leader_epoch: i32,
}

/// Asks one leader for the offset of a timestamp in each partition. The result lacks partitions
/// that the response lacks.
pub(super) async fn list_offsets(
    client: &Client,
    connection: &Arc<RequestConnection>,
    wanted: &BTreeMap<TopicPartition, i64>,
    isolation: Isolation,
) -> Result<BTreeMap<TopicPartition, FoundOffset>, ClientError> {
    let cluster = client.cluster();
    let partitions = wanted.iter().map(|(key, timestamp)| {
        let leader = cluster.leader(&key.topic, key.partition.get());
        let partition = ListOffsetsPartition {
            partition_index: key.partition.get(),
            current_leader_epoch: leader.map_or(-1, |(_, epoch)| epoch),
            timestamp: *timestamp,
            ..ListOffsetsPartition::default()
        };
        (&key.topic, partition)
    });
    let topic = |(name, partitions): (&TopicName, _)| ListOffsetsTopic {
        name: name.as_str().into(),
        partitions,
        ..ListOffsetsTopic::default()
    };
    let request = ListOffsetsRequest {
        replica_id: -1,
        isolation_level: isolation_level(isolation),
        timeout_ms: i32::try_from(client.config().request_timeout.as_millis()).unwrap_or(i32::MAX),
        topics: group_by_topic(partitions).into_iter().map(topic).collect(),
        ..ListOffsetsRequest::default()
    };
    let response = connection.call(&request, client.config().request_timeout).await?;
    let mut found = BTreeMap::new();
    for topic in &response.topics {
        let Ok(name) = TopicName::new(&topic.name) else { continue };
        for partition in &topic.partitions {
            let one = FoundOffset {
                error: ErrorCode::from_wire(partition.error_code),
                offset: partition.offset,
                timestamp: partition.timestamp,
                leader_epoch: partition.leader_epoch,
            };
            found.extend(
                TopicPartition::new(&name, partition.partition_index).map(|key| (key, one)),
            );
        }
    }
    Ok(found)
}

/// The isolation level as requests encode it.
pub(super) fn isolation_level(isolation: Isolation) -> i8 {
    match isolation {
        Isolation::ReadUncommitted => 0,
        Isolation::ReadCommitted => 1,
    }
}
