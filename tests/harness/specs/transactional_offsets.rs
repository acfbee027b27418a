//! Specifications of transactions that commit the offsets of a consumer group.

use std::collections::BTreeMap;
use std::time::Duration;

use klog::base::{ErrorCode, TopicName};
use klog::client::{
    Admin, Client, CommittedOffset, ConsumerConfig, ErrorClass, GroupConsumer, GroupEvent,
    GroupMetadata, GroupOffsets, Isolation, OffsetReset, ProducerRecord, StartAt, Subscription,
    TransactionError,
};
use rand::{RngExt as _, SeedableRng as _, rngs::SmallRng};
use tokio::time::Instant;

use super::transactions::{TIMEOUT, all_of, producer, record, until_stable};
use crate::specs::setup::{client, topic};
use crate::wait::within;

fn member(client: &Client, group: &str, topic: &TopicName) -> GroupConsumer {
    let mut config = ConsumerConfig {
        offset_reset: OffsetReset::Earliest,
        isolation: Isolation::ReadCommitted,
        max_poll_records: 20,
        ..ConsumerConfig::default()
    };
    config.group.id = Some(group.into());
    config.group.auto_commit = None;
    config.group.heartbeat_interval = Duration::from_millis(100);
    GroupConsumer::new(client, config, Subscription::Topics(vec![topic.clone()])).unwrap()
}

async fn committed(client: &Client, group: &str, topic: &TopicName, partition: i32) -> Option<i64> {
    let groups = Admin::new(client).list_group_offsets(&[group.to_owned()], true).await;
    let offsets = groups.into_iter().next().unwrap().1.unwrap();
    offsets.get(&(topic.clone(), partition)).map(|committed| committed.offset)
}

/// Waits for the commit, which takes effect once the marker reaches the group's coordinator.
async fn will_be_committed(client: &Client, group: &str, topic: &TopicName, offset: i64) {
    let is_committed = async || committed(client, group, topic, 0).await == Some(offset);
    within(TIMEOUT).until_async(&format!("offset {offset} is committed"), is_committed).await;
}

/// Offsets from a member of an old generation are refused (KIP-447).
pub async fn offsets_of_a_stale_member_are_refused(address: &str) {
    let client = client(address).await;
    let topic = topic(&client, "over", 1).await;
    let member = member(&client, "over", &topic);
    let give_up_at = Instant::now() + TIMEOUT;
    // Apache Kafka may list a new topic late. The member then gets nothing first, and joins again.
    let has_partitions = |event| matches!(event, GroupEvent::Assigned(got) if !got.is_empty());
    while !has_partitions(member.poll(Duration::from_millis(200)).await.unwrap()) {
        assert!(Instant::now() < give_up_at, "the member gets no assignment");
    }
    let producer = producer(&client, "over").await;
    let offsets = |offset| GroupOffsets::from([((topic.clone(), 0), CommittedOffset::at(offset))]);
    let now = member.group_metadata();
    assert!(now.generation > 0 && !now.member_id.is_empty());
    let stale = [
        (
            GroupMetadata { generation: now.generation - 1, ..now.clone() },
            ErrorCode::IllegalGeneration,
        ),
        (GroupMetadata { member_id: "nobody".into(), ..now.clone() }, ErrorCode::UnknownMemberId),
    ];
    for (stale, code) in stale {
        producer.begin().unwrap();
        let error = producer.send_offsets(offsets(3), &stale).await.unwrap_err();
        assert_eq!((error.class(), error.code()), (ErrorClass::Abortable, Some(code)), "{error:?}");
        assert_eq!(producer.commit().await.unwrap_err().class(), ErrorClass::Abortable);
        producer.abort().await.unwrap();
        assert_eq!(committed(&client, "over", &topic, 0).await, None);
    }
    producer.begin().unwrap();
    producer.send_offsets(offsets(5), &now).await.unwrap();
    producer.abort().await.unwrap();
    assert_eq!(committed(&client, "over", &topic, 0).await, None);
    producer.begin().unwrap();
    producer.send_offsets(offsets(7), &now).await.unwrap();
    producer.commit().await.unwrap();
    will_be_committed(&client, "over", &topic, 7).await;
    member.close().await.unwrap();
    // Without a member, once the group is empty.
    producer.begin().unwrap();
    producer.send_offsets(offsets(9), &GroupMetadata::of("over")).await.unwrap();
    producer.commit().await.unwrap();
    will_be_committed(&client, "over", &topic, 9).await;
}

/// A worker that copies records from one topic to another and commits its offsets in the same
/// transaction. One transaction in four is aborted and repeated. Ends once the group has read each
/// partition up to `until`.
async fn worker(address: String, id: usize, (from, to): (TopicName, TopicName), until: i64) {
    let client = client(&address).await;
    let producer = producer(&client, &format!("loop-{id}")).await;
    let member = member(&client, "loop", &from);
    let mut random = SmallRng::seed_from_u64(id as u64);
    let give_up_at = Instant::now() + TIMEOUT * 2;
    loop {
        assert!(Instant::now() < give_up_at, "the worker does not finish");
        let records = match member.poll(Duration::from_millis(100)).await.unwrap() {
            GroupEvent::Records(records) => records,
            // A rebalance between two transactions needs no action.
            GroupEvent::Assigned(_) | GroupEvent::Revoked(_) | GroupEvent::Lost(_) => continue,
        };
        if records.is_empty() {
            let mut done = true;
            for partition in 0..2 {
                done &= committed(&client, "loop", &from, partition).await == Some(until);
            }
            if done {
                break;
            }
            continue;
        }
        let mut next = GroupOffsets::new();
        let mut begins = BTreeMap::new();
        producer.begin().unwrap();
        for read in &records {
            let value = read.value.clone().unwrap();
            let written = ProducerRecord::new(to.clone(), value);
            drop(producer.send(written).await.unwrap());
            let key = (read.topic.clone(), read.partition);
            begins.entry(key.clone()).or_insert(read.offset);
            next.insert(key, CommittedOffset::at(read.offset + 1));
        }
        let sent = producer.send_offsets(next, &member.group_metadata()).await;
        let committed = match sent {
            Ok(()) if random.random_ratio(3, 4) => producer.commit().await,
            sent => sent.and(Err(TransactionError::BadConfig("aborted on purpose"))),
        };
        if let Err(cause) = committed {
            assert_ne!(cause.class(), ErrorClass::Fatal, "{cause:?}");
            producer.abort().await.unwrap();
            for ((topic, partition), offset) in begins {
                // Fails if the partition has moved to another member, which then continues at the
                // committed offset.
                let _ = member.seek(&topic, partition, StartAt::Offset(offset));
            }
        }
    }
    member.close().await.unwrap();
    producer.close().await.unwrap();
}

/// While members join and leave and transactions abort, each record is copied exactly once.
pub async fn consume_transform_produce_is_exactly_once(address: &str) {
    let client = client(address).await;
    let (from, to) = (topic(&client, "loop-from", 2).await, topic(&client, "loop-to", 3).await);
    let input = producer(&client, "loop-input").await;
    for round in 0..10 {
        input.begin().unwrap();
        for partition in 0..2 {
            for n in 0..30 {
                let value = format!("{partition}-{round}-{n}");
                drop(input.send(record(&from, partition, &value)).await.unwrap());
            }
        }
        input.commit().await.unwrap();
    }
    // Each partition has 300 records and a marker after every 30. No consumer position passes the
    // last marker.
    let until = 309;
    let topics = || (from.clone(), to.clone());
    let first = tokio::spawn(worker(address.to_owned(), 1, topics(), until));
    tokio::time::sleep(Duration::from_millis(500)).await;
    let second = tokio::spawn(worker(address.to_owned(), 2, topics(), until));
    first.await.unwrap();
    second.await.unwrap();
    let mut seen = Vec::new();
    for partition in 0..3 {
        until_stable(&client, &to, partition, TIMEOUT).await;
        seen.extend(all_of(&client, &to, partition, Isolation::ReadCommitted).await.0);
    }
    seen.sort();
    let mut wanted: Vec<String> = (0..2)
        .flat_map(|p| (0..10).flat_map(move |r| (0..30).map(move |n| format!("{p}-{r}-{n}"))))
        .collect();
    wanted.sort();
    assert_eq!(seen, wanted);
}
