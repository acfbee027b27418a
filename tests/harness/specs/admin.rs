//! Specifications of the admin client, as functions of a broker's address. They run against Apache
//! Kafka and against klog.

use std::time::Duration;

use klog::base::{ErrorCode, Millis, TopicName};
use klog::client::{
    Admin, ClientError, ConfigChange, ConfigOp, ConfigResource, ConfigSource, FirstRecord,
    Isolation, NewTopic, OffsetRange, OffsetSpec, Producer, ProducerConfig, ProducerRecord,
};

use crate::specs::setup::{client, topic};
use crate::wait::{ensure, within};

fn text(topic: &TopicName, value: &str) -> ProducerRecord {
    ProducerRecord { partition: Some(0), ..ProducerRecord::new(topic.clone(), value.to_owned()) }
}

pub async fn admin_client_sees_its_changes(address: &str) {
    let client = client(address).await;
    let admin = Admin::new(&client);
    let name = topic(&client, "admin", 2).await;
    let again = NewTopic::new(name.clone());
    let refused = admin.create_topics(&[again], false).await.unwrap()[0].1.clone().unwrap_err();
    assert_eq!(refused.code(), Some(ErrorCode::TopicAlreadyExists));
    // Kafka may list a new topic shortly after it answers.
    let wait = within(Duration::from_secs(30));
    let find = async || admin.list_topics().await.unwrap().into_iter().find(|it| it.name == name);
    let listed = wait.until_async("the topic is listed", find).await;
    assert_eq!((listed.partitions, listed.replication_factor, listed.internal), (2, 1, false));
    let grown = admin.create_partitions(&[(name.clone(), 4)], false).await.unwrap();
    grown[0].1.clone().unwrap();
    let resource = ConfigResource::Topic(name.to_string());
    let change = ConfigChange {
        name: "retention.ms".into(),
        op: ConfigOp::Set,
        value: Some("12345".into()),
    };
    let changed = admin.alter_configs(&[(resource.clone(), vec![change])], false).await.unwrap();
    changed[0].1.clone().unwrap();
    // Kafka finishes some changes shortly after it answers.
    let wait = within(Duration::from_secs(30));
    let has_logs = async || {
        let dirs = admin.describe_log_dirs().await.unwrap();
        dirs.iter().flat_map(|d| &d.partitions).filter(|p| p.topic == *name).count()
    };
    wait.until_async("all partitions have logs", async || has_logs().await == 4).await;
    let described = admin.describe_topics(std::slice::from_ref(&name)).await.unwrap();
    let described = described[0].1.clone().unwrap();
    assert_eq!((described.partitions.len(), described.id), (4, listed.id));
    let is_changed = async || {
        let configs = admin.describe_configs(std::slice::from_ref(&resource), false).await.unwrap();
        let configs = configs[0].1.clone().unwrap();
        let retention = configs.iter().find(|c| c.name == "retention.ms").unwrap();
        assert_eq!(retention.source, ConfigSource::Topic);
        ensure(retention.value.as_deref() == Some("12345"), retention.value.clone())
    };
    wait.until_async("retention.ms has changed", is_changed).await;
    let cluster = admin.describe_cluster().await.unwrap();
    assert_eq!(cluster.brokers.len(), 1);
    assert!(!admin.describe_features().await.unwrap().apis.is_empty());
    assert_eq!(admin.list_reassignments().await.unwrap(), []);
    let producer = Producer::new(&client, ProducerConfig::default());
    producer.send(text(&name, "x")).await.unwrap().await.unwrap();
    let producers = admin.describe_producers(&[(name.clone(), 0)]).await.unwrap();
    assert_eq!(producers[0].1.as_ref().unwrap().len(), 1);
    let wanted = [
        (name.clone(), 0, OffsetSpec::Earliest),
        (name.clone(), 0, OffsetSpec::Latest),
        (name.clone(), 9, OffsetSpec::Latest),
    ];
    let offsets = admin.list_offsets(&wanted, Isolation::ReadUncommitted).await.unwrap();
    let found: Vec<_> = offsets.iter().map(|o| o.1.as_ref().ok().and_then(|o| o.offset)).collect();
    assert_eq!(found, [Some(0), Some(1), None]);
    admin.delete_topics(std::slice::from_ref(&name)).await.unwrap()[0].1.clone().unwrap();
}

/// Searches many ranges of a partition together, past deleted records and up to the end.
pub async fn first_record_of_each_range_is_found(address: &str) {
    let client = client(address).await;
    let topic = topic(&client, "ranges", 2).await;
    let producer = Producer::new(&client, ProducerConfig::default());
    for n in 0..1000i64 {
        let record = ProducerRecord { timestamp: Some(1000 + n), ..text(&topic, &"x".repeat(100)) };
        drop(producer.send(record).await.unwrap());
        if n % 10 == 9 {
            producer.flush().await;
        }
    }
    let admin = Admin::new(&client);
    admin.delete_records(&[(topic.clone(), 0, 15)]).await.unwrap()[0].1.clone().unwrap();
    let range = |partition, from, end| OffsetRange { topic: topic.clone(), partition, from, end };
    let mut ranges: Vec<OffsetRange> = (0..1000).map(|from| range(0, from, 1000)).collect();
    ranges.extend([range(0, 3, 12), range(0, 7, 7), range(0, 1000, 2000), range(1, 0, 5)]);
    let started = tokio::time::Instant::now();
    let found = admin.first_records(&ranges).await;
    assert!(started.elapsed() < Duration::from_secs(20), "{:?}", started.elapsed());
    for range in &ranges {
        let first = range.from.max(15);
        let timestamp = Some(Millis(1000 + first));
        let is_there = range.partition == 0 && first < range.end.min(1000);
        let wanted = is_there.then_some(FirstRecord { offset: first, timestamp });
        assert_eq!(found[range].as_ref().unwrap(), &wanted, "{range:?}");
    }
    let nowhere = OffsetRange { partition: 7, ..range(0, 0, 1) };
    let found = admin.first_records(std::slice::from_ref(&nowhere)).await;
    assert!(matches!(found[&nowhere], Err(ClientError::UnknownPartition { .. })), "{found:?}");
}

/// Offsets of many topics are looked up in parallel, including topics that do not exist.
pub async fn offsets_of_many_topics_are_looked_up_at_once(address: &str) {
    let client = client(address).await;
    let mut wanted = Vec::new();
    for n in 0..30 {
        let topic = topic(&client, &format!("one-of-many-{n}"), 1).await;
        wanted.push((topic, 0, OffsetSpec::Latest));
        let missing = TopicName::new(&format!("none-of-many-{n}")).unwrap();
        wanted.push((missing, 0, OffsetSpec::Latest));
    }
    let started = tokio::time::Instant::now();
    let listed =
        Admin::new(&client).list_offsets(&wanted, Isolation::ReadUncommitted).await.unwrap();
    assert_eq!(listed.iter().filter(|(_, result)| result.is_ok()).count(), 30);
    // In sequence, each missing topic would take three seconds.
    assert!(started.elapsed() < Duration::from_secs(20), "{:?}", started.elapsed());
}
