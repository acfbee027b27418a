//! Creates the topics of a target cluster, and reads the configs of topics.

use std::collections::BTreeMap;

use klog_base::{ErrorCode, Order as _, TopicName};
use klog_client::{ConfigEntry, ConfigResource, NewTopic};

use super::leaders::Leaders;
use crate::error::{MirrorError, Step, Transient, failed, is_denied};
use crate::job::{MirrorNote, OnNote};
use crate::topic::Topic;

/// The configs of the described topics, without the topics whose configs the client may not read.
pub async fn configs_of(
    leaders: &Leaders,
) -> Result<BTreeMap<TopicName, Vec<ConfigEntry>>, MirrorError> {
    let resource = |name: &TopicName| ConfigResource::Topic(name.to_string());
    let resources: Vec<ConfigResource> = leaders.topics.keys().map(resource).collect();
    let failed = failed(Step::ReadConfigs(leaders.side));
    let mut configs = BTreeMap::new();
    if resources.is_empty() {
        return Ok(configs);
    }
    let described = leaders.admin.describe_configs(&resources, false).await;
    for (resource, entries) in described.map_err(&failed)? {
        if let ConfigResource::Topic(name) = resource
            && !entries.as_ref().is_err_and(is_denied)
        {
            let name = TopicName::new(&name).map_err(MirrorError::TopicName)?;
            configs.insert(name, entries.map_err(&failed)?);
        }
    }
    Ok(configs)
}

/// Creates the topics and partitions that the target lacks. Returns false if there are none.
pub async fn create_missing(
    leaders: &Leaders,
    topics: &[Topic],
    on_note: &OnNote,
) -> Result<bool, MirrorError> {
    let count = |topic: &Topic| i32::try_from(topic.partitions.len()).unwrap_or(i32::MAX);
    let existing = |topic: &Topic| leaders.topics.get(&topic.name).map(|it| it.partitions.len());
    let missing: Vec<&Topic> = topics.iter().filter(|topic| existing(topic).is_none()).collect();
    let too_few = topics.iter().filter(|it| existing(it).is_some_and(|n| n < it.partitions.len()));
    let totals: Vec<_> = too_few.map(|topic| (topic.name.clone(), count(topic))).collect();
    if let Some(first) = missing.first() {
        let (default, brokers) = replication(leaders, &first.name).await?;
        let new = |topic: &&Topic| {
            let factor = default.max(topic.replication_factor.min(brokers));
            NewTopic {
                partitions: Some(count(topic)),
                replication_factor: i16::try_from(factor).ok(),
                configs: portable_configs(topic, factor, on_note),
                ..NewTopic::new(topic.name.clone())
            }
        };
        // Controllers limit the partitions of one request.
        for some in missing.chunks(20) {
            create(leaders, &some.iter().map(new).collect::<Vec<_>>()).await?;
        }
    }
    if !totals.is_empty() {
        let added = leaders.admin.create_partitions(&totals, false).await;
        for (name, added) in added.map_err(failed(Step::AddPartitions))? {
            added.map_err(|error| match error.code() {
                Some(ErrorCode::InvalidPartitions) => Step::AddPartitions.retried(error),
                _ => Step::AddPartitionsTo(name).failed(error),
            })?;
        }
    }
    Ok(!missing.is_empty() || !totals.is_empty())
}

/// The default replication factor of the cluster, and the number of its brokers. `name` is a topic
/// that the client may create.
pub async fn replication(
    leaders: &Leaders,
    name: &TopicName,
) -> Result<(usize, usize), MirrorError> {
    let failed = failed(Step::DescribeTarget);
    let brokers = leaders.admin.describe_cluster().await.map_err(&failed)?.brokers.len();
    let tried = leaders.admin.create_topics(&[NewTopic::new(name.clone())], true).await;
    let default = match tried.map_err(&failed)?.pop().map(|(_, created)| created) {
        Some(Ok(created)) => usize::try_from(created.replication_factor).unwrap_or(1),
        // Fewer replicas than the default would outlast the outage of a broker.
        Some(Err(error)) if error.code() == Some(ErrorCode::InvalidReplicationFactor) => {
            return Err(Step::CreateTopic(name.clone()).retried(error));
        }
        // The real request reports other causes.
        Some(Err(_)) | None => 1,
    };
    Ok((default, brokers))
}

/// Fails if the controller has a topic that a broker did not know: its metadata may lag.
pub async fn require_absent(leaders: &Leaders, name: &TopicName) -> Result<(), MirrorError> {
    let tried = leaders.admin.create_topics(&[NewTopic::new(name.clone())], true).await;
    match tried.map_err(failed(Step::DescribeTarget))?.pop() {
        Some((_, Err(error))) if error.code() == Some(ErrorCode::TopicAlreadyExists) => {
            Err(Transient::StaleMetadata { topic: name.clone() }.into())
        }
        _ => Ok(()),
    }
}

/// Creates topics that may exist already.
pub async fn create(leaders: &Leaders, topics: &[NewTopic]) -> Result<(), MirrorError> {
    let created = leaders.admin.create_topics(topics, false).await;
    for (topic, created) in created.map_err(failed(Step::CreateTopics))? {
        let Err(error) = created else { continue };
        return Err(match error.code() {
            Some(ErrorCode::TopicAlreadyExists) => continue,
            Some(ErrorCode::InvalidReplicationFactor) => Step::CreateTopic(topic).retried(error),
            _ if error.retriable() => Step::CreateTopic(topic).retried(error),
            _ if is_denied(&error) => MirrorError::CreationDenied { topic, source: error.into() },
            _ => MirrorError::CreationRefused { topic, source: error.into() },
        });
    }
    Ok(())
}

/// The configs of the source without those that only make sense there, or that would refuse or
/// change the timestamps of the records.
fn portable_configs(
    topic: &Topic,
    replication_factor: usize,
    on_note: &OnNote,
) -> Vec<(String, String)> {
    let stays_behind = |key: &str, value: &str| match key {
        "min.insync.replicas" => value.parse().is_ok_and(|least: usize| least > replication_factor),
        "message.timestamp.type" => value != "CreateTime",
        _ => {
            ["message.timestamp.", "message.format.", "message.downconversion.", "remote."]
                .iter()
                .any(|start| key.starts_with(start))
                || key.ends_with(".throttled.replicas")
        }
    };
    let (left, mut configs): (Vec<_>, Vec<_>) =
        topic.configs.clone().into_iter().flatten().partition(|(key, it)| stays_behind(key, it));
    if !left.is_empty() {
        let configs = left.iter().map(|(key, value)| format!("{key}={value}")).collect();
        on_note(MirrorNote::ConfigsLeftOut { topic: topic.name.clone(), configs });
    }
    configs.order();
    configs
}
