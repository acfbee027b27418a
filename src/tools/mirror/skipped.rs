//! The topics and groups that a mirror has given up, so that it goes on with the others.

use std::collections::BTreeMap;

use klog_base::TopicName;

use crate::error::MirrorError;

#[derive(Default)]
pub(crate) struct Skipped {
    /// By the name on either side.
    topics: BTreeMap<TopicName, MirrorError>,
    groups: BTreeMap<String, MirrorError>,
    /// Topics that are copied, but not completely.
    partial: BTreeMap<TopicName, MirrorError>,
}

impl Skipped {
    /// Keeps the failure of a single topic.
    ///
    /// # Errors
    /// Any other failure.
    pub(crate) fn add(&mut self, error: MirrorError) -> Result<(), MirrorError> {
        let Some(topic) = error.topic().filter(|it| !self.has(it)) else { return Err(error) };
        self.topics.insert(topic.clone(), error);
        Ok(())
    }

    pub(crate) fn add_group(&mut self, group: String, error: MirrorError) {
        self.groups.insert(group, error);
    }

    pub(crate) fn add_partial(&mut self, topic: TopicName, error: MirrorError) {
        self.partial.insert(topic, error);
    }

    pub(crate) fn has(&self, topic: &str) -> bool {
        self.topics.contains_key(topic)
    }

    pub(crate) fn has_topics(&self) -> bool {
        !self.topics.is_empty()
    }

    pub(crate) fn failures(&self) -> impl Iterator<Item = &MirrorError> {
        self.topics.values().chain(self.partial.values()).chain(self.groups.values())
    }

    /// # Errors
    /// All failures, with the one that has `ended` the mirror as the last.
    pub(crate) fn finish(self, ended: Result<(), MirrorError>) -> Result<(), MirrorError> {
        let topics = self.topics.into_values().chain(self.partial.into_values());
        let mut all = Vec::from_iter(topics.chain(self.groups.into_values()));
        match ended {
            Err(MirrorError::Several(last)) => all.extend(last),
            ended => all.extend(ended.err()),
        }
        match all.len() {
            0 | 1 => all.pop().map_or(Ok(()), Err),
            _ => Err(MirrorError::Several(all)),
        }
    }
}
