//! Restores the groups of the partitions of `__consumer_offsets` that this broker leads.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;

use tokio::task::JoinHandle;

use super::GroupCoordinator;
use super::loaded_partition::LoadedPartition;
use super::partition::{CoordinatedGroup, GroupPartition};
use super::relocate::relocate;
use crate::coordinator::id_partitioner::IdPartitioner;
use crate::coordinator::leadership::Leadership;
use crate::coordinator::led_partitions::PartitionsNow;
use crate::coordinator::relocation::is_single_node;
use crate::coordinator::topic::CoordinatorTopic;
use crate::group::{ClassicGroup, Group};
use crate::meta::Image;

impl GroupCoordinator {
    /// Takes note of won and lost leaderships of `__consumer_offsets`: drops the groups of lost
    /// partitions, and loads those of won ones on the blocking pool. Meanwhile, requests for them
    /// get COORDINATOR_LOAD_IN_PROGRESS. Call this after the partitions got their roles.
    pub fn follow_leadership(self: &Arc<Self>) -> Option<JoinHandle<()>> {
        let now = || PartitionsNow::of(&self.storage, CoordinatorTopic::Offsets);
        let to_load = self.partitions.follow(now);
        // No client of a new topic should have to retry.
        if to_load.iter().all(Leadership::is_empty) {
            for leadership in to_load {
                let partition = GroupPartition::new(leadership.clone(), HashMap::new());
                self.partitions.loaded(&leadership, Ok(Arc::new(partition)));
            }
            return None;
        }
        let coordinator = self.clone();
        // A topic that this image lacks was deleted. A later topic of the same name must not inherit
        // its offsets.
        let image = self.storage.image();
        Some(tokio::task::spawn_blocking(move || coordinator.load(to_load, &image)))
    }

    /// Loads partitions, and serves each as soon as possible. Older versions of klog stored some
    /// groups in a wrong partition, and a group's newest commit may be there. Only a single
    /// node can move them: it reads each partition together with the one that may have
    /// its groups, and serves partitions with misplaced groups at the end. Blocking.
    fn load(&self, to_load: Vec<Leadership>, image: &Arc<Image>) {
        let Some(partitioner) = self.partitions.partitioner() else { return };
        let moves = is_single_node(&self.storage);
        let mut remaining: BTreeMap<i32, Leadership> =
            to_load.into_iter().map(|leadership| (leadership.index(), leadership)).collect();
        let mut misplaced: BTreeMap<i32, LoadedPartition> = BTreeMap::new();
        let mut partitioned_as_kafka_until: HashMap<i32, i64> = HashMap::new();
        while let Some((index, leadership)) = remaining.pop_first() {
            let other = moves.then(|| partitioner.old_klog_partition(index));
            let other = other.and_then(|other| remaining.remove(&other));
            let pair = [Some(leadership), other].into_iter().flatten();
            let pair: Vec<LoadedPartition> =
                pair.filter_map(|leadership| self.read(leadership, partitioner)).collect();
            for (epoch, at_ms) in pair.iter().flat_map(|it| &it.partitioned_as_kafka_until) {
                let until = partitioned_as_kafka_until.entry(*epoch).or_insert(i64::MIN);
                *until = (*until).max(*at_ms);
            }
            let waits = moves && pair.iter().any(LoadedPartition::has_misplaced);
            match waits {
                true => misplaced.extend(pair.into_iter().map(|it| (it.leadership.index(), it))),
                false => pair.into_iter().for_each(|partition| self.serve(partition, image)),
            }
        }
        if !misplaced.is_empty() {
            self.add_right_partitions(&mut misplaced, partitioner);
            relocate(self, partitioner, partitioned_as_kafka_until, &mut misplaced);
            misplaced.into_values().for_each(|partition| self.serve(partition, image));
        }
        if !Arc::ptr_eq(image, &self.storage.image()) {
            self.remove_deleted_topics_now();
        }
    }

    /// Reads the partitions to which misplaced groups belong again, if they are served already. They
    /// are if the topic got more partitions since the groups were stored.
    fn add_right_partitions(
        &self,
        misplaced: &mut BTreeMap<i32, LoadedPartition>,
        partitioner: IdPartitioner,
    ) {
        let ids = misplaced.values().flat_map(|partition| partition.misplaced.ids());
        let right: BTreeSet<i32> = ids.map(|id| partitioner.partition_for(id)).collect();
        for index in right {
            if self.partitions.at(index).is_ok()
                && let Some(leadership) = self.partitions.reload(index)
                && let Some(partition) = self.read(leadership, partitioner)
            {
                misplaced.insert(index, partition);
            }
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
