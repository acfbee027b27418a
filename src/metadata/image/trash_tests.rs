//! Deletes topics into the trash, and brings them back.

use super::*;
use crate::records::nodes::RegisterBrokerRecord;
use crate::{BROKER_FEATURES, CLAIMED_FEATURES, Command, MAX_CONFIG_BYTES};

const ID: TopicId = TopicId([7; 16]);

fn register(image: &mut Image, broker_id: i32, fenced: bool, features: &[(&str, i16, i16)]) {
    let features = features.iter().map(|feature| (*feature).into()).collect();
    let broker = RegisterBrokerRecord { broker_id, fenced, features, ..Default::default() };
    image.replay(&broker.into()).unwrap();
}

/// Three brokers, and a topic of which broker 3 lacks records.
fn cluster(partitions: i32) -> Image {
    let mut image = Image::default();
    (1..=3).for_each(|id| register(&mut image, id, false, &CLAIMED_FEATURES));
    let topic = TopicRecord { name: "t".into(), topic_id: ID, ..Default::default() };
    image.replay(&topic.into()).unwrap();
    for partition_id in 0..partitions {
        let partition = PartitionRecord {
            topic_id: ID,
            partition_id,
            replicas: vec![3, 1, 2],
            isr: vec![2, 1],
            leader_epoch: partition_id,
            ..Default::default()
        };
        image.replay(&partition.into()).unwrap();
    }
    set(&mut image, "retention.ms", "5");
    image
}

fn set(image: &mut Image, key: &str, value: &str) {
    image.replay(&config_record(&ConfigResource::topic("t"), key, Some(value)).into()).unwrap();
}

fn run(image: &mut Image, command: Command) -> Result<(), ErrorCode> {
    let (_, records) = command.decide(image).map_err(|refused| refused.code)?;
    records.iter().for_each(|record| image.replay(record).unwrap());
    Ok(())
}

fn delete(image: &mut Image) {
    let trash = TrashTime { now: Millis(100), ms: 50 };
    run(image, Command::DeleteTopics { ids: vec![ID], trash }).unwrap();
}

fn undelete(image: &mut Image) -> Result<(), ErrorCode> {
    run(image, Command::Trash(TrashCommand::Restore(ID)))
}

#[test]
fn large_topic_returns_with_its_replicas_and_configs() {
    let mut image = cluster(10_000);
    for round in 1..=2 {
        delete(&mut image);
        let fields = image.trashed(ID).unwrap().fields;
        assert!(fields.values().all(|value| value.len() <= MAX_CONFIG_BYTES));
        undelete(&mut image).unwrap();
        let partitions = &image.topic_by_id(ID).unwrap().partitions;
        assert_eq!(partitions.len(), 10_000);
        for it in partitions {
            assert_eq!((it.leader, it.leader_epoch), (1, it.partition_id + round));
            assert_eq!((&*it.replicas, &*it.isr), (&[3, 1, 2][..], &[2, 1][..]));
        }
        assert_eq!(image.configs(&ConfigResource::topic("t")).unwrap()["retention.ms"], "5");
        assert_eq!(undelete(&mut image), Err(ErrorCode::UnknownTopicId));
    }
}

#[test]
fn only_a_running_broker_with_all_records_leads() {
    let mut image = cluster(1);
    delete(&mut image);
    (1..=2).for_each(|id| register(&mut image, id, true, &CLAIMED_FEATURES));
    assert_eq!(undelete(&mut image), Err(ErrorCode::InvalidReplicaAssignment));
    register(&mut image, 2, false, &CLAIMED_FEATURES);
    undelete(&mut image).unwrap();
    assert_eq!(image.topic("t").unwrap().partitions[0].isr, [2]);
}

#[test]
fn cluster_with_a_broker_of_kafka_has_no_trash() {
    let mut image = cluster(1);
    delete(&mut image);
    register(&mut image, 4, false, &BROKER_FEATURES);
    assert_eq!(undelete(&mut image), Err(ErrorCode::PolicyViolation));

    let mut image = cluster(1);
    register(&mut image, 4, false, &BROKER_FEATURES);
    delete(&mut image);
    assert_eq!(image.trash().count(), 0);
}

#[test]
fn entry_expires_after_the_delay_of_its_topic() {
    let mut image = cluster(1);
    set(&mut image, "file.delete.delay.ms", "7");
    delete(&mut image);
    for (now, left) in [(106, 1), (107, 0)] {
        run(&mut image, Command::Trash(TrashCommand::Expire(Millis(now)))).unwrap();
        assert_eq!(image.trash().count(), left);
    }
    assert_eq!(image.configured().count(), 0);
}
