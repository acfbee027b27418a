//! The topics that differ between two images. Parts that both images share are not compared.

use std::collections::BTreeMap;
use std::sync::Arc;

use imbl::ordmap::DiffItem;

use super::image::{Image, ResourceKind, Topic};
use klog_base::TopicName;

#[derive(Debug, Default, PartialEq)]
pub struct TopicChanges {
    /// Deleted topics. A topic recreated with the same name is a new topic.
    pub deleted: Vec<Arc<Topic>>,
    /// New topics, and topics whose partitions or configs changed, as in the newer image.
    pub changed: Vec<Arc<Topic>>,
    pub has_changed_trash: bool,
}

impl Image {
    /// Compares with an older image. The cost depends on the number of changes, not on the size of
    /// the images.
    pub fn topic_changes(&self, before: &Image) -> TopicChanges {
        let (mut deleted, mut changed) = (Vec::new(), BTreeMap::<&TopicName, &Arc<Topic>>::new());
        for item in before.topics.diff(&self.topics) {
            match item {
                DiffItem::Add(name, topic) => {
                    changed.insert(name, topic);
                }
                DiffItem::Update { old: (_, old), new: (name, new) } => {
                    if old.id != new.id {
                        deleted.push(old.clone());
                    }
                    changed.insert(name, new);
                }
                DiffItem::Remove(_, topic) => deleted.push(topic.clone()),
            }
        }
        let mut has_changed_trash = false;
        for item in before.configs.diff(&self.configs) {
            let (DiffItem::Add(resource, _)
            | DiffItem::Update { new: (resource, _), .. }
            | DiffItem::Remove(resource, _)) = item;
            has_changed_trash |= super::trash::id_in(resource).is_some();
            let tiered = super::tiering::id_in(resource).and_then(|id| self.topic_by_id(id));
            changed.extend(tiered.map(|topic| (&topic.name, topic)));
            if resource.kind == ResourceKind::Topic as i8
                && let Some((name, topic)) = self.topics.get_key_value(resource.name.as_str())
            {
                changed.insert(name, topic);
            }
        }
        TopicChanges {
            deleted,
            changed: changed.into_values().cloned().collect(),
            has_changed_trash,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::records::cluster::ConfigRecord;
    use crate::records::topics::{PartitionRecord, RemoveTopicRecord, TopicRecord};
    use crate::{ConfigResource, MetadataRecord};
    use klog_base::TopicId;

    fn id(number: u16) -> TopicId {
        let mut id = [1; 16];
        id[..2].copy_from_slice(&number.to_be_bytes());
        TopicId(id)
    }

    fn create(image: &mut Image, name: &str, id: TopicId) {
        let topic = TopicRecord { name: name.into(), topic_id: id, ..Default::default() };
        let partition = PartitionRecord { topic_id: id, partition_id: 0, ..Default::default() };
        replay(image, [topic.into(), partition.into()]);
    }

    fn replay<const N: usize>(image: &mut Image, records: [MetadataRecord; N]) {
        records.iter().for_each(|record| image.replay(record).unwrap());
    }

    fn set(image: &mut Image, topic: &str, value: Option<&str>) {
        let resource = ConfigResource::topic(topic);
        let record = ConfigRecord {
            resource_type: resource.kind,
            resource_name: topic.into(),
            name: "retention.ms".into(),
            value: value.map(Into::into),
            ..Default::default()
        };
        replay(image, [record.into()]);
    }

    fn remove(image: &mut Image, id: TopicId) {
        replay(image, [RemoveTopicRecord { topic_id: id, ..Default::default() }.into()]);
    }

    fn names(topics: &[Arc<Topic>]) -> Vec<&str> {
        topics.iter().map(|topic| topic.name.as_str()).collect()
    }

    #[test]
    fn changes_list_new_deleted_and_reconfigured_topics() {
        let mut image = Image::default();
        for (at, name) in (0..).zip(["a", "b", "c", "d", "e"]) {
            create(&mut image, name, id(at));
        }
        set(&mut image, "d", Some("5"));
        let before = image.clone();
        assert_eq!(image.topic_changes(&before), TopicChanges::default());
        remove(&mut image, id(0));
        remove(&mut image, id(1));
        create(&mut image, "b", id(7));
        set(&mut image, "c", Some("5"));
        set(&mut image, "d", None);
        create(&mut image, "f", id(8));
        let changes = image.topic_changes(&before);
        assert_eq!(names(&changes.deleted), ["a", "b"]);
        assert_eq!(names(&changes.changed), ["b", "c", "d", "f"]);
        assert_eq!(changes.deleted[1].id, id(1));
        assert_eq!(changes.changed[0].id, id(7));
    }

    #[test]
    fn new_topic_leaves_other_topics_shared() {
        let mut image = Image::default();
        (0..5000).for_each(|at| create(&mut image, &format!("t{at:05}"), id(at)));
        let before = image.clone();
        create(&mut image, "t02500-new", id(6000));
        let shared = image.topics().zip(before.topics()).take(1000);
        assert!(shared.into_iter().all(|(now, then)| Arc::ptr_eq(now, then)));
        assert_eq!(names(&image.topic_changes(&before).changed), ["t02500-new"]);
    }
}
