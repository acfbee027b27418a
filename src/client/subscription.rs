//! The topics that a consumer reads: by name, or all that match.

use std::collections::BTreeSet;
use std::fmt;
use std::sync::Arc;

use super::admin::TopicListing;
use klog_base::TopicName;

/// The topics that a group member subscribes to.
#[derive(Clone)]
pub enum Subscription {
    /// These topics; they need not exist yet.
    Topics(Vec<TopicName>),
    /// All topics for which the function returns true. New topics are looked for every
    /// `metadata.max.age.ms`.
    Matching(Arc<dyn Fn(&TopicListing) -> bool + Send + Sync>),
}

impl fmt::Debug for Subscription {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Subscription::Topics(topics) => f.debug_tuple("Topics").field(topics).finish(),
            Subscription::Matching(_) => f.write_str("Matching"),
        }
    }
}

impl Subscription {
    /// The topics of a subscription by name.
    pub(super) fn named(&self) -> Option<BTreeSet<TopicName>> {
        match self {
            Subscription::Topics(topics) => Some(topics.iter().cloned().collect()),
            Subscription::Matching(_) => None,
        }
    }
}
