//! Removes the offsets of deleted topics, so that a new topic with the same name is read from its
//! start.

use std::sync::Arc;

use super::{CoordinatedGroup, GroupCoordinator};
use crate::group::CoordinatorRecord;
use crate::meta::Image;

impl GroupCoordinator {
    /// Removes the offsets of all topics that the metadata does not have.
    pub async fn remove_offsets_of_deleted_topics(self: &Arc<Self>) {
        let coordinator = self.clone();
        let remove = move || coordinator.remove_deleted_topics_now();
        if let Err(error) = tokio::task::spawn_blocking(remove).await {
            tracing::error!(%error, "bug: the removal of deleted topics' offsets panicked");
        }
    }

    /// Like [`GroupCoordinator::remove_offsets_of_deleted_topics`]. Blocking.
    pub fn remove_deleted_topics_now(&self) {
        let image = self.storage.image();
        for partition in self.partitions.all() {
            for found in partition.all() {
                let mut coordinated = found.lock();
                let id = coordinated.group.id().clone();
                self.remove_deleted_topics_from(&mut coordinated, &image);
                drop(coordinated);
                partition.remove_if_unused(&id, &found, self.now());
            }
        }
    }

    /// Removes the offsets of topics that `image` does not have from one group.
    pub(super) fn remove_deleted_topics_from(
        &self,
        coordinated: &mut CoordinatedGroup,
        image: &Image,
    ) {
        let find = |name: &str| image.topic(name).map(|topic| topic.id);
        let removed = coordinated.offsets.remove_deleted_topics(find);
        if removed.is_empty() {
            return;
        }
        let (id, offsets) = (coordinated.group.id().clone(), removed.len());
        let tombstone = |partition| CoordinatorRecord::Offset(id.clone(), partition, None);
        let records: Vec<CoordinatorRecord> = removed.into_iter().map(tombstone).collect();
        match self.store_records(&coordinated.leadership, &id, &records) {
            Ok(_) => {
                tracing::debug!(group = %id, offsets, "removed the offsets of deleted topics");
            }
            Err(error) => tracing::error!(
                group = %id,
                offsets,
                %error,
                "could not store the removal of deleted topics' offsets; after a restart, the group \
                 may start at an old offset in a new topic of the same name"
            ),
        }
    }
}
