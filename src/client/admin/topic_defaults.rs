//! Numbers of partitions and replicas for new topics that do not specify them.

use super::topics::NewTopic;
use super::{Admin, ConfigResource};
use crate::error::ClientError;
use klog_wire::create_topics::CreateTopicsRequest;

/// First version of CreateTopics in which −1 stands for the broker's defaults (Kafka 2.4, KIP-464).
const WITH_DEFAULTS: i16 = 4;

/// Values for the fields that a [`NewTopic`] leaves open.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct TopicDefaults {
    pub(super) partitions: i32,
    pub(super) replication_factor: i16,
}

impl Admin {
    /// Returns −1 where the broker fills in its own defaults. Brokers before 2.4 do not: uses their
    /// `num.partitions` and `default.replication.factor`, or 1 if those are unknown.
    pub(super) async fn topic_defaults(
        &self,
        topics: &[NewTopic],
    ) -> Result<TopicDefaults, ClientError> {
        let lacks = |topic: &NewTopic| {
            let has_numbers = topic.partitions.is_some() && topic.replication_factor.is_some();
            topic.assignments.is_empty() && !has_numbers
        };
        let version = self.client.controller().await?.version::<CreateTopicsRequest>()?;
        if version >= WITH_DEFAULTS || !topics.iter().any(lacks) {
            return Ok(TopicDefaults { partitions: -1, replication_factor: -1 });
        }
        let cluster = self.client.cluster();
        let broker = cluster.controller.or_else(|| cluster.brokers.keys().next().copied());
        let described = self.describe_configs(&[ConfigResource::Broker(broker)], false).await;
        let entries = match described.map(|mut results| results.pop()) {
            Ok(Some((_, Ok(entries)))) => entries,
            _ => Vec::new(),
        };
        let value = |name: &str| entries.iter().find(|entry| entry.name == name)?.value.as_deref();
        let number = |name: &str| value(name).and_then(|value| value.parse().ok()).unwrap_or(1);
        Ok(TopicDefaults {
            partitions: i32::from(number("num.partitions")),
            replication_factor: number("default.replication.factor"),
        })
    }
}
