//! Partitioners of other programs.

use std::sync::Arc;

use klog::client::{
    PartitionChoice, Partitioner, PartitionerInput, Producer, ProducerConfig, ProducerRecord,
};

use harness::specs::setup::{client, topic};

#[derive(Debug)]
struct ByKey;

impl Partitioner for ByKey {
    // Released programs may name all fields, and implement only this method.
    fn choose(
        &self,
        PartitionerInput { topic, key, value }: PartitionerInput<'_>,
        _: u32,
    ) -> PartitionChoice {
        assert_eq!((topic, value), ("t", Some(&b"v"[..])));
        PartitionChoice::Partition(key.unwrap().len() as u32)
    }
}

#[derive(Debug)]
struct ByHeader;

impl Partitioner for ByHeader {
    fn choose(&self, _: PartitionerInput<'_>, _: u32) -> PartitionChoice {
        PartitionChoice::Partition(0)
    }

    fn choose_for_record(&self, record: &ProducerRecord, _: u32) -> PartitionChoice {
        PartitionChoice::Partition(record.headers[0].1.as_ref().unwrap().len() as u32)
    }
}

#[tokio::test]
async fn partitioner_chooses_by_key_or_by_header() {
    let broker = klog::testing::Broker::start();
    let client = client(broker.address()).await;
    let mut record = ProducerRecord::new(topic(&client, "t", 3).await, "v").with_key("k");
    record.headers.push(("region".into(), Some("eu".into())));
    for (partitioner, wanted) in
        [(Arc::new(ByKey) as Arc<dyn Partitioner>, 1), (Arc::new(ByHeader), 2)]
    {
        let producer = Producer::new(&client, ProducerConfig { partitioner, ..Default::default() });
        assert_eq!(producer.send_and_wait(record.clone()).await.unwrap().partition, wanted);
    }
}
