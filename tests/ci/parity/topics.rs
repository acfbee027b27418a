//! Creation and deletion of topics, and feature levels.

use klog::wire::api_versions::ApiVersionsRequest;
use klog::wire::create_partitions::{CreatePartitionsRequest, CreatePartitionsTopic};
use klog::wire::create_topics::{
    CreatableReplicaAssignment, CreatableTopic, CreatableTopicConfig, CreateTopicsRequest,
};
use klog::wire::delete_topics::{DeleteTopicState, DeleteTopicsRequest};

use harness::broker::Broker;
use harness::raw::Raw;
use harness::wait::until;

const UNKNOWN_TOPIC_OR_PARTITION: i16 = 3;
const INVALID_TOPIC: i16 = 17;
const TOPIC_EXISTS: i16 = 36;
const INVALID_PARTITIONS: i16 = 37;
const INVALID_REPLICATION_FACTOR: i16 = 38;
const INVALID_REPLICA_ASSIGNMENT: i16 = 39;
const INVALID_CONFIG: i16 = 40;
const INVALID_REQUEST: i16 = 42;
const POLICY_VIOLATION: i16 = 44;
const TOPIC_DELETION_DISABLED: i16 = 73;

fn topic(name: &str, num_partitions: i32) -> CreatableTopic {
    CreatableTopic {
        name: name.into(),
        num_partitions,
        replication_factor: 1,
        ..Default::default()
    }
}

fn with_config(name: &str, key: &str, value: &str) -> CreatableTopic {
    let config =
        CreatableTopicConfig { name: key.into(), value: Some(value.into()), ..Default::default() };
    CreatableTopic { configs: vec![config], ..topic(name, 1) }
}

/// Creates topics. Returns the error codes, sorted by topic.
fn create(raw: &mut Raw, topics: Vec<CreatableTopic>) -> Vec<(String, i16)> {
    let request = CreateTopicsRequest { topics, timeout_ms: 60_000, ..Default::default() };
    let answered = raw.call(7, &request).topics;
    let mut codes: Vec<(String, i16)> =
        answered.iter().map(|topic| (topic.name.to_string(), topic.error_code)).collect();
    codes.sort();
    codes
}

fn delete(raw: &mut Raw, names: &[&str]) -> Vec<i16> {
    let by_name =
        |name: &&str| DeleteTopicState { name: Some((*name).into()), ..Default::default() };
    let topics = names.iter().map(by_name).collect();
    let request = DeleteTopicsRequest { topics, timeout_ms: 60_000, ..Default::default() };
    let answered = raw.call(6, &request).responses;
    let code = |name: &&str| {
        let answer = answered.iter().find(|it| it.name.as_deref() == Some(*name));
        answer.expect("an answer for each topic").error_code
    };
    names.iter().map(code).collect()
}

#[test]
fn refused_topic_does_not_block_others() {
    let broker = Broker::start();
    let mut raw = Raw::connect(broker.address());
    assert_eq!(create(&mut raw, vec![topic("old.one", 1)]), [("old.one".into(), 0)]);
    let assigned = CreatableTopic {
        replication_factor: -1,
        assignments: vec![CreatableReplicaAssignment {
            broker_ids: vec![77],
            ..Default::default()
        }],
        ..topic("assigned", -1)
    };
    let wishes = [
        (topic("a-good", 3), 0),
        (assigned, INVALID_REPLICA_ASSIGNMENT),
        (topic("b/ad", 1), INVALID_TOPIC),
        (with_config("config", "no.such.config", "1"), INVALID_CONFIG),
        (topic("none", 0), INVALID_PARTITIONS),
        (topic("old.one", 1), TOPIC_EXISTS),
        (topic("old_one", 1), INVALID_TOPIC),
        (
            CreatableTopic { replication_factor: 3, ..topic("replicas", 1) },
            INVALID_REPLICATION_FACTOR,
        ),
        (with_config("value", "retention.ms", "soon"), INVALID_CONFIG),
        (topic("z-good", 1), 0),
    ];
    let expected = wishes.clone().map(|(topic, code)| (topic.name.to_string(), code));
    assert_eq!(create(&mut raw, wishes.map(|(topic, _)| topic).into()), expected);
    let twice = create(&mut raw, vec![topic("twice", 1), topic("twice", 2), topic("y-good", 1)]);
    assert_eq!(twice, [("twice".into(), INVALID_REQUEST), ("y-good".into(), 0)]);
    let many = create(&mut raw, vec![topic("half", 6000), topic("other-half", 6000)]);
    assert!(many.iter().all(|(_, code)| *code == POLICY_VIOLATION), "{many:?}");
}

#[test]
fn topics_of_one_request_are_deleted_independently() {
    let broker = Broker::start();
    let mut raw = Raw::connect(broker.address());
    let names: Vec<String> = (0..100).map(|at| format!("t{at:03}")).collect();
    let made = create(&mut raw, names.iter().map(|name| topic(name, 2)).collect());
    assert!(made.iter().all(|(_, code)| *code == 0), "{made:?}");
    let mut wanted: Vec<&str> = names.iter().map(String::as_str).collect();
    wanted.insert(50, "no-such-topic");
    let codes = delete(&mut raw, &wanted);
    let refused: Vec<_> = codes.iter().enumerate().filter(|(_, code)| **code != 0).collect();
    assert_eq!(refused, [(50, &UNKNOWN_TOPIC_OR_PARTITION)]);
    let again = create(&mut raw, vec![topic("t000", 1)]);
    assert_eq!(again, [("t000".into(), 0)]);
}

#[test]
fn topics_get_more_partitions_independently() {
    let broker = Broker::start();
    let mut raw = Raw::connect(broker.address());
    create(&mut raw, vec![topic("a", 2), topic("b", 2)]);
    let to = |name: &str, count| CreatePartitionsTopic {
        name: name.into(),
        count,
        assignments: None,
        ..Default::default()
    };
    let topics = vec![to("a", 4), to("b", 1), to("none", 3)];
    let request = CreatePartitionsRequest { topics, timeout_ms: 60_000, ..Default::default() };
    let mut codes: Vec<_> = raw.call(3, &request).results;
    codes.sort_by(|a, b| a.name.cmp(&b.name));
    let codes: Vec<i16> = codes.iter().map(|result| result.error_code).collect();
    assert_eq!(codes, [0, INVALID_PARTITIONS, UNKNOWN_TOPIC_OR_PARTITION]);
    // Kafka responds before its brokers know of the change.
    until("the new partitions are known", || raw.describe("a").partitions.len() >= 4);
}

/// Kafka does not protect internal topics; `klog topics delete` asks before it sends the request.
#[test]
fn internal_topic_can_be_deleted() {
    let broker = Broker::with(&[("offsets.topic.num.partitions", "1")]);
    let mut raw = Raw::connect(broker.address());
    create(&mut raw, vec![topic("__consumer_offsets", 1)]);
    assert_eq!(delete(&mut raw, &["__consumer_offsets", "__cluster_metadata"]), [0, 3]);
}

#[test]
fn topic_survives_if_deletion_is_disabled() {
    let broker = Broker::with(&[("delete.topic.enable", "false")]);
    let mut raw = Raw::connect(broker.address());
    create(&mut raw, vec![topic("t", 1)]);
    assert_eq!(delete(&mut raw, &["t"]), [TOPIC_DELETION_DISABLED]);
}

#[test]
fn features_have_kafkas_levels() {
    let broker = Broker::start();
    let mut raw = Raw::connect(broker.address());
    let request = ApiVersionsRequest {
        client_software_name: "parity".into(),
        client_software_version: "1".into(),
        ..Default::default()
    };
    let answer = raw.call(4, &request);
    let levels = |name: &str| {
        let supported = answer.supported_features.iter().find(|it| *it.name == *name);
        let finalized = answer.finalized_features.iter().find(|it| *it.name == *name);
        let supported = supported.map(|it| (it.min_version, it.max_version));
        (supported, finalized.map(|it| it.max_version_level))
    };
    assert_eq!(levels("metadata.version"), (Some((7, 33)), Some(33)));
    assert_eq!(levels("group.version"), (Some((0, 1)), Some(1)));
    assert_eq!(levels("share.version"), (Some((0, 2)), Some(2)));
    assert_eq!(levels("streams.version"), (Some((0, 1)), Some(1)));
    assert_eq!(levels("transaction.version"), (Some((0, 2)), Some(2)));
}
