//! The metadata of the simulated cluster: its first records, and the view that brokers get.

use klog_base::TopicId;
use klog_image::records::cluster::{ConfigRecord, FeatureLevelRecord};
use klog_image::records::nodes::RegisterBrokerRecord;
use klog_image::records::topics::{PartitionRecord, TopicRecord};
use klog_image::{BROKER_FEATURES, FEATURES, Image, MetadataRecord};
use klog_replica::Assignment;

use super::machine::{TOPIC_ID, partition};

/// Kafka's resource type of a topic's config.
const TOPIC: i8 = 2;

/// The metadata log up to `end`, replayed.
#[derive(Clone, Debug, Default)]
pub struct Metadata {
    pub end: i64,
    pub image: Image,
}

impl Metadata {
    /// A new cluster with one partition on these brokers, which have not started yet.
    pub fn new(replicas: &[i32], min_isr: i32) -> Metadata {
        let level = |(name, _, feature_level): (&str, i16, i16)| {
            FeatureLevelRecord { name: name.into(), feature_level, ..Default::default() }.into()
        };
        let name = partition().topic;
        let topic =
            TopicRecord { name: name.as_str().into(), topic_id: TOPIC_ID, ..Default::default() };
        let min_isr = ConfigRecord {
            resource_type: TOPIC,
            resource_name: name.as_str().into(),
            name: "min.insync.replicas".into(),
            value: Some(min_isr.to_string().into()),
            ..Default::default()
        };
        let partition = PartitionRecord {
            partition_id: 0,
            topic_id: TOPIC_ID,
            replicas: replicas.to_vec(),
            directories: replicas.iter().map(|id| log_dir(*id)).collect(),
            leader_epoch: 0,
            partition_epoch: 0,
            // A new partition is empty, so every replica is as good as the others.
            eligible_leader_replicas: Some(replicas.to_vec()),
            ..Default::default()
        };
        let mut metadata = Metadata::default();
        metadata.append(&FEATURES.map(level));
        metadata.append(&[topic.into(), min_isr.into(), partition.into()]);
        metadata
    }

    /// Replays records as other nodes would, from their bytes.
    pub fn append(&mut self, records: &[MetadataRecord]) {
        for record in records {
            let bytes = record.encode().expect("a decision can be encoded");
            let read = MetadataRecord::decode(bytes).expect("a decision can be decoded");
            self.image.replay(&read).expect("a decision fits its image");
            self.end += 1;
        }
    }

    pub fn partition(&self) -> &PartitionRecord {
        &self.image.topic_by_id(TOPIC_ID).expect("the topic stays").partitions[0]
    }

    pub fn assignment(&self) -> Assignment {
        self.partition().into()
    }

    /// The broker epoch of a broker that may be in sync.
    pub fn eligible(&self, id: i32) -> Option<i64> {
        let is_active = |it: &&RegisterBrokerRecord| !it.fenced && !it.in_controlled_shutdown;
        self.image.broker(id).filter(is_active).map(|broker| broker.broker_epoch)
    }

    /// The process that is registered for a broker.
    pub fn run_of(&self, id: i32) -> Option<u64> {
        self.image.broker(id).map(|broker| u128::from_be_bytes(broker.incarnation_id.0) as u64)
    }

    /// The record with which a process would register now.
    pub fn registration(&self, id: i32, run: u64) -> RegisterBrokerRecord {
        RegisterBrokerRecord {
            broker_id: id,
            incarnation_id: TopicId(u128::from(run).to_be_bytes()),
            broker_epoch: self.end,
            features: BROKER_FEATURES.map(Into::into).into(),
            log_dirs: vec![log_dir(id)],
            ..Default::default()
        }
    }
}

fn log_dir(broker: i32) -> TopicId {
    TopicId([broker as u8; 16])
}
