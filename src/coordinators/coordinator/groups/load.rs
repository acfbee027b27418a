//! Restores the groups of the partitions of `__consumer_offsets` that this broker leads.

use std::sync::Arc;

use super::GroupCoordinator;
use super::loaded_partition::LoadedPartition;
use super::partition::{CoordinatedGroup, GroupPartition};
use crate::id_partitioner::IdPartitioner;
use crate::leadership::Leadership;
use klog_group::{ClassicGroup, Group};
use klog_image::Image;

impl GroupCoordinator {
    /// Loads partitions, and serves each as soon as possible. Drops the offsets of topics that
    /// `image` lacks. Blocking.
    pub(crate) fn load(&self, to_load: Vec<Leadership>, image: &Arc<Image>) {
        let Some(partitioner) = self.partitions.partitioner() else { return };
        let has_records = !to_load.iter().all(Leadership::is_empty);
        for leadership in to_load {
            if let Some(loaded) = self.read(leadership, partitioner) {
                self.serve(loaded, image);
            }
        }
        if has_records && !Arc::ptr_eq(image, &self.storage.image()) {
            self.remove_deleted_topics_now();
        }
    }

    /// Reads a partition up to the log end offset. `None` if that fails, or if the leadership is not
    /// the newest one any more.
    fn read(&self, leadership: Leadership, partitioner: IdPartitioner) -> Option<LoadedPartition> {
        let mut loaded = LoadedPartition::new(leadership.clone(), partitioner);
        if !self
            .partitions
            .replay(&leadership, |batch| loaded.apply(batch, &self.consumer_settings))
        {
            return None;
        }
        if loaded.unknown_records > 0 {
            tracing::warn!(
                partition = %leadership.partition.id,
                records = loaded.unknown_records,
                "ignored records that this version of klog does not know"
            );
        }
        Some(loaded)
    }

    /// Makes the groups of a partition available to requests.
    fn serve(&self, loaded: LoadedPartition, image: &Image) {
        let (now, settings) = (self.now(), self.classic_settings);
        let LoadedPartition {
            share_groups,
            leadership,
            classic_groups,
            consumer_groups,
            streams_groups,
            mut offsets,
            pending,
            ..
        } = loaded;
        let partition = Arc::new(GroupPartition::new(leadership.clone(), pending));
        let mut groups: Vec<CoordinatedGroup> = Vec::new();
        let mut with_offsets = |group: Group| {
            let offsets = offsets.remove(group.id()).unwrap_or_default();
            let new = CoordinatedGroup::new(group, leadership.clone());
            CoordinatedGroup { offsets, stored: true, ..new }
        };
        for (id, mut group) in share_groups {
            group.restart_sessions(self.share_session_ms(&id), now);
            groups.push(with_offsets(Group::Share(group)));
        }
        for (id, record) in classic_groups {
            let group = ClassicGroup::load(id, settings, &record, now);
            groups.push(with_offsets(Group::Classic(group)));
        }
        for (id, mut group) in consumer_groups.into_iter().filter(|(_, group)| group.epoch() > 0) {
            group.set_session_timeout(self.consumer_session_ms(&id));
            group.restart_deadlines(now);
            groups.push(with_offsets(Group::Consumer(group)));
        }
        for (id, mut group) in streams_groups.into_iter().filter(|(_, group)| group.exists()) {
            group.restart_deadlines(self.streams_config(&id).session_timeout_ms, now);
            groups.push(with_offsets(Group::Streams(Box::new(group))));
        }
        for (id, offsets) in offsets.into_iter().filter(|(_, offsets)| !offsets.is_empty()) {
            let group = Group::Classic(ClassicGroup::new(id, settings, now));
            let new = CoordinatedGroup::new(group, leadership.clone());
            groups.push(CoordinatedGroup { offsets, ..new });
        }
        for mut coordinated in groups {
            self.remove_deleted_topics_from(&mut coordinated, image);
            partition.insert(coordinated);
        }
        if !self.partitions.loaded(&leadership, Ok(partition.clone())) {
            return;
        }
        for found in partition.all() {
            // An empty update arms the timer for the members' sessions.
            let _ = self.update_group(&found, |_, _| ());
            let id = found.lock().group.id().clone();
            partition.remove_if_unused(&id, &found, now);
        }
    }
}
