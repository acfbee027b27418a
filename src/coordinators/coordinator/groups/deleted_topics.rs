//! Removes the offsets of deleted topics, so that a new topic with the same name is read from its
//! start. While a topic is in the trash, its offsets wait under a hidden name.

use std::sync::Arc;

use super::{CoordinatedGroup, GroupCoordinator};
use klog_base::{TopicId, TopicName};
use klog_group::CoordinatorRecord;
use klog_image::Image;

/// The start of a hidden name. The topic's id follows.
const HIDDEN: &str = "__klog_trash.";

/// The topic whose offsets have this hidden name.
pub(super) fn hidden_topic(name: &str) -> Option<TopicId> {
    TopicId::parse(name.strip_prefix(HIDDEN)?)
}

/// The hidden name for the offsets of a topic in the trash. Stored offsets lack their topic's id, and
/// belong to the newest topic of their name.
fn hidden_name(image: &Image, name: &str, id: Option<TopicId>) -> Option<TopicName> {
    let trashed = match id {
        Some(id) => image.trashed(id)?,
        None if image.topic(name).is_some() => return None,
        None => image.trash().filter(|it| it.name() == name).max_by_key(|it| it.deleted_at())?,
    };
    TopicName::new(&format!("{HIDDEN}{}", trashed.id)).ok().filter(|hidden| **hidden != *name)
}

impl GroupCoordinator {
    /// Removes the offsets of all topics that the metadata does not have.
    pub async fn remove_offsets_of_deleted_topics(self: &Arc<Self>) {
        let coordinator = self.clone();
        let remove = move || coordinator.remove_deleted_topics_now();
        if let Err(error) = klog_os::blocking(remove).await {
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
        self.move_offsets(coordinated, |name, id| hidden_name(image, name, id));
        self.remove_unknown_topics(coordinated, image);
        self.move_offsets(coordinated, |name, _| {
            Some(image.topic_by_id(hidden_topic(name)?)?.name.clone())
        });
        // This notes the ids of the topics that have returned.
        if image.trash().next().is_some() {
            self.remove_unknown_topics(coordinated, image);
        }
    }

    /// Gives offsets another topic name. An offset that exists under that name stays.
    fn move_offsets(
        &self,
        coordinated: &mut CoordinatedGroup,
        new_name: impl Fn(&TopicName, Option<TopicId>) -> Option<TopicName>,
    ) {
        let (id, mut moves) = (coordinated.group.id().clone(), coordinated.offsets.moves(new_name));
        if moves.is_empty() {
            return;
        }
        let mut records = Vec::new();
        for (from, to, offset) in &mut moves {
            *offset = coordinated.offsets.get(to).unwrap_or(offset).clone();
            records.push(CoordinatorRecord::Offset(id.clone(), to.clone(), Some(offset.clone())));
            records.push(CoordinatorRecord::Offset(id.clone(), from.clone(), None));
        }
        // After a failure, the next coordinator of the group tries again.
        let Ok(appended) = self.append_records(&coordinated.leadership, &id, &records) else {
            return;
        };
        for (from, to, offset) in moves {
            coordinated.offsets.remove(&from);
            coordinated.offsets.set(to, offset, appended.at);
        }
    }

    fn remove_unknown_topics(&self, coordinated: &mut CoordinatedGroup, image: &Image) {
        let exists =
            |id: &TopicId| image.trashed(*id).is_some() || image.topic_by_id(*id).is_some();
        let find = |name: &str| {
            image.topic(name).map(|topic| topic.id).or_else(|| hidden_topic(name).filter(exists))
        };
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
