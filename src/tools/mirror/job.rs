//! Describes a mirror: its sides, its topics, and the notes that it reports.

use std::collections::BTreeMap;
use std::fmt;
use std::path::PathBuf;
use std::time::Duration;

use klog_base::{Millis, TopicName};
use klog_client::Client;
use regex::Regex;

use crate::cluster::GroupRefusal;
use crate::error::MirrorError;
use crate::schemas::Registries;
use crate::topic::{Partition, Topic, named};

/// Receives notes. The same note may come with each survey of the source.
pub type OnNote = dyn Fn(MirrorNote) + Send + Sync;

/// The sides and settings of a mirror.
pub struct MirrorJob {
    pub from: Place,
    pub to: Place,
    /// No pattern selects the renamed topics, or else all but those whose names begin with `__`.
    pub patterns: Vec<TopicPattern>,
    pub excluded: Vec<TopicPattern>,
    /// The names on the target, by those on the source. No name is in both roles.
    pub renames: BTreeMap<TopicName, TopicName>,
    /// A new copy begins at the first record of this time.
    pub since: Option<Millis>,
    /// The copy ends before the first record of this time.
    pub until: Option<Millis>,
    /// Bytes per second.
    pub rate: Option<u64>,
    pub registries: Registries,
    /// Includes the committed offsets of groups.
    pub groups: bool,
    /// Adds the records to topics of a cluster that have other producers.
    pub append: bool,
    /// Keeps copying new records, partitions, topics and offsets.
    pub follow: bool,
    /// Continues although records are deleted, damaged, without a schema, or beyond the target's
    /// retention.
    pub accept_loss: bool,
    /// The mirror's name on a target cluster; the default is the source's cluster id.
    pub name: Option<String>,
    /// The time for retries without progress; `None` retries for ever.
    pub retry_limit: Option<Duration>,
    pub on_note: Box<OnNote>,
}

/// A cluster or a folder.
pub enum Place {
    /// The client should refresh its metadata often, or the mirror sees new partitions late.
    Cluster(Client),
    Folder(PathBuf),
}

/// Names one of the two places in messages.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Side {
    Source,
    Target,
}

impl fmt::Display for Side {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Side::Source => "source",
            Side::Target => "target",
        })
    }
}

/// A regular expression for the names of topics.
#[derive(Clone, Debug)]
pub struct TopicPattern {
    /// The expression as typed. Only one that begins with `__` selects such topics.
    pub text: String,
    /// The expression, anchored at both ends.
    pub whole_name: Regex,
}

impl MirrorJob {
    pub(crate) fn selects(&self, name: &str) -> bool {
        let mut matching = self.patterns.iter().filter(|it| it.whole_name.is_match(name));
        match name.starts_with("__") {
            _ if self.excluded.iter().any(|it| it.whole_name.is_match(name)) => false,
            _ if self.renames.contains_key(name) => true,
            true => matching.any(|pattern| pattern.text.starts_with("__")),
            false => {
                self.patterns.is_empty() && self.renames.is_empty() || matching.next().is_some()
            }
        }
    }

    pub(crate) fn place(&self, side: Side) -> &Place {
        if side == Side::Source { &self.from } else { &self.to }
    }

    pub(crate) fn target_name<'a>(&'a self, name: &'a TopicName) -> &'a TopicName {
        self.renames.get(name).unwrap_or(name)
    }

    pub(crate) fn source_name<'a>(&'a self, name: &'a TopicName) -> &'a TopicName {
        self.renames.iter().find(|(_, to)| *to == name).map_or(name, |(from, _)| from)
    }

    /// Refuses a pattern that selects nothing, unless its topics may still come.
    pub(crate) fn require_topics(&self, topics: &[Topic]) -> Result<(), MirrorError> {
        let names = || topics.iter().map(|topic| self.source_name(&topic.name));
        let patterns =
            self.patterns.iter().filter(|it| !names().any(|name| it.whole_name.is_match(name)));
        let renamed = self.renames.keys().filter(|from| !names().any(|name| name == *from));
        let mut missing =
            patterns.map(|it| it.text.clone()).chain(renamed.map(ToString::to_string));
        let Some(pattern) = missing.next() else { return Ok(()) };
        if !self.follow {
            return Err(MirrorError::NoMatch { pattern });
        }
        (self.on_note)(MirrorNote::NoMatchYet { pattern });
        Ok(())
    }

    /// Whether both sides have the same cluster id.
    pub(crate) fn is_one_cluster(&self) -> bool {
        matches!((&self.from, &self.to), (Place::Cluster(a), Place::Cluster(b)) if a.cluster_id() == b.cluster_id())
    }

    pub(crate) fn reads_cluster(&self) -> bool {
        matches!(self.from, Place::Cluster(_))
    }
}

/// A fact that the operator should know, and that does not stop the mirror. `is_framed` is false
/// for binary data that only look like the ids of schemas.
#[derive(Debug, thiserror::Error)]
pub enum MirrorNote {
    #[error("no topic of the source matches {pattern} yet")]
    NoMatchYet { pattern: String },
    #[error(
        "no permission to read the configs of topic {topic} on the {side}; the copy may have another \
         compaction and retention"
    )]
    ConfigsDenied { topic: TopicName, side: Side },
    #[error("the {side} has no API for the configs of topic {topic}")]
    ConfigsAbsent { topic: TopicName, side: Side },
    #[error(
        "the configs of topic {topic} are unknown; the copy may have another compaction and retention"
    )]
    ConfigsUnknown { topic: TopicName },
    #[error("the source shows no group to this user, who may not describe all groups")]
    HiddenGroups,
    #[error("skipped dead letters for topic {topic} that have neither a key nor a value")]
    EmptyDeadLetters { topic: TopicName },
    #[error("skipped the dead letters in topic {letters} that belong to topic {queue}")]
    OtherQueue { letters: TopicName, queue: TopicName },
    #[error("the source may have further topics, which this user may not describe")]
    HiddenTopics,
    #[error(
        "topic {topic} has {target} partitions on the target, and {original} on the source; new records \
         of a key will not go to the partition of its old ones"
    )]
    MorePartitions { topic: TopicName, original: usize, target: usize },
    #[error("topic {topic} has {key}={target} on the target, and {original} on the source")]
    ConfigDiffers { topic: TopicName, key: &'static str, original: String, target: String },
    #[error(
        "cannot see the target's default number of replicas without describe-configs; topic {topic} \
         gets {replicas}"
    )]
    ReplicasGuessed { topic: TopicName, replicas: usize },
    #[error(
        "topic {topic} has records without a key; the target does not compact it during the copy"
    )]
    CompactionSuspended { topic: TopicName },
    #[error(
        "records of topic {topic} seem to have ids of schemas, which klog cannot copy or compare; it \
         needs the property schema.registry.url for each cluster, also during a backup"
    )]
    SchemasLeftOut { topic: TopicName, is_framed: bool },
    #[error(
        "records of topic {topic} seem to have ids of schemas that the source's registry lacks, or \
         hides from this user"
    )]
    SchemasUnknown { topic: TopicName, is_framed: bool },
    #[error("subject {subject} is not created: that needs schema.registry.url on both sides")]
    SubjectLeftOut { subject: String },
    #[error(
        "share group {group} is copied without its configs, such as its isolation level and its \
         dead-letter topic: they need describe-configs on the source's group"
    )]
    ShareConfigsDenied { group: String },
    #[error("share group {group} is copied without {}", configs.join(", "))]
    ShareConfigsLeftOut { group: String, configs: Vec<String> },
    #[error(
        "the target lacks topic {topic}; share group {group} stops there at its first dead letter"
    )]
    NoDeadLetterTopic { group: String, topic: TopicName },
    /// Each of `configs` is `KEY=VALUE`.
    #[error("topic {topic} is created without {}", configs.join(", "))]
    ConfigsLeftOut { topic: TopicName, configs: Vec<String> },
    #[error("group {group} is ahead in topic {topic} on the target, and stays there")]
    GroupAhead { group: String, topic: TopicName },
    #[error("cannot move group {group} on the target: {cause}")]
    GroupNotMoved { group: String, cause: GroupRefusal },
    #[error(
        "the source has no offsets of group {group} in topic {topic}; their copies stay on the target"
    )]
    OffsetsKept { group: String, topic: TopicName },
    #[error(
        "the source has deleted the offset of group {group} in {}; removed {offset} from the directory",
        named(partition)
    )]
    OffsetRemoved { group: String, partition: Partition, offset: i64 },
    #[error("waiting for the end of a transaction in {}", named(partition))]
    OpenTransaction { partition: Partition },
}

impl MirrorNote {
    /// Whether the copy lacks records or a part of their meaning, or may lack them unnoticed.
    pub fn is_omission(&self) -> bool {
        use MirrorNote as N;
        match self {
            N::ConfigsDenied { .. }
            | N::ConfigsUnknown { .. }
            | N::ConfigDiffers { .. }
            | N::HiddenTopics
            | N::HiddenGroups
            | N::ShareConfigsDenied { .. }
            | N::OtherQueue { .. }
            | N::EmptyDeadLetters { .. } => true,
            N::SchemasLeftOut { is_framed, .. } | N::SchemasUnknown { is_framed, .. } => *is_framed,
            N::NoMatchYet { .. }
            | N::ConfigsAbsent { .. }
            | N::MorePartitions { .. }
            | N::ReplicasGuessed { .. }
            | N::CompactionSuspended { .. }
            | N::SubjectLeftOut { .. }
            | N::ShareConfigsLeftOut { .. }
            | N::NoDeadLetterTopic { .. }
            | N::ConfigsLeftOut { .. }
            | N::GroupAhead { .. }
            | N::GroupNotMoved { .. }
            | N::OffsetsKept { .. }
            | N::OffsetRemoved { .. }
            | N::OpenTransaction { .. } => false,
        }
    }
}
