//! The JSON line of a change to a topic.

use klog_base::TopicName;
use serde::Serialize;

/// A change; [`klog_console::output::Outcome`] adds `dry_run`.
#[derive(Serialize)]
pub struct TopicChange<'a> {
    pub topic: &'a str,
    /// `None` if the change concerns all partitions.
    pub partition: Option<i32>,
    /// `create`, `set`, `unset`, `partitions`, `trim`, `delete`, `purge` or `undelete`.
    pub change: &'static str,
    /// The changed config.
    pub key: Option<&'a str>,
    /// The config's value, the number of partitions, or the first offset after a trim.
    pub value: Option<&'a str>,
}

impl<'a> TopicChange<'a> {
    /// A change to a whole topic.
    pub fn new(topic: &'a TopicName, change: &'static str) -> TopicChange<'a> {
        TopicChange { topic: topic.as_str(), partition: None, change, key: None, value: None }
    }
}
