//! Tasks, and the state of one member of a Streams group.

use std::collections::{BTreeMap, BTreeSet};

use bytestring::ByteString;

/// The id of a subtopology, and the number of the input partitions that the task reads.
pub type Task = (ByteString, i32);

/// For each task, the sum of the offsets in its changelogs.
pub type TaskOffsets = BTreeMap<Task, i64>;

/// The tasks of a member, by role. klog assigns no warm-up tasks; those that a member or a record
/// names count as standby tasks.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Tasks {
    /// The member processes the input of these tasks.
    pub active: BTreeSet<Task>,
    /// The member keeps a copy of the state of these tasks.
    pub standby: BTreeSet<Task>,
}

impl Tasks {
    /// The tasks of both roles.
    pub fn iter(&self) -> impl Iterator<Item = &Task> {
        self.active.iter().chain(&self.standby)
    }

    pub fn is_empty(&self) -> bool {
        self.active.is_empty() && self.standby.is_empty()
    }

    /// Whether `other` has each of these tasks in the same role.
    pub(super) fn is_subset(&self, other: &Tasks) -> bool {
        self.active.is_subset(&other.active) && self.standby.is_subset(&other.standby)
    }

    /// Whether `other` has none of these tasks in the same role.
    pub(super) fn is_disjoint(&self, other: &Tasks) -> bool {
        self.active.is_disjoint(&other.active) && self.standby.is_disjoint(&other.standby)
    }
}

/// Groups tasks as messages and records list them.
pub fn by_subtopology(
    tasks: &BTreeSet<Task>,
) -> impl Iterator<Item = (ByteString, Vec<i32>)> + use<> {
    let mut lists: BTreeMap<ByteString, Vec<i32>> = BTreeMap::new();
    for (subtopology, partition) in tasks {
        lists.entry(subtopology.clone()).or_default().push(*partition);
    }
    lists.into_iter()
}

/// The reverse of [`by_subtopology`].
pub fn tasks_of(lists: impl IntoIterator<Item = (ByteString, Vec<i32>)>) -> BTreeSet<Task> {
    let tasks = |(id, partitions): (ByteString, Vec<i32>)| {
        partitions.into_iter().map(move |partition| (id.clone(), partition))
    };
    lists.into_iter().flat_map(tasks).collect()
}

/// The address at which an instance answers interactive queries: its `application.server`.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Endpoint {
    pub host: ByteString,
    pub port: u16,
}

/// The settings of a member, as the member sent them.
#[derive(Clone, PartialEq, Debug, Default)]
pub struct StreamsMemberMetadata {
    /// The `group.instance.id` of a static member (KIP-345).
    pub instance_id: Option<ByteString>,
    pub rack_id: Option<ByteString>,
    pub client_id: ByteString,
    pub host: ByteString,
    pub rebalance_timeout_ms: i32,
    pub topology_epoch: i32,
    /// Names the instance of the application. Its threads share their state directory.
    pub process_id: ByteString,
    pub endpoint: Option<Endpoint>,
    pub tags: BTreeMap<ByteString, ByteString>,
}

/// The progress of a member towards its target. Revocations come first.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum MemberState {
    /// The member has all tasks of its epoch.
    #[default]
    Stable,
    /// The member has not confirmed a revocation yet.
    UnrevokedTasks,
    /// Other members still have some of the member's tasks.
    UnreleasedTasks,
    /// A state that a newer Kafka stored.
    Unknown(i8),
}

impl MemberState {
    pub(super) fn to_wire(self) -> i8 {
        match self {
            MemberState::Stable => 1,
            MemberState::UnrevokedTasks => 2,
            MemberState::UnreleasedTasks => 3,
            MemberState::Unknown(raw) => raw,
        }
    }

    pub(super) fn from_wire(raw: i8) -> MemberState {
        match raw {
            1 => MemberState::Stable,
            2 => MemberState::UnrevokedTasks,
            3 => MemberState::UnreleasedTasks,
            other => MemberState::Unknown(other),
        }
    }
}

/// The tasks of a member, and its progress towards the target.
#[derive(Clone, PartialEq, Debug, Default)]
pub struct CurrentTasks {
    pub epoch: i32,
    /// Accepted once more if the reply with the newer epoch was lost.
    pub previous_epoch: i32,
    pub state: MemberState,
    /// Tasks that the member may run.
    pub assigned: Tasks,
    /// Tasks that the member has to revoke.
    pub revoking: Tasks,
    /// For each active task of both kinds, the epoch in which the member received the task.
    pub active_since: BTreeMap<Task, i32>,
}

impl CurrentTasks {
    /// The tasks that the member may be running.
    pub(super) fn held(&self) -> impl Iterator<Item = &Task> {
        self.assigned.iter().chain(self.revoking.iter())
    }
}
