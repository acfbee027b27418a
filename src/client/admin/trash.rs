//! The trash of a klog cluster: deleted topics that can still return.

use super::super::error::ClientError;
use super::{Admin, ConfigChange, ConfigOp, ConfigResource};
use klog_base::{Order as _, TopicId, TopicName};
use klog_wire::describe_configs::{DescribeConfigsRequest, DescribeConfigsResource};

/// A read-only config of klog's brokers. Only a request that names it gets it, with one more config
/// for each topic.
const TRASH: &str = "klog.trash";

#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Trash {
    /// The reason why topics that are deleted now skip the trash.
    pub obstacle: Option<String>,
    /// Sorted by the time of their deletion.
    pub topics: Vec<DeletedTopic>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct DeletedTopic {
    pub name: TopicName,
    pub id: TopicId,
    pub partitions: usize,
    /// In ms since 1970.
    pub deleted_at: i64,
    /// The time at which the brokers remove the records, in ms since 1970.
    pub expires_at: i64,
}

impl DeletedTopic {
    fn parse(key: &str, value: &str) -> Option<DeletedTopic> {
        let mut fields = value.split(' ');
        Some(DeletedTopic {
            id: TopicId::parse(key.strip_prefix(TRASH)?.strip_prefix('.')?)?,
            name: TopicName::new(fields.next()?).ok()?,
            partitions: fields.next()?.parse().ok()?,
            deleted_at: fields.next()?.parse().ok()?,
            expires_at: fields.next()?.parse().ok()?,
        })
    }
}

impl Admin {
    /// Lists the deleted topics that can return.
    ///
    /// # Errors
    /// If no broker answers, or the user may not see the cluster's configs.
    pub async fn describe_trash(&self) -> Result<Trash, ClientError> {
        let resource = DescribeConfigsResource {
            resource_type: super::configs::BROKER,
            configuration_keys: Some(vec![TRASH.into()]),
            ..Default::default()
        };
        let request = DescribeConfigsRequest { resources: vec![resource], ..Default::default() };
        let response = self.client.call_any_broker(&request).await?;
        let obstacle = Some("the broker is Apache Kafka or an older klog".to_owned());
        let mut trash = Trash { obstacle, topics: Vec::new() };
        for result in &response.results {
            let message = result.error_message.as_deref();
            ClientError::check(result.error_code, message, || "the trash".into())?;
            for config in &result.configs {
                let value = config.value.as_deref().unwrap_or_default();
                if config.name == TRASH {
                    trash.obstacle = (!value.is_empty()).then(|| value.to_owned());
                }
                trash.topics.extend(DeletedTopic::parse(&config.name, value));
            }
        }
        trash.topics.order_by_key(|topic| topic.deleted_at);
        Ok(trash)
    }

    /// Brings a deleted topic back, with its records, its configs and the offsets of groups. With
    /// `validate_only` the broker only checks that it could.
    ///
    /// # Errors
    /// UNKNOWN_TOPIC_ID if the topic is not in the trash; TOPIC_ALREADY_EXISTS;
    /// INVALID_REPLICA_ASSIGNMENT if no running broker has all records of a partition.
    pub async fn undelete_topic(
        &self,
        name: &TopicName,
        id: TopicId,
        validate_only: bool,
    ) -> Result<(), ClientError> {
        self.change_trash("klog.trash.restore", name, id, validate_only).await
    }

    /// Removes a deleted topic from the trash.
    ///
    /// # Errors
    /// UNKNOWN_TOPIC_ID if the topic is not in the trash. A cluster without a trash answers
    /// UNKNOWN_TOPIC_OR_PARTITION or INVALID_CONFIG.
    pub async fn purge_topic(&self, name: &TopicName, id: TopicId) -> Result<(), ClientError> {
        self.change_trash("klog.trash.purge", name, id, false).await
    }

    async fn change_trash(
        &self,
        key: &str,
        topic: &TopicName,
        id: TopicId,
        validate_only: bool,
    ) -> Result<(), ClientError> {
        let value = Some(id.to_string());
        let change = ConfigChange { name: key.to_owned(), op: ConfigOp::Set, value };
        let changes = [(ConfigResource::Topic(topic.to_string()), vec![change])];
        let outcomes = self.alter_configs(&changes, validate_only).await?;
        outcomes.into_iter().try_for_each(|(_, outcome)| outcome)
    }
}
