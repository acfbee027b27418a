//! Asks three brokers of klog and three of Apache Kafka every API, in its oldest and newest version, in
//! situations where requests fail. Compares the whole responses.

use std::collections::{BTreeMap, BTreeSet};

use klog::base::TopicId;
use klog::wire::Type;
use klog::wire::add_partitions_to_txn::{AddPartitionsToTxnRequest, AddPartitionsToTxnTopic};
use klog::wire::create_topics::{
    CreatableReplicaAssignment, CreatableTopic, CreatableTopicConfig, CreateTopicsRequest,
};
use klog::wire::end_txn::EndTxnRequest;
use klog::wire::init_producer_id::InitProducerIdRequest;
use klog::wire::list_groups::ListGroupsRequest;
use serde_json::Value;

use harness::cluster::kafka_cluster::{KafkaCluster, Program};
use harness::raw::any_api::{AnyApi, Fill, Place};
use harness::raw::{Raw, batch};
use harness::recording::{Answers, assert_same_as_kafka};
use harness::wait::until;

/// Topics with their replicas and `min.insync.replicas`. Broker 3 is stopped.
const TOPICS: [(&str, &[i32], &str); 5] = [
    ("led", &[1, 2], "1"),
    ("leaderless", &[3], "1"),
    ("thin", &[1, 3], "2"),
    ("__consumer_offsets", &[1], "1"),
    ("__transaction_state", &[1], "1"),
];
/// A transaction whose marker waits for a partition whose ISR is too small.
const UNFINISHED: &str = "unfinished";

#[derive(Clone, Copy)]
struct Situation {
    name: &'static str,
    broker: usize,
    topic: &'static str,
    partition: i64,
    /// How often a request names its resource.
    mentions: i64,
    transaction: &'static str,
}

const USUAL: Situation = Situation {
    name: "",
    broker: 1,
    topic: "led",
    partition: 0,
    mentions: 1,
    transaction: "unknown",
};
const SITUATIONS: [Situation; 9] = [
    Situation { name: "missing topic", topic: "missing", ..USUAL },
    Situation { name: "missing topic twice", topic: "missing", mentions: 2, ..USUAL },
    Situation { name: "missing partition", partition: 7, ..USUAL },
    Situation { name: "follower, not the coordinator", broker: 2, ..USUAL },
    Situation { name: "no leader", topic: "leaderless", ..USUAL },
    Situation { name: "ISR too small", topic: "thin", ..USUAL },
    Situation { name: "refused update", ..USUAL },
    Situation { name: "named twice", mentions: 2, ..USUAL },
    Situation { name: "unfinished transaction", transaction: UNFINISHED, ..USUAL },
];

/// Fields whose values differ between any two clusters, and the words of messages.
const VARYING: [&str; 18] = [
    "cluster_id",
    "controller_id",
    "documentation",
    "error_message",
    "host",
    "last_caught_up_timestamp",
    "last_fetch_timestamp",
    "last_timestamp",
    "log_dir",
    "log_end_offset",
    "port",
    "producer_id",
    "replica_directory_id",
    "throttle_time_ms",
    "total_bytes",
    "transaction_start_time_ms",
    "usable_bytes",
    "finalized_features_epoch",
];

/// Fields that differ by design: an API, the fields, and the reason.
const INTENDED_FIELDS: [(&str, &[&str], &str); 3] = [
    (
        "ApiVersions",
        &["api_keys", "supported_features", "finalized_features"],
        "`versions` compares them",
    ),
    ("DescribeQuorum", &["high_watermark"], "Kafka's controller writes two records a second"),
    ("DescribeQuorum", &["nodes"], "Kafka lists no listeners behind a broker"),
];
/// Responses that differ by design: an API, a part of the situations' names, and the reason.
const INTENDED: [(&str, &str, &str); 7] = [
    ("AlterShareGroupOffsets", "", "it creates a group, whose state lands on any broker"),
    ("DescribeShareGroupOffsets", "", "Kafka answers for named topics on any broker"),
    ("EndTxn", "unfinished", "klog refuses the opposite outcome at once, Kafka after the markers"),
    ("AlterConfigs", "twice", "Kafka never answers"),
    ("AlterUserScramCredentials", "twice", "klog reports the repetition before the missing user"),
    ("ConsumerGroupHeartbeat", "", "klog lets the member of a lost group join again"),
    ("Produce", "named twice", "Kafka drops the first batch; klog appends both"),
];

struct Side {
    cluster: KafkaCluster,
    ids: BTreeMap<&'static str, TopicId>,
    /// The producer id and epoch of [`UNFINISHED`].
    producer: (i64, i16),
}

impl Side {
    fn start(program: Program) -> Side {
        let settings = [
            ("auto.create.topics.enable", "false"),
            ("auto.leader.rebalance.enable", "false"),
            ("offsets.topic.num.partitions", "1"),
            ("transaction.state.log.num.partitions", "1"),
        ];
        let mut cluster = KafkaCluster::with(&[program], &[program; 3], &settings);
        let mut raw = Raw::connect(&cluster.brokers[0].address);
        let ids = TOPICS
            .map(|(name, replicas, min_isr)| (name, create(&mut raw, name, replicas, min_isr)));
        cluster.until_in_sync(&["led", "thin"], 2);
        cluster.brokers[2].stop();
        until("broker 3 is gone", || {
            let knows = |at: usize| {
                let mut raw = Raw::connect(&cluster.brokers[at].address);
                raw.describe("leaderless").partitions[0].leader_id < 0
                    && cluster.brokers[at].describe_cluster(1).brokers.len() == 2
            };
            (knows(0) && knows(1) && raw.call(0, &ListGroupsRequest::default()).error_code == 0)
                .then_some(())
        });
        let init = InitProducerIdRequest {
            transactional_id: Some("first".into()),
            transaction_timeout_ms: 1000,
            ..Default::default()
        };
        until("the coordinator is ready", || (raw.call(1, &init).error_code == 0).then_some(()));
        Side { producer: (-1, -1), ids: ids.into(), cluster }
    }

    fn ask(&self, api: &AnyApi, version: i16, situation: &Situation) -> String {
        let mut raw = Raw::connect(&self.cluster.brokers[situation.broker - 1].address);
        raw.send_any(
            api.api,
            version,
            &api.body(version, &mut |place| self.fill(place, version, situation)),
        );
        let Some(mut response) = api.receive(&mut raw, version) else {
            return "no response".into();
        };
        let intended = INTENDED_FIELDS.iter().filter(|(name, ..)| *name == api.api.name);
        self.normalize(
            &mut response,
            &Vec::from_iter(intended.flat_map(|it| it.1.iter().copied())),
        );
        response.to_string()
    }

    /// Every change in a request is one that a cluster must refuse.
    fn fill(&self, place: &Place, version: i16, situation: &Situation) -> Fill {
        let Place { structure, field, .. } = *place;
        let (producer_id, epoch) =
            if situation.transaction == UNFINISHED { self.producer } else { (999, 0) };
        let is_by_id =
            version >= 12 && structure == "MetadataRequestTopic" || structure == "DeleteTopicState";
        match (place.ty, field) {
            (
                Type::Array(_),
                "assignments"
                | "forgotten_topics_data"
                | "states_filter"
                | "state_filters"
                | "types_filter"
                | "producer_id_filters"
                | "upsertions",
            ) => Fill::Null,
            (Type::Array(_), _) => {
                Fill::Number(if place.depth == 0 { situation.mentions } else { 1 })
            }
            (Type::Uuid, _) if structure == "MetadataRequestTopic" && !is_by_id => {
                Fill::Id(TopicId::ZERO)
            }
            (Type::Uuid, _) => {
                Fill::Id(self.ids.get(situation.topic).copied().unwrap_or(TopicId([7; 16])))
            }
            (Type::Records, _) => Fill::Bytes(batch(&[b"value"])),
            (Type::Bytes, _) => Fill::Null,
            // Only the transaction is wrong, not the member.
            (_, "member_id") if structure == "TxnOffsetCommitRequest" => Fill::Null,
            (_, "generation_id" | "generation_id_or_member_epoch")
                if structure == "TxnOffsetCommitRequest" =>
            {
                Fill::Number(-1)
            }
            (Type::String, "name") if is_by_id => Fill::Null,
            (Type::String, "name" | "configuration_keys") if structure.contains("Config") => {
                "retention.ms".into()
            }
            (
                Type::String,
                "name"
                | "topic"
                | "topic_name"
                | "topic_names"
                | "resource_name"
                | "subscribed_topic_names",
            ) => situation.topic.into(),
            (Type::String, _)
                if field.contains("transactional_id")
                    && structure != "ProduceRequest"
                    && !field.ends_with("pattern") =>
            {
                situation.transaction.into()
            }
            (Type::String, "value") => "soon".into(),
            (Type::String, "path") => "/nowhere".into(),
            (Type::String, "entity_type") => "user".into(),
            (Type::String, "principal") => "User:nobody".into(),
            (Type::String, _) if place.is_nullable => Fill::Null,
            (Type::String, _) => "nobody".into(),
            (_, _) if field.ends_with("producer_id") => Fill::Number(producer_id),
            (_, _) if field.ends_with("producer_epoch") => Fill::Number(epoch.into()),
            (_, "index" | "partition" | "partitions" | "partition_index" | "partition_indexes") => {
                Fill::Number(situation.partition)
            }
            (
                _,
                "acks" | "replica_id" | "timestamp" | "node_id" | "session_epoch"
                | "duration_filter" | "retention_time_ms",
            ) => Fill::Number(-1),
            (
                _,
                "current_leader_epoch"
                | "last_fetched_epoch"
                | "committed_leader_epoch"
                | "log_start_offset",
            ) => Fill::Number(-1),
            (
                _,
                "replicas" | "broker_id" | "controller_id" | "voter_id" | "offset" | "fetch_offset"
                | "member_epoch",
            ) => Fill::Number(99),
            (_, "generation_id" | "generation_id_or_member_epoch" | "replication_factor") => {
                Fill::Number(99)
            }
            (_, "resource_type" | "resource_type_filter") => Fill::Number(2),
            (
                _,
                "resource_pattern_type" | "pattern_type_filter" | "operation" | "permission_type",
            ) => Fill::Number(3),
            (
                _,
                "count" | "num_partitions" | "endpoint_type" | "upgrade_type" | "max_version_level"
                | "mechanism" | "match_type",
            ) => Fill::Number(1),
            (_, _)
                if field.ends_with("timeout_ms")
                    || field.ends_with("max_bytes")
                    || field.ends_with("limit") =>
            {
                Fill::Number(50_000)
            }
            _ => Fill::Number(0),
        }
    }

    /// Removes fields, replaces ids by names, and treats lists as sets: Kafka shuffles some, and merges
    /// equal entries of some.
    fn normalize(&self, value: &mut Value, left_out: &[&str]) {
        match value {
            Value::Object(fields) => {
                fields
                    .retain(|name, _| !VARYING.contains(&&**name) && !left_out.contains(&&**name));
                fields.values_mut().for_each(|value| self.normalize(value, left_out));
            }
            Value::Array(items) => {
                items.iter_mut().for_each(|item| self.normalize(item, left_out));
                items.sort_by_cached_key(Value::to_string);
                items.dedup();
            }
            Value::String(text) => {
                if let Some((name, _)) = self.ids.iter().find(|(_, id)| id.to_string() == *text) {
                    *text = format!("id of {name}");
                }
            }
            _ => {}
        }
    }
}

fn create(raw: &mut Raw, name: &str, replicas: &[i32], min_isr: &str) -> TopicId {
    let config = CreatableTopicConfig {
        name: "min.insync.replicas".into(),
        value: Some(min_isr.into()),
        ..Default::default()
    };
    let topic = CreatableTopic {
        name: name.into(),
        num_partitions: -1,
        replication_factor: -1,
        assignments: vec![CreatableReplicaAssignment {
            broker_ids: replicas.into(),
            ..Default::default()
        }],
        configs: vec![config],
        ..Default::default()
    };
    let created = raw.call(7, &CreateTopicsRequest { topics: vec![topic], ..Default::default() });
    assert_eq!(created.topics[0].error_code, 0, "{created:?}");
    created.topics[0].topic_id
}

fn leave_unfinished(raw: &mut Raw) -> (i64, i16) {
    let init = InitProducerIdRequest {
        transactional_id: Some(UNFINISHED.into()),
        transaction_timeout_ms: 600_000,
        ..Default::default()
    };
    let producer = raw.call(1, &init);
    let (producer_id, producer_epoch) = (producer.producer_id, producer.producer_epoch);
    let add = AddPartitionsToTxnRequest {
        v3_and_below_transactional_id: UNFINISHED.into(),
        v3_and_below_producer_id: producer_id,
        v3_and_below_producer_epoch: producer_epoch,
        v3_and_below_topics: vec![AddPartitionsToTxnTopic {
            name: "thin".into(),
            partitions: vec![0],
            ..Default::default()
        }],
        ..Default::default()
    };
    let added = raw.call(3, &add);
    assert_eq!(
        added.results_by_topic_v3_and_below[0].results_by_partition[0].partition_error_code,
        0
    );
    let end = EndTxnRequest {
        transactional_id: UNFINISHED.into(),
        producer_id,
        producer_epoch,
        committed: true,
        ..Default::default()
    };
    assert_eq!(raw.call(3, &end).error_code, 0);
    (producer_id, producer_epoch)
}

/// Asks a cluster the APIs and versions that klog offers.
fn answers(mut side: Side, apis: &[(AnyApi, [i16; 2])]) -> Answers {
    let mut answers = Answers::new();
    for situation in &SITUATIONS {
        if situation.transaction == UNFINISHED {
            side.producer = leave_unfinished(&mut Raw::connect(&side.cluster.brokers[0].address));
        }
        for (api, versions) in apis {
            let would_succeed = situation.topic != "missing" && situation.mentions == 1;
            let is_intended =
                INTENDED.iter().any(|it| it.0 == api.api.name && situation.name.contains(it.1));
            if is_intended || api.api.name == "DeleteTopics" && would_succeed {
                continue;
            }
            for version in BTreeSet::from(*versions) {
                let question = format!("{} v{version}, {}", api.api.name, situation.name);
                answers.push((question, side.ask(api, version, situation)));
            }
        }
    }
    answers
}

#[test]
fn failures_on_three_brokers_equal_those_of_apache_kafka() {
    let klog = Side::start(Program::Klog);
    let apis = AnyApi::offered(&mut Raw::connect(&klog.cluster.brokers[0].address));
    let ask_kafka = || answers(Side::start(Program::Kafka), &apis);
    assert_same_as_kafka("failures", answers(klog, &apis), ask_kafka);
}
