//! The configuration of a broker in a cluster.

use super::*;

const BROKER: &str = "process.roles=broker\nnode.id=2\n";
const SERVERS: &str = "controller.quorum.bootstrap.servers=localhost:9093\n";

fn load(text: &str) -> Result<Loaded, Vec<ConfigError>> {
    BrokerConfig::load(&parse_properties(text))
}

fn broker(text: &str) -> BrokerConfig {
    let text = format!("{BROKER}{SERVERS}{text}");
    load(&text).unwrap_or_else(|errors| panic!("{text}: {errors:?}")).config
}

/// The errors of a broker's file with these lines, which begin at line 4.
fn refusal(text: &str) -> String {
    let text = format!("{BROKER}{SERVERS}{text}");
    let errors = load(&text).expect_err(&text);
    errors.iter().map(ToString::to_string).collect::<Vec<_>>().join("\n")
}

fn controllers(text: &str) -> Vec<String> {
    let loaded = load(&format!("{BROKER}{text}")).unwrap_or_else(|errors| panic!("{errors:?}"));
    loaded.config.cluster.expect("the broker joins a cluster").controllers
}

#[test]
fn broker_finds_its_controllers() {
    for (text, expected) in [
        ("controller.quorum.bootstrap.servers=a:1, b:2", vec!["a:1", "b:2"]),
        ("controller.quorum.voters=3000@a.example:1,3001@[::1]:2", vec!["a.example:1", "[::1]:2"]),
        (
            "controller.quorum.voters=3@old:1\ncontroller.quorum.bootstrap.servers=PLAINTEXT://new:1",
            vec!["new:1"],
        ),
    ] {
        assert_eq!(controllers(text), expected, "{text}");
    }
}

#[test]
fn broker_without_valid_controllers_is_refused() {
    for (text, part) in [
        (
            "",
            "line 1: process.roles: a broker needs the cluster's controllers; set controller.quorum.bootstrap.servers",
        ),
        ("controller.quorum.bootstrap.servers=a", "\"a\" must look like HOST:PORT"),
        ("controller.quorum.bootstrap.servers=a:1 b:2", "\"a:1 b:2\" must look like HOST:PORT"),
        ("controller.quorum.bootstrap.servers=a:0", "must look like HOST:PORT"),
        ("controller.quorum.voters=a:1", "must look like ID@HOST:PORT"),
        ("controller.quorum.voters=2@a:1", "the id of this broker"),
    ] {
        let errors = load(&format!("{BROKER}{text}")).expect_err(text);
        assert!(errors[0].to_string().contains(part), "{text}: {errors:?}");
    }
    let errors = load("process.roles=broker\ninter.broker.listener.name=IN").expect_err("no id");
    let keys: Vec<&str> = errors.iter().map(|error| error.key.as_str()).collect();
    assert_eq!(keys, ["process.roles", "node.id", "inter.broker.listener.name"], "{errors:?}");
}

#[test]
fn invalid_role_is_the_only_problem_reported() {
    let errors =
        load("process.roles=brokers\ncontroller.quorum.bootstrap.servers=a:1,b:1").unwrap_err();
    assert_eq!(errors.len(), 1, "{errors:?}");
}

#[test]
fn keys_of_a_cluster_take_effect_in_one_only() {
    let text = "broker.rack=a\nnum.replica.fetchers=4\noffsets.topic.replication.factor=2\n";
    let config = broker(text);
    assert_eq!((config.rack.as_deref(), config.replica_fetchers), (Some("a"), 4));
    assert_eq!(config.offsets_replication_factor, Some(2));
    assert_eq!(config.transactions_replication_factor, None);
    assert_eq!(load(&format!("{BROKER}{SERVERS}{text}")).unwrap().without_effect, [""; 0]);
    let alone = load(text).unwrap().without_effect;
    assert_eq!(alone, ["broker.rack", "num.replica.fetchers", "offsets.topic.replication.factor"]);
}

#[test]
fn brokers_connect_through_the_named_listener() {
    let listeners = "listeners=IN://localhost:1,OUT://localhost:2\n\
        listener.security.protocol.map=IN:PLAINTEXT,OUT:PLAINTEXT\n";
    assert_eq!(broker("").inter_broker_listener.as_deref(), Some("PLAINTEXT"));
    let named = broker(&format!("{listeners}inter.broker.listener.name=in"));
    assert_eq!(named.inter_broker_listener.as_deref(), Some("IN"));
    let unnamed = refusal(listeners);
    assert!(unnamed.contains("PLAINTEXT is not in listeners"), "{unnamed}");
    assert!(unnamed.contains("IN or OUT"), "{unnamed}");
    let encrypted = refusal("security.inter.broker.protocol=SSL");
    assert!(encrypted.contains("SSL is not in listeners"), "{encrypted}");
    let text =
        "listeners=SSL://localhost:1\nssl.keystore.location=/a\nsecurity.inter.broker.protocol=SSL";
    assert_eq!(broker(text).listener_of_brokers(), Some(("SSL", SecurityProtocol::Ssl)));
}

#[test]
fn controllers_are_reached_with_the_protocol_of_their_listener() {
    let names = "controller.listener.names=C\n";
    assert_eq!(broker(names).controller_listeners, ["C"]);
    broker(&format!("{names}listener.security.protocol.map=C:PLAINTEXT,PLAINTEXT:PLAINTEXT"));
    let secured = "listener.security.protocol.map=C:SASL_SSL,PLAINTEXT:PLAINTEXT";
    let secured = broker(&format!("{names}{secured}"));
    assert_eq!(secured.listener_of_controllers(), Some(("C", SecurityProtocol::SaslSsl)));
    for (text, part) in [
        (
            "controller.listener.names=C\nlistener.security.protocol.map=D:PLAINTEXT",
            "add C:PLAINTEXT",
        ),
        (
            "controller.listener.names=C\nlisteners=PLAINTEXT://localhost:1,C://localhost:2",
            "listeners: C is a listener for controllers",
        ),
    ] {
        assert!(refusal(text).contains(part), "{text}: {}", refusal(text));
    }
}

#[test]
fn listener_of_a_broker_for_other_machines_needs_permission() {
    let open = "listeners=PLAINTEXT://192.168.0.1:9092\n";
    assert!(refusal(open).contains("klog.allow.anonymous.listeners=true"), "{}", refusal(open));
    broker(&format!("{open}klog.allow.anonymous.listeners=true"));
}

#[test]
fn replica_selector_of_a_plug_in_is_refused() {
    let rack_aware = "org.apache.kafka.common.replica.RackAwareReplicaSelector";
    let config = broker(&format!("replica.selector.class={rack_aware}"));
    assert_eq!(config.replica_selector, ReplicaSelector::RackAware);
    assert_eq!(broker("replica.selector.class=").replica_selector, ReplicaSelector::Leader);
    let refused = refusal("replica.selector.class=com.example.Nearest");
    assert!(refused.contains("such as com.example.Nearest"), "{refused}");
    assert!(load("replica.selector.class=com.example.Nearest").is_ok());
}

#[test]
fn times_that_break_replication_are_refused() {
    for (text, part) in [
        ("broker.heartbeat.interval.ms=0", "must be at least 1"),
        ("replica.lag.time.max.ms=400", "longer than replica.lag.time.max.ms, 400"),
    ] {
        assert!(refusal(text).contains(part), "{text}: {}", refusal(text));
        assert!(load(text).is_ok(), "{text}");
    }
}
