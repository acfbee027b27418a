//! The committed offsets of all groups in a partition of `__consumer_offsets`, for a copy of them.

use bytestring::ByteString;

use super::GroupCoordinator;
use klog_base::{LeaderEpoch, TopicPartition};
use klog_group::CommittedOffset;

impl GroupCoordinator {
    /// The partitions whose groups this broker serves, each with its leader epoch.
    pub fn loaded_partitions(&self) -> Vec<(i32, LeaderEpoch)> {
        let all = self.partitions.all();
        all.iter().map(|it| (it.leadership.index(), it.leadership.epoch)).collect()
    }

    /// The offsets in the wanted topics, each with its group. `None` unless the partition is loaded.
    pub fn offsets_in(
        &self,
        index: i32,
        is_wanted: impl Fn(&str) -> bool,
    ) -> Option<Vec<(ByteString, TopicPartition, CommittedOffset)>> {
        let mut all = Vec::new();
        for group in self.partitions.at(index).ok()?.all() {
            let coordinated = group.lock();
            let (id, offsets) = (coordinated.group.id(), coordinated.offsets.iter());
            let wanted = offsets.filter(|(at, _)| is_wanted(at.topic.as_str()));
            all.extend(wanted.map(|(at, offset)| (id.clone(), at.clone(), offset.clone())));
        }
        Some(all)
    }
}
