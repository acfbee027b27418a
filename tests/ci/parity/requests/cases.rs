//! The requests for the comparison: those that clients send after errors, and those that few
//! clients send.

use bytes::Bytes;
use klog::base::TopicId;
use klog::wire::Records;
use klog::wire::delete_records::{
    DeleteRecordsPartition, DeleteRecordsRequest, DeleteRecordsTopic,
};
use klog::wire::describe_cluster::DescribeClusterRequest;
use klog::wire::fetch::{FetchPartition, FetchRequest, FetchTopic, ForgottenTopic, ReplicaState};
use klog::wire::find_coordinator::FindCoordinatorRequest;
use klog::wire::list_offsets::{ListOffsetsPartition, ListOffsetsRequest, ListOffsetsTopic};
use klog::wire::metadata::{MetadataRequest, MetadataRequestTopic};
use klog::wire::offset_for_leader_epoch::{
    OffsetForLeaderEpochRequest, OffsetForLeaderPartition, OffsetForLeaderTopic,
};
use klog::wire::produce::{PartitionProduceData, ProduceRequest, TopicProduceData};

use super::test_broker::{COMPACTED, EMPTY, FIRST_TIME, FULL, TestBroker, batch_at};
use harness::recording::Answers;

const UNKNOWN_ID: TopicId = TopicId([7; 16]);

pub fn produce(broker: &mut TestBroker) -> Answers {
    let mut out = Vec::new();
    let good = batch_at(FIRST_TIME, 1);
    let entry = |index: i32, records: &[u8]| PartitionProduceData {
        index,
        records: Some(Records::Bytes(Bytes::copy_from_slice(records))),
        ..Default::default()
    };
    let request = |name: &str, acks: i16, partition_data: Vec<PartitionProduceData>| {
        let topic = TopicProduceData { name: name.into(), partition_data, ..Default::default() };
        ProduceRequest { acks, timeout_ms: 1000, topic_data: vec![topic], ..Default::default() }
    };
    let mut moved = good.clone();
    moved[7] = 5; // the base offset, which the checksum does not cover
    let two = [&good[..], &good[..]].concat();
    for version in [3, 7, 8, 12] {
        for (what, asked) in [
            ("an unknown topic", request("nobody", -1, vec![entry(0, &good)])),
            ("an unknown partition", request(EMPTY, -1, vec![entry(7, &good)])),
            ("a partition below 0", request(EMPTY, -1, vec![entry(-1, &good)])),
            ("acks of 5", request(EMPTY, 5, vec![entry(0, &good)])),
            ("acks of 5 and an unknown topic", request("nobody", 5, vec![entry(0, &good)])),
            ("no records", request(EMPTY, -1, vec![entry(0, &[])])),
            ("two batches", request(EMPTY, -1, vec![entry(0, &two)])),
            ("a base offset", request(EMPTY, -1, vec![entry(0, &moved)])),
            ("no partition", request(EMPTY, -1, vec![])),
            ("no topic", ProduceRequest { acks: -1, ..Default::default() }),
            (
                "records without keys",
                request(COMPACTED, -1, vec![entry(0, &batch_at(FIRST_TIME, 4))]),
            ),
            ("an internal topic", request("__consumer_offsets", -1, vec![entry(0, &good)])),
            (
                "records from the far future",
                request(EMPTY, -1, vec![entry(0, &batch_at(i64::MAX / 2, 2))]),
            ),
        ] {
            out.push((format!("Produce v{version}, {what}"), broker.ask(version, &asked)));
        }
    }
    for (what, topic_id) in [("an unknown id", UNKNOWN_ID), ("the id zero", TopicId::ZERO)] {
        let topic = TopicProduceData {
            topic_id,
            partition_data: vec![entry(0, &good)],
            ..Default::default()
        };
        let asked = ProduceRequest { acks: -1, topic_data: vec![topic], ..Default::default() };
        out.push((format!("Produce v13, {what}"), broker.ask(13, &asked)));
    }
    let topic = TopicProduceData {
        topic_id: broker.id(EMPTY),
        partition_data: vec![entry(9, &good)],
        ..Default::default()
    };
    let asked = ProduceRequest { acks: -1, topic_data: vec![topic], ..Default::default() };
    out.push(("Produce v13, an unknown partition".into(), broker.ask(13, &asked)));
    out
}

pub fn fetch(broker: &mut TestBroker) -> Answers {
    let mut out = Vec::new();
    let from = |fetch_offset: i64| FetchPartition {
        fetch_offset,
        partition_max_bytes: 1 << 20,
        ..Default::default()
    };
    let of = |name: &str, partitions: Vec<FetchPartition>| FetchRequest {
        max_bytes: 1 << 20,
        min_bytes: 1,
        topics: vec![FetchTopic { topic: name.into(), partitions, ..Default::default() }],
        ..Default::default()
    };
    let one = |name: &str, partition: FetchPartition| of(name, vec![partition]);
    for version in [4, 5, 6, 7, 9, 11, 12] {
        let mut cases = vec![
            ("an unknown topic", one("nobody", from(0))),
            ("an unknown partition", one(FULL, FetchPartition { partition: 9, ..from(0) })),
            ("a partition below 0", one(FULL, FetchPartition { partition: -1, ..from(0) })),
            ("an offset below 0", one(FULL, from(-1))),
            ("an offset beyond the end", one(FULL, from(5))),
            ("the end", one(FULL, from(4))),
            ("records", one(FULL, from(1))),
            ("committed records", FetchRequest { isolation_level: 1, ..one(FULL, from(3)) }),
            ("at most 0 bytes", FetchRequest { max_bytes: 0, ..one(FULL, from(0)) }),
            (
                "at most 0 bytes of the partition",
                one(FULL, FetchPartition { partition_max_bytes: 0, ..from(0) }),
            ),
            ("no topic", FetchRequest { topics: vec![], ..one(FULL, from(0)) }),
            ("no partition", of(FULL, vec![])),
            ("a replica", FetchRequest { replica_id: 7, ..one(FULL, from(0)) }),
            ("this broker as a replica", FetchRequest { replica_id: 1, ..one(FULL, from(0)) }),
            ("a debugger", FetchRequest { replica_id: -2, ..one(FULL, from(0)) }),
            ("a partition twice", of(FULL, vec![from(0), from(3)])),
        ];
        if version >= 7 {
            let session = |session_id, session_epoch, of: FetchRequest| FetchRequest {
                session_id,
                session_epoch,
                ..of
            };
            cases.push(("an unknown session", session(77, 1, one(FULL, from(0)))));
            cases.push(("a session epoch below -1", session(0, -5, one(FULL, from(0)))));
            cases.push(("no session at epoch 3", session(0, 3, one(FULL, from(0)))));
        }
        out.extend(cases.into_iter().map(|(what, asked)| {
            (format!("Fetch v{version}, {what}"), broker.ask(version, &asked))
        }));
    }
    let epochs = [(0, -1), (3, -1), (-1, 0), (-1, 3), (0, 0), (-1, 5)];
    let by_id = |topic_id, partition: FetchPartition| FetchRequest {
        max_bytes: 1 << 20,
        topics: vec![FetchTopic { topic_id, partitions: vec![partition], ..Default::default() }],
        ..Default::default()
    };
    for version in [13, 15, 16, 17, 18] {
        for (known, last) in epochs {
            let partition =
                FetchPartition { current_leader_epoch: known, last_fetched_epoch: last, ..from(1) };
            let asked = by_id(broker.id(FULL), partition);
            let what = format!("Fetch v{version}, leader epoch {known}, last epoch {last}");
            out.push((what, broker.ask(version, &asked)));
        }
        for (what, asked) in [
            ("an unknown id", by_id(UNKNOWN_ID, from(0))),
            ("the id zero", by_id(TopicId::ZERO, from(0))),
            (
                "an unknown partition",
                by_id(broker.id(FULL), FetchPartition { partition: 9, ..from(0) }),
            ),
        ] {
            out.push((format!("Fetch v{version}, {what}"), broker.ask(version, &asked)));
        }
        if version >= 15 {
            for epoch in [-1, 0] {
                let partition = FetchPartition { current_leader_epoch: epoch, ..from(0) };
                let replica_state = ReplicaState { replica_id: 7, ..Default::default() };
                let asked = FetchRequest { replica_state, ..by_id(broker.id(FULL), partition) };
                let what = format!("Fetch v{version}, a replica that knows epoch {epoch}");
                out.push((what, broker.ask(version, &asked)));
            }
        }
    }
    out
}

/// The responses within a fetch session. Its id is random.
pub fn fetch_session(broker: &mut TestBroker) -> Answers {
    let mut out = Vec::new();
    let partition =
        FetchPartition { fetch_offset: 4, partition_max_bytes: 1 << 20, ..Default::default() };
    let open = FetchRequest {
        max_bytes: 1 << 20,
        session_epoch: 0,
        topics: vec![FetchTopic {
            topic: FULL.into(),
            partitions: vec![partition],
            ..Default::default()
        }],
        ..Default::default()
    };
    let opened = broker.ask(12, &open);
    let id = opened.split("session_id: ").nth(1).and_then(|rest| rest.split(',').next());
    let id: i32 = id.expect("an id").parse().expect("a number");
    assert_ne!(id, 0);
    let next = FetchRequest { session_id: id, session_epoch: 1, topics: vec![], ..open.clone() };
    let forget = ForgottenTopic { topic: FULL.into(), partitions: vec![0], ..Default::default() };
    for (what, version, asked) in [
        ("nothing new", 12, next.clone()),
        ("the same epoch again", 12, next.clone()),
        ("topics by id", 13, FetchRequest { session_epoch: 2, ..next.clone() }),
        ("an epoch from the future", 12, FetchRequest { session_epoch: 9, ..next.clone() }),
        ("another partition", 12, FetchRequest { session_epoch: 2, ..open.clone() }),
        (
            "its partition forgotten",
            12,
            FetchRequest { session_epoch: 2, forgotten_topics_data: vec![forget], ..next.clone() },
        ),
        ("after that", 12, FetchRequest { session_epoch: 3, ..next.clone() }),
        ("a new one without partitions", 12, FetchRequest { topics: vec![], ..open.clone() }),
    ] {
        let answer = broker.ask(version, &asked);
        let is_new = answer.contains("error_code: 0, session_id: ")
            && !answer.contains("error_code: 0, session_id: 0,");
        let answer = answer.replace(&format!("session_id: {id}"), "session_id: the same");
        let answer = match (is_new, answer.contains("the same")) {
            (true, false) => "a new session".to_owned(),
            _ => answer,
        };
        out.push((format!("a session, {what}"), answer));
    }
    out
}

pub fn list_offsets(broker: &mut TestBroker) -> Answers {
    let mut out = Vec::new();
    let at = |timestamp: i64| ListOffsetsPartition { timestamp, ..Default::default() };
    let of = |name: &str, partitions: Vec<ListOffsetsPartition>| ListOffsetsRequest {
        replica_id: -1,
        topics: vec![ListOffsetsTopic { name: name.into(), partitions, ..Default::default() }],
        ..Default::default()
    };
    for version in 1..=11 {
        for timestamp in -8..=0 {
            for name in [FULL, EMPTY] {
                let what = format!("ListOffsets v{version}, {timestamp} of {name}");
                out.push((what, broker.ask(version, &of(name, vec![at(timestamp)]))));
            }
        }
    }
    for version in [1, 2, 4, 5, 11] {
        let mut cases = vec![
            ("the first time", of(FULL, vec![at(FIRST_TIME)])),
            ("a time between two records", of(FULL, vec![at(FIRST_TIME + 11)])),
            ("the last time", of(FULL, vec![at(FIRST_TIME + 30)])),
            ("a time after the last", of(FULL, vec![at(FIRST_TIME + 31)])),
            ("an unknown topic", of("nobody", vec![at(-1)])),
            (
                "an unknown partition",
                of(FULL, vec![ListOffsetsPartition { partition_index: 9, ..at(-1) }]),
            ),
            ("a partition twice", of(FULL, vec![at(-1), at(-2)])),
            ("no partition", of(FULL, vec![])),
            ("no topic", ListOffsetsRequest { topics: vec![], ..of(FULL, vec![]) }),
            ("a replica id of 0", ListOffsetsRequest { replica_id: 0, ..of(FULL, vec![at(-1)]) }),
            ("a replica id of 7", ListOffsetsRequest { replica_id: 7, ..of(FULL, vec![at(0)]) }),
            ("a debugger", ListOffsetsRequest { replica_id: -2, ..of(FULL, vec![at(-1)]) }),
        ];
        if version >= 2 {
            let committed =
                |asked: ListOffsetsRequest| ListOffsetsRequest { isolation_level: 1, ..asked };
            cases.push(("the end of what is committed", committed(of(FULL, vec![at(-1)]))));
            cases.push(("a time of what is committed", committed(of(FULL, vec![at(0)]))));
            cases.push(("the end of no records", committed(of(EMPTY, vec![at(-1)]))));
        }
        if version >= 4 {
            for (what, current_leader_epoch) in [("the epoch", 0), ("an epoch to come", 3)] {
                let partition = ListOffsetsPartition { current_leader_epoch, ..at(-1) };
                cases.push((what, of(FULL, vec![partition])));
            }
        }
        out.extend(cases.into_iter().map(|(what, asked)| {
            (format!("ListOffsets v{version}, {what}"), broker.ask(version, &asked))
        }));
    }
    out
}

pub fn offset_for_leader_epoch(broker: &mut TestBroker) -> Answers {
    let mut out = Vec::new();
    for version in 2..=4 {
        for (name, partition) in [(FULL, 0), (EMPTY, 0), (FULL, 9), ("nobody", 0)] {
            for (current_leader_epoch, leader_epoch) in [(-1, 0), (0, 0), (5, 0), (-1, -1), (-1, 4)]
            {
                let partitions = vec![OffsetForLeaderPartition {
                    partition,
                    current_leader_epoch,
                    leader_epoch,
                    ..Default::default()
                }];
                let topic =
                    OffsetForLeaderTopic { topic: name.into(), partitions, ..Default::default() };
                let asked =
                    OffsetForLeaderEpochRequest { topics: vec![topic], ..Default::default() };
                let what = format!(
                    "OffsetForLeaderEpoch v{version}, epoch {leader_epoch} of {name}-{partition}, \
                     leader epoch {current_leader_epoch}"
                );
                out.push((what, broker.ask(version, &asked)));
            }
        }
    }
    out
}

/// Runs last, because it deletes records.
pub fn delete_records(broker: &mut TestBroker) -> Answers {
    let mut out = Vec::new();
    for version in 0..=2 {
        for (name, partition_index, offset) in [
            ("nobody", 0, 0),
            (FULL, 9, 0),
            (FULL, 0, -2),
            (FULL, 0, 5),
            (FULL, 0, 1),
            (FULL, 0, 0),
            (FULL, 1, -1),
            (EMPTY, 0, -1),
            (EMPTY, 0, 1),
            (COMPACTED, 0, -1),
            (FULL, 0, -1),
        ] {
            let partitions =
                vec![DeleteRecordsPartition { partition_index, offset, ..Default::default() }];
            let topic = DeleteRecordsTopic { name: name.into(), partitions, ..Default::default() };
            let asked = DeleteRecordsRequest {
                topics: vec![topic],
                timeout_ms: 5000,
                ..Default::default()
            };
            let what = format!("DeleteRecords v{version}, {name}-{partition_index} up to {offset}");
            out.push((what, broker.ask(version, &asked)));
        }
    }
    out
}

pub fn metadata(broker: &mut TestBroker) -> Answers {
    let mut out = Vec::new();
    let named = |name: &str| MetadataRequestTopic { name: Some(name.into()), ..Default::default() };
    let of = |topics: Vec<MetadataRequestTopic>| MetadataRequest {
        topics: Some(topics),
        allow_auto_topic_creation: false,
        ..Default::default()
    };
    for version in 0..=13 {
        let of = |topics| MetadataRequest { allow_auto_topic_creation: version < 4, ..of(topics) };
        let mut cases = vec![("a topic", of(vec![named(FULL)]))];
        if version >= 1 {
            cases.push(("no topic", of(vec![])));
        }
        if version >= 4 {
            cases.push(("an unknown topic", of(vec![named("nobody")])));
            cases.push(("an invalid name", of(vec![named("no body")])));
            cases.push(("an empty name", of(vec![named("")])));
            cases.push(("a topic twice", of(vec![named(FULL), named(FULL)])));
        }
        if version >= 8 {
            cases.push((
                "operations",
                MetadataRequest {
                    include_topic_authorized_operations: true,
                    include_cluster_authorized_operations: version <= 10,
                    ..of(vec![named(FULL)])
                },
            ));
        }
        if version >= 10 {
            let by_id = |topic_id, name: Option<&str>| {
                let name = name.map(Into::into);
                of(vec![MetadataRequestTopic { topic_id, name, ..Default::default() }])
            };
            if version < 12 {
                // Kafka fails with a NullPointerException from v12 on.
                cases.push(("a null name", by_id(TopicId::ZERO, None)));
            }
            cases.push(("an id", by_id(broker.id(FULL), None)));
            cases.push(("an unknown id", by_id(UNKNOWN_ID, None)));
            cases.push(("an id and a name", by_id(broker.id(FULL), Some(EMPTY))));
        }
        out.extend(cases.into_iter().map(|(what, asked)| {
            (format!("Metadata v{version}, {what}"), broker.ask(version, &asked))
        }));
    }
    out
}

pub fn cluster(broker: &mut TestBroker) -> Answers {
    let mut out = Vec::new();
    for version in 0..=2 {
        for endpoint_type in if version == 0 { 1..=1 } else { 0..=3 } {
            let asked = DescribeClusterRequest {
                endpoint_type,
                include_cluster_authorized_operations: true,
                ..Default::default()
            };
            let what = format!("DescribeCluster v{version}, endpoint type {endpoint_type}");
            out.push((what, broker.ask(version, &asked)));
        }
    }
    for version in 0..=6 {
        for key_type in if version == 0 { 0..=0 } else { 0..=3 } {
            for key in ["a", ""] {
                let asked = match version {
                    0..=3 => {
                        FindCoordinatorRequest { key: key.into(), key_type, ..Default::default() }
                    }
                    _ => FindCoordinatorRequest {
                        coordinator_keys: vec![key.into(), "b".into()],
                        key_type,
                        ..Default::default()
                    },
                };
                let what = format!("FindCoordinator v{version}, key type {key_type}, {key:?}");
                out.push((what, broker.ask(version, &asked)));
            }
        }
    }
    let none = FindCoordinatorRequest::default();
    out.push(("FindCoordinator v4, no key".into(), broker.ask(4, &none)));
    out
}
