//! Moves the replicas of partitions to other brokers (KIP-455) and log directories (KIP-113).

use super::partitions::{PerPartition, partition_error};
use super::{Admin, is_not_controller};
use crate::error::ClientError;
use klog_base::{ErrorCode, TopicName, TopicPartition, group_by_topic};
use klog_wire::alter_partition_reassignments::{
    AlterPartitionReassignmentsRequest, ReassignablePartition, ReassignableTopic,
};
use klog_wire::alter_replica_log_dirs::{
    AlterReplicaLogDir, AlterReplicaLogDirTopic, AlterReplicaLogDirsRequest,
};

/// New replicas of a partition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ReplicaMove {
    pub topic: TopicName,
    pub partition: i32,
    /// The brokers, the preferred leader first. `None` cancels a move that is not complete.
    pub replicas: Option<Vec<i32>>,
}

impl Admin {
    /// Starts to move a broker's replica into another of its log directories.
    /// [`Self::describe_log_dirs_of`] shows the copy as `future` until it is complete.
    ///
    /// # Errors
    /// If the broker does not answer, or refuses.
    pub async fn move_replica_to_dir(
        &self,
        broker: i32,
        topic: &TopicName,
        partition: i32,
        path: &str,
    ) -> Result<(), ClientError> {
        let (name, partitions) = (topic.as_str().into(), vec![partition]);
        let topics = vec![AlterReplicaLogDirTopic { name, partitions, ..Default::default() }];
        let dirs = vec![AlterReplicaLogDir { path: path.into(), topics, ..Default::default() }];
        let request = AlterReplicaLogDirsRequest { dirs, ..Default::default() };
        let response = self.client.call_broker(broker, &request).await?;
        let mut results = response.results.iter().flat_map(|topic| &topic.partitions);
        results.try_for_each(|it| ClientError::check(it.error_code, None, || path.to_owned()))
    }

    /// Starts to move partitions to other brokers. [`Self::list_reassignments`] lists those that still
    /// move.
    ///
    /// # Errors
    /// If no broker answers, or the whole request is refused; per partition the controller's error,
    /// for example NO_REASSIGNMENT_IN_PROGRESS.
    pub async fn alter_reassignments(
        &self,
        moves: &[ReplicaMove],
    ) -> Result<PerPartition<()>, ClientError> {
        let partitions = moves.iter().map(|one| {
            let partition = ReassignablePartition {
                partition_index: one.partition,
                replicas: one.replicas.clone(),
                ..ReassignablePartition::default()
            };
            (&one.topic, partition)
        });
        let topic = |(name, partitions): (&TopicName, Vec<ReassignablePartition>)| {
            let name = name.as_str().into();
            ReassignableTopic { name, partitions, ..ReassignableTopic::default() }
        };
        let request = AlterPartitionReassignmentsRequest {
            timeout_ms: self.broker_timeout_ms(),
            topics: group_by_topic(partitions).into_iter().map(topic).collect(),
            ..AlterPartitionReassignmentsRequest::default()
        };
        let response =
            self.client.call_controller(&request, |it| is_not_controller([it.error_code])).await?;
        let message = response.error_message.as_deref();
        ClientError::check(response.error_code, message, || "AlterPartitionReassignments".into())?;
        let results =
            moves.iter().filter_map(|ReplicaMove { topic: name, partition: number, .. }| {
                let key = TopicPartition::new(name, *number)?;
                let topics = response.responses.iter().filter(|topic| *topic.name == **name);
                let result =
                    topics.flat_map(|t| &t.partitions).find(|p| p.partition_index == *number);
                let message =
                    result.and_then(|p| p.error_message.as_ref()).map(ToString::to_string);
                let code = result
                    .map_or(ErrorCode::UnknownServerError, |p| ErrorCode::from_wire(p.error_code));
                let moved = code.ok().map_err(|code| partition_error(&key, code, message));
                Some((key.into_parts(), moved))
            });
        Ok(results.collect())
    }
}
