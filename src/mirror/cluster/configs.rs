//! Compares the configs of a target's topics with those of the source, and suspends compaction for
//! records without a key, which a compacted topic refuses.

use std::collections::BTreeMap;

use klog_base::TopicName;
use klog_client::{ConfigChange, ConfigEntry, ConfigOp, ConfigResource, ConfigSource};

use super::state::link_entry;
use super::topics::configs_of;
use super::writer::Writer;
use crate::error::{MirrorError, Step};
use crate::job::{MirrorJob, MirrorNote};
use crate::topic::Topic;

/// A topic with these accepts records without a key, and deletes nothing.
const KEEP_ALL: [(&str, &str); 3] =
    [("cleanup.policy", "delete"), ("retention.ms", "-1"), ("retention.bytes", "-1")];

/// The limits of a topic on the target.
#[derive(Clone, Copy)]
pub struct Limits {
    pub batch_bytes: usize,
    /// Set if older records would vanish from the target although the source keeps them.
    pub retention_ms: Option<i64>,
}

fn value<'a>(entries: &'a [ConfigEntry], key: &str) -> Option<&'a str> {
    entries.iter().find(|it| it.name == key)?.value.as_deref()
}

/// A negative limit is none.
fn is_lower(limit: &str, other: &str) -> bool {
    let number = |text: &str| text.parse::<u64>().unwrap_or(u64::MAX);
    number(limit) < number(other)
}

impl Writer {
    /// Finds the limits of the topics, and notes the differences that change what consumers see.
    pub(super) async fn read_configs(
        &mut self,
        topics: &[Topic],
        job: &MirrorJob,
    ) -> Result<(), MirrorError> {
        let all = configs_of(&self.leaders).await?;
        for topic in topics {
            let name = &topic.name;
            let Some(found) = self.leaders.topics.get(name) else { continue };
            let (original, target) = (topic.partitions.len(), found.partitions.len());
            if target > original {
                (job.on_note)(MirrorNote::MorePartitions { topic: name.clone(), original, target });
            }
            // A topic whose configs are hidden probably has those that the mirror gave it.
            let of_target =
                |key| all.get(name).map_or(topic.config(key), |entries| value(entries, key));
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
                    _ => is_lower(target, original),
                };
                if differs && !is_suspended {
                    let (topic, original, target) =
                        (name.clone(), original.to_owned(), target.to_owned());
                    (job.on_note)(MirrorNote::ConfigDiffers { topic, key, original, target });
                }
            }
            let deletes =
                of_target("cleanup.policy").is_none_or(|policy| policy.contains("delete"));
            let retention_ms =
                of_target("retention.ms").and_then(|it| it.parse().ok()).filter(|ms| {
                    // A source that deletes them too only waits for its next segment.
                    let is_alike =
                        job.reads_cluster() && topic.retention_ms().is_some_and(|own| own <= *ms);
                    *ms >= 0 && deletes && !is_alike && !job.accept_loss
                });
            let batch_bytes = of_target("max.message.bytes").and_then(|it| it.parse().ok());
            self.limits.insert(
                name.clone(),
                Limits { batch_bytes: batch_bytes.unwrap_or(usize::MAX), retention_ms },
            );
        }
        Ok(())
    }

    /// Lets a compacted topic accept records without a key, until [`Self::restore_configs`].
    pub async fn suspend_compaction(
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
    pub async fn restore_configs(&mut self) -> Result<(), MirrorError> {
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
