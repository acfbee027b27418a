//! `klog cluster` on clusters of klog and Apache Kafka. Kafka's own tools agree with it, and each sees the
//! changes of the other.

use std::time::Duration;

use serde_json::Value;

use crate::cluster::peer;
use harness::checkout;
use harness::cluster::kafka_cluster::{KafkaCluster, Program};
use harness::history::{Promise, assert_none, check};
use harness::loads::client_load::ClientLoad;
use harness::loads::load::{Target, read_all};
use harness::peers::kafka_tool;
use harness::process::{Finished, run};
use harness::wait::{ensure, until, within};

const DEADLINE: Duration = harness::wait::PATIENCE;
const PROPERTIES: [(&str, &str); 3] = [
    ("broker.session.timeout.ms", "3000"),
    ("broker.heartbeat.interval.ms", "500"),
    // Brokers that come back soon lead again.
    ("leader.imbalance.check.interval.seconds", "2"),
];

fn klog(cluster: &KafkaCluster, line: &str) -> Finished {
    let mut command = checkout::klog();
    command.args(line.split_whitespace()).env("KLOG_BOOTSTRAP_SERVERS", cluster.bootstrap());
    run(&mut command, b"", DEADLINE)
}

fn parsed(text: &str) -> Vec<Value> {
    text.lines().map(|line| serde_json::from_str(line).expect("a line is JSON")).collect()
}

/// The JSON lines of a command that succeeds.
fn json(cluster: &KafkaCluster, line: &str) -> Vec<Value> {
    parsed(&klog(cluster, &format!("{line} --format json")).text())
}

/// Repeats `klog cluster` until it succeeds or fails as `healthy` says. Returns its JSON lines, and its
/// message.
fn until_status(cluster: &KafkaCluster, healthy: bool) -> (Vec<Value>, String) {
    within(DEADLINE).every(Duration::from_millis(200)).until(
        &format!("the cluster's health is {healthy}"),
        || {
            let shown = klog(cluster, "cluster --format json");
            ensure(shown.ok == healthy, shown.stderr.clone())
                .map(|()| (parsed(&String::from_utf8_lossy(&shown.stdout)), shown.stderr))
        },
    )
}

fn of_kind<'a>(lines: &'a [Value], kind: &str) -> Vec<&'a Value> {
    lines.iter().filter(|line| line["kind"] == kind).collect()
}

fn node(lines: &[Value], id: i32) -> &Value {
    lines.iter().find(|line| line["node"] == id).unwrap_or_else(|| panic!("{id}: {lines:?}"))
}

/// The replicas of each partition of a topic.
fn replicas(cluster: &KafkaCluster, topic: &str) -> Vec<Vec<i64>> {
    replicas_in(&json(cluster, &format!("topics describe {topic}")))
}

/// The replicas after a move. Each broker learns of them by itself, so one may lag.
fn agreed_replicas(cluster: &KafkaCluster, topic: &str) -> Vec<Vec<i64>> {
    let seen_by =
        |broker: &str| replicas_in(&json(cluster, &format!("topics describe {topic} -b {broker}")));
    until("all brokers report the same replicas", || {
        let mut seen = Vec::from_iter(cluster.bootstrap().split(',').map(seen_by));
        seen.dedup();
        if seen.len() == 1 { Ok(seen.remove(0)) } else { Err(seen) }
    })
}

fn replicas_in(described: &[Value]) -> Vec<Vec<i64>> {
    let ids = |line: &Value| {
        let ids = line["replicas"].as_array().expect("a list").iter();
        ids.map(|id| id.as_i64().expect("an id")).collect()
    };
    described.iter().map(ids).collect()
}

fn stopped_broker_is_reported(controller: Program) {
    let programs = [Program::Klog, peer(), Program::Klog];
    let mut cluster = KafkaCluster::with(&[controller], &programs, &PROPERTIES);
    klog(&cluster, "topics create t -p 6 -r 2").text();
    let (lines, _) = until_status(&cluster, true);
    assert_eq!(of_kind(&lines, "cluster")[0]["controller"], 101, "{lines:?}");
    assert_eq!(of_kind(&lines, "node").len(), 4);
    for (at, broker) in cluster.brokers.iter().enumerate() {
        let shown = node(&lines, broker.id);
        assert_eq!((&shown["state"], &shown["role"]), (&"online".into(), &"broker".into()));
        assert_eq!(shown["address"], broker.address);
        assert_eq!(shown["version"].is_null(), programs[at] == Program::Kafka, "{shown}");
        assert_eq!(shown["leads"], 2, "{shown}");
    }
    assert_eq!(node(&lines, 101)["role"], "controller");

    cluster.brokers[2].kill();
    // First the broker does not answer. Then the controller notices.
    let (lines, message) = until("the broker is fenced", || {
        let (lines, message) = until_status(&cluster, false);
        if node(&lines, 3)["state"] == "fenced" { Ok((lines, message)) } else { Err(message) }
    });
    assert!(message.contains("node 3 is fenced"), "{message}");
    let lacking = of_kind(&lines, "partition");
    assert_eq!(of_kind(&lines, "cluster")[0]["under_replicated"], lacking.len());
    let has_replica = |one: &&Vec<i64>| one.contains(&3);
    assert_eq!(lacking.len(), replicas(&cluster, "t").iter().filter(has_replica).count());
    cluster.brokers[2].start();
    until_status(&cluster, true);
}

#[test]
#[ignore = "campaign kafka"]
fn stopped_broker_is_reported_under_kafkas_controller() {
    stopped_broker_is_reported(Program::Kafka);
}

#[test]
fn stopped_broker_is_reported_under_klogs_controller() {
    stopped_broker_is_reported(Program::Klog);
}

/// While a producer writes, a topic spreads to a new broker, and then leaves another one.
fn replicas_move(controller: Program) {
    let programs = [Program::Klog, peer(), Program::Klog];
    let cluster = KafkaCluster::with(&[controller], &programs, &PROPERTIES);
    klog(&cluster, "topics create t -p 6 -r 1").text();
    klog(&cluster, "cluster move t --to 1").text();
    assert_eq!(agreed_replicas(&cluster, "t"), vec![vec![1]; 6]);
    let load = ClientLoad::start(&cluster.bootstrap(), "t", 6, None);

    let plan = json(&cluster, "cluster move t --spread --dry-run");
    assert_eq!((plan.len(), &plan[0]["dry_run"]), (4, &true.into()), "{plan:?}");
    assert_eq!(agreed_replicas(&cluster, "t"), vec![vec![1]; 6]);
    let moved = json(&cluster, "cluster move t --spread --throttle 100MB");
    assert_eq!(moved.len(), 4, "{moved:?}");
    let after = agreed_replicas(&cluster, "t");
    let count = |id: i64| after.iter().filter(|replicas| **replicas == [id]).count();
    assert_eq!([1, 2, 3].map(count), [2, 2, 2], "{after:?}");
    // The limit is gone.
    assert_eq!(json(&cluster, "topics configs t"), [] as [Value; 0]);
    let rates = json(&cluster, "cluster configs --node 2");
    let is_rate = |config: &Value| config["key"].to_string().contains("throttled.rate");
    assert!(!rates.iter().any(is_rate), "{rates:?}");

    json(&cluster, "cluster move t --to 2,3");
    assert_eq!(agreed_replicas(&cluster, "t"), vec![vec![2, 3]; 6]);
    json(&cluster, "cluster drain 3");
    let after = agreed_replicas(&cluster, "t");
    assert!(after.iter().all(|it| it.contains(&1) && it.contains(&2)), "{after:?}");
    assert_eq!(after.iter().filter(|it| it[0] == 1).count(), 3, "{after:?}");
    assert_eq!(node(&json(&cluster, "cluster"), 3)["size_bytes"], 0);
    let target = Target { topic: "t".into(), partitions: 6, configs: Vec::new(), codec: "none" };
    assert_none(&check(Promise::Once, &load.finish(), &read_all(&cluster.bootstrap(), &target)));
    until_status(&cluster, true);
}

#[test]
#[ignore = "campaign kafka"]
fn replicas_move_under_kafkas_controller() {
    replicas_move(Program::Kafka);
}

#[test]
fn replicas_move_under_klogs_controller() {
    replicas_move(Program::Klog);
}

#[test]
fn move_is_cancelled() {
    let cluster = KafkaCluster::with(&[peer()], &[peer(), Program::Klog], &PROPERTIES);
    klog(&cluster, "topics create t -p 1 -r 1").text();
    klog(&cluster, "cluster move t --to 1").text();
    let value = "x".repeat(1000) + "\n";
    let mut produce = checkout::klog();
    produce.args(["produce", "t"]).env("KLOG_BOOTSTRAP_SERVERS", cluster.bootstrap());
    run(&mut produce, value.repeat(20_000).as_bytes(), DEADLINE).output();

    // 20 MB at 10 kB per second.
    let mut slow = checkout::klog();
    slow.args(["cluster", "move", "t", "--to", "2", "--throttle", "10kB"]);
    let mut slow =
        slow.env("KLOG_BOOTSTRAP_SERVERS", cluster.bootstrap()).spawn().expect("it runs");
    let moving = || json(&cluster, "cluster")[0]["moving"] == 1;
    until("the move starts", moving);
    assert_eq!(json(&cluster, "cluster move t --cancel")[0]["change"], "cancel");
    assert!(!slow.wait().expect("it ends").success(), "it reports that the partition did not move");
    assert_eq!(replicas(&cluster, "t"), [[1]]);
    assert!(!moving());
    assert_eq!(json(&cluster, "topics configs t"), [] as [Value; 0]);
}

/// A controller leaves the quorum and comes back.
#[test]
fn voters_change() {
    let programs = [peer(); 3];
    let cluster = KafkaCluster::with(&programs, &[Program::Klog], &PROPERTIES);
    let roles = || {
        let readers = json(&cluster, "cluster quorum");
        let role = |id: i32| node(&readers, id)["role"].as_str().unwrap_or_default().to_owned();
        [101, 102, 103].map(role)
    };
    let leader = roles().iter().position(|role| role == "leader").expect("a leader");
    let other = [102, 103, 101][leader];
    json(&cluster, &format!("cluster quorum remove {other}"));
    assert_eq!(roles()[other as usize - 101], "observer");
    let tool = |action: &str| {
        let words = ["--bootstrap-server", &cluster.bootstrap(), "describe", action];
        kafka_tool("org.apache.kafka.tools.MetadataQuorumCommand", &words, b"").ok()
    };
    let voters =
        |text: &str| text.lines().find(|it| it.contains("CurrentVoters")).map(str::to_owned);
    let is_voter = || voters(&tool("--status")).is_some_and(|it| it.contains(&other.to_string()));
    assert!(!is_voter());
    // The controllers know the addresses of each other.
    json(&cluster, &format!("cluster quorum add {other}"));
    assert_eq!(roles()[other as usize - 101], "voter");
    assert!(is_voter());
}
