//! Creates the topics of a target cluster, and reads the configs of topics.

use std::collections::BTreeMap;

use klog_base::{ErrorCode, Order as _, TopicName};
use klog_client::{ClientError, ConfigEntry, ConfigResource, NewTopic, Withheld};

use super::leaders::Leaders;
use crate::error::{MirrorError, Step, Transient, failed, is_denied};
use crate::job::{MirrorNote, OnNote};
use crate::topic::Topic;

/// The configs of the described topics, without the topics whose configs the cluster withholds.
pub(crate) async fn configs_of(
    leaders: &Leaders,
) -> Result<BTreeMap<TopicName, Vec<ConfigEntry>>, MirrorError> {
    let all = configs_or_reasons(leaders).await?.into_iter();
    Ok(all.filter_map(|(name, configs)| Some((name, configs.ok()?))).collect())
}

/// The configs of the described topics, or the reason why the cluster withholds them.
pub(crate) async fn configs_or_reasons(
    leaders: &Leaders,
) -> Result<BTreeMap<TopicName, Result<Vec<ConfigEntry>, Withheld>>, MirrorError> {
    let resource = |name: &TopicName| ConfigResource::Topic(name.to_string());
    let resources: Vec<ConfigResource> = leaders.topics.keys().map(resource).collect();
    let step = Step::ReadConfigs(leaders.side);
    let reason = |error: ClientError| error.withheld().ok_or_else(|| step.failed(error));
    let mut configs = BTreeMap::new();
    if resources.is_empty() {
        return Ok(configs);
    }
    let described = match leaders.admin.describe_configs(&resources, false).await {
        Ok(described) => described,
        Err(error) => {
            let reason = reason(error)?;
            return Ok(leaders.topics.keys().map(|name| (name.clone(), Err(reason))).collect());
        }
    };
    for (resource, entries) in described {
        let ConfigResource::Topic(name) = resource else { continue };
        let entries = match entries {
            Ok(entries) => Ok(entries),
            Err(error) => Err(reason(error)?),
        };
        configs.insert(TopicName::new(&name).map_err(MirrorError::TopicName)?, entries);
    }
    Ok(configs)
}

/// Creates the topics and partitions that the target lacks. Returns false if there are none.
pub(crate) async fn create_missing(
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
        let defaults = Defaults::of(leaders, &first.name).await?;
        let new = |topic: &&Topic| {
            let factor = defaults.replicas_for(topic.replication_factor);
            if defaults.replicas.is_none() && defaults.brokers > 1 {
                on_note(MirrorNote::ReplicasGuessed {
                    topic: topic.name.clone(),
                    replicas: factor,
                });
            }
            NewTopic {
                partitions: Some(count(topic)),
                replication_factor: i16::try_from(factor).ok(),
                configs: portable_configs(topic, (factor, &defaults.configs), on_note),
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
                _ => Step::AddPartitionsTo(name.clone()).failed_for(&name, error),
            })?;
        }
    }
    Ok(!missing.is_empty() || !totals.is_empty())
}

/// The settings of a new topic on the target. A user without describe-configs sees none.
pub(crate) struct Defaults {
    replicas: Option<usize>,
    pub configs: BTreeMap<String, String>,
    brokers: usize,
}

impl Defaults {
    /// `name` is a topic that the client may create.
    pub(crate) async fn of(leaders: &Leaders, name: &TopicName) -> Result<Defaults, MirrorError> {
        let failed = failed(Step::DescribeTarget);
        let brokers = leaders.admin.describe_cluster().await.map_err(&failed)?.brokers.len();
        let (replicas, configs) = match leaders.admin.new_topic_defaults(name).await {
            Ok(defaults) => defaults,
            // Fewer replicas than the default would outlast the outage of a broker.
            Err(error) if error.code() == Some(ErrorCode::InvalidReplicationFactor) => {
                return Err(Step::CreateTopic(name.clone()).retried(error));
            }
            // The real request reports other causes.
            Err(error) if !error.retriable() => (None, BTreeMap::new()),
            Err(error) => return Err(failed(error)),
        };
        Ok(Defaults { replicas, configs, brokers })
    }

    /// The `wanted` replicas as far as there are brokers, and at least the default, or else three.
    pub(crate) fn replicas_for(&self, wanted: usize) -> usize {
        self.replicas.unwrap_or(self.brokers.min(3)).max(wanted.min(self.brokers))
    }
}

/// Fails if the controller has a topic that a broker did not know: its metadata may lag.
pub(crate) async fn require_absent(leaders: &Leaders, name: &TopicName) -> Result<(), MirrorError> {
    let tried = leaders.admin.create_topics(&[NewTopic::new(name.clone())], true).await;
    match tried.map_err(failed(Step::DescribeTarget))?.pop() {
        Some((_, Err(error))) if error.code() == Some(ErrorCode::TopicAlreadyExists) => {
            Err(Transient::StaleMetadata { topic: name.clone() }.into())
        }
        _ => Ok(()),
    }
}

/// Creates topics that may exist already.
pub(crate) async fn create(leaders: &Leaders, topics: &[NewTopic]) -> Result<(), MirrorError> {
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
/// change the timestamps of the records. Adds those in which the target's `defaults` differ.
fn portable_configs(
    topic: &Topic,
    (replication_factor, defaults): (usize, &BTreeMap<String, String>),
    on_note: &OnNote,
) -> Vec<(String, String)> {
    let stays_behind = |key: &str, value: &str| match key {
        "min.insync.replicas" => value.parse().is_ok_and(|least: usize| least > replication_factor),
        "message.timestamp.after.max.ms" => !defaults.is_empty() && !defaults.contains_key(key),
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
    let any_time = [
        ("message.timestamp.type", "CreateTime"),
        ("message.timestamp.before.max.ms", "9223372036854775807"),
    ];
    let inherited = topic.inherited.iter().map(|(key, value)| (key.as_str(), value.as_str()));
    for (key, value) in inherited.chain(any_time) {
        let differs = match defaults.get(key) {
            Some(default) => default != value,
            // Brokers before 3.6 refuse the limits of timestamps.
            None => defaults.is_empty() && !key.starts_with("message.timestamp."),
        };
        if differs && configs.iter().all(|(set, _)| set != key) {
            configs.push((key.to_owned(), value.to_owned()));
        }
    }
    configs.order();
    configs
}
