//! Decides how this broker treats a topic with `remote.storage.enable=true`.
//!
//! It refuses the replicas whose old segments it cannot read: those in Apache Kafka's remote storage,
//! and klog's own if it has no bucket. As their leader, it would hide these records; as a follower, it
//! could not begin behind them.

use super::{Partitions, Slot};
use klog_base::TopicPartition;
use klog_config::TopicConfig;
use klog_image::{Image, Topic};

impl Partitions {
    /// Leaves tiered storage on only if it is klog's. Returns why this broker cannot host the topic.
    pub(super) fn settle_tiering(
        &self,
        topic: &Topic,
        image: &Image,
        config: &mut TopicConfig,
    ) -> Option<&'static str> {
        if !config.tiering.enable {
            return None;
        }
        let Some(entry) = image.tiered(topic.id) else {
            config.tiering.enable = false;
            let has_peers = self.high_watermarks.is_some();
            return has_peers.then_some("klog cannot read Apache Kafka's remote storage");
        };
        // The brokers' default may have changed.
        config.compact = false;
        config.tiering.source = entry.source().map(str::to_owned);
        config.tiering.source_partitions = entry.source_partitions();
        config.tiering.forked_ms = entry.forked_ms();
        config.tiering.retention_set_ms = entry.retention_set_ms();
        (!self.has_bucket).then_some("this node needs klog.remote.url to read its bucket")
    }

    /// Lets another replica lead. The files of this one stay.
    pub(super) fn refuse_tiered(&self, topic: &Topic, at: usize, why: &str) -> Slot {
        self.give_up(topic, at);
        let (name, own) = (&topic.name, self.replication.broker);
        tracing::error!(
            "the replica of {name}-{at} is offline: the topic has remote.storage.enable=true, and {why}. `klog cluster move {name}:{at} --to BROKERS`, without broker {own}, moves it"
        );
        // A folder that no partition claims would be renamed as a stray.
        let id = TopicPartition::new(name, at as i32);
        let found = id.and_then(|id| self.found_folders.lock().remove(&id)).unwrap_or_default();
        Slot::Offline(found.iter().find(|(_, id)| *id == Some(topic.id)).map(|(dir, _)| *dir))
    }
}
