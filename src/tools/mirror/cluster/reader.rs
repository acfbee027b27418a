//! Reads the topics, committed batches and groups of a cluster.

use std::sync::OnceLock;
use std::time::Duration;

use klog_base::{ErrorCode, Millis, TopicName};
use klog_client::{
    Client, ConfigResource, ConfigSource, GroupOffsets, Isolation, OffsetSpec, Withheld,
};

use super::groups::read_groups;
use super::leaders::Leaders;
use super::topics::configs_or_reasons;
use crate::batches::committed;
use crate::error::{MirrorError, Step, failed, is_denied};
use crate::job::{MirrorNote, OnNote, Side};
use crate::topic::{CARRIED, Groups, Piece, Positions, Topic, in_turn, now_ms};

pub(crate) struct Reader {
    leaders: Leaders,
    round: usize,
    /// The answer of [`Self::registry_topic`].
    registry_topic: OnceLock<Option<String>>,
}

impl Reader {
    pub(crate) fn new(client: &Client, side: Side) -> Reader {
        Reader { leaders: Leaders::new(client, side), round: 0, registry_topic: OnceLock::new() }
    }

    pub(crate) fn cluster_id(&self) -> String {
        self.leaders.client.cluster_id().unwrap_or_else(|| "unknown".to_owned())
    }

    pub(crate) async fn topics(
        &mut self,
        is_selected: &(dyn Fn(&str) -> bool + Sync),
        on_note: &OnNote,
    ) -> Result<Vec<Topic>, MirrorError> {
        let side = self.leaders.side;
        let listed = self.leaders.admin.list_topics().await;
        let listed = listed.map_err(failed(Step::ListTopics(side)))?;
        let wanted = listed.into_iter().filter(|topic| !topic.internal && is_selected(&topic.name));
        let names: Vec<TopicName> = wanted.map(|topic| topic.name).collect();
        self.leaders.refresh(&names).await?;
        let configs = configs_or_reasons(&self.leaders).await?;
        let extents = self.leaders.extents().await?;
        let mut topics = Vec::new();
        for (name, described) in &self.leaders.topics {
            let topic = name.clone();
            match configs.get(name) {
                Some(Ok(_)) => {}
                Some(Err(Withheld::Absent)) => on_note(MirrorNote::ConfigsAbsent { topic, side }),
                Some(Err(Withheld::Denied)) | None => {
                    on_note(MirrorNote::ConfigsDenied { topic, side });
                }
            }
            let configs = configs.get(name).and_then(|it| it.as_ref().ok());
            let mut entries = configs.into_iter().flatten();
            let policy = entries.find(|it| it.name == "cleanup.policy");
            let policy = policy.and_then(|entry| entry.value.as_deref());
            // A topic that is compacted by the default of its brokers has to stay compacted.
            let is_copied = |entry: &&klog_client::ConfigEntry| {
                entry.source == ConfigSource::Topic
                    || (entry.name == "cleanup.policy" && policy != Some("delete"))
            };
            let own = configs.map(|entries| {
                let own = entries.iter().filter(is_copied);
                own.filter_map(|entry| Some((entry.name.clone(), entry.value.clone()?))).collect()
            });
            let inherited = configs.into_iter().flatten();
            let inherited = inherited.filter(|it| CARRIED.contains(&&*it.name) && !is_copied(it));
            let inherited =
                inherited.filter_map(|it| Some((it.name.clone(), it.value.clone()?))).collect();
            let all = extents.range((name.clone(), 0)..=(name.clone(), i32::MAX));
            topics.push(Topic {
                name: name.clone(),
                id: described.id,
                replication_factor: described.partitions.first().map_or(1, |it| it.replicas.len()),
                configs: own,
                inherited,
                may_be_compacted: policy.is_none_or(|policy| policy.contains("compact")),
                holds_schemas: false,
                groups_ms: Some(now_ms()),
                partitions: all.map(|(_, extent)| *extent).collect(),
            });
        }
        Ok(topics)
    }

    /// `None` if the brokers are not klog's, or hide their configs.
    pub(crate) async fn registry_topic(&self) -> Result<Option<String>, MirrorError> {
        if let Some(known) = self.registry_topic.get() {
            return Ok(known.clone());
        }
        let admin = &self.leaders.admin;
        let asked = async {
            let brokers = admin.describe_cluster().await?.brokers;
            let one = brokers.first().map(|it| ConfigResource::Broker(Some(it.id)));
            admin.describe_configs(one.as_slice(), false).await?.pop().map(|it| it.1).transpose()
        };
        let entries = match asked.await {
            Err(error) if error.retriable() => {
                return Err(Step::ReadConfigs(self.leaders.side).retried(error));
            }
            entries => entries.ok().flatten().unwrap_or_default(),
        };
        let named = entries.into_iter().find(|it| it.name == "klog.schema.registry.topic");
        Ok(self.registry_topic.get_or_init(|| named?.value).clone())
    }

    /// `None` if the client may not describe the group.
    pub(crate) async fn offsets_of(
        &self,
        id: &str,
        is_share: bool,
    ) -> Result<Option<GroupOffsets>, MirrorError> {
        let read = read_groups(&self.leaders.admin, vec![(id.to_owned(), is_share)]).await.pop();
        match read.map(|(_, group)| group).transpose() {
            Ok(group) => Ok(group.map(|it| it.offsets)),
            Err(error) if is_denied(&error) => Ok(None),
            Err(error) if error.code() == Some(ErrorCode::GroupIdNotFound) => {
                Ok(Some(GroupOffsets::new()))
            }
            Err(error) => Err(Step::ReadGroups(self.leaders.side).failed(error)),
        }
    }

    pub(crate) async fn hides_topics(&self) -> bool {
        self.leaders.admin.sees_all_topics().await.is_ok_and(|sees_all| !sees_all)
    }

    /// Whether the user lacks the permission for all groups, which the name `*` stands for.
    pub(crate) async fn hides_groups(&self) -> bool {
        self.offsets_of("*", false).await.is_ok_and(|offsets| offsets.is_none())
    }

    /// The first offset at or after `time`, in the partitions that have one.
    pub(crate) async fn offsets_at(&self, time: Millis) -> Result<Positions, MirrorError> {
        self.leaders.offsets(OffsetSpec::At(time), Isolation::ReadCommitted).await
    }

    /// The offsets of all groups that the client may describe. Adds the others that it knows to `hidden`.
    pub(crate) async fn groups(&self, hidden: &mut Vec<String>) -> Result<Groups, MirrorError> {
        let failed = failed(Step::ReadGroups(self.leaders.side));
        let listed = self.leaders.admin.list_groups(&[], &[]).await.map_err(&failed)?;
        let kinds = listed.into_iter().map(|it| (it.group, it.protocol_type == "share"));
        let mut groups = Groups::new();
        for (id, group) in read_groups(&self.leaders.admin, kinds.collect()).await {
            match group {
                Err(error) if is_denied(&error) => hidden.push(id),
                group => drop(groups.insert(id, group.map_err(&failed)?)),
            }
        }
        Ok(groups)
    }

    pub(crate) async fn read(
        &mut self,
        from: &Positions,
        each: usize,
        wait: Duration,
    ) -> Result<Vec<Piece>, MirrorError> {
        self.round += 1;
        let order = in_turn(from, self.round);
        let mut pieces = Vec::new();
        for fetched in self.leaders.fetch(order, each, Isolation::ReadCommitted, wait).await? {
            let partition = fetched.partition;
            let Some(position) = from.get(&partition).copied() else { continue };
            let (batches, next) =
                committed(fetched.bytes, position, fetched.aborted).map_err(|source| {
                    MirrorError::Unreadable {
                        partition: partition.clone(),
                        side: self.leaders.side,
                        source,
                    }
                })?;
            if next > position {
                pieces.push(Piece { partition, batches, next });
            }
        }
        Ok(pieces)
    }
}
