//! Finds states that no longer apply: a leader's copy after a reset or a deletion of its group, and a
//! stored state whose records the log has lost.

use std::sync::Arc;

use super::partition::SharePartition;
use klog_base::ErrorCode;
use klog_image::last_unclean_epoch;
use klog_os::steady_ms;

/// A share partition without a write for so long compares itself with the stored state.
const IDLE_MS: i64 = 5000;

impl SharePartition {
    /// For a new session, which may be the first one after a reset.
    pub(super) fn compare_before_delivery(self: &Arc<Self>) {
        self.compare(1);
    }

    pub(super) fn compare_if_idle(self: &Arc<Self>) {
        if steady_ms() - self.state.lock().confirmed.1 > IDLE_MS {
            self.compare(0);
        }
    }

    /// Ends the share partition if the stored state is another one. No delivery waits if `holds` is 0.
    fn compare(self: &Arc<Self>, holds: u32) {
        let mut state = self.state.lock();
        if state.delivery.is_none() {
            return;
        }
        state.comparisons += holds;
        state.confirmed.1 = steady_ms();
        let (epoch, start, partition) = (state.state_epoch, state.confirmed.0, self.clone());
        drop(state);
        self.context.states.storage.tasks.spawn(async move {
            // Without an answer, the next write finds out.
            let stored = partition.context.states.summary(&partition.key).await;
            if stored.is_ok_and(|stored| stored.state_epoch != epoch || stored.start < start) {
                return partition.end(ErrorCode::FencedStateEpoch);
            }
            let mut state = partition.state.lock();
            state.comparisons -= holds;
            state.parked.wake();
        });
    }

    /// Moves the group back if it has finished records that this leader lacks: new records get their
    /// offsets. This precedes the read that replaces the stored leader epoch.
    ///
    /// # Errors
    /// Those of the share coordinator.
    pub(super) async fn forget_lost_records(&self) -> Result<(), ErrorCode> {
        let (states, partition) = (&self.context.states, &self.leadership.partition);
        let known = states.summary(&self.key).await?;
        if known.start < 0 || known.leader_epoch >= self.leadership.epoch.get() {
            return Ok(());
        }
        let (end, next_epoch_start) = {
            let log = partition.log();
            let later = log.epochs().iter().find(|(epoch, _)| epoch.get() > known.leader_epoch);
            (log.end().get(), later.map_or(log.end(), |(_, start)| *start).get())
        };
        let image = states.storage.image();
        let record = image.topic_by_id(self.key.topic_id);
        let record = record.and_then(|topic| topic.partitions.get(self.key.partition as usize));
        if record.and_then(last_unclean_epoch) <= Some(known.leader_epoch) && known.start <= end {
            return Ok(());
        }
        let stored = states.read(&self.key, -1).await?;
        let seen = stored.ranges.last().map_or(stored.start, |it| it.last.saturating_add(1));
        if seen <= next_epoch_start {
            return Ok(());
        }
        let start = stored.start.min(next_epoch_start);
        tracing::warn!(group = &*self.key.group, partition = %partition.id, from = stored.start, to = start,
            "the log has lost records that a share group has read; the group continues before the gap");
        states.initialize(&self.key, stored.state_epoch, start).await
    }
}
