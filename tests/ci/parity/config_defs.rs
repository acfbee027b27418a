//! Compares klog with every key of Apache Kafka's ConfigDefs: defaults and valid ranges.
//!
//! [`differences`] also checks the keys of topics and groups, with a function that sets one of
//! them.

use std::process::Command;
use std::sync::LazyLock;

use klog::config::{
    BrokerConfig, Entry, Source, TopicConfig, group_key, kafka_broker_key, unused_topic_key,
};

use harness::peers;

/// Kafka's definition of a key.
pub struct Def {
    scope: String,
    pub name: String,
    /// `None` if there is none, or if it is null.
    pub default: Option<String>,
    pub accepted: Vec<String>,
    pub refused: Vec<String>,
}

/// The keys of a scope: `broker`, `topic` or `group`.
pub fn defs(scope: &str) -> impl Iterator<Item = &'static Def> {
    static DEFS: LazyLock<Vec<Def>> = LazyLock::new(|| run().lines().map(parse).collect());
    DEFS.iter().filter(move |def| def.scope == scope)
}

/// The command that runs `tests/peers/ConfigDefs.java`.
pub fn java() -> Command {
    let mut java = peers::java();
    java.arg(peers::source("ConfigDefs.java"));
    java
}

fn run() -> String {
    let output = java().output().expect("java runs; tests/peers/get installs it");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).expect("Java prints UTF-8")
}

fn parse(line: &str) -> Def {
    let columns: Vec<&str> = line.split('\t').collect();
    let [scope, name, _type, default, accepted, refused] = columns[..] else {
        panic!("six columns were expected: {line:?}")
    };
    let values = |column: &str| column.split('\u{1f}').skip(1).map(str::to_owned).collect();
    Def {
        scope: scope.into(),
        name: name.into(),
        default: Some(default.to_owned()).filter(|default| default != "\0"),
        accepted: values(accepted),
        refused: values(refused),
    }
}

/// klog's verdict on a key.
pub enum Answer {
    /// Accepted and supported.
    Effect,
    /// Accepted, without effect.
    NoEffect,
    /// Refused for this reason.
    Refused(String),
}

/// Lists where klog's default or range differs from Kafka's, one per line. `on_purpose` has the
/// exceptions: a key, and what differs (`default`, or a value).
pub fn differences(
    scope: &str,
    on_purpose: &[(&str, &str, &str)],
    default: impl Fn(&str) -> Option<String>,
    set: impl Fn(&str, &str) -> Answer,
) -> Vec<String> {
    let mut on_purpose = on_purpose.to_vec();
    let mut found = Vec::new();
    let mut differs = |key: &str, what: &str, text: String| match on_purpose
        .iter()
        .position(|it| (it.0, it.1) == (key, what))
    {
        Some(at) => drop(on_purpose.swap_remove(at)),
        None => found.push(format!("{key}: {text}")),
    };
    for def in defs(scope) {
        let own = default(&def.name);
        if let (Some(own), Some(kafkas)) = (&own, &def.default)
            && own != kafkas
        {
            differs(&def.name, "default", format!("klog's default is {own}, Kafka's {kafkas}"));
        }
        if let Some(Answer::Refused(why)) = def.default.as_ref().map(|it| set(&def.name, it)) {
            differs(&def.name, "its default", format!("Kafka's default is refused: {why}"));
        }
        let has_effect = |value: &String| matches!(set(&def.name, value), Answer::Effect);
        let has_effect = def.accepted.iter().chain(&def.default).any(has_effect);
        for value in &def.accepted {
            match set(&def.name, value) {
                // A missing feature, with the alternative in the message.
                Answer::Refused(why) if !has_effect && why.contains("klog ") => {}
                Answer::Refused(why) => {
                    differs(&def.name, value, format!("{value:?} is refused: {why}"));
                }
                Answer::Effect | Answer::NoEffect => {}
            }
        }
        for value in &def.refused {
            if has_effect && !matches!(set(&def.name, value), Answer::Refused(_)) {
                differs(&def.name, value, format!("{value:?} is accepted, Kafka refuses it"));
            }
        }
    }
    let stale = on_purpose.iter().map(|(key, what, _)| format!("{key}: {what} is no difference"));
    found.extend(stale);
    found
}

/// Loads a broker's configuration with one key.
fn set_broker_key(name: &str, value: &str) -> Answer {
    let entry = |name: &str, value: &str| Entry {
        key: name.into(),
        value: value.into(),
        source: Source::File { line: 1 },
        shared: true,
    };
    let mut entries = vec![entry(name, value)];
    // As in the file for Kafka.
    entries.extend((name == "broker.id").then(|| entry("node.id", "1")));
    match BrokerConfig::load(&entries) {
        Err(problems) => Answer::Refused(problems[0].to_string()),
        Ok(loaded) => {
            assert_eq!(loaded.unknown, [""; 0], "klog does not know a key of Kafka's");
            // Limits for the configs of groups are kept as text, and not compared with other keys.
            match loaded.without_effect.is_empty() && loaded.config.unused.is_empty() {
                true => Answer::Effect,
                false => Answer::NoEffect,
            }
        }
    }
}

/// Intended differences: the key, what differs, and the reason.
const ON_PURPOSE: &[(&str, &str, &str)] = &[
    ("authorizer.class.name", "non-null", "klog runs no Java plug-ins"),
    ("authorizer.class.name", "string", "as non-null"),
    ("broker.id", "-1", "it stands for none"),
    (
        "connections.max.idle.ms",
        "0",
        "Kafka needs time for its delay after a failed authentication",
    ),
    ("connections.max.idle.ms", "1", "as 0"),
    ("connections.max.idle.ms", "2", "as 0"),
    ("default.replication.factor", "-2", "refused at once, not with the first topic"),
    ("default.replication.factor", "-1", "as -2"),
    ("default.replication.factor", "0", "as -2"),
    ("default.replication.factor", "2147483647", "as -2"),
    ("group.consumer.heartbeat.interval.ms", "1", "klog has no bounds that can be set"),
    ("group.consumer.heartbeat.interval.ms", "2", "as 1"),
    ("group.consumer.heartbeat.interval.ms", "2147483647", "as 1"),
    ("group.consumer.session.timeout.ms", "1", "klog has no bounds that can be set"),
    ("group.consumer.session.timeout.ms", "2", "as 1"),
    ("group.consumer.session.timeout.ms", "2147483647", "as 1"),
    ("group.share.heartbeat.interval.ms", "1", "the bounds hold only for groups"),
    ("group.share.heartbeat.interval.ms", "2", "as 1"),
    ("group.share.heartbeat.interval.ms", "2147483647", "as 1"),
    ("group.share.max.share.sessions", "1", "it may be below group.share.max.size"),
    ("group.share.max.share.sessions", "2", "as 1"),
    ("group.share.partition.max.record.locks", "9999", "the bound holds only for groups"),
    ("group.share.partition.max.record.locks", "10000", "as 9999"),
    ("group.share.record.lock.duration.ms", "1000", "the bounds hold only for groups"),
    ("group.share.record.lock.duration.ms", "1001", "as 1000"),
    ("group.share.record.lock.duration.ms", "3599999", "as 1000"),
    ("group.share.record.lock.duration.ms", "3600000", "as 1000"),
    ("group.share.session.timeout.ms", "1", "the bounds hold only for groups"),
    ("group.share.session.timeout.ms", "2", "as 1"),
    ("group.share.session.timeout.ms", "2147483647", "as 1"),
    ("group.streams.assignment.interval.ms", "2147483647", "the bounds hold only for groups"),
    ("group.streams.heartbeat.interval.ms", "1", "the bounds hold only for groups"),
    ("group.streams.heartbeat.interval.ms", "2", "as 1"),
    ("group.streams.heartbeat.interval.ms", "2147483647", "as 1"),
    ("group.streams.num.standby.replicas", "2147483647", "the bound holds only for groups"),
    ("group.streams.session.timeout.ms", "1", "the bounds hold only for groups"),
    ("group.streams.session.timeout.ms", "2", "as 1"),
    ("group.streams.session.timeout.ms", "2147483647", "as 1"),
    ("listener.security.protocol.map", "", "as its default"),
    ("listener.security.protocol.map", "default", "listeners named after a protocol need no entry"),
    ("listeners", "default", "klog listens on this machine alone until it is told otherwise"),
    (
        "listeners",
        "its default",
        "open to other machines: klog.allow.anonymous.listeners has to allow it",
    ),
    ("log.cleaner.io.buffer.load.factor", "-1", "nothing can be filled so"),
    ("log.cleaner.io.buffer.load.factor", "2", "as -1"),
    ("log.cleaner.io.max.bytes.per.second", "-1", "compaction would never end"),
    ("log.cleaner.io.max.bytes.per.second", "0", "as -1"),
    ("log.cleaner.threads", "0", "switches compaction off"),
    ("log.flush.interval.ms", "-2", "a topic refuses it in Kafka too"),
    ("log.flush.interval.ms", "-1", "as -2"),
    ("log.flush.offset.checkpoint.interval.ms", "default", "a start after a crash checks less"),
    ("log.flush.scheduler.interval.ms", "-2", "as log.flush.interval.ms"),
    ("log.flush.scheduler.interval.ms", "-1", "as log.flush.interval.ms"),
    ("log.retention.hours", "0", "accepted as a topic's retention.ms is"),
    ("log.retention.minutes", "0", "as hours"),
    ("log.retention.ms", "0", "as hours"),
    ("log.segment.bytes", "1048575", "klog's segments may be smaller"),
    ("max.connections", "0", "nobody could connect"),
    ("max.connections", "default", "a bound on what strangers can take"),
    ("max.connections.per.ip", "0", "Kafka wants max.connections.per.ip.overrides with it"),
    ("max.connections.per.ip", "default", "a bound on what strangers can take"),
    ("num.partitions", "2147483647", "a request may make 10,000 partitions, in Kafka too"),
    ("offsets.topic.num.partitions", "2147483647", "as num.partitions"),
    ("offsets.topic.segment.bytes", "1", "the least of segment.bytes is 1024"),
    ("offsets.topic.segment.bytes", "2", "as 1"),
    ("queued.max.request.bytes", "default", "a bound on what strangers can take"),
    ("share.coordinator.state.topic.num.partitions", "2147483647", "as num.partitions"),
    ("share.coordinator.state.topic.segment.bytes", "1", "the least of segment.bytes is 1024"),
    ("share.coordinator.state.topic.segment.bytes", "2", "as 1"),
    ("socket.listen.backlog.size", "default", "many clients reconnect at once after a restart"),
    ("socket.request.max.bytes", "1", "no request is so short"),
    ("socket.request.max.bytes", "2", "as 1"),
    ("transaction.state.log.num.partitions", "2147483647", "as num.partitions"),
    ("transaction.state.log.segment.bytes", "1", "the least of segment.bytes is 1024"),
    ("transaction.state.log.segment.bytes", "2", "as 1"),
];

#[test]
fn broker_keys_have_the_defaults_and_ranges_of_kafka() {
    let config = BrokerConfig::default();
    let kept = |name: &str| kafka_broker_key(name)?.default.map(str::to_owned);
    let default = |name: &str| config.get(name).or_else(|| kept(name));
    let found = differences("broker", ON_PURPOSE, default, set_broker_key);
    assert!(found.is_empty(), "{}", found.join("\n"));
}

fn answer(done: Option<Result<(), String>>) -> Answer {
    match done {
        Some(Ok(())) => Answer::Effect,
        Some(Err(why)) => Answer::Refused(why),
        None => Answer::Refused("is not a key".into()),
    }
}

#[test]
fn topic_keys_have_the_defaults_and_ranges_of_kafka() {
    const ON_PURPOSE: &[(&str, &str, &str)] = &[
        ("flush.ms", "default", "a power loss takes 1 s of records at most"),
        ("segment.bytes", "1048575", "klog's segments may be smaller"),
    ];
    let config = TopicConfig::default();
    let kept = |name: &str| unused_topic_key(name)?.default.map(str::to_owned);
    let default = |name: &str| config.get(name).or_else(|| kept(name));
    let set = |name: &str, value: &str| {
        let own = TopicConfig::default().set(name, value);
        answer(own.or_else(|| Some(unused_topic_key(name)?.check(value))))
    };
    let found = differences("topic", ON_PURPOSE, default, set);
    assert!(found.is_empty(), "{}", found.join("\n"));
}

#[test]
fn group_keys_have_the_defaults_and_ranges_of_kafka() {
    let default = |name: &str| group_key(name)?.default.map(str::to_owned);
    let set = |name: &str, value: &str| answer(group_key(name).map(|key| key.check(value)));
    let found = differences("group", &[], default, set);
    assert!(found.is_empty(), "{}", found.join("\n"));
}
