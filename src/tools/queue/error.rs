//! The failures of a member and of its jobs.

use std::io;
use std::process::ExitStatus;

use klog_base::{ErrorCode, count};
use klog_client::{ClientError, ConsumeError};
use klog_survey::queues::DeadLetterFault;

/// The reason why a member or a worker stops. `record` is a record that stays in the queue.
#[derive(Debug, thiserror::Error)]
pub enum QueueError {
    #[error(transparent)]
    Client(#[from] ClientError),
    #[error(transparent)]
    Consume(ConsumeError),
    /// The cluster has no share groups.
    #[error(transparent)]
    Unsupported(ClientError),
    #[error("{0} is not a share group")]
    OtherKind(String),
    #[error("group {group} has {key}={found}, and {why}")]
    OtherConfig {
        group: String,
        key: &'static str,
        found: String,
        wanted: &'static str,
        why: String,
    },
    #[error("group {group} has unfinished records, and {fault}")]
    DeadLetters { group: String, fault: DeadLetterFault },
    #[error("cannot start sh")]
    Shell(#[source] io::Error),
    #[error("sh has ended at once")]
    ShellEnded,
    #[error("cannot create a pipe")]
    Pipe(#[source] io::Error),
    #[error("the command of --exec has a syntax error")]
    Syntax,
    #[error("the reader of the output has closed the pipe")]
    OutputClosed,
    #[error("no space is left for the output of jobs")]
    OutputFull { record: String },
    #[error("the script {script} of --exec does not exist")]
    MissingScript { script: String, record: String },
    #[error("the shell cannot run the command of --exec ({status})")]
    NotRun { status: ExitStatus, record: String },
    #[error(
        "the command of --exec may be broken: {} failed, and no later one succeeded",
        count(*jobs, "job")
    )]
    BrokenCommand { jobs: usize },
    #[error("the command of --exec may be broken: {jobs} jobs failed in a row")]
    TooManyLetters { jobs: usize },
}

impl QueueError {
    /// A broker has refused a request about the share group.
    pub(crate) fn refused(group: &str, error: ClientError) -> QueueError {
        match error.code() {
            Some(ErrorCode::GroupIdNotFound) => QueueError::OtherKind(group.to_owned()),
            Some(ErrorCode::UnsupportedVersion) => QueueError::Unsupported(error),
            _ => QueueError::Client(error),
        }
    }
}
