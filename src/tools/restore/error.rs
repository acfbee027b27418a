//! The failures of a restore, and its notes.

use klog_base::{InvalidTopicName, TopicName};
use klog_client::ClientError;
use klog_remote::RemoteError;
use klog_survey::lookup::OffsetsError;

/// The reason why a restore stops, or leaves something out.
#[derive(Debug, thiserror::Error)]
pub enum RestoreError {
    #[error(transparent)]
    Client(#[from] ClientError),
    #[error(transparent)]
    Remote(#[from] RemoteError),
    #[error(transparent)]
    Name(#[from] InvalidTopicName),
    #[error("{from} has no {what} of another cluster")]
    NotFound { from: String, what: String },
    #[error("several topics have the name {topic}: {}", urls.join(", "))]
    Ambiguous { topic: String, urls: Vec<String> },
    #[error("the brokers have no klog.remote.url to copy the records to")]
    NoBucket,
    #[error("topic {0} already exists")]
    Exists(TopicName),
    #[error("topic {topic} already exists, without the offsets of these groups: {groups}")]
    ExistsWithoutGroups { topic: TopicName, groups: String },
    #[error("{topic}-{partition} may lack uploaded records")]
    OutdatedManifest { topic: String, partition: i32, url: String, source: Box<RemoteError> },
    #[error("the bucket lacks the objects of {topic}-{partition} for the offsets {offsets}")]
    MissingObjects { topic: TopicName, partition: i32, offsets: String, url: String },
    #[error("cannot copy topic {topic}")]
    Copy { topic: TopicName, source: RemoteError },
    #[error("cannot restore topic {topic}")]
    Unreadable { topic: TopicName, source: RemoteError },
    #[error("cannot restore topic {topic}")]
    Refused { topic: TopicName, source: ClientError },
    #[error(
        "topic {topic} is created, but its brokers do not read the bucket yet; their logs say why"
    )]
    Unserved { topic: TopicName, source: Box<ServeFault> },
    #[error("cannot restore the offsets of some groups")]
    DamagedOffsets(#[source] RemoteError),
    #[error("cannot restore group {group} in topic {topic}: {offsets}")]
    Group { group: String, topic: TopicName, offsets: String, source: Box<ClientError> },
}

/// The sign that the brokers do not serve a restored topic.
#[derive(Debug, thiserror::Error)]
pub enum ServeFault {
    #[error(transparent)]
    Offsets(#[from] OffsetsError),
    #[error("partition {partition} ends at offset {end}")]
    Short { partition: i32, end: i64 },
}

/// An event that the user may want to know of.
pub enum RestoreNote {
    /// The copy of a topic's objects begins.
    Copying { topic: TopicName, to: String },
    /// A topic depends on the objects of the old cluster.
    ReadsOldRecords { topic: TopicName, from: String },
    /// A partition ends after the records that the restore has found.
    Grown { topic: TopicName, partition: i32, end: i64 },
}
