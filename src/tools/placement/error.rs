//! The errors of planning and moving.

use std::path::PathBuf;

use klog_base::{TopicName, count};
use klog_client::ClientError;

use crate::solver::TooFewBrokers;

/// Why replicas did not move, or a node was not removed.
#[derive(Debug, thiserror::Error)]
pub enum MoveError {
    #[error(transparent)]
    Client(#[from] ClientError),
    #[error("there is no broker with the id {id}")]
    UnknownBroker { id: i32 },
    #[error("there is no node with the id {id}")]
    UnknownNode { id: i32 },
    #[error("{} is no log directory of such a node", path.display())]
    UnknownDir { path: PathBuf },
    #[error(transparent)]
    TooFewBrokers(#[from] TooFewBrokers),
    #[error("{topic}[{partition}] cannot leave node {node}")]
    CannotLeave { topic: TopicName, partition: i32, node: i32, source: TooFewBrokers },
    #[error("{topic} cannot have {} on {}", count(*replicas, "replica"), count(*brokers, "broker"))]
    TooManyReplicas { topic: TopicName, replicas: usize, brokers: usize },
    #[error("cannot move {topic}[{partition}]")]
    MoveRefused { topic: TopicName, partition: i32, source: ClientError },
    #[error(
        "{topic}[{partition}] has other replicas than planned: another command has changed its move"
    )]
    Misplaced { topic: TopicName, partition: i32 },
    #[error("cannot cancel the move of {topic}[{partition}]")]
    CancelRefused { topic: TopicName, partition: i32, source: ClientError },
    #[error("cannot move {topic}[{partition}] on node {node}")]
    DirMoveRefused { topic: TopicName, partition: i32, node: i32, source: ClientError },
    #[error("cannot move {topic}[{partition}] on node {node}")]
    DirMoveAbandoned { topic: TopicName, partition: i32, node: i32, source: CopyAbandoned },
    #[error("cannot limit the speed of the copies")]
    ThrottleNotSet(#[source] ClientError),
    /// The throttle stays in the configs of topics or brokers.
    #[error("cannot remove the limit from the copies")]
    ThrottleNotRemoved(#[source] ClientError),
    #[error("cannot remove node {node} from the voters")]
    VoterNotRemoved { node: i32, source: ClientError },
    #[error("cannot remove the registration of node {node}")]
    NotUnregistered { node: i32, source: ClientError },
}

/// The target directory has neither the replica nor an unfinished copy of it.
#[derive(Debug, thiserror::Error)]
#[error("its node gave the copy up")]
pub struct CopyAbandoned;
