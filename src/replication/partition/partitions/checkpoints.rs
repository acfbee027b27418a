//! Checkpoints: each log directory records up to which offset its logs are flushed, and where they
//! start.

use std::sync::Arc;

use super::{Partitions, Slot};
use klog_base::{Offset, PartitionIndex, TopicPartition};
use klog_log::{LogDir, PartitionOffsets};

impl Partitions {
    /// Writes the checkpoints of all online directories. Returns the directories where that worked.
    /// Blocking.
    pub fn checkpoint(&self) -> Vec<Arc<LogDir>> {
        let _guard = self.checkpointing.lock();
        let recently_deleted = std::mem::take(&mut *self.recently_deleted.lock());
        let mut starts = vec![PartitionOffsets::new(); self.dirs.len()];
        for (partition, dir) in self.unopened() {
            starts[dir]
                .insert(partition.clone(), self.dirs[dir].checkpointed_log_start(&partition));
        }
        let (opened, futures) = (self.opened(), self.futures());
        let mut written = Vec::new();
        for (dir, mut starts) in self.dirs.iter().zip(starts).filter(|(dir, _)| !dir.is_offline()) {
            dir.begin_checkpoints();
            let here = opened.iter().filter(|partition| partition.is_in(dir));
            let mut points = PartitionOffsets::new();
            let mut moved = Vec::new();
            for partition in here {
                let mut log = partition.log();
                if !partition.is_in(dir) {
                    continue; // moved while this waited for its lock
                }
                // Without a recovery point, the next start checks the whole log of a damaged
                // partition.
                if !partition.is_damaged() {
                    points.insert(partition.id.clone(), log.recovery_point());
                }
                let start = log.confirm_start();
                starts.insert(partition.id.clone(), start);
                if log.lasting_start() < start {
                    moved.push((partition, start));
                }
            }
            let copies = futures.iter().filter(|(_, future)| Arc::ptr_eq(&future.dir, dir));
            let mut stored = Vec::new();
            for (partition, future) in copies {
                let offsets = future.with_log(|log| (log.recovery_point(), log.confirm_start()));
                let Some((point, start)) = offsets else { continue };
                points.insert(partition.id.clone(), point);
                starts.insert(partition.id.clone(), start);
                stored.push((future, start));
            }
            starts.retain(|_, start| *start > Offset::ZERO);
            match dir.write_checkpoints(&points, &starts) {
                Ok(()) => {
                    moved
                        .iter()
                        .for_each(|(partition, start)| partition.log().set_stored_start(*start));
                    stored.iter().for_each(|(future, start)| future.start_stored(*start));
                    written.push(dir.clone());
                }
                Err(error) if error.is_no_room() => dir.set_full(true),
                Err(error) => dir.fail(&error),
            }
        }
        if written.len() < self.dirs.iter().filter(|dir| !dir.is_offline()).count() {
            self.recently_deleted.lock().extend(recently_deleted);
        }
        written
    }

    /// Partitions that could not be opened although they have a folder.
    fn unopened(&self) -> Vec<(TopicPartition, usize)> {
        let topics = self.by_name.read();
        let mut unopened = Vec::new();
        for topic in topics.values() {
            for (at, slot) in topic.slots.iter().enumerate() {
                if let Slot::Offline(Some(dir)) = slot {
                    let partition = PartitionIndex::new(at as i32);
                    unopened.push((TopicPartition { topic: topic.name.clone(), partition }, *dir));
                }
            }
        }
        unopened
    }
}
