//! Descriptions of a Streams group: for StreamsGroupDescribe, ListGroups and interactive queries.

use std::collections::{BTreeMap, BTreeSet};

use bytestring::ByteString;

use super::member::{Endpoint, MemberState, StreamsMemberMetadata, Task, TaskOffsets, Tasks};
use super::topology::Topology;
use super::{StreamsGroup, StreamsMember};

/// Partition numbers by topic.
type Partitions = BTreeMap<ByteString, BTreeSet<i32>>;

/// The input partitions of the tasks of all members that share an endpoint.
#[derive(Clone, PartialEq, Debug)]
pub struct EndpointPartitions {
    pub endpoint: Endpoint,
    pub active: Partitions,
    pub standby: Partitions,
}

/// A member, for StreamsGroupDescribe.
#[derive(Clone, PartialEq, Debug)]
pub struct StreamsMemberDescription {
    pub id: ByteString,
    pub epoch: i32,
    pub metadata: StreamsMemberMetadata,
    pub offsets: TaskOffsets,
    pub end_offsets: TaskOffsets,
    pub assigned: Tasks,
    /// The tasks that the member should end up with.
    pub target: Tasks,
}

/// A group, for StreamsGroupDescribe.
#[derive(Clone, PartialEq, Debug)]
pub struct StreamsGroupDescription {
    pub state: &'static str,
    pub epoch: i32,
    /// The epoch of the targets.
    pub target_epoch: i32,
    /// With the partition counts of the internal topics, once the group is ready.
    pub topology: Topology,
    /// Sorted by id.
    pub members: Vec<StreamsMemberDescription>,
}

impl StreamsGroup {
    /// Kafka's name of the group's state.
    pub fn state_name(&self) -> &'static str {
        let ready_epoch = self.persisted.group.as_ref().and_then(|it| it.ready_topology_epoch);
        let is_ready =
            self.persisted.topology.as_ref().is_some_and(|it| Some(it.epoch) == ready_epoch);
        let settled = |member: &StreamsMember| {
            member.current.state == MemberState::Stable
                && member.current.epoch == self.target_epoch()
        };
        if self.is_empty() {
            "Empty"
        } else if !is_ready {
            "NotReady"
        } else if self.epoch() != self.target_epoch() {
            "Assigning"
        } else if self.persisted.members.values().all(settled) {
            "Stable"
        } else {
            "Reconciling"
        }
    }

    pub fn describe(&self) -> StreamsGroupDescription {
        let mut topology = self.persisted.topology.clone().unwrap_or_default();
        if let Some(layout) = self.ready_layout() {
            let all = topology.subtopologies.iter_mut();
            for topic in
                all.flat_map(|it| it.repartition_sources.iter_mut().chain(&mut it.changelogs))
            {
                topic.partitions = layout.partitions.get(&topic.name).copied().unwrap_or(0);
            }
        }
        let members = self.persisted.members.iter().map(|(id, member)| {
            let session = self.sessions.get(id).cloned().unwrap_or_default();
            StreamsMemberDescription {
                id: id.clone(),
                epoch: member.current.epoch,
                metadata: member.metadata.clone().unwrap_or_default(),
                offsets: session.offsets,
                end_offsets: session.end_offsets,
                assigned: member.current.assigned.clone(),
                target: member.target.clone(),
            }
        });
        StreamsGroupDescription {
            state: self.state_name(),
            epoch: self.epoch(),
            target_epoch: self.target_epoch(),
            topology,
            members: members.collect(),
        }
    }

    /// Every mention of a topic in the group's topology.
    pub fn topics(&self) -> impl Iterator<Item = &ByteString> {
        self.persisted.topology.iter().flat_map(Topology::topics)
    }

    /// Whether the group has members, and its topology reads this topic.
    pub fn is_subscribed(&self, topic: &str) -> bool {
        let subtopologies = self.persisted.topology.iter().flat_map(|it| &it.subtopologies);
        !self.is_empty() && subtopologies.flat_map(|it| it.inputs()).any(|name| **name == *topic)
    }

    /// The partitions whose state each endpoint can serve.
    pub(super) fn endpoints(&self) -> Vec<EndpointPartitions> {
        let mut endpoints: BTreeMap<&Endpoint, (Partitions, Partitions)> = BTreeMap::new();
        for member in self.persisted.members.values() {
            let Some(endpoint) = member.endpoint() else { continue };
            let (active, standby) = endpoints.entry(endpoint).or_default();
            self.add_inputs(&member.current.assigned.active, active);
            self.add_inputs(&member.current.assigned.standby, standby);
        }
        let endpoints = endpoints.into_iter().map(|(endpoint, (active, standby))| {
            EndpointPartitions { endpoint: endpoint.clone(), active, standby }
        });
        endpoints.collect()
    }

    fn add_inputs(&self, tasks: &BTreeSet<Task>, partitions: &mut Partitions) {
        let Some((topology, layout)) = self.persisted.topology.as_ref().zip(self.layout()) else {
            return;
        };
        for (id, partition) in tasks {
            for topic in topology.subtopology(id).into_iter().flat_map(|it| it.inputs()) {
                // The inputs of a subtopology may differ in size.
                if layout.partitions.get(topic).is_some_and(|count| partition < count) {
                    partitions.entry(topic.clone()).or_default().insert(*partition);
                }
            }
        }
    }
}
