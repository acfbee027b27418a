//! Moves of replicas between the log directories of this broker (KIP-113): begins a future log, puts
//! it into the place of the partition's log, or deletes it.

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use super::{Partitions, Slot};
use crate::future_log::FutureLog;
use crate::local::Partition;
use klog_base::{ErrorCode, TopicId, TopicPartition, with_causes};
use klog_image::{Image, ReplicaDir};
use klog_log::{FutureFolder, LogDir, StorageError};

/// The most directories that are remembered for partitions that do not exist.
const MAX_CHOSEN: usize = 100_000;

/// A partition and its copy in another log directory.
pub(crate) type Move = (Arc<Partition>, Arc<FutureLog>);

/// Why a move does not begin.
#[derive(Debug, thiserror::Error)]
pub enum MoveRefused {
    /// The broker has no replica. If it gets one, the replica will be in the chosen directory.
    #[error("this broker has no replica of the partition yet")]
    NoReplica,
    /// As `NoReplica`.
    #[error("the partition does not exist yet")]
    NoPartition,
    #[error("a log directory or the partition is offline")]
    Offline,
    #[error("cannot create the copy: {0}")]
    Failed(String),
}

impl MoveRefused {
    pub fn code(&self) -> ErrorCode {
        match self {
            MoveRefused::NoReplica => ErrorCode::ReplicaNotAvailable,
            MoveRefused::NoPartition => ErrorCode::UnknownTopicOrPartition,
            MoveRefused::Offline | MoveRefused::Failed(_) => ErrorCode::KafkaStorageError,
        }
    }
}

impl Partitions {
    /// The log directory with this absolute path, with its index.
    pub fn dir_at(&self, path: &Path) -> Option<(usize, &Arc<LogDir>)> {
        let is_wanted =
            |dir: &Arc<LogDir>| std::path::absolute(dir.folder()).is_ok_and(|it| it == path);
        self.dirs.iter().enumerate().find(|(_, dir)| is_wanted(dir))
    }

    /// Begins to move a partition to the log directory `to`. Another move of the partition ends.
    /// Returns `None` if there is nothing to do. Blocking.
    ///
    /// `all_online`: no log directory is offline. An offline one may have an older copy.
    ///
    /// # Errors
    /// See [`MoveRefused`].
    pub fn begin_move(
        &self,
        id: &TopicPartition,
        to: usize,
        all_online: bool,
    ) -> Result<Option<Move>, MoveRefused> {
        let _one_at_a_time = self.moving.lock();
        let slot = self
            .topic(id.topic.as_str())
            .and_then(|topic| topic.slots.get(usize::try_from(id.partition.get()).ok()?).cloned());
        let partition = match slot {
            Some(Slot::Online(partition)) if !partition.is_damaged() => partition,
            Some(Slot::Online(_) | Slot::Offline(_)) => return Err(MoveRefused::Offline),
            none => {
                let mut chosen = self.chosen_dirs.lock();
                if chosen.len() < MAX_CHOSEN || chosen.contains_key(id) {
                    chosen.insert(id.clone(), to);
                }
                return Err(match none {
                    Some(_) => MoveRefused::NoReplica,
                    None => MoveRefused::NoPartition,
                });
            }
        };
        let known = partition.future.lock().clone();
        if known.is_some_and(|known| Arc::ptr_eq(&known.dir, &self.dirs[to])) {
            return Ok(None);
        }
        self.give_up_move(&partition);
        if partition.is_in(&self.dirs[to]) {
            return Ok(None);
        }
        if !all_online || partition.log().is_offline() {
            return Err(MoveRefused::Offline);
        }
        let name = self.dirs[to].future_name(id);
        let future = self.open_future(&partition, to, name);
        future.map(|future| Some((partition, future))).map_err(MoveRefused::Failed)
    }

    fn open_future(
        &self,
        partition: &Arc<Partition>,
        to: usize,
        name: String,
    ) -> Result<Arc<FutureLog>, String> {
        let (dir, config) = (&self.dirs[to], partition.log().config().clone());
        let opened = dir.open_future_log(&name, &partition.id, partition.topic_id, config);
        let (log, _) = opened.map_err(|error| with_causes(&error))?;
        let future = Arc::new(FutureLog::new(dir.clone(), self.dir_ids[to], name, log));
        *partition.future.lock() = Some(future.clone());
        // A deletion that did not see the copy leaves it here.
        if partition.is_deleted() {
            self.give_up_move(partition);
        }
        Ok(future)
    }

    /// Deletes the future log of a partition, if there is one. Blocking.
    pub(crate) fn give_up_move(&self, partition: &Partition) {
        let Some(future) = partition.future.lock().take() else { return };
        future.cancelled.cancel();
        // Waits for the end of the current round.
        let is_over = future.replica().take().is_none();
        if !is_over {
            self.delete_future(self.dir_index(&future.dir), &future.folder, &partition.id);
        }
    }

    fn delete_future(&self, dir: usize, folder: &str, partition: &TopicPartition) {
        match self.dirs[dir].schedule_delete_future(folder, partition) {
            Ok(path) => self.deleted_folders.lock().push((dir, path, 0)),
            Err(error) => {
                tracing::error!(%partition, error = %with_causes(&error), "cannot delete the copy of a partition in another log directory");
            }
        }
    }

    /// Whether the metadata have the log directory of a partition's future log. The log is replaced
    /// only afterwards: a start that finds only the copy takes it for the log then.
    pub(crate) fn is_move_recorded(
        &self,
        partition: &Partition,
        future: &FutureLog,
        image: &Image,
    ) -> bool {
        let index = partition.id.partition.get();
        let known = image.replica_dir(partition.topic_id, index, self.replication.broker);
        known == Some(future.dir_id) || !image.has_replica_dirs()
    }

    /// Tells the controller where a partition will be.
    pub(crate) fn report_move(&self, partition: &Partition, future: &FutureLog) {
        let (topic, partition) = (partition.topic_id, partition.id.partition.get());
        self.replication.report_dir(ReplicaDir { topic, partition, dir: future.dir_id });
    }

    /// Puts the copy into the place of the partition's log. Returns false if the copy has not all
    /// records, or is not fully stored. Blocking.
    ///
    /// # Errors
    /// A disk failed. The partition has its old log.
    pub(crate) fn finish_move(
        &self,
        partition: &Arc<Partition>,
        future: &FutureLog,
        now: i64,
    ) -> Result<bool, StorageError> {
        let mut replica = future.replica();
        let Some(copy) = replica.as_mut() else { return Ok(false) };
        // After a failed fsync, a later success proves nothing.
        let stored = |done: Result<(), StorageError>| {
            done.inspect_err(|error| {
                if !error.is_no_room() {
                    future.dir.fail(error);
                }
            })
        };
        // Most of the work, before the partition is locked.
        stored(copy.log().flush_all())?;
        let mut current = partition.replica();
        let start = current.log.confirm_start();
        let is_complete = copy.has_all(&current) && future.has_stored(start);
        if partition.is_deleted() || current.log.is_offline() || !is_complete {
            return Ok(false);
        }
        stored(copy.log().prepare_to_replace(&current.log))?;
        let from = partition.dir().clone();
        let cleaned = from.cleaner_offset(&partition.id);
        stored(future.dir.set_cleaner_offset(&partition.id, cleaned))?;
        let (mut renamed, synced) = from.schedule_delete_all(&[&partition.id]);
        let old = renamed.remove(0)?;
        if let Err(error) = synced {
            tracing::error!(error = %with_causes(&error), "cannot sync the renaming of a moved partition's folder");
        }
        if let Err(error) = future.dir.adopt_future_log(copy.log()) {
            from.undo_delete(&old, &partition.id)?;
            return Err(error);
        }
        copy.replace(&mut current);
        partition.moved(&current, future.dir.clone());
        let due = now.saturating_add(current.log.config().file_delete_delay_ms);
        drop(current);
        *replica = None;
        drop(replica);
        partition.future.lock().take_if(|known| std::ptr::eq(&**known, future));
        let (from, to) = (self.dir_index(&from), self.dir_index(&future.dir));
        self.open_counts[from].fetch_sub(1, Ordering::Relaxed);
        self.open_counts[to].fetch_add(1, Ordering::Relaxed);
        self.deleted_folders.lock().push((from, old, due));
        Ok(true)
    }

    /// Continues the moves that the last stop interrupted, and deletes copies that no partition
    /// needs. Call this once all partitions are open. Blocking.
    pub(crate) fn resume_moves(&self) -> Vec<Move> {
        let found = std::mem::take(&mut *self.found_futures.lock());
        let mut resumed = Vec::new();
        for (dir, FutureFolder { partition: id, topic_id, name }) in found {
            let topic = self.topic(id.topic.as_str());
            let slot = topic.as_ref().filter(|topic| topic_id.is_none_or(|it| it == topic.id));
            let slot = slot.and_then(|topic| topic.slots.get(id.partition.get() as usize));
            let partition = match slot {
                Some(Slot::Online(partition)) => partition,
                // The copy may be the only readable one.
                Some(Slot::Offline(_)) => continue,
                Some(Slot::Remote) | None => {
                    self.delete_future(dir, &name, &id);
                    continue;
                }
            };
            if partition.is_in(&self.dirs[dir]) || partition.future.lock().is_some() {
                self.delete_future(dir, &name, &id);
                continue;
            }
            match self.open_future(partition, dir, name) {
                Ok(future) => resumed.push((partition.clone(), future)),
                Err(error) => {
                    tracing::error!(partition = %id, error, "cannot continue to move a partition to another log directory");
                }
            }
        }
        resumed
    }

    /// Makes the copy of a partition its log, if the partition has no other folder, and the metadata
    /// name the copy's directory: a stop interrupted the end of the move. Returns the directory.
    pub(super) fn adopt_future(
        &self,
        partition: &TopicPartition,
        topic: TopicId,
        assigned: Option<usize>,
    ) -> Option<usize> {
        let mut found = self.found_futures.lock();
        let is_log = |(dir, folder): &(usize, FutureFolder)| {
            folder.partition == *partition
                && folder.topic_id == Some(topic)
                && Some(*dir) == assigned
        };
        let at = found.iter().position(is_log)?;
        let (dir, folder) = found.remove(at);
        match self.dirs[dir].adopt_future(&folder.name, partition) {
            Ok(_) => {
                tracing::info!(%partition, folder = %self.dirs[dir].folder().display(), "finished moving the partition to another log directory");
                Some(dir)
            }
            Err(error) => {
                tracing::error!(%partition, error = %with_causes(&error), "cannot finish moving a partition to another log directory");
                None
            }
        }
    }

    /// Whether a partition is being moved to the directory with this id.
    pub(super) fn moves_to(&self, partition: &Partition, dir: TopicId) -> bool {
        let runs = partition.future.lock().as_ref().is_some_and(|future| future.dir_id == dir);
        runs || self
            .found_futures
            .lock()
            .iter()
            .any(|(at, found)| found.partition == partition.id && self.dir_ids[*at] == dir)
    }

    /// The futures of all open partitions.
    pub fn futures(&self) -> Vec<Move> {
        let futures = self.opened().into_iter();
        futures
            .filter_map(|partition| {
                let future = partition.future.lock().clone()?;
                Some((partition, future))
            })
            .collect()
    }
}
