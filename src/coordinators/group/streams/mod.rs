//! A Streams group (KIP-1071). The members are the threads of a Kafka Streams application. The
//! coordinator derives tasks from the application's topology, assigns them, and moves each member
//! to its tasks over several heartbeats.
//!
//! Stored state changes only in [`StreamsGroup::replay`]. The caller stores the records before it
//! answers a request.

mod assignor;
#[cfg(test)]
mod assignor_tests;
mod describe;
mod heartbeat;
mod layout;
#[cfg(test)]
mod layout_tests;
mod member;
mod membership;
#[cfg(test)]
mod random_tests;
mod reconcile;
mod records;
mod schemas;
mod target;
#[cfg(test)]
mod tests;
mod topology;

use std::collections::{BTreeMap, BTreeSet};

use bytestring::ByteString;

use super::Now;
use klog_base::HashMap;

pub use describe::{EndpointPartitions, StreamsGroupDescription, StreamsMemberDescription};
pub use heartbeat::{Status, StatusCode, StreamsHeartbeat, StreamsHeartbeatReply};
use layout::Layout;
use member::{CurrentTasks, MemberState};
pub use member::{
    Endpoint, StreamsMemberMetadata, Task, TaskOffsets, Tasks, by_subtopology, tasks_of,
};
use records::GroupEpoch;
pub use records::StreamsGroupRecord;
pub use schemas::stored;
pub use topology::{CopartitionGroup, InternalTopic, MAX_TASKS, Subtopology, Topology};

/// The name of the only assignor.
pub const ASSIGNOR: &str = "sticky";

/// The epoch of a group without records. Members have this epoch until the first assignment.
const FIRST_EPOCH: i32 = 1;

/// The settings of one Streams group. They may change between two heartbeats.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct StreamsSettings {
    pub session_timeout_ms: i32,
    /// How long a group that was empty waits for further members.
    pub initial_delay_ms: i32,
    /// The shortest time between two assignments.
    pub assignment_interval_ms: i32,
    /// The number of standby tasks for each task with state.
    pub standby_replicas: usize,
    /// The client tags that every member should have.
    pub required_tags: Vec<String>,
    pub max_size: usize,
}

/// The stored state of a member.
#[derive(Clone, PartialEq, Debug, Default)]
struct StreamsMember {
    /// `None` until the member's own record is replayed.
    metadata: Option<StreamsMemberMetadata>,
    /// The tasks that the member should end up with.
    target: Tasks,
    current: CurrentTasks,
}

impl StreamsMember {
    fn process_id(&self) -> &str {
        self.metadata.as_ref().map_or("", |metadata| &*metadata.process_id)
    }

    fn endpoint(&self) -> Option<&Endpoint> {
        self.metadata.as_ref()?.endpoint.as_ref()
    }
}

/// The stored state of a group.
#[derive(Clone, PartialEq, Debug, Default)]
struct Persisted {
    group: Option<GroupEpoch>,
    /// The epoch for which the targets were computed.
    target_epoch: Option<i32>,
    topology: Option<Topology>,
    members: BTreeMap<ByteString, StreamsMember>,
}

/// The state of a member that no record holds.
#[derive(Clone, Debug, Default)]
struct Session {
    /// The deadline for the next heartbeat.
    deadline: i64,
    /// The deadline for the pending revocation.
    revocation_deadline: Option<i64>,
    /// How far the member's local state has come in the changelogs.
    offsets: TaskOffsets,
    end_offsets: TaskOffsets,
}

/// The topology, applied to one version of the cluster's topics.
#[derive(Clone, Debug)]
struct Resolved {
    topics_version: i64,
    hash: i64,
    layout: Result<Layout, Status>,
}

#[derive(Clone, Debug)]
pub struct StreamsGroup {
    id: ByteString,
    persisted: Persisted,
    /// The members that have each task in any role, until they confirm its revocation.
    holders: HashMap<Task, BTreeSet<ByteString>>,
    /// Member ids by `group.instance.id`.
    static_members: HashMap<ByteString, ByteString>,
    sessions: BTreeMap<ByteString, Session>,
    resolved: Option<Resolved>,
    /// The end of the initial rebalance delay.
    delayed_until: Option<i64>,
    /// The time of the last assignment, by the steady clock.
    assigned_at: Option<i64>,
    /// The member that asked all members to shut down. The request lasts until the group is empty.
    shutdown_by: Option<ByteString>,
    /// Changes whenever the partitions of an endpoint do.
    endpoints_epoch: i32,
}

impl StreamsGroup {
    pub fn new(id: ByteString) -> StreamsGroup {
        StreamsGroup {
            id,
            persisted: Persisted::default(),
            holders: HashMap::default(),
            static_members: HashMap::default(),
            sessions: BTreeMap::new(),
            resolved: None,
            delayed_until: None,
            assigned_at: None,
            shutdown_by: None,
            endpoints_epoch: 0,
        }
    }

    pub fn id(&self) -> &ByteString {
        &self.id
    }

    /// Whether the replayed records have left a group, as opposed to a deleted one.
    pub fn exists(&self) -> bool {
        self.persisted.group.is_some()
    }

    pub fn has_member(&self, id: &ByteString) -> bool {
        self.persisted.members.contains_key(id)
    }

    pub fn member_count(&self) -> usize {
        self.persisted.members.len()
    }

    pub fn is_empty(&self) -> bool {
        self.persisted.members.is_empty()
    }

    fn epoch(&self) -> i32 {
        self.persisted.group.as_ref().map_or(FIRST_EPOCH, |group| group.epoch)
    }

    fn target_epoch(&self) -> i32 {
        self.persisted.target_epoch.unwrap_or(FIRST_EPOCH)
    }

    /// The partition counts of the topology, if they are consistent.
    fn layout(&self) -> Option<&Layout> {
        self.resolved.as_ref()?.layout.as_ref().ok()
    }

    /// The same, once all topics exist.
    fn ready_layout(&self) -> Option<&Layout> {
        self.layout().filter(|layout| layout.missing.is_empty())
    }

    /// Applies a record. Accepts records in any order that compaction leaves.
    pub fn replay(&mut self, record: &StreamsGroupRecord) {
        match record {
            StreamsGroupRecord::Group(group) => self.persisted.group.clone_from(group),
            StreamsGroupRecord::TargetEpoch(value) => {
                self.persisted.target_epoch = value.map(|(epoch, _)| epoch);
            }
            StreamsGroupRecord::Topology(topology) => {
                self.persisted.topology.clone_from(topology);
                self.resolved = None;
            }
            StreamsGroupRecord::Member(id, Some(metadata)) => {
                self.release_instance_id(id);
                if let Some(instance) = &metadata.instance_id {
                    self.static_members.insert(instance.clone(), id.clone());
                }
                let member = self.persisted.members.entry(id.clone()).or_default();
                if member.endpoint() != metadata.endpoint.as_ref() {
                    self.endpoints_epoch = next_epoch(self.endpoints_epoch);
                }
                member.metadata = Some(metadata.clone());
            }
            StreamsGroupRecord::Member(id, None) => {
                self.release_instance_id(id);
                self.set_current(id, CurrentTasks::default());
                self.sessions.remove(id);
                if self.persisted.members.remove(id).is_some_and(|it| it.endpoint().is_some()) {
                    self.endpoints_epoch = next_epoch(self.endpoints_epoch);
                }
                if self.is_empty() {
                    (self.shutdown_by, self.assigned_at) = (None, None);
                }
            }
            StreamsGroupRecord::Target(id, Some(target)) => {
                self.persisted.members.entry(id.clone()).or_default().target = target.clone();
            }
            StreamsGroupRecord::Target(id, None) => {
                if let Some(member) = self.persisted.members.get_mut(id) {
                    member.target = Tasks::default();
                }
            }
            StreamsGroupRecord::Current(id, Some(current)) => {
                self.persisted.members.entry(id.clone()).or_default();
                self.set_current(id, current.clone());
            }
            StreamsGroupRecord::Current(id, None) => self.set_current(id, CurrentTasks::default()),
        }
    }

    /// Starts all session and revocation timeouts again in full, after a restart.
    pub fn restart_deadlines(&mut self, session_timeout_ms: i32, now: Now) {
        let members = self.persisted.members.iter();
        let ids: Vec<(ByteString, bool)> =
            members.map(|(id, member)| (id.clone(), member.metadata.is_some())).collect();
        for (id, has_record) in ids {
            match has_record {
                true => self.renew_session(&id, session_timeout_ms, now),
                // Compaction may leave the tasks of a member whose own record is gone.
                false => self.replay(&StreamsGroupRecord::Member(id, None)),
            }
        }
        // The members remember a number of the last coordinator, which must not recur by chance.
        self.endpoints_epoch = i32::try_from(now.wall_ms.rem_euclid(1 << 30)).unwrap_or(0);
    }

    /// The tombstones that delete the group, in the order that Kafka requires.
    pub fn to_tombstones(&self) -> Vec<StreamsGroupRecord> {
        let of_group = [
            StreamsGroupRecord::TargetEpoch(None),
            StreamsGroupRecord::Group(None),
            StreamsGroupRecord::Topology(None),
        ];
        self.persisted.members.keys().flat_map(member_tombstones).chain(of_group).collect()
    }

    /// The next time at which [`StreamsGroup::on_time`] has something to do.
    pub fn next_deadline(&self) -> Option<i64> {
        self.sessions.values().map(Session::next_deadline).min()
    }

    /// Removes members whose session expired or that did not revoke their tasks in time.
    pub fn on_time(&mut self, now: Now, out: &mut Vec<StreamsGroupRecord>) {
        let late = self.sessions.iter().filter(|(_, it)| it.next_deadline() <= now.steady_ms);
        let late: Vec<ByteString> = late.map(|(id, _)| id.clone()).collect();
        self.remove(&late, out);
    }

    /// Applies a record and adds it to those that the caller has to store.
    fn persist(&mut self, record: StreamsGroupRecord, out: &mut Vec<StreamsGroupRecord>) {
        self.replay(&record);
        out.push(record);
    }

    /// Removes members; their tasks become free.
    fn remove(&mut self, ids: &[ByteString], out: &mut Vec<StreamsGroupRecord>) {
        if ids.is_empty() {
            return;
        }
        ids.iter().flat_map(member_tombstones).for_each(|record| self.persist(record, out));
        let epoch = next_epoch(self.epoch());
        let group = GroupEpoch { epoch, ..self.persisted.group.clone().unwrap_or_default() };
        self.persist(StreamsGroupRecord::Group(Some(group)), out);
        if self.is_empty() {
            self.persist(StreamsGroupRecord::TargetEpoch(Some((epoch, 0))), out);
        }
    }

    /// Also sets the deadline of a pending revocation, unless it is set.
    fn renew_session(&mut self, id: &ByteString, timeout_ms: i32, now: Now) {
        let Some(member) = self.persisted.members.get(id) else { return };
        let allowed_ms = member.metadata.as_ref().map_or(0, |it| it.rebalance_timeout_ms.max(0));
        let session = self.sessions.entry(id.clone()).or_default();
        session.deadline = now.after(timeout_ms.into());
        let deadline = session.revocation_deadline.unwrap_or(now.after(allowed_ms.into()));
        session.revocation_deadline =
            (member.current.state == MemberState::UnrevokedTasks).then_some(deadline);
    }

    fn release_instance_id(&mut self, id: &ByteString) {
        let metadata = self.persisted.members.get(id).and_then(|it| it.metadata.as_ref());
        if let Some(instance) = metadata.and_then(|it| it.instance_id.as_ref())
            && self.static_members.get(instance) == Some(id)
        {
            self.static_members.remove(instance);
        }
    }

    fn set_current(&mut self, id: &ByteString, current: CurrentTasks) {
        let Some(member) = self.persisted.members.get_mut(id) else { return };
        for task in member.current.held() {
            if let Some(holders) = self.holders.get_mut(task)
                && holders.remove(id)
                && holders.is_empty()
            {
                self.holders.remove(task);
            }
        }
        for task in current.held() {
            self.holders.entry(task.clone()).or_default().insert(id.clone());
        }
        if member.endpoint().is_some() && member.current.assigned != current.assigned {
            self.endpoints_epoch = next_epoch(self.endpoints_epoch);
        }
        // Each revocation has the full time.
        if member.current.revoking != current.revoking
            && let Some(session) = self.sessions.get_mut(id)
        {
            session.revocation_deadline = None;
        }
        member.current = current;
    }
}

impl Session {
    fn next_deadline(&self) -> i64 {
        self.deadline.min(self.revocation_deadline.unwrap_or(i64::MAX))
    }
}

fn next_epoch(epoch: i32) -> i32 {
    epoch.checked_add(1).unwrap_or(FIRST_EPOCH)
}

fn member_tombstones(id: &ByteString) -> [StreamsGroupRecord; 3] {
    [
        StreamsGroupRecord::Current(id.clone(), None),
        StreamsGroupRecord::Target(id.clone(), None),
        StreamsGroupRecord::Member(id.clone(), None),
    ]
}
