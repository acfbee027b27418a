//! The task that handles the deadlines of groups, and the expiry of offsets and groups.

use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::sync::Arc;
use std::time::Duration;

use bytestring::ByteString;
use tokio::sync::Notify;

use super::{GroupCoordinator, GroupPartition, SharedGroup, streams};
use klog_group::{CoordinatorRecord, Group};
use klog_os::sync::Mutex;

/// A timer that is this late shows that the process has not run for a while.
const LATE_MS: i64 = 20;
/// The time in which a process that runs again reads the heartbeats that have arrived meanwhile.
const CATCH_UP: Duration = Duration::from_millis(200);

/// The next deadline of each group, in ms of the steady clock.
#[derive(Debug, Default)]
pub(crate) struct Timer {
    deadlines: Mutex<BinaryHeap<Reverse<(i64, ByteString)>>>,
    earlier: Notify,
}

impl Timer {
    pub(crate) fn arm(&self, at: i64, group: ByteString) {
        let mut deadlines = self.deadlines.lock();
        let is_first = deadlines.peek().is_none_or(|Reverse((next, _))| at < *next);
        deadlines.push(Reverse((at, group)));
        drop(deadlines);
        if is_first {
            self.earlier.notify_one();
        }
    }

    fn next(&self) -> Option<i64> {
        self.deadlines.lock().peek().map(|Reverse((at, _))| *at)
    }

    fn pop_due(&self, now: i64) -> Option<(i64, ByteString)> {
        let mut deadlines = self.deadlines.lock();
        let is_due = deadlines.peek().is_some_and(|Reverse((at, _))| *at <= now);
        if is_due { deadlines.pop().map(|Reverse(deadline)| deadline) } else { None }
    }
}

impl GroupCoordinator {
    /// Handles deadlines. After a pause of the process or its machine,
    /// the heartbeats that wait in the sockets count before any session ends.
    pub async fn run(self: Arc<Self>) {
        loop {
            let late = self.timer.next().map_or(0, |next| self.now().steady_ms - next);
            if late > LATE_MS {
                tokio::time::sleep(CATCH_UP).await;
            }
            let now = self.now().steady_ms;
            while let Some((at, id)) = self.timer.pop_due(now) {
                self.on_deadline(at, &id);
            }
            let wait = self.timer.next().map_or(i64::MAX, |next| next.saturating_sub(now));
            let wait = Duration::from_millis(u64::try_from(wait).unwrap_or(0).min(3_600_000));
            tokio::select! {
                biased;
                () = tokio::time::sleep(wait) => {}
                () = self.timer.earlier.notified() => {}
            }
        }
    }

    fn on_deadline(&self, at: i64, id: &ByteString) {
        // A broker that lost the leadership of the group's partition has no group.
        let Ok(partition) = self.partition(id) else { return };
        let Some(found) = partition.find(id) else { return };
        {
            let mut coordinated = found.lock();
            if coordinated.timer_at != at {
                return; // The group has another deadline since.
            }
            coordinated.timer_at = i64::MAX;
        }
        let now = self.now();
        let ((), written) =
            self.update_group(&found, |coordinated, changes| match &mut coordinated.group {
                Group::Share(group) => {
                    let mut records = Vec::new();
                    group.on_time(now, &mut records);
                    let records =
                        records.into_iter().map(|it| CoordinatorRecord::Share(id.clone(), it));
                    coordinated.unwritten.extend(records);
                }
                Group::Classic(group) => group.on_time(now, &mut changes.effects),
                Group::Consumer(group) => group.on_time(now, &mut changes.records),
                Group::Streams(group) => streams::on_time(group, now, &mut coordinated.unwritten),
            });
        if let Err(error) = written {
            tracing::debug!(
                group = %id,
                %error,
                "could not store the removal of expired members; the group's next change stores it"
            );
        }
        partition.remove_if_unused(id, &found, now);
    }

    /// Removes expired offsets, and groups that have neither members nor offsets left. Blocking.
    pub fn expire(&self) {
        for partition in self.partitions.all() {
            for found in partition.all() {
                self.expire_in(&partition, &found);
            }
        }
    }

    fn expire_in(&self, partition: &GroupPartition, found: &SharedGroup) {
        let (now, retention_ms) = (self.now(), self.storage.config.offsets_retention_ms);
        let mut coordinated = found.lock();
        if matches!(coordinated.group, Group::Share(_)) {
            return self.forget_deleted_topics(&mut coordinated);
        }
        let id = coordinated.group.id().clone();
        let expired = coordinated.offsets.expired(&coordinated.group, retention_ms, now.wall_ms);
        let none_left = expired.len() == coordinated.offsets.iter().count()
            && !coordinated.offsets.has_pending();
        let ends = none_left && coordinated.group.is_idle();
        let tombstone =
            |partition: &_| CoordinatorRecord::Offset(id.clone(), Clone::clone(partition), None);
        let mut records: Vec<CoordinatorRecord> = expired.iter().map(tombstone).collect();
        if ends && coordinated.stored {
            records.extend(coordinated.tombstones());
        }
        if self.store_records(&coordinated.leadership, &id, &records).is_err() {
            return; // The next run tries again.
        }
        expired.iter().for_each(|partition| coordinated.offsets.remove(partition));
        if ends {
            let _ = coordinated.group.delete(now);
            coordinated.deleted = true;
            drop(coordinated);
            partition.remove(&id);
            tracing::info!(group = %id, "deleted an expired group without members and offsets");
        }
    }
}
