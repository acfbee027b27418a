//! Cancels moves: the partitions keep the replicas that they had before.

use klog_base::{ErrorCode, TopicName};
use klog_client::{Admin, ClientError, Reassignment, ReplicaMove};
use klog_survey::lookup::Partition;

use crate::error::MoveError;

/// The result of [`cancel`] for one partition.
#[derive(Debug)]
pub enum Cancellation {
    Cancelled(Partition),
    /// The move ended before the request arrived.
    TooLate(Partition),
    Failed(MoveError),
}

/// The partitions of the running moves that are `wanted`.
///
/// # Errors
/// If no broker answers.
pub async fn running_moves(
    admin: &Admin,
    wanted: &dyn Fn(&Reassignment) -> bool,
) -> Result<Vec<Partition>, ClientError> {
    let moving = admin.list_reassignments().await?;
    let moving = moving.iter().filter(|it| wanted(it));
    Ok(moving.filter_map(|it| Some((TopicName::new(&it.topic).ok()?, it.partition))).collect())
}

/// Cancels the moves of partitions. Their throttles stay until [`crate::release_throttles`].
///
/// # Errors
/// If no broker answers.
pub async fn cancel(
    admin: &Admin,
    partitions: &[Partition],
) -> Result<Vec<Cancellation>, ClientError> {
    let request = |(topic, partition)| ReplicaMove { topic, partition, replicas: None };
    let requests = Vec::from_iter(partitions.iter().cloned().map(request));
    let results = admin.alter_reassignments(&requests).await?.into_iter();
    let results = results.map(|((topic, partition), result)| match result {
        Ok(()) => Cancellation::Cancelled((topic, partition)),
        Err(error) if error.code() == Some(ErrorCode::NoReassignmentInProgress) => {
            Cancellation::TooLate((topic, partition))
        }
        Err(source) => Cancellation::Failed(MoveError::CancelRefused { topic, partition, source }),
    });
    Ok(results.collect())
}
