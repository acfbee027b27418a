//! Groups and transactional ids: their partitions, and the commits that are accepted.

use std::time::Duration;

use bytestring::ByteString;
use klog::base::TopicId;
use klog::wire::add_offsets_to_txn::AddOffsetsToTxnRequest;
use klog::wire::consumer_group_heartbeat::ConsumerGroupHeartbeatRequest;
use klog::wire::delete_groups::DeleteGroupsRequest;
use klog::wire::end_txn::EndTxnRequest;
use klog::wire::find_coordinator::FindCoordinatorRequest;
use klog::wire::incremental_alter_configs::{
    AlterConfigsResource, AlterableConfig, IncrementalAlterConfigsRequest,
};
use klog::wire::init_producer_id::{InitProducerIdRequest, InitProducerIdResponse};
use klog::wire::join_group::{JoinGroupRequest, JoinGroupRequestProtocol, JoinGroupResponse};
use klog::wire::list_groups::ListGroupsRequest;
use klog::wire::offset_commit::{
    OffsetCommitRequest, OffsetCommitRequestPartition, OffsetCommitRequestTopic,
};
use klog::wire::offset_delete::{
    OffsetDeleteRequest, OffsetDeleteRequestPartition, OffsetDeleteRequestTopic,
};
use klog::wire::sync_group::{SyncGroupRequest, SyncGroupRequestAssignment};
use klog::wire::txn_offset_commit::{
    TxnOffsetCommitRequest, TxnOffsetCommitRequestPartition, TxnOffsetCommitRequestTopic,
};

use harness::broker::Broker;
use harness::clients::librdkafka::Admin;
use harness::offsets::{Commit, until_ready};
use harness::raw::Raw;
use harness::wait::{until, within};

const UNKNOWN_TOPIC_OR_PARTITION: i16 = 3;
const ILLEGAL_GENERATION: i16 = 22;
const UNKNOWN_MEMBER_ID: i16 = 25;
const CONCURRENT_TRANSACTIONS: i16 = 51;
const GROUP_ID_NOT_FOUND: i16 = 69;

/// Connects to a broker with topic `t` and coordinators for groups and transactions.
fn connect(broker: &Broker) -> Raw {
    let mut raw = Raw::connect(broker.address());
    raw.make_topic("t");
    for key_type in [0, 1] {
        let coordinator_keys = vec!["g".into()];
        let find = FindCoordinatorRequest { key_type, coordinator_keys, ..Default::default() };
        until_ready(|| (raw.call(5, &find).coordinators[0].error_code, ()));
    }
    raw
}

fn commit(raw: &mut Raw, commit: Commit) -> i16 {
    until_ready(|| (raw.commit(&commit), ())).0
}

fn committed(raw: &mut Raw, group: &str) -> i64 {
    let ask = || match raw.committed(group, 0) {
        Ok((offset, _)) => (0, offset),
        Err(code) => (code, -1),
    };
    until_ready(ask).1
}

/// Creates a group `members` with one member that has joined and synced.
fn join(raw: &mut Raw) -> JoinGroupResponse {
    let protocol = JoinGroupRequestProtocol {
        name: "range".into(),
        metadata: b"\0\0\0\0\0\0\xff\xff\xff\xff".as_slice().into(),
        ..Default::default()
    };
    let request = |member_id: ByteString| JoinGroupRequest {
        group_id: "members".into(),
        session_timeout_ms: 30_000,
        rebalance_timeout_ms: 30_000,
        member_id,
        protocol_type: "consumer".into(),
        protocols: vec![protocol.clone()],
        ..Default::default()
    };
    let first = until_ready(|| {
        let told = raw.call(5, &request(ByteString::new()));
        (told.error_code, told)
    });
    let joined = raw.call(5, &request(first.1.member_id));
    assert_eq!(joined.error_code, 0);
    let sync = SyncGroupRequest {
        group_id: "members".into(),
        generation_id: joined.generation_id,
        member_id: joined.member_id.clone(),
        assignments: vec![SyncGroupRequestAssignment {
            member_id: joined.member_id.clone(),
            ..Default::default()
        }],
        ..Default::default()
    };
    assert_eq!(raw.call(4, &sync).error_code, 0);
    joined
}

#[test]
fn commit_without_a_generation_needs_an_empty_group() {
    let broker = Broker::with(&[("group.initial.rebalance.delay.ms", "0")]);
    let mut raw = connect(&broker);
    for version in [7, 9] {
        for (group, member, instance) in
            [("a", "", Some("one")), ("b", "someone", None), ("c", "someone", Some("one"))]
        {
            let by = || Commit { group, member, instance, version, ..Commit::default() };
            assert_eq!(commit(&mut raw, by()), 0, "{group} is new");
            assert_eq!(commit(&mut raw, Commit { offset: 1, ..by() }), 0, "{group} is empty");
            let generation = commit(&mut raw, Commit { epoch: 1, ..by() });
            assert_eq!(generation, UNKNOWN_MEMBER_ID, "{group} has no members");
        }
    }
    let of = |version| Commit { group: "none", epoch: 1, version, ..Commit::default() };
    assert_eq!(commit(&mut raw, of(8)), ILLEGAL_GENERATION);
    assert_eq!(commit(&mut raw, of(9)), GROUP_ID_NOT_FOUND);

    let joined = join(&mut raw);
    let by = |member, epoch| Commit { group: "members", member, epoch, ..Commit::default() };
    assert_eq!(commit(&mut raw, by(&joined.member_id, joined.generation_id)), 0);
    assert_eq!(commit(&mut raw, by(&joined.member_id, -1)), ILLEGAL_GENERATION);
    assert_eq!(commit(&mut raw, by("", -1)), UNKNOWN_MEMBER_ID);
    assert_eq!(commit(&mut raw, by("someone", -1)), UNKNOWN_MEMBER_ID);
}

/// A transactional producer with the first version of the protocol.
struct Producer(InitProducerIdResponse);

impl Producer {
    fn init(raw: &mut Raw) -> Producer {
        let init = InitProducerIdRequest {
            transactional_id: Some("id".into()),
            transaction_timeout_ms: 60_000,
            producer_id: -1,
            producer_epoch: -1,
            ..Default::default()
        };
        let (code, told) = until_ready(|| {
            let told = raw.call(5, &init);
            (told.error_code, told)
        });
        assert_eq!(code, 0);
        Producer(told)
    }

    /// Adds a group's offset of partition 0 of `t` to the transaction.
    fn commit(&self, raw: &mut Raw, group: &str, member: &str) -> i16 {
        let add = AddOffsetsToTxnRequest {
            transactional_id: "id".into(),
            producer_id: self.0.producer_id,
            producer_epoch: self.0.producer_epoch,
            group_id: group.into(),
            ..Default::default()
        };
        until("the last transaction ends", || {
            raw.call(3, &add).error_code != CONCURRENT_TRANSACTIONS
        });
        let partition = TxnOffsetCommitRequestPartition {
            committed_offset: 7,
            committed_metadata: Some("".into()),
            ..Default::default()
        };
        let topic = TxnOffsetCommitRequestTopic {
            name: "t".into(),
            partitions: vec![partition],
            ..Default::default()
        };
        let request = TxnOffsetCommitRequest {
            transactional_id: "id".into(),
            group_id: group.into(),
            producer_id: self.0.producer_id,
            producer_epoch: self.0.producer_epoch,
            generation_id_or_member_epoch: -1,
            member_id: member.into(),
            topics: vec![topic],
            ..Default::default()
        };
        let ask = || (raw.call(3, &request).topics[0].partitions[0].error_code, ());
        until_ready(ask).0
    }

    fn end(&self, raw: &mut Raw) {
        let request = EndTxnRequest {
            transactional_id: "id".into(),
            producer_id: self.0.producer_id,
            producer_epoch: self.0.producer_epoch,
            committed: true,
            ..Default::default()
        };
        assert_eq!(until_ready(|| (raw.call(3, &request).error_code, ())).0, 0);
    }
}

#[test]
fn transactional_commit_may_name_no_member_or_any_of_no_group() {
    let broker = Broker::with(&[("group.initial.rebalance.delay.ms", "0")]);
    let mut raw = connect(&broker);
    let producer = Producer::init(&mut raw);
    let joined = join(&mut raw);
    assert_eq!(producer.commit(&mut raw, "new", "someone"), 0);
    assert_eq!(producer.commit(&mut raw, "members", ""), 0);
    assert_eq!(producer.commit(&mut raw, "members", "someone"), UNKNOWN_MEMBER_ID);
    assert_eq!(producer.commit(&mut raw, "members", &joined.member_id), ILLEGAL_GENERATION);
    producer.end(&mut raw);
}

#[test]
fn offset_of_an_unknown_partition_cannot_be_deleted() {
    let broker = Broker::start();
    let mut raw = connect(&broker);
    assert_eq!(commit(&mut raw, Commit::default()), 0);
    let partition =
        |partition_index| OffsetDeleteRequestPartition { partition_index, ..Default::default() };
    let topic = |name: &str, partitions: &[i32]| OffsetDeleteRequestTopic {
        name: name.into(),
        partitions: partitions.iter().copied().map(partition).collect(),
        ..Default::default()
    };
    let topics = vec![topic("t", &[0, 9]), topic("none", &[0])];
    let request = OffsetDeleteRequest { group_id: "g".into(), topics, ..Default::default() };
    let told = raw.call(0, &request);
    let mut codes: Vec<(String, i32, i16)> = Vec::new();
    for topic in &told.topics {
        let name = topic.name.to_string();
        let of = |one: &klog::wire::offset_delete::OffsetDeleteResponsePartition| {
            (name.clone(), one.partition_index, one.error_code)
        };
        codes.extend(topic.partitions.iter().map(of));
    }
    codes.sort();
    let unknown = UNKNOWN_TOPIC_OR_PARTITION;
    let expected = [("none", 0, unknown), ("t", 0, 0), ("t", 9, unknown)];
    assert_eq!(codes, expected.map(|(name, at, code)| (name.to_owned(), at, code)));
    assert_eq!(committed(&mut raw, "g"), -1);
}

/// Deletes and recreates topic `t`.
fn recreate(broker: &Broker, raw: &mut Raw, old: TopicId) {
    Admin::new(broker.address()).delete("t");
    until("the topic is replaced", || raw.make_topic("t") != old);
}

#[test]
fn offsets_of_groups_are_deleted_with_the_topic() {
    let mut broker = Broker::start();
    let mut raw = connect(&broker);
    let old = raw.make_topic("t");
    let producer = Producer::init(&mut raw);
    assert_eq!(commit(&mut raw, Commit { offset: 5, ..Commit::default() }), 0);
    assert_eq!(producer.commit(&mut raw, "pending", ""), 0);
    recreate(&broker, &mut raw, old);
    producer.end(&mut raw);
    for group in ["g", "pending"] {
        until(&format!("{group} loses its offset"), || committed(&mut raw, group) == -1);
    }
    broker.kill();
    broker.restart();
    let mut raw = connect(&broker);
    assert_eq!((committed(&mut raw, "g"), committed(&mut raw, "pending")), (-1, -1));
    let old = raw.make_topic("t");
    assert_eq!(commit(&mut raw, Commit { offset: 5, ..Commit::default() }), 0);
    Admin::new(broker.address()).delete("t");
    broker.kill();
    broker.restart();
    let mut raw = connect(&broker);
    assert_ne!(raw.make_topic("t"), old);
    assert_eq!(committed(&mut raw, "g"), -1, "also if the broker fails at once");
}

#[test]
fn groups_that_are_loading_are_not_reported_missing() {
    const GROUPS: usize = 1_000;
    let mut broker = Broker::start();
    let mut raw = connect(&broker);
    let partition = OffsetCommitRequestPartition {
        committed_offset: 1,
        committed_metadata: Some("m".repeat(1_000).into()),
        ..Default::default()
    };
    for group in 0..GROUPS {
        let topic = OffsetCommitRequestTopic {
            name: "t".into(),
            partitions: vec![partition.clone()],
            ..Default::default()
        };
        let request = OffsetCommitRequest {
            group_id: format!("g{group}").into(),
            generation_id_or_member_epoch: -1,
            topics: vec![topic],
            ..Default::default()
        };
        let ask = || (raw.call(8, &request).topics[0].partitions[0].error_code, ());
        assert_eq!(until_ready(ask).0, 0);
    }
    broker.stop();
    broker.restart();
    let mut raw = Raw::connect(broker.address());
    let delete = DeleteGroupsRequest {
        groups_names: vec![format!("g{}", GROUPS - 1).into()],
        ..Default::default()
    };
    let (code, ()) = until_ready(|| (raw.call(2, &delete).results[0].error_code, ()));
    assert_eq!(code, 0, "it was there");
    let (code, groups) = until_ready(|| {
        let told = raw.call(5, &ListGroupsRequest::default());
        (told.error_code, told.groups.len())
    });
    assert_eq!((code, groups), (0, GROUPS - 1));
}

#[test]
fn consumer_group_follows_its_own_configs() {
    let broker = Broker::with(&[
        ("group.consumer.min.session.timeout.ms", "100"),
        ("group.consumer.min.heartbeat.interval.ms", "50"),
    ]);
    let mut raw = connect(&broker);
    let config = |name: &str, value: &str| AlterableConfig {
        name: name.into(),
        value: Some(value.into()),
        ..Default::default()
    };
    let resource = AlterConfigsResource {
        resource_type: 32,
        resource_name: "short".into(),
        configs: vec![
            config("consumer.session.timeout.ms", "1000"),
            config("consumer.heartbeat.interval.ms", "300"),
        ],
        ..Default::default()
    };
    let alter = IncrementalAlterConfigsRequest { resources: vec![resource], ..Default::default() };
    let told = raw.call(1, &alter).responses.remove(0);
    assert_eq!(told.error_code, 0, "{:?}", told.error_message);
    let mut join = |group: &str| {
        let request = ConsumerGroupHeartbeatRequest {
            group_id: group.into(),
            member_id: "member".into(),
            rebalance_timeout_ms: 1_000,
            subscribed_topic_names: Some(vec!["t".into()]),
            topic_partitions: Some(Vec::new()),
            ..Default::default()
        };
        until_ready(|| {
            let told = raw.call(1, &request);
            (told.error_code, told.heartbeat_interval_ms)
        })
    };
    assert_eq!(join("usual"), (0, 5_000));
    // Kafka's coordinator learns of a config a moment later.
    until("the group gets its own interval", || join("short") == (0, 300));
    let mut state = |group: &str| {
        let listed = raw.call(5, &ListGroupsRequest::default()).groups;
        let found = listed.into_iter().find(|listed| listed.group_id == group);
        found.map(|group| group.group_state.to_string())
    };
    within(Duration::from_secs(40))
        .until("the short session ends", || state("short").is_none_or(|state| state == "Empty"));
    assert_ne!(state("usual").as_deref(), Some("Empty"), "it has the broker's session timeout");
}
