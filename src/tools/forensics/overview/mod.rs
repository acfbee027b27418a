//! Summary of a data directory: topics, partitions, groups, open transactions and damage.

mod coordinator_state;
mod partition;

use klog_log::file_names::{
    CLEAN_SHUTDOWN, LEADER_EPOCH_CHECKPOINT, LOG_START_CHECKPOINT, META_PROPERTIES,
    RECOVERY_POINT_CHECKPOINT, REPLICATION_CHECKPOINT,
};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

pub use coordinator_state::{GroupOffset, Groups, TransactionalId};
pub use partition::PartitionView;

use super::cluster_metadata::Metadata;
use super::decode::InternalTopic;
use super::partition_dir::PartitionDir;
use super::verify::{DataDir, MISSING_PARTITION};
use klog_base::{Offset, TopicPartition, in_parallel};
use klog_log::{
    MetaPropertiesFile, PartitionOffsets, StorageError, read_meta_properties, read_offsets,
};
use klog_os::Disk;

#[derive(Debug)]
pub struct Overview {
    pub path: PathBuf,
    /// From `meta.properties`.
    pub properties: MetaPropertiesFile,
    /// True after a clean shutdown, until the next start.
    pub stopped_cleanly: bool,
    /// `None` if the directory has no metadata log.
    pub metadata: Option<Metadata>,
    /// Ordered by topic and partition.
    pub partitions: Vec<PartitionView>,
    /// Assigned to this directory, but missing.
    pub absent: Vec<TopicPartition>,
    pub groups: Groups,
    /// By producer id.
    pub transactions: BTreeMap<i64, TransactionalId>,
    /// Unreadable files with the reason.
    pub unreadable: Vec<(PathBuf, String)>,
}

#[derive(Clone, Copy)]
pub struct OverviewOptions<'a> {
    pub threads: usize,
    /// Selects partitions. Kafka's internal topics are read in any case.
    pub wanted: &'a (dyn Fn(&PartitionDir) -> bool + Sync),
    /// Called with the number of bytes processed since the last call.
    pub progress: &'a (dyn Fn(u64) + Sync),
}

impl Overview {
    /// Reads all batches of the partitions in `folders`, which belong to data directory `path`.
    pub fn of(
        disk: &dyn Disk,
        path: &Path,
        folders: &[PartitionDir],
        options: OverviewOptions<'_>,
    ) -> Result<Overview, StorageError> {
        let mut unreadable = Vec::new();
        let mut checkpoint = |name: &str| -> Result<PartitionOffsets, StorageError> {
            let file = path.join(name);
            let read = read_offsets(disk, &file)?;
            if let klog_log::Checkpoint::Damaged(why) = &read {
                unreadable.push((file, why.clone()));
            }
            Ok(read.or_default())
        };
        let starts = checkpoint(LOG_START_CHECKPOINT)?;
        for other in [RECOVERY_POINT_CHECKPOINT, REPLICATION_CHECKPOINT] {
            checkpoint(other)?;
        }
        let internal = |folder: &&PartitionDir| InternalTopic::of(&folder.topic()).is_some();
        let read: Vec<&PartitionDir> =
            folders.iter().filter(|folder| (options.wanted)(folder) || internal(folder)).collect();
        let views = in_parallel(options.threads, &read, |folder| {
            let start = folder.partition.as_ref().and_then(|at| starts.get(at));
            PartitionView::read(disk, folder, start.copied(), options.progress)
        });
        let mut views = views.into_iter().collect::<Result<Vec<_>, _>>()?;
        let (mut groups, mut transactions) = (Groups::default(), BTreeMap::new());
        for view in &views {
            match InternalTopic::of(&view.folder.topic()) {
                Some(InternalTopic::Groups) => coordinator_state::groups(disk, view, &mut groups)?,
                Some(InternalTopic::Transactions) => {
                    coordinator_state::transactions(disk, view, &mut transactions)?;
                }
                Some(InternalTopic::Metadata | InternalTopic::Shares) | None => {}
            }
        }
        views.retain(|view| (options.wanted)(&view.folder));
        let dir = DataDir::load(disk, path)?;
        let metadata = dir.metadata(disk)?;
        let mut absent =
            metadata.as_ref().map_or(Vec::new(), |metadata| dir.missing_partitions(metadata));
        absent.retain(|it| (options.wanted)(&PartitionDir::at(&path.join(it.to_string()))));
        Ok(Overview {
            path: path.into(),
            properties: read_meta_properties(disk, path)?,
            stopped_cleanly: disk.open(&path.join(CLEAN_SHUTDOWN), klog_os::OpenMode::Read).is_ok(),
            metadata,
            absent,
            partitions: views,
            groups,
            transactions,
            unreadable,
        })
    }

    /// End offset of each partition.
    pub fn ends(&self) -> BTreeMap<TopicPartition, Offset> {
        let end = |view: &PartitionView| {
            let at = view.folder.partition.clone().filter(|_| view.folder.suffix.is_none())?;
            Some((at, view.end()))
        };
        self.partitions.iter().filter_map(end).collect()
    }

    /// Damaged files with the reason.
    pub fn damage(&self) -> Vec<(PathBuf, String)> {
        let mut all = self.unreadable.clone();
        if let MetaPropertiesFile::Unusable(why) = &self.properties {
            all.push((self.path.join(META_PROPERTIES), why.clone()));
        }
        all.extend(
            self.absent
                .iter()
                .map(|it| (self.path.join(it.to_string()), MISSING_PARTITION.to_owned())),
        );
        for view in &self.partitions {
            all.extend(view.damage.iter().cloned());
            if let Some(why) = self.foreign(view) {
                all.push((view.folder.path.clone(), why));
            }
        }
        all
    }

    /// Describes a topic id that differs from the metadata log.
    fn foreign(&self, view: &PartitionView) -> Option<String> {
        let topic = view.folder.topic();
        let known = self.metadata.as_ref()?.image.topic(&topic)?.id;
        let here = view.topic_id.filter(|_| view.folder.suffix.is_none())?;
        (known != here).then(|| {
            format!("partition.metadata has topic id {here}, the metadata log has {known}")
        })
    }
}

/// The reason why `leader-epoch-checkpoint` is unreadable.
fn epochs_problem(disk: &dyn Disk, folder: &Path) -> Result<Option<String>, StorageError> {
    match klog_log::read_epochs(disk, &folder.join(LEADER_EPOCH_CHECKPOINT))? {
        klog_log::Checkpoint::Damaged(why) => Ok(Some(why)),
        klog_log::Checkpoint::Read(_) | klog_log::Checkpoint::Missing => Ok(None),
    }
}

#[cfg(test)]
#[path = "../overview_tests.rs"]
mod tests;
