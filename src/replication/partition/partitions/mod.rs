//! All partitions of this node. They are opened, changed and deleted to match the metadata image.

mod append;
mod apply_image;
mod checkpoints;
mod deletion;
mod dir_assignment;
mod folders;
mod future_logs;
mod high_watermarks;
mod recovery_totals;
mod replication;
mod standing;
mod tiered_topic;
mod trash;
mod unopened;

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize};

pub use self::append::Appended;
pub use self::apply_image::RoleChange;
pub use self::high_watermarks::HighWatermarks;
pub use self::replication::{ControllerRequests, Replication, WantedIsr};

use self::recovery_totals::RecoveryTotals;
use self::trash::Trash;
use super::damaged_segment::DamagedSegments;
use super::local::Partition;
use klog_base::{HashMap, HashSet, TopicId, TopicName, TopicPartition};
use klog_config::TopicConfig;
use klog_image::Image;
use klog_log::{FutureFolder, LogDir, PartitionFolder, StorageError};
use klog_os::sync::{Mutex, RwLock};
use klog_replica::Unopened;

/// A partition of a topic on this node.
#[derive(Clone, Debug)]
pub enum Slot {
    /// A served partition.
    Online(Arc<Partition>),
    /// A partition without a replica on this broker.
    Remote,
    /// A partition that could not be opened; the reason was logged. Holds the index of its log
    /// directory, if known.
    Offline(Option<usize>),
}

impl Slot {
    fn online(&self) -> Option<&Arc<Partition>> {
        match self {
            Slot::Online(partition) => Some(partition),
            Slot::Offline(_) | Slot::Remote => None,
        }
    }
}

#[derive(Debug)]
pub struct TopicLogs {
    pub id: TopicId,
    pub name: TopicName,
    /// The partitions, by number.
    pub slots: Vec<Slot>,
}

/// The log directories in which a partition has a folder, each with the topic id in that folder.
type Folders = Vec<(usize, Option<TopicId>)>;

#[derive(Debug)]
pub struct Partitions {
    dirs: Vec<Arc<LogDir>>,
    /// The ids of `dirs`, in the same order.
    dir_ids: Vec<TopicId>,
    /// The configs of a topic that sets none itself.
    defaults: RwLock<TopicConfig>,
    by_name: RwLock<HashMap<TopicName, Arc<TopicLogs>>>,
    by_id: RwLock<HashMap<TopicId, Arc<TopicLogs>>>,
    /// Partition folders found at the start and not yet matched to a topic.
    found_folders: Mutex<HashMap<TopicPartition, Folders>>,
    /// Folders of future logs found at the start, each with the index of its log directory.
    found_futures: Mutex<Vec<(usize, FutureFolder)>>,
    /// The log directories that clients chose for partitions that do not exist yet.
    chosen_dirs: Mutex<HashMap<TopicPartition, usize>>,
    /// Lets one move between log directories begin or end at a time.
    moving: Mutex<()>,
    /// Folders of deleted partitions, with the time of their removal.
    deleted_folders: Mutex<Vec<(usize, PathBuf, i64)>>,
    trash: Mutex<Trash>,
    /// Whether a log directory could not be opened.
    is_dir_missing: bool,
    /// For each directory, whether it gets no new partitions.
    cordoned: Vec<AtomicBool>,
    /// The number of open partitions in each directory.
    open_counts: Vec<AtomicUsize>,
    /// The applied metadata image. The lock lets one change happen at a time.
    applied: Mutex<Image>,
    /// The replicas whose log is not open, and may be later.
    unopened: Mutex<HashMap<(TopicId, usize), Unopened>>,
    /// Topics deleted since the last checkpoints were written.
    recently_deleted: Mutex<HashSet<TopicName>>,
    /// Keeps an older checkpoint from replacing a newer one.
    checkpointing: Mutex<()>,
    recovery: Mutex<RecoveryTotals>,
    /// Partitions with records that a background task has to flush.
    pub dirty: Mutex<Vec<Arc<Partition>>>,
    pub replication: Replication,
    /// `None` for a single node, whose records are committed at once.
    high_watermarks: Option<HighWatermarks>,
    has_bucket: bool,
    damaged_segments: Option<DamagedSegments>,
}

impl Partitions {
    /// Lists the partition folders in the directories, and opens none yet.
    ///
    /// # Errors
    /// A directory cannot be read.
    pub fn new(
        dirs: Vec<Arc<LogDir>>,
        dir_ids: Vec<TopicId>,
        is_dir_missing: bool,
        defaults: TopicConfig,
        replication: Replication,
        high_watermarks: Option<HighWatermarks>,
    ) -> Result<Partitions, StorageError> {
        let mut found_folders: HashMap<TopicPartition, Folders> = HashMap::default();
        let (mut found_futures, mut trash) = (Vec::new(), Trash::default());
        for (at, dir) in dirs.iter().enumerate() {
            dir.reserve().release();
            for PartitionFolder { partition, topic_id } in dir.partitions()? {
                found_folders.entry(partition).or_default().push((at, topic_id));
            }
            for folder in dir.trash_folders()? {
                trash.entry(folder.topic_id).or_default().push((at, folder));
            }
            found_futures.extend(dir.future_folders()?.into_iter().map(|found| (at, found)));
        }
        Ok(Partitions {
            cordoned: dirs.iter().map(|_| AtomicBool::new(false)).collect(),
            open_counts: dirs.iter().map(|_| AtomicUsize::new(0)).collect(),
            dirs,
            dir_ids,
            is_dir_missing,
            defaults: RwLock::new(defaults),
            by_name: RwLock::default(),
            by_id: RwLock::default(),
            found_folders: Mutex::new(found_folders),
            found_futures: Mutex::new(found_futures),
            chosen_dirs: Mutex::default(),
            moving: Mutex::default(),
            deleted_folders: Mutex::default(),
            trash: Mutex::new(trash),
            applied: Mutex::default(),
            unopened: Mutex::default(),
            recently_deleted: Mutex::default(),
            checkpointing: Mutex::default(),
            recovery: Mutex::default(),
            dirty: Mutex::default(),
            replication,
            high_watermarks,
            has_bucket: false,
            damaged_segments: None,
        })
    }

    /// The partitions, with a task that repairs damaged segments.
    pub fn repaired_by(self, damaged_segments: DamagedSegments) -> Partitions {
        Partitions { damaged_segments: Some(damaged_segments), ..self }
    }

    /// The partitions of a node with or without `klog.remote.url`.
    pub fn with_bucket(self, has_bucket: bool) -> Partitions {
        Partitions { has_bucket, ..self }
    }

    pub fn dirs(&self) -> &[Arc<LogDir>] {
        &self.dirs
    }

    /// The ids of the directories whose disk failed.
    pub fn offline_dir_ids(&self) -> Vec<TopicId> {
        let dirs = self.dirs.iter().zip(&self.dir_ids);
        dirs.filter(|(dir, _)| dir.is_offline()).map(|(_, id)| *id).collect()
    }

    pub fn topic(&self, name: &str) -> Option<Arc<TopicLogs>> {
        self.by_name.read().get(&TopicName::new(name).ok()?).cloned()
    }

    pub fn topics(&self) -> Vec<Arc<TopicLogs>> {
        self.by_name.read().values().cloned().collect()
    }

    pub fn topic_by_id(&self, id: TopicId) -> Option<Arc<TopicLogs>> {
        self.by_id.read().get(&id).cloned()
    }

    /// The partitions that are served.
    pub fn online(&self) -> Vec<Arc<Partition>> {
        let mut opened = self.opened();
        opened.retain(|partition| !partition.is_damaged());
        opened
    }

    /// The partition, if it is served.
    pub(crate) fn online_one(&self, id: &TopicPartition) -> Option<Arc<Partition>> {
        let topic = self.by_name.read().get(&id.topic)?.clone();
        let slot = topic.slots.get(usize::try_from(id.partition.get()).ok()?)?;
        slot.online().filter(|it| !it.is_damaged()).cloned()
    }

    /// The partitions with an open log, including those that damage took offline later.
    pub fn opened(&self) -> Vec<Arc<Partition>> {
        let topics = self.by_name.read();
        topics.values().flat_map(|topic| &topic.slots).filter_map(Slot::online).cloned().collect()
    }

    /// The cost of recovery so far.
    pub fn recovery(&self) -> RecoveryTotals {
        *self.recovery.lock()
    }

    /// The effective configs of a topic with these overrides.
    pub fn config_of(&self, overrides: &BTreeMap<String, String>) -> TopicConfig {
        let mut config = self.defaults.read().clone();
        for (key, value) in overrides {
            // Configs that klog ignores were logged when the topic appeared.
            let _ = config.take(key, value);
        }
        config
    }
}
