//! Replicas whose log is not open: the disk is full, or the log is damaged or gone. [`Unopened`] decides
//! their fate, and this file carries it out.

use super::Partitions;
use super::folders::{LOST, is_reserved};
use klog_base::{Protection, TopicPartition, with_causes};
use klog_image::records::topics::PartitionRecord;
use klog_image::{Image, Topic, allows_unclean};
use klog_replica::{Cause, Fate, Standing, Unopened};

impl Partitions {
    pub(super) fn note_unopened(&self, topic: &Topic, at: usize, cause: Cause) {
        self.unopened.lock().insert((topic.id, at), Unopened::new(cause));
    }

    /// `None` for a replica that is open, or that stays offline until a restart.
    pub(super) fn fate(&self, image: &Image, topic: &Topic, at: usize) -> Option<Fate> {
        let (record, mut unopened) = (topic.partitions.get(at)?, self.unopened.lock());
        let replica = unopened.get_mut(&(topic.id, at))?;
        let are_all_lost = record.directories.iter().all(|dir| *dir == LOST);
        Some(replica.fate(Standing {
            is_expendable: self.is_expendable(record),
            is_marked_lost: self.own_dir(record) == Some(LOST),
            leads: record.leader == self.replication.broker,
            is_given_up: are_all_lost && allows_unclean(image, topic),
        }))
    }

    /// Forgets a replica that was moved to other brokers. Returns whether it had no log here.
    pub(super) fn stops_waiting(&self, topic: &Topic, at: usize) -> bool {
        let mut unopened = self.unopened.lock();
        let is_damaged = |it: &Unopened| matches!(it.cause, Cause::Damaged { .. });
        unopened.get(&(topic.id, at)).is_some_and(|it| !is_damaged(it))
            && unopened.remove(&(topic.id, at)).is_some()
    }

    /// Prepares the folders of a replica that is about to be opened. `None`: nothing was wrong with it.
    pub(super) fn settle(
        &self,
        image: &Image,
        topic: &Topic,
        at: usize,
        id: &TopicPartition,
    ) -> Option<Fate> {
        let record = &topic.partitions[at];
        if self.fate(image, topic, at).is_none() && self.has_lost_log(id, record) {
            self.note_unopened(topic, at, Cause::Lost);
        }
        let fate = self.fate(image, topic, at)?;
        match fate {
            Fate::Waits => {
                self.report_lost(topic, record);
                tracing::error!(
                    partition = %id,
                    "the replica has lost its records, and is offline until another one leads. If its disk is not mounted, mount it and restart klog. If no replica has the records, `klog cluster elect {}:{at} --unclean` goes on without them",
                    topic.name
                );
                return Some(fate);
            }
            Fate::Retries { .. } => {}
            Fate::BeginsAnew { stray_in: Some(dir) } => self.move_damaged(dir, id),
            Fate::BeginsAnew { stray_in: None } => {
                let leftovers = self.found_folders.lock().remove(id).unwrap_or_default();
                leftovers.iter().for_each(|(dir, _)| self.move_stray(*dir, id));
                self.dirs.iter().for_each(|dir| dir.forget_log(id));
                match self.is_expendable(record) {
                    true => {
                        tracing::warn!(partition = %id, "the replica has lost its records; copying them from its leader")
                    }
                    false => {
                        tracing::warn!(partition = %id, "no replica has the records; the partition begins empty")
                    }
                }
            }
        }
        self.unopened.lock().remove(&(topic.id, at));
        Some(fate)
    }

    /// A directory that cannot be opened may still have the log. The only replica of a partition may
    /// lose its folder, as on a single node, but not its disk: that may only not be mounted.
    fn has_lost_log(&self, id: &TopicPartition, record: &PartitionRecord) -> bool {
        let Some(known) = &self.high_watermarks else { return false };
        let is_missing = known.take_missing(id) && record.replicas.len() > 1;
        let is_elsewhere = self
            .own_dir(record)
            .is_some_and(|dir| dir == LOST || !is_reserved(dir) && !self.dir_ids.contains(&dir));
        let has_log = || self.dirs.iter().any(|dir| dir.has_log(id).unwrap_or(true));
        !self.is_dir_missing
            && (is_missing || is_elsewhere && !has_log())
            && !Protection::LostReplicas.is_off()
    }

    fn move_damaged(&self, dir: usize, partition: &TopicPartition) {
        match self.dirs[dir].rename_stray(partition) {
            Ok(path) => {
                tracing::warn!(%partition, path = %path.display(), "copying the partition from its leader; renamed the folder with the unusable log: delete it if you do not need it");
            }
            Err(error) => {
                tracing::error!(%partition, error = %with_causes(&error), "cannot rename the folder with the damaged log");
            }
        }
    }
}
