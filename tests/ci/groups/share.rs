//! Share groups with the clients and tools of other projects, and beside Apache Kafka.

use std::process::Command;

use klog::share::ShareKey;

use super::classic::{tool, write};
use harness::broker::Broker;
use harness::checkout;
use harness::cluster::kafka_cluster::{KafkaCluster, Program};
use harness::nodes::{Nodes, numbers};
use harness::peers::{fetched, kafka_tool, python};
use harness::process::run;
use harness::raw::Raw;
use harness::wait::{PATIENCE, until};

/// One partition of state, and members that ask often.
pub const QUICK: [(&str, &str); 7] = [
    ("share.coordinator.state.topic.num.partitions", "1"),
    ("share.coordinator.state.topic.replication.factor", "1"),
    ("share.coordinator.state.topic.min.isr", "1"),
    ("offsets.topic.num.partitions", "1"),
    ("group.share.heartbeat.interval.ms", "200"),
    ("group.share.min.heartbeat.interval.ms", "200"),
    ("group.share.assignment.interval.ms", "0"),
];

pub fn klog(address: &str, line: &str) -> String {
    run(checkout::klog().args(line.split(' ')).args(["-b", address]), b"", PATIENCE).text()
}

fn until_lag(address: &str, lag: usize) {
    let has_lag =
        || klog(address, "groups list --lag --format json").contains(&format!("\"lag\":{lag}}}"));
    until("the group has its lag", || has_lag().then_some(()));
}

#[test]
fn clients_of_java_librdkafka_and_go_take_turns() {
    const GROUPS: &str = "org.apache.kafka.tools.consumer.group.ShareGroupCommand";
    let broker = Broker::with(&QUICK);
    let address = broker.address();
    klog(address, "groups configs g -c share.auto.offset.reset=earliest");
    write(&broker, "t", 0..10);
    let console = "org.apache.kafka.tools.consumer.ConsoleShareConsumer";
    let printed = tool(&broker, console, "--topic t --group g --max-messages 10").ok();
    assert!(printed.contains(&numbers(0..10)), "{printed}");
    write(&broker, "t", 10..20);
    assert_eq!(
        run(python("share.py").args([address, "g", "t", "10"]), b"", PATIENCE).text(),
        numbers(10..20)
    );
    write(&broker, "t", 20..30);
    let mut go = Command::new(fetched("golang"));
    assert_eq!(
        run(go.args(["franz-go", "share", address, "g", "t", "10"]), b"", PATIENCE).text(),
        numbers(20..30)
    );
    until_lag(address, 0);

    assert!(tool(&broker, GROUPS, "--describe --group g --state").ok().contains("Empty"));
    tool(&broker, GROUPS, "--reset-offsets --group g --topic t --to-earliest --execute").ok();
    let described = tool(&broker, GROUPS, "--describe --group g").ok();
    assert!(described.trim_end().ends_with("30"), "{described}");
    tool(&broker, GROUPS, "--delete-offsets --group g --topic t").ok();
    tool(&broker, GROUPS, "--delete --group g").ok();
    assert_eq!(tool(&broker, GROUPS, "--list").ok().trim(), "");
}

#[test]
#[ignore = "campaign kafka"]
fn queue_moves_from_kafka_to_klog_and_back() {
    let mut broker = Broker::kafka_with(&QUICK);
    write(&broker, "t", 0..9);
    for first in [0, 3, 6] {
        let taken = klog(broker.address(), "consume t -g g --share -n 3");
        assert_eq!(taken, numbers(first..first + 3), "klog: {}", broker.is_klog());
        if first < 6 {
            broker.stop();
            broker.hand_over();
        }
    }
}

/// Broker 1 is Kafka's, and 2 is klog's.
#[test]
fn each_role_runs_on_kafka_in_turn() {
    let settings = [
        &QUICK[1..3],
        &QUICK[4..],
        &[
            ("share.coordinator.state.topic.num.partitions", "3"),
            ("offsets.topic.num.partitions", "2"),
        ],
    ]
    .concat();
    let cluster = KafkaCluster::with(&[Program::Klog], &[Program::Kafka, Program::Klog], &settings);
    let address = cluster.bootstrap();
    let create_on = |topic: &str, at: usize, more: &str| {
        let id = cluster.brokers[at].id;
        let words = format!(
            "--bootstrap-server {address} --create --topic {topic} --replica-assignment {id}{more}"
        );
        kafka_tool("org.apache.kafka.tools.TopicCommand", &Vec::from_iter(words.split(' ')), b"")
            .ok();
    };
    let ids = [0, 1].map(|at| {
        let topic = format!("on-{at}");
        create_on(&topic, at, "");
        let mut produce = checkout::klog();
        run(produce.args(["produce", &topic, "-b", &address]), numbers(0..6).as_bytes(), PATIENCE)
            .text();
        Raw::connect(&cluster.brokers[at].address).describe(&topic).topic_id
    });
    create_on("dlq.all", 0, " --config errors.deadletterqueue.group.enable=true");
    // The brokers of the partition, of the group, and of its state.
    for roles in [[0, 1, 1], [1, 0, 1], [1, 1, 0]] {
        let has_roles = |group: &String| {
            let key =
                ShareKey { group: group.as_str().into(), topic_id: ids[roles[0]], partition: 0 };
            let find = |key: &str, kind| {
                until("a broker coordinates", || cluster.coordinator(1, key, kind))
            };
            [find(group, 0), find(&key.to_string(), 2)] == roles[1..]
        };
        let names = (0..200).map(|number| format!("group-{}{}-{number}", roles[1], roles[2]));
        let group = names.into_iter().find(has_roles).expect("a name for these roles");
        klog(
            &address,
            &format!("groups configs {group} -c errors.deadletterqueue.topic.name=dlq.all"),
        );
        let consume = format!("consume on-{} -g {group} --share", roles[0]);
        assert_eq!(klog(&address, &format!("{consume} -n 2")), numbers(0..2), "{roles:?}");
        klog(&address, &format!("{consume} -n 1 --exec false"));
        assert_eq!(klog(&address, &format!("{consume} -e")), numbers(3..6), "{roles:?}");
        klog(&address, &format!("consume dlq.all -n 1 --header-regex __dlq.errors.group={group}"));
        klog(&address, &format!("groups delete {group} --yes"));
    }
}

#[test]
fn queue_gets_the_new_records_of_a_shortened_log() {
    let mut nodes = Nodes::fully_replicated("the coordinators must stay off node 4");
    let take = |nodes: &Nodes| nodes.klog("consume t -g g --share -e").text();
    // The topics of the coordinators stay on the first three nodes.
    assert_eq!(take(&nodes), numbers(0..100));
    nodes.start_peer(4);
    nodes.until_listening(4);
    nodes.klog("cluster move t --to 3,4").text();
    nodes.klog("topics alter t -c min.insync.replicas=1").text();
    nodes.stop(4);
    nodes.write(5);
    assert_eq!(take(&nodes), numbers(100..105));
    nodes.stop(3);
    nodes.start_peer(4);
    nodes.until_listening(4);
    until("the shorter replica leads", || {
        nodes.klog("cluster elect --unclean --yes");
        (nodes.partition()["leader"] == 4).then_some(())
    });
    nodes.write(3);
    assert_eq!(take(&nodes), numbers(105..108));
}
