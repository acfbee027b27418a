//! Specifications of the client, as functions of a broker's address. They run against Apache Kafka
//! and against klog.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use klog::base::{ErrorCode, Millis, TopicName};
use klog::client::{
    Acks, Admin, Client, ClientConfig, ClientError, Compression, ConsumeError, ConsumedRecord,
    Consumer, ConsumerConfig, Isolation, NewTopic, OffsetReset, OffsetSpec, ProduceError, Producer,
    ProducerConfig, ProducerRecord, StartAt, Subscription, TopicListing,
};

use crate::assert_speed;
use crate::proxy::Proxy;
use crate::specs::setup::{client, read, topic, topic_with};
use crate::wait::{ensure, within};

/// Long enough for a busy machine; a specification that waits longer has failed.
const TIMEOUT: Duration = Duration::from_secs(60);

fn text(topic: &TopicName, value: &str) -> ProducerRecord {
    ProducerRecord { partition: Some(0), ..ProducerRecord::new(topic.clone(), value.to_owned()) }
}

fn values(records: &[ConsumedRecord]) -> Vec<String> {
    let value = |r: &ConsumedRecord| {
        String::from_utf8_lossy(r.value.as_deref().unwrap_or(b"null")).into_owned()
    };
    records.iter().map(value).collect()
}

/// Records arrive unchanged and in order with every codec and every value of `acks`.
pub async fn records_survive_every_codec_and_acks(address: &str) {
    let client = client(address).await;
    let codecs = [
        Compression::None,
        Compression::Gzip(Some(1)),
        Compression::Snappy,
        Compression::Lz4(None),
        Compression::Zstd(Some(9)),
    ];
    for (n, compression) in codecs.into_iter().enumerate() {
        for acks in [Acks::None, Acks::Leader, Acks::All] {
            let topic = topic(&client, &format!("codec-{n}-{acks:?}"), 1).await;
            let idempotent = acks == Acks::All;
            let config = ProducerConfig { compression, acks, idempotent, ..Default::default() };
            let producer = Producer::new(&client, config);
            let mut deliveries = Vec::new();
            for i in 0..500 {
                deliveries.push(producer.send(text(&topic, &format!("value {i}"))).await.unwrap());
            }
            for (i, delivery) in deliveries.into_iter().enumerate() {
                let offset = delivery.await.unwrap().offset;
                assert_eq!(offset, (acks != Acks::None).then_some(i as i64));
            }
            assert_eq!(producer.close().await.delivered, 500);
            let consumer = Consumer::new(&client, ConsumerConfig::default());
            consumer.assign(&[(topic.clone(), 0, StartAt::Earliest)]);
            let got = values(&read(&consumer, 500).await);
            assert!(got.iter().enumerate().all(|(i, v)| *v == format!("value {i}")));
            assert_eq!(consumer.position(&topic, 0), Some(500));
        }
    }
}

/// Keys, null and empty values, duplicate headers with null values, timestamps, and a record of 1
/// MB arrive unchanged.
pub async fn records_keep_all_their_parts(address: &str) {
    let client = client(address).await;
    let topic = topic(&client, "parts", 1).await;
    let config = ProducerConfig { max_request_bytes: 4 << 20, ..ProducerConfig::default() };
    let producer = Producer::new(&client, config);
    let mut record = text(&topic, "");
    record.key = Some(Bytes::from_static(b"\xff\x00key"));
    record.timestamp = Some(1_234_567);
    record.headers = vec![("h".into(), None), ("h".into(), Some(Bytes::from_static(b"x")))];
    let nothing = ProducerRecord { value: None, ..text(&topic, "") };
    let large = ProducerRecord::new(topic.clone(), vec![7u8; 900_000]);
    for record in [&record, &nothing, &large] {
        let delivery = producer.send(record.clone()).await.unwrap();
        producer.flush().await;
        delivery.await.unwrap();
    }
    let consumer = Consumer::new(&client, ConsumerConfig::default());
    consumer.assign(&[(topic.clone(), 0, StartAt::Earliest)]);
    let got = read(&consumer, 3).await;
    assert_eq!((&got[0].key, &got[0].value), (&record.key, &record.value));
    assert_eq!(got[0].timestamp, Some(1_234_567));
    let headers: Vec<_> = got[0].headers.iter().map(|h| (&h.key[..], h.value.as_deref())).collect();
    assert_eq!(headers, [(&b"h"[..], None), (b"h", Some(&b"x"[..]))]);
    assert_eq!((&got[1].key, &got[1].value), (&None, &None));
    assert_eq!(got[2].value.as_ref().unwrap().len(), 900_000);
}

/// The client refuses a record over its own limit, and the broker one over the topic's limit.
pub async fn oversized_records_are_refused(address: &str) {
    let client = client(address).await;
    let topic = topic_with(&client, "too-large", 1, &[("max.message.bytes", "1000")]).await;
    let producer = Producer::new(&client, ProducerConfig::default());
    let large = ProducerRecord::new(topic.clone(), vec![7u8; 2 << 20]);
    let refused = producer.send(large).await.unwrap_err();
    assert!(
        matches!(refused, ProduceError::TooLarge { limit: "max.request.size", .. }),
        "{refused}"
    );
    // Twenty records of 100 bytes exceed a batch of 1000 bytes, so the client splits it. The record
    // of 2000 bytes never fits.
    let mut deliveries = Vec::new();
    for n in 0..20 {
        deliveries.push(producer.send(text(&topic, &format!("{n:0100}"))).await.unwrap());
    }
    for (n, delivery) in deliveries.into_iter().enumerate() {
        assert_eq!(delivery.await.unwrap().offset, Some(n as i64));
    }
    let hopeless = producer.send(text(&topic, &"x".repeat(2000))).await.unwrap();
    assert_eq!(hopeless.await.unwrap_err().code(), Some(ErrorCode::MessageTooLarge));
    let after = producer.send(text(&topic, "after")).await.unwrap();
    assert_eq!(after.await.unwrap().offset, Some(20));
}

/// Connections break again and again. Each record is written once, in order.
pub async fn cut_connections_neither_lose_nor_duplicate_records(address: &str) {
    let proxy = Proxy::to(address);
    let direct = client(address).await;
    let topic = topic(&direct, "cuts", 1).await;
    let through = proxy.client().await;
    let config = ProducerConfig {
        linger: Duration::from_millis(1),
        batch_bytes: 2000,
        ..Default::default()
    };
    let producer = Producer::new(&through, config);
    let mut deliveries = Vec::new();
    for n in 0..20_000 {
        deliveries.push(producer.send(text(&topic, &n.to_string())).await.unwrap());
        if n % 1000 == 999 {
            tokio::time::sleep(Duration::from_millis(5)).await;
            proxy.disconnect();
        }
    }
    for delivery in deliveries {
        delivery.await.unwrap();
    }
    let consumer = Consumer::new(&direct, ConsumerConfig::default());
    consumer.assign(&[(topic.clone(), 0, StartAt::Earliest)]);
    let got = values(&read(&consumer, 20_000).await);
    let wrong = got.iter().enumerate().find(|(n, v)| **v != n.to_string());
    assert_eq!(wrong, None);
    let end = Admin::new(&direct)
        .list_offsets(&[(topic, 0, OffsetSpec::Latest)], Isolation::ReadUncommitted)
        .await
        .unwrap();
    assert_eq!(end[0].1.as_ref().unwrap().offset, Some(20_000));
}

/// Without idempotence, a partition has one batch in flight, unless `may_reorder` allows more.
pub async fn batches_are_pipelined_if_order_allows(address: &str) {
    let proxy = Proxy::to(address);
    let direct = client(address).await;
    let topic = topic(&direct, "in-flight", 1).await;
    let through = proxy.client().await;
    let config = ProducerConfig {
        idempotent: false,
        may_reorder: true,
        linger: Duration::ZERO,
        batch_bytes: 1,
        ..Default::default()
    };
    let producer = Producer::new(&through, config);
    producer.send(text(&topic, "first")).await.unwrap().await.unwrap();
    proxy.hold_responses(true);
    let mut deliveries = Vec::new();
    for n in 0..5 {
        deliveries.push(producer.send(text(&topic, &n.to_string())).await.unwrap());
    }
    let consumer = Consumer::new(&direct, ConsumerConfig::default());
    consumer.assign(&[(topic.clone(), 0, StartAt::Earliest)]);
    assert_eq!(values(&read(&consumer, 6).await), ["first", "0", "1", "2", "3", "4"]);
    assert!(
        deliveries.iter().all(|delivery| delivery.now().is_none()),
        "the proxy holds the replies back"
    );
    proxy.hold_responses(false);
    for delivery in deliveries {
        delivery.await.unwrap();
    }
}

/// Without a reply, records fail after `delivery.timeout.ms` and report whether they may have been
/// written.
pub async fn deliveries_time_out(address: &str) {
    let proxy = Proxy::to(address);
    let direct = client(address).await;
    let topic = topic(&direct, "timeout", 1).await;
    let through = proxy.client().await;
    let config = ProducerConfig { delivery_timeout: Duration::from_secs(1), ..Default::default() };
    let producer = Producer::new(&through, config);
    // On a busy machine, a delivery can time out without the proxy's help.
    let deliver = async |value: &str| {
        while producer.send(text(&topic, value)).await.unwrap().await.is_err() {}
    };
    tokio::time::timeout(TIMEOUT, deliver("first")).await.unwrap();
    let failed_before = producer.totals().failed;
    proxy.refuse(true);
    let started = tokio::time::Instant::now();
    let failed = producer.send(text(&topic, "second")).await.unwrap().await.unwrap_err();
    assert!(matches!(failed, ProduceError::TimedOut { sent: _, .. }), "{failed}");
    assert_speed!(started.elapsed() < Duration::from_secs(5), "{:?}", started.elapsed());
    assert_eq!(producer.totals().failed, failed_before + 1);
    proxy.refuse(false);
    tokio::time::timeout(TIMEOUT, deliver("third")).await.unwrap();
}

/// `send` waits while the buffer is full.
pub async fn producer_buffer_is_bounded(address: &str) {
    let client = client(address).await;
    let topic = topic(&client, "bounded", 3).await;
    let bound = 100_000;
    let config = ProducerConfig { buffer_bytes: bound, ..ProducerConfig::default() };
    let producer = Producer::new(&client, config);
    for n in 0..20_000u32 {
        let record = ProducerRecord::new(topic.clone(), vec![n as u8; 100]);
        drop(producer.send(record).await.unwrap());
        assert!(producer.buffered_bytes() <= bound);
    }
    producer.flush().await;
    assert_eq!(producer.totals().delivered, 20_000);
    assert_eq!(producer.buffered_bytes(), 0);
}

/// Seeks by offset, by time, by count and to either end.
pub async fn seeks_reach_their_target(address: &str) {
    let client = client(address).await;
    let topic = topic(&client, "seek", 1).await;
    let producer = Producer::new(&client, ProducerConfig::default());
    for n in 0..100i64 {
        let record =
            ProducerRecord { timestamp: Some(1000 + n * 10), ..text(&topic, &n.to_string()) };
        drop(producer.send(record).await.unwrap());
        if n % 10 == 9 {
            producer.flush().await;
        }
    }
    producer.close().await;
    let consumer = Consumer::new(&client, ConsumerConfig::default());
    let starts = [
        (StartAt::Earliest, 0),
        (StartAt::Offset(42), 42),
        (StartAt::Last(3), 97),
        (StartAt::Last(1000), 0),
        (StartAt::Timestamp(Millis(1555)), 56),
        (StartAt::Timestamp(Millis(1550)), 55),
    ];
    for (start, first) in starts {
        consumer.assign(&[(topic.clone(), 0, start)]);
        let got = read(&consumer, 100 - first as usize).await;
        assert_eq!((got[0].offset, got.last().unwrap().offset), (first, 99), "{start:?}");
    }
    for start in [StartAt::Latest, StartAt::Timestamp(Millis(i64::MAX / 2))] {
        consumer.assign(&[(topic.clone(), 0, start)]);
        assert_eq!(consumer.poll(Duration::from_secs(1)).await.unwrap(), []);
        assert_eq!(consumer.position(&topic, 0), Some(100), "{start:?}");
    }
    consumer.pause(&[(topic.clone(), 0)]);
    consumer.seek(&topic, 0, StartAt::Offset(98)).unwrap();
    assert_eq!(consumer.poll(Duration::from_millis(300)).await.unwrap(), []);
    consumer.resume(&[(topic.clone(), 0)]);
    assert_eq!(read(&consumer, 2).await[0].offset, 98);
}

/// `try_send` returns at once: it neither waits for metadata or buffer space nor sends an oversized
/// record.
pub async fn try_send_never_waits(address: &str) {
    let client = client(address).await;
    let topic = topic(&client, "try-send", 1).await;
    let config = ProducerConfig { buffer_bytes: 40_000, ..ProducerConfig::default() };
    let producer = Producer::new(&client, config);
    assert!(producer.try_send(&text(&topic, "unknown")).is_none(), "the topic is not known yet");
    producer.send(text(&topic, "0")).await.unwrap().await.unwrap();
    let large = "x".repeat(10_000);
    let mut sent = 0;
    // Four records fill the buffer, long before a reply frees space.
    while let Some(taken) = producer.try_send(&text(&topic, &large)) {
        drop(taken.unwrap());
        sent += 1;
        assert!(sent < 1000, "the buffer is never full");
    }
    let refused = producer.try_send(&text(&topic, &"x".repeat(50_000))).unwrap().unwrap_err();
    assert!(matches!(refused, ProduceError::TooLarge { limit: "buffer.memory", .. }), "{refused}");
    assert_eq!(producer.close().await.delivered, 1 + sent);
}

/// If a consumer's next records are deleted, it follows `auto.offset.reset` or reports an error.
pub async fn deleted_records_reset_the_position(address: &str) {
    let client = client(address).await;
    let topic = topic(&client, "deleted", 1).await;
    let producer = Producer::new(&client, ProducerConfig::default());
    for n in 0..50 {
        drop(producer.send(text(&topic, &n.to_string())).await.unwrap());
    }
    producer.flush().await;
    let deleted = Admin::new(&client).delete_records(&[(topic.clone(), 0, 20)]).await.unwrap();
    assert_eq!(deleted[0].1.as_ref().unwrap(), &20);
    let config = ConsumerConfig { offset_reset: OffsetReset::Earliest, ..Default::default() };
    let consumer = Consumer::new(&client, config);
    consumer.assign(&[(topic.clone(), 0, StartAt::Offset(5))]);
    assert_eq!(read(&consumer, 30).await[0].offset, 20);
    let config = ConsumerConfig { offset_reset: OffsetReset::Error, ..Default::default() };
    let strict = Consumer::new(&client, config);
    strict.assign(&[(topic.clone(), 0, StartAt::Offset(5))]);
    let error = strict.poll(TIMEOUT).await.unwrap_err();
    assert!(matches!(error, ConsumeError::OffsetOutOfRange { offset: 5, .. }), "{error}");
    strict.seek(&topic, 0, StartAt::Earliest).unwrap();
    assert_eq!(read(&strict, 30).await[0].offset, 20);
}

/// A topic is deleted and created again. The running consumer and producer continue with the new
/// one.
pub async fn clients_follow_a_recreated_topic(address: &str) {
    let config = ClientConfig {
        bootstrap: vec![address.to_owned()],
        metadata_max_age: Duration::from_secs(1),
        ..ClientConfig::default()
    };
    let client = Client::connect(config).await.unwrap();
    let topic = topic(&client, "recreated", 1).await;
    let producer = Producer::new(&client, ProducerConfig::default());
    for n in 0..10 {
        producer.send(text(&topic, &format!("old {n}"))).await.unwrap().await.unwrap();
    }
    let config = ConsumerConfig { offset_reset: OffsetReset::Earliest, ..Default::default() };
    let consumer = Consumer::new(&client, config);
    consumer.assign(&[(topic.clone(), 0, StartAt::Earliest)]);
    assert_eq!(read(&consumer, 10).await.len(), 10);
    let admin = Admin::new(&client);
    admin.delete_topics(std::slice::from_ref(&topic)).await.unwrap()[0].1.clone().unwrap();
    let wait = within(TIMEOUT);
    let new = [NewTopic { partitions: Some(1), ..NewTopic::new(topic.clone()) }];
    let create = async || admin.create_topics(&new, false).await.unwrap().remove(0).1;
    wait.until_async("the topic is created again", create).await;
    // The controller answers before the broker has dropped the old log, which takes records until then.
    // Another client asks, so that the producer and the consumer keep their old metadata.
    let other = Admin::new(&Client::connect_to(address).await.unwrap());
    let end = [(topic.clone(), 0, OffsetSpec::Latest)];
    let is_empty = async || {
        let found = other.list_offsets(&end, Isolation::ReadUncommitted).await;
        ensure(matches!(found.as_deref(), Ok([(_, Ok(end))]) if end.offset == Some(0)), found)
    };
    wait.until_async("the old log is gone", is_empty).await;
    for n in 0..3 {
        producer.send(text(&topic, &format!("new {n}"))).await.unwrap().await.unwrap();
    }
    let give_up_at = tokio::time::Instant::now() + TIMEOUT;
    let mut got = Vec::new();
    while got.len() < 3 {
        assert!(tokio::time::Instant::now() < give_up_at, "only {:?} arrived", values(&got));
        // The consumer reports an error while the topic does not exist.
        got.extend(consumer.poll(Duration::from_secs(1)).await.unwrap_or_default());
    }
    assert_eq!(values(&got), ["new 0", "new 1", "new 2"]);
}

/// A producer's first record creates its topic if the broker allows that. Covers an idempotent
/// producer with each codec.
pub async fn auto_created_topic_accepts_records(address: &str) {
    let client = Client::connect_to(address).await.unwrap();
    for (n, codec) in ["none", "gzip", "snappy", "lz4", "zstd"].into_iter().enumerate() {
        let topic = TopicName::new(&format!("on-demand-{n}")).unwrap();
        let compression = codec.parse().unwrap();
        let config = ProducerConfig { compression, ..ProducerConfig::default() };
        let producer = Producer::new(&client, config);
        for i in 0..2000 {
            drop(producer.send(text(&topic, &format!("value {i}"))).await.unwrap());
        }
        let totals = producer.close().await;
        assert_eq!((totals.delivered, totals.failed), (2000, 0), "{:?}", totals.first_error);
        let consumer = Consumer::new(&client, ConsumerConfig::default());
        consumer.assign(&[(topic.clone(), 0, StartAt::Earliest)]);
        let got = values(&read(&consumer, 2000).await);
        assert!(got.iter().enumerate().all(|(i, v)| *v == format!("value {i}")), "{codec}");
        assert_eq!(consumer.position(&topic, 0), Some(2000));
    }
}

/// With default settings a record creates its topic, unless it names a partition.
pub async fn first_record_creates_its_topic(address: &str) {
    let client = client(address).await;
    let producer = Producer::new(&client, ProducerConfig::default());
    let topic = TopicName::new("first-program").unwrap();
    let record = ProducerRecord::new(topic.clone(), "hello");
    assert_eq!(producer.send_and_wait(record).await.unwrap().offset, Some(0));
    producer.send_and_wait(text(&topic, "to partition 0")).await.unwrap();
}

/// A consumer creates its topic if its client is configured so. Admin requests never do.
pub async fn consumer_creates_its_topic(address: &str) {
    let modest = client(address).await;
    let eager = Client::connect_to(address).await.unwrap();
    let admin = Admin::new(&eager);
    let exists = async |name: &TopicName| {
        admin.describe_topics(std::slice::from_ref(name)).await.unwrap()[0].1.is_ok()
    };
    let name = TopicName::new("read-first").unwrap();
    let offsets = [(name.clone(), 0, OffsetSpec::Latest)];
    let listed = admin.list_offsets(&offsets, Isolation::ReadUncommitted).await.unwrap();
    assert!(matches!(listed[0].1, Err(ClientError::UnknownTopic { .. })), "{listed:?}");
    let consumer = Consumer::new(&modest, ConsumerConfig::default());
    consumer.assign(&[(name.clone(), 0, StartAt::Earliest)]);
    assert!(matches!(poll_error(&consumer).await, ConsumeError::Client(_)));
    assert!(!exists(&name).await, "the topic must not be created");
    let consumer = Consumer::new(&eager, ConsumerConfig::default());
    consumer.assign(&[(name.clone(), 0, StartAt::Earliest)]);
    within(TIMEOUT).until_async("the topic is created", async || exists(&name).await).await;
}

/// Polls until the consumer reports an error.
async fn poll_error(consumer: &Consumer) -> ConsumeError {
    let give_up_at = tokio::time::Instant::now() + TIMEOUT;
    loop {
        assert!(tokio::time::Instant::now() < give_up_at, "poll reports no error");
        match consumer.poll(Duration::from_secs(1)).await {
            Ok(records) => assert_eq!(records, []),
            Err(cause) => return cause,
        }
    }
}

/// A consumer reads added partitions, and new topics that match, from their start.
pub async fn consumer_follows_added_partitions_and_topics(address: &str) {
    let client = client(address).await;
    let topic = topic(&client, "follow-named", 1).await;
    let (admin, often) = (Admin::new(&client), Duration::from_millis(50));
    let producer = Producer::new(&client, ProducerConfig::default());
    let named = Consumer::new(&client, ConsumerConfig::default());
    let known = [(topic.clone(), 0)];
    named.assign(&[(topic.clone(), 0, StartAt::Latest)]);
    named.follow(Subscription::Topics(vec![topic.clone()]), &known, often);
    let matching = Consumer::new(&client, ConsumerConfig::default());
    let takes = |topic: &TopicListing| topic.name.starts_with("follow-");
    matching.follow(Subscription::Matching(Arc::new(takes)), &known, often);
    admin.create_partitions(&[(topic.clone(), 2)], false).await.unwrap()[0].1.clone().unwrap();
    let record = ProducerRecord { partition: Some(1), ..text(&topic, "gained") };
    // The producer learns of the partition with its next metadata refresh.
    let send = async || producer.send(record.clone()).await;
    drop(within(TIMEOUT).until_async("the partition is known", send).await);
    producer.flush().await;
    assert_eq!(values(&read(&named, 1).await), ["gained"]);
    assert_eq!(values(&read(&matching, 1).await), ["gained"]);
    let new = self::topic(&client, "follow-new", 1).await;
    producer.send(text(&new, "new")).await.unwrap().await.unwrap();
    assert_eq!(values(&read(&matching, 1).await), ["new"]);
    assert_eq!(named.position(&new, 0), None);
}

/// A missing topic fails within seconds, not after `max.block.ms`.
pub async fn unknown_topic_fails_within_seconds(address: &str) {
    let client = client(address).await;
    let producer = Producer::new(&client, ProducerConfig::default());
    let started = tokio::time::Instant::now();
    let nowhere = TopicName::new("nowhere").unwrap();
    let error = producer.send(text(&nowhere, "x")).await.unwrap_err();
    assert!(started.elapsed() < Duration::from_secs(20), "{:?}", started.elapsed());
    assert!(std::error::Error::source(&error).is_some_and(|c| c.to_string().contains("nowhere")));
}

/// Records with the same key stay in one partition and in order.
pub async fn keys_keep_their_partition(address: &str) {
    let client = client(address).await;
    let topic = topic(&client, "keyed", 7).await;
    let producer = Producer::new(&client, ProducerConfig::default());
    let mut deliveries = Vec::new();
    for n in 0..5000 {
        let key = Some(Bytes::from(format!("key {}", n % 50)));
        let record = ProducerRecord { key, ..ProducerRecord::new(topic.clone(), n.to_string()) };
        deliveries.push(producer.send(record).await.unwrap());
    }
    for (n, delivery) in deliveries.into_iter().enumerate() {
        let hash = klog::client::murmur2(format!("key {}", n % 50).as_bytes());
        assert_eq!(delivery.await.unwrap().partition as u32, (hash & 0x7fff_ffff) % 7);
    }
    let consumer = Consumer::new(&client, ConsumerConfig::default());
    let all: Vec<_> = (0..7).map(|p| (topic.clone(), p, StartAt::Earliest)).collect();
    consumer.assign(&all);
    let got = read(&consumer, 5000).await;
    for p in 0..7 {
        let numbers = got.iter().filter(|r| r.partition == p);
        let numbers: Vec<u32> = numbers
            .map(|r| std::str::from_utf8(r.value.as_deref().unwrap()).unwrap().parse().unwrap())
            .collect();
        assert!(numbers.is_sorted(), "partition {p}");
    }
}
