//! Kafka's records of Streams groups in `__consumer_offsets`. A null value is a tombstone.

use std::collections::BTreeSet;

use bytes::Bytes;
use bytestring::ByteString;

use super::member::{
    CurrentTasks, Endpoint, MemberState, StreamsMemberMetadata, Task, Tasks, by_subtopology,
    tasks_of,
};
use super::schemas::target::{self, StreamsGroupTargetAssignmentMemberValue as TargetValue};
use super::schemas::{
    self, CURRENT, GROUP, MEMBER, StreamsGroupCurrentMemberAssignmentValue as CurrentValue,
    StreamsGroupMemberMetadataKey as MemberKey, StreamsGroupMemberMetadataValue as MemberValue,
    StreamsGroupMetadataKey as GroupKey, StreamsGroupMetadataValue as GroupValue,
    StreamsGroupTargetAssignmentMetadataValue as TargetEpochValue,
    StreamsGroupTopologyValue as TopologyValue, TARGET, TARGET_EPOCH, TOPOLOGY,
};
use super::topology::{CopartitionGroup, InternalTopic, Subtopology, Topology};
use crate::consumer::{body, both};
use crate::records::RecordError;
use klog_base::Order as _;
use klog_wire::{EncodeError, Fields};

/// The group's epoch, and the inputs of the assignment in that epoch.
#[derive(Clone, PartialEq, Debug, Default)]
pub struct GroupEpoch {
    pub epoch: i32,
    /// A hash of the topology's topics.
    pub hash: i64,
    /// The topology's epoch, if all its topics exist and fit together.
    pub ready_topology_epoch: Option<i32>,
    /// The settings of the assignor, sorted by name.
    pub configs: Vec<(ByteString, ByteString)>,
    /// The topology epochs whose descriptions a plug-in of Kafka has stored and has refused
    /// (KIP-1331). klog only preserves them.
    pub description_epochs: Option<(i32, i32)>,
}

/// A record of a Streams group; `None` is a tombstone.
#[derive(Clone, PartialEq, Debug)]
pub enum StreamsGroupRecord {
    Group(Option<GroupEpoch>),
    Topology(Option<Topology>),
    Member(ByteString, Option<StreamsMemberMetadata>),
    /// The epoch of the targets, and the time at which they were computed.
    TargetEpoch(Option<(i32, i64)>),
    /// The tasks that a member should end up with.
    Target(ByteString, Option<Tasks>),
    /// The tasks that a member has.
    Current(ByteString, Option<CurrentTasks>),
}

impl StreamsGroupRecord {
    /// Whether Streams groups have records of this kind.
    pub(crate) fn has_kind(kind: i16) -> bool {
        kind == GROUP || (MEMBER..=TOPOLOGY).contains(&kind)
    }

    /// Reads a record of a kind that [`StreamsGroupRecord::has_kind`] accepts, with its group's id.
    /// The keys of all kinds have one of two layouts.
    pub(crate) fn decode(
        kind: i16,
        key: Bytes,
        value: Option<Bytes>,
    ) -> Result<(ByteString, StreamsGroupRecord), RecordError> {
        fn read<V: Fields, T: From<V>>(value: Option<Bytes>) -> Result<Option<T>, RecordError> {
            Ok(value.map(body::<V>).transpose()?.map(T::from))
        }
        if matches!(kind, MEMBER | TARGET | CURRENT) {
            let MemberKey { group_id, member_id: id, .. } = MemberKey::decode_body(0, false, key)?;
            let record = match kind {
                MEMBER => StreamsGroupRecord::Member(id, read::<MemberValue, _>(value)?),
                TARGET => StreamsGroupRecord::Target(id, read::<TargetValue, _>(value)?),
                _ => StreamsGroupRecord::Current(id, read::<CurrentValue, _>(value)?),
            };
            return Ok((group_id, record));
        }
        let record = match kind {
            GROUP => StreamsGroupRecord::Group(read::<GroupValue, _>(value)?),
            TOPOLOGY => StreamsGroupRecord::Topology(read::<TopologyValue, _>(value)?),
            _ => {
                let value = value.map(body::<TargetEpochValue>).transpose()?;
                let value = value.map(|it| (it.assignment_epoch, it.assignment_timestamp));
                StreamsGroupRecord::TargetEpoch(value)
            }
        };
        Ok((GroupKey::decode_body(0, false, key)?.group_id, record))
    }

    /// Returns key and value.
    pub(crate) fn encode(&self, group: &ByteString) -> Result<(Bytes, Option<Bytes>), EncodeError> {
        let key = GroupKey { group_id: group.clone(), ..Default::default() };
        let key_of = |id: &ByteString| MemberKey {
            group_id: group.clone(),
            member_id: id.clone(),
            ..Default::default()
        };
        match self {
            Self::Group(it) => both(GROUP, &key, it.as_ref().map(GroupEpoch::to_value)),
            Self::Topology(it) => both(TOPOLOGY, &key, it.as_ref().map(Topology::to_value)),
            Self::TargetEpoch(it) => {
                let value = it.map(|(assignment_epoch, assignment_timestamp)| TargetEpochValue {
                    assignment_epoch,
                    assignment_timestamp,
                    ..Default::default()
                });
                both(TARGET_EPOCH, &key, value)
            }
            Self::Member(id, it) => {
                both(MEMBER, &key_of(id), it.as_ref().map(StreamsMemberMetadata::to_value))
            }
            Self::Target(id, it) => both(TARGET, &key_of(id), it.as_ref().map(Tasks::to_value)),
            Self::Current(id, it) => {
                both(CURRENT, &key_of(id), it.as_ref().map(CurrentTasks::to_value))
            }
        }
    }

    /// The tombstone with this record's key.
    pub(crate) fn to_tombstone(&self) -> StreamsGroupRecord {
        match self {
            Self::Group(_) => Self::Group(None),
            Self::Topology(_) => Self::Topology(None),
            Self::TargetEpoch(_) => Self::TargetEpoch(None),
            Self::Member(id, _) => Self::Member(id.clone(), None),
            Self::Target(id, _) => Self::Target(id.clone(), None),
            Self::Current(id, _) => Self::Current(id.clone(), None),
        }
    }
}

impl GroupEpoch {
    fn to_value(&self) -> GroupValue {
        let configs = self
            .configs
            .iter()
            .cloned()
            .map(|(key, value)| schemas::LastAssignmentConfig { key, value, ..Default::default() });
        let (stored, failed) = self.description_epochs.unwrap_or((-1, -1));
        GroupValue {
            epoch: self.epoch,
            metadata_hash: self.hash,
            validated_topology_epoch: self.ready_topology_epoch.unwrap_or(-1),
            last_assignment_configs: Some(configs.collect()),
            stored_description_topology_epoch: stored,
            failed_description_topology_epoch: failed,
            ..Default::default()
        }
    }
}

impl From<GroupValue> for GroupEpoch {
    fn from(value: GroupValue) -> GroupEpoch {
        let configs = value.last_assignment_configs.into_iter().flatten();
        let mut configs: Vec<_> = configs.map(|it| (it.key, it.value)).collect();
        configs.order();
        let descriptions =
            (value.stored_description_topology_epoch, value.failed_description_topology_epoch);
        GroupEpoch {
            epoch: value.epoch,
            hash: value.metadata_hash,
            ready_topology_epoch: Some(value.validated_topology_epoch).filter(|it| *it != -1),
            configs,
            description_epochs: Some(descriptions).filter(|it| *it != (-1, -1)),
        }
    }
}

impl Topology {
    fn to_value(&self) -> TopologyValue {
        let topic = |topic: &InternalTopic| schemas::TopicInfo {
            name: topic.name.clone(),
            partitions: topic.partitions,
            replication_factor: topic.replication_factor,
            topic_configs: (topic.configs.iter().cloned())
                .map(|(key, value)| schemas::TopicConfig { key, value, ..Default::default() })
                .collect(),
            ..Default::default()
        };
        let group = |group: &CopartitionGroup| schemas::CopartitionGroup {
            source_topics: group.sources.clone(),
            repartition_source_topics: group.repartition_sources.clone(),
            ..Default::default()
        };
        let subtopologies = self.subtopologies.iter().map(|it| schemas::Subtopology {
            subtopology_id: it.id.clone(),
            source_topics: it.sources.clone(),
            state_changelog_topics: it.changelogs.iter().map(topic).collect(),
            repartition_sink_topics: it.repartition_sinks.clone(),
            repartition_source_topics: it.repartition_sources.iter().map(topic).collect(),
            copartition_groups: it.copartition_groups.iter().map(group).collect(),
            ..Default::default()
        });
        TopologyValue {
            epoch: self.epoch,
            subtopologies: subtopologies.collect(),
            ..Default::default()
        }
    }
}

impl From<TopologyValue> for Topology {
    fn from(value: TopologyValue) -> Topology {
        let topic = |topic: schemas::TopicInfo| InternalTopic {
            name: topic.name,
            partitions: topic.partitions,
            replication_factor: topic.replication_factor,
            configs: topic.topic_configs.into_iter().map(|it| (it.key, it.value)).collect(),
        };
        let group = |group: schemas::CopartitionGroup| CopartitionGroup {
            sources: group.source_topics,
            repartition_sources: group.repartition_source_topics,
        };
        let subtopologies = value.subtopologies.into_iter().map(|it| Subtopology {
            id: it.subtopology_id,
            sources: it.source_topics,
            repartition_sources: it.repartition_source_topics.into_iter().map(topic).collect(),
            repartition_sinks: it.repartition_sink_topics,
            changelogs: it.state_changelog_topics.into_iter().map(topic).collect(),
            copartition_groups: it.copartition_groups.into_iter().map(group).collect(),
        });
        Topology::new(value.epoch, subtopologies.collect())
    }
}

impl StreamsMemberMetadata {
    fn to_value(&self) -> MemberValue {
        let StreamsMemberMetadata {
            instance_id,
            rack_id,
            client_id,
            host,
            process_id,
            endpoint,
            tags,
            ..
        } = self.clone();
        let endpoint = endpoint.map(|Endpoint { host, port }| schemas::Endpoint {
            host,
            port,
            ..Default::default()
        });
        let tag = |(key, value)| schemas::KeyValue { key, value, ..Default::default() };
        MemberValue {
            instance_id,
            rack_id,
            client_id,
            client_host: host,
            rebalance_timeout_ms: self.rebalance_timeout_ms,
            topology_epoch: self.topology_epoch,
            process_id,
            user_endpoint: endpoint,
            client_tags: tags.into_iter().map(tag).collect(),
            ..Default::default()
        }
    }
}

impl From<MemberValue> for StreamsMemberMetadata {
    fn from(value: MemberValue) -> StreamsMemberMetadata {
        StreamsMemberMetadata {
            instance_id: value.instance_id,
            rack_id: value.rack_id,
            client_id: value.client_id,
            host: value.client_host,
            rebalance_timeout_ms: value.rebalance_timeout_ms,
            topology_epoch: value.topology_epoch,
            process_id: value.process_id,
            endpoint: value.user_endpoint.map(|it| Endpoint { host: it.host, port: it.port }),
            tags: value.client_tags.into_iter().map(|tag| (tag.key, tag.value)).collect(),
        }
    }
}

impl Tasks {
    fn to_value(&self) -> TargetValue {
        let list = |(subtopology_id, partitions)| target::TaskIds {
            subtopology_id,
            partitions,
            ..Default::default()
        };
        TargetValue {
            active_tasks: by_subtopology(&self.active).map(list).collect(),
            standby_tasks: by_subtopology(&self.standby).map(list).collect(),
            ..Default::default()
        }
    }
}

impl From<TargetValue> for Tasks {
    fn from(value: TargetValue) -> Tasks {
        let list = |it: target::TaskIds| (it.subtopology_id, it.partitions);
        Tasks {
            active: tasks_of(value.active_tasks.into_iter().map(list)),
            standby: tasks_of(value.standby_tasks.into_iter().chain(value.warmup_tasks).map(list)),
        }
    }
}

impl CurrentTasks {
    fn to_value(&self) -> CurrentValue {
        let lists = |tasks: &BTreeSet<Task>, active: bool| {
            let list = |(subtopology_id, partitions): (ByteString, Vec<i32>)| {
                let since = |at: &i32| self.active_since.get(&(subtopology_id.clone(), *at));
                let since = partitions.iter().map(|at| since(at).copied().unwrap_or(self.epoch));
                let assignment_epochs = Some(since.filter(|_| active).collect());
                schemas::TaskIds {
                    subtopology_id,
                    partitions,
                    assignment_epochs,
                    ..Default::default()
                }
            };
            by_subtopology(tasks).map(list).collect()
        };
        CurrentValue {
            member_epoch: self.epoch,
            previous_member_epoch: self.previous_epoch,
            state: self.state.to_wire(),
            active_tasks: lists(&self.assigned.active, true),
            standby_tasks: lists(&self.assigned.standby, false),
            active_tasks_pending_revocation: lists(&self.revoking.active, true),
            standby_tasks_pending_revocation: lists(&self.revoking.standby, false),
            ..Default::default()
        }
    }
}

impl From<CurrentValue> for CurrentTasks {
    fn from(value: CurrentValue) -> CurrentTasks {
        let epoch = value.member_epoch;
        let active = value.active_tasks.iter().chain(&value.active_tasks_pending_revocation);
        let active_since = active.flat_map(|list| {
            // Kafka 4.1 does not store these epochs. The member's own epoch takes their place.
            let since = list.assignment_epochs.iter().flatten().copied();
            let tasks = list.partitions.iter().map(|at| (list.subtopology_id.clone(), *at));
            tasks.zip(since.chain(std::iter::repeat(epoch)))
        });
        let active_since = active_since.collect();
        let list = |it: schemas::TaskIds| (it.subtopology_id, it.partitions);
        let tasks = |active: Vec<_>, standby: Vec<_>, warmup: Vec<_>| Tasks {
            active: tasks_of(active.into_iter().map(list)),
            standby: tasks_of(standby.into_iter().chain(warmup).map(list)),
        };
        CurrentTasks {
            epoch,
            previous_epoch: value.previous_member_epoch,
            state: MemberState::from_wire(value.state),
            assigned: tasks(value.active_tasks, value.standby_tasks, value.warmup_tasks),
            revoking: tasks(
                value.active_tasks_pending_revocation,
                value.standby_tasks_pending_revocation,
                value.warmup_tasks_pending_revocation,
            ),
            active_since,
        }
    }
}
