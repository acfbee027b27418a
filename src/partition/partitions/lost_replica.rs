//! Replicas whose log is gone: the folder was removed, or the disk is a new one. Such a replica begins
//! at offset 0, but only once it cannot be elected before it has copied all records.

use super::Partitions;
use super::folders::{LOST, is_reserved};
use klog_base::{Protection, TopicPartition};
use klog_meta::records::topics::PartitionRecord;
use klog_meta::{Image, Topic, allows_unclean};

/// The state of a replica that is about to be opened.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Loss {
    /// The replica has its log, or never had one.
    None,
    /// The replica has lost its log, and gets a new one in any directory.
    BeginsAnew,
    /// The replica has lost its log, and stays offline.
    Waits,
}

impl Partitions {
    pub(super) fn loss(
        &self,
        image: &Image,
        topic: &Topic,
        at: usize,
        id: &TopicPartition,
    ) -> Loss {
        let record = &topic.partitions[at];
        let was_known = self.lost.lock().remove(&(topic.id, at));
        if !was_known && !self.has_lost_log(id, record) || Protection::LostReplicas.is_off() {
            return Loss::None;
        }
        if !self.may_replace_lost(image, topic, record) {
            self.lost.lock().insert((topic.id, at));
            self.report_lost(topic, record);
            tracing::error!(
                partition = %id,
                "the replica has lost its records, and is offline until another one leads. If its disk is not mounted, mount it and restart klog. If no replica has the records, `klog topics alter {} -c unclean.leader.election.enable=true` goes on without them",
                topic.name
            );
            return Loss::Waits;
        }
        let leftovers = self.found_folders.lock().remove(id).unwrap_or_default();
        leftovers.iter().for_each(|(dir, _)| self.move_stray(*dir, id));
        self.dirs.iter().for_each(|dir| dir.forget_log(id));
        tracing::warn!(partition = %id, "the replica has lost its records; copying them from its leader");
        Loss::BeginsAnew
    }

    /// Whether a lost replica waits, and need not any more.
    pub(super) fn has_waited(&self, image: &Image, topic: &Topic, at: usize) -> bool {
        let may_replace = |record| self.may_replace_lost(image, topic, record);
        self.lost.lock().contains(&(topic.id, at))
            && topic.partitions.get(at).is_some_and(may_replace)
    }

    /// A directory that cannot be opened may still have the log. The only replica has nobody to copy
    /// from.
    fn has_lost_log(&self, id: &TopicPartition, record: &PartitionRecord) -> bool {
        let Some(known) = &self.high_watermarks else { return false };
        let is_missing = known.take_missing(id);
        let is_elsewhere = self
            .own_dir(record)
            .is_some_and(|dir| dir == LOST || !is_reserved(dir) && !self.dir_ids.contains(&dir));
        let has_log = || self.dirs.iter().any(|dir| dir.has_log(id).unwrap_or(true));
        record.replicas.len() > 1
            && !self.is_dir_missing
            && (is_missing || is_elsewhere && !has_log())
    }

    fn may_replace_lost(&self, image: &Image, topic: &Topic, record: &PartitionRecord) -> bool {
        let are_all_lost = record.directories.iter().all(|dir| *dir == LOST);
        self.is_expendable(record) || are_all_lost && allows_unclean(image, topic)
    }
}
