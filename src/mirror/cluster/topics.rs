//! Creates the topics of a target cluster, and reads the configs of topics.

use std::collections::BTreeMap;

use klog_base::{ErrorCode, TopicName};
use klog_client::{ConfigEntry, ConfigResource, NewTopic};

use super::super::failure::{failed, is_denied, note_once, transient};
use super::super::topic::Topic;
use super::leaders::Leaders;
use crate::exit::advise;

/// The configs of the described topics, without the topics whose configs the client may not read.
pub async fn configs_of(
    leaders: &Leaders,
) -> anyhow::Result<BTreeMap<TopicName, Vec<ConfigEntry>>> {
    let resource = |name: &TopicName| ConfigResource::Topic(name.to_string());
    let resources: Vec<ConfigResource> = leaders.topics.keys().map(resource).collect();
    let what = || format!("cannot read the configs of the {}", leaders.role);
    let mut configs = BTreeMap::new();
    if resources.is_empty() {
        return Ok(configs);
    }
    let described = leaders.admin.describe_configs(&resources, false).await;
    for (resource, entries) in described.map_err(failed(what()))? {
        if let ConfigResource::Topic(name) = resource
            && !entries.as_ref().is_err_and(is_denied)
        {
            configs.insert(TopicName::new(&name)?, entries.map_err(failed(what()))?);
        }
    }
    Ok(configs)
}

/// Creates the topics and partitions that the target lacks. Returns false if there are none.
pub async fn create_missing(leaders: &Leaders, topics: &[Topic]) -> anyhow::Result<bool> {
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
                configs: portable_configs(topic, factor),
                ..NewTopic::new(topic.name.clone())
            }
        };
        // Controllers limit the partitions of one request.
        for some in missing.chunks(20) {
            create(leaders, &some.iter().map(new).collect::<Vec<_>>()).await?;
        }
    }
    if !totals.is_empty() {
        let what = "cannot add partitions on the target";
        let added = leaders.admin.create_partitions(&totals, false).await;
        for (name, added) in added.map_err(failed(what))? {
            added.map_err(|error| match error.code() {
                Some(ErrorCode::InvalidPartitions) => transient(format!("{what}: {error}")),
                _ => failed(format!("cannot add partitions to topic {name} on the target"))(error),
            })?;
        }
    }
    Ok(!missing.is_empty() || !totals.is_empty())
}

/// The default replication factor of the cluster, and the number of its brokers. `name` is a topic
/// that the client may create.
pub async fn replication(leaders: &Leaders, name: &TopicName) -> anyhow::Result<(usize, usize)> {
    let what = "cannot describe the target";
    let brokers = leaders.admin.describe_cluster().await.map_err(failed(what))?.brokers.len();
    let tried = leaders.admin.create_topics(&[NewTopic::new(name.clone())], true).await;
    let default = match tried.map_err(failed(what))?.pop().map(|(_, created)| created) {
        Some(Ok(created)) => usize::try_from(created.replication_factor).unwrap_or(1),
        // Fewer replicas than the default would outlast the outage of a broker.
        Some(Err(error)) if error.code() == Some(ErrorCode::InvalidReplicationFactor) => {
            return Err(transient(format!("cannot create topic {name} on the target: {error}")));
        }
        // The real request reports other causes.
        Some(Err(_)) | None => 1,
    };
    Ok((default, brokers))
}

/// Fails if the controller has a topic that a broker did not know: its metadata may lag.
pub async fn require_absent(leaders: &Leaders, name: &TopicName) -> anyhow::Result<()> {
    let tried = leaders.admin.create_topics(&[NewTopic::new(name.clone())], true).await;
    match tried.map_err(failed("cannot describe the target"))?.pop() {
        Some((_, Err(error))) if error.code() == Some(ErrorCode::TopicAlreadyExists) => {
            Err(transient(format!("a broker of the target does not know topic {name} yet")))
        }
        _ => Ok(()),
    }
}

/// Creates topics that may exist already.
pub async fn create(leaders: &Leaders, topics: &[NewTopic]) -> anyhow::Result<()> {
    let created = leaders.admin.create_topics(topics, false).await;
    for (name, created) in created.map_err(failed("cannot create topics on the target"))? {
        let Err(error) = created else { continue };
        let what = format!("cannot create topic {name} on the target");
        return Err(match error.code() {
            Some(ErrorCode::TopicAlreadyExists) => continue,
            Some(ErrorCode::InvalidReplicationFactor) => transient(format!("{what}: {error}")),
            _ if error.retriable() => failed(what)(error),
            _ if is_denied(&error) => advise(
                anyhow::Error::from(error).context(what),
                format!(
                    "`klog acls create --allow User:NAME --do create --on topic:{name}` allows this"
                ),
            ),
            _ => advise(
                anyhow::Error::from(error).context(what),
                "create the topic on the target yourself; the mirror fills an empty topic",
            ),
        });
    }
    Ok(())
}

/// The configs of the source without those that only make sense there, or that would refuse or
/// change the timestamps of the records.
fn portable_configs(topic: &Topic, replication_factor: usize) -> Vec<(String, String)> {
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
        let left: Vec<String> = left.iter().map(|(key, value)| format!("{key}={value}")).collect();
        note_once(format!("topic {} is created without {}", topic.name, left.join(", ")));
    }
    configs.sort();
    configs
}
