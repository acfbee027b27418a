//! Describes a mirror: its sides, its topics, and the notes that it reports.

use std::fmt;
use std::path::PathBuf;
use std::time::Duration;

use klog_base::{TopicName, count};
use klog_client::Client;
use regex::Regex;

use crate::cluster::GroupRefusal;
use crate::error::MirrorError;
use crate::topic::{Partition, Topic, named};

/// Receives notes. The same note may come with each survey of the source.
pub type OnNote = dyn Fn(MirrorNote) + Send + Sync;

/// The sides and settings of a mirror.
pub struct MirrorJob {
    pub from: Place,
    pub to: Place,
    /// No pattern selects all topics but those whose names begin with `__`.
    pub patterns: Vec<TopicPattern>,
    /// Includes the committed offsets of groups.
    pub groups: bool,
    /// Keeps copying new records, partitions, topics and offsets.
    pub follow: bool,
    /// Continues although the source has deleted records that are not copied.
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
            true => matching.any(|pattern| pattern.text.starts_with("__")),
            false => self.patterns.is_empty() || matching.next().is_some(),
        }
    }

    /// Refuses a pattern that selects nothing, unless its topics may still come.
    pub(crate) fn require_topics(&self, topics: &[Topic]) -> Result<(), MirrorError> {
        let selects_nothing =
            |it: &&TopicPattern| !topics.iter().any(|topic| it.whole_name.is_match(&topic.name));
        let Some(pattern) = self.patterns.iter().find(selects_nothing) else { return Ok(()) };
        let pattern = pattern.text.clone();
        if !self.follow {
            return Err(MirrorError::NoMatch { pattern });
        }
        (self.on_note)(MirrorNote::NoMatchYet { pattern });
        Ok(())
    }

    pub(crate) fn reads_cluster(&self) -> bool {
        matches!(self.from, Place::Cluster(_))
    }
}

/// A fact that the operator should know, and that does not stop the mirror.
#[derive(Debug, thiserror::Error)]
pub enum MirrorNote {
    #[error("no topic of the source matches {pattern} yet")]
    NoMatchYet { pattern: String },
    #[error("no right to read the configs of topic {topic} on the {side}")]
    ConfigsDenied { topic: TopicName, side: Side },
    #[error("no right to read the offsets of group {group} on the {side}")]
    OffsetsDenied { group: String, side: Side },
    /// Each of `configs` is `KEY=VALUE`.
    #[error("topic {topic} is created without {}", configs.join(", "))]
    ConfigsLeftOut { topic: TopicName, configs: Vec<String> },
    #[error("group {group} is further in topic {topic} on the target, and stays there")]
    GroupAhead { group: String, topic: TopicName },
    #[error("cannot move group {group} on the target: {cause}")]
    GroupNotMoved { group: String, cause: GroupRefusal },
    #[error(
        "records behind an open transaction are not copied yet, in {} such as {}",
        count(*partitions, "partition"),
        named(first)
    )]
    OpenTransactions { partitions: usize, first: Partition },
}
