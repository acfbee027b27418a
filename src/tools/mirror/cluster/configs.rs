//! Compares the configs of a target's topics with those of the source, and suspends compaction for
//! records without a key, which a compacted topic refuses.

use std::collections::{BTreeMap, BTreeSet};

use klog_base::TopicName;
use klog_client::{ConfigChange, ConfigEntry, ConfigOp, ConfigResource, ConfigSource};
use klog_record::Batch;

use super::state::link_entry;
use super::topics::{Defaults, configs_of};
use super::writer::Writer;
use crate::error::{MirrorError, Step};
use crate::job::{MirrorJob, MirrorNote};
use crate::topic::{Topic, now_ms};

/// A topic with these accepts records without a key, and deletes nothing.
const KEEP_ALL: [(&str, &str); 3] =
    [("cleanup.policy", "delete"), ("retention.ms", "-1"), ("retention.bytes", "-1")];

/// Kafka's default.
const DEFAULT_RETENTION_MS: i64 = 7 * 86_400_000;

/// The limits of a topic on the target.
#[derive(Clone, Copy)]
pub(crate) struct Limits {
    pub batch_bytes: usize,
    /// Set if older records would vanish from the target although the source keeps them.
    pub retention_ms: Option<i64>,
    /// The same for the size of a partition.
    pub retention_bytes: Option<u64>,
    /// Whether the target hides the configs of a topic that this run has not created.
    is_unknown: bool,
}

impl Limits {
    /// `of_target` returns a config of the topic on the target.
    pub(super) fn new<'a>(
        topic: &Topic,
        job: &MirrorJob,
        of_target: &dyn Fn(&str) -> Option<&'a str>,
        is_unknown: bool,
    ) -> Limits {
        let limit = |key| {
            let limit = of_target(key).filter(|_| deletes(of_target) && !job.accept_loss)?;
            // A source that deletes them too only waits for its next segment.
            let is_alike = job.reads_cluster()
                && topic.has_policy("delete")
                && topic.config(key).is_some_and(|own| !is_lower(limit, own));
            limit.parse::<i64>().ok().filter(|limit| *limit >= 0 && !is_alike)
        };
        let batch_bytes = of_target("max.message.bytes").and_then(|it| it.parse().ok());
        Limits {
            batch_bytes: batch_bytes.unwrap_or(usize::MAX),
            retention_ms: limit("retention.ms"),
            retention_bytes: limit("retention.bytes").map(i64::unsigned_abs),
            is_unknown: is_unknown && !job.accept_loss,
        }
    }

    pub(crate) fn check_age(
        &self,
        topic: &TopicName,
        batches: &[Batch],
    ) -> Result<(), MirrorError> {
        let assumed = self.is_unknown.then_some(DEFAULT_RETENTION_MS);
        let Some(retention_ms) = self.retention_ms.or(assumed) else { return Ok(()) };
        let expired = 0..now_ms().saturating_sub(retention_ms);
        match batches.iter().any(|batch| expired.contains(&batch.header().max_timestamp)) {
            true if self.is_unknown => Err(MirrorError::MayExpire { topic: topic.clone() }),
            true => Err(MirrorError::WouldExpire { topic: topic.clone(), retention_ms }),
            false => Ok(()),
        }
    }
}

pub(super) fn value<'a>(entries: &'a [ConfigEntry], key: &str) -> Option<&'a str> {
    entries.iter().find(|it| it.name == key)?.value.as_deref()
}

/// Whether retention applies to a topic with these configs.
fn deletes<'a>(config: &dyn Fn(&str) -> Option<&'a str>) -> bool {
    config("cleanup.policy").is_none_or(|policy| policy.contains("delete"))
}

/// A negative limit is none.
fn is_lower(limit: &str, other: &str) -> bool {
    let number = |text: &str| text.parse::<u64>().unwrap_or(u64::MAX);
    number(limit) < number(other)
}

impl Writer {
    pub(crate) fn limits(&self, topic: &TopicName) -> Option<Limits> {
        self.limits.get(topic).copied()
    }

    /// Finds the limits of the topics, and notes the differences that change what consumers see.
    pub(super) async fn read_configs(
        &mut self,
        topics: &[Topic],
        existing: &BTreeSet<TopicName>,
        job: &MirrorJob,
    ) -> Result<(), MirrorError> {
        let all = configs_of(&self.leaders).await?;
        // A dry run has not created its topics.
        let mut defaults = BTreeMap::new();
        let is_missing = |topic: &&Topic| !self.leaders.topics.contains_key(&topic.name);
        if let Some(topic) = topics.iter().filter(is_missing).find(|it| it.inherited.is_empty()) {
            defaults = Defaults::of(&self.leaders, &topic.name).await?.configs;
        }
        for topic in topics {
            let name = &topic.name;
            let target = self.leaders.topics.get(name).map_or(0, |it| it.partitions.len());
            let original = topic.partitions.len();
            if target > original {
                (job.on_note)(MirrorNote::MorePartitions { topic: name.clone(), original, target });
            }
            // A topic whose configs are hidden probably has those that the mirror gave it.
            let of_target = |key: &str| match all.get(name) {
                Some(entries) => value(entries, key),
                None => topic.config(key).or(defaults.get(key).map(String::as_str)),
            };
            if all.contains_key(name)
                && of_target("message.timestamp.type") == Some("LogAppendTime")
            {
                return Err(MirrorError::LogAppendTime { topic: name.clone() });
            }
            let is_suspended = self.links.get(name).is_some_and(|it| !it.replaced.is_empty());
            for key in ["cleanup.policy", "retention.ms", "retention.bytes"] {
                let Some((original, target)) = topic.config(key).zip(of_target(key)) else {
                    continue;
                };
                let differs = match key {
                    "cleanup.policy" => ["compact", "delete"]
                        .iter()
                        .any(|it| original.contains(it) != target.contains(it)),
                    _ => deletes(&of_target) && is_lower(target, original),
                };
                if differs && !is_suspended {
                    let (topic, original, target) =
                        (name.clone(), original.to_owned(), target.to_owned());
                    (job.on_note)(MirrorNote::ConfigDiffers { topic, key, original, target });
                }
            }
            let is_foreign =
                self.limits.get(name).map_or(existing.contains(name), |it| it.is_unknown);
            let is_unknown = is_foreign && !all.contains_key(name);
            self.limits.insert(name.clone(), Limits::new(topic, job, &of_target, is_unknown));
        }
        Ok(())
    }

    /// Lets a compacted topic accept records without a key, until [`Self::restore_configs`].
    pub(crate) async fn suspend_compaction(
        &mut self,
        name: &TopicName,
        job: &MirrorJob,
    ) -> Result<(), MirrorError> {
        let entries = configs_of(&self.leaders).await?.remove(name).unwrap_or_default();
        let is_compacted =
            value(&entries, "cleanup.policy").is_some_and(|it| it.contains("compact"));
        let Some(mut link) = self.links.get(name).cloned().filter(|_| is_compacted) else {
            return Ok(());
        };
        let keep_all = KEEP_ALL.map(|(key, value)| (key.to_owned(), Some(value.to_owned()))).into();
        self.set_configs(name, &keep_all, true).await?;
        let own = |key: &str| {
            entries.iter().find(|it| it.name == key && it.source == ConfigSource::Topic)
        };
        link.replaced = KEEP_ALL
            .map(|(key, _)| (key.to_owned(), own(key).and_then(|it| it.value.clone())))
            .into();
        self.state.store(vec![link_entry(name, &link)]).await?;
        self.links.insert(name.clone(), link);
        (job.on_note)(MirrorNote::CompactionSuspended { topic: name.clone() });
        self.set_configs(name, &keep_all, false).await
    }

    /// Restores the configs that this run, or an interrupted one, has replaced.
    pub(crate) async fn restore_configs(&mut self) -> Result<(), MirrorError> {
        let suspended = self.links.iter().filter(|(_, link)| !link.replaced.is_empty());
        for (name, mut link) in
            Vec::from_iter(suspended.map(|(name, link)| (name.clone(), link.clone())))
        {
            let (replaced, found) = (
                std::mem::take(&mut link.replaced),
                self.leaders.describe(std::slice::from_ref(&name)).await?,
            );
            if found.get(&name).is_some_and(|topic| topic.id.to_string() == link.target_id) {
                self.set_configs(&name, &replaced, false).await?;
            }
            self.state.store(vec![link_entry(&name, &link)]).await?;
            self.links.insert(name, link);
        }
        Ok(())
    }

    async fn set_configs(
        &self,
        name: &TopicName,
        values: &BTreeMap<String, Option<String>>,
        validate_only: bool,
    ) -> Result<(), MirrorError> {
        let changes = values.iter().map(|(key, value)| {
            let op = if value.is_some() { ConfigOp::Set } else { ConfigOp::Delete };
            ConfigChange { name: key.clone(), op, value: value.clone() }
        });
        let changes = [(ConfigResource::Topic(name.to_string()), changes.collect())];
        let altered = self.leaders.admin.alter_configs(&changes, validate_only).await;
        let altered = altered.and_then(|all| all.into_iter().try_for_each(|(_, done)| done));
        altered.map_err(|error| Step::ChangePolicy(name.clone()).failed_for(name, error))
    }
}
