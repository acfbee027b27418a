//! The group coordinator: passes requests and time to the state machines of the `group` module,
//! and stores their state in `__consumer_offsets`. It coordinates the groups of the partitions that
//! this broker leads: it loads them when it wins the leadership and drops them when it loses it.
//!
//! Each group has its own lock, which is never held across an `.await`. A request that has to wait
//! holds the receiver of a channel; an effect of the group sends the reply. The group may decide on
//! records that are not committed yet, but every answer that reveals them waits until they are.

mod all_offsets;
mod classic;
mod consumer;
mod copied;
mod deleted_topics;
mod describe;
mod image_topics;
mod load;
mod loaded_partition;
mod offsets;
mod partition;
mod share;
mod store;
mod streams;
mod timer;
mod update;

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use bytestring::ByteString;

pub use self::copied::text as copy_text;
pub use self::describe::GroupDescription;
pub use self::offsets::{CommittedInGroup, OffsetCommit, OffsetsTransaction, existing_partition};
pub use self::share::{Outcomes, PendingChange};

use self::image_topics::ImageVersions;
use self::partition::{CoordinatedGroup, GroupPartition, SharedGroup};
use self::timer::Timer;
use super::leadership::Durable;
use super::led_partitions::LedPartitions;
use super::topic::CoordinatorTopic;
use klog_base::{ErrorCode, TopicPartition};
use klog_group::{
    Assignor, ClassicGroupSettings, ConsumerGroupSettings, CoordinatorRecord, MigrationPolicy, Now,
    Ticket,
};
use klog_os::steady_ms;
use klog_partition::Storage;

/// Group ids have to fit a record's key together with a topic name.
const ID_AT_MOST: usize = 32_000;

/// Coordinates the groups of this broker.
pub struct GroupCoordinator {
    storage: Arc<Storage>,
    classic_settings: ClassicGroupSettings,
    consumer_settings: ConsumerGroupSettings,
    pub(super) partitions: LedPartitions<GroupPartition>,
    tickets: AtomicU64,
    timer: Timer,
    image_versions: ImageVersions,
}

impl std::fmt::Debug for GroupCoordinator {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("GroupCoordinator").finish_non_exhaustive()
    }
}

impl GroupCoordinator {
    pub fn new(storage: Arc<Storage>) -> GroupCoordinator {
        let config = &storage.config;
        let named = config.consumer_assignors.iter().copied();
        GroupCoordinator {
            classic_settings: ClassicGroupSettings {
                min_session_timeout_ms: config.group_min_session_ms,
                max_session_timeout_ms: config.group_max_session_ms,
                initial_rebalance_delay_ms: config.group_initial_delay_ms,
                max_size: config.group_max_size,
            },
            consumer_settings: ConsumerGroupSettings {
                session_timeout_ms: config.consumer_session_ms,
                heartbeat_interval_ms: config.consumer_heartbeat_ms,
                max_size: config.consumer_max_size,
                assignors: named.filter_map(Assignor::named).collect(),
                migration: match config.consumer_migration {
                    "upgrade" => MigrationPolicy::Upgrade,
                    "downgrade" => MigrationPolicy::Downgrade,
                    "disabled" => MigrationPolicy::Disabled,
                    _ => MigrationPolicy::Bidirectional,
                },
            },
            partitions: LedPartitions::default(),
            tickets: AtomicU64::new(0),
            timer: Timer::default(),
            image_versions: ImageVersions::default(),
            storage,
        }
    }

    /// The partition that holds a group.
    ///
    /// # Errors
    /// INVALID_GROUP_ID; as [`LedPartitions::find`].
    fn partition(&self, id: &str) -> Result<Arc<GroupPartition>, ErrorCode> {
        if id.len() > ID_AT_MOST {
            return Err(ErrorCode::InvalidGroupId);
        }
        self.partitions.find_for_client(&self.storage, crate::topic::CoordinatorTopic::Offsets, id)
    }

    /// Checks that this broker coordinates the group with this id.
    ///
    /// # Errors
    /// INVALID_GROUP_ID; NOT_COORDINATOR; COORDINATOR_NOT_AVAILABLE until `__consumer_offsets`
    /// exists; COORDINATOR_LOAD_IN_PROGRESS.
    pub fn check(&self, id: &str) -> Result<(), ErrorCode> {
        self.partition(id).map(drop)
    }

    /// All loaded groups.
    pub fn all(&self) -> Vec<SharedGroup> {
        self.partitions.all().iter().flat_map(|partition| partition.all()).collect()
    }

    fn find_or_create(&self, partition: &GroupPartition, id: &ByteString) -> SharedGroup {
        partition.find_or_create(id, self.classic_settings, self.now())
    }

    fn next_ticket(&self) -> Ticket {
        Ticket(self.tickets.fetch_add(1, Ordering::Relaxed))
    }

    fn now(&self) -> Now {
        Now { steady_ms: steady_ms(), wall_ms: self.storage.now().0 }
    }

    /// The partition of `__consumer_offsets` that holds a group, on whatever broker.
    ///
    /// # Errors
    /// COORDINATOR_NOT_AVAILABLE if it does not exist.
    pub fn offsets_partition(&self, id: &str) -> Result<TopicPartition, ErrorCode> {
        let found = CoordinatorTopic::Offsets.partition_for(&self.storage.image(), id);
        found.ok_or(ErrorCode::CoordinatorNotAvailable)
    }

    /// Whether the groups of a partition of `__consumer_offsets` are not loaded yet.
    pub(crate) fn is_loading_partition(&self, partition: i32) -> bool {
        matches!(self.partitions.at(partition), Err(ErrorCode::CoordinatorLoadInProgress))
    }

    /// Deletes a group and its offsets. The caller waits for [`Durable`] before it answers.
    ///
    /// # Errors
    /// GROUP_ID_NOT_FOUND; NON_EMPTY_GROUP; COORDINATOR_NOT_AVAILABLE if the disk failed; as
    /// [`GroupCoordinator::check`].
    pub fn delete(&self, id: &ByteString) -> Result<Durable, ErrorCode> {
        let partition = self.partition(id)?;
        let found = partition.find(id).ok_or(ErrorCode::GroupIdNotFound)?;
        let mut coordinated = found.lock();
        coordinated.group.delete(self.now())?;
        let partitions = coordinated.offsets.iter().map(|(partition, _)| partition.clone());
        let tombstone = |partition| CoordinatorRecord::Offset(id.clone(), partition, None);
        let mut records: Vec<CoordinatorRecord> = partitions.map(tombstone).collect();
        records.extend(coordinated.tombstones());
        let durable = self.store_records(&coordinated.leadership, id, &records)?;
        coordinated.deleted = true;
        drop(coordinated);
        partition.remove(id);
        Ok(durable)
    }
}
