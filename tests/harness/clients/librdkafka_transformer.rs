//! librdkafka in this process, as a worker that copies records exactly once. See
//! [`crate::clients::transformer`].

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use rdkafka::consumer::{BaseConsumer, Consumer};
use rdkafka::error::KafkaError;
use rdkafka::message::{Message, OwnedMessage};
use rdkafka::producer::{BaseRecord, DefaultProducerContext, Producer, ThreadedProducer};
use rdkafka::{Offset, TopicPartitionList};

use crate::clients::librdkafka::config;
use crate::clients::transformer::Stage;

const DEADLINE: Duration = Duration::from_secs(30);
const ABORT_EVERY: usize = 5;

/// Copies records until `stop` is set, and then abandons the open transaction, as in a crash.
pub fn transform(address: &str, stage: &Stage, transactional_id: &str, stop: &AtomicBool) {
    let producer: ThreadedProducer<DefaultProducerContext> = config(address)
        .set("transactional.id", transactional_id)
        .set("transaction.timeout.ms", "3000")
        .set("linger.ms", "0")
        .create()
        .expect("a producer can be made");
    producer.init_transactions(DEADLINE).expect("a producer id");
    let consumer: BaseConsumer = config(address)
        .set("group.id", &stage.group)
        .set("isolation.level", "read_committed")
        .set("enable.auto.commit", "false")
        .set("auto.offset.reset", "earliest")
        .set("session.timeout.ms", "2000")
        .set("heartbeat.interval.ms", "100")
        .create()
        .expect("a consumer can be made");
    consumer.subscribe(&[&stage.source]).expect("a subscription");
    for turn in 1.. {
        let Some(records) = poll(&consumer, stop) else { return };
        producer.begin_transaction().expect("a transaction begins");
        let aborts = turn % ABORT_EVERY == 0;
        let next = copy(&producer, stage, &records, aborts);
        producer.flush(DEADLINE).expect("records are written in time");
        if stop.load(Ordering::Relaxed) {
            return;
        }
        if aborts {
            producer.abort_transaction(DEADLINE).expect("the transaction aborts");
            seek_back(&consumer, &next);
        } else {
            commit(&producer, &consumer, &next).expect("the transaction commits");
        }
    }
}

/// Returns up to 100 records, or `None` once `stop` is set.
fn poll(consumer: &BaseConsumer, stop: &AtomicBool) -> Option<Vec<OwnedMessage>> {
    let mut records = Vec::new();
    let mut wait = Instant::now() + Duration::from_millis(100);
    while records.len() < 100 && (records.is_empty() || Instant::now() < wait) {
        if stop.load(Ordering::Relaxed) {
            return None;
        }
        if let Some(record) = consumer.poll(Duration::from_millis(10)) {
            if records.is_empty() {
                wait = Instant::now() + Duration::from_millis(20);
            }
            records.push(record.expect("a record").detach());
        }
    }
    Some(records)
}

/// Writes each record to the next partition. Returns the offsets to commit.
fn copy(
    producer: &ThreadedProducer<DefaultProducerContext>,
    stage: &Stage,
    records: &[OwnedMessage],
    aborts: bool,
) -> BTreeMap<(String, i32), i64> {
    let mut next = BTreeMap::new();
    for record in records {
        let value = String::from_utf8_lossy(record.payload().unwrap_or_default());
        let value = if aborts { format!("doomed {value}") } else { value.into_owned() };
        let to = (record.partition() + 1) % stage.partitions;
        let copied: BaseRecord<'_, [u8], str> =
            BaseRecord::to(&stage.target).partition(to).payload(&*value);
        let copied = copied.key(record.key().unwrap_or_default());
        producer.send(copied).map_err(|(error, _)| error).expect("the queue has room");
        next.insert((record.topic().to_owned(), record.partition()), record.offset() + 1);
    }
    next
}

fn commit(
    producer: &ThreadedProducer<DefaultProducerContext>,
    consumer: &BaseConsumer,
    next: &BTreeMap<(String, i32), i64>,
) -> Result<(), KafkaError> {
    let mut offsets = TopicPartitionList::new();
    for ((topic, partition), offset) in next {
        offsets.add_partition_offset(topic, *partition, Offset::Offset(*offset))?;
    }
    let group = consumer.group_metadata().expect("group metadata");
    producer.send_offsets_to_transaction(&offsets, &group, DEADLINE)?;
    producer.commit_transaction(DEADLINE)
}

fn seek_back(consumer: &BaseConsumer, next: &BTreeMap<(String, i32), i64>) {
    let mut places = TopicPartitionList::new();
    for (topic, partition) in next.keys() {
        places.add_partition(topic, *partition);
    }
    let committed = consumer.committed_offsets(places, DEADLINE).expect("committed offsets");
    for place in committed.elements() {
        let offset = match place.offset() {
            Offset::Offset(offset) => Offset::Offset(offset),
            _ => Offset::Offset(0),
        };
        consumer
            .seek(place.topic(), place.partition(), offset, DEADLINE)
            .expect("the consumer seeks");
    }
}
