//! Closes the replicas of deleted topics, and those that were moved to other brokers.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use super::{Partitions, Slot, TopicLogs};
use crate::local::Partition;
use klog_base::{HashMap, PartitionIndex, TopicPartition};
use klog_image::Image;

impl Partitions {
    /// Deletes the replica of a partition that was moved to other brokers.
    pub(super) fn remove_replica(&self, partition: &Arc<Partition>, now: i64) {
        let (dir, due) = self.retire(partition, now);
        tracing::info!(partition = %partition.id, "deleted the replica: the partition was moved to other brokers");
        self.recently_deleted.lock().insert(partition.id.topic.clone());
        self.schedule_removal(dir, &[(partition.id.clone(), due)]);
        partition.wake();
    }

    /// Takes a partition offline that will be deleted. Returns its directory and when to remove the
    /// files.
    pub(super) fn retire(&self, partition: &Arc<Partition>, now: i64) -> (usize, i64) {
        let mut log = partition.log();
        log.take_offline();
        partition.mark_deleted();
        let due = now.saturating_add(log.config().file_delete_delay_ms);
        drop(log);
        self.give_up_move(partition);
        let dir = self.dir_index(&partition.dir());
        self.open_counts[dir].fetch_sub(1, Ordering::Relaxed);
        (dir, due)
    }

    pub(super) fn delete(&self, topics: &[Arc<TopicLogs>], image: &Image, now: i64) {
        let mut folders: HashMap<usize, Vec<(TopicPartition, i64)>> = HashMap::default();
        let mut waiting = Vec::new();
        for topic in topics {
            self.by_name.write().remove(&topic.name);
            self.by_id.write().remove(&topic.id);
            self.recently_deleted.lock().insert(topic.name.clone());
            let is_trashed = image.trashed(topic.id).is_some();
            for (at, slot) in topic.slots.iter().enumerate() {
                self.unopened.lock().remove(&(topic.id, at));
                match slot {
                    Slot::Online(partition) => {
                        let (dir, due) = self.retire(partition, now);
                        if is_trashed {
                            self.trash_open(dir, partition);
                        }
                        folders.entry(dir).or_default().push((partition.id.clone(), due));
                        waiting.push(partition);
                    }
                    Slot::Offline(Some(dir)) => {
                        let partition = PartitionIndex::new(at as i32);
                        let partition = TopicPartition { topic: topic.name.clone(), partition };
                        let due = now.saturating_add(self.defaults.read().file_delete_delay_ms);
                        if is_trashed {
                            self.trash_closed(*dir, &partition, topic.id);
                        }
                        folders.entry(*dir).or_default().push((partition, due));
                    }
                    Slot::Offline(None) | Slot::Remote => {}
                }
            }
        }
        folders.into_iter().for_each(|(dir, partitions)| self.schedule_removal(dir, &partitions));
        waiting.iter().for_each(|partition| partition.wake());
    }
}
