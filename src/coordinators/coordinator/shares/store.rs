//! The share coordinator: keeps the state of share partitions in `__share_group_state`.

use std::sync::Arc;

use crate::leadership::{Durable, Leadership, append_error_code};
use crate::led_partitions::{LedPartitions, PartitionsNow};
use crate::topic::{CoordinatorTopic, DECOMPRESSED_AT_MOST, LoadError, build};
use klog_base::{ErrorCode, HashMap, HashSet, with_causes};
use klog_os::event_loops::LoopMutex;
use klog_partition::Storage;
use klog_record::{Batch, BatchOptions, records};
use klog_share::{ShareKey, ShareState, StateRecord, StateRecordError, StateUpdate};

/// After this many updates the next one is a snapshot, as in Kafka.
const UPDATES_PER_SNAPSHOT: u32 = 500;
/// The most deleted states that a partition remembers.
const MAX_DELETED: usize = 100_000;
/// A group's id has to fit into a record's key.
const MAX_GROUP_BYTES: usize = 32_000;

#[derive(Clone, Debug)]
pub(super) struct Stored {
    pub state: ShareState,
    snapshot_epoch: i32,
    /// The offset of the last snapshot.
    pub snapshot_at: i64,
    created_at: i64,
    updates: u32,
}

impl Stored {
    pub(crate) fn next_snapshot(&self, state: ShareState, written_at: i64) -> StateRecord {
        let (epoch, created_at) = (self.snapshot_epoch.wrapping_add(1), self.created_at);
        StateRecord::Snapshot { epoch, state, created_at, written_at }
    }
}

#[derive(Debug, Default)]
pub(super) struct States {
    pub by_key: HashMap<ShareKey, Stored>,
    /// At the last upkeep: the offset of the oldest snapshot, and the end of the log.
    pub needed: Option<(i64, i64)>,
    /// Keys that no leader has read since their deletion. A new group begins with the epochs of the
    /// deleted one, so they do not fence a leader that still has the old state.
    deleted: HashSet<ShareKey>,
}

impl States {
    fn replay(&mut self, key: ShareKey, record: StateRecord, offset: i64) {
        match record {
            StateRecord::Snapshot { epoch, state, created_at, .. } => {
                let (snapshot_epoch, snapshot_at) = (epoch, offset);
                let stored = Stored { state, snapshot_epoch, snapshot_at, created_at, updates: 0 };
                self.by_key.insert(key, stored);
            }
            // An update whose snapshot was deleted from the log is followed by a newer snapshot.
            StateRecord::Update { leader_epoch, update, .. } => {
                self.deleted.remove(&key);
                if let Some(stored) = self.by_key.get_mut(&key) {
                    stored.state.apply(&update);
                    stored.state.leader_epoch = stored.state.leader_epoch.max(leader_epoch);
                    stored.updates += 1;
                }
            }
            StateRecord::Tombstone => {
                self.by_key.remove(&key);
                if self.deleted.len() >= MAX_DELETED {
                    self.deleted.clear();
                }
                self.deleted.insert(key);
            }
        }
    }

    fn load(&mut self, batch: &Batch) -> Result<(), LoadError<StateRecordError>> {
        for record in records(batch, DECOMPRESSED_AT_MOST)? {
            let record = record?;
            let Some(key) = record.key.filter(|_| !batch.header().is_control()) else { continue };
            let (key, decoded) = StateRecord::decode(key, record.value)
                .map_err(|source| LoadError::Record { offset: record.offset, source })?;
            self.replay(key, decoded, record.offset);
        }
        Ok(())
    }
}

/// One partition of `__share_group_state`.
#[derive(Debug)]
pub(super) struct StatePartition {
    pub leadership: Leadership,
    pub states: LoopMutex<States>,
}

/// Each method also returns what its answer has to wait for. All may fail as
/// [`LedPartitions::find`] does.
#[derive(Debug)]
pub struct ShareCoordinator {
    pub(super) storage: Arc<Storage>,
    pub(super) partitions: LedPartitions<StatePartition>,
}

impl ShareCoordinator {
    pub fn new(storage: Arc<Storage>) -> ShareCoordinator {
        ShareCoordinator { storage, partitions: LedPartitions::default() }
    }

    /// Loads the partitions that this broker has begun to lead, and drops those that it has lost.
    pub fn follow_leadership(self: &Arc<Self>) {
        let now = || PartitionsNow::of(&self.storage, CoordinatorTopic::Shares);
        let (empty, others): (Vec<Leadership>, Vec<Leadership>) =
            self.partitions.follow(now).into_iter().partition(Leadership::is_empty);
        empty.into_iter().for_each(|leadership| self.load(leadership));
        if !others.is_empty() {
            let coordinator = self.clone();
            let load = move || others.into_iter().for_each(|it| coordinator.load(it));
            drop(self.storage.tasks.blocking(load));
        }
    }

    fn load(&self, leadership: Leadership) {
        let mut states = States::default();
        if self.partitions.replay(&leadership, |batch| states.load(batch)) {
            let partition =
                StatePartition { leadership: leadership.clone(), states: LoopMutex::new(states) };
            self.partitions.loaded(&leadership, Ok(Arc::new(partition)));
        }
    }

    /// Appends the record that `decide` makes from a key's state. Returns what `answer` makes from the
    /// state after that.
    fn change<T>(
        &self,
        key: &ShareKey,
        decide: impl FnOnce(
            Option<&Stored>,
            &mut HashSet<ShareKey>,
        ) -> Result<Option<StateRecord>, ErrorCode>,
        answer: impl FnOnce(Option<&ShareState>) -> Result<T, ErrorCode>,
    ) -> Result<(T, Durable), ErrorCode> {
        if key.partition < 0 || key.group.is_empty() || key.group.len() > MAX_GROUP_BYTES {
            return Err(ErrorCode::InvalidRequest);
        }
        self.partitions.partitioner().ok_or(ErrorCode::NotCoordinator)?;
        let partition = self.partitions.find(&key.to_string())?;
        let states = &mut *partition.states.lock();
        let durable = match decide(states.by_key.get(key), &mut states.deleted)? {
            Some(record) => self.append(&partition.leadership, states, key, record)?,
            None => partition.leadership.until_committed(),
        };
        Ok((answer(states.by_key.get(key).map(|it| &it.state))?, durable))
    }

    pub(super) fn append(
        &self,
        leadership: &Leadership,
        states: &mut States,
        key: &ShareKey,
        record: StateRecord,
    ) -> Result<Durable, ErrorCode> {
        let now = self.storage.now();
        let built = build(BatchOptions::default(), |builder| {
            let (key, value) = record.encode(key)?;
            builder.append(now.0, Some(&key), value.as_deref(), [])?;
            Ok(true)
        });
        let built = built.inspect_err(|error| {
            tracing::error!(error = %with_causes(error), "cannot encode the state of a share group");
        });
        let batch = built.ok().flatten().ok_or(ErrorCode::UnknownServerError)?;
        let appended = leadership.append(&self.storage, &batch, now, None);
        let (offset, durable) = appended.map_err(|error| append_error_code(&error))?;
        // A key from a request is a slice of its frame.
        let key = ShareKey { group: (*key.group).into(), ..*key };
        states.replay(key, record, offset.get());
        Ok(durable)
    }

    /// Gives a share partition a new state.
    ///
    /// # Errors
    /// UNKNOWN_TOPIC_OR_PARTITION; FENCED_STATE_EPOCH.
    pub fn initialize(
        &self,
        key: &ShareKey,
        epoch: i32,
        start: i64,
    ) -> Result<((), Durable), ErrorCode> {
        let image = self.storage.image();
        let topic = image.topic_by_id(key.topic_id);
        let record = topic.and_then(|topic| topic.partitions.get(key.partition as usize));
        let now = self.storage.now().0;
        let decide = |old: Option<&Stored>, _: &mut HashSet<ShareKey>| {
            let record = record.ok_or(ErrorCode::UnknownTopicOrPartition)?;
            // A start offset refers to the log of the present leader.
            let leader_epoch = if start < 0 { 0 } else { record.leader_epoch };
            let state = ShareState { leader_epoch, ..ShareState::new(epoch, start) };
            let Some(old) = old else {
                return Ok(Some(StateRecord::Snapshot {
                    epoch: 0,
                    state,
                    created_at: now,
                    written_at: now,
                }));
            };
            old.state.check(-1, epoch)?;
            // A repeated request must not make the group skip the records that have arrived since.
            let is_repeated = old.state.state_epoch == epoch && start == -1;
            let state =
                ShareState { leader_epoch: leader_epoch.max(old.state.leader_epoch), ..state };
            Ok((!is_repeated).then(|| old.next_snapshot(state, now)))
        };
        self.change(key, decide, |_| Ok(()))
    }

    /// Reads the state for a leader, and fences older ones.
    ///
    /// # Errors
    /// INVALID_REQUEST if there is no state; FENCED_LEADER_EPOCH.
    pub fn read(
        &self,
        key: &ShareKey,
        leader_epoch: i32,
    ) -> Result<(ShareState, Durable), ErrorCode> {
        let decide = |old: Option<&Stored>, deleted: &mut HashSet<ShareKey>| {
            let old = old.ok_or(ErrorCode::InvalidRequest)?;
            old.state.check(leader_epoch, -1)?;
            deleted.remove(key);
            let state = || ShareState { leader_epoch, ..old.state.clone() };
            let is_new = leader_epoch > old.state.leader_epoch;
            Ok(is_new.then(|| old.next_snapshot(state(), self.storage.now().0)))
        };
        self.change(key, decide, |state| state.cloned().ok_or(ErrorCode::InvalidRequest))
    }

    /// # Errors
    /// INVALID_REQUEST if there is no state; FENCED_LEADER_EPOCH; FENCED_STATE_EPOCH.
    pub fn write(
        &self,
        key: &ShareKey,
        (leader_epoch, state_epoch): (i32, i32),
        update: &StateUpdate,
    ) -> Result<((), Durable), ErrorCode> {
        let decide = |old: Option<&Stored>, deleted: &mut HashSet<ShareKey>| {
            let old = old.ok_or(ErrorCode::InvalidRequest)?;
            old.state.check(leader_epoch, state_epoch)?;
            if deleted.contains(key) {
                return Err(ErrorCode::FencedStateEpoch);
            }
            let leader_epoch = leader_epoch.max(old.state.leader_epoch);
            if old.updates < UPDATES_PER_SNAPSHOT {
                // Kafka replays the start offset as it is.
                let update =
                    StateUpdate { start: update.start.max(old.state.start), ..update.clone() };
                let snapshot_epoch = old.snapshot_epoch;
                return Ok(Some(StateRecord::Update { snapshot_epoch, leader_epoch, update }));
            }
            let mut state = ShareState { leader_epoch, ..old.state.clone() };
            state.apply(update);
            Ok(Some(old.next_snapshot(state, self.storage.now().0)))
        };
        self.change(key, decide, |_| Ok(()))
    }

    /// # Errors
    /// Only those of all methods.
    pub fn delete(&self, key: &ShareKey) -> Result<((), Durable), ErrorCode> {
        self.change(key, |old, _| Ok(old.map(|_| StateRecord::Tombstone)), |_| Ok(()))
    }

    /// The start offset of each share partition that has one here, and its finished records from there on.
    pub fn positions(&self) -> Vec<(ShareKey, i64, i32)> {
        let mut positions = Vec::new();
        for partition in self.partitions.all() {
            let states = partition.states.lock();
            let begun = states.by_key.iter().filter(|(_, it)| it.state.start >= 0);
            positions
                .extend(begun.map(|(key, it)| (key.clone(), it.state.start, it.state.complete)));
        }
        positions
    }

    /// The state without its ranges. A missing one has the start offset −1.
    ///
    /// # Errors
    /// Only those of all methods.
    pub fn summary(&self, key: &ShareKey) -> Result<(ShareState, Durable), ErrorCode> {
        let summary = |it: &ShareState| ShareState { ranges: Vec::new(), ..*it };
        self.change(key, |_, _| Ok(None), |state| Ok(state.map_or(ShareState::new(0, -1), summary)))
    }
}
