//! Reports records that retention or a trim has deleted before their share group finished them. The
//! group moves to the start of the log at once, so its offsets show no trace of the loss.

use std::sync::atomic::Ordering::Relaxed;

use bytestring::ByteString;

use super::partition::{SharePartition, State};
use klog_base::{HashMap, TopicName};
use klog_os::steady_ms;
use klog_os::sync::Mutex;

const REMEMBERED_MS: i64 = 3_600_000;
const MAX_ENTRIES: usize = 1000;

/// The number of lost records and the time of the last loss, by group and topic.
#[derive(Default)]
pub(super) struct RecentLosses(Mutex<HashMap<(ByteString, TopicName), (u64, i64)>>);

impl RecentLosses {
    fn add(&self, key: (ByteString, TopicName), records: u64) {
        let (mut all, now) = (self.0.lock(), steady_ms());
        all.retain(|_, (_, at)| now - *at < REMEMBERED_MS);
        if all.len() < MAX_ENTRIES || all.contains_key(&key) {
            let entry = all.entry(key).or_default();
            *entry = (entry.0.saturating_add(records), now);
        }
    }

    pub(crate) fn list(&self) -> Vec<(ByteString, TopicName, u64)> {
        let (all, now) = (self.0.lock(), steady_ms());
        let recent = all.iter().filter(|(_, (_, at))| now - at < REMEMBERED_MS);
        recent.map(|((group, topic), (lost, _))| (group.clone(), topic.clone(), *lost)).collect()
    }
}

impl SharePartition {
    pub(super) fn report_loss(&self, state: &mut State, records: u64) {
        // A group that has finished a transaction may stand before its marker.
        let image = self.context.states.storage.image();
        if records <= u64::from(image.topic("__transaction_state").is_some()) {
            return;
        }
        let partition = &self.leadership.partition.id;
        tracing::warn!(group = &*self.key.group, %partition, records,
            "retention or a trim deleted records before a share group finished them");
        self.context.stats.lost.fetch_add(records, Relaxed);
        self.context.losses.add((self.key.group.clone(), partition.topic.clone()), records);
        state.lost += records;
    }

    /// The number of lost records that no member has heard of yet.
    pub fn take_lost(&self) -> u64 {
        std::mem::take(&mut self.state.lock().lost)
    }
}
