//! Topic names by Kafka's rules, checked where they enter klog.

use std::fmt;
use std::sync::Arc;

/// A valid topic name: 1 to 249 of `[a-zA-Z0-9._-]`, but neither `.` nor `..`. Cheap to clone.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct TopicName(Arc<str>);

/// Why a text is not a valid topic name.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum InvalidTopicName {
    #[error("a topic name is not empty")]
    Empty,
    #[error("a topic is not named \".\" or \"..\"")]
    Dots,
    #[error("a topic name has at most 249 characters, this one has {length}")]
    TooLong { length: usize },
    #[error("a topic name has only ASCII letters, digits, '.', '_' and '-', not {found:?}")]
    Character {
        /// The first such character.
        found: char,
    },
}

impl TopicName {
    /// The longest name in bytes; the partition's folder adds `-` and a number.
    pub const MAX_LEN: usize = 249;
    /// The topic of a schema registry.
    pub const SCHEMAS: &str = "_schemas";

    /// Checks a name.
    ///
    /// # Errors
    /// The first rule that it breaks.
    pub fn new(name: &str) -> Result<TopicName, InvalidTopicName> {
        if name.is_empty() {
            return Err(InvalidTopicName::Empty);
        }
        if name == "." || name == ".." {
            return Err(InvalidTopicName::Dots);
        }
        if name.len() > TopicName::MAX_LEN {
            return Err(InvalidTopicName::TooLong { length: name.len() });
        }
        let allowed = |c: char| c.is_ascii_alphanumeric() || matches!(c, '.' | '_' | '-');
        if let Some(found) = name.chars().find(|c| !allowed(*c)) {
            return Err(InvalidTopicName::Character { found });
        }
        Ok(TopicName(name.into()))
    }

    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// Whether the topic holds Kafka's own state (`__consumer_offsets`, `__transaction_state`, …).
    pub fn is_internal(&self) -> bool {
        matches!(
            self.as_str(),
            "__consumer_offsets"
                | "__transaction_state"
                | "__share_group_state"
                | "__cluster_metadata"
        )
    }

    /// Whether the cluster or a tool keeps its state in the topic: internal topics, the schemas of a
    /// registry, and the state of a mirror.
    pub fn holds_state(&self) -> bool {
        self.is_internal() || self.as_str() == TopicName::SCHEMAS || self.starts_with("__klog_")
    }

    /// The name with `.` as `_`. Kafka's metrics cannot tell the two apart, so it refuses topics
    /// that differ in nothing else.
    pub fn collision_key(&self) -> String {
        self.0.replace('.', "_")
    }
}

impl std::ops::Deref for TopicName {
    type Target = str;
    fn deref(&self) -> &str {
        &self.0
    }
}

impl std::borrow::Borrow<str> for TopicName {
    fn borrow(&self) -> &str {
        &self.0
    }
}

impl fmt::Display for TopicName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl fmt::Debug for TopicName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_that_are_unsafe_as_folders_are_refused() {
        for bad in ["", ".", "..", "../x", "a/b", "nul\0", "sp ace", "ü"] {
            assert!(TopicName::new(bad).is_err(), "{bad:?}");
        }
        assert!(TopicName::new(&"x".repeat(250)).is_err());
        assert!(TopicName::new(&"x".repeat(249)).is_ok());
        assert!(TopicName::new("orders.v1_eu-west").is_ok());
    }
}
