//! One partition: its replica behind a lock, the requests that wait for its records, and its group
//! commit.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicI32, AtomicI64, Ordering};

use arc_swap::{ArcSwap, Guard};

use super::commit_waits::CommitWaits;
use super::damaged_segment::DamagedSegments;
use super::flush_batcher::FlushBatcher;
use super::future_log::FutureLog;
use super::parked_fetches::{ParkedFetches, Waiter, WakeOn};
use super::tiering::Tier;
use klog_base::{LeaderEpoch, Offset, Protection, TopicId, TopicPartition, with_causes};
use klog_log::{self as log, FlushPoint, Log, LogDir, Read, ReadError, SegmentCheck, StorageError};
use klog_os::Instant;
use klog_os::event_loops::LoopMutex;
use klog_os::sync::{MappedMutexGuard, Mutex, MutexGuard};
use klog_replica::{AppendError, Assignment, Replica, Role, Transition};

/// A partition with a replica on this broker.
#[derive(Debug)]
pub struct Partition {
    pub id: TopicPartition,
    pub topic_id: TopicId,
    /// Changed under the replica's lock.
    dir: ArcSwap<LogDir>,
    /// The copy in another log directory that will replace the log.
    pub future: Mutex<Option<Arc<FutureLog>>>,
    /// The remote part, while the topic is tiered.
    pub(super) tier: Mutex<Option<Arc<Tier>>>,
    replica: LoopMutex<Replica>,
    /// The replica's leader epoch, and whether this broker leads. Changed under the replica's lock.
    leader_epoch: AtomicI32,
    leads: AtomicBool,
    has_role: AtomicBool,
    /// Whether damage was found and not repaired. The partition is then offline.
    damaged: AtomicBool,
    /// Takes damaged segments, to replace them by other replicas' records. `None` without a cluster.
    damaged_segments: Option<DamagedSegments>,
    waits_for_append: Mutex<ParkedFetches>,
    waits_for_commit: Mutex<ParkedFetches>,
    waits_for_follower: Mutex<ParkedFetches>,
    commit_waits: CommitWaits,
    flushes: FlushBatcher,
    /// The time of the oldest append that is not flushed.
    dirty_since: Mutex<Option<Instant>>,
    /// Whether the partition is on the node's list of partitions to flush.
    listed: AtomicBool,
    deleted: AtomicBool,
    /// When this leader last gave the partition up because its disk is full, by a steady clock in ms.
    pub handed_over_ms: AtomicI64,
    /// The last leader epoch in which this follower refused to cut its log.
    pub refused_cut: AtomicI32,
    /// When this follower last had all committed records, in ms since 1970; 0 if that is not known yet.
    pub complete_at: AtomicI64,
}

impl Partition {
    /// A partition without a role, until its first assignment.
    pub fn new(broker: i32, topic_id: TopicId, log: Log, dir: Arc<LogDir>) -> Partition {
        Partition {
            id: log.partition().clone(),
            topic_id,
            dir: ArcSwap::new(dir),
            future: Mutex::default(),
            tier: Mutex::default(),
            flushes: FlushBatcher::new(log.recovery_point()),
            replica: LoopMutex::new(Replica::new(broker, log)),
            leader_epoch: AtomicI32::new(0),
            leads: AtomicBool::new(false),
            has_role: AtomicBool::new(false),
            damaged: AtomicBool::new(false),
            damaged_segments: None,
            waits_for_append: Mutex::default(),
            waits_for_commit: Mutex::default(),
            waits_for_follower: Mutex::default(),
            commit_waits: CommitWaits::default(),
            dirty_since: Mutex::default(),
            listed: AtomicBool::new(false),
            deleted: AtomicBool::new(false),
            handed_over_ms: AtomicI64::new(i64::MIN),
            refused_cut: AtomicI32::new(-1),
            complete_at: AtomicI64::new(0),
        }
    }

    /// The partition, with a task that repairs damaged segments.
    pub fn repaired_by(self, damaged_segments: Option<DamagedSegments>) -> Partition {
        Partition { damaged_segments, ..self }
    }

    pub fn damaged_segments(&self) -> Option<&DamagedSegments> {
        self.damaged_segments.as_ref()
    }

    /// The log directory. Another one may replace it at any time, unless the caller has the
    /// replica's lock.
    pub fn dir(&self) -> Guard<Arc<LogDir>> {
        self.dir.load()
    }

    /// Whether the partition is in this log directory.
    pub fn is_in(&self, dir: &Arc<LogDir>) -> bool {
        Arc::ptr_eq(&self.dir.load(), dir)
    }

    /// Notes that the log was replaced by its copy in `dir`. Call this with the replica's lock.
    pub fn moved(&self, replica: &Replica, dir: Arc<LogDir>) {
        self.dir.store(dir);
        self.flushes.note(replica.log.recovery_point());
    }

    /// Locks the replica. Never hold the guard over an `.await`.
    pub fn replica(&self) -> MutexGuard<'_, Replica> {
        self.replica.lock()
    }

    /// Locks the log. Never hold the guard over an `.await`.
    pub fn log(&self) -> MappedMutexGuard<'_, Log> {
        MutexGuard::map(self.replica(), |replica| &mut replica.log)
    }

    pub fn leader_epoch(&self) -> LeaderEpoch {
        LeaderEpoch::from_wire(self.leader_epoch.load(Ordering::Acquire)).unwrap_or_default()
    }

    /// Whether this broker leads the partition. It may change at any time; appends check it again.
    pub fn leads(&self) -> bool {
        self.leads.load(Ordering::Acquire)
    }

    pub fn has_handed_over(&self) -> bool {
        self.handed_over_ms.load(Ordering::Relaxed) != i64::MIN
    }

    /// Whether the controller's first decision was applied.
    pub fn has_role(&self) -> bool {
        self.has_role.load(Ordering::Acquire)
    }

    /// Applies a decision of the controller. Blocking. `now_ms` is a steady clock.
    ///
    /// # Errors
    /// The disk failed. The log directory is then offline.
    pub fn assign(&self, new: &Assignment, now_ms: i64) -> Result<Transition, StorageError> {
        let mut replica = self.replica();
        let assigned = replica.assign(new, now_ms);
        self.leader_epoch.store(replica.leader_epoch().get(), Ordering::Release);
        let leads = matches!(replica.role(), Role::Leader(_));
        self.truncated(&replica);
        self.leads.store(leads, Ordering::Release);
        self.has_role.store(assigned.is_ok(), Ordering::Release);
        // Without other replicas, all records are committed.
        if replica.leader().is_some_and(|leader| leader.is_alone()) {
            self.high_watermark_rose(&replica);
        }
        drop(replica);
        if !matches!(assigned, Ok(Transition::None)) {
            self.commit_waits.cancel();
            self.wake();
        }
        assigned.inspect_err(|error| self.fail(error))
    }

    /// Notes that the log may have been truncated. Call this with the replica's lock.
    pub fn truncated(&self, replica: &Replica) {
        self.flushes.truncated(replica.log.recovery_point());
    }

    /// Wakes `waiter` once, at the next event of this kind, and passes it `index`.
    pub fn wait(&self, waiter: &Arc<Waiter>, index: usize, on: WakeOn) {
        match on {
            WakeOn::Append => self.waits_for_append.lock().add(waiter, index),
            WakeOn::Commit => self.waits_for_commit.lock().add(waiter, index),
            WakeOn::FollowerFetch => self.waits_for_follower.lock().add(waiter, index),
        }
    }

    /// Wakes the fetches of followers after an append.
    pub fn appended(&self) {
        self.waits_for_append.lock().wake();
    }

    /// Wakes the requests that wait for followers, after a fetch of one.
    pub fn follower_fetched(&self) {
        self.waits_for_follower.lock().wake();
    }

    /// Wakes the fetches of consumers, and answers the producers whose records are committed. Call
    /// this with the replica's lock, after its high watermark rose.
    pub fn high_watermark_rose(&self, replica: &Replica) {
        self.commit_waits.committed(replica.log.high_watermark(), || replica.acknowledgement());
        self.waits_for_commit.lock().wake();
    }

    /// Answers the requests that wait for a commit, if too few replicas are in sync for one. Call this
    /// with the replica's lock.
    pub(crate) fn isr_changed(&self, replica: &Replica) {
        if let Err(AppendError::NotEnoughReplicas { .. }) = replica.require_min_isr() {
            self.commit_waits.fail(|| AppendError::NotEnoughReplicasAfterAppend);
        }
    }

    /// Wakes all parked requests.
    pub fn wake(&self) {
        self.waits_for_append.lock().wake();
        self.waits_for_commit.lock().wake();
        self.waits_for_follower.lock().wake();
    }

    /// Waits until all records below `up_to` are committed. They were appended in `epoch`.
    ///
    /// # Errors
    /// `NotLeader` if this broker lost the leadership; `NotEnoughReplicasAfterAppend`.
    pub async fn committed(&self, up_to: Offset, epoch: LeaderEpoch) -> Result<(), AppendError> {
        let outcome = {
            let replica = self.replica();
            let leads = replica.leader().is_some_and(|leader| leader.epoch() == epoch);
            if !leads || self.is_deleted() {
                return Err(AppendError::NotLeader);
            }
            if replica.log.high_watermark() >= up_to {
                return Ok(());
            }
            replica.acknowledgement()?;
            self.commit_waits.add(up_to)
        };
        outcome.await.unwrap_or(Err(AppendError::NotLeader))
    }

    /// Notes that there are records to flush. Returns whether the caller has to add the partition
    /// to the node's list; the partition is on it at most once.
    pub fn mark_dirty(&self) -> bool {
        self.dirty_since.lock().get_or_insert_with(Instant::now);
        self.list()
    }

    /// Marks the partition as listed. Returns false if it already was.
    pub fn list(&self) -> bool {
        !self.listed.swap(true, Ordering::AcqRel)
    }

    /// Marks the partition as not listed. Call this before looking at the partition: an append
    /// after the look lists it again.
    pub(crate) fn unlist(&self) {
        self.listed.store(false, Ordering::Release);
    }

    /// The age in ms of the oldest append that is not flushed; `None` if all are.
    pub(crate) fn dirty_ms(&self) -> Option<i64> {
        let since = *self.dirty_since.lock();
        since.map(|since| i64::try_from(since.elapsed().as_millis()).unwrap_or(i64::MAX))
    }

    /// Marks the replica as deleted, with its topic or because the partition was moved to other
    /// brokers. Producers that wait for followers look for the new leader. Call this under the log's
    /// lock, before the folder is renamed.
    pub(crate) fn mark_deleted(&self) {
        self.deleted.store(true, Ordering::Release);
        self.commit_waits.cancel();
    }

    /// Whether the replica was deleted. A recreated topic may use the same folder, so ask
    /// this under the log's lock before using files.
    pub fn is_deleted(&self) -> bool {
        self.deleted.load(Ordering::Acquire)
    }

    /// Waits until all records below `up_to` are on disk. One fdatasync serves all waiting
    /// requests.
    ///
    /// # Errors
    /// The disk failed. The log directory is then offline.
    pub async fn durable(self: &Arc<Partition>, up_to: Offset) -> Result<(), AppendError> {
        if Protection::Flush.is_off() {
            return Ok(());
        }
        let begin = || {
            let partition = self.clone();
            // Taking the directory offline has logged the error.
            drop(klog_os::blocking(move || partition.flushes.run(|| drop(partition.flush_now()))));
        };
        match self.flushes.wait(up_to, begin).await {
            true => Ok(()),
            false => Err(log::AppendError::Offline { partition: self.id.to_string() }.into()),
        }
    }

    /// Flushes the log. Blocking. Does nothing if the topic was deleted or the disk failed.
    ///
    /// # Errors
    /// The disk failed. The log directory is then offline.
    pub fn flush_now(&self) -> Result<(), StorageError> {
        self.dirty_since.lock().take();
        let flush = || {
            let log = self.log();
            // After a failed fsync, a later success proves nothing.
            let is_over = self.is_deleted() || log.is_offline();
            let plan = if is_over { None } else { log.flush_plan()? };
            drop(log);
            let Some(plan) = plan else { return Ok(()) };
            match plan.run() {
                // The folder was renamed during the flush, because the topic was deleted or the log
                // has moved: the disk is fine.
                Err(_) if self.is_deleted() || plan.folder() != self.log().folder() => {
                    return Ok(());
                }
                done => done?,
            }
            let mut log = self.log();
            log.flushed(plan.up_to());
            self.flushes.note(log.recovery_point());
            Ok(())
        };
        flush().inspect_err(|error| self.fail(error))
    }

    /// Syncs the partition's folder. Blocking, without the log's lock.
    ///
    /// # Errors
    /// The disk failed. The log directory is then offline.
    pub fn sync_names(&self) -> Result<(), StorageError> {
        let log = self.log();
        let is_over = self.is_deleted() || log.is_offline();
        let plan = log.names_plan().filter(|_| !is_over);
        drop(log);
        let Some(plan) = plan else { return Ok(()) };
        match plan.run() {
            // As in `flush_now`.
            Err(_) if self.is_deleted() || plan.folder() != self.log().folder() => Ok(()),
            done => done.inspect_err(|error| self.fail(error)),
        }
    }

    /// The position that a sync of the whole log directory will make durable; `None` if there is
    /// nothing to flush.
    pub fn flush_point(&self) -> Option<FlushPoint> {
        self.dirty_since.lock().take();
        let log = self.log();
        if self.is_deleted() { None } else { log.flush_point() }
    }

    /// Notes that the log directory was synced after `point` was taken.
    pub fn flushed_by_syncfs(&self, point: &FlushPoint) {
        let mut log = self.log();
        log.flushed_by_syncfs(point);
        self.flushes.note(log.recovery_point());
    }

    /// Whether the partition is offline because of damage.
    pub fn is_damaged(&self) -> bool {
        self.damaged.load(Ordering::Acquire)
    }

    /// Notes that another replica's records have replaced the damaged ones. Returns whether the
    /// partition was offline.
    pub fn repaired(&self) -> bool {
        let was_offline = self.damaged.swap(false, Ordering::AcqRel);
        if was_offline {
            tracing::info!(partition = %self.id, "partition is online again");
        }
        was_offline
    }

    /// Reads from the log. Data from before the start is checked first. Blocking.
    ///
    /// # Errors
    /// Those of `read`. Damage takes the partition offline, unless another replica has the records.
    pub fn read<T>(
        self: &Arc<Partition>,
        read: impl Fn(&Log) -> Result<Read<T>, ReadError>,
    ) -> Result<T, ReadError> {
        loop {
            let found = read(&self.log());
            match found.inspect_err(|error| self.read_failed(error))? {
                Read::Data(data) => return Ok(data),
                Read::CheckFirst(check) => self.check(&check)?,
            }
        }
    }

    /// Checks a range of data from before the start. Blocking, without the log's lock.
    ///
    /// # Errors
    /// Damage that no other replica can repair, which takes the partition offline; `Storage` if the
    /// disk failed.
    pub fn check(self: &Arc<Partition>, check: &SegmentCheck) -> Result<(), ReadError> {
        let done = check.run();
        match done.and_then(|done| self.log().apply_check(done)) {
            Err(error @ ReadError::Corrupt(_)) => match self.until_repaired(check, &error) {
                // The next read has the new segment checked.
                true => Ok(()),
                false => Err(error),
            },
            noted => noted.inspect_err(|error| self.read_failed(error)),
        }
    }

    /// Takes the partition offline if its data is damaged or unreadable.
    pub fn read_failed(&self, error: &ReadError) {
        if self.is_deleted() {
            return;
        }
        let (goes_offline, error) = match error {
            ReadError::OutOfRange { .. } => return,
            ReadError::Storage(storage) => (storage.is_disk_failure(), with_causes(storage)),
            ReadError::BadIndex { .. } => (false, error.to_string()),
            ReadError::Damaged { .. } | ReadError::Corrupt(_) => (true, error.to_string()),
        };
        if !goes_offline {
            tracing::error!(partition = %self.id, %error, "cannot read");
        } else if !self.damaged.swap(true, Ordering::AcqRel) {
            tracing::error!(partition = %self.id, %error, "partition is offline: its data is damaged or unreadable; other partitions are not affected");
            self.wake();
        }
    }

    /// Handles a failed append. A full disk refuses records until there is room. A failed disk
    /// takes the log directory offline. So does a batch that is `partly_written` and could not be
    /// removed again.
    pub fn append_failed(&self, error: &StorageError, partly_written: bool) {
        if partly_written || error.is_disk_failure() {
            self.fail(error);
        } else if error.is_no_room() {
            self.dir().set_full(true);
        } else {
            tracing::error!(partition = %self.id, error = %with_causes(error), "cannot append");
        }
    }

    /// Takes the log directory offline. After a failed fsync, its pages may be lost.
    pub fn fail(&self, error: &StorageError) {
        self.log().take_offline();
        self.dir().fail(error);
    }
}

#[cfg(test)]
#[path = "local_tests.rs"]
pub(crate) mod tests;
