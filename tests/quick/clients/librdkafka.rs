//! librdkafka, through `tests/peers/python/confluent.py`.

use std::process::Command;

use harness::broker::Broker;
use harness::history::{Promise, RecordLocation, assert_none, check};
use harness::local_cluster::LocalCluster;
use harness::node_process::NodeProcess;
use harness::ports::free_address;
use harness::process::{Running, run};
use harness::service_user::run_nodes_as_root;
use harness::wait::{PATIENCE, until};
use harness::{certificates, checkout, peers};

const TOPIC: &str = "t";
const PARTITIONS: i32 = 4;

fn client(verb: &str, bootstrap: &str, properties: &[&str]) -> Command {
    let mut command = peers::python("confluent.py");
    command.args([verb, TOPIC, &format!("bootstrap.servers={bootstrap}")]).args(properties);
    command
}

/// The records in a client's output.
fn records(output: &str) -> Vec<RecordLocation> {
    let record = |line: &str| {
        let mut words = line.split(' ');
        let number = words.next()?.parse().ok()?;
        let (partition, offset) = (words.next()?.parse().ok()?, words.next()?.parse().ok()?);
        Some(RecordLocation { number, partition, offset })
    };
    output.lines().filter_map(record).collect()
}

fn numbers(records: &[RecordLocation]) -> Vec<u64> {
    let mut numbers: Vec<u64> = records.iter().map(|record| record.number).collect();
    numbers.sort_unstable();
    numbers
}

fn consume(bootstrap: &str, properties: &[&str]) -> Vec<RecordLocation> {
    records(&run(&mut client("consume", bootstrap, properties), b"", PATIENCE).text())
}

/// An idempotent producer that runs until it is stopped.
struct PythonLoad(Running);

impl PythonLoad {
    fn start(bootstrap: &str, properties: &[&str]) -> PythonLoad {
        let load = PythonLoad(Running::start(&mut client("produce", bootstrap, properties), b""));
        load.wait_for_progress();
        load
    }

    /// Waits for more acknowledgements than the producer has records in flight.
    fn wait_for_progress(&self) {
        self.0.wait_for_lines(self.0.lines().len() + 200, PATIENCE);
    }

    fn finish(self) -> Vec<RecordLocation> {
        records(&self.0.stop(PATIENCE).text())
    }
}

fn broker_with_topic(settings: &[(&str, &str)]) -> Broker {
    let broker = Broker::with(settings);
    broker.create_topic(TOPIC, PARTITIONS, &[]);
    broker
}

#[test]
fn records_are_read_where_they_were_acknowledged() {
    let broker = broker_with_topic(&[]);
    let acked = PythonLoad::start(broker.address(), &["compression.type=zstd"]).finish();
    let found = consume(broker.address(), &["check.crcs=true"]);
    assert_none(&check(Promise::Once, &acked, &found));
    assert_eq!(numbers(&found), numbers(&acked));
    broker.assert_no_warnings();
}

#[test]
fn killed_broker_neither_loses_nor_repeats_a_record() {
    let mut broker = broker_with_topic(&[]);
    let load = PythonLoad::start(broker.address(), &[]);
    for _ in 0..2 {
        broker.kill();
        broker.restart();
        load.wait_for_progress();
    }
    let acked = load.finish();
    assert_none(&check(Promise::Once, &acked, &consume(broker.address(), &[])));
}

#[test]
fn cluster_keeps_every_record_when_a_leader_dies() {
    let cluster = LocalCluster::start(&[]);
    let bootstrap = cluster.bootstrap();
    let mut create = checkout::klog();
    create.args(["topics", "create", TOPIC, "-p", "3", "-r", "3", "-b", &bootstrap]);
    run(&mut create, b"", PATIENCE).output();
    let load = PythonLoad::start(&bootstrap, &[]);
    let leader = cluster.leader_in_sync(TOPIC);
    cluster.kill(leader);
    load.wait_for_progress();
    until("another node leads", || (cluster.leader_in_sync(TOPIC) != leader).then_some(()));
    let acked = load.finish();
    assert_none(&check(Promise::Once, &acked, &consume(&bootstrap, &[])));
}

#[test]
fn members_of_a_classic_group_share_and_resume() {
    members_share_and_resume(&["group.protocol=classic", "heartbeat.interval.ms=100"]);
}

#[test]
fn members_of_a_consumer_group_share_and_resume() {
    members_share_and_resume(&["group.protocol=consumer"]);
}

fn members_share_and_resume(properties: &[&str]) {
    let broker = broker_with_topic(&[
        ("group.initial.rebalance.delay.ms", "0"),
        ("group.consumer.min.heartbeat.interval.ms", "100"),
        ("group.consumer.heartbeat.interval.ms", "100"),
    ]);
    let properties = [properties, &["group.id=g"]].concat();
    let member = || Running::start(&mut client("member", broker.address(), &properties), b"");
    let read_by = |members: &[Running], count: usize| {
        until("the group reads every record", || {
            let lines: Vec<String> = members.iter().flat_map(Running::lines).collect();
            Some(records(&lines.join("\n"))).filter(|read| read.len() >= count)
        })
    };
    let members = [member(), member()];
    let has_half = |member: &Running| {
        member.lines().last().is_some_and(|line| line.split(' ').skip(1).count() == 2)
    };
    until("each member has two partitions", || members.iter().all(has_half).then_some(()));
    let acked = PythonLoad::start(broker.address(), &[]).finish();
    assert_eq!(numbers(&read_by(&members, acked.len())), numbers(&acked));
    for member in members {
        assert!(!records(&member.stop(PATIENCE).text()).is_empty(), "a member has read nothing");
    }
    let later = PythonLoad::start(broker.address(), &[]).finish();
    let read = read_by(&[member()], later.len());
    assert_none(&check(Promise::Once, &later, &read));
}

#[test]
fn only_committed_transactions_are_read() {
    let broker = broker_with_topic(&[]);
    let script = b"commit 0 1 2 3\nabort 4 5 6 7\ncommit 8 9\n";
    run(&mut client("transact", broker.address(), &[]), script, PATIENCE).output();
    let read = |level| numbers(&consume(broker.address(), &[&format!("isolation.level={level}")]));
    assert_eq!(read("read_committed"), [0, 1, 2, 3, 8, 9]);
    assert_eq!(read("read_uncommitted"), Vec::from_iter(0..10));
}

#[test]
fn login_over_tls_needs_the_right_password() {
    run_nodes_as_root("`users create --offline` leaves a directory of root");
    let home = tempfile::tempdir().expect("a folder");
    let (folder, data, secured) = (home.path().display(), home.path().join("data"), free_address());
    certificates::make(home.path());
    let mut create = checkout::klog();
    create.args(["users", "create", "alice", "--offline", "--data-dir"]).arg(&data);
    run(&mut create, b"right", PATIENCE).output();
    let mut serve = checkout::klog();
    serve.args(["serve", "--data-dir"]).arg(&data);
    for setting in [
        &format!("listeners=SASL_SSL://{secured}"),
        &format!("ssl.keystore.location={folder}/server.p12"),
        "ssl.keystore.password=store-password",
        "sasl.enabled.mechanisms=SCRAM-SHA-512",
    ] {
        serve.args(["--set", setting]);
    }
    let _node = NodeProcess::serve(&mut serve, None);

    let authority = format!("ssl.ca.location={folder}/ca.pem");
    let login = |password| {
        let how = ["security.protocol=SASL_SSL", "sasl.mechanism=SCRAM-SHA-512", &authority];
        [&how[..], &["sasl.username=alice", password]].concat()
    };
    let right = login("sasl.password=right");
    let acked = PythonLoad::start(&secured, &right).finish();
    assert_none(&check(Promise::Once, &acked, &consume(&secured, &right)));

    let mut wrong = client("produce", &secured, &login("sasl.password=wrong"));
    let refused = run(&mut wrong, b"", PATIENCE);
    assert!(!refused.ok && refused.stderr.contains("authentication failed"), "{refused:?}");
    assert_eq!(refused.stdout, b"");
}
