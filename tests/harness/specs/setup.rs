//! Clients, topics and records for client tests.

use std::time::Duration;

use klog::base::TopicName;
use klog::client::{Admin, Client, ClientConfig, ConsumedRecord, Consumer, NewTopic};

/// Long enough for a busy machine.
const PATIENCE: Duration = Duration::from_secs(60);

/// Connects to a broker. The first bootstrap address does not answer.
pub async fn client(address: &str) -> Client {
    let bootstrap = vec!["127.0.0.1:1".into(), address.to_owned()];
    Client::connect(ClientConfig { bootstrap, ..ClientConfig::default() }).await.unwrap()
}

/// Creates a topic without retention, because Kafka would delete records with old timestamps after
/// half a minute.
pub async fn topic(client: &Client, name: &str, partitions: i32) -> TopicName {
    topic_with(client, name, partitions, &[("retention.ms", "-1")]).await
}

/// Creates a topic with these settings. Kafka applies settings of an existing topic only after a
/// delay.
pub async fn topic_with(
    client: &Client,
    name: &str,
    partitions: i32,
    configs: &[(&str, &str)],
) -> TopicName {
    let name = TopicName::new(name).unwrap();
    let configs = configs.iter().map(|(k, v)| ((*k).to_owned(), (*v).to_owned())).collect();
    let new = NewTopic { partitions: Some(partitions), configs, ..NewTopic::new(name.clone()) };
    let created = Admin::new(client).create_topics(&[new], false).await.unwrap();
    let result = created.into_iter().next().unwrap().1.unwrap();
    assert_eq!(result.partitions, partitions);
    name
}

/// Polls until `count` records have arrived.
pub async fn read(consumer: &Consumer, count: usize) -> Vec<ConsumedRecord> {
    let mut out = Vec::new();
    let give_up_at = tokio::time::Instant::now() + PATIENCE;
    while out.len() < count {
        assert!(tokio::time::Instant::now() < give_up_at, "{} of {count} records", out.len());
        out.extend(consumer.poll(Duration::from_secs(1)).await.unwrap());
    }
    out
}
