//! Reads the topics, committed batches and groups of a cluster.

use std::time::Duration;

use klog_base::{Millis, TopicName};
use klog_client::{Client, ConfigSource, Isolation, OffsetSpec};

use super::groups::read_groups;
use super::leaders::Leaders;
use super::topics::configs_of;
use crate::batches::committed;
use crate::error::{MirrorError, Step, failed, is_denied};
use crate::job::{MirrorNote, OnNote, Side};
use crate::topic::{CARRIED, Groups, Piece, Positions, Topic, bytes_per_partition, in_turn};

pub struct Reader {
    leaders: Leaders,
    round: usize,
}

impl Reader {
    pub fn new(client: &Client, side: Side) -> Reader {
        Reader { leaders: Leaders::new(client, side), round: 0 }
    }

    pub fn cluster_id(&self) -> String {
        self.leaders.client.cluster_id().unwrap_or_else(|| "unknown".to_owned())
    }

    pub async fn topics(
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
        let (configs, extents) = (configs_of(&self.leaders).await?, self.leaders.extents().await?);
        let mut topics = Vec::new();
        for (name, described) in &self.leaders.topics {
            let configs = configs.get(name);
            if configs.is_none() {
                on_note(MirrorNote::ConfigsDenied { topic: name.clone(), side });
            }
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
                partitions: all.map(|(_, extent)| *extent).collect(),
            });
        }
        Ok(topics)
    }

    pub async fn hides_topics(&self) -> bool {
        self.leaders.admin.sees_all_topics().await.is_ok_and(|sees_all| !sees_all)
    }

    /// The first offset at or after `time`, in the partitions that have one.
    pub async fn offsets_at(&self, time: Millis) -> Result<Positions, MirrorError> {
        self.leaders.offsets(OffsetSpec::At(time), Isolation::ReadCommitted).await
    }

    /// The offsets of all groups that the client may describe. Adds the others that it knows to `hidden`.
    pub async fn groups(&self, hidden: &mut Vec<String>) -> Result<Groups, MirrorError> {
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

    pub async fn read(
        &mut self,
        from: &Positions,
        wait: Duration,
    ) -> Result<Vec<Piece>, MirrorError> {
        self.round += 1;
        let (order, each) = (in_turn(from, self.round), bytes_per_partition(from.len()));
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
