//! Keeps the folders of deleted topics while the metadata have them in the trash, and brings them
//! back with their topic.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::Partitions;
use crate::local::Partition;
use klog_base::{HashMap, Millis, PartitionIndex, TopicId, TopicPartition, with_causes};
use klog_image::{Image, Topic};
use klog_log::{LogOffsets, TrashFolder};
use klog_replica::Cause;

/// A broker outwaits the controller, whose clock may differ. It cannot wait for the entry's removal,
/// because a controller of Apache Kafka may have taken over.
const GRACE_MS: i64 = 300_000;

/// The folders in the trash, each with the index of its log directory.
pub(super) type Trash = HashMap<TopicId, Vec<(usize, TrashFolder)>>;

impl Partitions {
    /// Moves the folder of a partition that was open into the trash.
    pub(super) fn trash_open(&self, dir: usize, partition: &Partition) {
        let mut log = partition.log();
        let offsets = LogOffsets {
            start: log.confirm_start(),
            recovery_point: log.recovery_point(),
            high_watermark: log.high_watermark(),
            cleaned: self.dirs[dir].cleaner_offset(&partition.id),
        };
        drop(log);
        self.move_to_trash(dir, (&partition.id, partition.topic_id), offsets);
    }

    /// Moves the folder of a partition that is not open into the trash.
    pub(super) fn trash_closed(&self, dir: usize, partition: &TopicPartition, id: TopicId) {
        let mut offsets = self.dirs[dir].checkpointed_offsets(partition);
        if let Some(known) = &self.high_watermarks {
            offsets.high_watermark = known.take(partition);
        }
        self.move_to_trash(dir, (partition, id), offsets);
    }

    fn move_to_trash(
        &self,
        dir: usize,
        (partition, id): (&TopicPartition, TopicId),
        offsets: LogOffsets,
    ) {
        match self.dirs[dir].move_to_trash(partition, id, offsets) {
            Ok(folder) => self.trash.lock().entry(id).or_default().push((dir, folder)),
            Err(error) => {
                tracing::error!(%partition, error = %with_causes(&error), "cannot move a deleted partition into the trash");
            }
        }
    }

    /// Moves the folders of topics into the trash that were deleted while this broker was away.
    pub(super) fn trash_found(&self, image: &Image, now: i64) {
        let mut deleted: BTreeMap<usize, Vec<(TopicPartition, i64)>> = BTreeMap::new();
        self.found_folders.lock().retain(|partition, folders| {
            let is_trashed = |id: &TopicId| image.trashed(*id).is_some();
            folders.retain(|(dir, id)| {
                let Some(id) = id.filter(is_trashed) else { return true };
                self.trash_closed(*dir, partition, id);
                self.recently_deleted.lock().insert(partition.topic.clone());
                deleted.entry(*dir).or_default().push((partition.clone(), now));
                false
            });
            !folders.is_empty()
        });
        deleted.into_iter().for_each(|(dir, partitions)| self.schedule_removal(dir, &partitions));
    }

    /// Takes the folders of a topic that is new to this broker out of the trash. Returns whether the
    /// topic comes from there. A replica whose folder is gone has lost its log.
    pub(super) fn restore(&self, topic: &Arc<Topic>, image: &Image) -> bool {
        let id = |at: i32| TopicPartition {
            topic: topic.name.clone(),
            partition: PartitionIndex::new(at),
        };
        let is_here = |at: i32| {
            let record = usize::try_from(at).ok().and_then(|at| topic.partitions.get(at));
            record.is_some_and(|record| record.replicas.contains(&self.replication.broker))
        };
        let mut by_dir: BTreeMap<usize, Vec<(TopicPartition, TrashFolder)>> = BTreeMap::new();
        if let Some(folders) = self.trash.lock().get_mut(&topic.id) {
            for (dir, folder) in folders.extract_if(.., |(_, it)| is_here(it.partition)) {
                by_dir.entry(dir).or_default().push((id(folder.partition), folder));
            }
        }
        by_dir.iter().for_each(|(dir, folders)| self.restore_in(*dir, folders));
        let expected = image.trash_entry(topic.id).map_or(0, |entry| entry.partitions());
        for at in (0..expected).filter(|at| is_here(*at as i32) && !self.is_dir_missing) {
            if !self.found_folders.lock().contains_key(&id(at as i32)) {
                self.note_unopened(topic, at, Cause::Lost);
            }
        }
        !by_dir.is_empty()
    }

    fn restore_in(&self, dir: usize, folders: &[(TopicPartition, TrashFolder)]) {
        for (partition, _) in folders {
            let others = self.found_folders.lock().remove(partition).unwrap_or_default();
            others.iter().for_each(|(dir, _)| self.move_stray(*dir, partition));
        }
        if let Err(error) = self.dirs[dir].restore(folders) {
            tracing::error!(error = %with_causes(&error), "cannot take a topic out of the trash; the next start tries again");
        }
        for (partition, folder) in folders {
            if self.dirs[dir].has_folder(partition) {
                let found = vec![(dir, Some(folder.topic_id))];
                self.found_folders.lock().insert(partition.clone(), found);
            }
            if let Some(known) = &self.high_watermarks {
                known.restore(partition, folder.offsets.high_watermark);
            }
        }
    }

    /// Gives up the folders whose topic has left the trash, and all on a disk that fills. Blocking.
    pub(crate) fn empty_trash(&self, now: Millis) {
        // The first image tells what the folders are.
        let Some(image) = self.applied.try_lock().filter(|it| it.brokers().len() > 0) else {
            return;
        };
        let mut trash = self.trash.lock();
        if trash.is_empty() {
            return;
        }
        let is_full = Vec::from_iter(self.dirs.iter().map(|dir| dir.is_nearly_full()));
        trash.retain(|id, folders| {
            let entry = image.trashed(*id);
            let entry = entry.filter(|it| now.0.saturating_sub(GRACE_MS) < it.expires_at().0);
            let before = folders.len();
            let due = folders.extract_if(.., |(dir, _)| entry.is_none() || is_full[*dir]);
            self.deleted_folders.lock().extend(due.map(|(dir, it)| (dir, it.path, now.0)));
            if let Some(entry) = entry.filter(|_| folders.len() < before) {
                tracing::warn!(
                    topic = entry.name(),
                    "the disk is nearly full: removed a deleted topic from the trash"
                );
            }
            !folders.is_empty()
        });
    }

    /// The topics in the trash of which this broker lacks a partition.
    pub fn incomplete_in_trash(&self) -> Vec<TopicId> {
        let Some(image) = self.applied.try_lock() else { return Vec::new() };
        let trash = self.trash.lock();
        let entries = image.trash().filter(|entry| !entry.is_restored() && !self.is_dir_missing);
        let incomplete =
            entries.filter(|it| trash.get(&it.id).map_or(0, Vec::len) < it.partitions());
        incomplete.map(|entry| entry.id).collect()
    }
}
