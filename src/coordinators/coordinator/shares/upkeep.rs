//! Keeps `__share_group_state` short. Compaction would drop updates, which share their key. So the
//! coordinator writes idle states again, and deletes the log below the oldest snapshot.

use super::store::{ShareCoordinator, StatePartition};
use klog_base::{Offset, with_causes};
use klog_share::StateRecord;

impl ShareCoordinator {
    /// Also deletes the states of deleted topics. Blocking.
    pub fn prune(&self) {
        self.partitions.all().iter().for_each(|partition| self.prune_one(partition));
    }

    fn prune_one(&self, StatePartition { leadership, states }: &StatePartition) {
        let (is_current, image, now) =
            (self.storage.store.is_current(), self.storage.image(), self.storage.now());
        let mut states = states.lock();
        let (before, last_end) = states.needed.unwrap_or_default();
        let log_end = || leadership.partition.log().end().get();
        let has_old_records = last_end - before > states.by_key.len() as i64;
        let records = states.by_key.iter().filter_map(|(key, stored)| {
            let id = key.topic_id;
            if is_current && image.topic_by_id(id).is_none() && image.trashed(id).is_none() {
                return Some((key.clone(), StateRecord::Tombstone));
            }
            let is_idle = has_old_records && stored.snapshot_at < last_end;
            is_idle.then(|| (key.clone(), stored.next_snapshot(stored.state.clone(), now.0)))
        });
        for (key, record) in Vec::from_iter(records) {
            if self.append(leadership, &mut states, &key, record).is_err() {
                return;
            }
        }
        let (oldest, end) = (states.by_key.values().map(|it| it.snapshot_at).min(), log_end());
        states.needed = Some((oldest.unwrap_or(end), end));
        drop(states);

        // The snapshots of the last round have had time to reach all replicas, and their disks.
        let mut replica = leadership.partition.replica();
        let leads = replica.leader().is_some_and(|leader| leader.epoch() == leadership.epoch);
        let log = &mut replica.log;
        if leads
            && log.high_watermark().get() >= last_end
            && log.start().get() < before
            && let Err(error) = log.delete_records(Offset::new(before), now)
        {
            let (partition, error) = (&leadership.partition.id, with_causes(&error));
            tracing::warn!(%partition, error, "cannot delete old states of share groups");
        }
    }
}
