//! The client against a cluster of two Apache Kafka brokers.

use std::ops::Range;
use std::time::Duration;

use klog::base::TopicName;
use klog::client::{
    Admin, Client, ClientConfig, Consumer, ConsumerConfig, NewTopic, Producer, ProducerConfig,
    ProducerRecord, StartAt,
};
use tokio::time::Instant;

use super::two_brokers;

use harness::wait::within;

const PATIENCE: Duration = Duration::from_secs(90);

/// A client in a rack.
async fn client_in(rack: &str, bootstrap: &[String]) -> Client {
    let config = ClientConfig {
        bootstrap: bootstrap.to_vec(),
        client_rack: rack.to_owned(),
        ..ClientConfig::default()
    };
    Client::connect(config).await.unwrap()
}

/// Reads exactly the records with these offsets.
async fn read(consumer: &Consumer, mut offsets: Range<i64>) {
    let give_up_at = Instant::now() + PATIENCE;
    while !offsets.is_empty() {
        assert!(Instant::now() < give_up_at, "{offsets:?} are not read");
        for record in consumer.poll(Duration::from_secs(1)).await.unwrap() {
            assert_eq!(Some(record.offset), offsets.next());
        }
    }
}

/// KIP-392: a leader sends no records to a consumer that has a replica in its own rack, but names that replica. While it is down, the
/// leader serves the consumer again.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "campaign kafka"]
async fn consumer_reads_from_the_replica_in_its_rack() {
    let mut cluster = two_brokers::start();
    let client = client_in("", &cluster.addresses).await;
    let topic = TopicName::new("near").unwrap();
    let admin = Admin::new(&client);
    // Broker 1 leads, broker 2 is near.
    let new = NewTopic { assignments: vec![vec![1, 2]], ..NewTopic::new(topic.clone()) };
    let create =
        async || admin.create_topics(std::slice::from_ref(&new), false).await.unwrap().remove(0).1;
    within(PATIENCE)
        .every(Duration::from_millis(200))
        .until_async("the topic is created", create)
        .await;
    let producer = Producer::new(&client, ProducerConfig::default());
    let send = async |from: i32| {
        for n in from..from + 10 {
            let record = ProducerRecord::new(topic.clone(), n.to_string());
            producer.send(record).await.unwrap().await.unwrap();
        }
    };
    send(0).await;
    let near = client_in("b", &cluster.addresses).await;
    let consumer = Consumer::new(&near, ConsumerConfig::default());
    consumer.assign(&[(topic.clone(), 0, StartAt::Earliest)]);
    read(&consumer, 0..10).await;
    cluster.kill_second();
    send(10).await;
    read(&consumer, 10..20).await;
}
