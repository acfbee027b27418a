//! Partition folders: finds the directory of a partition, removes deleted folders, and moves stray
//! ones away.

use std::path::PathBuf;

use super::Partitions;
use klog_base::{TopicId, TopicPartition, with_causes};
use klog_image::records::topics::PartitionRecord;
use klog_quorum::METADATA_TOPIC;

impl Partitions {
    /// Returns the log directory of a partition, which may not have a folder yet. Other folders of
    /// the same name are moved away. A new partition goes to the directory that a client chose, or to
    /// the assigned one. If no folder has the partition's topic id, the one in the
    /// assigned directory is used all the same: a flipped bit in its id is more likely than a
    /// folder of another topic.
    pub(super) fn find_dir(
        &self,
        partition: &TopicPartition,
        topic_id: TopicId,
        record: &PartitionRecord,
    ) -> Result<usize, String> {
        let found = self.found_folders.lock().remove(partition).unwrap_or_default();
        let named = self.own_dir(record);
        let assigned = named.filter(|id| !is_reserved(*id));
        let assigned_at = assigned.and_then(|id| self.dir_ids.iter().position(|own| *own == id));
        // Two folders have the topic's id if a Kafka was killed at the end of a move.
        let is = |wanted: Option<TopicId>| {
            let matches = || found.iter().filter(move |(_, id)| *id == wanted);
            matches().find(|(at, _)| Some(*at) == assigned_at).or_else(|| matches().next())
        };
        let here = || found.iter().find(|(at, _)| assigned.is_none() || assigned_at == Some(*at));
        let own = is(Some(topic_id)).or_else(|| is(None)).or_else(here).map(|(at, _)| *at);
        for (at, _) in found.iter().filter(|(at, _)| Some(*at) != own) {
            self.move_stray(*at, partition);
        }
        let own = own.or_else(|| self.adopt_future(partition, topic_id, assigned_at));
        let chosen = self.chosen_dirs.lock().remove(partition);
        // A replica in a missing directory is not a new one: an empty one in its place could be elected
        // as leader (KAFKA-16234).
        let is_in_sync = record.isr.contains(&self.replication.broker) && record.leader_epoch > 0;
        let is_unnamed = assigned.is_none() && (named == Some(LOST) || is_in_sync);
        if own.is_none() && self.is_dir_missing && is_unnamed {
            return Err("its log directory is missing: mount it and restart klog".into());
        }
        let is_new = own.is_none() && (assigned.is_none() || assigned_at.is_some());
        let chosen = chosen.filter(|at| is_new && !self.dirs[*at].is_offline());
        match (own.or(chosen).or(assigned_at), assigned) {
            (Some(at), _) => Ok(at),
            (None, Some(id)) => Err(format!(
                "the log directory with directory.id {id} is missing: mount it and restart klog, or delete the topic"
            )),
            (None, None) => {
                self.least_loaded_dir().ok_or_else(|| "every log directory is offline".into())
            }
        }
    }

    /// Renames the folders of deleted partitions, and schedules their removal.
    pub(super) fn schedule_removal(&self, dir: usize, partitions: &[(TopicPartition, i64)]) {
        let names: Vec<&TopicPartition> = partitions.iter().map(|(name, _)| name).collect();
        let (renamed, synced) = self.dirs[dir].schedule_delete_all(&names);
        for (renamed, (_, due)) in renamed.into_iter().zip(partitions) {
            match renamed {
                Ok(path) => self.deleted_folders.lock().push((dir, path, *due)),
                Err(error) => {
                    tracing::error!(error = %with_causes(&error), "cannot remove the folder of a deleted partition");
                }
            }
        }
        if let Err(error) = synced {
            tracing::error!(error = %with_causes(&error), "cannot sync the renaming of deleted partitions' folders; after a power cut they may reappear");
        }
    }

    /// Moves the folders away that belong to no topic.
    pub fn move_stray_folders(&self) {
        let strays: Vec<_> = self.found_folders.lock().drain().collect();
        for (partition, found) in strays {
            if partition.topic.as_str() != METADATA_TOPIC {
                found.iter().for_each(|(dir, _)| self.move_stray(*dir, &partition));
            }
        }
    }

    pub(super) fn move_stray(&self, dir: usize, partition: &TopicPartition) {
        match self.dirs[dir].rename_stray(partition) {
            Ok(path) => {
                tracing::warn!(%partition, path = %path.display(), "renamed a partition folder that belongs to no topic; delete it if you do not need its records")
            }
            Err(error) => {
                tracing::error!(%partition, error = %with_causes(&error), "cannot rename a partition folder that belongs to no topic")
            }
        }
    }

    /// Removes deleted folders whose time has come, and on a full disk all of them. Blocking.
    pub(crate) fn remove_deleted_folders(&self, now: i64) {
        let is_due =
            |(dir, _, due): &mut (usize, PathBuf, i64)| *due <= now || self.dirs[*dir].is_full();
        let due: Vec<_> = self.deleted_folders.lock().extract_if(.., is_due).collect();
        // As long as the folder exists, the next start knows that checkpoints with its name are
        // outdated. So new checkpoints are written first.
        if !due.is_empty() && !self.recently_deleted.lock().is_empty() {
            self.checkpoint();
        }
        for (dir, path, _) in due {
            if let Err(error) = self.dirs[dir].remove(&path) {
                tracing::error!(error = %with_causes(&error), "cannot remove the folder of a deleted partition");
            }
        }
    }
}

/// The id that Kafka records for a replica in an unknown directory that failed.
pub(super) const LOST: TopicId = TopicId([0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 2]);

/// Ids below 100 name no directory (Kafka's `DirectoryId`): unassigned, lost, migrating.
pub(super) fn is_reserved(id: TopicId) -> bool {
    id.0[..15].iter().all(|byte| *byte == 0) && id.0[15] < 100
}

#[cfg(test)]
mod tests {
    use std::path::Path;
    use std::sync::Arc;

    use super::*;
    use crate::partitions::Replication;
    use klog_base::{PartitionIndex, TopicName};
    use klog_config::TopicConfig;
    use klog_log::{FileCache, LogDir};
    use klog_os::Os;

    const TOPIC: TopicId = TopicId([7; 16]);
    const DIRS: [TopicId; 2] = [TopicId([8; 16]), TopicId([9; 16])];

    fn dirs(folder: &Path) -> Vec<Arc<LogDir>> {
        let os = Os::real();
        let files = Arc::new(FileCache::new(os.disk.clone(), 16));
        let open = |name| Arc::new(LogDir::open(&os, &folder.join(name), files.clone()).unwrap());
        ["one", "two"].map(open).into()
    }

    fn partitions(dirs: Vec<Arc<LogDir>>, is_dir_missing: bool) -> Partitions {
        let (replication, _) = Replication::new(1, 0);
        let defaults = TopicConfig::default();
        Partitions::new(dirs, DIRS.into(), is_dir_missing, defaults, replication, None).unwrap()
    }

    fn partition() -> TopicPartition {
        TopicPartition { topic: TopicName::new("t").unwrap(), partition: PartitionIndex::ZERO }
    }

    fn record(dir: TopicId, leader_epoch: i32) -> PartitionRecord {
        PartitionRecord {
            replicas: vec![1],
            isr: vec![1],
            directories: vec![dir],
            leader_epoch,
            ..Default::default()
        }
    }

    #[test]
    fn replica_in_a_missing_directory_is_not_created_anew() {
        let folder = tempfile::tempdir().unwrap();
        let dirs = dirs(folder.path());
        for is_dir_missing in [false, true] {
            let partitions = partitions(dirs.clone(), is_dir_missing);
            let is_found = |record| partitions.find_dir(&partition(), TOPIC, &record).is_ok();
            assert_eq!(is_found(record(LOST, 0)), !is_dir_missing);
            assert_eq!(is_found(record(TopicId::ZERO, 1)), !is_dir_missing, "it was in sync");
            assert!(is_found(record(TopicId::ZERO, 0)), "a new partition");
            assert!(is_found(record(DIRS[1], 1)));
            assert!(!is_found(record(TopicId([1; 16]), 0)));
        }
    }

    #[test]
    fn copy_without_its_log_becomes_the_log() {
        let folder = tempfile::tempdir().unwrap();
        let dirs = dirs(folder.path());
        let name = dirs[1].future_name(&partition());
        let config = Arc::new(TopicConfig::default());
        dirs[1].open_future_log(&name, &partition(), TOPIC, config).unwrap();
        let (copy, log) = (folder.path().join("two").join(name), folder.path().join("two/t-0"));
        let find =
            |dir| partitions(dirs.clone(), false).find_dir(&partition(), TOPIC, &record(dir, 1));
        assert_eq!(find(DIRS[0]), Ok(0), "the metadata name another directory");
        assert!(copy.is_dir() && !log.exists());
        assert_eq!(find(DIRS[1]), Ok(1));
        assert!(!copy.exists() && log.is_dir());
    }
}
