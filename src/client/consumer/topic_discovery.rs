//! Adds new partitions and topics to a consumer without a group.

use std::collections::BTreeSet;
use std::sync::{Arc, Weak};
use std::time::Duration;

use super::super::admin::Admin;
use super::super::error::ClientError;
use super::super::record::StartAt;
use super::super::subscription::Subscription;
use super::subscription_state::InitialPosition;
use super::{Consumer, ConsumerShared};
use klog_base::{TopicName, TopicPartition};

impl Consumer {
    /// Looks for new partitions of these topics every `interval`, and reads them from the start.
    /// With [`Subscription::Matching`] also looks for new topics that match. `known` are the
    /// partitions that exist already; use [`Consumer::assign`] to read them. When a topic is
    /// deleted, `Matching` removes it, and `Topics` makes `poll` return an error.
    ///
    /// Stops when the consumer is dropped. Java's consumers use `metadata.max.age.ms` as the
    /// interval; interactive programs need a shorter one.
    pub fn follow(&self, topics: Subscription, known: &[(TopicName, i32)], interval: Duration) {
        let (shared, stop) = (Arc::downgrade(&self.shared), self.stop.clone());
        self.shared.state.lock().drops_deleted_topics = matches!(topics, Subscription::Matching(_));
        let known = known
            .iter()
            .filter_map(|(topic, number)| TopicPartition::new(topic, *number))
            .collect();
        klog_os::spawn(async move {
            tokio::select! {
                biased;
                () = discover_partitions(shared, topics, known, interval) => {}
                () = stop.cancelled() => {}
            }
        });
    }
}

async fn discover_partitions(
    shared: Weak<ConsumerShared>,
    topics: Subscription,
    mut known: BTreeSet<TopicPartition>,
    interval: Duration,
) {
    while let Some(consumer) = shared.upgrade() {
        match list_partitions(&Admin::new(&consumer.client), &topics).await {
            Ok(found) => {
                consumer.add_new_partitions(found.difference(&known));
                known = found;
            }
            Err(cause) => tracing::debug!(%cause, "cannot look for new partitions"),
        }
        drop(consumer);
        tokio::time::sleep(interval).await;
    }
}

/// All existing partitions of these topics.
async fn list_partitions(
    admin: &Admin,
    topics: &Subscription,
) -> Result<BTreeSet<TopicPartition>, ClientError> {
    let counts: Vec<(TopicName, usize)> = match topics {
        Subscription::Topics(names) => {
            let described = admin.describe_topics(names).await?.into_iter();
            described
                .filter_map(|(name, topic)| Some((name, topic.ok()?.partitions.len())))
                .collect()
        }
        Subscription::Matching(takes) => {
            let listed = admin.list_topics().await?.into_iter().filter(|topic| takes(topic));
            listed.map(|topic| (topic.name, topic.partitions)).collect()
        }
    };
    let mut found = BTreeSet::new();
    for (name, count) in counts {
        found.extend((0..).take(count).filter_map(|number| TopicPartition::new(&name, number)));
    }
    Ok(found)
}

impl ConsumerShared {
    /// Reads partitions that are not yet assigned, from the start.
    fn add_new_partitions<'a>(&self, found: impl Iterator<Item = &'a TopicPartition>) {
        let mut state = self.state.lock();
        for key in found {
            if state.partitions.get(key).is_none() {
                tracing::debug!(
                    "{}[{}] is new; reading it from the start",
                    key.topic,
                    key.partition.get()
                );
                self.client.track([&key.topic]);
                state.add(
                    key.clone(),
                    InitialPosition {
                        at: Some(StartAt::Earliest),
                        epoch: None,
                        is_committed: false,
                    },
                );
            }
        }
        drop(state);
        self.fetch_wakeup.notify_one();
    }
}
