//! The configs of a share group that decide what becomes of its records.

use std::time::Duration;

use klog_base::TopicName;
use klog_client::{Admin, ClientError, ConfigEntry, ConfigOwner, ConfigResource, ConfigSource};

use super::settings::value;

pub const ISOLATION: &str = "share.isolation.level";
pub const OFFSET_RESET: &str = "share.auto.offset.reset";
const DEAD_LETTERS_ENABLED: &str = "errors.deadletterqueue.group.enable";

/// The configs of a group, with their defaults.
pub struct QueueConfigs(Vec<ConfigEntry>);

/// The reason why a group cannot store dead letters, and stops at its first rejected record.
#[derive(Debug, thiserror::Error)]
pub enum DeadLetterFault {
    #[error("the dead-letter topic {0} does not exist")]
    Missing(TopicName),
    #[error("the dead-letter topic {0} lacks the config {DEAD_LETTERS_ENABLED}=true")]
    NotEnabled(TopicName),
    #[error("the dead-letter topic {0} is compacted, and would drop letters")]
    Compacted(TopicName),
}

impl DeadLetterFault {
    /// The command that removes the cause, without `klog`.
    pub fn remedy(&self) -> String {
        match self {
            Self::Missing(topic) => format!("topics create {topic} -c {DEAD_LETTERS_ENABLED}=true"),
            Self::NotEnabled(topic) => {
                format!("topics alter {topic} -c {DEAD_LETTERS_ENABLED}=true")
            }
            Self::Compacted(topic) => format!("topics alter {topic} -c cleanup.policy=delete"),
        }
    }
}

impl QueueConfigs {
    /// # Errors
    /// If no broker answers, or the user may not describe the group's configs.
    pub async fn read(admin: &Admin, group: &str) -> Result<QueueConfigs, ClientError> {
        admin.describe_configs_of(ConfigOwner::Group, group).await.map(QueueConfigs)
    }

    pub fn value(&self, key: &str) -> Option<&str> {
        value(&self.0, key).map(str::trim)
    }

    /// Whether the group has a value of its own.
    pub fn sets(&self, key: &str) -> bool {
        self.0.iter().any(|it| it.name == key && matches!(it.source, ConfigSource::Other(_)))
    }

    pub fn delivery_limit(&self) -> Option<u16> {
        self.value("share.delivery.count.limit")?.parse().ok()
    }

    pub fn lock_duration(&self) -> Option<Duration> {
        self.value("share.record.lock.duration.ms")?.parse().ok().map(Duration::from_millis)
    }

    pub fn dead_letter_topic(&self) -> Option<TopicName> {
        TopicName::new(self.value("errors.deadletterqueue.topic.name")?).ok()
    }

    /// `None` also if the user may not see the topic's configs.
    pub async fn dead_letter_fault(&self, admin: &Admin) -> Option<DeadLetterFault> {
        let topic = self.dead_letter_topic()?;
        let (_, found) = admin.describe_topics(std::slice::from_ref(&topic)).await.ok()?.pop()?;
        if matches!(found, Err(ClientError::UnknownTopic { .. })) {
            return (!creates_dead_letter_topics(admin).await)
                .then_some(DeadLetterFault::Missing(topic));
        }
        let configs = configs_of(admin, ConfigResource::Topic(topic.to_string())).await?;
        if !is_true(&configs, DEAD_LETTERS_ENABLED) {
            return Some(DeadLetterFault::NotEnabled(topic));
        }
        let is_compacted =
            value(&configs, "cleanup.policy").is_some_and(|it| it.contains("compact"));
        is_compacted.then_some(DeadLetterFault::Compacted(topic))
    }
}

async fn creates_dead_letter_topics(admin: &Admin) -> bool {
    let broker = admin.describe_cluster().await.ok().and_then(|it| Some(it.brokers.first()?.id));
    let configs = configs_of(admin, ConfigResource::Broker(broker)).await.unwrap_or_default();
    is_true(&configs, "errors.deadletterqueue.auto.create.topics.enable")
}

async fn configs_of(admin: &Admin, resource: ConfigResource) -> Option<Vec<ConfigEntry>> {
    admin.describe_configs(&[resource], false).await.ok()?.pop()?.1.ok()
}

fn is_true(configs: &[ConfigEntry], key: &str) -> bool {
    value(configs, key).is_some_and(|it| it.trim().eq_ignore_ascii_case("true"))
}
