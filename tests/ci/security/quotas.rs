//! Brokers pause clients beyond their quotas. Apache Kafka passes the same tests.

use std::net::Ipv4Addr;
use std::thread;
use std::time::{Duration, Instant};

use klog::wire::api_versions::ApiVersionsRequest;
use klog::wire::create_topics::{CreatableTopic, CreateTopicsRequest, CreateTopicsResponse};
use klog::wire::metadata::MetadataRequest;
use serde_json::Value;

use crate::security::kafka_quotas::configs;
use crate::security::logins::{Guarded, PASSWORD};
use harness::assert_speed;
use harness::broker::Broker;
use harness::checkout;
use harness::local_cluster::LocalCluster;
use harness::peers::kafka_tool;
use harness::process::{Running, run};
use harness::raw::{PRODUCE, Raw, batch, produce_request};
use harness::seed::is_long;
use harness::wait::{until, within};

const DEADLINE: Duration = harness::wait::PATIENCE;
/// With one window, no client may begin with a burst.
const SHORT: [(&str, &str); 2] = [("quota.window.num", "1"), ("controller.quota.window.num", "1")];
/// Bytes per second.
const LIMIT: f64 = 1_000_000.0;
const THROTTLING_QUOTA_EXCEEDED: i16 = 89;

/// Sets quotas. A broker of Kafka learns of them a moment later.
fn set(address: &str, entity: &str, quota: &str) {
    configs(address, &format!("--alter {entity} --add-config {quota}")).ok();
    let key = quota.split('=').next().expect("a key");
    until("the broker knows the quota", || {
        configs(address, &format!("--describe {entity}")).ok().contains(key)
    });
}

/// Checks a rate in bytes per second. A busy machine may slow the client further.
fn assert_limited(rate: f64, client: &str) {
    assert!(rate < 1.05 * LIMIT, "{client} exceeds its quota: {rate}");
    assert_speed!(rate > 0.9 * LIMIT, "{client} stays below its quota: {rate}");
}

fn perf_test(address: &str, test: &str, topic: &str, more: &[&str]) -> Running {
    let mut command = checkout::klog();
    command.args(["perf-test", test, "--topic", topic, "--format", "json", "-b", address]);
    command.args(more).env_remove("KLOG_BOOTSTRAP_SERVERS");
    Running::start(&mut command, b"")
}

/// Bytes per second in a report of `klog perf-test`.
fn rate(report: Running) -> f64 {
    let text = report.finish(DEADLINE).text();
    let report: Value = serde_json::from_str(&text).expect("one object");
    assert_eq!(report["errors"], 0, "{report}");
    report["mb_per_s"].as_f64().expect("a rate") * 1e6
}

const LOAD: [&str; 6] = ["--record-size", "10000", "--records", "800", "--partitions", "1"];

#[test]
fn byte_rates_of_java_and_klog_clients_are_kept() {
    let broker = Broker::with(&SHORT);
    let address = broker.address();
    let client = |id: &str| format!("--entity-type clients --entity-name {id}");
    let quotas = "producer_byte_rate=1000000,consumer_byte_rate=1000000";
    set(address, &client("slow"), quotas);
    set(address, &client("perf-consumer-client"), quotas);

    let slow =
        perf_test(address, "produce", "slow", &[&LOAD[..], &["-X", "client.id=slow"]].concat());
    let fast =
        perf_test(address, "produce", "fast", &[&LOAD[..], &["-X", "client.id=fast"]].concat());
    assert_speed!(rate(fast) > 1.5 * LIMIT, "a client without quotas is slowed");
    assert_limited(rate(slow), "klog's producer");
    let read = ["--records", "800", "-X", "client.id=slow"];
    assert_limited(rate(perf_test(address, "consume", "slow", &read)), "klog's consumer");

    let line = format!(
        "--topic java --num-records 1000 --record-size 10000 --throughput -1 \
         --reporting-interval 1000 --producer-props bootstrap.servers={address} client.id=slow"
    );
    let arguments: Vec<&str> = line.split_whitespace().collect();
    let printed = kafka_tool("org.apache.kafka.tools.ProducerPerformance", &arguments, b"").ok();
    let rate = |line: &str| -> Option<f64> {
        line.split(", ").nth(1)?.split_once(" records/sec")?.0.parse().ok()
    };
    // The first seconds go to the start of Java's client, and the last line is about them all.
    let rates: Vec<f64> = printed.lines().filter_map(rate).collect();
    let steady = &rates[2..rates.len() - 1];
    assert_limited(steady.iter().sum::<f64>() * 1e4 / steady.len() as f64, "Java's producer");

    let arguments =
        ["--bootstrap-server", address, "--topic", "java", "--messages", "1000", "--hide-header"];
    let printed = kafka_tool("org.apache.kafka.tools.ConsumerPerformance", &arguments, b"").ok();
    let values: Vec<&str> = printed.lines().last().unwrap_or_default().split(", ").collect();
    let fetched: f64 = values[values.len() - 2].parse().expect("fetch.MB.sec");
    assert_limited(fetched * 1_048_576.0, "Java's consumer");
}

#[test]
fn clients_of_a_user_share_the_limit_and_others_are_not_slowed() {
    let broker = Guarded::start("quota.window.num=1\n");
    set(&broker.open, "--entity-type users --entity-name alice", "producer_byte_rate=1000000");
    let login = |user: &str| {
        let user = format!("sasl.username={user}");
        let password = format!("sasl.password={PASSWORD}");
        let common = ["security.protocol=SASL_PLAINTEXT", "sasl.mechanism=PLAIN", &user, &password];
        let properties = common.iter().flat_map(|it| ["-X".to_owned(), (*it).to_owned()]);
        let mut words: Vec<String> = LOAD.iter().map(|word| (*word).to_owned()).collect();
        words.extend(properties);
        words
    };
    let start = |user: &str, topic: &str| {
        let words = login(user);
        perf_test(
            &broker.address,
            "produce",
            topic,
            &words.iter().map(String::as_str).collect::<Vec<_>>(),
        )
    };
    let (one, two, other) = (start("alice", "one"), start("alice", "two"), start("Zoë", "other"));
    assert_speed!(rate(other) > 1.5 * LIMIT, "a user without quotas is slowed");
    let both = [rate(one), rate(two)];
    // Each transfers half of what one client could.
    assert!(both.iter().all(|rate| *rate < 0.8 * LIMIT), "{both:?}");
}

/// The pauses in ms that a broker asks for, and how long it really serves no request.
fn pauses(broker: &Broker) -> (Vec<i32>, Duration) {
    set(broker.address(), "--entity-type users --entity-default", "producer_byte_rate=100000");
    let mut client = Raw::connect(broker.address());
    client.make_topic("t");
    let request = produce_request("t", 1, &batch(&[&[b'x'; 400_000]]));
    let pauses = (0..3).map(|_| client.call(PRODUCE, &request).throttle_time_ms).collect();
    let start = Instant::now();
    client.call(3, &ApiVersionsRequest::default());
    (pauses, start.elapsed())
}

#[test]
fn producer_pauses_as_long_as_with_apache_kafka() {
    let assert_usual = |pauses: &[i32]| {
        // 1.2 MB at 0.1 MB/s take 12 s, of which 10 s are free.
        assert!(pauses[..2] == [0, 0] && (1000..=2010).contains(&pauses[2]), "{pauses:?}");
    };
    let (klog, served_after) = pauses(&Broker::klog(None, &[]));
    assert_usual(&klog);
    let pause = Duration::from_millis(klog[2].unsigned_abs().into());
    assert!(served_after + Duration::from_millis(50) >= pause, "{served_after:?}");
    if is_long() {
        assert_usual(&pauses(&Broker::kafka()).0);
    }
}

#[test]
fn request_time_is_limited() {
    let broker = Broker::with(&SHORT);
    set(broker.address(), "--entity-type users --entity-default", "request_percentage=0.5");
    let mut client = Raw::connect(broker.address());
    let (start, mut longest) = (Instant::now(), 0);
    while longest == 0 {
        assert!(start.elapsed() < DEADLINE, "the client never pauses");
        longest = client.call(9, &MetadataRequest::default()).throttle_time_ms;
    }
    assert!((1..=1000).contains(&longest), "at most one window: {longest}");
    let start = Instant::now();
    client.call(9, &MetadataRequest::default());
    let pause = Duration::from_millis(longest.unsigned_abs().into());
    assert!(start.elapsed() + Duration::from_millis(50) >= pause, "the next request waits");
}

fn create(address: &str, version: i16, name: &str, partitions: i32) -> CreateTopicsResponse {
    let topic = CreatableTopic {
        name: name.into(),
        num_partitions: partitions,
        replication_factor: -1,
        ..Default::default()
    };
    let request =
        CreateTopicsRequest { topics: vec![topic], timeout_ms: 20_000, ..Default::default() };
    Raw::connect(address).call(version, &request)
}

fn code(response: &CreateTopicsResponse) -> i16 {
    response.topics[0].error_code
}

#[test]
fn client_with_too_many_new_partitions_is_refused_for_a_while() {
    let broker = Broker::with(&SHORT);
    let address = broker.address();
    set(address, "--entity-type users --entity-default", "controller_mutation_rate=2");
    let topics = |arguments: &str| {
        let mut words = vec!["--bootstrap-server", address];
        words.extend(arguments.split_whitespace());
        kafka_tool("org.apache.kafka.tools.TopicCommand", &words, b"")
    };
    // 2 partitions are free, and 20 more take 10 s.
    topics("--create --topic first --partitions 22").ok();
    let refused = topics("--create --topic second --partitions 1");
    assert!(refused.code != 0 && refused.text.contains("quota"), "{refused:?}");
    let refused = create(address, 7, "second", 1);
    assert_eq!(code(&refused), THROTTLING_QUOTA_EXCEEDED);
    assert!((1..10_000).contains(&refused.throttle_time_ms), "{refused:?}");
    // Old clients do not know the error, and pause afterwards.
    let created = create(address, 5, "third", 1);
    assert!(code(&created) == 0 && created.throttle_time_ms > 0, "{created:?}");
    thread::sleep(Duration::from_millis(created.throttle_time_ms.unsigned_abs().into()));
    assert_eq!(code(&create(address, 7, "second", 1)), 0);
}

#[test]
fn every_broker_pauses_a_client_for_the_controller() {
    let cluster = LocalCluster::start(&["controller.quota.window.num=1"]);
    for (at, address) in cluster.addresses[1..].iter().enumerate() {
        let quota = "controller_mutation_rate=1";
        set(address, "--entity-type users --entity-default", quota);
        let name = format!("topic{at}");
        let is_created = || code(&create(address, 7, &name, 5)) == 0;
        within(DEADLINE)
            .every(Duration::from_millis(200))
            .until(&format!("{address} creates a topic"), is_created);
        let refused = create(address, 7, "other", 1);
        assert_eq!(code(&refused), THROTTLING_QUOTA_EXCEEDED, "{address}");
        assert!(refused.throttle_time_ms > 0, "{address}: {refused:?}");
    }
}

/// Connects, and waits for a first response.
fn greet(address: &str) -> Duration {
    let start = Instant::now();
    Raw::connect(address).call(3, &ApiVersionsRequest::default());
    start.elapsed()
}

#[test]
fn new_connections_wait_at_the_limit_for_all() {
    let broker = Broker::with(&[SHORT[0], ("max.connection.creation.rate", "5")]);
    let total: Duration = (0..20).map(|_| greet(broker.address())).sum();
    assert!(total > Duration::from_secs(2), "20 connections at 5 per second took {total:?}");
}

#[test]
fn address_with_too_many_new_connections_is_disconnected() {
    // With one window, Apache Kafka refuses the first connection.
    let broker = Broker::with(&[("quota.window.num", "2")]);
    set(
        broker.address(),
        "--entity-type ips --entity-name 127.0.0.9",
        "connection_creation_rate=2",
    );
    let connect = || {
        let mut client = Raw::connect_from(Ipv4Addr::new(127, 0, 0, 9), broker.address());
        client.send(3, &ApiVersionsRequest::default());
        client.try_receive::<ApiVersionsRequest>(3).is_some()
    };
    assert!(connect(), "the first connection is served");
    assert!((0..10).any(|_| !connect()), "ten more connections at once are served");
    assert_speed!(greet(broker.address()) < Duration::from_secs(5), "another address waits");
    // Each attempt counts, so they stay below the rate.
    within(DEADLINE).every(Duration::from_secs(1)).until("the address is served again", connect);
}

#[test]
fn live_change_of_a_quota_ends_the_pause() {
    // Apache Kafka keeps the pause.
    let broker = Broker::klog(None, &[]);
    let entity = "--entity-type users --entity-default";
    set(broker.address(), entity, "producer_byte_rate=1000");
    let mut client = Raw::connect(broker.address());
    client.make_topic("t");
    let request = produce_request("t", 1, &batch(&[&[b'x'; 400_000]]));
    let pause_ms = client.call(PRODUCE, &request).throttle_time_ms;
    assert!(pause_ms > 300_000, "{pause_ms}");
    client.send(3, &ApiVersionsRequest::default());
    let mut unset = checkout::klog();
    unset.args(["quotas", "unset", "--user-defaults", "-b", broker.address()]);
    run(&mut unset, b"", DEADLINE).output();
    client.receive::<ApiVersionsRequest>(3);
    assert_eq!(client.call(PRODUCE, &request).throttle_time_ms, 0);
}
