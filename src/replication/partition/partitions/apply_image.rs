//! Applies the metadata image: opens new partitions, changes configs, and deletes the partitions of
//! deleted topics.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::Ordering;

use super::{Partitions, Slot, TopicLogs, recovery_totals};
use crate::local::Partition;
use klog_base::{
    LeaderEpoch, PartitionIndex, Protection, TopicId, TopicPartition, in_parallel, with_causes,
};
use klog_config::{DEAD_LETTERS_ENABLED, REMOTE_STORAGE_ENABLE, TopicConfig};
use klog_image::records::topics::PartitionRecord;
use klog_image::{ConfigResource, Image, ReplicaDir, Topic, TopicChanges, UNCLEAN_ELECTIONS};
use klog_log::{OpenError, RecoveryReport};
use klog_os::steady_ms;
use klog_replica::{Assignment, Cause, Fate, Transition};

/// The most topics named in one log line.
const MAX_NAMES: usize = 10;
/// A new leader syncs its epoch to disk. The file system commits the syncs of many threads at once.
const ROLE_THREADS: usize = 32;
const ROLES_PER_THREAD: usize = 8;

/// A partition that this broker leads or follows from now on.
#[derive(Debug)]
pub struct RoleChange {
    pub partition: Arc<Partition>,
    pub transition: Transition,
}

/// The effects of a new image that concern more than the partitions.
#[derive(Debug)]
pub struct ImageChanges {
    pub roles: Vec<RoleChange>,
    pub has_deleted_topics: bool,
    pub has_changed_trash: bool,
}

/// A topic whose partitions are being opened.
struct PartialTopic<'a> {
    topic: &'a Topic,
    /// The topic in the last image.
    before: Option<Arc<Topic>>,
    config: Arc<TopicConfig>,
    /// The partitions, by number; `None` for those to open.
    slots: Vec<Option<Slot>>,
}

impl Partitions {
    /// Opens, changes and deletes partitions to match the newest image. The cost depends on the
    /// changes since the last call, not on the size of the image. Blocking.
    ///
    /// `newest` returns the image and the default topic configs. It is called once no other change
    /// is under way: an older image would delete topics that a newer one has created.
    pub fn apply_image(
        &self,
        newest: impl FnOnce() -> (Arc<Image>, TopicConfig),
        now: i64,
    ) -> ImageChanges {
        let mut applied = self.applied.lock();
        let (image, defaults) = newest();
        let defaults_changed = *self.defaults.read() != defaults;
        *self.defaults.write() = defaults;
        let TopicChanges { deleted, mut changed, has_changed_trash } =
            image.topic_changes(&applied);
        let deleted: Vec<Arc<TopicLogs>> =
            deleted.iter().filter_map(|topic| self.topic_by_id(topic.id)).collect();
        self.delete(&deleted, &image, now);
        log_topics(
            "deleted",
            deleted.iter().map(|topic| (topic.name.as_str(), topic.id.to_string())),
        );
        if has_changed_trash {
            self.trash_found(&image, now);
        }
        if defaults_changed {
            changed = image.topics().cloned().collect();
        }
        changed.extend(self.topics_to_retry(&image, &changed));
        let new: Vec<&Arc<Topic>> =
            changed.iter().filter(|topic| self.topic_by_id(topic.id).is_none()).collect();
        self.drop_old_checkpoints(&new);
        let restored = new.iter().filter(|topic| self.restore(topic, &image));
        let restored: BTreeSet<TopicId> = restored.map(|topic| topic.id).collect();
        log_unused_configs(&new, &image);
        if applied.brokers().len() > 0 {
            log_topics(
                "created",
                new.iter().map(|topic| (topic.name.as_str(), topic.id.to_string())),
            );
        }
        self.replication.set_brokers(&image);
        let roles = self.open(&changed, &restored, (&image, &applied), now);
        *applied = Image::clone(&image);
        ImageChanges { roles, has_deleted_topics: !deleted.is_empty(), has_changed_trash }
    }

    /// Topics with partitions that could not be opened on a full disk, apart from the changed ones.
    fn topics_to_retry(&self, image: &Image, changed: &[Arc<Topic>]) -> Vec<Arc<Topic>> {
        let mut ids = self.topics_without_room();
        if !ids.is_empty() {
            changed.iter().for_each(|topic| {
                ids.remove(&topic.id);
            });
        }
        ids.iter().filter_map(|id| image.topic_by_id(*id)).cloned().collect()
    }

    /// Whether partitions wait for room on a full disk.
    pub fn has_disk_full_partitions(&self) -> bool {
        !self.topics_without_room().is_empty()
    }

    fn topics_without_room(&self) -> BTreeSet<TopicId> {
        let unopened = self.unopened.lock();
        let full = unopened.iter().filter(|(_, it)| matches!(it.cause, Cause::DiskFull { .. }));
        full.map(|((topic, _), _)| *topic).collect()
    }

    /// Rewrites the checkpoints if a new topic has the name of a deleted one: it must not get that
    /// topic's offsets.
    fn drop_old_checkpoints(&self, new: &[&Arc<Topic>]) {
        let recently_deleted = self.recently_deleted.lock();
        let is_reused = new.iter().any(|topic| recently_deleted.contains(&topic.name));
        drop(recently_deleted);
        if is_reused {
            self.checkpoint();
        }
    }

    fn open(
        &self,
        topics: &[Arc<Topic>],
        restored: &BTreeSet<TopicId>,
        (image, before): (&Image, &Image),
        now: i64,
    ) -> Vec<RoleChange> {
        let partial: Vec<PartialTopic<'_>> =
            topics.iter().map(|topic| self.prepare(topic, image, before, now)).collect();
        let to_open: Vec<(&PartialTopic<'_>, usize)> = partial
            .iter()
            .flat_map(|partial| {
                let missing = partial.slots.iter().enumerate().filter(|(_, slot)| slot.is_none());
                missing.map(move |(at, _)| (partial, at))
            })
            .collect();
        // After a crash, opening a log checks it. Several disks and cores do this in parallel.
        let workers = klog_os::thread::processors().max(self.dirs.len());
        let opened = in_parallel(workers, &to_open, |(partial, at)| {
            self.open_one(image, partial.topic, *at, partial.config.clone())
        });
        let mut opened = opened.into_iter();
        let (mut changed, mut opened_topics) = (Vec::new(), Vec::new());
        let is_first_image = before.brokers().len() == 0;
        for PartialTopic { topic, before, slots, .. } in partial {
            let slots: Vec<Slot> =
                slots.into_iter().filter_map(|slot| slot.or_else(|| opened.next())).collect();
            let before = before.as_ref().map_or(&[][..], |before| &before.partitions);
            if (is_first_image || restored.contains(&topic.id)) && !Protection::Comparison.is_off()
            {
                let online = slots.iter().filter_map(Slot::online);
                online.for_each(|partition| partition.replica().doubt());
            }
            changed.extend(self.changed_roles(&slots, &topic.partitions, before));
            opened_topics.push(Arc::new(TopicLogs {
                id: topic.id,
                name: topic.name.clone(),
                slots,
            }));
        }
        let threads = (changed.len() / ROLES_PER_THREAD).min(ROLE_THREADS);
        let changes =
            in_parallel(threads, &changed, |(partition, new)| self.assign(partition, new));
        for logs in opened_topics {
            self.by_name.write().insert(logs.name.clone(), logs.clone());
            self.by_id.write().insert(logs.id, logs);
        }
        changes.into_iter().flatten().collect()
    }

    /// The replicas whose partitions have changed, each with the controller's decision.
    fn changed_roles(
        &self,
        slots: &[Slot],
        records: &[PartitionRecord],
        before: &[PartitionRecord],
    ) -> Vec<(Arc<Partition>, Assignment)> {
        let mut changed = Vec::new();
        for (at, (slot, record)) in slots.iter().zip(records).enumerate() {
            let Slot::Online(partition) = slot else { continue };
            let is_known = before.get(at).is_some_and(|old| {
                old.partition_epoch == record.partition_epoch && self.is_replica(old)
            });
            if !is_known || !partition.has_role() {
                // A replica that has given up its leadership on a full disk has all its records.
                if !self.stays_lost(record) || partition.has_handed_over() {
                    self.report_dir(partition, record);
                }
                changed.push((partition.clone(), Assignment::from(record)));
            }
        }
        changed
    }

    fn assign(&self, partition: &Arc<Partition>, new: &Assignment) -> Option<RoleChange> {
        // Taking the directory offline has logged an error.
        let transition = partition.assign(new, steady_ms()).ok()?;
        // Without the replicas that have left the ISR, more records may be committed.
        self.replication.advance(partition, &mut partition.replica());
        (transition != Transition::None)
            .then(|| RoleChange { partition: partition.clone(), transition })
    }

    /// Lets a replica lead that has compared its log in this epoch. Blocking.
    pub fn lead(&self, partition: &Partition, epoch: LeaderEpoch) {
        let _no_other_change = self.applied.lock();
        let elected = partition.replica().compared(epoch).filter(|_| !partition.is_deleted());
        // Taking the directory offline has logged an error.
        if elected.is_some_and(|it| partition.assign(&it, steady_ms()).is_ok()) {
            self.replication.advance(partition, &mut partition.replica());
        }
    }

    /// Tells the controller where a replica is, unless it knows.
    pub fn report_dir(&self, partition: &Partition, record: &PartitionRecord) {
        let known = self.own_dir(record);
        let dir = self.dir_ids[self.dir_index(&partition.dir())];
        // Before metadata.version 15, partitions have no directories.
        if known.is_some_and(|known| known != dir && !self.moves_to(partition, known)) {
            self.replication.report_dir(ReplicaDir {
                topic: partition.topic_id,
                partition: partition.id.partition.get(),
                dir,
            });
        }
    }

    fn is_replica(&self, record: &PartitionRecord) -> bool {
        record.replicas.contains(&self.replication.broker)
    }

    /// Applies a topic's config to its open partitions, and lists those to open.
    fn prepare<'a>(
        &self,
        topic: &'a Topic,
        image: &Image,
        before: &Image,
        now: i64,
    ) -> PartialTopic<'a> {
        let mut config = self.config_of(&overrides(topic, image));
        let refusal = self.settle_tiering(topic, image, &mut config);
        let config = Arc::new(config);
        let known = self.topic_by_id(topic.id);
        let known = known.as_ref().map_or(&[][..], |known| &known.slots);
        let slot = |at: usize| {
            let is_here = topic.partitions.get(at).is_none_or(|record| self.is_replica(record));
            match known.get(at) {
                Some(Slot::Offline(_)) if refusal.is_some() && is_here => known.get(at).cloned(),
                before if refusal.is_some() && is_here => {
                    if let Some(Slot::Online(partition)) = before {
                        self.retire(partition, now);
                        partition.wake();
                    }
                    refusal.map(|why| self.refuse_tiered(topic, at, why))
                }
                Some(Slot::Remote) if is_here => None,
                Some(Slot::Online(partition)) if !is_here => {
                    self.remove_replica(partition, now);
                    Some(Slot::Remote)
                }
                Some(Slot::Online(partition)) => {
                    let mut log = partition.log();
                    if **log.config() != *config {
                        log.set_config(config.clone());
                    }
                    drop(log);
                    Some(Slot::Online(partition.clone()))
                }
                Some(_)
                    if is_here
                        && self.fate(image, topic, at).is_some_and(|it| it != Fate::Waits) =>
                {
                    None
                }
                Some(_) if !is_here && self.stops_waiting(topic, at) => Some(Slot::Remote),
                Some(slot) => Some(slot.clone()),
                None if !is_here => Some(Slot::Remote),
                None => None,
            }
        };
        let slots = (0..topic.partitions.len().max(known.len())).map(slot).collect();
        let before = before.topic_by_id(topic.id).cloned();
        PartialTopic { topic, before, config, slots }
    }

    fn open_one(&self, image: &Image, topic: &Topic, at: usize, config: Arc<TopicConfig>) -> Slot {
        let partition =
            TopicPartition { topic: topic.name.clone(), partition: PartitionIndex::new(at as i32) };
        let record = &topic.partitions[at];
        let anywhere;
        let (record, retried_dir) = match self.settle(image, topic, at, &partition) {
            Some(Fate::Waits) => return Slot::Offline(None),
            Some(Fate::Retries { dir }) => (record, Some(dir)),
            Some(Fate::BeginsAnew { .. }) => {
                anywhere = PartitionRecord { directories: Vec::new(), ..record.clone() };
                (&anywhere, None)
            }
            None => (record, None),
        };
        let is_old = self.found_folders.lock().contains_key(&partition);
        let dir_at = match retried_dir
            .map_or_else(|| self.find_dir(&partition, topic.id, record), Ok)
        {
            Ok(dir_at) => dir_at,
            Err(error) => {
                tracing::error!(%partition, error, "cannot open a partition; it is offline, other partitions are not affected");
                return Slot::Offline(None);
            }
        };
        let dir = &self.dirs[dir_at];
        let opened = dir.open_log(&partition, topic.id, config.clone());
        let is_full = matches!(&opened, Err(OpenError::Storage(error)) if error.is_no_room());
        let is_damaged =
            matches!(&opened, Err(OpenError::Damaged { .. } | OpenError::Foreign { .. }));
        if is_full {
            self.note_unopened(topic, at, Cause::DiskFull { dir: dir_at });
        }
        match opened {
            // As a leader, this replica would make the others delete the same records.
            Ok((log, RecoveryReport { missing_from: Some(_), .. }))
                if self.is_expendable(record) =>
            {
                drop(log);
                self.note_unopened(topic, at, Cause::Damaged { dir: dir_at });
                self.open_one(image, topic, at, config)
            }
            Ok((_, RecoveryReport { missing_from: Some(_), .. })) if self.give_up(topic, at) => {
                self.note_unopened(topic, at, Cause::Damaged { dir: dir_at });
                Slot::Offline(Some(dir_at))
            }
            Ok((mut log, recovered)) => {
                if let Some(known) = &self.high_watermarks
                    && !Protection::StoredWatermarks.is_off()
                {
                    log.set_high_watermark(known.take(&partition));
                }
                if is_old && !dir.had_clean_shutdown() {
                    self.recovery.lock().add(&recovered);
                }
                recovery_totals::log_recovered(&log, &recovered);
                if retried_dir.is_some() {
                    tracing::info!(%partition, "partition is online again: its disk has room");
                }
                self.open_counts[dir_at].fetch_add(1, Ordering::Relaxed);
                let partition = Partition::new(self.replication.broker, topic.id, log, dir.clone());
                Slot::Online(Arc::new(partition.repaired_by(self.damaged_segments.clone())))
            }
            Err(error) if is_damaged && is_old && self.is_expendable(record) => {
                tracing::warn!(%partition, error = with_causes(&error), "cannot open a partition");
                self.note_unopened(topic, at, Cause::Damaged { dir: dir_at });
                self.open_one(image, topic, at, config)
            }
            Err(error) => {
                let error = with_causes(&error);
                if !is_full {
                    tracing::error!(%partition, error, "cannot open a partition; it is offline, other partitions are not affected");
                } else if retried_dir.is_none() {
                    tracing::error!(%partition, error, "partition is offline until its disk has room: free some space, or delete topics");
                }
                if is_damaged && self.give_up(topic, at) {
                    self.note_unopened(topic, at, Cause::Damaged { dir: dir_at });
                }
                Slot::Offline(Some(dir_at))
            }
        }
    }
}

/// Logs one line, for one topic or for many.
fn log_topics<'a>(action: &str, topics: impl ExactSizeIterator<Item = (&'a str, String)>) {
    let count = topics.len();
    let mut topics = topics.peekable();
    if count == 1
        && let Some((topic, id)) = topics.next()
    {
        tracing::info!(topic, id, "{action} topic");
    } else if count > 1 {
        let mut names: Vec<&str> = topics.take(MAX_NAMES).map(|(name, _)| name).collect();
        let more = format!("{} more", count.saturating_sub(MAX_NAMES));
        names.extend((count > MAX_NAMES).then_some(&*more));
        tracing::info!(count, topics = names.join(", "), "{action} topics");
    }
}

/// Logs the configs of new topics that klog ignores.
fn log_unused_configs(topics: &[&Arc<Topic>], image: &Image) {
    let mut unused = BTreeSet::new();
    for topic in topics {
        for (key, value) in overrides(topic, image) {
            let is_taken = matches!(TopicConfig::default().take(&key, &value), Some(Ok(())));
            let is_of_kafka = key == REMOTE_STORAGE_ENABLE
                && value.trim().eq_ignore_ascii_case("true")
                && image.tiered(topic.id).is_none();
            let is_for_others = [DEAD_LETTERS_ENABLED, UNCLEAN_ELECTIONS].contains(&&*key);
            if !is_taken && !is_for_others || is_of_kafka {
                unused.insert(format!("{key}={value}"));
            }
        }
    }
    if !unused.is_empty() {
        let configs = unused.into_iter().collect::<Vec<_>>().join(", ");
        tracing::warn!(
            configs,
            "these topic configs have no effect in klog; it stores them unchanged"
        );
    }
}

fn overrides(topic: &Topic, image: &Image) -> BTreeMap<String, String> {
    image.configs(&ConfigResource::topic(topic.name.as_str())).cloned().unwrap_or_default()
}
