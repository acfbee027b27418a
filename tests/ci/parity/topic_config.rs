//! Configs of topics, groups and running brokers.

use std::collections::{BTreeMap, BTreeSet};

use klog::base::ErrorCode;
use klog::record::{BatchBuilder, BatchOptions, Codec};
use klog::wire::create_topics::{CreatableTopic, CreatableTopicConfig, CreateTopicsRequest};
use klog::wire::describe_configs::{
    DescribeConfigsRequest, DescribeConfigsResource, DescribeConfigsResourceResult,
};
use klog::wire::incremental_alter_configs::{
    AlterConfigsResource, AlterableConfig, IncrementalAlterConfigsRequest,
};
use klog::wire::list_config_resources::ListConfigResourcesRequest;

use harness::broker::Broker;
use harness::raw::{Raw, batch, batch_of};
use harness::recording::{Answers, kafkas_answers};
use harness::wait::{ensure, until};

const TOPIC: i8 = 2;
const BROKER: i8 = 4;
const GROUP: i8 = 32;

/// The resource name for all brokers.
const ALL: &str = "";

const SET: i8 = 0;
const UNSET: i8 = 1;
const APPEND: i8 = 2;
const SUBTRACT: i8 = 3;

type Configs<'a> = &'a [(&'a str, &'a str)];

fn create(raw: &mut Raw, topic: &str, configs: Configs) -> ErrorCode {
    let config = |(name, value): &(&str, &str)| CreatableTopicConfig {
        name: (*name).into(),
        value: Some((*value).into()),
        ..Default::default()
    };
    let topic = CreatableTopic {
        name: topic.into(),
        num_partitions: 1,
        replication_factor: 1,
        configs: configs.iter().map(config).collect(),
        ..Default::default()
    };
    let request =
        CreateTopicsRequest { topics: vec![topic], timeout_ms: 10_000, ..Default::default() };
    ErrorCode::from_wire(raw.call(7, &request).topics[0].error_code)
}

fn change(
    raw: &mut Raw,
    (kind, name): (i8, &str),
    operation: i8,
    configs: Configs,
) -> (ErrorCode, String) {
    let config = |(name, value): &(&str, &str)| AlterableConfig {
        name: (*name).into(),
        config_operation: operation,
        value: Some((*value).into()).filter(|_| operation != UNSET),
        ..Default::default()
    };
    let resource = AlterConfigsResource {
        resource_type: kind,
        resource_name: name.into(),
        configs: configs.iter().map(config).collect(),
        ..Default::default()
    };
    let request =
        IncrementalAlterConfigsRequest { resources: vec![resource], ..Default::default() };
    let answer = raw.call(1, &request).responses.remove(0);
    let message = answer.error_message.unwrap_or_default().to_string();
    (ErrorCode::from_wire(answer.error_code), message)
}

fn set(raw: &mut Raw, resource: (i8, &str), configs: Configs) -> ErrorCode {
    change(raw, resource, SET, configs).0
}

fn describe(
    raw: &mut Raw,
    (kind, name): (i8, &str),
) -> BTreeMap<String, DescribeConfigsResourceResult> {
    let resource = DescribeConfigsResource {
        resource_type: kind,
        resource_name: name.into(),
        configuration_keys: None,
        ..Default::default()
    };
    let request = DescribeConfigsRequest {
        resources: vec![resource],
        include_synonyms: true,
        include_documentation: true,
        ..Default::default()
    };
    let result = raw.call(4, &request).results.remove(0);
    assert_eq!(result.error_code, 0, "{:?}", result.error_message);
    result.configs.into_iter().map(|config| (config.name.to_string(), config)).collect()
}

/// Waits until a config has this value. Kafka's broker learns of a change after its controller.
fn wait_for(raw: &mut Raw, resource: (i8, &str), name: &str, value: &str) {
    until(&format!("{name} is {value:?}"), || {
        let found = describe(raw, resource).get(name).and_then(|config| config.value.clone());
        ensure(found.as_deref() == Some(value), found)
    });
}

/// Sets values on a resource and checks the verdicts.
fn check_verdicts(raw: &mut Raw, resource: (i8, &str), cases: &[(&str, &str, ErrorCode)]) {
    let wrong: Vec<String> = cases
        .iter()
        .filter_map(|(name, value, wanted)| {
            let (code, message) = change(raw, resource, SET, &[(name, value)]);
            (code != *wanted).then(|| format!("{name}={value}: {code:?} {message}"))
        })
        .collect();
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
fn topic_configs_get_the_verdicts_of_kafka() {
    use ErrorCode::{InvalidConfig, None as Ok};
    let broker = Broker::start();
    let mut raw = Raw::connect(broker.address());
    assert_eq!(create(&mut raw, "t", &[]), Ok);
    raw.make_topic("t");
    check_verdicts(
        &mut raw,
        (TOPIC, "t"),
        &[
            ("unclean.leader.election.enable", "false", Ok),
            ("unclean.leader.election.enable", "true", Ok),
            ("min.insync.replicas", "2", Ok),
            ("min.insync.replicas", "0", InvalidConfig),
            ("preallocate", "TRUE", Ok),
            ("preallocate", "maybe", InvalidConfig),
            ("remote.storage.enable", "false", Ok),
            ("remote.storage.enable", "true", InvalidConfig),
            ("remote.log.copy.disable", "true", Ok),
            ("remote.log.delete.on.disable", "true", Ok),
            ("remote.copy.lag.ms", "-2", InvalidConfig),
            ("remote.copy.lag.bytes", "5", Ok),
            ("local.retention.ms", "-2", Ok),
            ("local.retention.ms", "-3", InvalidConfig),
            ("local.retention.bytes", "1000", Ok),
            ("leader.replication.throttled.replicas", "*", Ok),
            ("leader.replication.throttled.replicas", "0:1,1:2", Ok),
            ("leader.replication.throttled.replicas", "*,0:1", InvalidConfig),
            ("follower.replication.throttled.replicas", "abc", InvalidConfig),
            ("follower.replication.throttled.replicas", "", Ok),
            ("errors.deadletterqueue.group.enable", "true", Ok),
            ("max.decompressed.message.bytes", "2147483639", Ok),
            ("max.decompressed.message.bytes", "0", InvalidConfig),
            ("cleanup.policy", "", Ok),
            ("cleanup.policy", ",", InvalidConfig),
            ("cleanup.policy", "delete,delete", Ok),
            ("cleanup.policy", "keep", InvalidConfig),
            ("retention.bytes", "0", Ok),
            ("retention.bytes", "-5", Ok),
            ("retention.ms", "-2", InvalidConfig),
            ("retention.ms", " 5 ", Ok),
            ("no.such.key", "1", InvalidConfig),
        ],
    );
    assert_eq!(change(&mut raw, (TOPIC, "t"), UNSET, &[("no.such.key", "")]).0, Ok);
    let mut append = |partitions: std::ops::Range<i32>| {
        let replicas: Vec<String> = partitions.map(|partition| format!("{partition}:1")).collect();
        let replicas = replicas.join(",");
        let added = [("leader.replication.throttled.replicas", &*replicas)];
        change(&mut raw, (TOPIC, "t"), APPEND, &added).0
    };
    assert_eq!(append(1000..5000), Ok);
    assert_eq!(append(5000..9000), InvalidConfig, "a value has at most 32,767 bytes");
    let lags = [("min.compaction.lag.ms", "9"), ("max.compaction.lag.ms", "8")];
    assert_eq!(set(&mut raw, (TOPIC, "t"), &lags), InvalidConfig);
    assert_eq!(create(&mut raw, "u", &[("remote.storage.enable", "true")]), InvalidConfig);
    wait_for(&mut raw, (TOPIC, "t"), "preallocate", "true");
    wait_for(&mut raw, (TOPIC, "t"), "retention.ms", "5");
}

#[test]
fn record_that_is_too_large_decompressed_is_refused() {
    let broker = Broker::start();
    let mut raw = Raw::connect(broker.address());
    assert_eq!(
        create(&mut raw, "t", &[("max.decompressed.message.bytes", "1007")]),
        ErrorCode::None
    );
    raw.make_topic("t");
    let refused = ErrorCode::InvalidRecord.to_wire();
    // A record has 7 bytes besides its value of 1000 bytes: attributes, timestamp, offset, key,
    // headers, and two for the value's length.
    for (codec, size, code) in
        [(Codec::Gzip, 1000, 0), (Codec::Gzip, 1001, refused), (Codec::None, 1001, 0)]
    {
        let options = BatchOptions { codec, ..BatchOptions::default() };
        let sent = raw.produce("t", &batch_of(&[&vec![7; size]], options));
        assert_eq!(sent.error_code, code, "{codec:?}, {size} bytes");
    }
}

#[test]
fn topic_with_replication_configs_accepts_records() {
    let broker = Broker::start();
    let mut raw = Raw::connect(broker.address());
    let configs = [("unclean.leader.election.enable", "false"), ("min.insync.replicas", "2")];
    assert_eq!(create(&mut raw, "t", &configs), ErrorCode::None);
    raw.make_topic("t");
    assert_eq!(raw.produce("t", &batch(&[b"a"])).error_code, 0);
    assert_eq!(set(&mut raw, (BROKER, ALL), &[("min.insync.replicas", "2")]), ErrorCode::None);
    wait_for(&mut raw, (BROKER, ALL), "min.insync.replicas", "2");
    assert_eq!(create(&mut raw, "u", &[]), ErrorCode::None);
    raw.make_topic("u");
    wait_for(&mut raw, (TOPIC, "u"), "min.insync.replicas", "2");
    assert_eq!(raw.produce("u", &batch(&[b"a"])).error_code, 0);
}

#[test]
fn cleaner_backoff_changes_at_run_time() {
    let broker = Broker::with(&[("log.cleaner.backoff.ms", "3600000")]);
    let mut raw = Raw::connect(broker.address());
    let configs = [
        ("cleanup.policy", "compact"),
        ("segment.bytes", "1048576"),
        ("min.cleanable.dirty.ratio", "0.01"),
    ];
    assert_eq!(create(&mut raw, "t", &configs), ErrorCode::None);
    raw.make_topic("t");
    for _ in 0..5 {
        let mut builder = BatchBuilder::new(BatchOptions::default());
        let value = vec![7; 900_000];
        builder.append(1_700_000_000_000, Some(b"key"), Some(&value), []).expect("a record");
        let sent = raw.produce("t", &builder.build().expect("a batch"));
        assert_eq!(sent.error_code, 0);
    }
    let segments = || {
        let files = std::fs::read_dir(broker.data_dir().join("t-0")).expect("a folder").flatten();
        let logs = files.filter(|file| file.path().extension().is_some_and(|end| end == "log"));
        logs.map(|file| file.metadata().map_or(0, |file| file.len())).sum::<u64>()
    };
    assert!(segments() > 4_000_000, "it was compacted before it was asked for");
    let cleaners = [("log.cleaner.backoff.ms", "50"), ("log.cleaner.threads", "2")];
    assert_eq!(set(&mut raw, (BROKER, ALL), &cleaners), ErrorCode::None);
    until("the segments shrink", || ensure(segments() <= 2_000_000, segments()));
}

#[test]
fn topic_without_a_cleanup_policy_keeps_old_records() {
    let broker = Broker::with(&[("log.retention.check.interval.ms", "100")]);
    let mut raw = Raw::connect(broker.address());
    for (topic, policy) in [("kept", ""), ("deleted", "delete")] {
        assert_eq!(create(&mut raw, topic, &[("cleanup.policy", policy)]), ErrorCode::None);
        raw.make_topic(topic);
        // From the year 2023.
        assert_eq!(raw.produce(topic, &batch(&[b"a"])).error_code, 0);
    }
    until("retention deletes records", || raw.list("deleted", -2, -1).offset != 0);
    assert_eq!(raw.list("kept", -2, -1).offset, 0);
}

#[test]
fn group_configs_get_the_verdicts_of_kafka() {
    use ErrorCode::{InvalidConfig, InvalidRequest, None as Ok};
    let mut broker = Broker::start();
    let mut raw = Raw::connect(broker.address());
    let group = (GROUP, "g");
    check_verdicts(
        &mut raw,
        group,
        &[
            ("consumer.session.timeout.ms", "50000", Ok),
            ("consumer.session.timeout.ms", "1000", InvalidConfig),
            ("consumer.session.timeout.ms", "60001", InvalidConfig),
            ("consumer.heartbeat.interval.ms", "x", InvalidConfig),
            ("consumer.heartbeat.interval.ms", "15000", Ok),
            ("consumer.assignment.interval.ms", "15001", InvalidConfig),
            ("consumer.assignor.offload.enable", "false", Ok),
            ("share.auto.offset.reset", "by_duration:PT1H", Ok),
            ("share.auto.offset.reset", "never", InvalidConfig),
            ("share.delivery.count.limit", "11", InvalidConfig),
            ("share.record.lock.duration.ms", "1000", InvalidConfig),
            ("share.isolation.level", "read_committed", Ok),
            ("share.partition.max.record.locks", "99", InvalidConfig),
            ("streams.num.standby.replicas", "1", Ok),
            ("streams.num.standby.replicas", "3", InvalidConfig),
            ("streams.task.offset.interval.ms", "1", InvalidConfig),
            ("streams.rack.aware.assignment.tags", "a,b", Ok),
            ("streams.rack.aware.assignment.tags", "a,a", InvalidConfig),
            ("streams.assignor.name", "sticky", Ok),
            ("streams.assignor.name", "other", InvalidConfig),
            ("errors.deadletterqueue.topic.name", "dlq.dead", Ok),
            ("errors.deadletterqueue.topic.name", "__dead", InvalidConfig),
            ("no.such.key", "1", InvalidConfig),
        ],
    );
    assert_eq!(
        set(&mut raw, (GROUP, ""), &[("consumer.session.timeout.ms", "50000")]),
        InvalidRequest
    );
    wait_for(&mut raw, group, "errors.deadletterqueue.topic.name", "dlq.dead");
    let all = ListConfigResourcesRequest { resource_types: vec![GROUP], ..Default::default() };
    let listed = raw.call(1, &all).config_resources;
    assert_eq!(listed.iter().map(|it| &*it.resource_name).collect::<Vec<_>>(), ["g"]);

    broker.stop();
    broker.restart();
    let mut raw = Raw::connect(broker.address());
    wait_for(&mut raw, group, "consumer.session.timeout.ms", "50000");
    let names: Vec<String> = describe(&mut raw, group)
        .into_values()
        .filter(|config| config.config_source == 8)
        .map(|config| config.name.to_string())
        .collect();
    let names: Configs = &names.iter().map(|name| (&**name, "")).collect::<Vec<_>>();
    assert_eq!(change(&mut raw, group, UNSET, names).0, Ok);
    wait_for(&mut raw, group, "consumer.session.timeout.ms", "45000");
    assert_eq!(raw.call(1, &all).config_resources, []);
}

#[test]
fn broker_configs_get_the_verdicts_of_kafka_at_run_time() {
    use ErrorCode::{InvalidConfig, InvalidRequest, None as Ok};
    let broker = Broker::start();
    let mut raw = Raw::connect(broker.address());
    let cases = [
        ("background.threads", "8", Ok),
        ("background.threads", "0", InvalidRequest),
        ("log.retention.ms", "5000000", Ok),
        ("log.retention.hours", "5", InvalidRequest),
        ("log.flush.interval.ms", "x", InvalidRequest),
        ("log.cleanup.policy", "", Ok),
        ("log.cleaner.threads", "2", Ok),
        ("log.cleaner.backoff.ms", "1000", Ok),
        ("log.cleaner.enable", "false", InvalidRequest),
        ("log.preallocate", "true", Ok),
        ("max.connections", "5000", Ok),
        ("max.connections.per.ip", "4000", Ok),
        ("max.connection.creation.rate", "1000", Ok),
        ("message.max.bytes", "2000000", Ok),
        ("producer.id.expiration.ms", "500000", Ok),
        ("transaction.partition.verification.enable", "true", Ok),
        ("unclean.leader.election.enable", "false", Ok),
        ("num.partitions", "2", InvalidRequest),
        ("node.id", "7", InvalidRequest),
        ("broker.id", "7", InvalidRequest),
        ("advertised.listeners", "PLAINTEXT://x:1", InvalidRequest),
        ("auto.create.topics.enable", "false", InvalidRequest),
        ("authorizer.class.name", "x", InvalidRequest),
        ("ssl.keystore.location", "/x", InvalidRequest),
        ("some.plugins.key", "2", Ok),
    ];
    check_verdicts(&mut raw, (BROKER, ALL), &cases);
    check_verdicts(&mut raw, (BROKER, "1"), &cases);
    for per_broker in ["listeners", "cordoned.log.dirs", "sasl.jaas.config"] {
        assert_eq!(set(&mut raw, (BROKER, ALL), &[(per_broker, "x")]), InvalidRequest);
    }
    let fixed = change(&mut raw, (BROKER, "1"), SET, &[("num.partitions", "2")]).1;
    let fixed = fixed.to_lowercase();
    assert!(fixed.contains("num.partitions") && fixed.contains("dynamically"), "{fixed}");
    let not_a_list = [("background.threads", "5")];
    assert_eq!(change(&mut raw, (BROKER, ALL), APPEND, &not_a_list).0, InvalidConfig);
    assert_eq!(change(&mut raw, (BROKER, ALL), UNSET, &[("num.partitions", "")]).0, Ok);
    let policy = [("log.cleanup.policy", "compact")];
    assert_eq!(change(&mut raw, (BROKER, ALL), APPEND, &policy).0, Ok);
    wait_for(&mut raw, (BROKER, ALL), "log.cleanup.policy", "compact");
    assert_eq!(change(&mut raw, (BROKER, ALL), SUBTRACT, &policy).0, Ok);
    wait_for(&mut raw, (BROKER, ALL), "log.cleanup.policy", "");
}

#[test]
fn message_size_and_connection_limits_change_at_run_time() {
    let broker = Broker::with(&[("message.max.bytes", "1000")]);
    let mut raw = Raw::connect(broker.address());
    raw.make_topic("t");
    let large = batch_of(&[&[7; 5000]], BatchOptions::default());
    let too_large = ErrorCode::MessageTooLarge.to_wire();
    assert_eq!(raw.produce("t", &large).error_code, too_large);
    let limits = [("message.max.bytes", "10000"), ("max.connections.per.ip", "15")];
    assert_eq!(set(&mut raw, (BROKER, ALL), &limits), ErrorCode::None);
    wait_for(&mut raw, (TOPIC, "t"), "max.message.bytes", "10000");
    until("the new limit applies", || raw.produce("t", &large).error_code != too_large);
    let mut more: Vec<Raw> = (0..15).map(|_| Raw::connect(broker.address())).collect();
    assert!(more.pop().expect("there are some").is_closed());
}

/// Stored configs that klog does not support or know never block other changes.
#[test]
#[ignore = "campaign kafka"]
fn configs_kept_from_kafka_never_block_other_changes() {
    let mut broker = Broker::kafka();
    let mut raw = Raw::connect(broker.address());
    let of_topic = [
        ("unclean.leader.election.enable", "true"),
        ("internal.segment.bytes", "100000"),
        ("max.decompressed.message.bytes", "100000"),
        ("remote.log.copy.disable", "true"),
    ];
    assert_eq!(create(&mut raw, "t", &of_topic), ErrorCode::None);
    raw.make_topic("t");
    assert_eq!(raw.produce("t", &batch(&[b"a"])).error_code, 0);
    let of_broker = [
        ("listener.name.plaintext.ssl.keystore.location", "/x"),
        ("sasl.enabled.mechanisms", "PLAIN"),
        ("some.plugins.password", "secret"),
    ];
    assert_eq!(set(&mut raw, (BROKER, "1"), &of_broker), ErrorCode::None);
    let of_group = [("consumer.session.timeout.ms", "50000")];
    assert_eq!(set(&mut raw, (GROUP, "g"), &of_group), ErrorCode::None);
    wait_for(&mut raw, (GROUP, "g"), "consumer.session.timeout.ms", "50000");
    broker.stop();
    broker.hand_over();

    let mut raw = Raw::connect(broker.address());
    assert_eq!(raw.list("t", -1, -1).offset, 1);
    for (resource, kept, other) in [
        ((TOPIC, "t"), &of_topic[..], "retention.ms"),
        ((BROKER, "1"), &of_broker, "log.retention.ms"),
        ((GROUP, "g"), &of_group, "streams.initial.rebalance.delay.ms"),
    ] {
        assert_eq!(set(&mut raw, resource, &[(other, "77777")]), ErrorCode::None, "{other}");
        let configs = describe(&mut raw, resource);
        assert_eq!(configs[other].value.as_deref(), Some("77777"));
        for (name, value) in kept {
            let described = configs[*name].value.as_deref();
            assert_eq!(described, Some(*value).filter(|_| !name.contains("password")), "{name}");
        }
    }
}

/// Sets a few configs, and describes each key of a topic, a group and the broker.
fn descriptions(broker: &Broker) -> Answers {
    let raw = &mut Raw::connect(broker.address());
    assert_eq!(create(raw, "t", &[("retention.bytes", "5")]), ErrorCode::None);
    raw.make_topic("t");
    let of_group = [("consumer.session.timeout.ms", "50000")];
    assert_eq!(set(raw, (GROUP, "g"), &of_group), ErrorCode::None);
    let of_all = [("log.segment.bytes", "2000000"), ("background.threads", "9")];
    assert_eq!(set(raw, (BROKER, ALL), &of_all), ErrorCode::None);
    assert_eq!(set(raw, (BROKER, "1"), &[("background.threads", "8")]), ErrorCode::None);
    wait_for(raw, (BROKER, "1"), "background.threads", "8");
    let mut answers = Answers::new();
    for (kind, resource) in
        [("topic", (TOPIC, "t")), ("group", (GROUP, "g")), ("broker", (BROKER, "1"))]
    {
        for (name, config) in describe(raw, resource) {
            assert!(config.documentation.as_ref().is_some_and(|text| !text.is_empty()), "{name}");
            let answer =
                if OF_THE_MACHINE.contains(&&*name) { "varies".into() } else { summary(&config) };
            answers.push((format!("{kind} {name}"), answer));
        }
    }
    answers
}

/// The DescribeConfigs result for a key, without its documentation.
fn summary(config: &DescribeConfigsResourceResult) -> String {
    let value = |value: Option<&str>| value.map_or("null".to_owned(), |text| format!("{text:?}"));
    let mut text = format!(
        "{} from {}, type {}{}{}",
        value(config.value.as_deref()),
        config.config_source,
        config.config_type,
        if config.read_only { ", read-only" } else { "" },
        if config.is_sensitive { ", sensitive" } else { "" },
    );
    for synonym in &config.synonyms {
        text += &format!(
            "; {}={} from {}",
            synonym.name,
            value(synonym.value.as_deref()),
            synonym.source
        );
    }
    text
}

/// Keys whose values are addresses and directories.
const OF_THE_MACHINE: [&str; 4] =
    ["advertised.listeners", "controller.quorum.bootstrap.servers", "listeners", "log.dirs"];

const NODE: &str = "Kafka has no default, and its file sets the role and the replicas of one node";
const UNIT: &str = "klog names the value in effect, Kafka only that the key in ms is not set";
const ON_PURPOSE: &str =
    "klog has another default: see docs/configuration.md and docs/durability.md";

/// Intended differences in descriptions: the key and the reason.
const DIFFERENCES: &[(&str, &str)] = &[
    ("controller.listener.names", NODE),
    ("flush.ms", ON_PURPOSE),
    ("listener.security.protocol.map", "klog changes its listeners at a start only"),
    ("log.flush.interval.ms", ON_PURPOSE),
    ("log.flush.offset.checkpoint.interval.ms", ON_PURPOSE),
    ("log.initial.task.delay.ms", "it is described where it is set, as for the tests' Kafka"),
    ("log.retention.ms", UNIT),
    ("log.roll.jitter.ms", UNIT),
    ("log.roll.ms", UNIT),
    ("max.connections", ON_PURPOSE),
    ("max.connections.per.ip", ON_PURPOSE),
    ("node.id", NODE),
    ("offsets.topic.replication.factor", NODE),
    ("process.roles", NODE),
    ("queued.max.request.bytes", ON_PURPOSE),
    ("replica.alter.log.dirs.io.max.bytes.per.second", "Kafka does not describe it"),
    ("share.coordinator.state.topic.min.isr", NODE),
    ("share.coordinator.state.topic.prune.interval.ms", "Kafka does not describe it"),
    ("share.coordinator.state.topic.replication.factor", NODE),
    ("socket.listen.backlog.size", ON_PURPOSE),
    ("transaction.state.log.min.isr", NODE),
    ("transaction.state.log.replication.factor", NODE),
    ("zookeeper.connect", "Kafka 4 does not take clusters over"),
];

#[test]
fn configs_are_described_as_by_kafka() {
    let broker = Broker::start();
    let ours = BTreeMap::from_iter(descriptions(&broker));
    let theirs = kafkas_answers("configs", || descriptions(&Broker::kafka()));
    let mut wrong = Vec::new();
    let mut differing = BTreeSet::new();
    for question in ours.keys().chain(theirs.keys()).collect::<BTreeSet<_>>() {
        let (_, name) = question.split_once(' ').expect("a kind and a key");
        let [our, their] = [&ours, &theirs].map(|side| side.get(question));
        if our != their && !name.starts_with("klog.") {
            differing.insert(name);
            if !DIFFERENCES.iter().any(|(key, _)| *key == name) {
                wrong.push(format!("{question}\n  klog:  {our:?}\n  Kafka: {their:?}"));
            }
        }
    }
    let stale = DIFFERENCES.iter().filter(|(key, _)| broker.is_klog() && !differing.contains(key));
    wrong.extend(stale.map(|(key, _)| format!("{key} is described as by Kafka")));
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}
