//! Specifications of transactions, as functions of a broker's address. They run against Apache
//! Kafka, with both protocols, and against klog.

use std::time::Duration;

use klog::base::{ErrorCode, TopicName};
use klog::client::{
    Admin, Client, ConsumedRecord, Consumer, ConsumerConfig, ErrorClass, Isolation, NewTopic,
    OffsetSpec, ProduceError, ProducerConfig, ProducerRecord, StartAt, TransactionError,
    TransactionalProducer,
};
use rand::{RngExt as _, SeedableRng as _, rngs::SmallRng};
use tokio::time::Instant;

pub use super::transactional_offsets::{
    consume_transform_produce_is_exactly_once, offsets_of_a_stale_member_are_refused,
};
use crate::proxy::Proxy;
use crate::specs::setup::{client, read, topic};
use crate::wait::within;

pub(super) const TIMEOUT: Duration = Duration::from_secs(60);

fn config(id: &str) -> ProducerConfig {
    ProducerConfig { transactional_id: Some(id.into()), ..ProducerConfig::default() }
}

pub(super) async fn producer(client: &Client, id: &str) -> TransactionalProducer {
    TransactionalProducer::init(client, config(id)).await.unwrap()
}

pub(super) fn record(topic: &TopicName, partition: i32, value: &str) -> ProducerRecord {
    let partition = Some(partition);
    ProducerRecord { partition, ..ProducerRecord::new(topic.clone(), value.to_owned()) }
}

/// Sends one record per value to a partition, in the open transaction.
async fn send(
    producer: &TransactionalProducer,
    topic: &TopicName,
    partition: i32,
    values: &[&str],
) {
    for value in values {
        drop(producer.send(record(topic, partition, value)).await.unwrap());
    }
}

/// The end of the partition at this isolation level.
async fn end(client: &Client, topic: &TopicName, partition: i32, isolation: Isolation) -> i64 {
    let wanted = [(topic.clone(), partition, OffsetSpec::Latest)];
    let listed = Admin::new(client).list_offsets(&wanted, isolation).await.unwrap();
    listed[0].1.as_ref().unwrap().offset.unwrap()
}

/// Waits until the partition has no open transaction.
pub(super) async fn until_stable(
    client: &Client,
    topic: &TopicName,
    partition: i32,
    limit: Duration,
) {
    let is_stable = async || {
        let all = end(client, topic, partition, Isolation::ReadUncommitted).await;
        end(client, topic, partition, Isolation::ReadCommitted).await == all
    };
    within(limit).until_async("all transactions have ended", is_stable).await;
}

/// All values up to the end at this isolation level, and the position after them.
pub(super) async fn all_of(
    client: &Client,
    topic: &TopicName,
    partition: i32,
    isolation: Isolation,
) -> (Vec<String>, i64) {
    let end = end(client, topic, partition, isolation).await;
    let consumer = Consumer::new(client, ConsumerConfig { isolation, ..Default::default() });
    consumer.assign(&[(topic.clone(), partition, StartAt::Earliest)]);
    let (mut out, give_up_at) = (Vec::new(), Instant::now() + TIMEOUT);
    while consumer.position(topic, partition).is_none_or(|at| at < end) {
        assert!(Instant::now() < give_up_at, "{:?} of {end}", consumer.position(topic, partition));
        out.extend(values(&consumer.poll(Duration::from_millis(100)).await.unwrap()));
    }
    (out, consumer.position(topic, partition).unwrap())
}

fn values(records: &[ConsumedRecord]) -> Vec<String> {
    let text = |r: &ConsumedRecord| String::from_utf8_lossy(r.value.as_deref().unwrap()).into();
    records.iter().map(text).collect()
}

/// A transaction's records become visible in all partitions with the commit, and not before.
pub async fn transaction_becomes_visible_as_a_whole(address: &str) {
    use Isolation::{ReadCommitted, ReadUncommitted};
    let client = client(address).await;
    let topic = topic(&client, "atomic", 3).await;
    let producer = producer(&client, "atomic").await;
    producer.begin().unwrap();
    let mut deliveries = Vec::new();
    for n in 0..300 {
        let one = record(&topic, n % 3, &n.to_string());
        deliveries.push(producer.send(one).await.unwrap());
    }
    for delivery in deliveries {
        delivery.await.unwrap();
    }
    for partition in 0..3 {
        assert_eq!(all_of(&client, &topic, partition, ReadUncommitted).await.0.len(), 100);
        assert_eq!(all_of(&client, &topic, partition, ReadCommitted).await, (vec![], 0));
    }
    producer.commit().await.unwrap();
    for partition in 0..3 {
        until_stable(&client, &topic, partition, TIMEOUT).await;
        let (seen, position) = all_of(&client, &topic, partition, ReadCommitted).await;
        assert_eq!(seen.len(), 100);
        // 100 records and a marker: the last offset has no record, but the consumer passes it.
        assert_eq!(position, 101);
    }
    // An empty transaction writes nothing.
    producer.begin().unwrap();
    producer.commit().await.unwrap();
    producer.begin().unwrap();
    producer.abort().await.unwrap();
    assert_eq!(end(&client, &topic, 0, ReadUncommitted).await, 101);
    producer.close().await.unwrap();
}

/// Consumers of committed records skip aborted ones and read those that follow.
pub async fn aborted_records_are_hidden(address: &str) {
    use Isolation::{ReadCommitted, ReadUncommitted};
    let client = client(address).await;
    let topic = topic(&client, "aborted", 2).await;
    let producer = producer(&client, "aborted").await;
    for round in 0..4 {
        let aborts = round % 2 == 0;
        producer.begin().unwrap();
        let (a, b) = (format!("a{round}"), format!("b{round}"));
        send(&producer, &topic, 0, &[&a, &b]).await;
        if aborts && round > 0 {
            // One round aborts after all records are written, another one at any moment.
            tokio::time::sleep(Duration::from_millis(300)).await;
        }
        match aborts {
            true => producer.abort().await.unwrap(),
            false => producer.commit().await.unwrap(),
        }
        until_stable(&client, &topic, 0, TIMEOUT).await;
    }
    let (seen, position) = all_of(&client, &topic, 0, ReadCommitted).await;
    assert_eq!(seen, ["a1", "b1", "a3", "b3"]);
    let (all, end) = all_of(&client, &topic, 0, ReadUncommitted).await;
    assert!(all.ends_with(&["a2".into(), "b2".into(), "a3".into(), "b3".into()]), "{all:?}");
    assert_eq!(position, end);
    // Starts at the marker of the aborted transaction: the producer's next transaction is complete.
    let consumer =
        Consumer::new(&client, ConsumerConfig { isolation: ReadCommitted, ..Default::default() });
    consumer.assign(&[(topic.clone(), 0, StartAt::Offset(end - 4))]);
    assert_eq!(values(&read(&consumer, 2).await), ["a3", "b3"]);
    producer.close().await.unwrap();
}

/// A second producer with the same transactional id fences the first one and aborts its open
/// transaction.
pub async fn second_producer_fences_the_first(address: &str) {
    let client = client(address).await;
    let topic = topic(&client, "fenced", 1).await;
    let first = producer(&client, "fenced").await;
    first.begin().unwrap();
    first.send(record(&topic, 0, "first")).await.unwrap().await.unwrap();
    let second = producer(&client, "fenced").await;
    let error = first.commit().await.unwrap_err();
    assert!(matches!(error, TransactionError::Fenced { .. }), "{error:?}");
    assert_eq!(error.class(), ErrorClass::Fatal);
    assert_eq!(first.begin().unwrap_err().class(), ErrorClass::Fatal);
    assert_eq!(first.abort().await.unwrap_err().class(), ErrorClass::Fatal);
    second.begin().unwrap();
    send(&second, &topic, 0, &["second"]).await;
    second.commit().await.unwrap();
    until_stable(&client, &topic, 0, TIMEOUT).await;
    assert_eq!(all_of(&client, &topic, 0, Isolation::ReadCommitted).await.0, ["second"]);
    // A producer that is fenced during a transaction also learns of it from its records.
    second.begin().unwrap();
    let third = producer(&client, "fenced").await;
    let lost = match second.send(record(&topic, 0, "lost")).await {
        Ok(delivery) => delivery.await.unwrap_err(),
        Err(cause) => cause,
    };
    assert!(!lost.retriable(), "{lost}");
    let error = second.commit().await.unwrap_err();
    assert!(matches!(error.class(), ErrorClass::Abortable | ErrorClass::Fatal), "{error:?}");
    let error = second.abort().await.unwrap_err();
    assert_eq!(error.class(), ErrorClass::Fatal, "{error:?}");
    third.close().await.unwrap();
    assert_eq!(all_of(&client, &topic, 0, Isolation::ReadCommitted).await.0, ["second"]);
}

/// The coordinator aborts a transaction that exceeds its timeout, and the producer learns of it.
pub async fn overdue_transaction_is_aborted(address: &str) {
    let client = client(address).await;
    let topic = topic(&client, "too-long", 1).await;
    let config =
        ProducerConfig { transaction_timeout: Duration::from_secs(1), ..config("too-long") };
    let producer = TransactionalProducer::init(&client, config.clone()).await.unwrap();
    producer.begin().unwrap();
    producer.send(record(&topic, 0, "slow")).await.unwrap().await.unwrap();
    until_stable(&client, &topic, 0, TIMEOUT).await;
    let error = producer.commit().await.unwrap_err();
    assert_eq!(error.class(), ErrorClass::Fatal, "{error:?}");
    // A new producer can continue.
    let producer = TransactionalProducer::init(&client, config).await.unwrap();
    producer.begin().unwrap();
    send(&producer, &topic, 0, &["quick"]).await;
    producer.commit().await.unwrap();
    until_stable(&client, &topic, 0, TIMEOUT).await;
    assert_eq!(all_of(&client, &topic, 0, Isolation::ReadCommitted).await.0, ["quick"]);
}

/// The class of each error matches the way to recover from it.
pub async fn error_classes_match_the_recovery(address: &str) {
    let client = client(address).await;
    let topic = topic(&client, "classes", 1).await;
    let producer = producer(&client, "classes").await;
    for result in [producer.commit().await, producer.abort().await] {
        assert_eq!(result.unwrap_err().class(), ErrorClass::Misuse);
    }
    let error = producer.send(record(&topic, 0, "early")).await.unwrap_err();
    assert!(
        matches!(&error, ProduceError::Transaction(cause) if cause.class() == ErrorClass::Misuse),
        "{error}"
    );
    producer.begin().unwrap();
    assert_eq!(producer.begin().unwrap_err().class(), ErrorClass::Misuse);
    // A record over the topic's limit leaves the transaction incomplete, so it can only be aborted.
    send(&producer, &topic, 0, &["small"]).await;
    let large = "x".repeat(3 << 20);
    let error = producer.send(record(&topic, 0, &large)).await.unwrap_err();
    assert!(matches!(error, ProduceError::TooLarge { .. }), "{error}");
    for _ in 0..2 {
        let error = producer.commit().await.unwrap_err();
        assert!(matches!(error, TransactionError::Abortable { .. }), "{error:?}");
        assert_eq!(error.class(), ErrorClass::Abortable);
    }
    let error = producer.send(record(&topic, 0, "late")).await.unwrap_err();
    assert!(!error.retriable(), "{error}");
    producer.abort().await.unwrap();
    producer.begin().unwrap();
    send(&producer, &topic, 0, &["whole"]).await;
    producer.commit().await.unwrap();
    until_stable(&client, &topic, 0, TIMEOUT).await;
    assert_eq!(all_of(&client, &topic, 0, Isolation::ReadCommitted).await.0, ["whole"]);
    // No coordinator accepts this timeout.
    let endless = Duration::from_secs(30 * 24 * 3600);
    let long = ProducerConfig { transaction_timeout: endless, ..config("classes-endless") };
    let error = TransactionalProducer::init(&client, long).await.unwrap_err();
    assert_eq!(error.class(), ErrorClass::Fatal);
    assert_eq!(error.code(), Some(ErrorCode::InvalidTransactionTimeout));
    let weak = ProducerConfig { idempotent: false, ..config("classes-weak") };
    let error = TransactionalProducer::init(&client, weak).await.unwrap_err();
    assert_eq!(error.class(), ErrorClass::Misuse);
    // A plain producer refuses a transactional id.
    let plain = klog::client::Producer::new(&client, config("classes"));
    assert!(plain.send(record(&topic, 0, "plain")).await.is_err());
}

/// A producer that disappears during a transaction leaves it open; the next producer with the same
/// id aborts it.
pub async fn returning_producer_aborts_its_open_transaction(address: &str) {
    let direct = client(address).await;
    let topic = topic(&direct, "comes-back", 1).await;
    let proxy = Proxy::to(address);
    let gone = producer(&proxy.client().await, "comes-back").await;
    gone.begin().unwrap();
    gone.send(record(&topic, 0, "left")).await.unwrap().await.unwrap();
    proxy.refuse(true);
    drop(gone);
    let back = producer(&direct, "comes-back").await;
    until_stable(&direct, &topic, 0, TIMEOUT).await;
    back.begin().unwrap();
    send(&back, &topic, 0, &["back"]).await;
    back.commit().await.unwrap();
    until_stable(&direct, &topic, 0, TIMEOUT).await;
    assert_eq!(all_of(&direct, &topic, 0, Isolation::ReadCommitted).await.0, ["back"]);
}

/// A producer that is dropped or closed during a transaction aborts it at once, without waiting for
/// the timeout.
pub async fn abandoned_transaction_is_aborted_at_once(address: &str) {
    let client = client(address).await;
    let topic = topic(&client, "abandoned", 1).await;
    for closes in [true, false] {
        let producer = producer(&client, "abandoned").await;
        producer.begin().unwrap();
        producer.send(record(&topic, 0, "abandoned")).await.unwrap().await.unwrap();
        match closes {
            true => drop(producer.close().await.unwrap()),
            false => drop(producer),
        }
        until_stable(&client, &topic, 0, Duration::from_secs(10)).await;
    }
    assert_eq!(all_of(&client, &topic, 0, Isolation::ReadCommitted).await.0, [""; 0]);
}

/// A runtime can shut down while a producer has an open transaction. The next producer with the
/// same id continues.
pub async fn runtime_can_end_during_a_transaction(address: &str) {
    let client = client(address).await;
    let topic = topic(&client, "runtime", 1).await;
    let (of, to) = (address.to_owned(), topic.clone());
    let ended = std::thread::spawn(move || {
        let runtime = tokio::runtime::Runtime::new().unwrap();
        let held = runtime.block_on(async {
            let client = crate::specs::setup::client(&of).await;
            let producer = producer(&client, "runtime").await;
            producer.begin().unwrap();
            producer.send(record(&to, 0, "left")).await.unwrap().await.unwrap();
            producer
        });
        runtime.spawn(async move {
            let _held = held;
            std::future::pending::<()>().await;
        });
        drop(runtime);
    });
    tokio::task::spawn_blocking(|| ended.join().unwrap()).await.unwrap();
    let next = producer(&client, "runtime").await;
    until_stable(&client, &topic, 0, TIMEOUT).await;
    next.begin().unwrap();
    send(&next, &topic, 0, &["next"]).await;
    next.commit().await.unwrap();
    until_stable(&client, &topic, 0, TIMEOUT).await;
    assert_eq!(all_of(&client, &topic, 0, Isolation::ReadCommitted).await.0, ["next"]);
}

/// A record that times out ends its transaction but not its producer, which continues with a new
/// epoch (KIP-360).
pub async fn transaction_succeeds_after_a_lost_record(address: &str) {
    let direct = client(address).await;
    let topic = topic(&direct, "lost", 1).await;
    let proxy = Proxy::to(address);
    let client = proxy.client().await;
    let config = ProducerConfig { delivery_timeout: Duration::from_millis(700), ..config("lost") };
    let producer = TransactionalProducer::init(&client, config).await.unwrap();
    producer.begin().unwrap();
    send(&producer, &topic, 0, &["kept"]).await;
    producer.commit().await.unwrap();
    producer.begin().unwrap();
    producer.send(record(&topic, 0, "written")).await.unwrap().await.unwrap();
    proxy.refuse(true);
    let failed = producer.send(record(&topic, 0, "lost")).await.unwrap().await.unwrap_err();
    assert!(matches!(failed, ProduceError::TimedOut { .. }), "{failed}");
    proxy.refuse(false);
    let error = producer.commit().await.unwrap_err();
    assert_eq!(error.class(), ErrorClass::Abortable, "{error:?}");
    producer.abort().await.unwrap();
    for value in ["next", "last"] {
        producer.begin().unwrap();
        send(&producer, &topic, 0, &[value]).await;
        producer.commit().await.unwrap();
    }
    until_stable(&direct, &topic, 0, TIMEOUT).await;
    let (seen, _) = all_of(&direct, &topic, 0, Isolation::ReadCommitted).await;
    assert_eq!(seen, ["kept", "next", "last"]);
}

/// A record that the broker refuses leaves a gap in the sequence numbers, so the next transaction
/// needs a new epoch (KIP-360).
pub async fn transaction_succeeds_after_a_refused_record(address: &str) {
    let client = client(address).await;
    let name = TopicName::new("refused-record").unwrap();
    let configs = vec![("max.message.bytes".to_owned(), "1000".to_owned())];
    let new = NewTopic { partitions: Some(1), configs, ..NewTopic::new(name.clone()) };
    Admin::new(&client).create_topics(&[new], false).await.unwrap()[0].1.clone().unwrap();
    let producer = producer(&client, "refused").await;
    for round in 0..3 {
        producer.begin().unwrap();
        producer.send(record(&name, 0, &format!("aborted {round}"))).await.unwrap().await.unwrap();
        let large = producer.send(record(&name, 0, &"x".repeat(2000))).await.unwrap();
        let behind = producer.send(record(&name, 0, "behind")).await;
        let failed = large.await.unwrap_err();
        assert_eq!(failed.code(), Some(ErrorCode::MessageTooLarge), "{failed}");
        if let Ok(behind) = behind {
            assert!(!behind.await.is_err_and(|cause| cause.retriable()));
        }
        assert_eq!(producer.commit().await.unwrap_err().class(), ErrorClass::Abortable);
        producer.abort().await.unwrap();
        producer.begin().unwrap();
        send(&producer, &name, 0, &[&format!("kept {round}")]).await;
        producer.commit().await.unwrap();
    }
    until_stable(&client, &name, 0, TIMEOUT).await;
    let (seen, _) = all_of(&client, &name, 0, Isolation::ReadCommitted).await;
    assert_eq!(seen, ["kept 0", "kept 1", "kept 2"]);
}

/// Connections break again and again. Each committed transaction is present once, complete and in
/// order; nothing else is.
pub async fn cut_connections_break_no_transaction(address: &str) {
    let direct = client(address).await;
    let topic = topic(&direct, "cut-transactions", 2).await;
    let proxy = Proxy::to(address);
    let producer = producer(&proxy.client().await, "cut").await;
    let mut random = SmallRng::seed_from_u64(crate::seed::seed());
    let mut wanted: [Vec<String>; 2] = Default::default();
    for round in 0..60 {
        producer.begin().unwrap();
        let mut sent: [Vec<String>; 2] = Default::default();
        for n in 0..random.random_range(1..40) {
            let partition = random.random_range(0..2);
            let value = format!("{round}-{n}");
            send(&producer, &topic, partition, &[&value]).await;
            sent[partition as usize].push(value);
            if random.random_ratio(1, 20) {
                tokio::time::sleep(Duration::from_millis(random.random_range(0..10))).await;
                proxy.disconnect();
            }
        }
        let (proxy, delay) = (&proxy, Duration::from_millis(random.random_range(0..10)));
        let cut = async {
            tokio::time::sleep(delay).await;
            proxy.disconnect();
        };
        if random.random_ratio(1, 4) {
            let (aborted, ()) = tokio::join!(producer.abort(), cut);
            aborted.unwrap();
            continue;
        }
        let (committed, ()) = tokio::join!(producer.commit(), cut);
        committed.unwrap();
        for (wanted, sent) in wanted.iter_mut().zip(sent) {
            wanted.extend(sent);
        }
    }
    for (partition, wanted) in wanted.iter().enumerate() {
        until_stable(&direct, &topic, partition as i32, TIMEOUT).await;
        let (seen, _) = all_of(&direct, &topic, partition as i32, Isolation::ReadCommitted).await;
        assert_eq!(&seen, wanted, "partition {partition}");
    }
}
