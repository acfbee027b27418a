use super::*;

fn load(text: &str) -> Result<Loaded, Vec<ConfigError>> {
    let (entries, mut problems) = parse_yaml(text);
    match BrokerConfig::load(&entries) {
        Ok(loaded) if problems.is_empty() => Ok(loaded),
        loaded => {
            problems.extend(loaded.err().unwrap_or_default());
            Err(problems)
        }
    }
}

#[test]
fn default_listener_is_local() {
    let config = BrokerConfig::load(&[]).unwrap().config;
    assert_eq!(config.listeners[0].to_string(), "PLAINTEXT://127.0.0.1:9092");
    assert_eq!(config.get("log.dirs").unwrap(), "./klog-data");
}

#[test]
fn every_key_parses_its_own_value() {
    let config = BrokerConfig::default();
    for name in BrokerConfig::names() {
        let value = config.get(name).unwrap_or_else(|| panic!("{name} has no value"));
        if value.is_empty() {
            continue;
        }
        let entry = Entry {
            key: name.into(),
            value: value.clone(),
            source: Source::CommandLine,
            shared: false,
        };
        let loaded = BrokerConfig::load(&[entry])
            .unwrap_or_else(|errors| panic!("{name}={value}: {errors:?}"));
        assert_eq!(loaded.config.get(name).unwrap(), value);
    }
    for key in TOPIC_KEYS {
        assert!(broker_key(key.name).is_none_or(|it| topic_key(it) == Some(key.name)));
        assert!(!key.doc.is_empty());
    }
}

#[test]
fn all_problems_are_reported_at_once() {
    let errors = load(
        "# a comment\nnode.id: x\nlog.dirs: /tmp/a\nlog.retention.mss: 5\nlog.segment.bytes: 3\n",
    )
    .unwrap_err();
    let texts: Vec<String> = errors.iter().map(ToString::to_string).collect();
    assert_eq!(
        texts,
        [
            "line 2: node.id: must be a whole number between 0 and 2147483647",
            "line 4: log.retention.mss: is not a key; did you mean log.retention.ms?",
            "line 5: log.segment.bytes: must be a whole number between 1024 and 2147483647",
        ]
    );
}

#[test]
fn kafkas_synonyms_are_scaled_to_their_keys() {
    let text = "broker.id=7\nlog.retention.hours=2\nprocess.roles=broker,controller\n\
        controller.quorum.voters=7@localhost:9093\nlog.dirs=/a, \\\n  /b\n";
    let loaded = BrokerConfig::load(&parse_properties(text)).unwrap();
    assert_eq!(loaded.config.node_id, 7);
    assert_eq!(loaded.config.topic.retention_ms, 7_200_000);
    assert_eq!(loaded.config.log_dirs.len(), 2);
    assert_eq!(loaded.without_effect, ["process.roles", "controller.quorum.voters"]);
    assert_eq!(loaded.config.source("node.id"), Source::File { line: 1 });
}

#[test]
fn listener_for_other_machines_needs_permission() {
    let errors = load("listeners: PLAINTEXT://192.168.0.1:9092").unwrap_err();
    assert!(errors[0].message.contains("klog.allow.anonymous.listeners=true"), "{errors:?}");
    assert!(
        load("listeners: PLAINTEXT://192.168.0.1:9092\nklog.allow.anonymous.listeners: true")
            .is_ok()
    );
    assert!(load("listeners: PLAINTEXT://[::1]:9092").is_ok());
    let wild = "listeners: PLAINTEXT://0.0.0.0:9092\nklog.allow.anonymous.listeners: true\n";
    assert!(load(wild).is_err());
    assert!(load(&format!("{wild}advertised.listeners: PLAINTEXT://node:9092")).is_ok());
    assert!(load("listeners: SSL://127.0.0.1:9092").is_err());
}

#[test]
fn metrics_for_other_machines_need_permission() {
    assert_eq!(load("").unwrap().config.metrics_listener, None);
    let local = load("klog.metrics.listener: 127.0.0.1:9644").unwrap().config;
    assert_eq!(local.metrics_listener.unwrap().port, 9644);
    let open = "klog.metrics.listener: 0.0.0.0:9644\n";
    let errors = load(open).unwrap_err();
    assert_eq!(errors[0].key, "klog.metrics.listener");
    assert!(errors[0].message.contains("klog.allow.anonymous.listeners=true"), "{errors:?}");
    assert!(load(&format!("{open}klog.allow.anonymous.listeners: true")).is_ok());
    assert!(load("klog.metrics.listener: http://127.0.0.1:9644").is_err());
    assert!(load("klog.metrics.listener: 9644").is_err());
}

#[test]
fn cleanup_policy_may_name_both_none_or_one() {
    let mut config = TopicConfig::default();
    for (value, compact, delete) in [
        ("delete", false, true),
        ("compact", true, false),
        ("compact,delete", true, true),
        ("delete, compact", true, true),
        ("delete,delete", false, true),
        ("", false, false),
    ] {
        assert!(config.set("cleanup.policy", value).unwrap().is_ok(), "{value}");
        assert_eq!((config.compact, config.delete), (compact, delete), "{value}");
    }
    for value in [",", "compacted", "compact,keep"] {
        assert!(config.set("cleanup.policy", value).unwrap().is_err(), "{value}");
    }
    assert!(config.set("min.cleanable.dirty.ratio", "1.1").unwrap().is_err());
    assert_eq!(config.get("min.cleanable.dirty.ratio").unwrap(), "0.5");
    assert!(config.set("no.such.key", "1").is_none());
}

#[test]
fn all_problems_of_a_yaml_file_are_reported_at_once() {
    let text = "log:\n  retention:\n    ms: 5\nnum.partitions: none\nlog.dirs=/a\nnode.id: 1\nnode.id: 2\n\
        log.segment.byte: 5\n";
    let errors = load(text).unwrap_err();
    let mut lines: Vec<Source> = errors.iter().map(|error| error.origin.clone()).collect();
    lines.sort_by_key(|source| format!("{source:?}"));
    assert_eq!(lines, [1, 4, 5, 7, 8].map(|line| Source::File { line }), "{errors:?}");
    let properties = load("node.id=1\nlog.dirs=/a\n").unwrap_err();
    assert_eq!(properties.len(), 1, "{properties:?}");
}

#[test]
fn broken_yaml_is_refused_with_its_line() {
    let errors = load("node.id: 1\n  bad: : x\n").unwrap_err();
    assert_eq!(errors[0].key, "YAML");
    let twice = load("node.id: 1\nlog.retention.ms: 5\n\"node.id\": 2\n").unwrap_err();
    assert_eq!(twice[0].to_string(), "line 3: YAML: node.id is set twice");
    assert!(load("[1, 2]").is_err());
    assert!(load("log.dirs: {a: b}").is_err());
}

#[test]
fn unknown_key_is_refused_with_the_nearest_one() {
    for (key, message) in [
        ("log.retention.hour", "did you mean log.retention.hours?"),
        ("num.partition", "did you mean num.partitions?"),
        ("ssl.provider", "klog runs no Java classes"),
        ("bread", "is not a key that klog knows"),
    ] {
        let errors = load(&format!("{key}: 1\n")).unwrap_err();
        assert!(errors[0].to_string().contains(message), "{errors:?}");
    }
}

#[test]
fn file_of_a_combined_kafka_node_is_valid() {
    let text = "process.roles=broker,controller\nnode.id=1\nlisteners=CLIENTS://localhost:9092,CONTROLLER://:9093\n\
        advertised.listeners=CLIENTS://localhost:9092,CONTROLLER://localhost:9093\ncontroller.listener.names=CONTROLLER\n\
        listener.security.protocol.map=CONTROLLER:PLAINTEXT,CLIENTS:PLAINTEXT,SSL:SSL\n";
    let loaded = BrokerConfig::load(&parse_properties(text)).unwrap();
    assert_eq!(loaded.config.get("listeners").unwrap(), "CLIENTS://localhost:9092");
    assert_eq!(loaded.config.get("advertised.listeners").unwrap(), "CLIENTS://localhost:9092");
    assert!(loaded.without_effect.iter().any(|key| key == "controller.listener.names"));
}

#[test]
fn listener_with_another_protocol_is_refused() {
    let errors =
        load("listeners: INSIDE://localhost:1\nlistener.security.protocol.map: INSIDE:SASL_SSL\n")
            .unwrap_err();
    let needed = "ssl.keystore.location: listener INSIDE uses SASL_SSL and needs a certificate";
    assert!(errors[0].to_string().starts_with(needed), "{errors:?}");
    let errors = load("listener.security.protocol.map: INSIDE:TLS\n").unwrap_err();
    assert!(errors[0].to_string().contains("SASL_SSL"), "{errors:?}");
    let errors = load("listeners: C://localhost:1\ncontroller.listener.names: C\n").unwrap_err();
    assert!(errors[0].to_string().contains("only listeners for controllers"), "{errors:?}");
}

fn properties(text: &str) -> Result<Loaded, Vec<ConfigError>> {
    BrokerConfig::load(&parse_properties(text))
}

fn refusal(text: &str) -> String {
    let errors = properties(text).expect_err(text);
    errors.iter().map(ToString::to_string).collect::<Vec<_>>().join("\n")
}

#[test]
fn finest_unit_wins_in_any_order_of_lines() {
    for (text, key, value) in [
        ("log.retention.ms=-1\nlog.retention.hours=168", "log.retention.ms", "-1"),
        ("log.retention.hours=1\nlog.retention.minutes=2", "log.retention.ms", "120000"),
        ("log.retention.minutes=2\nlog.retention.hours=1", "log.retention.ms", "120000"),
        ("log.roll.ms=5\nlog.roll.hours=1", "log.roll.ms", "5"),
        ("log.roll.jitter.ms=5\nlog.roll.jitter.hours=1", "log.roll.jitter.ms", "5"),
        ("log.dirs=/a\nlog.dir=/b", "log.dirs", "/a"),
        ("log.dir=/b", "log.dirs", "/b"),
        ("num.partitions=x\nnum.partitions=2", "num.partitions", "2"),
        ("log.retention.hours=-7", "log.retention.ms", "-1"),
    ] {
        let loaded = properties(text).unwrap_or_else(|errors| panic!("{text}: {errors:?}"));
        assert_eq!(loaded.config.get(key).unwrap(), value, "{text}");
    }
    assert!(refusal("log.retention.ms=5\nlog.retention.hours=x").contains("line 2"));
}

#[test]
fn command_line_overrides_a_finer_unit_in_the_file() {
    let typed = |key: &str, value: &str| Entry {
        key: key.into(),
        value: value.into(),
        source: Source::CommandLine,
        shared: false,
    };
    let mut entries = parse_properties("log.retention.ms=5\nlog.dirs=/a\nssl.client.auth=required");
    entries.push(typed("log.retention.hours", "1"));
    entries.push(typed("log.dir", "/b"));
    entries.push(typed("ssl.client.auth", "none"));
    let config = BrokerConfig::load(&entries).unwrap().config;
    assert_eq!(config.topic.retention_ms, 3_600_000);
    assert_eq!(config.source("log.retention.ms"), Source::CommandLine);
    assert_eq!(config.get("log.dirs").unwrap(), "/b");
}

#[test]
fn controller_beside_others_is_refused() {
    for (text, part) in [
        ("process.roles=controller", "a controller needs a listener"),
        (
            "process.roles=broker,controller\ncontroller.quorum.voters=1@a:1,2@b:1",
            "node 2 is another",
        ),
        ("node.id=3\ncontroller.quorum.voters=1@a:1", "this node is 3"),
        ("controller.quorum.bootstrap.servers=a:1,b:1", "a:1 and b:1 are several controllers"),
        ("klog.zookeeper.projection=true", "needs zookeeper.connect"),
    ] {
        assert!(refusal(text).contains(part), "{text}: {}", refusal(text));
    }
    let former = "zookeeper.set.acl=false\nprocess.roles=controller,broker";
    assert_eq!(properties(former).unwrap().without_effect, ["zookeeper.set.acl", "process.roles"]);
}

#[test]
fn keys_for_missing_protections_are_refused() {
    for (key, harmless, asked, reason) in [
        ("remote.log.storage.system.enable", "false", "true", "klog cannot read"),
        ("listener.name.external.max.connections", "", "5", "klog has no"),
    ] {
        let loaded = properties(&format!("{key}={harmless}")).expect(key);
        assert_eq!(loaded.without_effect, [key]);
        assert!(refusal(&format!("{key}={asked}")).contains(reason), "{key}");
    }
    let controllers = "listeners=P://localhost:1,C://:2\ncontroller.listener.names=c\n\
        listener.security.protocol.map=P:PLAINTEXT,C:SSL\nlistener.name.c.ssl.keystore.location=/a\n";
    assert!(properties(controllers).is_ok());
}

#[test]
fn unknown_key_is_ignored_in_a_file_for_plug_ins() {
    let loaded = properties("cruise.control.metrics.topic=x\n").unwrap();
    assert_eq!(loaded.unknown, ["cruise.control.metrics.topic"]);
    for (key, near) in [
        ("log.retention.m", "log.retention.ms"),
        ("log_retention_ms", "log.retention.ms"),
        ("Log.Dirs", "log.dirs"),
        ("retention.ms", "log.retention.ms"),
        ("authorizer.clas.name", "authorizer.class.name"),
    ] {
        assert!(refusal(&format!("{key}=1")).contains(&format!("did you mean {near}?")), "{key}");
    }
    assert!(refusal("klog.no.such.key=1").contains("is not a key"));
}

#[test]
fn quoted_value_in_properties_is_refused() {
    for quoted in ["node.id=\"1\"", "log.dirs='/a'"] {
        assert!(refusal(quoted).contains("remove them"), "{quoted}");
    }
}

#[test]
fn yaml_error_has_its_cause_and_line() {
    for (text, message) in [
        ("node.id: 1\n\tlog.dirs: /a\n", "line 2: YAML: begins with a tab"),
        ("node.id:\t1\nlog.dirs=/a\n", "line 2: YAML: must be `key: value`"),
        ("node.id=1\n", "line 1: YAML: must be `key: value`"),
        ("node.id:1\n", "line 1: YAML: needs a plain space"),
        ("log.dirs: [[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[\n", "line 1: YAML: has more than 32"),
    ] {
        let errors = load(text).expect_err(text);
        assert!(errors[0].to_string().starts_with(message), "{errors:?}");
    }
    assert_eq!(
        load("log.dirs: [/a, \"/b\"]\nauthorizer.class.name:\n").unwrap().config.log_dirs.len(),
        2
    );
}
