//! Brokers with two log directories each, in a cluster.

use std::fs;
use std::path::PathBuf;

use klog::base::TopicName;
use klog::client::{Admin, Client, NewTopic};

use crate::cluster::peer;
use harness::cluster::kafka_cluster::{KafkaCluster, KafkaNode, Program, TWO_DIRS};
use harness::cluster::loop_disk::LoopDisk;
use harness::cluster::node_disk::put_on;
use harness::history::{Promise, assert_none, check};
use harness::loads::client_load::ClientLoad;
use harness::loads::load::{Target, read_all};
use harness::peers::kafka_tool;
use harness::raw::Raw;
use harness::wait::until;

const REASSIGN: &str = "org.apache.kafka.tools.reassign.ReassignPartitionsCommand";
const CONFIGS: &str = "org.apache.kafka.tools.ConfigCommand";
const LOG_DIRS: &str = "org.apache.kafka.tools.LogDirsCommand";
const PROPERTIES: [(&str, &str); 4] = [
    ("broker.session.timeout.ms", "3000"),
    ("broker.heartbeat.interval.ms", "500"),
    // Brokers that come back soon lead again.
    ("leader.imbalance.check.interval.seconds", "2"),
    TWO_DIRS,
];
const DIRS: [&str; 2] = ["data", "more"];

/// Creates a topic whose partitions have these replicas.
fn create(cluster: &KafkaCluster, name: &str, partitions: i32, replicas: i16) {
    let topic = NewTopic {
        partitions: Some(partitions),
        replication_factor: Some(replicas),
        ..NewTopic::new(TopicName::new(name).expect("a valid name"))
    };
    let runtime = tokio::runtime::Runtime::new().expect("a runtime can be made");
    let created = runtime.block_on(async {
        let client = Client::connect_to(&cluster.bootstrap()).await.expect("a broker answers");
        Admin::new(&client).create_topics(&[topic], false).await.expect("the controller answers")
    });
    assert!(created.iter().all(|(_, created)| created.is_ok()), "{created:?}");
    cluster.until_in_sync(&[name], usize::try_from(replicas).expect("a count"));
}

/// The names of the node's log directories that have this folder.
fn dirs_with(node: &KafkaNode, folder: &str) -> Vec<&'static str> {
    DIRS.into_iter().filter(|dir| node.log_dir(dir).join(folder).is_dir()).collect()
}

/// Runs `kafka-reassign-partitions` until it reports that partition 0 has these replicas, in these
/// directories.
fn reassign(cluster: &KafkaCluster, topic: &str, replicas: &[i32], dirs: &[PathBuf]) {
    let json = serde_json::json!({ "version": 1, "partitions": [
        { "topic": topic, "partition": 0, "replicas": replicas, "log_dirs": dirs }
    ]});
    let file = tempfile::NamedTempFile::new().expect("a temporary file can be made");
    fs::write(file.path(), json.to_string()).expect("it can be written");
    let (bootstrap, path) = (cluster.bootstrap(), file.path().display().to_string());
    let tool = |action: &[&str]| {
        let common = ["--bootstrap-server", &bootstrap, "--reassignment-json-file", &path];
        kafka_tool(REASSIGN, &[&common, action].concat(), b"").ok()
    };
    tool(&["--execute"]);
    until("the reassignment is complete", || {
        let state = tool(&["--verify"]);
        println!("{state}");
        state.contains("complete") && !state.contains("progress")
    });
}

#[test]
fn reassignment_tool_moves_replicas_between_directories() {
    let mut cluster = KafkaCluster::with(&[peer()], &[Program::Klog, Program::Klog], &PROPERTIES);
    create(&cluster, "t", 1, 2);
    let load = ClientLoad::start(&cluster.bootstrap(), "t", 1, None);
    for _ in 0..2 {
        let [one, two] = [0, 1].map(|at| {
            let broker = &cluster.brokers[at];
            let other = if dirs_with(broker, "t-0") == ["data"] { "more" } else { "data" };
            (broker.log_dir(other), other)
        });
        reassign(&cluster, "t", &[1, 2], &[one.0, two.0]);
        for (at, other) in [one.1, two.1].into_iter().enumerate() {
            assert_eq!(dirs_with(&cluster.brokers[at], "t-0"), [other]);
        }
    }
    let wanted = dirs_with(&cluster.brokers[0], "t-0");
    cluster.brokers[0].kill();
    cluster.brokers[0].start();
    cluster.until_in_sync(&["t"], 2);
    assert_eq!(dirs_with(&cluster.brokers[0], "t-0"), wanted);
    let target = Target { topic: "t".into(), partitions: 1, configs: Vec::new(), codec: "none" };
    assert_none(&check(Promise::Once, &load.finish(), &read_all(&cluster.bootstrap(), &target)));

    // A replica that comes from another broker goes to the chosen directory at once.
    create(&cluster, "u", 1, 1);
    let from = dirs_with(&cluster.brokers[0], "u-0").len();
    let to = if from == 1 { 1 } else { 0 };
    for dir in DIRS {
        let (here, there) = (&cluster.brokers[to], &cluster.brokers[1 - to]);
        reassign(&cluster, "u", &[here.id], &[here.log_dir(dir)]);
        assert_eq!(dirs_with(here, "u-0"), [dir]);
        reassign(&cluster, "u", &[there.id], &["any".into()]);
    }
    let all =
        kafka_tool(LOG_DIRS, &["--bootstrap-server", &cluster.bootstrap(), "--describe"], b"");
    let all = all.ok();
    assert!(all.contains(r#""partition":"t-0""#) && !all.contains(r#""isFuture":true"#), "{all}");
}

#[test]
fn cordoned_broker_gets_no_new_replicas() {
    let cluster = KafkaCluster::with(&[peer()], &[Program::Klog, Program::Klog], &PROPERTIES);
    let broker = ["--entity-type", "brokers", "--entity-name", "1"];
    let cordon = ["--alter", "--add-config", "cordoned.log.dirs=*"];
    let bootstrap = cluster.bootstrap();
    let words = [&["--bootstrap-server", &bootstrap][..], &broker, &cordon].concat();
    kafka_tool(CONFIGS, &words, b"").ok();
    let mut number = 0;
    // The controller learns of it with the next heartbeat.
    until("new partitions avoid the broker", || {
        number += 1;
        create(&cluster, &format!("t{number}"), 4, 1);
        let folders = (0..4).map(|partition| format!("t{number}-{partition}"));
        folders.into_iter().all(|folder| dirs_with(&cluster.brokers[0], &folder).is_empty())
    });
}

/// A disk under the second directory of a klog broker fails. Only that directory's replicas leave,
/// and they return once it is repaired.
#[test]
fn failed_directory_loses_only_its_leaders() {
    let Some(disk) = LoopDisk::new() else { return };
    let programs = [Program::Klog, Program::Klog, peer()];
    let mut cluster = KafkaCluster::with(&[peer()], &programs, &PROPERTIES);
    put_on(&disk, &mut cluster.brokers[0], "more");

    create(&cluster, "t", 12, 3);
    let load = ClientLoad::start(&cluster.bootstrap(), "t", 12, None);
    let folders: Vec<String> = (0..12).map(|partition| format!("t-{partition}")).collect();
    let places = |cluster: &KafkaCluster| -> Vec<Vec<&str>> {
        folders.iter().map(|folder| dirs_with(&cluster.brokers[0], folder)).collect()
    };
    let before = places(&cluster);
    let lost: Vec<i32> =
        (0..).zip(&before).filter(|(_, dirs)| **dirs == ["more"]).map(|(at, _)| at).collect();
    assert!((1..12).contains(&lost.len()), "{before:?}");
    let mut other = Raw::connect(&cluster.brokers[2].address);
    disk.cut();

    until("the replicas in the failed directory leave, and only their leaders move", || {
        other.describe("t").partitions.iter().all(|partition| {
            let is_lost = lost.contains(&partition.partition_index);
            let (leader, preferred) = (partition.leader_id, partition.replica_nodes[0]);
            let leads = if is_lost { leader > 1 } else { leader == preferred };
            leads && partition.isr_nodes.contains(&1) != is_lost
        })
    });

    // Without its disk, a start creates none of the replicas elsewhere.
    cluster.brokers[0].kill();
    cluster.brokers[0].start();
    cluster.until_unfenced();
    until("the other replicas return", || {
        other.describe("t").partitions.iter().all(|partition| {
            partition.isr_nodes.contains(&1) != lost.contains(&partition.partition_index)
        })
    });
    let kept = |at: &i32| dirs_with(&cluster.brokers[0], &folders[*at as usize]);
    assert!(lost.iter().all(|at| !kept(at).contains(&"data")), "{:?}", places(&cluster));

    cluster.brokers[0].stop();
    disk.power_on();
    cluster.brokers[0].start();
    cluster.until_in_sync(&["t"], 3);
    assert_eq!(places(&cluster), before);
    let target = Target { topic: "t".into(), partitions: 12, configs: Vec::new(), codec: "none" };
    assert_none(&check(Promise::Once, &load.finish(), &read_all(&cluster.bootstrap(), &target)));
}
