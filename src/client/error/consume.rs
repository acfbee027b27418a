use super::operation::ClientError;
use klog_base::{ErrorCode, TopicName};

/// Why `poll` returned no records of a partition.
#[derive(Debug, Clone, thiserror::Error)]
pub enum ConsumeError {
    /// The position is outside the log, and `auto.offset.reset` is `none`.
    #[error("{topic}[{partition}] has no offset {offset}")]
    OffsetOutOfRange { topic: TopicName, partition: i32, offset: i64 },
    /// The log lost records that were read already (KIP-320).
    #[error(
        "{topic}[{partition}] was truncated to offset {diverges_at}, before the position {offset}"
    )]
    Truncated {
        topic: TopicName,
        partition: i32,
        /// The position.
        offset: i64,
        /// The first offset whose record differs from the one that was read.
        diverges_at: i64,
    },
    /// A batch is damaged. `seek` past it to continue.
    #[error("{topic}[{partition}] has a damaged batch at offset {offset}: {detail}")]
    Corrupt { topic: TopicName, partition: i32, offset: i64, detail: String },
    /// The broker refused.
    #[error("{topic}[{partition}] cannot be read: {code}")]
    Refused { topic: TopicName, partition: i32, code: ErrorCode },
    /// The group has no committed offset for the partition, and `auto.offset.reset` is `none`.
    #[error("{topic}[{partition}] has no committed offset to start from")]
    NoOffset { topic: TopicName, partition: i32 },
    /// The group has removed this member.
    #[error(transparent)]
    Group(#[from] GroupError),
    /// The partition is not assigned to this consumer.
    #[error("{topic}[{partition}] is not assigned")]
    NotAssigned { topic: TopicName, partition: i32 },
    /// The request failed.
    #[error(transparent)]
    Client(#[from] ClientError),
}

impl ConsumeError {
    /// Whether a later `poll` may succeed without a `seek` or another change.
    pub fn retriable(&self) -> bool {
        match self {
            ConsumeError::Refused { code, .. } => code.is_retriable(),
            ConsumeError::Client(cause) => cause.retriable(),
            ConsumeError::Group(cause) => cause.retriable(),
            ConsumeError::OffsetOutOfRange { .. }
            | ConsumeError::Truncated { .. }
            | ConsumeError::Corrupt { .. }
            | ConsumeError::NoOffset { .. }
            | ConsumeError::NotAssigned { .. } => false,
        }
    }

    /// The broker's error code, if a broker refused.
    pub fn code(&self) -> Option<ErrorCode> {
        match self {
            ConsumeError::Refused { code, .. } => Some(*code),
            ConsumeError::OffsetOutOfRange { .. } => Some(ErrorCode::OffsetOutOfRange),
            ConsumeError::Client(cause) => cause.code(),
            ConsumeError::Group(cause) => cause.code(),
            _ => None,
        }
    }
}

/// Why a consumer is not a member of its group, or could not commit.
#[derive(Debug, Clone, thiserror::Error)]
pub enum GroupError {
    /// The config has no `group.id`.
    #[error("the config has no group.id")]
    NoGroup,
    /// The coordinator refused the member for good.
    #[error("group {group}: {code}")]
    Refused { group: String, code: ErrorCode },
    /// The consumer is not a member, so its partitions may belong to others, who may have read on.
    #[error("not a member of the group: its partitions may have gone to others")]
    NotMember,
    /// The coordinator refused the offset of one partition.
    #[error("the offset of {topic}[{partition}] cannot be committed: {code}")]
    Offset { topic: TopicName, partition: i32, code: ErrorCode },
    /// The coordinator did not answer in time.
    #[error(transparent)]
    Client(#[from] ClientError),
}

impl GroupError {
    /// Whether the same call may succeed later.
    pub fn retriable(&self) -> bool {
        match self {
            GroupError::Offset { code, .. } => code.is_retriable(),
            GroupError::Client(cause) => cause.retriable(),
            GroupError::NoGroup | GroupError::Refused { .. } | GroupError::NotMember => false,
        }
    }

    /// The broker's error code, if a broker refused.
    pub fn code(&self) -> Option<ErrorCode> {
        match self {
            GroupError::Refused { code, .. } | GroupError::Offset { code, .. } => Some(*code),
            GroupError::Client(cause) => cause.code(),
            GroupError::NoGroup | GroupError::NotMember => None,
        }
    }
}
