//! Prepares a share group for a new member, and tells when the group has finished its records.

use klog_base::{ErrorCode, TopicName, quoted};
use klog_client::{Admin, ClientError, GroupType, Isolation, OffsetSpec};
use klog_survey::queues::{ISOLATION, OFFSET_RESET, QueueConfigs};

use super::args::Args;
use crate::connect::explain;
use crate::exit::{advise, usage};
use crate::values::StartPosition;
use crate::{cluster, queue};

pub struct ShareGroup {
    admin: Admin,
    pub id: String,
    pub topics: Vec<TopicName>,
    /// `None` if the user may not see them.
    pub configs: Option<QueueConfigs>,
}

impl ShareGroup {
    /// # Errors
    /// If the group would not deliver the records that the options ask for.
    pub async fn prepare(admin: Admin, id: &str, args: &Args) -> anyhow::Result<ShareGroup> {
        let start = match args.from {
            None | Some(StartPosition::Earliest) => Some((OffsetSpec::Earliest, "earliest")),
            Some(StartPosition::Latest) => Some((OffsetSpec::Latest, "latest")),
            Some(StartPosition::Stored) => None,
            Some(_) => {
                return Err(usage(
                    "with --share, -o is earliest, latest or stored; `klog groups reset` moves a group",
                ));
            }
        };
        let topics = args.topic_names()?;
        let described = cluster::describe(&admin, &topics).await?;
        let isolation = args.explicit_isolation.map(|it| match it {
            Isolation::ReadCommitted => "read_committed",
            Isolation::ReadUncommitted => "read_uncommitted",
        });
        match admin.describe_groups(&[id.to_owned()]).await.pop().map(|(_, found)| found) {
            Some(Ok(group)) if group.kind != GroupType::Share => return Err(other_kind(id)),
            Some(Err(error)) if error.code() == Some(ErrorCode::GroupIdNotFound) => {
                let mut defaults = Vec::from(queue::DEFAULTS);
                defaults.retain(|(key, _)| *key != OFFSET_RESET || start.is_some());
                defaults[0].1 = isolation.unwrap_or(defaults[0].1);
                queue::set_defaults(&admin, id, &defaults).await;
            }
            _ => {}
        }
        let configs = QueueConfigs::read(&admin, id).await.ok();
        let group = ShareGroup { admin, id: id.to_owned(), topics, configs };
        if let Some(wanted) = isolation {
            group.require(ISOLATION, wanted, "all members of a share group have its isolation")?;
        }
        if let Some(configs) = &group.configs {
            queue::check_dead_letters(&group.admin, id, configs).await;
        }
        let Some((start, word)) = start else { return Ok(group) };
        let partitions = described.iter().flat_map(|topic| {
            (0..topic.partitions.len() as i32).map(|at| (topic.name.clone(), at, start))
        });
        let begun = group.admin.begin_share_topics(id, partitions.collect()).await;
        begun.map_err(|it| refused(id, it))?;
        let known = group.admin.list_share_offsets(id).await.map_err(|it| refused(id, it))?;
        let is_new = |topic: &&TopicName| known.keys().all(|(name, _)| name != *topic);
        if let Some(topic) = group.topics.iter().find(is_new) {
            let why =
                format!("the group has members, so its config decides where it begins in {topic}");
            group.require(OFFSET_RESET, word, &why)?;
        }
        Ok(group)
    }

    fn require(&self, key: &str, wanted: &str, why: &str) -> anyhow::Result<()> {
        match self.configs.as_ref().and_then(|configs| configs.value(key)) {
            Some(found) if found.eq_ignore_ascii_case(wanted) => Ok(()),
            Some(found) => Err(advise(
                anyhow::anyhow!("group {} has {key}={found}, and {why}", self.id),
                format!("`klog groups configs {} -c {key}={wanted}` changes it", quoted(&self.id)),
            )),
            None => {
                tracing::warn!("cannot check that group {} has {key}={wanted}: {why}", self.id);
                Ok(())
            }
        }
    }

    pub fn has_dead_letters(&self) -> bool {
        self.configs.as_ref().and_then(QueueConfigs::dead_letter_topic).is_some()
    }

    /// Whether a dead letter has the key and the value of its record.
    pub fn copies_records(&self) -> bool {
        let key = "errors.deadletterqueue.copy.record.enable";
        let value = self.configs.as_ref().and_then(|configs| configs.value(key));
        value.is_some_and(|it| it.eq_ignore_ascii_case("true"))
    }

    /// # Errors
    /// If the group cannot store its dead letters now.
    pub async fn check_dead_letters(&self) -> anyhow::Result<()> {
        let Ok(configs) = QueueConfigs::read(&self.admin, &self.id).await else { return Ok(()) };
        let Some(fault) = configs.dead_letter_fault(&self.admin).await else { return Ok(()) };
        let error = anyhow::anyhow!("group {} has unfinished records, and {fault}", self.id);
        Err(advise(error, format!("`klog {}` corrects this", fault.remedy())))
    }

    /// Whether a record that is given back keeps its attempt. Apache Kafka counts one.
    pub async fn takes_records_back(&self) -> bool {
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
    pub async fn is_done(&self) -> anyhow::Result<bool> {
        let offsets = self.admin.list_share_offsets(&self.id).await.map_err(explain)?;
        for topic in &self.topics {
            let own = Vec::from_iter(offsets.iter().filter(|((name, _), _)| name == topic));
            if own.iter().any(|(_, offset)| offset.lag != Some(0)) {
                return Ok(false);
            }
            // The group may not have begun a partition yet.
            let described = self.admin.describe_topics(std::slice::from_ref(topic)).await;
            match described.and_then(|mut all| all.pop().map(|(_, it)| it).transpose()) {
                Ok(Some(found)) if found.partitions.len() <= own.len() => {}
                Err(error @ ClientError::UnknownTopic { .. }) => return Err(explain(error)),
                _ => return Ok(false),
            }
        }
        Ok(true)
    }
}

fn other_kind(group: &str) -> anyhow::Error {
    advise(
        anyhow::anyhow!("{group} is not a share group"),
        "choose another name, or leave --share out",
    )
}

pub fn refused(group: &str, error: ClientError) -> anyhow::Error {
    match error.code() {
        Some(ErrorCode::GroupIdNotFound) => other_kind(group),
        Some(ErrorCode::UnsupportedVersion) => {
            advise(error, "`klog cluster features --set share.version=2` turns share groups on")
        }
        _ => explain(error),
    }
}
