//! The cluster's topics, as groups see them.

use std::sync::Arc;

use bytestring::ByteString;

use super::GroupCoordinator;
use klog_base::TopicId;
use klog_group::Topics;
use klog_image::Image;
use klog_os::sync::Mutex;

/// Numbers the metadata images: the last one seen, and its number.
#[derive(Debug, Default)]
pub(crate) struct ImageVersions(Mutex<(Arc<Image>, i64)>);

/// Whether a client may describe a topic.
pub(crate) type TopicFilter<'a> = &'a dyn Fn(&str) -> bool;

/// The topics of one metadata image.
pub struct ImageTopics<'a> {
    image: Arc<Image>,
    version: i64,
    is_seen: TopicFilter<'a>,
}

impl GroupCoordinator {
    /// The topics of the current metadata image.
    pub fn topics(&self) -> ImageTopics<'static> {
        let image = self.storage.image();
        let mut last = self.image_versions.0.lock();
        if !Arc::ptr_eq(&last.0, &image) {
            *last = (image.clone(), last.1 + 1);
        }
        ImageTopics { image, version: last.1, is_seen: &|_| true }
    }

    /// The same. Regular expressions match only the topics that the client may describe.
    pub(crate) fn topics_for<'a>(&self, is_seen: TopicFilter<'a>) -> ImageTopics<'a> {
        ImageTopics { is_seen, ..self.topics() }
    }
}

impl Topics for ImageTopics<'_> {
    fn version(&self) -> i64 {
        self.version
    }

    fn by_name(&self, name: &str) -> Option<(TopicId, i32)> {
        let topic = self.image.topic(name)?;
        Some((topic.id, i32::try_from(topic.partitions.len()).ok()?))
    }

    fn name(&self, id: TopicId) -> Option<ByteString> {
        self.image.topic_by_id(id).map(|topic| topic.name.as_str().into())
    }

    fn names(&self) -> Vec<ByteString> {
        let names = self.image.topics().map(|topic| topic.name.as_str());
        names.filter(|name| (self.is_seen)(name)).map(Into::into).collect()
    }
}
