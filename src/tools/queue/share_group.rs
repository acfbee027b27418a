//! Prepares a share group for a new member, and tells when the group has finished its records.

use klog_base::{ErrorCode, TopicName};
use klog_client::{Admin, ClientError, GroupType, Isolation, OffsetSpec};
use klog_survey::lookup;
use klog_survey::queues::{ISOLATION, OFFSET_RESET, QueueConfigs};

use crate::{MemberOptions, QueueError, configs};

/// The place at which a group begins a topic that is new to it.
#[derive(Clone, Copy)]
pub enum GroupStart {
    Earliest,
    Latest,
    /// The group's config decides.
    Configured,
}

pub(crate) struct ShareGroup {
    admin: Admin,
    pub(crate) id: String,
    pub(crate) topics: Vec<TopicName>,
    /// `None` if the user may not see them.
    pub(crate) configs: Option<QueueConfigs>,
}

impl ShareGroup {
    /// # Errors
    /// If the group would not deliver the records that the options ask for.
    pub(crate) async fn prepare(
        admin: Admin,
        id: &str,
        options: &MemberOptions,
    ) -> Result<ShareGroup, QueueError> {
        let start = match options.start {
            GroupStart::Earliest => Some((OffsetSpec::Earliest, "earliest")),
            GroupStart::Latest => Some((OffsetSpec::Latest, "latest")),
            GroupStart::Configured => None,
        };
        let topics = options.topics.clone();
        let described = lookup::describe(&admin, &topics).await?;
        let isolation = options.isolation.map(|it| match it {
            Isolation::ReadCommitted => "read_committed",
            Isolation::ReadUncommitted => "read_uncommitted",
        });
        match admin.describe_groups(&[id.to_owned()]).await.pop().map(|(_, found)| found) {
            Some(Ok(group)) if group.kind != GroupType::Share => {
                return Err(QueueError::OtherKind(id.to_owned()));
            }
            Some(Err(error)) if error.code() == Some(ErrorCode::GroupIdNotFound) => {
                let mut defaults = Vec::from(configs::DEFAULTS);
                defaults.retain(|(key, _)| *key != OFFSET_RESET || start.is_some());
                defaults[0].1 = isolation.unwrap_or(defaults[0].1);
                configs::set_defaults(&admin, id, &defaults).await;
            }
            _ => {}
        }
        let configs = QueueConfigs::read(&admin, id).await.ok();
        let group = ShareGroup { admin, id: id.to_owned(), topics, configs };
        if let Some(wanted) = isolation {
            group.require(ISOLATION, wanted, "all members of a share group have its isolation")?;
        }
        if let Some(configs) = &group.configs {
            configs::check_dead_letters(&group.admin, id, configs).await;
        }
        let Some((start, word)) = start else { return Ok(group) };
        let partitions = described.iter().flat_map(|topic| {
            (0..topic.partitions.len() as i32).map(|at| (topic.name.clone(), at, start))
        });
        let begun = group.admin.begin_share_topics(id, partitions.collect()).await;
        begun.map_err(|it| QueueError::refused(id, it))?;
        let known =
            group.admin.list_share_offsets(id).await.map_err(|it| QueueError::refused(id, it))?;
        let is_new = |topic: &&TopicName| known.keys().all(|(name, _)| name != *topic);
        if let Some(topic) = group.topics.iter().find(is_new) {
            let why =
                format!("the group has members, so its config decides where it begins in {topic}");
            group.require(OFFSET_RESET, word, &why)?;
        }
        Ok(group)
    }

    fn require(
        &self,
        key: &'static str,
        wanted: &'static str,
        why: &str,
    ) -> Result<(), QueueError> {
        match self.configs.as_ref().and_then(|configs| configs.value(key)) {
            Some(found) if found.eq_ignore_ascii_case(wanted) => Ok(()),
            Some(found) => Err(QueueError::OtherConfig {
                group: self.id.clone(),
                key,
                found: found.to_owned(),
                wanted,
                why: why.to_owned(),
            }),
            None => {
                tracing::warn!("cannot check that group {} has {key}={wanted}: {why}", self.id);
                Ok(())
            }
        }
    }

    pub(crate) fn has_dead_letters(&self) -> bool {
        self.configs.as_ref().and_then(QueueConfigs::dead_letter_topic).is_some()
    }

    /// Whether a dead letter has the key and the value of its record.
    pub(crate) fn copies_records(&self) -> bool {
        let key = "errors.deadletterqueue.copy.record.enable";
        let value = self.configs.as_ref().and_then(|configs| configs.value(key));
        value.is_some_and(|it| it.eq_ignore_ascii_case("true"))
    }

    /// # Errors
    /// If the group cannot store its dead letters now.
    pub(crate) async fn check_dead_letters(&self) -> Result<(), QueueError> {
        let Ok(configs) = QueueConfigs::read(&self.admin, &self.id).await else { return Ok(()) };
        let Some(fault) = configs.dead_letter_fault(&self.admin).await else { return Ok(()) };
        Err(QueueError::DeadLetters { group: self.id.clone(), fault })
    }

    /// Whether a record that is given back keeps its attempt. Apache Kafka counts one.
    pub(crate) async fn takes_records_back(&self) -> bool {
        let Ok(cluster) = self.admin.describe_cluster().await else { return false };
        for broker in cluster.brokers {
            if !matches!(self.admin.klog_version(broker.id).await, Ok(Some(_))) {
                return false;
            }
        }
        true
    }

    /// Whether the group has finished all records of the topics.
    ///
    /// # Errors
    /// If a topic was deleted, or the coordinator refuses or does not answer within `--timeout`.
    pub(crate) async fn is_done(&self) -> Result<bool, QueueError> {
        let offsets = self.admin.list_share_offsets(&self.id).await?;
        for topic in &self.topics {
            let own = Vec::from_iter(offsets.iter().filter(|((name, _), _)| name == topic));
            if own.iter().any(|(_, offset)| offset.lag != Some(0)) {
                return Ok(false);
            }
            // The group may not have begun a partition yet.
            let described = self.admin.describe_topics(std::slice::from_ref(topic)).await;
            match described.and_then(|mut all| all.pop().map(|(_, it)| it).transpose()) {
                Ok(Some(found)) if found.partitions.len() <= own.len() => {}
                Err(error @ ClientError::UnknownTopic { .. }) => return Err(error.into()),
                _ => return Ok(false),
            }
        }
        Ok(true)
    }
}
