//! Sorts failures into those that another attempt may overcome and those that stop the mirror.

use klog_base::{ErrorCode, InvalidTopicName, TopicName, count, with_causes};
use klog_client::{ClientError, ProduceError, TransactionError};
use klog_registry::client::RegistryError;

use crate::batches::BatchFault;
use crate::cluster::{RefusedGroups, StateFault};
use crate::folder::FolderError;
use crate::job::Side;
use crate::schemas::SchemaFault;
use crate::topic::{Partition, named};

/// The reason why an attempt of the mirror has ended.
#[derive(Debug, thiserror::Error)]
pub enum MirrorError {
    /// The only variant that the mirror retries. Callers get [`Self::RetryLimit`] in its place.
    #[error(transparent)]
    Transient(#[from] Transient),
    /// The last failure within the time for retries.
    #[error(transparent)]
    RetryLimit(Transient),
    /// The failures of single topics, and the one that has ended the mirror, if any.
    #[error("{} have failed", count(.0.len(), "part"))]
    Several(Vec<MirrorError>),
    #[error("{step}")]
    Request { step: Step, source: Box<ClientError> },
    #[error(transparent)]
    Folder(#[from] FolderError),
    #[error(transparent)]
    Batch(#[from] BatchFault),
    #[error("cannot read {} from the {side}", named(partition))]
    Unreadable { partition: Partition, side: Side, source: BatchFault },
    /// A broker has sent this name.
    #[error(transparent)]
    TopicName(InvalidTopicName),
    #[error("a broker sent records of a topic that was not asked for")]
    UnrequestedTopic,
    #[error("{}: the response lacks {}", Step::Produce, named(partition))]
    IncompleteResponse { partition: Partition },

    #[error("no topic of the source matches {pattern}")]
    NoMatch { pattern: String },
    #[error("the source has no selected topic that this user may see")]
    NoTopics,
    #[error("source and target are the same cluster")]
    SameCluster,
    #[error(
        "{} ends at offset {end} on the source, but was copied up to {position}",
        named(partition)
    )]
    SourceTruncated { partition: Partition, end: i64, position: i64 },
    #[error(transparent)]
    Loss(Loss),
    #[error("the copy of {} began later, and lacks offsets {first} to {last}", named(partition))]
    BeganLater { partition: Partition, first: i64, last: i64 },
    #[error(
        "records after an open transaction are not copied yet, in {} such as {}",
        count(*partitions, "partition"),
        named(first)
    )]
    OpenTransactions { partitions: usize, first: Partition },
    #[error("topic {topic} is also the new name of another topic")]
    NameTaken { topic: TopicName },
    #[error("no permission to read the offsets of group {group} on the {side}")]
    OffsetsDenied { group: String, side: Side },
    #[error("the target cannot decode topic {topic} with the source's schemas")]
    Schemas { topic: TopicName, source: Box<SchemaFault> },
    #[error(
        "the target would delete records of topic {topic} at once: they are older than its \
         retention.ms of {}",
        klog_base::ms_text(*retention_ms)
    )]
    WouldExpire { topic: TopicName, retention_ms: i64 },
    #[error(
        "the target may delete old records of topic {topic} at once: it hides its retention.ms"
    )]
    MayExpire { topic: TopicName },
    #[error(
        "the target would delete records of {}: they exceed its retention.bytes of {retention_bytes}",
        named(partition)
    )]
    WouldOverflow { partition: Partition, retention_bytes: u64 },
    /// The source has another topic of this name than the one that the target cluster has.
    #[error(
        "topic {topic} was deleted and created again on the source, or is the copy of another topic"
    )]
    SourceRecreated { topic: TopicName },

    #[error("topic {topic} was deleted on the target")]
    TargetDeleted { topic: TopicName },
    #[error("{} on the target has records that this mirror did not write", named(partition))]
    ForeignRecords { partition: Partition },
    #[error("topic {topic} on the target began as a copy; appending would repeat its records")]
    AlreadyCopied { topic: TopicName },
    #[error("the target has no topic {topic} to append to")]
    NothingToAppendTo { topic: TopicName },
    #[error("cannot append to topic {topic}")]
    AppendRefused { topic: TopicName, source: Box<ProduceError> },
    #[error("topic {topic} on the target would replace the timestamps")]
    LogAppendTime { topic: TopicName },
    #[error("{}", Step::CreateTopic(topic.clone()))]
    CreationDenied { topic: TopicName, source: Box<ClientError> },
    #[error("{}", Step::CreateTopic(topic.clone()))]
    CreationRefused { topic: TopicName, source: Box<ClientError> },
    #[error("{}", Step::Produce)]
    BatchTooLarge { topic: TopicName, source: Box<ClientError> },
    /// A request for one topic.
    #[error("{step}")]
    TopicRefused { step: Step, topic: TopicName, source: Box<ClientError> },
    #[error("{} is not prepared on the target", named(partition))]
    NotPrepared { partition: Partition },
    #[error("cannot copy {}", count(.0.0.len(), "group"))]
    GroupsNotMoved(#[source] RefusedGroups),

    /// The mirror's name does not fit into the name of its state topic.
    #[error(transparent)]
    MirrorName(InvalidTopicName),
    #[error("another mirror of the same name has taken over")]
    Fenced(#[source] Box<TransactionError>),
    #[error("{}", Step::StoreState)]
    StateNotStored(#[source] Box<TransactionError>),
    /// An ACL on the state topic or the transactional id is missing.
    #[error("no permission for the state of mirror {mirror}")]
    StateDenied { mirror: String, source: Box<MirrorError> },
    #[error("offset {offset} of {} is not the state of a mirror", named(partition))]
    InvalidState { partition: Partition, offset: i64, source: StateFault },
    #[error("topic {topic} lacks a part of the state of {}", named(partition))]
    IncompleteState { topic: TopicName, partition: Partition },
    /// The target's partition ends outside of the offset map.
    #[error("the state of the mirror does not cover {}", named(partition))]
    EndNotMapped { partition: Partition },
}

impl MirrorError {
    /// The topic, if the failure concerns no other one.
    pub(crate) fn topic(&self) -> Option<&TopicName> {
        use MirrorError as E;
        match self {
            E::Folder(error) => error.topic(),
            E::Loss(Loss { partition: (topic, _), .. })
            | E::Unreadable { partition: (topic, _), .. }
            | E::SourceTruncated { partition: (topic, _), .. }
            | E::ForeignRecords { partition: (topic, _) }
            | E::EndNotMapped { partition: (topic, _) }
            | E::WouldOverflow { partition: (topic, _), .. }
            | E::SourceRecreated { topic }
            | E::TargetDeleted { topic }
            | E::AlreadyCopied { topic }
            | E::NothingToAppendTo { topic }
            | E::AppendRefused { topic, .. }
            | E::LogAppendTime { topic }
            | E::CreationDenied { topic, .. }
            | E::CreationRefused { topic, .. }
            | E::BatchTooLarge { topic, .. }
            | E::TopicRefused { topic, .. }
            | E::Schemas { topic, .. }
            | E::MayExpire { topic }
            | E::WouldExpire { topic, .. } => {
                Some(topic).filter(|it| !it.starts_with("__klog_mirror-"))
            }
            _ => None,
        }
    }
}

/// A failure after which the mirror opens both sides again. Its text includes the causes.
#[derive(Debug, thiserror::Error)]
pub enum Transient {
    #[error("{step}: {}", with_causes(cause))]
    Request { step: Step, cause: Box<ClientError> },
    #[error("{}: {}", Step::StoreState, with_causes(cause))]
    StateNotStored { cause: Box<TransactionError> },
    #[error("{}: {}", Step::Produce, with_causes(cause))]
    NotAppended { cause: Box<ProduceError> },
    #[error("cannot get the schemas of {}: {}", topics.join(", "), with_causes(cause))]
    Registry { topics: Vec<String>, cause: Box<RegistryError> },
    #[error("{} has no leader on the {side}", named(partition))]
    NoLeader { partition: Partition, side: Side },
    #[error("{} has no offsets on the {side}", named(partition))]
    NoOffsets { partition: Partition, side: Side },
    #[error("the {side} does not return the last records of {}", named(partition))]
    NoRecords { partition: Partition, side: Side },
    #[error("the target does not know topic {topic} yet")]
    UnknownStateTopic { topic: TopicName },
    #[error("a broker of the target does not know topic {topic} yet")]
    StaleMetadata { topic: TopicName },
    #[error("the target lacks {}", named(partition))]
    MissingPartition { partition: Partition },
    #[error("{} still has an open transaction", named(partition))]
    OpenTransaction { partition: Partition },
    #[error("{} has changed on the target", named(partition))]
    EndChanged { partition: Partition },
    #[error("{} is still being replicated on the target", named(partition))]
    Replicating { partition: Partition },
}

/// The purpose of a request. It displays as the request's failure.
#[derive(Clone, Debug, thiserror::Error)]
pub enum Step {
    #[error("cannot list the topics of the {0}")]
    ListTopics(Side),
    #[error("cannot describe the topics of the {0}")]
    DescribeTopics(Side),
    #[error("cannot read the configs of the {0}")]
    ReadConfigs(Side),
    #[error("cannot list the offsets of the {0}")]
    ListOffsets(Side),
    #[error("cannot read the groups of the {0}")]
    ReadGroups(Side),
    #[error("cannot read from the {0}")]
    Fetch(Side),
    #[error("cannot describe the target")]
    DescribeTarget,
    #[error("cannot create topics on the target")]
    CreateTopics,
    #[error("cannot create topic {0} on the target")]
    CreateTopic(TopicName),
    #[error("cannot add partitions on the target")]
    AddPartitions,
    #[error("cannot add partitions to topic {0} on the target")]
    AddPartitionsTo(TopicName),
    #[error(
        "cannot change the cleanup.policy of topic {0} on the target, to copy its records without a key"
    )]
    ChangePolicy(TopicName),
    #[error("cannot get a producer id from the target")]
    InitProducerId,
    #[error("cannot describe the producers of the target")]
    DescribeProducers,
    #[error("cannot write to the target")]
    Produce,
    #[error("cannot store the state of the mirror on the target")]
    StoreState,
    #[error("cannot commit offsets on the target")]
    CommitOffsets,
}

/// Records that retention has removed before the mirror read them.
#[derive(Debug, thiserror::Error)]
#[error(
    "the source has deleted offsets {first} to {last} of {} before they were copied",
    named(partition)
)]
pub struct Loss {
    pub partition: Partition,
    pub first: i64,
    pub last: i64,
}

impl Step {
    /// A failure that is transient if the client calls `error` retriable.
    pub(crate) fn failed(&self, error: ClientError) -> MirrorError {
        match error.retriable() {
            true => self.retried(error),
            false => MirrorError::Request { step: self.clone(), source: Box::new(error) },
        }
    }

    /// [`Self::failed`] for a refusal that concerns one topic.
    pub(crate) fn failed_for(&self, topic: &TopicName, error: ClientError) -> MirrorError {
        match self.failed(error) {
            MirrorError::Request { step, source } => {
                MirrorError::TopicRefused { step, topic: topic.clone(), source }
            }
            transient => transient,
        }
    }

    /// A transient failure, whatever the client calls `error`.
    pub(crate) fn retried(&self, error: ClientError) -> MirrorError {
        Transient::Request { step: self.clone(), cause: Box::new(error) }.into()
    }
}

/// [`Step::failed`] for `map_err`.
pub(crate) fn failed(step: Step) -> impl Fn(ClientError) -> MirrorError {
    move |error| step.failed(error)
}

/// The error code of a response as an error of the client.
pub(crate) fn refused(what: String, code: ErrorCode, message: Option<&str>) -> ClientError {
    ClientError::Refused { what, code, message: message.map(str::to_owned) }
}

/// Whether an ACL is missing.
pub(crate) fn is_denied(error: &ClientError) -> bool {
    error.withheld() == Some(klog_client::Withheld::Denied)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn request_is_transient_only_with_a_retriable_code() {
        let failure = |code| Step::Produce.failed(refused("orders-0".to_owned(), code, None));
        let moved = failure(ErrorCode::NotLeaderOrFollower);
        assert!(matches!(moved, MirrorError::Transient(_)));
        assert!(moved.to_string().starts_with("cannot write to the target: orders-0: "));
        let denied = failure(ErrorCode::TopicAuthorizationFailed);
        assert!(matches!(denied, MirrorError::Request { step: Step::Produce, .. }));
    }
}
