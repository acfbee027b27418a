//! klog takes clusters over whose metadata is in ZooKeeper.

use std::fs;
use std::time::{Duration, Instant};

use rdkafka::consumer::{BaseConsumer, CommitMode, Consumer};
use rdkafka::producer::DefaultProducerContext;
use rdkafka::producer::{BaseRecord, Producer, ThreadedProducer};
use rdkafka::{Offset, TopicPartitionList};
use tempfile::TempDir;

use crate::takeover::zookeeper_cluster::{ZooKeeper, ZooKeeperCluster};
use harness::broker::Broker;
use harness::checkout;
use harness::clients::librdkafka::{self, config, read_to_end};
use harness::cluster::kafka_cluster::{KafkaCluster, Program};
use harness::peers::java_of;
use harness::process::run;
use harness::records::{Record, one_of_each};
use harness::seed::is_long;
use harness::wait::{until, within};

const WAIT: Duration = Duration::from_secs(30);
const AUTHORIZER: &str = "authorizer.class.name=kafka.security.authorizer.AclAuthorizer\n\
                          super.users=User:ANONYMOUS\n";

fn klog(address: &str, arguments: &str) -> String {
    let mut command = checkout::klog();
    command.args(arguments.split(' ')).args(["-b", address]);
    run(&mut command, b"", WAIT).text()
}

fn offsets(offset: i64) -> TopicPartitionList {
    let mut offsets = TopicPartitionList::new();
    offsets.add_partition_offset("events", 0, Offset::Offset(offset)).expect("an offset");
    offsets
}

fn group(address: &str) -> BaseConsumer {
    config(address).set("group.id", "billing").create().expect("a consumer")
}

/// Writes a transaction that is committed and one that is aborted.
fn transact(address: &str) {
    let producer: ThreadedProducer<DefaultProducerContext> =
        config(address).set("transactional.id", "orders").create().expect("a producer");
    producer.init_transactions(WAIT).expect("the coordinator answers");
    for (value, commits) in [("committed", true), ("aborted", false)] {
        producer.begin_transaction().expect("none is open");
        let record = BaseRecord::<(), str>::to("events").partition(0).payload(value);
        producer.send(record).map_err(|(error, _)| error).expect("can be sent");
        producer.flush(WAIT).expect("the record arrives");
        match commits {
            true => producer.commit_transaction(WAIT).expect("the transaction is committed"),
            false => producer.abort_transaction(WAIT).expect("the transaction is aborted"),
        }
    }
}

/// The settings of operators, as klog's commands show it.
fn settings(address: &str) -> Vec<String> {
    let shown = [
        "topics configs events --format json",
        "topics configs prices --format json",
        "acls list --format json",
        "quotas list --format json",
        "users list --format json",
        "groups export billing",
    ];
    shown.iter().map(|command| klog(address, command)).collect()
}

/// Fills a cluster with what a takeover must keep.
fn fill(address: &str, replicas: usize) {
    for command in [
        format!("topics create events -p 3 -r {replicas} --config retention.ms=-1"),
        format!("topics create prices -p 2 -r {replicas} --config cleanup.policy=compact"),
        "acls create --allow User:alice --do read --on topic:events --on group:bill*".into(),
        "quotas set producer_byte_rate=1048576 --user alice".into(),
    ] {
        klog(address, &command);
    }
    librdkafka::produce(address, "events", "zstd", &one_of_each(0));
    let price = |value: &[u8]| Record::new(Some(b"tea"), Some(value));
    librdkafka::produce(address, "prices", "none", &[price(b"3"), price(b"4")]);
    transact(address);
    let group = group(address);
    within(WAIT).until("the group commits", || group.commit(&offsets(3), CommitMode::Sync));
}

fn records(address: &str) -> [Vec<Record>; 2] {
    [read_to_end(address, "events", 3), read_to_end(address, "prices", 2)]
}

#[test]
fn broker_with_zookeeper_is_taken_over_with_its_own_file() {
    let mut cluster = ZooKeeperCluster::start("3.9.2", 1, AUTHORIZER);
    let address = cluster.bootstrap();
    fill(&address, 1);
    let (settings_before, records_before) = (settings(&address), records(&address));
    let said = cluster.nodes[0].serve_with("--check").text();
    assert!(said.contains("takes over the cluster") && said.contains("1 quotas"), "{said}");
    assert!(said.contains("its brokers still run: stop 1001 first"), "{said}");
    let refused = cluster.nodes[0].serve_with("--set=listeners=PLAINTEXT://127.0.0.1:0");
    assert!(refused.stderr.contains("the old cluster still runs"), "{}", refused.stderr);
    cluster.stop();
    cluster.nodes[0].start_klog(&[]);
    assert_eq!(settings(&address), settings_before);
    assert_eq!(records(&address), records_before);
    cluster.nodes[0].stop();

    // The way back.
    let data = cluster.nodes[0].data.clone();
    let file = data.join("meta.properties");
    fs::rename(data.join("meta.properties.zookeeper"), &file).expect("klog kept the old file");
    cluster.start_kafka();
    assert_eq!(records(&address), records_before);
    klog(&address, "topics create late -p 1 -r 1");
    cluster.stop();

    cluster.nodes[0].start_klog(&[]);
    assert!(klog(&address, "topics list").contains("late"));
    cluster.zookeeper.stop();
    transact(&address);
    let committed = group(&address).committed_offsets(offsets(0), WAIT).expect("answered");
    assert_eq!(committed, offsets(3));
    cluster.nodes[0].stop();
    cluster.nodes[0].start_klog(&[]);
    assert_eq!(records(&address)[0].len(), records_before[0].len() + 1);
}

/// The first node becomes the controller, and the others join it with their directories.
#[test]
#[ignore = "campaign kafka"]
fn brokers_with_zookeeper_become_a_cluster_of_klog() {
    match is_long() {
        true => ["2.8.2", "3.9.2"].into_iter().for_each(|version| take_over(version, 3)),
        false => take_over("3.9.2", 2),
    }
}

fn take_over(version: &'static str, brokers: usize) {
    let mut cluster = ZooKeeperCluster::start(version, brokers, AUTHORIZER);
    let address = cluster.bootstrap();
    fill(&address, brokers);
    let (settings_before, records_before) = (settings(&address), records(&address));
    cluster.stop();

    let stopped = Instant::now();
    let first = cluster.nodes[0].address.clone();
    for node in &mut cluster.nodes {
        let listeners =
            format!("listeners=PLAINTEXT://{},CONTROLLER://{}", node.address, node.controllers);
        let mut options =
            vec!["--set", &listeners, "--set", "controller.listener.names=CONTROLLER"];
        if node.address != first {
            options.extend(["--join", &first]);
        }
        node.start_klog(&options);
    }
    librdkafka::produce(&address, "events", "none", &one_of_each(0)[..1]);
    println!("from the stop to the first acknowledged record: {:?}", stopped.elapsed());
    assert_eq!(settings(&address), settings_before);
    assert_eq!(records(&address)[1], records_before[1]);
    assert_eq!(records(&address)[0].len(), records_before[0].len() + 1);
}

/// The JSON in a znode, as the shell of Kafka 3.9 prints it.
fn znode(zookeeper: &ZooKeeper, path: &str) -> Option<serde_json::Value> {
    let mut shell = java_of("3.9.2");
    shell.arg("org.apache.zookeeper.ZooKeeperMainWithTlsSupportForKafka");
    shell.args(["-server", &zookeeper.address, "get", &format!("/kafka{path}")]);
    let printed = run(&mut shell, b"", WAIT).stdout;
    let printed = String::from_utf8_lossy(&printed).into_owned();
    printed.lines().find_map(|line| {
        serde_json::from_str(line).ok().filter(|it: &serde_json::Value| it.is_object())
    })
}

#[test]
#[ignore = "campaign kafka"]
fn tools_of_kafka_3_see_klog_in_zookeeper() {
    let home = TempDir::new().expect("a temporary folder can be made");
    let mut zookeeper = ZooKeeper::start(home.path());
    let connect = format!("{}/kafka", zookeeper.address);
    let settings = [
        ("zookeeper.connect", &*connect),
        ("klog.zookeeper.projection", "true"),
        ("broker.session.timeout.ms", "2000"),
        ("broker.heartbeat.interval.ms", "500"),
    ];
    let mut cluster = KafkaCluster::with(&[Program::Klog], &[Program::Klog; 2], &settings);
    klog(&cluster.bootstrap(), "topics create events -p 1 -r 2 --config retention.ms=-1");

    let state = "/brokers/topics/events/partitions/0/state";
    let first = until("the partition is in ZooKeeper", || znode(&zookeeper, state));
    assert_eq!(first["isr"].as_array().map(Vec::len), Some(2), "{first}");
    let controller = znode(&zookeeper, "/controller").expect("it is there");
    assert_eq!(controller["brokerid"], cluster.controllers[0].id);
    let topic = znode(&zookeeper, "/brokers/topics/events").expect("it is there");
    assert_eq!(topic["partitions"]["0"].as_array().map(Vec::len), Some(2), "{topic}");
    let configs = znode(&zookeeper, "/config/topics/events").expect("it is there");
    assert_eq!(configs["config"]["retention.ms"], "-1");
    for broker in &cluster.brokers {
        let shown = znode(&zookeeper, &format!("/brokers/ids/{}", broker.id)).expect("it is there");
        assert!(shown["endpoints"].to_string().contains(&broker.address), "{shown}");
    }

    let stranger = Broker::klog(None, &settings[..2]);
    stranger.log_lines("the znodes belong to the cluster");
    assert_eq!(znode(&zookeeper, "/controller"), Some(controller));
    drop(stranger);

    zookeeper.stop();
    klog(&cluster.bootstrap(), "topics create late -p 1 -r 2");
    zookeeper.restart();
    until("ZooKeeper has what it missed", || znode(&zookeeper, "/brokers/topics/late"));

    let leader = cluster.brokers.iter().position(|it| first["leader"] == it.id).expect("a broker");
    cluster.brokers[leader].kill();
    let other = cluster.brokers[1 - leader].id;
    until("the other broker leads in ZooKeeper", || {
        znode(&zookeeper, state).filter(|state| state["leader"] == other)
    });
    let dead = format!("/brokers/ids/{}", cluster.brokers[leader].id);
    until("ZooKeeper has forgotten the broker", || {
        znode(&zookeeper, &dead).is_none().then_some(())
    });
    klog(&cluster.brokers[1 - leader].address.clone(), "topics delete events --yes");
    until("the topic is gone", || znode(&zookeeper, state).is_none().then_some(()));
}
