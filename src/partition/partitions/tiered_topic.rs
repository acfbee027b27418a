//! Refuses the replicas of topics whose old segments Apache Kafka keeps in remote storage. As their
//! leader, klog would hide these records; as a follower, it could not begin behind them.

use super::{Partitions, Slot};
use crate::meta::{ConfigResource, Image, Topic};

impl Partitions {
    /// Whether a topic is tiered, and this node has other brokers beside it.
    pub(super) fn is_tiered(&self, topic: &Topic, image: &Image) -> bool {
        let configs = image.configs(&ConfigResource::topic(topic.name.as_str()));
        let value = configs.and_then(|configs| configs.get("remote.storage.enable"));
        self.high_watermarks.is_some()
            && value.is_some_and(|it| it.trim().eq_ignore_ascii_case("true"))
    }

    /// Lets another replica lead. The files of this one stay.
    pub(super) fn refuse_tiered(&self, topic: &Topic, at: usize) -> Slot {
        self.give_up(topic, at);
        let (name, own) = (&topic.name, self.replication.broker);
        tracing::error!(
            "the replica of {name}-{at} is offline: the topic has remote.storage.enable=true, and klog cannot read Apache Kafka's remote storage. `klog cluster move {name}:{at} --to BROKERS`, without broker {own}, moves it"
        );
        Slot::Offline(None)
    }
}
