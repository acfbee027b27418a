//! Gives the internal topics of a cluster that has grown as many replicas as those of a new cluster
//! would have. A single node has created them with one.

use super::MetadataRecord;
use super::image::Image;
use super::placement::Placement;
use super::reassignment::move_to;

/// Moves partitions of these topics, each with the wanted number of replicas, unless there are fewer
/// brokers.
pub(super) fn spread(image: &Image, topics: &[(String, usize)]) -> Vec<MetadataRecord> {
    let mut records = Vec::new();
    for (name, wanted) in topics {
        let Some(topic) = image.topic(name) else { continue };
        let placement = Placement::new(image, 0);
        let wanted = placement.live_brokers().min(*wanted);
        for (at, partition) in topic.partitions.iter().enumerate() {
            if partition.is_moving() || partition.replicas.len() >= wanted {
                continue;
            }
            let target = placement.replicas(at, wanted);
            records.extend(move_to(image, topic, partition, &target).map(MetadataRecord::from));
        }
    }
    records
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::records::nodes::RegisterBrokerRecord;
    use crate::records::topics::{PartitionRecord, TopicRecord};
    use klog_base::TopicId;

    const TOPIC: &str = "__consumer_offsets";

    /// Brokers, and a topic of two partitions whose replicas are on broker 1.
    fn image(brokers: i32) -> Image {
        let mut image = Image::default();
        for broker_id in 1..=brokers {
            let broker = RegisterBrokerRecord { broker_id, fenced: false, ..Default::default() };
            image.replay(&broker.into()).unwrap();
        }
        let topic_id = TopicId([1; 16]);
        let topic = TopicRecord { name: TOPIC.into(), topic_id, ..Default::default() };
        image.replay(&topic.into()).unwrap();
        for partition_id in 0..2 {
            let partition = PartitionRecord {
                partition_id,
                topic_id,
                replicas: vec![1],
                isr: vec![1],
                leader: 1,
                ..Default::default()
            };
            image.replay(&partition.into()).unwrap();
        }
        image
    }

    #[test]
    fn internal_topics_grow_with_the_cluster_up_to_their_replicas() {
        for (brokers, expected) in [(1, 1), (2, 2), (3, 3), (5, 3)] {
            let mut image = image(brokers);
            let records = spread(&image, &[(TOPIC.into(), 3), ("__missing".into(), 3)]);
            assert_eq!(records.is_empty(), expected == 1);
            records.iter().for_each(|record| image.replay(record).unwrap());
            for partition in &image.topic(TOPIC).unwrap().partitions {
                let lasting = partition.replicas.len() - partition.removing_replicas.len();
                assert_eq!(lasting, expected, "{brokers} brokers: {partition:?}");
                assert!(partition.replicas.contains(&1), "the data stay until others have them");
            }
            assert!(spread(&image, &[(TOPIC.into(), 3)]).is_empty(), "a partition moves once");
        }
    }
}
