//! The groups in one partition of `__consumer_offsets`.

use std::sync::Arc;

use bytestring::ByteString;
use tokio::sync::oneshot;

use super::copied;
use crate::leadership::{Durable, Leadership, until_durable};
use klog_base::{ErrorCode, HashMap, HashSet};
use klog_group::{
    ClassicGroup, ClassicGroupSettings, CommittedOffsets, CoordinatorRecord, Group, JoinGroupReply,
    Now, SyncGroupReply, Ticket,
};
use klog_os::event_loops::LoopMutex;
use klog_os::sync::{Mutex, RwLock};

/// A group, shared by requests and the timer.
pub(crate) type SharedGroup = Arc<LoopMutex<CoordinatedGroup>>;

/// A group with its offsets and its waiting requests.
pub struct CoordinatedGroup {
    pub group: Group,
    pub offsets: CommittedOffsets,
    /// The leadership in which the group's records may be written.
    pub leadership: Leadership,
    pub joins: HashMap<Ticket, ReplySender<JoinGroupReply>>,
    pub syncs: HashMap<Ticket, ReplySender<SyncGroupReply>>,
    /// The deadline for which the timer is armed; `i64::MAX` for none.
    pub timer_at: i64,
    /// Whether `__consumer_offsets` has records of the group besides its offsets.
    pub stored: bool,
    /// Records applied in memory whose append failed; written before the next change.
    pub unwritten: Vec<CoordinatorRecord>,
    /// Set on removal from its [`GroupPartition`]. A request that still holds the group tells its
    /// client to retry.
    pub deleted: bool,
}

impl CoordinatedGroup {
    pub fn new(group: Group, leadership: Leadership) -> CoordinatedGroup {
        CoordinatedGroup {
            group,
            offsets: CommittedOffsets::default(),
            leadership,
            joins: HashMap::default(),
            syncs: HashMap::default(),
            timer_at: i64::MAX,
            stored: false,
            unwritten: Vec::new(),
            deleted: false,
        }
    }

    /// The tombstones of all records besides the offsets.
    pub fn tombstones(&self) -> Vec<CoordinatorRecord> {
        let id = self.group.id();
        match &self.group {
            Group::Share(group) => {
                let records = group.to_tombstones().into_iter();
                records.map(|record| CoordinatorRecord::Share(id.clone(), record)).collect()
            }
            Group::Classic(_) => vec![CoordinatorRecord::Group(id.clone(), None)],
            Group::Consumer(group) => {
                let records = group.to_tombstones().into_iter();
                records.map(|record| CoordinatorRecord::Consumer(id.clone(), record)).collect()
            }
            Group::Streams(group) => {
                let records = group.to_tombstones().into_iter();
                records.map(|record| CoordinatorRecord::Streams(id.clone(), record)).collect()
            }
        }
    }
}

/// Sends a reply, and what its answer has to wait for.
pub(crate) type ReplySender<T> = oneshot::Sender<(T, Durable)>;

/// A reply that follows once the group has decided.
pub struct PendingReply<T>(pub oneshot::Receiver<(T, Durable)>);

impl<T> PendingReply<T> {
    /// Waits for the reply, and until the records that it reveals are committed.
    ///
    /// # Errors
    /// NOT_COORDINATOR if this broker lost the leadership of the group's partition; those of
    /// [`until_durable`].
    pub async fn received(self) -> Result<T, ErrorCode> {
        let (reply, durable) = self.0.await.map_err(|_| ErrorCode::NotCoordinator)?;
        until_durable(durable).await?;
        Ok(reply)
    }
}

/// The state of one partition of `__consumer_offsets`. Dropping it answers all parked requests.
pub(crate) struct GroupPartition {
    pub leadership: Leadership,
    by_id: RwLock<HashMap<ByteString, SharedGroup>>,
    /// The groups with offsets in open transactions, by producer id. Older versions of klog also
    /// left offsets of other partitions' groups here.
    pub pending: Mutex<HashMap<i64, HashSet<ByteString>>>,
}

impl GroupPartition {
    pub(crate) fn new(leadership: Leadership, pending: HashMap<i64, HashSet<ByteString>>) -> Self {
        GroupPartition { leadership, by_id: RwLock::default(), pending: Mutex::new(pending) }
    }

    pub(crate) fn find(&self, id: &ByteString) -> Option<SharedGroup> {
        self.by_id.read().get(id).cloned()
    }

    pub(crate) fn all(&self) -> Vec<SharedGroup> {
        self.by_id.read().values().cloned().collect()
    }

    pub(crate) fn find_or_create(
        &self,
        id: &ByteString,
        settings: ClassicGroupSettings,
        now: Now,
    ) -> SharedGroup {
        if let Some(found) = self.find(id) {
            return found;
        }
        let id = &copied::text(id);
        let create = || {
            let group = Group::Classic(ClassicGroup::new(id.clone(), settings, now));
            Arc::new(LoopMutex::new(CoordinatedGroup::new(group, self.leadership.clone())))
        };
        self.by_id.write().entry(id.clone()).or_insert_with(create).clone()
    }

    /// Adds a loaded group.
    pub(crate) fn insert(&self, coordinated: CoordinatedGroup) -> SharedGroup {
        let id = coordinated.group.id().clone();
        let shared = Arc::new(LoopMutex::new(coordinated));
        self.by_id.write().insert(id, shared.clone());
        shared
    }

    /// Removes a deleted group. The caller does not hold the group's lock:
    /// [`GroupPartition::remove_if_unused`] takes the two locks in the opposite order.
    pub(crate) fn remove(&self, id: &ByteString) {
        self.by_id.write().remove(id);
    }

    /// Removes a group that was created for a request and has neither members, nor offsets, nor
    /// records.
    pub(crate) fn remove_if_unused(&self, id: &ByteString, found: &SharedGroup, now: Now) {
        let mut by_id = self.by_id.write();
        let mut coordinated = found.lock();
        let is_unused =
            coordinated.group.is_empty() && coordinated.offsets.is_empty() && !coordinated.stored;
        if is_unused && coordinated.group.delete(now).is_ok() {
            coordinated.deleted = true;
            by_id.remove(id);
        }
    }

    /// Notes that a transaction has offsets of a group.
    pub(crate) fn add_pending(&self, producer_id: i64, id: &ByteString) {
        self.pending.lock().entry(producer_id).or_default().insert(id.clone());
    }

    /// Forgets that a transaction has offsets of a group.
    pub(crate) fn remove_pending(&self, producer_id: i64, id: &ByteString) {
        let mut pending = self.pending.lock();
        if let Some(groups) = pending.get_mut(&producer_id) {
            groups.remove(id);
            if groups.is_empty() {
                pending.remove(&producer_id);
            }
        }
    }
}
